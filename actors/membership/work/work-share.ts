// Says which targets and rule groups (items) this node runs. It remembers recent assignments of work too, because nodes
// learn of a change at slightly different moments.
//
// For a few seconds after a change, the handover, both the old and the new owner scrape a target, since a duplicate
// scrape does no harm while a missed one leaves a gap. Neither evaluates a rule group (an exclusive item), since two
// evaluations would contradict each other, and the new owner can evaluate the missed intervals late.
//
// An assignment is all that decides the owners: the table's node for each slot into which items are hashed, and the
// facts about the nodes. A pinned target, such as localhost:9100, belongs to one machine whatever its slot.
import type { NodeId } from '../../../src/core/model/ids.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { candidatesOf, type NodeFacts } from '../../../cluster/placement/node-facts.ts'
import type { WorkItem } from '../../../cluster/placement/work-item.ts'
import { hasDifferentKeys, isPinned, ownerOf, type Assignment } from '../../../cluster/placement/work-owner.ts'
import { ownerText } from '../../../cluster/placement/owner-texts.ts'
import { asUnscraped, unscrapedError } from '../../../cluster/placement/unscraped-targets.ts'
import type { ScrapeDuty, WorkShare } from '../membership.ts'
import type { Minority } from '../minority.ts'
import { heartbeatEveryMs } from '../timers.ts'
import { ownMetricsJob } from '../../../src/ingest/scrape/own-metrics.ts'

/**
 * The time that another node may need to learn of a change (one heartbeat) and to end a running evaluation (two
 * seconds).
 */
const handoverMs = heartbeatEveryMs + 2_000
/** For this long after a move, the previous owner's samples may still arrive, or missed evaluations may be repeated. */
export const movingMs = 10_000
/**
 * How long past assignments are kept. An item that starts here within this time after its move makes up for missed
 * scrapes or evaluations. It is long because discovery may take a while to find a target.
 */
const historyMs = 60_000
/** The time at which a node stopped working, if it has not stopped. */
const notStopped = Infinity
/** The `job` of every rule group. */
const ruleGroupJob = ''

/**
 * A node that has restarted too quickly to become unresponsive, and the wall time at which its previous process stopped
 * working.
 */
export type Restart = Readonly<{ node: NodeId; stoppedMs: number }>

type PastAssignment = {
  readonly assignment: Assignment
  /** When the assignment was replaced, by the monotonic and the wall clock. */
  readonly endMs: number
  readonly endWallMs: number
  /**
   * For each node that took work under the assignment: the wall time at which it stopped working; `notStopped` if it
   * worked until the assignment ended.
   */
  readonly stoppedMs: ReadonlyMap<NodeId, number>
  /**
   * The restart that ended the assignment. The handover still applies, because the previous process may be running on
   * another machine.
   */
  readonly restart: Restart | undefined
  /** True for `handoverMs` after the assignment has ended. */
  isHandingOver: boolean
}

/** What this node knows about its connection to the others. */
export type Connection = Readonly<{
  /** Whether other nodes may have taken this node's work without its knowledge. */
  mayHaveMissedMove?: () => boolean
  confirmContact?: Minority['confirmContact']
}>

export class OwnWork implements WorkShare {
  readonly #localNode: NodeId
  readonly #clock: Clock
  readonly #connection: Connection
  readonly #handlers = new Set<() => void>()
  #current: Assignment = { slots: [], nodes: [] }
  /** Oldest first. */
  #pastAssignments: PastAssignment[] = []

  constructor(node: NodeId, clock: Clock, connection: Connection = {}) {
    this.#connection = connection
    this.#localNode = node
    this.#clock = clock
  }

  isOwn(item: WorkItem): boolean {
    const isOwner = this.#ownerOf(this.#current, item) === this.#localNode
    const recent = this.#pastAssignments.filter(({ isHandingOver }) => isHandingOver)
    // A target is scraped by both its old and its new owner during the handover
    if (!item.isExclusive)
      return isOwner || recent.some(({ assignment }) => this.#ownerOf(assignment, item) === this.#localNode)

    // A rule group waits for the end of the handover, unless its previous owner had already stopped working
    const mayRunElsewhere = ({ assignment, stoppedMs }: PastAssignment): boolean => {
      const owner = this.#ownerOf(assignment, item)
      const wasStillWorking = stoppedMs.get(owner) === notStopped
      return owner !== this.#localNode && wasStillWorking
    }
    return isOwner && !recent.some(mayRunElsewhere)
  }

  ownerOf(item: WorkItem): NodeId {
    return this.#ownerOf(this.#current, item)
  }

  /** The wall time since which a newly taken item may have missed scrapes or evaluations; Infinity for other items. */
  missedFromMs(item: WorkItem): number {
    const past = this.#lastAssignmentElsewhere(item, historyMs)
    if (past === undefined) return Infinity
    const owner = this.#ownerOf(past.assignment, item)
    // The gap begins at the move, or earlier if the previous owner had stopped or restarted before it
    const stoppedMs = past.stoppedMs.get(owner) ?? notStopped
    const restartedMs = past.restart?.node === owner ? past.restart.stoppedMs : notStopped
    return Math.min(past.endWallMs, stoppedMs, restartedMs)
  }

  /** For an item that this node runs: whether it is being handed over to another node, or has just come from one. */
  isMoving(item: WorkItem): boolean {
    return (
      this.#ownerOf(this.#current, item) !== this.#localNode ||
      this.#lastAssignmentElsewhere(item, movingMs) !== undefined
    )
  }

  /** Whether another node may be scraping one of this node's targets, or may just have done so. */
  mayRunElsewhere(item: WorkItem): boolean {
    if (item.job === ownMetricsJob || isPinned(this.#current, item)) return false
    if (this.#ownerOf(this.#current, item) !== this.#localNode) return true
    if (this.#connection.mayHaveMissedMove?.() === true) return true

    const past = this.#lastAssignmentElsewhere(item, movingMs)
    if (past === undefined) return false
    // The previous owner scrapes during the handover, unless it had stopped before the move
    const previousOwner = this.#ownerOf(past.assignment, item)
    return past.stoppedMs.get(previousOwner) === notStopped
  }

  /**
   * Whether a target's series may end when another node takes it over: the node on its machine may lack the target, or
   * the new owner may know it with other labels.
   */
  mayEndOnHandover(item: WorkItem): boolean {
    const isBackOnItsMachine = isPinned(this.#current, item) && ownerOf(this.#current, item).reason === 'own-machine'
    return isBackOnItsMachine || hasDifferentKeys(this.#current, item)
  }

  confirmFailure(item: WorkItem): Promise<boolean> | undefined {
    const isOnThisMachine = item.job === ownMetricsJob || (item.local !== undefined && this.dutyFor(item) === 'scrape')
    return isOnThisMachine ? undefined : this.#connection.confirmContact?.()
  }

  /** Why an item has its owner, in words; undefined if the table simply assigns it. */
  ownerReason(item: WorkItem): string | undefined {
    if (item.job === ownMetricsJob) return undefined
    const unscraped = asUnscraped(this.#current, this.#localNode, item)
    if (unscraped !== undefined) return unscrapedError(unscraped)

    const isTarget = item.job !== ruleGroupJob
    return ownerText(this.#current, ownerOf(this.#current, item), isTarget)
  }

  /** Why nobody scrapes a target or records it as down; undefined in all other cases. */
  whyUnowned(item: WorkItem): string | undefined {
    if (item.job === ownMetricsJob) return undefined
    const unscraped = asUnscraped(this.#current, this.#localNode, item)
    if (unscraped === undefined || unscraped.isRecordedDown) return undefined
    return unscrapedError(unscraped)
  }

  /**
   * What this node does when one of the targets that it runs is due. A pinned target, such as localhost:9100, may be
   * scraped only from one machine. While no node there can do so, its owner records it as down.
   */
  dutyFor(item: WorkItem): ScrapeDuty {
    if (item.job === ownMetricsJob || !isPinned(this.#current, item)) return 'scrape'

    const { node, reason } = ownerOf(this.#current, item)
    // The scrapes of a handover would reach the program on the wrong machine
    if (node !== this.#localNode) return 'skip'
    return reason === 'unscraped' || reason === 'unknown-machine' ? 'record-down' : 'scrape'
  }

  /** Each node owns the job for its own metrics, which it reads from within its process. */
  #ownerOf(assignment: Assignment, item: WorkItem): NodeId {
    return item.job === ownMetricsJob ? this.#localNode : ownerOf(assignment, item).node
  }

  /** The slots whose node in the table has changed within `movingMs`. */
  get movedSlots(): ReadonlySet<number> {
    const sinceMs = this.#clock.monotonicMs() - movingMs
    const recent = this.#pastAssignments.filter(({ endMs }) => endMs > sinceMs)
    const moved = new Set<number>()
    for (const { assignment } of recent)
      for (const [slot, node] of assignment.slots.entries()) if (node !== this.#current.slots[slot]) moved.add(slot)
    return moved
  }

  onChange(handler: () => void): () => void {
    this.#handlers.add(handler)
    return () => void this.#handlers.delete(handler)
  }

  /**
   * Does nothing if the assignment is unchanged.
   * @param stoppedMs the wall time at which a node stopped working; `notStopped` if it works.
   * @param restart the restart of another node, if that causes the change.
   */
  update(next: Assignment, stoppedMs: (node: NodeId) => number = () => notStopped, restart?: Restart): void {
    const assignment = this.#current
    if (isSameAssignment(assignment, next)) return

    const ended: PastAssignment = {
      assignment,
      endMs: this.#clock.monotonicMs(),
      endWallMs: this.#clock.nowMs(),
      stoppedMs: new Map(candidatesOf(assignment.nodes).map(({ number }) => [number, stoppedMs(number)])),
      restart,
      isHandingOver: true,
    }
    this.#pastAssignments = [...this.#pastAssignments.filter(({ endMs }) => ended.endMs - endMs < historyMs), ended]
    this.#current = next
    this.#notify()

    this.#clock.after(handoverMs, () => {
      ended.isHandingOver = false
      this.#notify()
    })
  }

  /** The latest assignment under which the item was not this node's, if it ended less than `withinMs` ago. */
  #lastAssignmentElsewhere(item: WorkItem, withinMs: number): PastAssignment | undefined {
    const sinceMs = this.#clock.monotonicMs() - withinMs
    return this.#pastAssignments.findLast(
      ({ assignment, endMs }) => endMs > sinceMs && this.#ownerOf(assignment, item) !== this.#localNode,
    )
  }

  #notify(): void {
    for (const handler of this.#handlers) handler()
  }
}

function isSameAssignment(a: Assignment, b: Assignment): boolean {
  return (
    isSameList(a.slots, b.slots) &&
    a.pinsLocalTargets === b.pinsLocalTargets &&
    isSameList(a.localInstances ?? [], b.localInstances ?? [], (x, y) => x.hash === y.hash && x.node === y.node) &&
    isSameList(a.awaitedOwners ?? [], b.awaitedOwners ?? [], (x, y) => x.name === y.name) &&
    a.prefersFirstNode === b.prefersFirstNode &&
    isSameList(a.nodes, b.nodes, hasSameFacts)
  )
}

function isSameList<T>(a: readonly T[], b: readonly T[], isSame: (a: T, b: T) => boolean = Object.is): boolean {
  return a.length === b.length && a.every((element, i) => isSame(element, b[i]!))
}

function hasSameFacts(a: NodeFacts, b: NodeFacts): boolean {
  const facts = Object.keys({ ...a, ...b }) as (keyof NodeFacts)[]
  return facts.every((fact) => {
    const isList = fact === 'failingJobs' || fact === 'formerNames'
    return isList ? isSameList(a[fact] ?? [], b[fact] ?? []) : a[fact] === b[fact]
  })
}
