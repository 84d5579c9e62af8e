// Records every decision about notifying alerts, to answer the question "why was I paged, and why not?".
import type { AlertIdentity } from '../alerts/alert.ts'

export type DecisionKind =
  /** Alerts that are new to the group. */
  | 'joined'
  /** Other peers have the first chance to notify. */
  | 'waiting'
  | 'sent'
  /** The receiver was already notified, by this peer or another. */
  | 'deduplicated'
  | 'silenced'
  | 'inhibited'
  /** By time intervals. */
  | 'muted'
  | 'failed'

export type Decision = Readonly<{
  kind: DecisionKind
  atMs: number
  /** `times`: how often in a row the same was decided; `lastAtMs`: the last time. */
  lastAtMs: number
  times: number
  /** `team-a/webhook[0]`; '' if the decision is about the group and all its receivers. */
  receiver: string
  alerts: readonly AlertIdentity[]
  /** The reason in words, or ids: of silences, of the inhibiting alert, of time intervals. */
  why: string
}>

const groupsMax = 10_000
const decisionsMax = 32

export class Decisions {
  /** Decisions by group key; the group with the newest decision is the last. */
  readonly #groups = new Map<string, Decision[]>()

  note(groupKey: string, kind: DecisionKind, atMs: number, alerts: readonly AlertIdentity[], why = '', receiver = ''): void {
    const known = this.#groups.get(groupKey)
    this.#groups.delete(groupKey)
    const decisions = known ?? []
    this.#groups.set(groupKey, decisions)
    if (this.#groups.size > groupsMax) this.#groups.delete(this.#groups.keys().next().value!)
    // A flush has a decision for each silence and inhibiting alert, so the previous one is found by its reason or first alert.
    const isPartial = kind === 'silenced' || kind === 'inhibited'
    const isPrevious = (one: Decision): boolean => !isPartial || one.why === why || one.alerts[0]?.key === alerts[0]?.key
    const at = decisions.findLastIndex((one) => one.kind === kind && one.receiver === receiver && isPrevious(one))
    const last = decisions[at]
    if (last !== undefined && last.why === why && sameAlerts(last.alerts, alerts) && !this.#hasChangedSince(decisions, at, kind)) {
      decisions[at] = { ...last, lastAtMs: atMs, times: last.times + 1 }
      return
    }
    decisions.push({ kind, atMs, lastAtMs: atMs, times: 1, receiver, alerts, why })
    if (decisions.length > decisionsMax) decisions.shift()
  }

  /** Whether alerts joined or a notification was sent since decision `at`. If not, a repeated decision is only counted there. */
  #hasChangedSince(decisions: readonly Decision[], at: number, kind: DecisionKind): boolean {
    return decisions.slice(at + 1).some((one) => one.kind !== kind && (one.kind === 'sent' || one.kind === 'joined'))
  }

  /** Adds the decisions of an earlier run. */
  restore(groups: Iterable<readonly [string, Decision[]]>): void {
    for (const [group, decisions] of groups) this.#groups.set(group, decisions)
  }

  /** Oldest first. */
  ofGroup(groupKey: string): readonly Decision[] {
    return this.#groups.get(groupKey) ?? []
  }
  groups(): Iterable<readonly [string, readonly Decision[]]> {
    return this.#groups
  }
}

function sameAlerts(a: readonly AlertIdentity[], b: readonly AlertIdentity[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i] || one.key === b[i]!.key)
}
