// The heartbeats among the configured rules.
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'
import { emptyLabels, type Labels } from '../../core/model/labels.ts'
import { allFeatures } from '../../promql/parse/parse.ts'
import { isHeartbeat, isOutsideHeartbeat, readExpression } from './expression.ts'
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
  return kind === 'alert' && isOutsideHeartbeat(name, () => isHeartbeat(readExpression(expr, allFeatures).expr))
}
