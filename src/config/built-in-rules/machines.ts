// The built-in rules for machines and the exporters on them.
import { diskFullness } from '../../../protocols/http/disk-fullness.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { infoLabels, targetMetrics, thresholdLabel } from '../../core/model/targets/target-series.ts'
import { sitesJob } from '../init-layout.ts'
import {
  aboveThreshold,
  causeLabel,
  failing,
  mayBeFailing,
  outageRule,
  range,
  slowestPairMs,
  targetIsDown,
  withCause,
  withHistory,
  withNewestSample,
  withSettings,
  type Signal,
} from './outage.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

/** The end of an expression, which keeps only writable file systems that are not in memory. */
const writableDisks = 'and node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0'

/** A machine that stays near a threshold notifies only once. */
const overloadRecoveryMs = 10 * minuteMs

/**
 * The parts of a rule for a usage above the target's own threshold, or else above `defaultRatio`.
 * @param metric one that all these targets have.
 */
function overuse(
  usage: string,
  { threshold, defaultRatio, metric }: Readonly<{ threshold: string; defaultRatio: number; metric: string }>,
  annotations: Readonly<Record<string, string>> = {},
): Pick<BuiltInRule, 'expr' | 'labels' | 'annotations'> {
  const graph = `(${usage}) > {{ or $labels.${thresholdLabel} "${defaultRatio}" }}`
  return {
    expr: aboveThreshold(usage, threshold, `${defaultRatio} * group by (job, instance) (${metric})`),
    labels: { [thresholdLabel]: '' },
    annotations: { [ruleAnnotations.graph]: graph, ...annotations },
  }
}

const memoryUsage = '1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes'

const cpuUsageOver = (window: string): string =>
  `sum without (cpu, mode) (rate(node_cpu_seconds_total{mode!="idle"}[${window}])) ` +
  `/ sum without (cpu, mode) (rate(node_cpu_seconds_total[${window}]))`

/** A rate needs two samples, which a target with a long interval does not always have within five minutes. */
const cpuUsage =
  `${cpuUsageOver('5m')}\nor ${cpuUsageOver(range(slowestPairMs))}\n` +
  `and on (job, instance) ${targetMetrics.info}{${infoLabels.resultGap}!=""}`

export function machineRules({ diskPercent }: RuleSettings): BuiltInRule[] {
  // Rounded, so that the rule does not show the error of a floating-point division
  const diskRatio = Number((diskPercent / 100).toPrecision(10))
  return [
    {
      name: 'DiskAlmostFull',
      group: 'machine',
      ...overuse(`${diskFullness()} ${writableDisks}`, {
        threshold: targetMetrics.diskPercent,
        defaultRatio: diskRatio,
        metric: 'node_filesystem_avail_bytes',
      }),
      // A disk that stays near the threshold notifies only once
      keepFiringForMs: 5 * minuteMs,
      severity: 'warning',
      summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full',
      runbook: 'runbook-targets#a-disk-is-filling-up',
    },
    {
      name: 'DiskFullSoon',
      group: 'machine',
      expr: `predict_linear(node_filesystem_avail_bytes[6h], 4 * 3600) < 0 and ${diskFullness()} > 0.8 ${writableDisks}`,
      forMs: hourMs,
      severity: 'critical',
      summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} will be full within four hours',
      runbook: 'runbook-targets#a-disk-is-filling-up',
    },
    {
      name: 'MemoryAlmostFull',
      group: 'machine',
      ...overuse(
        memoryUsage,
        { threshold: targetMetrics.memoryPercent, defaultRatio: 0.9, metric: 'node_memory_MemTotal_bytes' },
        { [ruleAnnotations.partialData]: 'true' },
      ),
      forMs: 15 * minuteMs,
      keepFiringForMs: overloadRecoveryMs,
      severity: 'warning',
      summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory',
      runbook: 'runbook-targets#a-machine-is-overloaded',
    },
    {
      name: 'CpuBusy',
      group: 'machine',
      ...overuse(cpuUsage, {
        threshold: targetMetrics.cpuPercent,
        defaultRatio: 0.9,
        metric: 'last_over_time(node_cpu_seconds_total{mode="idle"}[5m])',
      }),
      forMs: 30 * minuteMs,
      keepFiringForMs: overloadRecoveryMs,
      severity: 'warning',
      summary: 'The CPUs of {{ $labels.instance }} are {{ $value | humanizePercentage }} busy',
      runbook: 'runbook-targets#a-machine-is-overloaded',
    },
  ]
}

/** A Pushgateway keeps the metrics of a job that has stopped, so only their age shows it. */
const pushIsStale: BuiltInRule = {
  name: 'PushIsStale',
  group: 'services',
  expr: 'time() - push_time_seconds > 25 * 3600',
  severity: 'warning',
  summary: '{{ $labels.job }} has not pushed its metrics for more than a day',
  runbook: 'runbook-targets#a-push-is-stale',
  selectorCheck: 'false',
}

export function serviceRules(settings: RuleSettings): BuiltInRule[] {
  const up: Signal = { selector: 'up', failure: 0 }
  const failed = `(up{job!="${sitesJob}"} and ${failing(up, settings)})`
  const explained = withCause(failed, 'up', targetMetrics.cause)
  return [
    {
      name: 'TargetDown',
      group: 'services',
      expr: withNewestSample(withSettings(withHistory(explained, up, settings), 'up'), 'up'),
      precondition: mayBeFailing(up, settings),
      ...outageRule(up, settings, targetIsDown),
      summary:
        '{{ $labels.instance }} is down: its {{ $labels.job }} metrics cannot be scraped' +
        `{{ with $labels.${causeLabel} }} ({{ . }}){{ end }}`,
      runbook: 'runbook-targets#a-target-is-down',
    },
    ...(settings.jobs.has('pushgateway') ? [pushIsStale] : []),
  ]
}
