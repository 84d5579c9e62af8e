// The series by which rules learn a target's settings, and why its scrape has failed. They have the target's labels.
import { labelPairs } from '../labels.ts'

export const targetMetrics = {
  /** 1, with the label `cause`. It exists only while the scrape fails. */
  cause: 'promhive_scrape_cause',
  /** 1, with those of `infoLabels` that the target has. It exists only if there is one. */
  info: 'promhive_target_info',
  /** How often the target is scraped or checked, which tells reports of availability how long a result holds. */
  interval: 'promhive_target_interval_seconds',
  // The thresholds, which also have `thresholdLabel`
  slowAbove: 'promhive_target_slow_above_seconds',
  diskPercent: 'promhive_target_disk_threshold_ratio',
  memoryPercent: 'promhive_target_memory_threshold_ratio',
  cpuPercent: 'promhive_target_cpu_threshold_ratio',
} as const

/** The settings that templates need, which cannot read a second value. */
export const infoLabels = {
  downAfter: 'promhive_down_after',
  severity: 'promhive_severity',
  /** Of a target with a long interval: the longest time between two results, which is its interval plus its timeout. */
  resultGap: 'promhive_result_gap',
} as const

/** A threshold's value as a label, for templates. */
export const thresholdLabel = 'promhive_threshold'

/** The label `severity` of a rule whose targets may have their own. */
export const severityTemplate = `{{ or $labels.${infoLabels.severity} "critical" }}`

/**
 * The labels of a rule as they apply to a target without settings. They identify the rule, so its alerts continue when
 * it replaces one that knew no settings.
 */
export function withoutTargetSettings(ruleLabels: readonly string[]): readonly string[] {
  const pairs = [...labelPairs(ruleLabels)]
  if (!pairs.some(([name]) => name === infoLabels.severity || name === thresholdLabel)) return ruleLabels
  // The empty labels only remove what the expression has joined
  const kept = pairs.filter(([, value]) => value !== '')
  return kept.flatMap(([name, value]) => [name, value === severityTemplate ? 'critical' : value])
}
