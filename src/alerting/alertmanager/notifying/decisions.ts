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
  /**
   * No sender confirms that the alerts still fire, their parents are about to fire, or this node was cut off and has
   * yet to fetch the silences.
   */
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
  if (kind !== 'sent' || !why.includes(fallbackMark)) return why
  return why.slice(0, why.indexOf(fallbackMark) + fallbackMark.length)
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
    const decisions = this.#markNewest(groupKey)
    const decision: Decision = { kind, atMs, lastAtMs: atMs, times: 1, receiver, alerts, why }

    const index = decisions.findLastIndex((earlier) => hasSameSubject(earlier, decision))
    const previous = decisions[index]
    const isIdentical = previous !== undefined && previous.why === why && sameAlerts(previous.alerts, alerts)
    if (isIdentical && !this.#hasChangedSince(decisions, index, kind)) {
      decisions[index] = { ...previous, lastAtMs: atMs, times: previous.times + 1 }
      return this.onNote(groupKey, decisions[index])
    }

    decisions.push(decision)
    if (decisions.length > decisionsMax) decisions.shift()
    this.onNote(groupKey, decision)
  }

  /** Adds a decision of another peer, unless it is known. */
  merge(groupKey: string, decision: Decision): void {
    const decisions = this.#groups.get(groupKey) ?? this.#markNewest(groupKey)
    const index = decisions.findIndex(
      ({ kind, atMs, receiver }) => kind === decision.kind && atMs === decision.atMs && receiver === decision.receiver,
    )
    if (index < 0) {
      // A new decision is inserted in the order of time
      const insertIndex = decisions.findLastIndex(({ atMs }) => atMs <= decision.atMs) + 1
      decisions.splice(insertIndex, 0, decision)
    } else if (decisions[index]!.lastAtMs < decision.lastAtMs) {
      // The peer has repeated the decision since
      decisions[index] = decision
    }
    if (decisions.length > decisionsMax) decisions.shift()
  }

  /** Makes a group the newest, and returns its decisions. */
  #markNewest(groupKey: string): Decision[] {
    const decisions = this.#groups.get(groupKey) ?? []
    this.#groups.delete(groupKey)
    this.#groups.set(groupKey, decisions)
    if (this.#groups.size > groupsMax) {
      const [oldestKey] = this.#groups.keys()
      this.#groups.delete(oldestKey!)
    }
    return decisions
  }

  /**
   * Whether alerts have joined, or a notification was sent, after the decision at `index`. If not, a repeat of that
   * decision only increases its count.
   */
  #hasChangedSince(decisions: readonly Decision[], index: number, kind: DecisionKind): boolean {
    const laterOfOtherKinds = decisions.slice(index + 1).filter((later) => later.kind !== kind)
    return laterOfOtherKinds.some((later) => later.kind === 'sent' || later.kind === 'joined')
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

/** Whether `next` is a later decision about the same matter as `earlier`, and so may be a repeat of it. */
function hasSameSubject(earlier: Decision, next: Decision): boolean {
  if (earlier.kind !== next.kind || earlier.receiver !== next.receiver) return false
  if (next.kind !== 'silenced' && next.kind !== 'inhibited') return true
  // A group gets a separate decision for each silence and each inhibiting alert
  return earlier.why === next.why || earlier.alerts[0]?.key === next.alerts[0]?.key
}

function sameAlerts(a: readonly AlertIdentity[], b: readonly AlertIdentity[]): boolean {
  return a.length === b.length && a.every((identity, i) => identity === b[i] || identity.key === b[i]!.key)
}
