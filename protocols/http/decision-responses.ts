// Answers of an Alertmanager about its decisions, at /api/promhive/decisions and /api/promhive/history.

/** A decision about a group of alerts: to notify or not. */
export type DecisionResponse = Readonly<{
  decision: string
  at: string
  /** The last time, if the same decision was repeated. */
  lastAt?: string
  /** How often it was made, if it was repeated. */
  times?: number
  receiver?: string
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
