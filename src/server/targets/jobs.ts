// The scrape jobs that read the files of added targets. Each is the YAML of one item of `scrape_configs`.
import { sitesJob, targetDirectories } from '../../config/init-layout.ts'
import { keepChecksRule } from '../../ingest/checks/definition.ts'

export const defaultBlackboxAddress = '127.0.0.1:9115'
export { sitesJob }
export const checksJob = 'checks'

export const machinesJobYaml = `# Exporters from "promhive add HOST". Their files set the label "job".
job_name: machines
file_sd_configs:
  - files: [${targetDirectories.machines}/*.yml]
`

export const checksJobYaml = (name = checksJob): string =>
  `# Sites, ports, pings and cron jobs from "promhive add", which Promhive checks itself.
job_name: ${name}
file_sd_configs:
  - files: [${targetDirectories.checks}/*.yml]
relabel_configs: # a server that cannot run checks drops them
  - ${keepChecksRule}
`

export const blackboxJobYaml = (address: string): string =>
  `# Web sites from "promhive add URL", which the blackbox exporter probes.
job_name: ${sitesJob}
metrics_path: /probe
params: { module: [http_2xx] }
file_sd_configs:
  - files: [${targetDirectories.sites}/*.yml]
relabel_configs:
  - { source_labels: [__address__], target_label: __param_target }
  - { source_labels: [instance, __address__], regex: ';(.*)', target_label: instance } # the URL, unless it has a name
  - { target_label: __address__, replacement: '${address}' }
`

/** Indents one of these jobs for a list below `scrape_configs`. Its first line is the comment. */
export function asListItem(jobYaml: string): string {
  const [comment, ...settings] = jobYaml.trimEnd().split('\n')
  return `  ${comment}\n  - ${settings.join('\n    ')}\n`
}
