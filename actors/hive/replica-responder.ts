// Serves queries from this node's replicas, for itself and for other nodes. Before it reads a shard, it waits until the replica has applied
// every record that the query must see. If it cannot ensure that, it throws UNAVAILABLE, and the caller tries another replica
// (hive-holders.ts).
import { encodeTable, firstShardsOf, logOf } from '../../protocols/bus/cluster-table.ts'
import type { SpooledId, PeerView } from '../../protocols/bus/peer-message.ts'
import type { Cancellation } from '../../src/base/cancel.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import { modulusOf } from '../../protocols/bus/shard-numbers.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { SharedLog } from '../../cluster/ports.ts'
import type { Membership } from '../membership/membership.ts'
import type { Operation } from '../storage-shard/shared/operations.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'
import { addHints } from './hint-sender.ts'
import type { ReadOptions, OwnReplicas } from './hive-holders.ts'
import type { HiveLog } from './hive-log.ts'
import type { ShardReplicas } from './shard-replicas.ts'
import { busyPollMs, replyMs, settledMs } from '../membership/timers.ts'
import type { Offset, ShardId } from '../../src/model/ids.ts'

export type ReplicaResponderDependencies = Readonly<{
  replicas: Pick<ShardReplicas, 'isInUse' | 'isSplitting' | 'isSwitching' | 'isMoving' | 'movesOf'>
  workers: StorageWorkers
  membership: Membership
  hiveLog: HiveLog
  log: SharedLog
  clock: Clock
  /** Whether the last run of this node ended without saving what it had received. */
  hasCrashed: boolean
}>

/** How long a query waits for earlier writes to be applied. */
const appliedWaitMs = 2_000
const patientWaitMs = 10_000
/** A replica that is more records than this behind the known end of its log must first catch up, except in the last attempt. */
const behindMax = 20
const appliedPollMs = 5

export class ReplicaResponder implements OwnReplicas {
  readonly #deps: ReplicaResponderDependencies

  constructor(deps: ReplicaResponderDependencies) {
    this.#deps = deps
  }

  get quietMs(): number {
    return this.#deps.hiveLog.unsureMs
  }

  probe(): Promise<void> {
    return this.#deps.hiveLog.refresh(0).then(
      () => {},
      () => {},
    )
  }

  lacks(spooled: readonly SpooledId[]): Promise<number[]> {
    return addHints(this.#deps.workers, { kind: 'early', records: [], after: spooled })
  }

  written(shard: ShardId): Offset {
    return this.#deps.hiveLog.written(shard)
  }

  async request<Q, A>(
    operation: Operation<Q, A>,
    request: Q,
    { shards, total, offsets, isLookedUp, isPatient, isPartial = false }: ReadOptions,
    signal?: Cancellation,
  ): Promise<A[]> {
    const { replicas, workers, membership, log } = this.#deps
    const { isPartitioned } = membership
    // A partitioned node misses other nodes' writes, so its replicas are used only in the caller's last attempt.
    if (isPartitioned && !isPatient) throw new PromhiveError('UNAVAILABLE', 'this node is partitioned from NATS')
    const isSplitting = (): boolean => shards.some((shard) => replicas.isSplitting(shard))
    const isSwitching = (): boolean => shards.some((shard) => replicas.isSwitching(shard))
    const waitMs = isPatient && !isPartitioned ? patientWaitMs : appliedWaitMs
    if (isSplitting()) await this.#waitWhile(isSplitting, waitMs)
    if (isPatient && !isPartitioned && isSwitching()) await this.#waitWhile(isSwitching, appliedWaitMs)
    const moves = shards.map((shard) => replicas.movesOf(shard))
    const received = shards.map((shard) => workers.receivedTo(shard))
    workers.sendDeferred(shards)
    await Promise.all(
      shards.map(async (shard, i) => {
        const { ready, partial = [] } = membership.table.rows[shard] ?? { ready: [] as number[] }
        const isNamed = ready.includes(membership.number) || (isPartial && partial.includes(membership.number))
        if (!isNamed || !replicas.isInUse(shard) || replicas.isMoving(shard))
          throw new PromhiveError('UNAVAILABLE', `cannot answer for shard ${shard}: this node has no in-sync replica`, { shard })
        // Other nodes may have moved on to a new log that this replica does not follow.
        if (!isPatient && !workers.isFollowing(shard))
          throw new PromhiveError('UNAVAILABLE', `cannot answer for shard ${shard}: NATS has lost its log`, { shard })
        const end = log.end(shard)
        const isBehind = !isPatient && end - received[i]! > behindMax
        const needsEnd = isLookedUp || (!isPatient && this.#mayLack(shard))
        const offset = Math.max(offsets[i]!, needsEnd && !isPartitioned ? await this.#endOf(shard, isPatient) : 0, isBehind ? end : 0)
        await this.#untilApplied(shard, offset, waitMs)
      }),
    )
    const responses = await workers.requestAbout(shards, operation, request, signal)
    // If a replica was dropped or replaced during the query, the result may be incomplete.
    const moved = shards.find((shard, i) => replicas.movesOf(shard) !== moves[i])
    if (moved !== undefined)
      throw new PromhiveError('UNAVAILABLE', `the replica of shard ${moved} was moved in the meantime`, { shard: moved })
    // If a shard has split, the caller assumed the wrong series for it. It learns of the split from the table, and asks for both halves.
    const split = shards.find((shard) => workers.modulusOf(shard) !== modulusOf(shard, total ?? firstShardsOf(membership.table)))
    if (split !== undefined) {
      await this.#waitWhile(isSplitting, waitMs)
      throw new PromhiveError('UNAVAILABLE', `shard ${split} has split in the meantime`, { shard: split })
    }
    return responses
  }

  async #waitWhile(condition: () => boolean, waitMs: number): Promise<void> {
    const { clock } = this.#deps
    const endMs = clock.monotonicMs() + waitMs
    while (condition() && clock.monotonicMs() < endMs) await clock.sleep(busyPollMs)
  }

  /** Returns this node's view of some shards. If NATS does not confirm the end of a log, it reports the highest offset known here. */
  async view(shards: readonly ShardId[], revision: number): Promise<PeerView> {
    const { membership, workers, hiveLog, log, clock, hasCrashed } = this.#deps
    const { table, isPartitioned } = membership
    const spooled = await hiveLog.newestSpooled(shards)
    const ends = shards.map(async (shard) => {
      const received = workers.holds(shard) ? workers.receivedTo(shard) : 0
      const applied = { end: Math.max(this.written(shard), received, hiveLog.confirmed.firstEnd(shard) ?? 0), isSure: false }
      if (isPartitioned) return applied
      const confirm = async (): Promise<typeof applied> => {
        const end = await hiveLog.endOf(shard)
        // NATS reports a lost log as short or empty, and only a node with a replica notices the loss by itself.
        const row = table.rows[shard]
        const isIntact = end >= Math.max(applied.end, row === undefined ? 0 : logOf(row) - 1) && (end > 0 || (await log.isThere(shard)))
        return isIntact && workers.isFollowing(shard) ? { end, isSure: true } : applied
      }
      const confirmed = confirm().catch(() => applied)
      return Promise.race([confirmed, clock.sleep(replyMs).then(() => applied)])
    })
    const { here } = membership
    const found = await Promise.all(ends)
    return {
      isCutOff: isPartitioned,
      ends: found.map(({ end }) => end),
      ...(here !== undefined && { here }),
      places: shards.map((shard) => workers.positionOf(shard)),
      applied: shards.map((shard) => hiveLog.discardedTo(shard)),
      acked: shards.map((shard) => hiveLog.ackedTo(shard)),
      isSure: found.map(({ isSure }) => isSure),
      isLost: shards.map((shard) => !workers.isFollowing(shard)),
      isForgotten: shards.map((shard) => hasCrashed && hiveLog.confirmed.firstEnd(shard) === undefined),
      completeMs: shards.map((shard) => Math.max(0, clock.nowMs() - clock.monotonicMs() + hiveLog.confirmed.completeMs(shard))),
      kept: spooled,
      heardMs: clock.nowMs() - this.quietMs,
      table: table.revision > revision ? encodeTable(table) : null,
    }
  }

  /**
   * Whether the replica may lack records that another node acknowledged while it led the shard instead of this one. This holds until the
   * replica has reached an end of the log that NATS confirmed at least `settledMs` after that time. Each shard is checked separately,
   * because after a partition some logs recover long before others. `isPartitioned` is not enough: a node that is partitioned together
   * with its NATS server still receives its own heartbeats.
   */
  #mayLack(shard: ShardId): boolean {
    const { membership, hiveLog, clock } = this.#deps
    // Another node may have led until its last claim, or until the last partition. A partition interrupts both the responses from NATS and
    // the heartbeats. A pause in the responses alone means that there were few writes, and one in the heartbeats that a peer was down.
    const presentMs = Math.min(Math.max(hiveLog.sureMs, membership.steadyMs), membership.unclaimedMs(shard))
    return hiveLog.confirmed.completeMs(shard) < clock.monotonicMs() - presentMs + settledMs
  }

  /** Fetches the end of a shard's log. If that fails, it throws so that another replica is tried, or returns 0 in the last attempt. */
  async #endOf(shard: ShardId, isPatient: boolean): Promise<number> {
    const { hiveLog } = this.#deps
    try {
      return await hiveLog.endOf(shard)
    } catch (thrown) {
      if (!isPatient) throw thrown
      return 0
    }
  }

  async #untilApplied(shard: ShardId, offset: Offset, waitMs: number): Promise<void> {
    const { workers, clock } = this.#deps
    for (const endMs = clock.monotonicMs() + waitMs; workers.appliedTo(shard) < offset;) {
      if (clock.monotonicMs() > endMs)
        throw new PromhiveError('UNAVAILABLE', `shard ${shard} has applied ${workers.appliedTo(shard)} of ${offset} records here`, {
          shard,
        })
      await clock.sleep(appliedPollMs)
      // Pass newly received records to the worker now. Otherwise they would be held back to be applied in a batch.
      workers.sendDeferred([shard])
    }
  }
}
