// The heartbeats among the configured rules.
import { isHeartbeatName } from '../../core/model/alerts/heartbeat.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'
import { emptyLabels, type Labels } from '../../core/model/labels.ts'
import type { RuleGroup } from './options.ts'

/** The labels of each heartbeat's alert. The rules of tenants do not count, because they do not notify the operator. */
export function heartbeatAlerts(groups: readonly RuleGroup[]): Labels[] {
  return groups
    .filter(({ owner }) => owner === undefined)
    .flatMap((group) =>
      group.rules
        .filter(({ kind, name }) => kind === 'alert' && isHeartbeatName(name))
        .map(({ name, labels }) => overrideLabels(emptyLabels, mergePairs(group.labels, labels, ['alertname', name]))),
    )
}
