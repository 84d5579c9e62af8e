// What rules tell the embedded Alertmanager about alerts that belong to one outage. src/alerting/rules/outages/ decides
// it, and src/alerting/alertmanager/muting/dependency-inhibitor.ts applies it to each receiver.
import { minuteMs } from '../../base/time/units.ts'
import { labelsKey, labelValue, type Labels } from '../labels.ts'

/** With the value `true`, marks a rule whose alerts mean that the target with their `job` and `instance` is down. */
export const targetDownAnnotation = 'promhive_target_down'

/** The longest time for which a firing alert waits for a pending parent. */
export const parentWaitMsMax = 2 * minuteMs

/** An alert that explains another one. */
export type Parent = Readonly<{
  /** Its `incidentKey`. */
  key: string
  /** `machine`: it stands for the machine of the other alert's target. `behind`: that target is behind its own. */
  relation: 'machine' | 'behind'
}>

export type Dependency = Readonly<{
  /** The parents of all levels, the outermost first. Some may still be pending, or have just been resolved. */
  parents: readonly Parent[]
  /** Until when the notification may wait for a parent that is about to fire; 0 if there is none. */
  waitUntilMs: number
  /** If the alert has stood for a machine, and goes on firing although that is back: since when. Otherwise 0. */
  aloneSinceMs: number
}>

/** The part that a firing alert has in an outage, as its rule records it. */
export type OutageRole = Dependency &
  Readonly<{
    /** The dead machine for which the alert stands; '' if there is none. */
    machine: string
    /** What the alert stands for, in a line and as a list; null if it stands only for itself. */
    affected: Readonly<{ line: string; list: string; isOnOwnMachine?: true }> | null
    /** The last evaluation at which all its parents were active, and its machine was dead if it stands for one. */
    decidedAtMs: number
    /** By the key of a parent: for how long in all it has responded since this alert's target last did. */
    parentsRespondedMs?: Readonly<Record<string, number>>
  }>

export function dependencyOf({ parents, waitUntilMs, aloneSinceMs }: OutageRole): Dependency {
  return { parents, waitUntilMs, aloneSinceMs }
}

/** Identifies one period in which an alert is active, by its labels in its rule. */
export const incidentKey = (labels: Labels, beganAtMs: number): string => `${beganAtMs} ${labelsKey(labels)}`

const severities = ['info', 'warning', 'error', 'critical']

/** Higher for a more urgent alert; −1 if its severity is missing or unknown. */
export const severityRank = (labels: Labels): number => severities.indexOf(labelValue(labels, 'severity'))
