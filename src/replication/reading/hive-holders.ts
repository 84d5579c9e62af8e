// Routes a query to one replica of each shard and collects the responses; replica-responder.ts is the other side. The
// shard leader applies each record before the writer gets its ack, and therefore has all acknowledged samples. Any
// other replica, and a new leader, must first catch up: to the query's read index, or else to the end of the log, which
// it fetches from NATS. replica-ranking.ts decides when a follower is worth that wait. If a node fails or has a loss,
// the next in-sync replica is tried.
//
// If all in-sync replicas of a shard fail, this node polls the others over HTTP for their views: what each knows about
// the table and the ends of the logs. It then makes a last attempt, in which nodes that are partitioned from NATS may
// respond too, if they have every record that any node knows of. If that fails as well, it reads a partial or stale
// replica (partial-reads.ts).
//
// Unreadable shards and possibly missing samples are reported to the caller as gaps
// (src/storage/shards/shared/gaps.ts). While NATS is known to be down, a query begins with the poll.
//
// Terms:
// - Read index: for each shard, the newest offset that any node knew of when the query began (isolation-source.ts).
// - Loss: a time range in which a replica knows that it may lack samples.
// - Partial replica: one that was built from the log alone, and lacks older samples.
// - Settled leader: one that has led its shard for long enough to have all acked records (settled-leaders.ts).
// - `ready`, in a row of the table: the nodes with in-sync replicas of the shard.
// - Follower: an in-sync replica other than the leader's.
// - Spooled record: one that waits on its writer's disk for NATS. Replicas may get a backlog of these late.
// - Unapplied record: one that is acknowledged to a client, and that no replica has acked (unapplied-records.ts).
// - Owed samples: those of a lost log that some node has yet to append to the new log.
// - Fenced process: one that may no longer act as a member, for example because its node has started again.
import { appendAll } from '../../core/base/append-all.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import { nextToSplit } from '../../../cluster/placement/plan-splits.ts'
import { owedUntilMs } from '../../../cluster/placement/later-logs.ts'
import { nodeOf, totalOf } from '../../../protocols/bus/cluster-table.ts'
import type { Gaps } from '../../storage/shards/shared/gaps.ts'
import {
  operations,
  type LocalRead,
  type Operation,
  type SeriesHolders,
} from '../../storage/shards/shared/operations.ts'
import { inSyncNodes, type Membership } from '../../../actors/membership/membership.ts'
import type { Peers } from '../peers/peers.ts'
import { absentPeerMs, longDeadlineMs, partitionedMs } from '../../../actors/membership/timers.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Loss } from '../../../protocols/bus/repair-messages.ts'
import type { HiddenAppends, ShardProgress } from '../../../protocols/bus/append-report.ts'
import type { SpooledId } from '../../../protocols/bus/peer-message.ts'
import { operationRequest } from '../peers/operation-request.ts'
import type { AcknowledgedWrites, ReadIndex, Visibility } from '../../storage/shards/shared/isolation.ts'
import { priorities } from '../../core/base/query-memory/pool.ts'
import { reservationOf } from '../../core/base/query-memory/reservation.ts'
import type { HiveView } from './hive-view.ts'
import { ViewPoller } from './view-poller.ts'
import type { OwnReplicas } from './replica-responder.ts'
import { narrowIsolation } from './shard-isolation.ts'
import { PartialReads, type ReplicaKind } from './partial-reads.ts'
import type { UnsentSpools } from './unsent-spools.ts'
import { SettledLeaders } from './settled-leaders.ts'
import { UnavailableShards } from './unavailable-shards.ts'
import { QueryProgress } from './query-progress.ts'
import { onFewestNodes, rankReplicas, type Ranking, type ReplicaFacts } from './replica-ranking.ts'
import { ResponseTimes } from './response-times.ts'

/** The delay before the poll for the last attempt. Most broken connections are restored within this time. */
const lastAttemptDelayMs = 250
/** How long a query waits for the check whether NATS responds. */
const probeWaitMs = 500

/** The shards that one attempt requests from one node, and how that node must read them. */
type Assignment = {
  readonly node: NodeId
  readonly shards: ShardId[]
  /** Whether the node must fetch the end of each log from NATS, and catch up with it, before it responds. */
  fetchesLogEnd: boolean
  /** Whether, for some shard, the node was preferred to a leader that could have responded. */
  bypassesLeader?: boolean
  /** Losses that the query tolerates. A replica refuses the request if it has another loss in the query's range. */
  acceptedLosses?: Loss[]
  /** If set, the node catches up to this read index, and need not ask NATS. */
  index?: ReadIndex | undefined
  /** Unapplied records. A replica refuses the request if it lacks one. */
  required?: readonly SpooledId[]
}

/** The node to read for a shard. `isSafest`: it is the most likely to give a complete response, usually the leader. */
type Choice = Readonly<{ node: NodeId; isSafest: boolean }>

type Attempt = Readonly<{
  /** What the nodes have reported for a last attempt; null in other attempts. */
  view: HiveView | null
  signal: Cancellation | undefined
  /** Set if partial or stale replicas are read. `total` is the number of shards when that read began. */
  partial?: Readonly<{ total: number | undefined; kind: ReplicaKind }>
}>

/**
 * The hive's `SeriesHolders`: lets a query read the series of all nodes in the same way as those of the local storage
 * workers.
 */
export class HiveHolders implements SeriesHolders {
  readonly #membership: Membership
  readonly #replicaReader: OwnReplicas
  readonly #peers: Peers
  readonly #clock: Clock
  readonly #leaders: SettledLeaders
  readonly #poller: ViewPoller
  readonly #unavailable: UnavailableShards
  readonly #responseTimes: ResponseTimes
  readonly #partialReads: PartialReads
  /** The records that other nodes had spooled when this node started, for as long as they are not known to be sent. */
  readonly #unsentSpools: Pick<UnsentSpools, 'isEmpty' | 'lackingShards'>
  /**
   * Only leaders are read for a while after a follower has failed, because followers keep failing while NATS does not
   * respond.
   */
  #leadersOnlyUntilMs = -Infinity
  /**
   * Whether a query has needed a last attempt since this node began to spool. Some logs are then slow or lost, although
   * others work, so later queries begin with the poll.
   */
  #hasFailedWhileSpooling = false
  /** The latest check whether NATS responds. */
  #lastProbe = { startMs: -Infinity, finished: Promise.resolve() }

  constructor(
    deps: Readonly<{
      membership: Membership
      own: OwnReplicas
      peers: Peers
      clock: Clock
      unsentSpools: Pick<UnsentSpools, 'isEmpty' | 'lackingShards'>
    }>,
  ) {
    this.#membership = deps.membership
    this.#replicaReader = deps.own
    this.#peers = deps.peers
    this.#clock = deps.clock
    this.#poller = new ViewPoller(deps)
    this.#responseTimes = new ResponseTimes(deps.clock)
    this.#leaders = new SettledLeaders(deps)
    this.#unavailable = new UnavailableShards(deps)
    this.#partialReads = new PartialReads({ ...deps, isGone: (node) => this.#poller.isGone(node) })
    this.#unsentSpools = deps.unsentSpools
  }

  /** This node's part of a read index; null if it is unreliable now. */
  progress(): ShardProgress | null {
    return this.#replicaReader.progress()
  }

  /** Another node's unfinished appends, which queries must hide. Works without NATS. */
  appendsOf(node: NodeId, timeoutMs: number): Promise<HiddenAppends> {
    return this.#peers.request(node, { kind: 'appends' }, timeoutMs)
  }

  /** Whether this node has so many spooled records that replicas may lack some. */
  hasBacklog(): boolean {
    return this.#replicaReader.hasBacklog
  }

  /** Notes that another node has such a backlog, or is assumed to have one for some time. */
  noteBacklog(assumedForMs?: number): void {
    this.#poller.noteBacklog(assumedForMs)
  }

  /** Whether this node has an in-sync replica of every shard, and is not known to be slow. */
  holdsAll(): boolean {
    const { table, number } = this.#membership
    return table.rows.every(({ ready }) => ready.includes(number)) && this.#membership.slowPartOf(number) === undefined
  }

  /**
   * Prepares a read of all shards from this node's own replicas. The caller reads them itself, and then calls `verify`.
   * Null if the query must use `requestAll` instead.
   */
  async prepareLocal({ isolation, index }: Visibility): Promise<LocalRead | null> {
    const membership = this.#membership
    if (index === undefined || !this.#unsentSpools.isEmpty) return null
    if (this.#isNatsQuiet) await this.#probeNats()

    const shards = [...membership.table.rows.keys()]
    const isNothingOwed = (shard: ShardId): boolean => owedUntilMs(membership, shard) === -Infinity
    const hasAllSamples = (): boolean => membership.fence === null && shards.every(isNothingOwed)
    const mayReadLocally = this.#mayReadFollowers && !this.#isSplitting && this.#leaders.isValidIndex(index, shards)
    if (!mayReadLocally || !hasAllSamples()) return null

    // The replicas catch up to the read index (`isIndexed`), and need not fetch the ends of their logs (`isLookedUp`)
    const options = { shards, total: totalOf(membership.table), offsets: index.offsets, isIndexed: true }
    try {
      const read = await this.#replicaReader.prepare({ ...options, isLookedUp: false, isLastAttempt: false }, isolation)
      const verify = async (): Promise<void> => {
        await read.verify()
        if (!hasAllSamples()) throw new PromhiveError('UNAVAILABLE', 'other nodes may have samples that this one lacks')
      }
      return { shards, verify }
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE') throw thrown
      this.#avoidFollowers()
      return null
    }
  }

  /**
   * Runs a storage operation on one replica of each shard. Without `gaps`, a shard that cannot be read throws
   * UNAVAILABLE. With `gaps`, such a shard is noted as a gap, and the call throws only if nothing can be read or this
   * process is fenced.
   */
  async requestAll<Q, A>(
    operation: Operation<Q, A>,
    request: Q,
    signal?: Cancellation,
    gaps?: Gaps,
    { index, unapplied }: AcknowledgedWrites = {},
  ): Promise<A[]> {
    const responses: A[] = []
    const query = new QueryProgress(this.#membership, gaps, unapplied)
    let unreadableError: PromhiveError | null = null

    // Do not wait again for shards that earlier queries have found unavailable.
    if (gaps !== undefined && this.#unavailable.size > 0) {
      await this.#unavailable.ping()
      query.markUnreadable(query.pending.filter((shard) => this.#unavailable.has(shard)))
    }

    // Decide whether even the first attempt needs a poll.
    if (this.#isNatsQuiet && !this.#isNatsUnusable) await this.#probeNats()
    const needsView = this.#isNatsUnusable || (gaps !== undefined && (await this.#needsViewForSpooled()))

    // Clients are warned if local replicas lack records in the spool of a node that is down. Rules do without them.
    const warnsOfUnsent = gaps?.isOfRule === false && !this.#unsentSpools.isEmpty
    const lackingUnsent = warnsOfUnsent ? await this.#unsentSpools.lackingShards() : []

    // Each round is one attempt. Shards whose request fails become pending again. `followSplits` adds the shards that
    // splits have created meanwhile.
    while (query.pending.length > 0) {
      query.followSplits()
      query.pending = this.#noteOwedSamples(query.pending, gaps)

      // Poll the nodes: before the last attempt, if NATS cannot be relied on, or to learn of a split from their tables.
      const mustBeginLastAttempt = !query.hasBegunLastAttempt && query.failures.size > 0 && query.isOutOfReplicas
      if (mustBeginLastAttempt) await this.#beginLastAttempt(query, gaps)
      else if (query.view === null && needsView) await this.#pollFor(query, gaps)
      else if (this.#isSplitting && query.isOutOfReplicas) await this.#poller.poll(query.pending)
      // Any of these polls may have brought a table with more shards.
      if (query.hasMissedSplit) continue

      const { assignments, withoutReplica } = this.#assignShards(query, index, signal)
      if (withoutReplica.length > 0) {
        unreadableError = this.#unreadableError(withoutReplica[0]!, query.failures)
        if (gaps === undefined) throw unreadableError
        for (const shard of withoutReplica) this.#unavailable.add(shard)
        query.markUnreadable(withoutReplica)
      }

      // Send the requests
      const attempt = { view: query.view, signal }
      const outcomes = await this.#sendAll(assignments, (assignment) =>
        this.#requestFromNode(assignment, operation, request, attempt),
      )
      query.pending = []
      for (const [i, outcome] of outcomes.entries()) {
        const assignment = assignments[i]!
        if (outcome.status === 'rejected') {
          this.#noteFailure(assignment, outcome.reason, query, signal)
          appendAll(query.pending, assignment.shards)
          continue
        }

        const isAccepted = this.#acceptResponse(assignment, query, gaps, lackingUnsent)
        if (isAccepted) appendAll(responses, outcome.value)
        else appendAll(query.pending, assignment.shards)
      }
    }

    // As a last resort, read partial replicas.
    query.followSplits()
    if (gaps !== undefined && query.unreadable.length > 0)
      appendAll(responses, await this.#requestPartial(query.unreadable, operation, request, gaps, signal))

    // Name the nodes that receive writes but have not responded, because they may have acknowledged some
    const hasResponded = (node: NodeId): boolean => query.view?.hasResponded(node) === true
    const unreachableReceivers = query.unapplied?.unreachableReceivers(hasResponded) ?? []
    for (const name of unreachableReceivers) gaps?.mayLackWritesOf(name)

    this.#throwIfFenced()
    if (responses.length > 0) return responses
    throw unreadableError ?? new PromhiveError('UNAVAILABLE', 'cannot read any shard: no node with a replica responds')
  }

  /**
   * A fenced process must not answer: a newer incarnation of its node may have more samples. No poll would reveal those
   * samples, because both processes have the same node number.
   */
  #throwIfFenced(): void {
    const { fence } = this.#membership
    if (fence !== null) throw new PromhiveError('UNAVAILABLE', `cannot read samples: ${fence.why}`)
  }

  /**
   * Records that a node has read its shards, and adds what its replicas may lack to `gaps`. Returns false instead if
   * the response must be discarded.
   */
  #acceptResponse(
    { node, shards }: Assignment,
    query: QueryProgress,
    gaps: Gaps | undefined,
    lackingUnsent: readonly ShardId[],
  ): boolean {
    // If NATS has lost a log during the request, a shard may have to be skipped. Its series cannot be removed from the
    // response, so the other shards must be requested again.
    const stillReadable = this.#noteOwedSamples(shards, gaps)
    if (stillReadable.length < shards.length) return false

    for (const shard of shards) {
      query.markRead(shard)
      if (gaps === undefined) continue
      if (node === this.#membership.number && lackingUnsent.includes(shard)) gaps.lacksSpooled(shard)
      if (query.unapplied?.lacks(shard, node) === true) gaps.lacksUnapplied(shard)
      query.view?.noteGaps(gaps, shard, node)
    }
    return true
  }

  /** Records a failed request for the next attempt. Rethrows an error that another replica would not avoid. */
  #noteFailure(
    { node, bypassesLeader = false }: Assignment,
    reason: unknown,
    { failures, losses, unapplied }: QueryProgress,
    signal: Cancellation | undefined,
  ): void {
    // A replica that says what it lacks has not failed: it may be read again, with a gap, if no other is better.
    const isLoss = losses.note(node, reason)
    if (isLoss) return
    const lacksUnapplied = unapplied?.noteRefusal(node, reason) === true
    if (lacksUnapplied) return

    if (signal?.aborted === true || !(reason instanceof PromhiveError)) throw reason
    // Another replica may have an intact copy of a damaged file
    if (!['UNAVAILABLE', 'STORAGE_CORRUPT'].includes(reason.code)) throw reason

    if (bypassesLeader) this.#avoidFollowers()

    // `node` in the error's detail means that the request itself failed (peers.ts), rather than a replica refusing it.
    const isUnreached = 'node' in reason.detail
    // A node that was preferred to the leader and only refused may still answer for the shards that it leads.
    if (!bypassesLeader || isUnreached) failures.set(node, reason.message)
    if (isUnreached) this.#poller.noteUnreached(node)
  }

  /** Sends the requests of one attempt, and notes which nodes are slow. */
  async #sendAll<A>(
    assignments: readonly Assignment[],
    send: (assignment: Assignment) => Promise<A>,
  ): Promise<PromiseSettledResult<A>[]> {
    const startMs = this.#clock.monotonicMs()
    const timings: { node: NodeId; shards: number; ms: number }[] = []
    const timed = async (assignment: Assignment): Promise<A> => {
      const response = await send(assignment)
      timings.push({ node: assignment.node, shards: assignment.shards.length, ms: this.#clock.monotonicMs() - startMs })
      return response
    }
    return Promise.allSettled(assignments.map(timed)).finally(() => this.#responseTimes.note(timings))
  }

  /** Whether a split is pending, so that another node may already have a table with more shards. */
  get #isSplitting(): boolean {
    return nextToSplit(this.#membership.table) !== null
  }

  /**
   * Sends NATS a request after a long time without a response, which may only mean that this node is idle. A response
   * ends `#isNatsQuiet`, so that leaders are trusted again. One probe serves all queries of the next few seconds.
   */
  #probeNats(): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#lastProbe.startMs > partitionedMs) {
      const finished = within(this.#clock, probeWaitMs, this.#replicaReader.probe())
      this.#lastProbe = { startMs: nowMs, finished }
    }
    return this.#lastProbe.finished
  }

  /**
   * Adds a gap for each shard with owed samples in the query's range, and returns the shards that may still be read.
   * Rules do without owed samples, because the node that has them may be dead for days.
   */
  #noteOwedSamples(shards: ShardId[], gaps: Gaps | undefined): ShardId[] {
    if (gaps === undefined || gaps.isOfRule) return shards

    const owed = shards.filter((shard) => owedUntilMs(this.#membership, shard) > gaps.startMs)
    for (const shard of owed) {
      if (gaps.needsWholeRange) gaps.lacksAll(shard)
      else gaps.lacksBefore(shard, owedUntilMs(this.#membership, shard))
    }
    return gaps.needsWholeRange ? shards.filter((shard) => !owed.includes(shard)) : shards
  }

  /** Reads these shards from partial or stale replicas, and adds what those lack to `gaps`. */
  #requestPartial<Q, A>(
    unreadable: readonly number[],
    operation: Operation<Q, A>,
    request: Q,
    gaps: Gaps,
    signal?: Cancellation,
  ): Promise<A[]> {
    const total = totalOf(this.#membership.table)
    const send = <R, B>(
      node: NodeId,
      shards: ShardId[],
      kind: ReplicaKind,
      sentOperation: Operation<R, B>,
      body: R,
    ): Promise<B[]> =>
      this.#requestFromNode({ node, shards, fetchesLogEnd: true }, sentOperation, body, {
        view: null,
        signal,
        partial: { total, kind },
      })

    return this.#partialReads.read(unreadable, {
      gaps,
      signal,
      read: (node, shards, kind) => send(node, shards, kind, operation, request),
      requestSkipped: async (node, shards, kind) => (await send(node, shards, kind, operations.lacking, null)).flat(),
    })
  }

  #requestFromNode<Q, A>(
    { node, shards, fetchesLogEnd, acceptedLosses, index, required = [] }: Assignment,
    operation: Operation<Q, A>,
    request: Q,
    { view, signal, partial }: Attempt,
  ): Promise<A[]> {
    // The offset that each replica must have applied. One that cannot catch up is read as it is.
    const offsets = shards.map((shard) => {
      const stuckAt = view?.stuckAt(shard, node)
      if (stuckAt !== undefined) return stuckAt
      const writtenByThisNode = this.#replicaReader.written(shard)
      const polledEnd = view?.endOf(shard) ?? 0
      const indexedEnd = index?.offsets[shard] ?? 0
      return Math.max(writtenByThisNode, polledEnd, indexedEnd)
    })
    const total = partial === undefined ? totalOf(this.#membership.table) : partial.total
    const options = {
      shards,
      ...(total !== undefined && { total }),
      offsets,
      isLookedUp: fetchesLogEnd,
      isIndexed: index !== undefined,
      isLastAttempt: view !== null,
      isPartial: partial !== undefined,
      ...(partial?.kind === 'stale' && { isStale: true }),
      ...(acceptedLosses !== undefined && { accepted: acceptedLosses }),
      ...(required.length > 0 && { required }),
    }

    if (node === this.#membership.number) return this.#replicaReader.request(operation, request, options, signal)

    // Send only the part of the isolation (the appends that the query must not see) that concerns these shards
    const message = narrowIsolation(operationRequest(operation, request, options))
    const reservation = reservationOf(signal)
    if (reservation === null || operation.name !== operations.runLeaves.name)
      return this.#peers.request(node, message, longDeadlineMs, signal)

    // The other node's work counts towards the costs of the query. With `reportsWork`, the node appends the
    // milliseconds of that work to its responses
    return this.#peers.request(node, { ...message, reportsWork: true }, longDeadlineMs, signal).then((responses) => {
      if (typeof responses.at(-1) === 'number') reservation.workMs += responses.pop() as number
      return responses
    })
  }

  async #beginLastAttempt(query: QueryProgress, gaps: Gaps | undefined): Promise<void> {
    query.hasBegunLastAttempt = true
    this.#hasFailedWhileSpooling = this.#replicaReader.isSpooling
    if (!this.#membership.isPartitioned) await this.#clock.sleep(lastAttemptDelayMs)
    await this.#pollFor(query, gaps)
  }

  /** Polls the nodes for their views. The query then tries all nodes again, unless they are known to be down. */
  async #pollFor(query: QueryProgress, gaps: Gaps | undefined): Promise<void> {
    const options = { acceptsGaps: gaps !== undefined, isWithoutLogs: this.#isNatsUnusable }
    query.view = await this.#poller.poll(query.pending, options)

    query.failures.clear()
    for (const { number, name } of this.#membership.table.nodes)
      if (this.#poller.isGone(number)) query.failures.set(number, `${name} is down`)
  }

  /**
   * Whether spooled records require a poll before the first attempt. Without it, that attempt would wait for a slow log
   * again, or read a replica without noticing that it lacks spooled records.
   */
  async #needsViewForSpooled(): Promise<boolean> {
    if (!this.#replicaReader.isSpooling) this.#hasFailedWhileSpooling = false
    if (this.#hasFailedWhileSpooling) return true
    return this.#poller.suspectsBacklog && (await this.#poller.pollForBacklog())
  }

  /** Whether JetStream has not responded for some seconds: it may be down, or this node may be idle. */
  get #isNatsQuiet(): boolean {
    return this.#replicaReader.quietMs > partitionedMs
  }

  /** Whether this node cannot use NATS now. */
  get #isNatsUnusable(): boolean {
    return this.#membership.isPartitioned || this.#replicaReader.areLogsDown
  }

  /** Divides the pending shards among the nodes. `withoutReplica`: those whose in-sync replicas have all failed. */
  #assignShards(
    query: QueryProgress,
    index: ReadIndex | undefined,
    signal: Cancellation | undefined,
  ): Readonly<{ assignments: Assignment[]; withoutReplica: ShardId[] }> {
    const { pending, failures, losses, view, unapplied } = query
    // Only an undisturbed first attempt may prefer a quicker follower to the leader.
    const mayBypassLeader = view === null && failures.size === 0 && this.#mayReadFollowers
    const isIndexed = mayBypassLeader && this.#leaders.isValidIndex(index, pending)

    // Rules ask few nodes. Clients stay with the leaders, because more nodes finish a large query sooner.
    const isRule = reservationOf(signal)?.rank.priority === priorities.rule
    const wantsFewNodes = isIndexed && isRule
    const choices = this.#chooseNodes(query, { mayBypassLeader, wantsFewNodes })

    const assignments = new Map<NodeId, Assignment>()
    for (const [shard, { node, isSafest }] of choices) {
      const assignment: Assignment = assignments.get(node) ?? { node, shards: [], fetchesLogEnd: false }
      assignments.set(node, assignment)

      // `accept` reports the replica's losses as gaps. It returns null if the query must leave out the shard instead.
      const accepted = losses.accept(shard, node)
      if (accepted === null) continue
      if (accepted.length > 0) assignment.acceptedLosses = [...(assignment.acceptedLosses ?? []), ...accepted]
      assignment.shards.push(shard)
      if (!isSafest) assignment.bypassesLeader = true

      // Decide how the replica catches up. A settled leader need not. Nor is NATS asked again after a poll that accepts
      // gaps: the poll has just asked, and a missing response is reported as a gap.
      if (this.#leaders.isLeader(shard, node) || view?.acceptsGaps === true) continue
      if (isIndexed) assignment.index = index
      else assignment.fetchesLogEnd = true
    }

    for (const assignment of assignments.values()) {
      const { node, shards } = assignment
      // If the poll has shown that a replica lacks spooled records, the response has a warning already
      const unchecked = shards.filter((shard) => view?.replica(shard, node).lacksSpooled !== true)
      assignment.required = unapplied?.requiredOf(node, unchecked) ?? []
    }
    return { assignments: [...assignments.values()], withoutReplica: pending.filter((shard) => !choices.has(shard)) }
  }

  /** The node to read for each pending shard that has a replica left. The safest node is usually the leader. */
  #chooseNodes(
    query: QueryProgress,
    { mayBypassLeader, wantsFewNodes }: Readonly<{ mayBypassLeader: boolean; wantsFewNodes: boolean }>,
  ): Map<ShardId, Choice> {
    const safestNodes = new Map<ShardId, NodeId>()
    const quickestNodes = new Map<ShardId, readonly NodeId[]>()
    for (const shard of query.pending) {
      const ranking = this.#rank(shard, query)
      if (ranking === null) continue
      safestNodes.set(shard, ranking.safest)
      if (mayBypassLeader) quickestNodes.set(shard, ranking.quickest)
    }

    const fewest = wantsFewNodes ? onFewestNodes(quickestNodes, this.#membership.number) : null
    const choices = new Map<ShardId, Choice>()
    for (const [shard, safest] of safestNodes) {
      // Take the first choice that exists: for few requests, for speed, or for completeness.
      const node = fewest?.get(shard) ?? quickestNodes.get(shard)?.[0] ?? safest
      choices.set(shard, { node, isSafest: node === safest })
    }
    return choices
  }

  #unreadableError(shard: ShardId, failures: ReadonlyMap<number, string>): PromhiveError {
    const why = inSyncNodes(this.#membership, shard)
      .map((node) => failures.get(node))
      .join('; ')
    return new PromhiveError('UNAVAILABLE', `cannot read shard ${shard}: no node with a replica responds: ${why}`, {
      shard,
    })
  }

  /** Ranks the in-sync replicas of a shard that have not failed in this query; null if there is none. */
  #rank(shard: ShardId, { failures, losses, unapplied, view }: QueryProgress): Ranking | null {
    const membership = this.#membership
    const { table, number } = membership
    const localZone = nodeOf(table, number)?.zone
    const hasZone = localZone !== undefined && localZone !== ''
    const factsOf = (node: NodeId): ReplicaFacts => ({
      node,
      isLocal: node === number,
      hasLoss: losses.has(shard, node),
      lacksUnapplied: unapplied?.lacks(shard, node) === true,
      isAlive: membership.isAlive(node),
      isReachable: this.#poller.isReachable(node),
      isSlow: membership.slowPartOf(node) !== undefined || this.#responseTimes.isSlow(node),
      isInSameZone: hasZone && nodeOf(table, node)?.zone === localZone,
      polled: view?.replica(shard, node) ?? null,
    })

    const nodes = inSyncNodes(membership, shard).filter((node) => !failures.has(node))
    return rankReplicas(nodes.map(factsOf), membership.isPartitioned)
  }

  #avoidFollowers(): void {
    this.#leadersOnlyUntilMs = this.#clock.monotonicMs() + absentPeerMs
  }

  /** False while NATS may be down, because only a leader can respond without NATS. */
  get #mayReadFollowers(): boolean {
    return (
      !this.#membership.isPartitioned && !this.#isNatsQuiet && this.#clock.monotonicMs() >= this.#leadersOnlyUntilMs
    )
  }
}
