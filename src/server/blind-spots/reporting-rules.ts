// Finds the operator's alerting rules that read a metric, with their alerts. These come from the records of rules,
// which every node of a hive has, and which need no stored sample.
import { unpackRecord } from '../../../protocols/bus/rule-records.ts'
import type { ReportingRule } from '../../alerting/blind-spots/alerts.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { RuleRecords } from '../../alerting/rules/records.ts'

export function rulesReading(
  metrics: readonly string[],
  groups: readonly RuleGroup[],
  records: RuleRecords,
): ReportingRule[] {
  if (metrics.length === 0) return []
  const readsMetric = new RegExp(`\\b(?:${metrics.join('|')})\\b`)

  const found: ReportingRule[] = []
  // The rules of tenants do not notify the operator
  for (const group of groups.filter(({ owner }) => owner === undefined))
    for (const rule of group.rules) {
      if (rule.kind !== 'alert' || !readsMetric.test(rule.expr)) continue
      const alerts = records.entriesOf(group, rule).flatMap(({ body }) => unpackRecord(body).alerts)
      found.push({ forMs: rule.forMs, alerts })
    }
  return found
}
