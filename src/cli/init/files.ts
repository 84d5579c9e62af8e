// The texts of the files that `promhive init` writes. Their comments are the first documentation that a new user reads.
import { printDuration } from '../../model/duration.ts'
import type { Destination } from './destinations.ts'
import type { Exporter } from './exporters.ts'

export type Setup = Readonly<{
  exporters: readonly Exporter[]
  intervalMs: number
  diskPercent: number
  /** Addresses at which the server reaches itself and its Alertmanager. */
  ownAddress: string
  alertmanagerAddress: string
  /** The lines of the command that starts the server. */
  start: readonly string[]
}>

export function prometheusFile({ exporters, intervalMs, ownAddress, alertmanagerAddress, start }: Setup): string {
  const own = [
    { job: 'promhive', address: ownAddress },
    { job: 'alertmanager', address: alertmanagerAddress },
  ]
  const jobs = Array.from(Map.groupBy([...exporters, ...own], ({ job }) => job), ([job, all]) => {
    const labels = job === 'pushgateway' ? '    honor_labels: true # pushed metrics keep their own job and instance\n' : ''
    return `  - job_name: ${job}\n${labels}    static_configs:\n      - targets: [${all.map(({ address }) => `'${address}'`).join(', ')}]\n`
  }) // prettier-ignore
  return `# What to scrape, and which rules to evaluate, in the format of Prometheus. Start the server in this directory:
#
${start.map((line) => `#   ${line}`).join('\n')}
#
# It notices changes of this file and of rules.yml within 30 seconds. To check them: promhive tool check config prometheus.yml

global:
  scrape_interval: ${printDuration(intervalMs)}
  evaluation_interval: ${printDuration(intervalMs)}

rule_files:
  - rules.yml

# A job is a kind of program, and each of its targets is an address that serves /metrics.
# To monitor another machine, run a node exporter there, and add its address to the targets of the job "node".
scrape_configs:
${jobs.join('\n')}`
}

const writableDisks = 'and node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0'

export function rulesFile({ exporters, diskPercent }: Setup): string {
  const watched = new Map(exporters.flatMap(({ job, upMetric }) => (upMetric === undefined ? [] : [[upMetric, job] as const])))
  const serviceRules = Array.from(
    watched,
    ([upMetric, job]) => `
      - alert: ${job[0]!.toUpperCase()}${job.slice(1)}Down
        expr: ${upMetric} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The exporter at {{ $labels.instance }} cannot reach ${job}'
`,
  )
  return `# Alerting rules. An alert fires when its expression has had a result for the time in "for".
# To see what a change would have done over the last week: promhive tool backtest rules.yml --last=7d

groups:
  - name: machine
    rules:
      - alert: DiskAlmostFull
        expr: (1 - node_filesystem_avail_bytes / node_filesystem_size_bytes ${writableDisks}) > ${Number((diskPercent / 100).toPrecision(10))}
        keep_firing_for: 5m # a disk that stays near the threshold notifies only once
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full'

      - alert: DiskFullSoon
        expr: >-
          predict_linear(node_filesystem_avail_bytes[6h], 4 * 3600) < 0
          and node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.2
          ${writableDisks}
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} will be full within four hours'

      - alert: MemoryAlmostFull
        expr: 1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory'

      - alert: CpuBusy
        expr: 1 - avg without (cpu, mode) (rate(node_cpu_seconds_total{mode="idle"}[5m])) > 0.9
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The CPUs of {{ $labels.instance }} are {{ $value | humanizePercentage }} busy'

  - name: services
    rules:
      - alert: TargetDown
        expr: up == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} of the job {{ $labels.job }} cannot be scraped'
${serviceRules.join('')}
  - name: monitoring
    rules:
      - alert: ConfigReloadFailed
        expr: prometheus_config_last_reload_successful == 0 or alertmanager_config_last_reload_successful == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} still uses its previous configuration: the web application says why'

      - alert: RuleFailing
        expr: increase(prometheus_rule_evaluation_failures_total[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A rule in {{ $labels.rule_group }} fails, so its alerts cannot fire'
`
}

export const receiverName = 'team'

/** Slack's default text is empty, so a message would not say which machine or disk it is about. */
const slackText = '{{ range .Alerts }}{{ .Status }}: {{ or .Annotations.summary .Labels.instance .Labels.alertname }}\n{{ end }}'

export function alertmanagerFile(destinations: readonly Destination[]): string {
  const sections = destinations.flatMap(({ integration, options }) => [
    `    ${integration}_configs:`,
    '      - send_resolved: true',
    ...Object.entries(options).map(([key, value]) => `        ${key}: ${JSON.stringify(value)}`),
    ...(integration === 'slack' ? [`        text: ${JSON.stringify(slackText)}`] : []),
  ])
  const example = ['    # Nobody is notified yet. For example:', '    # webhook_configs:', '    #   - url: https://example.org/alerts']
  return `# Who is notified of alerts, in the format of Alertmanager. This file may contain secrets.
# After a change, send SIGHUP to the server, or restart it. To send a test notification:
#
#   promhive amtool receiver test ${receiverName} --config.file=alertmanager.yml

route:
  receiver: ${receiverName}
  group_by: [alertname] # alerts with the same name share a notification
  group_wait: 10s # how long the first notification waits for more alerts
  group_interval: 5m # how long later ones wait
  repeat_interval: 12h # when to remind of alerts that still fire
  # Further routes choose other receivers by labels:
  # routes:
  #   - matchers: [severity=critical]
  #     receiver: pager

receivers:
  - name: ${receiverName}
${(destinations.length === 0 ? example : sections).join('\n')}
`
}
