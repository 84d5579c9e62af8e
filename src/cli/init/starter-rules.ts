// The alerting rules that `promhive init` writes. Each summary says where and what is wrong, because it is the title of
// a notification.
import { manualLink } from '../../../protocols/http/manual.ts'
import { diskFullness } from '../../../protocols/http/disk-fullness.ts'
import { printDuration } from '../../core/model/duration.ts'
import { checkAnnotation } from '../../alerting/rules/selectors/needs.ts'
import { checkAlerts, checkRuleFileText, ruleFileText, siteAlerts } from '../../server/targets/alerts.ts'
import { knownExporters } from '../../server/targets/exporters.ts'
import { sitesJob } from '../../server/targets/jobs.ts'
import type { Exporter } from './exporters.ts'

/** How full a disk may be, and how long a target or site may be down, without an alert. */
export type Thresholds = Readonly<{ diskPercent: number; downAfterMs: number }>

/** A link to the manual of the server that evaluates the rule, as a YAML value. */
const runbook = (target: string): string => `'{{ $externalURL }}/${manualLink(target)}'`

/** The end of an expression, which keeps only writable file systems that are not in memory. */
const writableDisks = 'and node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0'

/** A Pushgateway keeps the metrics of a job that has stopped, so only their age shows it. */
const stalePushRule = `
      - alert: PushIsStale
        expr: time() - push_time_seconds > 25 * 3600 # suits daily jobs; select others by their label "job"
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} has not pushed its metrics for more than a day'
          ${checkAnnotation}: 'false' # no warning before the first push
          runbook_url: ${runbook('runbook-targets#a-push-is-stale')}
`

/**
 * The server warns of rules whose metrics do not exist. `checkAnnotation` names the annotation that controls this for a
 * rule. `foundExporters` are the exporters of this machine.
 */
export function machineRules(
  { diskPercent, downAfterMs }: Thresholds,
  backtestCommand: string,
  foundExporters: readonly Exporter[] = [],
): string {
  // Exporters that were not found get rules too, because `promhive add` may find them later. An annotation turns off
  // the warning that their metrics are missing
  const annotationIfNotFound = (job: string): string =>
    foundExporters.some((exporter) => exporter.job === job)
      ? ''
      : `\n          ${checkAnnotation}: 'false' # no warning if you do not run this exporter`

  // One rule for each exporter whose `upMetric` is 0 while it cannot reach its program, such as pg_up
  const serviceRules = knownExporters
    .filter(({ upMetric }) => upMetric !== undefined)
    .map(
      ({ upMetric, job }) => `
      - alert: ${job[0]!.toUpperCase()}${job.slice(1)}Down
        expr: ${upMetric} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The exporter at {{ $labels.instance }} cannot reach ${job}'${annotationIfNotFound(job)}
          runbook_url: ${runbook('runbook-targets#a-service-is-down')}
`,
    )
  const pushRule = foundExporters.some(({ job }) => job === 'pushgateway') ? stalePushRule : ''
  // Rounded, so that the rule does not show the error of a floating-point division
  const diskRatio = Number((diskPercent / 100).toPrecision(10))

  return `# Alerting rules. An alert fires when its expression has had a result for the time in "for".
# To see what a change would have done over the last week: ${backtestCommand} FILE --last=7d

groups:
  - name: machine
    rules:
      - alert: DiskAlmostFull
        # As in df, the blocks that are reserved for root count neither as used nor as available
        expr: >-
          (${diskFullness()}
          ${writableDisks}) > ${diskRatio}
        keep_firing_for: 5m # a disk that stays near the threshold notifies only once
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full'
          runbook_url: ${runbook('runbook-targets#a-disk-is-filling-up')}

      - alert: DiskFullSoon
        expr: >-
          predict_linear(node_filesystem_avail_bytes[6h], 4 * 3600) < 0
          and ${diskFullness()} > 0.8
          ${writableDisks}
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} will be full within four hours'
          runbook_url: ${runbook('runbook-targets#a-disk-is-filling-up')}

      - alert: MemoryAlmostFull
        expr: 1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory'
          runbook_url: ${runbook('runbook-targets#a-machine-is-overloaded')}

      - alert: CpuBusy
        expr: >-
          sum without (cpu, mode) (rate(node_cpu_seconds_total{mode!="idle"}[5m]))
          / sum without (cpu, mode) (rate(node_cpu_seconds_total[5m])) > 0.9
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The CPUs of {{ $labels.instance }} are {{ $value | humanizePercentage }} busy'
          runbook_url: ${runbook('runbook-targets#a-machine-is-overloaded')}

  - name: services
    rules:
      - alert: TargetDown
        expr: up{job!="${sitesJob}"} == 0
        for: ${printDuration(downAfterMs)}
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is down: its {{ $labels.job }} metrics cannot be scraped'
          runbook_url: ${runbook('runbook-targets#a-target-is-down')}
${serviceRules.join('')}${pushRule}
  - name: monitoring
    rules:
      - alert: NotificationsFailing
        # The server reports a receiver that delivers nothing. This rule is for one that fails now and then
        expr: >-
          sum by (integration) (increase(alertmanager_notifications_failed_total{reason!="contextCanceled"}[10m])) > 0
          unless on () promhive_blind_spot{kind="failing-receiver"}
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: 'Notifications by {{ $labels.integration }} keep failing: the page Notifications says why'
          runbook_url: ${runbook('runbook-server#notifications-are-failing')}

      - alert: ConfigReloadFailed
        expr: prometheus_config_last_reload_successful == 0 or alertmanager_config_last_reload_successful == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} still uses its previous configuration: the web application says why'
          runbook_url: ${runbook('runbook-server#a-reload-has-failed')}

      - alert: RuleFailing
        expr: increase(prometheus_rule_evaluation_failures_total[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A rule in {{ $labels.rule_group }} fails, so its alerts cannot fire'
          runbook_url: ${runbook('runbook-server#a-rule-fails')}

      - alert: RetentionRulesHeld
        expr: max without (reason) (max_over_time(promhive_retention_rules_held[15m])) == 1
        for: 2d
        labels:
          severity: warning
        annotations:
          summary: 'Retention rules on {{ $labels.instance }} have been held for two days: the page Storage says why'
          runbook_url: ${runbook('runbook-server#retention-rules-are-held')}
`
}

export const heartbeatRules = `# This alert fires while alerting works. alertmanager.yml sends it to a service that notifies you when it stops arriving.

groups:
  - name: heartbeat
    rules:
      - alert: Watchdog
        # The server ends it while an outage would not notify you, as when your receiver delivers nothing
        expr: vector(1)
        labels:
          severity: none
        annotations:
          summary: Alerting works
          runbook_url: ${runbook('runbook-server#the-heartbeat-has-stopped')}
`

export function siteRules({ downAfterMs }: Thresholds, { hasBlackboxJob = false } = {}): string {
  return `# Alerting rules for web sites, certificates, and all probes of a blackbox exporter.
# The server reads all *.yml and *.yaml files in this directory.

${ruleFileText('sites', siteAlerts(hasBlackboxJob), downAfterMs)}`
}

export const checkRules = ({ downAfterMs }: Thresholds): string => checkRuleFileText(checkAlerts, downAfterMs)
