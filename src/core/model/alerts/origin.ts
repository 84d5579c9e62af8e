import type { LabelChanges } from '../label-changes.ts'
import type { Labels } from '../labels.ts'
import type { Dependency } from './outage.ts'

/**
 * The state of an alert in its rule, which is sent with the alert to the embedded Alertmanager. The Alertmanager orders
 * updates by `seenAtMs`, and stops repeating an alert that the rule no longer confirms. Release 0.4 has no other record
 * of an alert, and restores it from these fields.
 */
export type AlertOrigin = Readonly<{
  /** Names the rule in the same way on all nodes. */
  rule: string
  /** The labels before external labels and relabelling. */
  labels: Labels
  /** When the alert became pending: Prometheus' `ActiveAt`. */
  activeAtMs: number
  /** With `labels`, it identifies the incident. Release 0.4 does not set it. */
  beganAtMs?: number
  /** The last evaluation that confirmed the alert. */
  seenAtMs: number
  /** Only for an alert which says that a target is down. */
  dependency?: Dependency
  /** Only if its target was changed while the alert was active: how the labels of its next alert will differ. */
  targetChanges?: LabelChanges
}>

/** A firing alert of a rule, as the embedded Alertmanager has stored it. */
export type StoredAlert = Omit<AlertOrigin, 'rule' | 'dependency' | 'targetChanges'> &
  Readonly<{ annotations: Labels; firedAtMs: number }>
