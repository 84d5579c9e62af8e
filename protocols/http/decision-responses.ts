// The responses in which an Alertmanager explains why it has notified or not. /api/promhive/decisions lists its
// decisions by alert group, and /api/promhive/history by time. Times are RFC 3339.

/** A decision about a group of alerts: to notify or not. */
export type DecisionResponse = Readonly<{
  // Such as `sent`, `silenced` or `failed` (`DecisionKind` in src/alerting/alertmanager/notifying/decisions.ts)
  decision: string
  at: string
  /** The last time, if the same decision was repeated. */
  lastAt?: string
  /** How often it was made, if it was repeated. */
  times?: number
  receiver?: string
  // The reason in words, or the ids of the silences, the inhibiting alert or the time intervals
  why?: string
  group?: string
  alerts: readonly Readonly<{ fingerprint: string; labels: Readonly<Record<string, string>> }>[]
  /** The number of further alerts that the list omits to stay short. The other `…LeftOut` fields count likewise. */
  alertsLeftOut?: number
}>

export type DecisionsResponse = Readonly<{
  groups: readonly Readonly<{
    group: string
    receiver: string | null
    /** The time of the next flush. Null if the group no longer exists, because all its alerts were resolved. */
    nextLookAt: string | null
    decisions: readonly DecisionResponse[]
  }>[]
  groupsLeftOut: number
}>

/** Sorted from newest to oldest. */
export type HistoryResponse = Readonly<{ decisions: readonly DecisionResponse[]; decisionsLeftOut: number }>
