// Records every decision about notifying alerts, to answer the question "why was I paged, and why not?".
import type { AlertIdentity } from '../alerts/alert.ts'

export type DecisionKind =
  /** Firing alerts that are new to the group. */
  | 'joined'
  /** Other peers have the first chance to notify. */
  | 'waiting'
  | 'sent'
  /** The receiver was already notified, by this peer or another. */
  | 'deduplicated'
  /** No sender confirms that the alerts still fire, or this node was cut off and has yet to fetch the silences. */
  | 'held'
  | 'silenced'
  | 'inhibited'
  /** By time intervals. */
  | 'muted'
  | 'failed'

export type Decision = Readonly<{
  kind: DecisionKind
  atMs: number
  /** If the same decision is made several times in a row, `times` counts them and `lastAtMs` is the last one's time. */
  lastAtMs: number
  times: number
  /** `team-a/webhook[0]`; '' if the decision is about the group and all its receivers. */
  receiver: string
  alerts: readonly AlertIdentity[]
  /** The reason in words, or ids: of silences, of the inhibiting alert, of time intervals. */
  why: string
}>

const fallbackMark = ', as plain text'

/** The `why` of a `sent` decision whose notification fell back to plain text, because the full one had `error`. */
export const afterFallback = (reason: string, error: string): string => `${reason}${fallbackMark} after: ${error}`

/**
 * A decision's `why` with any error of a receiver or template removed. Such an error may quote any alert of the
 * notification.
 */
export function reasonWithoutError({ kind, why }: Decision): string {
  if (kind === 'failed') return ''
  const at = kind === 'sent' ? why.indexOf(fallbackMark) : -1
  return at < 0 ? why : why.slice(0, at + fallbackMark.length)
}

/** Beyond this number of groups, the one whose last decision is the oldest is forgotten. */
const groupsMax = 10_000
/** The number of decisions that are kept for each group. */
const decisionsMax = 32

export class Decisions {
  /** Decisions by group key; the group with the newest decision is the last. */
  readonly #groups = new Map<string, Decision[]>()
  /** Called with each decision of this peer. */
  onNote: (groupKey: string, decision: Decision) => void = () => {}

  /**
   * Records a decision of this peer. If it repeats the previous one of its kind, it only increases that one's count.
   */
  note(
    groupKey: string,
    kind: DecisionKind,
    atMs: number,
    alerts: readonly AlertIdentity[],
    why = '',
    receiver = '',
  ): void {
    const decisions = this.#touch(groupKey)
    // Find the previous decision of this kind. One flush makes a separate decision for each silence and each inhibiting
    // alert, so for those kinds the reason or the first alert must match too.
    const isPartial = kind === 'silenced' || kind === 'inhibited'
    const isPrevious = (one: Decision): boolean =>
      !isPartial || one.why === why || one.alerts[0]?.key === alerts[0]?.key
    const at = decisions.findLastIndex((one) => one.kind === kind && one.receiver === receiver && isPrevious(one))
    const last = decisions[at]
    if (
      last !== undefined &&
      last.why === why &&
      sameAlerts(last.alerts, alerts) &&
      !this.#hasChangedSince(decisions, at, kind)
    ) {
      decisions[at] = { ...last, lastAtMs: atMs, times: last.times + 1 }
      return this.onNote(groupKey, decisions[at])
    }
    decisions.push({ kind, atMs, lastAtMs: atMs, times: 1, receiver, alerts, why })
    if (decisions.length > decisionsMax) decisions.shift()
    this.onNote(groupKey, decisions.at(-1)!)
  }

  /** Adds a decision of another peer, unless it is known. */
  merge(groupKey: string, decision: Decision): void {
    const decisions = this.#groups.get(groupKey) ?? this.#touch(groupKey)
    const at = decisions.findIndex(
      ({ kind, atMs, receiver }) => kind === decision.kind && atMs === decision.atMs && receiver === decision.receiver,
    )
    // A new decision is inserted in the order of time, and a known one is replaced if it was repeated since
    if (at < 0) decisions.splice(decisions.findLastIndex(({ atMs }) => atMs <= decision.atMs) + 1, 0, decision)
    else if (decisions[at]!.lastAtMs < decision.lastAtMs) decisions[at] = decision
    if (decisions.length > decisionsMax) decisions.shift()
  }

  /** Makes a group the newest, and returns its decisions. */
  #touch(groupKey: string): Decision[] {
    const decisions = this.#groups.get(groupKey) ?? []
    this.#groups.delete(groupKey)
    this.#groups.set(groupKey, decisions)
    if (this.#groups.size > groupsMax) this.#groups.delete(this.#groups.keys().next().value!)
    return decisions
  }

  /**
   * Whether alerts have joined, or a notification was sent, after the decision at index `at`. If not, a repeat of that
   * decision only increases its count.
   */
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
