// The built-in rules for machines and the exporters on them.
import { diskFullness } from '../../../protocols/http/disk-fullness.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { sitesJob } from '../init-layout.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

/** The end of an expression, which keeps only writable file systems that are not in memory. */
const writableDisks = 'and node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0'

export function machineRules({ diskPercent }: RuleSettings): BuiltInRule[] {
  // Rounded, so that the rule does not show the error of a floating-point division
  const diskRatio = Number((diskPercent / 100).toPrecision(10))
  return [
    {
      name: 'DiskAlmostFull',
      group: 'machine',
      expr: `(${diskFullness()} ${writableDisks}) > ${diskRatio}`,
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
      expr: '1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes > 0.9',
      forMs: 15 * minuteMs,
      severity: 'warning',
      summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory',
      runbook: 'runbook-targets#a-machine-is-overloaded',
    },
    {
      name: 'CpuBusy',
      group: 'machine',
      expr:
        'sum without (cpu, mode) (rate(node_cpu_seconds_total{mode!="idle"}[5m])) ' +
        '/ sum without (cpu, mode) (rate(node_cpu_seconds_total[5m])) > 0.9',
      forMs: 30 * minuteMs,
      severity: 'warning',
      summary: 'The CPUs of {{ $labels.instance }} are {{ $value | humanizePercentage }} busy',
      runbook: 'runbook-targets#a-machine-is-overloaded',
    },
  ]
}

/** By the job of an exporter, the metric that is 0 while it cannot reach the program that it watches. */
const upMetrics = {
  postgres: 'pg_up',
  mysql: 'mysql_up',
  redis: 'redis_up',
  mongodb: 'mongodb_up',
  memcached: 'memcached_up',
  nginx: 'nginx_up',
  apache: 'apache_up',
} as const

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

export function serviceRules({ downAfterMs, jobs }: RuleSettings): BuiltInRule[] {
  return [
    {
      name: 'TargetDown',
      group: 'services',
      expr: `up{job!="${sitesJob}"} == 0`,
      forMs: downAfterMs,
      severity: 'critical',
      summary: '{{ $labels.instance }} is down: its {{ $labels.job }} metrics cannot be scraped',
      runbook: 'runbook-targets#a-target-is-down',
    },
    ...Object.entries(upMetrics).map(([job, upMetric]): BuiltInRule => ({
      name: `${job[0]!.toUpperCase()}${job.slice(1)}Down`,
      group: 'services',
      expr: `${upMetric} == 0`,
      forMs: 2 * minuteMs,
      severity: 'critical',
      summary: `The exporter at {{ $labels.instance }} cannot reach ${job}`,
      runbook: 'runbook-targets#a-service-is-down',
      // Exporters without a job get rules too, because `promhive add` may find them later
      selectorCheck: jobs.has(job) ? undefined : 'false',
    })),
    ...(jobs.has('pushgateway') ? [pushIsStale] : []),
  ]
}
