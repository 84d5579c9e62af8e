// The heartbeats among the configured rules.
import { isStandardHeartbeat } from '../../core/model/alerts/heartbeat.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'
import { emptyLabels, type Labels } from '../../core/model/labels.ts'
import { allFeatures } from '../../promql/parse/parse.ts'
import { isHeartbeat, isHeartbeatName, readExpression } from './expression.ts'
import type { RuleGroup, RuleOptions } from './options.ts'

/** The labels of each heartbeat's alert. The rules of tenants do not count, because they do not notify the operator. */
export function heartbeatAlerts(groups: readonly RuleGroup[]): Labels[] {
  return groups
    .filter(({ owner }) => owner === undefined)
    .flatMap((group) =>
      group.rules
        .filter(isHeartbeatRule)
        .map(({ name, labels }) => overrideLabels(emptyLabels, mergePairs(group.labels, labels, ['alertname', name]))),
    )
}

function isHeartbeatRule({ kind, name, expr }: RuleOptions): boolean {
  if (kind !== 'alert' || !isHeartbeatName(name)) return false
  return isStandardHeartbeat(name) || isHeartbeat(readExpression(expr, allFeatures).expr)
}
