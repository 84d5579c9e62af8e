// Computes which work slots (hash buckets of targets and rule groups) this node owns. It owns those that the table assigns to it, and
// stands in for some slots of nodes that are down or use another configuration; all nodes choose the same stand-in by a hash. A slot that
// moves away is kept for a moment longer, because a duplicate scrape does no harm, while a missed one leaves a gap.
import type { Clock } from '../../src/ports/clock.ts'
import { slotOf, standIn } from '../../cluster/placement/plan-work.ts'
import type { WorkShare } from './membership.ts'

/** How long a slot is kept after it has moved away: the time that its new owner may need to learn of the change. */
const keepMs = 2_000
/** For this long after a move, the previous owner's samples may still arrive, or missed evaluations may be repeated. */
const movingMs = 10_000
/** A slot counts as new for this long, because its targets may take a while to be discovered. Work missed meanwhile is made up for. */
const beginMs = 60_000

export class OwnWork implements WorkShare {
  readonly #node: number
  readonly #clock: Clock
  readonly #handlers = new Set<() => void>()
  #slots: readonly number[] = []
  #own = new Set<number>()
  /** Slots that have moved to other nodes, with the time until which this node keeps working on them. */
  readonly #leaving = new Map<number, number>()
  /** For each slot, when this node got it, by the monotonic and the wall clock. */
  readonly #came = new Map<number, Readonly<{ atMs: number; wallMs: number }>>()
  /** For each slot just taken over from an unresponsive node, the wall time since which its work was not done. Cleared after `keepMs`. */
  readonly #missed = new Map<number, number>()
  #sharing: readonly number[] = []
  /** For each job that some nodes fail to discover, the nodes whose discovery works. They share the job's targets. */
  #candidates: ReadonlyMap<string, readonly number[]> = new Map()
  /** The previous value of `#candidates`, which also applies until other nodes know of the change. */
  #seeingBefore: Readonly<{ nodes: ReadonlyMap<string, readonly number[]>; untilMs: number }> = { nodes: new Map(), untilMs: -Infinity }
  #isTimed = false
  #begins = false

  constructor(node: number, clock: Clock) {
    this.#node = node
    this.#clock = clock
  }

  slotOf(key: string): number {
    return slotOf(key, this.#slots.length)
  }

  isOwn(slot: number, job = ''): boolean {
    const { nodes, untilMs } = this.#seeingBefore
    return this.#isOwnBy(slot, this.#candidates.get(job)) || (this.#clock.monotonicMs() < untilMs && this.#isOwnBy(slot, nodes.get(job)))
  }

  /** @param seeing the nodes whose discovery works for the job; undefined if the job needs no special treatment. */
  #isOwnBy(slot: number, seeing: readonly number[] | undefined): boolean {
    if (seeing === undefined) return this.#own.has(slot) || this.#leaving.has(slot)
    const node = this.#slots[slot]!
    return (seeing.includes(node) ? node : standIn(slot, seeing)) === this.#node
  }

  missedFromMs(slot: number): number {
    const came = this.#came.get(slot)
    const isNew = came !== undefined && this.#clock.monotonicMs() - came.atMs < beginMs
    return this.#missed.get(slot) ?? (isNew ? came.wallMs : Infinity)
  }

  isMoving(slot: number): boolean {
    if (this.#clock.monotonicMs() < this.#seeingBefore.untilMs + movingMs) return true
    return this.#leaving.has(slot) || this.#clock.monotonicMs() - (this.#came.get(slot)?.atMs ?? -Infinity) < movingMs
  }

  get count(): number {
    return this.#own.size
  }

  onChange(handler: () => void): () => void {
    this.#handlers.add(handler)
    return () => void this.#handlers.delete(handler)
  }

  /** This node begins to share work: all slots that it gets next count as new. */
  begin(): void {
    this.#own = new Set()
    this.#begins = true
  }

  /**
   * Recomputes the slots that this node owns.
   * @param slots the node that the table assigns to each slot.
   * @param sharing the working nodes that have the same configuration as this one.
   * @param unresponsiveFromMs the wall time since which a node has been unresponsive; Infinity if it is not.
   */
  update(slots: readonly number[], sharing: readonly number[], unresponsiveFromMs: (node: number) => number = () => Infinity): void {
    const own = new Set<number>()
    const there = new Set(sharing)
    slots.forEach((node, slot) => {
      if ((there.has(node) ? node : standIn(slot, sharing)) === this.#node) own.add(slot)
    })
    const nowMs = this.#clock.monotonicMs()
    const untilMs = nowMs + keepMs
    // after `begin`, handlers are called even if there is no new slot, so that a node that is being drained stops its earlier work
    let changed = this.#begins
    this.#begins = false
    for (const slot of this.#own) if (!own.has(slot)) this.#leaving.set(slot, untilMs)
    for (const slot of own) {
      if (this.#leaving.delete(slot) || this.#own.has(slot)) continue
      changed = true
      this.#came.set(slot, { atMs: nowMs, wallMs: this.#clock.nowMs() })
      const missedFromMs = unresponsiveFromMs(this.#slots[slot] ?? 0)
      if (missedFromMs < Infinity) this.#missed.set(slot, missedFromMs)
    }
    this.#slots = slots
    this.#sharing = sharing
    this.#own = own
    this.#letGoLater()
    if (changed) this.#notify()
    if (this.#missed.size > 0) this.#clock.after(keepMs, () => this.#missed.clear())
  }

  /** Reassigns the targets of jobs whose discovery fails on some nodes. @param unseen those nodes, for each such job. */
  discovered(unseen: ReadonlyMap<string, ReadonlySet<number>>): void {
    const seeing = new Map<string, readonly number[]>()
    for (const [job, nodes] of unseen) {
      const others = this.#sharing.filter((node) => !nodes.has(node))
      // if no node discovers all targets of a job, each continues with those that it knows
      if (others.length > 0 && others.length < this.#sharing.length) seeing.set(job, others)
    }
    const textOf = (nodes: ReadonlyMap<string, readonly number[]>): string => JSON.stringify([...nodes])
    if (textOf(seeing) === textOf(this.#candidates)) return
    this.#seeingBefore = { nodes: this.#candidates, untilMs: this.#clock.monotonicMs() + keepMs }
    this.#candidates = seeing
    this.#notify()
    this.#clock.after(keepMs, () => this.#notify())
  }

  #letGoLater(): void {
    if (this.#isTimed || this.#leaving.size === 0) return
    this.#isTimed = true
    this.#clock.after(keepMs, () => {
      this.#isTimed = false
      const nowMs = this.#clock.monotonicMs()
      for (const [slot, untilMs] of this.#leaving) if (untilMs <= nowMs) this.#leaving.delete(slot)
      this.#letGoLater()
      this.#notify()
    })
  }

  #notify(): void {
    for (const handler of this.#handlers) handler()
  }
}
