// Reconciles this node's replicas with the hive's table. On every change, it compares the node's role in each shard
// with the replica that it holds, and does the work that replica-machine.ts selects: create a replica from another
// node's files, build a partial one from the log, replace an outdated one, or drop one that is no longer assigned.
// Failed work is retried.
//
// When NATS loses a shard's log, a new log continues from one replica (log-changes.ts). The newest log in the table is
// the current log. A replica is outdated if it cannot follow that log, because their records differ or the log was
// trimmed past the replica. Before an outdated replica is replaced, the samples that only it has are written to the
// current log.
import { logOf, nodeOf, totalOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import type { ReplicaStatus } from '../../../protocols/http/cluster-responses.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { firstModulusOf, modulusOf, parentOf } from '../../../protocols/bus/shard-numbers.ts'
import { every, type Clock } from '../../ports/clock.ts'
import { owes, divergenceOf, withBrought, withReturned } from '../../../cluster/placement/later-logs.ts'
import { isMarkedLost, withoutLostMark } from '../../../cluster/placement/lost-replicas.ts'
import type { SharedLog } from '../../../cluster/ports.ts'
import { operationRequest } from '../peers/operation-request.ts'
import { diskSpaceOf, type Membership } from '../../../actors/membership/membership.ts'
import { withLearner } from '../../../actors/membership/replica-changes.ts'
import { LifeCycle } from '../../../actors/runtime/life-cycle.ts'
import { operations } from '../../storage/shared/operations.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import type { ReplicaFetcher } from './replica-fetcher.ts'
import type { DiskRoom } from '../disk/disk-room.ts'
import type { HandedOver } from './hand-over.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import { endsAtBase, sharedUntil } from './log-changes.ts'
import type { Peers } from '../peers/peers.ts'
import { replicaMachine, type Held, type Role } from './replica-machine.ts'
import { ReplicaRoom } from './replica-room.ts'
import {
  busyPollMs,
  housekeepingEveryMs,
  requestDeadlineMs,
  retryMs,
  slowRetryMs,
  transferDeadlineMs,
} from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../model/ids.ts'
import { assert } from '../../base/assert.ts'
import { beginsWithGap, gapId, gapsIn, isGap, lossesOf } from '../../storage/shared/losses.ts'
import { repairOperations } from '../../storage/shared/repair-operations.ts'
import { testQuery } from '../maintenance/test-query.ts'
import { mayBeHandedBack, mayDelete, type Removal } from './replica-removal.ts'

export type ShardReplicasDependencies = Readonly<{
  workers: StorageWorkers
  membership: Membership
  hiveLog: HiveLog
  log: SharedLog
  fetcher: ReplicaFetcher
  diskRoom: Pick<DiskRoom, 'admits' | 'keeps'>
  /** Appends the samples that a replica received after an offset to the current log. */
  handOver: (shard: ShardId, offset: Offset, isWanted: () => boolean) => Promise<HandedOver>
  /**
   * Whether a replica that ends at this offset was restored from a snapshot and may lack later records that it had once
   * applied.
   */
  isTorn: (shard: ShardId, offset: Offset) => boolean
  peers: Pick<Peers, 'request'>
  clock: Clock
  logger: Logger
}>

type Replica = {
  readonly life: LifeCycle<typeof replicaMachine>
  /**
   * Counts attempts to create, replace or drop the replica, so that a query can detect an attempt that began during its
   * read.
   */
  moves: number
  /** Counts the deletions of the replica. */
  drops: number
  isOutdated: boolean
  /** The samples that only this outdated replica had are in the current log. */
  isHandedOver: boolean
  /** This node has seen the planner prepare the replica's removal, so it was not removed during an absence. */
  isGivenUp: boolean
  /** A call of `#report` is in progress. */
  isReporting: boolean
}

type Work = Exclude<Replica['life']['state'], 'idle'>

/** No replica begins to be copied or replaced while this many are being created, replaced or dropped. */
const transfersAtOnceMax = 2

export class ShardReplicas {
  readonly #deps: ShardReplicasDependencies
  readonly #replicas: Replica[] = []
  readonly #stops: readonly (() => void)[]
  readonly #room: ReplicaRoom
  #stopped = false

  constructor(deps: ShardReplicasDependencies) {
    this.#deps = deps
    this.#stops = [deps.membership.onChange(this.#poll), every(deps.clock, housekeepingEveryMs, this.#checkIdle)]
    this.#room = new ReplicaRoom(deps, this.#poll)
    this.#poll()
    void this.#removeLostMarks()
  }

  /** The state of a shard's replica. It is created on first use, because splits add shards. */
  #of(shard: ShardId): Replica {
    while (this.#replicas.length <= shard)
      this.#replicas.push({
        life: new LifeCycle(replicaMachine),
        moves: 0,
        drops: 0,
        isOutdated: false,
        isHandedOver: false,
        isGivenUp: false,
        isReporting: false,
      })
    return this.#replicas[shard]!
  }

  /** Status of the shard replicas that this node has or is making. */
  status(): readonly ReplicaStatus[] {
    const { membership, workers, log, fetcher } = this.#deps
    return membership.table.rows.flatMap(({ ready, learning, partial = [] }, shard) => {
      if (![...ready, ...learning, ...partial].includes(membership.number)) return []
      const { fetched: bytesFetched, all: bytesAll } = fetcher.progress.get(shard) ?? { fetched: 0, all: 0 }
      const behind = workers.holds(shard) ? Math.max(0, log.end(shard) - workers.receivedTo(shard)) : 0
      const isDamaged = workers.losses.uncovered.some(
        (loss) => loss.shard === shard && loss.isImport !== true && !isGap(loss),
      )
      return [{ node: membership.number, shard, behind, bytesFetched, bytesAll, isDamaged }]
    })
  }

  /** Whether this node has a replica that follows the shard's current log. */
  followsLog(shard: ShardId): boolean {
    const { membership, workers } = this.#deps
    const row = membership.table.rows[shard]
    return row !== undefined && workers.holds(shard) && workers.positionOf(shard)?.log === logOf(row)
  }

  /**
   * Whether this node has a replica that follows the shard's current log and has the modulus that the table gives to
   * the shard.
   */
  isInUse(shard: ShardId): boolean {
    const { table } = this.#deps.membership
    if (!this.followsLog(shard)) return false
    return this.#deps.workers.modulusOf(shard) === modulusOf(shard, table.rows.length)
  }

  /**
   * Whether a split is about to create or change this node's replica of a shard, so that a query should wait for it
   * instead of failing.
   */
  isSplitting(shard: ShardId): boolean {
    const { membership, workers } = this.#deps
    const { rows, split } = membership.table
    if (split === undefined || this.isInUse(shard) || this.#of(shard).isOutdated) return false
    if (!workers.holds(shard)) return workers.awaitsSplit(shard)
    const isNew = shard >= rows.length || rows[shard]!.logs?.at(-1)?.splitMs !== undefined
    return isNew || this.followsLog(shard)
  }

  /**
   * Whether the replica ends exactly where the shard's new log continues. It will soon switch to that log, so a query
   * may wait for it.
   */
  isSwitching(shard: ShardId): boolean {
    const { membership, workers } = this.#deps
    const row = membership.table.rows[shard]
    const position = workers.holds(shard) ? workers.positionOf(shard) : null
    return row !== undefined && position !== null && !this.#of(shard).isOutdated && endsAtBase(row, position)
  }

  /**
   * The state of this node's replica of the shard from which `child` splits off. `split`: it has split, and follows the
   * current log. `outdated`: it is gone, or has split and is being replaced. `waiting`: it has yet to split or to
   * follow the current log.
   */
  parentOf(child: ShardId): 'split' | 'outdated' | 'waiting' {
    const { workers } = this.#deps
    const parent = parentOf(child)
    if (!workers.holds(parent)) return 'outdated'
    if ((workers.modulusOf(parent) ?? 0) < firstModulusOf(child)) return 'waiting'
    if (this.#of(parent).isOutdated) return 'outdated'
    return this.followsLog(parent) ? 'split' : 'waiting'
  }

  /** Whether a replica is being created, replaced or dropped, and cannot serve queries. */
  isMoving(shard: ShardId): boolean {
    return this.#of(shard).life.hasTag('moving')
  }

  /**
   * How often this node has started to create, replace or drop its replica of a shard. A query compares it before and
   * after reading.
   */
  movesOf(shard: ShardId): number {
    return this.#of(shard).moves
  }

  /** Like `movesOf`, for a query that also reads replicas while they are being replaced. */
  dropsOf(shard: ShardId): number {
    return this.#of(shard).drops
  }

  #roleIn({ ready, learning, partial = [] }: TableRow, held: Held): Role {
    const { membership } = this.#deps
    const { number } = membership
    if (ready.includes(number)) return 'ready'
    // A node that is listed both as a learner and for a partial replica builds the partial replica first, because a
    // learner needs a live node to copy from. The node stays a learner if its replica is outdated or follows a replaced
    // log, because that replica may be the most complete one left.
    if (learning.includes(number) && (!partial.includes(number) || held === 'outdated' || held === 'former'))
      return 'learning'
    if (!partial.includes(number)) return 'none'
    return ready.some((node) => membership.isAlive(node)) ? 'spare' : 'partial'
  }

  #held(shard: ShardId): Held {
    if (!this.#deps.workers.holds(shard)) return 'nothing'
    if (this.#of(shard).isOutdated) return 'outdated'
    return this.isInUse(shard) ? 'current' : 'former'
  }

  /** Starts the work that the table requires. */
  readonly #poll = (): void => {
    const { membership } = this.#deps
    if (this.#stopped) return
    membership.table.rows.forEach((row, shard) => {
      if (this.#waitsForSplit(shard)) return
      // A diverged replica may follow the current log, but has older samples that the other replicas lack. It is
      // replaced only if there is an in-sync replica to copy from. If two have diverged, the node with the higher
      // number replaces its own first, so that one remains.
      const isDiverged = divergenceOf(row, membership.number) !== null && this.isInUse(shard)
      const isSource = (node: NodeId): boolean =>
        node < membership.number || (node > membership.number && divergenceOf(row, node) === null)
      if (isDiverged && row.ready.some(isSource)) this.#of(shard).isOutdated = true
      const held = this.#held(shard)
      if (owes(row, membership.number) && !isDiverged && (held === 'nothing' || this.isInUse(shard)))
        this.#report(shard)
      if (this.isMoving(shard)) return
      const replica = this.#of(shard)
      const { life } = replica
      const role = this.#roleIn(row, held)
      if (role === 'ready') replica.isGivenUp = row.verified !== undefined
      // In a large hive, a node has nothing to do with most shards, so skip the work below for such shards.
      if (role === 'none' && held === 'nothing') return
      const moving = [...this.#replicas.keys()].filter((other) => this.isMoving(other))
      const isNew = role === 'learning' && held === 'nothing'
      const mayDrop = role === 'none' && this.#mayDrop(shard)
      const isLastResort = held === 'outdated' && this.#isLastResort(shard)
      // An outdated replica that can be neither replaced nor dropped has nothing to do after its hand-over
      const isKept = role === 'none' ? !mayDrop : role !== 'ready' && this.#sources(shard).length === 0
      if (held === 'outdated' && replica.isHandedOver && isKept && !isLastResort && !owes(row, membership.number))
        return
      const mayCopy = moving.length < transfersAtOnceMax && (!isNew || this.#room.admits(shard, moving))
      if (life.send({ type: 'reconcile', role, held, mayCopy, mayDrop, isLastResort }))
        this.#enter(shard, life.state as Work)
    })
  }

  /** Covers what no change of the table announces. */
  readonly #checkIdle = (): void => {
    const { membership, workers } = this.#deps
    if (membership.isPartitioned) return
    void this.#removeLostMarks()
    // A replica learns from its next record that its log was replaced. In an idle shard, none may come
    for (const shard of membership.table.rows.keys())
      if (this.#held(shard) === 'former' && !this.followsLog(shard) && !this.isMoving(shard))
        void workers.followAgain(shard)
    this.#poll()
  }

  /** Tells the hive that this node has returned. After a failure, the next check tries again. */
  async #removeLostMarks(): Promise<void> {
    const { membership } = this.#deps
    const { table, number } = membership
    for (const [shard, row] of table.rows.entries())
      if (isMarkedLost(row, number) && !this.#stopped)
        await membership.changeLogs(shard, (newest) => withoutLostMark(newest, number)).catch(() => {})
  }

  /** Whether to delete a replica that the table does not list. */
  #mayDrop(shard: ShardId): boolean {
    const { membership } = this.#deps
    if (!mayDelete(membership, shard, { kind: 'surplus', inSync: this.#sources(shard) })) return false
    return this.#of(shard).isGivenUp || this.#room.isShort || !mayBeHandedBack(membership)
  }

  /** Whether an outdated replica must continue, as the only in-sync replica or as a partial one. */
  #isLastResort(shard: ShardId): boolean {
    const { table, number } = this.#deps.membership
    const row = table.rows[shard]!
    if (row.ready.includes(number)) return row.ready.length === 1
    // One of a lost log is only read as a stale replica, because it may have samples to hand over
    const isOnlyBehind = this.followsLog(shard) && divergenceOf(row, number) === null
    return isOnlyBehind && row.partial?.includes(number) === true && this.#sources(shard).length === 0
  }

  /** The other live nodes that the table lists with an in-sync replica. */
  #sources(shard: ShardId): NodeId[] {
    const { membership } = this.#deps
    return membership.table.rows[shard]!.ready.filter((node) => node !== membership.number && membership.isAlive(node))
  }

  /**
   * Whether a split holds up all work on a shard: its replica is splitting, or has split but the table does not list
   * the child yet, or is missing but need not be copied, because the split of a local replica will create it.
   */
  #waitsForSplit(shard: ShardId): boolean {
    const { membership, workers } = this.#deps
    if (!workers.holds(shard)) return workers.awaitsSplit(shard)
    const listed = modulusOf(shard, membership.table.rows.length)
    const modulus = workers.modulusOf(shard)
    return modulus === null || (modulus > listed && workers.holds(shard + listed))
  }

  /** Starts the work of a state. After a failure, waits `slowRetryMs` before checking the table again. */
  #enter(shard: ShardId, state: Work): void {
    const { workers, clock, logger } = this.#deps
    const replica = this.#of(shard)
    if (this.isMoving(shard)) replica.moves++
    this.#work(shard, state)
      .catch(async (thrown: unknown) => {
        if (this.#stopped) return
        if (state !== 'yielding')
          logger.warn({ shard, err: messageOf(thrown) }, 'Cannot create or drop a replica of a shard now: retrying')
        await clock.sleep(slowRetryMs)
      })
      .finally(() => {
        // Other work can interrupt `yielding`. That work then sends `done` itself.
        if (replica.life.state !== state) return
        if (!workers.holds(shard)) replica.isOutdated = false
        replica.isHandedOver &&= replica.isOutdated
        replica.life.send({ type: 'done' })
        this.#poll()
      })
  }

  #work(shard: ShardId, state: Work): Promise<void> {
    switch (state) {
      case 'copying':
        return this.#copy(shard)
      case 'renewing':
        return this.#renew(shard)
      case 'demoting':
        return this.#demote(shard)
      case 'resuming':
        return this.#resume(shard)
      case 'startingPartial':
        return this.#startPartial(shard)
      case 'yielding':
        return this.#dropPartial(shard)
      case 'dropping':
        return this.#dropSpare(shard)
    }
  }

  async #demote(shard: ShardId): Promise<void> {
    const { membership, workers, clock } = this.#deps
    while (membership.isPartitioned && !this.#stopped) await clock.sleep(slowRetryMs)
    if (!this.#stopped && !(workers.holds(shard) && this.#isLastResort(shard))) await membership.demote(shard)
  }

  async #resume(shard: ShardId): Promise<void> {
    const { workers, logger } = this.#deps
    this.#of(shard).isOutdated = false
    await workers.followAgain(shard)
    logger.warn(
      { shard },
      'No node with an in-sync replica of a shard is available: this node continues its older replica after a gap',
    )
  }

  /**
   * Creates a partial replica from the records that the log still contains, because no node with an in-sync replica is
   * alive.
   */
  async #startPartial(shard: ShardId): Promise<void> {
    const { membership, workers, fetcher, hiveLog, log, clock, logger } = this.#deps
    const [, hasLog] = await Promise.all([hiveLog.status.refresh(shard), log.isThere(shard)])
    if (this.#stopped || membership.table.rows[shard]!.partial?.includes(membership.number) !== true) return
    fetcher.clear(shard)
    const { rows } = membership.table
    await workers.hold(shard, logOf(rows[shard]!), modulusOf(shard, rows.length))
    // A lost log looks empty, so the replica skips no record, which would have recorded its gap
    if (!hasLog)
      await workers.requestOwner(shard, repairOperations.addLoss, {
        shard,
        id: gapId(0),
        span: { startMs: -Infinity, endMs: Math.ceil(clock.nowMs()) },
        cause: 'the replica was created after NATS had lost the log',
      })
    logger.warn(
      { shard },
      'All nodes with an in-sync replica of a shard are unavailable: this node has created a partial replica from the log',
    )
  }

  /**
   * Removes the partial replica from the table if an in-sync replica has caught up and responds. The state `dropping`
   * then deletes the files, once the shard has all its replicas.
   */
  async #dropPartial(shard: ShardId): Promise<void> {
    const { membership, clock, logger } = this.#deps
    if ((await this.#inSyncElsewhere(shard)).length === 0) return clock.sleep(slowRetryMs)
    logger.info({ shard }, 'A node with an in-sync replica of a shard responds again')
    await membership.dropPartial(shard)
  }

  /**
   * After the loss of a log, the table lists the nodes that may have samples which the new log lacks, and queries
   * report a gap while any is listed. This method takes this node off the list, once the records that it had to resend
   * have been applied.
   */
  #report(shard: ShardId): void {
    const replica = this.#of(shard)
    if (replica.isReporting) return
    replica.isReporting = true
    const { membership, hiveLog, clock } = this.#deps
    const hasResent = (row: TableRow): boolean => hiveLog.writer(shard).hasResent(logOf(row))
    const reported = hasResent(membership.table.rows[shard]!)
      ? membership.changeLogs(shard, (row) => (hasResent(row) ? withBrought(row, membership.number) : null))
      : clock.sleep(retryMs)
    reported
      .catch(() => clock.sleep(slowRetryMs))
      .finally(() => {
        replica.isReporting = false
        this.#poll()
      })
  }

  /** The other nodes whose in-sync replica has reached the end of the log, and all records of the local replica. */
  async #inSyncElsewhere(shard: ShardId): Promise<NodeId[]> {
    const { membership, peers, hiveLog, workers } = this.#deps
    const { end } = await hiveLog.status.refresh(shard)
    // NATS reports a lost log as empty, so the local replica may be further ahead.
    const offset = Math.max(end, workers.positionOf(shard)?.offset ?? 0)
    const about = {
      shards: [shard],
      total: totalOf(membership.table),
      offsets: [offset],
      isLookedUp: false,
      isLastAttempt: false,
    }
    const request = operationRequest(operations.lacking, null, about)
    const nodes = this.#sources(shard)
    const outcomes = await Promise.allSettled(nodes.map((node) => peers.request(node, request, requestDeadlineMs)))
    return nodes.filter((_, i) => outcomes[i]!.status === 'fulfilled')
  }

  async #hasSkippedRecords(shard: ShardId): Promise<boolean> {
    const { workers } = this.#deps
    return workers.holds(shard) && (await workers.requestAbout([shard], operations.lacking, null)).flat().length > 0
  }

  async #copy(shard: ShardId): Promise<void> {
    const { membership, workers, fetcher, log, clock, logger } = this.#deps
    // Wait out a partition, during which the new replica could not catch up with the log.
    while (membership.isPartitioned && !this.#stopped) await clock.sleep(slowRetryMs)
    if (this.#stopped || !membership.table.rows[shard]!.learning.includes(membership.number)) return
    const startMs = clock.monotonicMs()
    const replica = this.#of(shard)
    const { isOutdated } = replica
    const isPartial = await this.#hasSkippedRecords(shard)
    const gaps = gapsIn(workers.losses.all, shard)
    const isNew = !workers.holds(shard) || beginsWithGap(gaps)
    let until = 0
    if (isNew || isPartial || isOutdated) {
      const sources = this.#sources(shard)
      // A source needs some disk space to prepare the transfer.
      const from = sources.find((node) => !diskSpaceOf(membership).isFull(node)) ?? sources[0]
      if (from === undefined)
        throw new PromhiveError('UNAVAILABLE', `no node that has shard ${shard} is alive`, { shard })
      const clear = async (): Promise<void> => {
        // `hold` waits until the new replica has caught up with the known end of the log, so update that end. If NATS
        // has failed during the download, the old replica stays.
        await log.refresh(shard)
        if (isPartial && !isOutdated) await this.#checkLogHasRecords(shard)
        if (workers.holds(shard)) await this.#drop(shard, { kind: 'replaced' })
        replica.isOutdated = replica.isHandedOver = false
      }
      // The source must know of its damage before its files replace local files that may be intact.
      if (isOutdated || !isNew) await this.#deps.peers.request(from, { kind: 'scrub', shard }, transferDeadlineMs)
      const made = await fetcher.make(shard, from, clear, !isPartial || gaps.length > 0)
      try {
        await workers.hold(shard)
      } finally {
        await made.release()
      }
      // The next attempt must wait, because it gets the same files until the source has written a snapshot.
      if (replica.isOutdated)
        throw new PromhiveError('UNAVAILABLE', `the copy of shard ${shard} cannot continue in its log`, { shard })
      until = made.until
    } else await this.#catchUp(shard)
    // If the log was replaced or the shard has split since the copy began, this replica must not become an in-sync one.
    if (!this.isInUse(shard) || replica.isOutdated) return
    // The sources may have failed meanwhile, and a partial replica reaches the end of the log by skipping records.
    const isListedAsPartial = membership.table.rows[shard]!.partial?.includes(membership.number) === true
    if (isListedAsPartial && (await this.#hasSkippedRecords(shard))) return
    // The source node had received the log up to `until`. Its files may end earlier, and NATS may have lost the records
    // in between. A replica without these records must not become in-sync, because the source could then drop the only
    // replica that has them.
    if (workers.receivedTo(shard) < until) {
      await this.#drop(shard, { kind: 'incomplete' })
      throw new PromhiveError('UNAVAILABLE', `the log lacks records of shard ${shard} that another node has`, { shard })
    }
    if (isNew && !(await this.#deps.diskRoom.keeps(shard)) && (await this.#inSyncElsewhere(shard)).length > 0) {
      await this.#checkLogHasRecords(shard)
      await this.#drop(shard, { kind: 'oversized' })
      throw new PromhiveError('STORAGE_FULL', `the replica of shard ${shard} does not fit within the retention size`, {
        shard,
      })
    }
    await membership.promote(shard)
    logger.info({ shard, seconds: (clock.monotonicMs() - startMs) / 1000 }, 'This node has a replica of a shard')
  }

  /**
   * Waits until an existing replica has reached the end of the log, or is no longer `current` (replica-machine.ts). It
   * must not become in-sync before it has caught up, because other nodes may then drop their replicas.
   */
  async #catchUp(shard: ShardId): Promise<void> {
    const { workers, hiveLog, clock } = this.#deps
    const { end } = await hiveLog.status.refresh(shard)
    for (let waitedMs = 0; workers.receivedTo(shard) < end; waitedMs += busyPollMs) {
      if (this.#held(shard) !== 'current') return
      if (waitedMs > requestDeadlineMs)
        throw new PromhiveError('UNAVAILABLE', `the replica of shard ${shard} is still catching up`, { shard })
      await clock.sleep(busyPollMs)
    }
  }

  /**
   * Marks a replica as outdated, which schedules its replacement: the log was trimmed past it, or a new log has other
   * records.
   */
  renew(shard: ShardId): void {
    this.#of(shard).isOutdated = true
    this.#poll()
  }

  async #renew(shard: ShardId): Promise<void> {
    const { membership, workers, handOver, logger } = this.#deps
    while (membership.isPartitioned && !this.#stopped) await this.#deps.clock.sleep(slowRetryMs)
    // The table may have changed meanwhile. `#poll` then selects other work.
    if (this.#stopped || this.#isLastResort(shard) || membership.table.rows[shard]!.ready.includes(membership.number))
      return
    const replica = this.#of(shard)
    const position = workers.positionOf(shard)
    if (position === null)
      throw new PromhiveError('UNAVAILABLE', `the replica of shard ${shard} is not open yet`, { shard })
    const diverged = divergenceOf(membership.table.rows[shard]!, membership.number)
    const offset = Math.min(sharedUntil(membership.table.rows[shard]!, position), diverged?.from ?? Infinity)
    if (offset < position.offset && (!replica.isHandedOver || owes(membership.table.rows[shard]!, membership.number))) {
      const {
        samples,
        fromMs,
        toMs: newestMs,
      } = await handOver(shard, offset, () => !this.#stopped && workers.holds(shard))
      if (this.#stopped) return
      const had = { offset: position.offset, newestMs, isTorn: this.#deps.isTorn(shard, position.offset) }
      await membership.changeLogs(shard, (row) => withReturned(row, position.log, had))
      if (diverged !== null)
        await membership.changeLogs(shard, (row) => withReturned(row, diverged.log, { ...had, offset: diverged.to }))
      const from = new Date(Math.max(0, Math.min(fromMs, 8.64e15))).toISOString()
      logger.info(
        { shard, samples, from },
        'Samples that only this replica of a shard had are in the log of the hive now',
      )
    }
    await membership.changeLogs(shard, (row) => withBrought(row, membership.number))
    replica.isHandedOver = true

    const { learning, partial = [] } = membership.table.rows[shard]!
    if (learning.includes(membership.number)) return this.#copy(shard)
    if (partial.includes(membership.number)) return this.#dropPartial(shard)
    if (this.#mayDrop(shard)) await this.#dropSpare(shard)
  }

  /** Drops a replica that the table does not list, once enough other nodes have confirmed that they are in sync. */
  async #dropSpare(shard: ShardId): Promise<void> {
    const { membership, clock } = this.#deps
    const removal = { kind: 'surplus', inSync: await this.#inSyncElsewhere(shard) } as const
    if (!this.#of(shard).isHandedOver) await this.#checkLogHasRecords(shard)
    // As a learner, the node keeps its samples of the gap. The others fetch them before the planner removes a replica.
    if (await this.#mayFillGap(shard, removal.inSync))
      await membership.changeLogs(shard, (row) => withLearner(row, membership.number))
    else if (mayDelete(membership, shard, removal)) await this.#drop(shard, removal)
    else await clock.sleep(slowRetryMs)
  }

  /** Whether these nodes have lost history that this node's replica, which they replaced in its absence, may have. */
  async #mayFillGap(shard: ShardId, nodes: readonly NodeId[]): Promise<boolean> {
    const { membership, peers, workers } = this.#deps
    const { table, number } = membership
    const hasHistory = !beginsWithGap(gapsIn(workers.losses.all, shard))
    if (!hasHistory || this.#of(shard).isGivenUp || nodeOf(table, number)?.state !== 'member') return false

    const about = { shards: [shard], total: totalOf(table), offsets: [0], isLookedUp: false, isLastAttempt: false }
    const request = operationRequest(operations.labelNames, testQuery, about)
    for (const node of nodes) {
      try {
        await peers.request(node, request, requestDeadlineMs)
      } catch (thrown) {
        if (lossesOf(thrown).length === 0) throw thrown
        if (lossesOf(thrown).some(isGap)) return true
      }
    }
    return false
  }

  /** Throws if the replica may hold the only copy of some records. */
  async #checkLogHasRecords(shard: ShardId): Promise<void> {
    const { workers, hiveLog } = this.#deps
    const { end } = await hiveLog.status.refresh(shard)
    if (end < workers.receivedTo(shard) || !this.isInUse(shard))
      throw new PromhiveError('UNAVAILABLE', `the log lacks records of shard ${shard} that this node has`, { shard })
  }

  async #drop(shard: ShardId, removal: Removal): Promise<void> {
    const { membership, workers, hiveLog, logger } = this.#deps
    assert(mayDelete(membership, shard, removal), `a needed replica of shard ${shard} is deleted as ${removal.kind}`)

    // The next copy reuses the blocks
    const keepsBlocks = removal.kind === 'replaced' || removal.kind === 'incomplete'
    this.#of(shard).drops++
    await workers.drop(shard, keepsBlocks)
    hiveLog.forget(shard)
    logger.info(
      { shard },
      keepsBlocks
        ? 'The replica of a shard is replaced by a new one'
        : 'The replica of a shard is dropped: other nodes have it',
    )
  }

  /** The number of this node's replicas that must be replaced. */
  get outdated(): number {
    return this.#replicas.filter(({ isOutdated }) => isOutdated).length
  }

  /**
   * Called when a replica has switched to the current log, or has split. Starts the work that was waiting for the
   * switch or split.
   */
  joined(): void {
    this.#poll()
  }

  stop(): void {
    this.#stopped = true
    for (const stop of this.#stops) stop()
  }
}
