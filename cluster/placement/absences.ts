// Measures for how long the other nodes have been down, to decide when their replicas are replaced.
//
// The time since a node's last heartbeat (actors/membership/liveness.ts) would not do: it restarts at 0 when this node
// starts or reconnects, so a planner that did either every few minutes would never replace anything. This count only
// pauses while this node is partitioned, and a node that has just started takes it from the heartbeats of the others.
import type { Heartbeat } from '../../protocols/bus/heartbeat.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

/** Shorter absences are not reported, and smaller differences between two nodes' counts are ignored. */
const toleranceMs = 5_000
/** After a longer pause between two polls, this process has stalled, and has missed heartbeats itself. */
const pollGapMsMax = 3_000

export class Absences {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #absentMs = new Map<NodeId, number>()
  readonly #isHeard: (node: NodeId) => boolean
  #polledMs: number

  /** @param isHeard whether this process has had a heartbeat of a node. It then needs no other node's count for it. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, isHeard: (node: NodeId) => boolean) {
    this.#clock = clock
    this.#isHeard = isHeard
    this.#polledMs = clock.monotonicMs()
  }

  /** Accurate to about one heartbeat. */
  absentMs(node: NodeId): number {
    return this.#absentMs.get(node) ?? 0
  }

  /** To be called with every heartbeat that this node sends. */
  poll(otherMembers: readonly NodeId[], { isPartitioned }: Readonly<{ isPartitioned: boolean }>): void {
    const nowMs = this.#clock.monotonicMs()
    const listenedMs = isPartitioned ? 0 : Math.min(nowMs - this.#polledMs, pollGapMsMax)
    this.#polledMs = nowMs
    this.#absentMs = new Map(otherMembers.map((node) => [node, this.absentMs(node) + listenedMs]))
  }

  noteHeartbeat({ number, absences = [] }: Pick<Heartbeat, 'number' | 'absences'>): void {
    this.#absentMs.delete(number)
    // Without the tolerance, nodes that poll at different moments would keep raising each other's counts
    for (const [node, absentMs] of absences)
      if (!this.#isHeard(node) && absentMs > this.absentMs(node) + toleranceMs) this.#absentMs.set(node, absentMs)
  }

  /** This node's part of its heartbeat. */
  report(): Pick<Heartbeat, 'absences'> {
    const absences = [...this.#absentMs]
      .filter(([, absentMs]) => absentMs > toleranceMs)
      .map(([node, absentMs]) => [node, Math.round(absentMs)] as const)
    return absences.length === 0 ? {} : { absences }
  }
}
