// Begins splits, one at a time, while the table asks for more shards than the hive has. The leader of the shard that
// splits next appends a marker to the shard's log: an empty record with twice the shard's modulus. Each replica splits
// when it reaches that record (replica-split.ts), and one of their nodes then adds the child to the table
// (log-changes.ts). A marker has no effect on a replica that already has its modulus, so any node may safely repeat a
// marker.
//
// Shard `s` has the series whose hash is `s` modulo the shard's modulus. The child is the new shard, which takes half.
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { nextToSplit, wantedShards } from '../../../cluster/placement/plan-splits.ts'
import { owedUntilMs } from '../../../cluster/placement/later-logs.ts'
import type { SharedLog } from '../../../cluster/ports.ts'
import type { TableRow } from '../../../protocols/bus/cluster-table.ts'
import { markModulus, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import { untilSecond, type Clock, type Timer } from '../../core/ports/clock.ts'
import { diskSpaceOf, leaderOf, type Membership } from '../../../actors/membership/membership.ts'
import { pollEveryMs } from '../../../actors/membership/timers.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import type { ShardReplicas } from '../replicas/shard-replicas.ts'

export type ShardSplitterDependencies = Readonly<{
  membership: Membership
  workers: Pick<StorageWorkers, 'modulusOf' | 'receivedTo' | 'isFollowing'>
  replicas: Pick<ShardReplicas, 'matchesTable' | 'followsLog'>
  log: Pick<SharedLog, 'append' | 'restart' | 'end'>
  clock: Clock
  logger: Logger
}>

/** A made-up node that writes the markers. Its number is above those of real nodes and of fenced-exit.ts' aliases. */
const markerNode = 2 ** 20 + 1
/** A publisher id names the writer of a record: a node number times `publisherEpochs`, plus an epoch, here 0. */
const markerPublisher = markerNode * publisherEpochs
const firstOffsetOfNewLog = 1
const yieldMsMax = 15_000

export class ShardSplitter {
  readonly #deps: ShardSplitterDependencies
  /**
   * The current and the wanted number of shards, and when and in which table revision this node first saw that pair
   * (see `#isAnnounced`).
   */
  #requestedSplit = { shards: 0, wanted: 0, revision: 0, sinceMs: 0 }
  /** Why NATS refused this node's last attempt to create a stream or append a marker; null if it did not. */
  #lastFailure: string | null = null
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: ShardSplitterDependencies) {
    this.#deps = deps
    this.#schedulePoll()
  }

  #schedulePoll(): void {
    if (this.#isStopped) return

    const { clock } = this.#deps
    // Polls that run at a whole second share one wake-up of the process
    const delayMs = untilSecond(clock, pollEveryMs)
    this.#timer = clock.after(delayMs, () => void this.#poll().finally(() => this.#schedulePoll()))
  }

  /** A status message for users on the progress of the splits; [] if the hive has all its shards. */
  progress(): string[] {
    const { table } = this.#deps.membership
    const shard = nextToSplit(table)
    if (shard === null) return []

    const delayReason = this.#waitReason(shard) ?? this.#lastFailure
    const message = `shards are splitting: ${table.rows.length} of ${wantedShards(table)} exist`
    return [delayReason === null ? message : `${message} (${delayReason})`]
  }

  /** What a shard's split waits for; null if it can begin. */
  #waitReason(shard: ShardId): string | null {
    const { membership } = this.#deps
    const { rows, nodes } = membership.table
    const downNodes = currentNodes(membership.table).filter(({ number }) => !membership.isAlive(number))
    if (downNodes.length > 0)
      return `waiting until ${downNodes.map(({ name }) => name).join(' and ')} responds or is drained`

    // These list the nodes with an in-sync replica, with one that is being built, and with one that lacks older samples
    const { ready, learning, partial = [] } = rows[shard]!
    const space = diskSpaceOf(membership)
    const child = rows.length
    const fullNodes = nodes.filter(({ number }) => ready.includes(number) && !space.fitsSplit(number, child))
    if (fullNodes.length > 0) return `waiting for disk space on ${fullNodes.map(({ name }) => name).join(' and ')}`

    const hasIncompleteReplica = learning.length > 0 || partial.length > 0
    // After NATS has lost a log, nodes owe the new log those samples that only they have. -Infinity means none are owed
    const areSamplesOwed = owedUntilMs(membership, shard) !== -Infinity
    return hasIncompleteReplica || areSamplesOwed ? `waiting for a replica of shard ${shard}` : null
  }

  /**
   * Whether all members have seen the table that asks for the next split. The marker must not be appended earlier. A
   * writer that knows of the split saves the shard's records on its disk before it stops waiting for their acks, so
   * they reach the child even if the writer crashes (`spoolUnacked` in shard-writer.ts). Other writers do not.
   */
  #isAnnounced(): boolean {
    const { membership } = this.#deps
    return currentNodes(membership.table).every(
      ({ number }) => membership.revisionOf(number) >= this.#requestedSplit.revision,
    )
  }

  #noteRequestedSplit(): void {
    const { membership, clock } = this.#deps
    const { table } = membership
    const shards = table.rows.length
    const wanted = wantedShards(table)
    if (shards !== this.#requestedSplit.shards || wanted !== this.#requestedSplit.wanted)
      this.#requestedSplit = { shards, wanted, revision: table.revision, sinceMs: clock.monotonicMs() }
  }

  /**
   * Whether the next split waits for replicas to apply the writes that the last one has held up. That wait is limited,
   * because a hive that is always behind may need the split to catch up.
   */
  #yieldsToWrites(): boolean {
    const { membership, clock } = this.#deps
    const areWritesBehind = currentNodes(membership.table).some(
      ({ number }) => membership.unappliedOf(number).length > 0,
    )
    return areWritesBehind && clock.monotonicMs() - this.#requestedSplit.sinceMs < yieldMsMax
  }

  /** Whether this node's replica has read its whole log, and still has not split to this modulus. */
  #hasMissedMarker(shard: ShardId, modulusInTable: number): boolean {
    const { workers, replicas, log } = this.#deps
    const isAtEnd =
      replicas.followsLog(shard) && workers.isFollowing(shard) && workers.receivedTo(shard) >= log.end(shard)
    if (!isAtEnd) return false

    // Null while the replica is splitting
    const modulus = workers.modulusOf(shard)
    return modulus !== null && modulus < modulusInTable
  }

  /** Whether this node leads the shard, with a replica that matches the table and is not recovering from a lost log. */
  #isWorkingLeader(shard: ShardId): boolean {
    const { membership, workers, replicas } = this.#deps
    return (
      leaderOf(membership, shard) === membership.number && replicas.matchesTable(shard) && workers.isFollowing(shard)
    )
  }

  #mayBeginSplit(shard: ShardId): boolean {
    return (
      this.#isAnnounced() && !this.#yieldsToWrites() && this.#waitReason(shard) === null && this.#isWorkingLeader(shard)
    )
  }

  async #poll(): Promise<void> {
    const { membership, log, logger } = this.#deps
    const { table, isPartitioned } = membership
    // `split` is missing if the hive has never been asked for more shards
    if (table.split === undefined || isPartitioned) return

    const shardCount = table.rows.length
    try {
      // If NATS loses a log with a marker, the shard may continue from a replica that never received the marker,
      // although the table already lists the child. Repeat the marker, so that this replica splits too.
      for (const shard of table.rows.keys()) {
        const modulus = modulusOf(shard, shardCount)
        if (this.#hasMissedMarker(shard, modulus)) await this.#appendMarker(shard, modulus)
      }

      const shard = nextToSplit(table)
      if (shard !== null) this.#noteRequestedSplit()
      if (shard !== null && this.#mayBeginSplit(shard)) {
        // The child gets the next shard number. `restart` creates its log. That comes first, because a split cannot be
        // undone, and so must not begin if NATS has no room for the log.
        const child = shardCount
        await log.restart(child, firstOffsetOfNewLog)
        await this.#appendMarker(shard, 2 * modulusOf(shard, shardCount))
      }
      this.#lastFailure = null
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      if (this.#lastFailure !== messageOf(thrown))
        logger.warn({ err: messageOf(thrown) }, 'Cannot split a shard now: retrying')
      this.#lastFailure = messageOf(thrown)
    }
  }

  /**
   * Called while this node's replica cannot split, usually because its disk filled after the split began. The replica
   * applies no records meanwhile, so this node moves from the in-sync replicas (`ready`) to those that are being built
   * (`learning`), and another replica acks the records. Does nothing unless another one is alive and has disk space.
   * Never rejects.
   */
  async stepDown(shard: ShardId): Promise<void> {
    const { membership } = this.#deps
    const { number } = membership
    // Returns null if the row must stay as it is
    const demoted = (row: TableRow): TableRow | null => {
      const space = diskSpaceOf(membership)
      if (!row.ready.includes(number)) return null

      const others = row.ready.filter((node) => node !== number)
      const canOtherTakeOver = others.some((node) => membership.isAlive(node) && !space.isFull(node))
      return canOtherTakeOver ? { ...row, ready: others, learning: [...row.learning, number] } : null
    }

    const row = membership.table.rows[shard]
    // If NATS is unavailable, the next failed attempt to split calls this again.
    if (row !== undefined && demoted(row) !== null) await membership.changeRow(shard, demoted).catch(() => {})
  }

  async #appendMarker(shard: ShardId, modulus: number): Promise<void> {
    const { log, clock } = this.#deps
    const emptyRecord = new WriteBatchBuilder().encode(clock.nowMs())
    const marker = markModulus(emptyRecord, modulus)
    // The modulus serves as the sequence, because it grows with each split of the shard
    const outcome = await log.append(shard, marker, { publisher: markerPublisher, sequence: modulus })
    if ('why' in outcome) throw new PromhiveError('UNAVAILABLE', `cannot append to shard ${shard}: ${outcome.why}`)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }
}
