// The series from which availability is computed. Retention rules keep exactly these for long.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import { formerNameMetric } from '../../../protocols/http/targets/changed-targets.ts'
import { targetMetrics } from '../../core/model/targets/target-series.ts'

export const availabilityMetrics = {
  /** The result of a check or of a blackbox exporter's probe. */
  probe: 'probe_success',
  /** The result of a scrape. */
  up: 'up',
  /** Tells a check's kind, and that its `up` says nothing about what it checks. */
  checkKind: checkMetrics.info,
  checkCause: checkMetrics.cause,
  scrapeCause: targetMetrics.cause,
  interval: targetMetrics.interval,
  formerName: formerNameMetric,
  /** These five tell the runs of a cron job. */
  deadline: checkMetrics.deadline,
  missed: checkMetrics.missed,
  nextRun: checkMetrics.nextRun,
  lastReport: checkMetrics.lastReport,
  lastSuccess: checkMetrics.lastSuccess,
} as const

export const availabilityMetricNames: readonly string[] = Object.values(availabilityMetrics)
