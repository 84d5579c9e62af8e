import type { Labels } from '../labels.ts'

/** The state of an alert in its rule. The embedded Alertmanager keeps it, so that the rule can resume the alert in another process. */
export type AlertOrigin = Readonly<{
  /** Names the rule in the same way on all nodes. */
  rule: string
  /** The labels before external labels and relabelling. */
  labels: Labels
  activeAtMs: number
  /** The last evaluation whose result had the alert. */
  seenAtMs: number
}>

/** A firing alert that a rule has sent earlier, perhaps in another process. */
export type ResumedAlert = Omit<AlertOrigin, 'rule'> & Readonly<{ annotations: Labels; firedAtMs: number }>
