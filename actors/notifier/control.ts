// The bus channels over which a node receives its alerting configuration and the discovered Alertmanagers.
import type { AlertingOptions } from '../../src/alerting/notifier/options.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import type { RelabelRule } from '../../src/ingest/relabel/rule.ts'
import { channel } from '../../protocols/bus/control.ts'

/** Replaces a node's `alerting` configuration, which determines the Alertmanagers that it sends alerts to. */
export const assignAlerting = channel<AlertingOptions<RelabelRule>, null>('notifier.assign')

/** Passes on all targets that discovery has found for the entry of `alerting.alertmanagers` with the key `entry`. */
export const discoveredAlertmanagers = channel<Readonly<{ entry: string; groups: readonly TargetGroup[] }>, null>(
  'notifier.discovered',
)
