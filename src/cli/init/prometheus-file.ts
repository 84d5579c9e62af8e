// The prometheus.yml that `promhive init` writes. Its comments are the first documentation that a new user reads.
import { printDuration } from '../../core/model/duration.ts'
import { machineLabel } from '../../core/model/targets/setting-labels.ts'
import { asListItem, blackboxJobYaml, checksJobYaml, machinesJobYaml } from '../../server/targets/jobs.ts'
import { pathPrefixOf, reachableAddress } from './addresses.ts'
import { selfScrapeCredentials } from './password.ts'
import type { Setup } from './setup.ts'

/** The YAML of a job for each kind of exporter in the setup, for Promhive itself, and for its Alertmanager. */
function localJobs({ exporters, machineName, address, alertmanagerAddress, externalUrl, password }: Setup): string[] {
  const targetLines = (target: string): string[] => {
    const targetLine = `  - targets: ['${target}']`
    if (machineName === null) return [targetLine]
    const port = target.split(':').at(-1)
    const machine = exporters.some((exporter) => exporter.address === target)
      ? `, ${machineLabel}: '${machineName}'`
      : ''
    return [targetLine, `    labels: { instance: '${machineName}:${port}'${machine} }`]
  }
  const jobYaml = (name: string, settings: readonly string[], targets: readonly string[]): string => {
    const lines = [`job_name: ${name}`, ...settings, 'static_configs:', ...targets.flatMap(targetLines)]
    return `  - ${lines.join('\n    ')}\n`
  }

  const pushgatewaySettings = ['honor_labels: true # pushed metrics keep their own job and instance']
  const exportersByJob = Map.groupBy(exporters, ({ job }) => job)
  const exporterJobs = Array.from(exportersByJob, ([job, jobExporters]) => {
    const settings = job === 'pushgateway' ? pushgatewaySettings : []
    const targets = jobExporters.map((exporter) => exporter.address)
    return jobYaml(job, settings, targets)
  })

  const prefix = pathPrefixOf(externalUrl)
  const selfScrapeSettings = [
    ...(prefix === '' ? [] : [`metrics_path: ${prefix}/metrics`]),
    ...(password === null ? [] : [selfScrapeCredentials]),
  ]
  return [
    ...exporterJobs,
    jobYaml('promhive', selfScrapeSettings, [reachableAddress(address)]),
    jobYaml('alertmanager', selfScrapeSettings, [reachableAddress(alertmanagerAddress)]),
  ]
}

/** The jobs that read the target files which `promhive add` writes. */
function addedJobs({ blackboxAddress }: Setup): string[] {
  const blackboxJobs = blackboxAddress === null ? [] : [blackboxJobYaml(blackboxAddress)]
  return [machinesJobYaml, ...blackboxJobs, checksJobYaml()].map(asListItem)
}

export function prometheusFile(setup: Setup): string {
  const { isService, intervalMs, retentionMs, downAfterMs, diskPercent } = setup
  const startAdvice = isService ? '' : ' To run the server in this directory: promhive start'
  const checkCommand = isService ? 'sudo promhive tool check service' : 'promhive check'
  const retentionLines = retentionMs === null ? '' : `    retention:\n      time: ${printDuration(retentionMs)}\n`

  return `# What to scrape, and which rules to evaluate, in the format of Prometheus.${startAdvice}
# The server notices changes of this file and of rules within 30 seconds. To check them: ${checkCommand}

global:
  scrape_interval: ${printDuration(intervalMs)}
  evaluation_interval: ${printDuration(intervalMs)}

storage:
  tsdb:
${retentionLines}    # Senders with parallel queues, such as vmagent, deliver their backlog out of order. This covers a weekend.
    out_of_order_time_window: 3d

# The alerts that come with Promhive. Prometheus does not have this section. To print them: ${isService ? 'sudo ' : ''}promhive rules
built_in_rules:
  all: true
  down_after: ${printDuration(downAfterMs)} # how long a target may be down without an alert
  disk_percent: ${diskPercent} # how full a disk may be without an alert
  disabled: [] # the names of rules to turn off

rule_files:${isService ? '' : '\n  - rules.yml'}
  - rules/*.yml
  - rules/*.yaml

# A job is a kind of program, and each of its targets is an address that serves /metrics.
scrape_configs:
${[...localJobs(setup), ...addedJobs(setup)].join('\n')}`
}
