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

/**
 * The publisher id of markers. An id names the writer of a record: a node number times `publisherEpochs`, plus an epoch
 * that grows with each start. This node number collides neither with real nodes nor with the aliases of fenced-exit.ts.
 */
const markerPublisher = (2 ** 20 + 1) * publisherEpochs

export class ShardSplitter {
  readonly #deps: ShardSplitterDependencies
  /**
   * The current and the wanted number of shards, and the table revision in which this node first saw that pair (see
   * `#isAnnounced`).
   */
  #seen = { shards: 0, wanted: 0, revision: 0 }
  /** Why NATS refused this node's last attempt to create a stream or append a marker; null if it did not. */
  #failure: string | null = null
  #timer: Timer | null = null
  #stopped = false

  constructor(deps: ShardSplitterDependencies) {
    this.#deps = deps
    this.#schedulePoll()
  }

  #schedulePoll(): void {
    if (!this.#stopped)
      this.#timer = this.#deps.clock.after(
        untilSecond(this.#deps.clock, pollEveryMs),
        () => void this.#poll().finally(() => this.#schedulePoll()),
      )
  }

  /** A status message for users on the progress of the splits; [] if the hive has all its shards. */
  progress(): string[] {
    const { table } = this.#deps.membership
    const shard = nextToSplit(table)
    if (shard === null) return []
    const why = this.#obstacle(shard) ?? this.#failure
    return [
      `shards are splitting: ${table.rows.length} of ${wantedShards(table)} exist${why === null ? '' : ` (${why})`}`,
    ]
  }

  /** What a shard's split waits for; null if it can begin. */
  #obstacle(shard: ShardId): string | null {
    const { membership } = this.#deps
    const { rows, nodes } = membership.table
    const down = currentNodes(membership.table).filter(({ number }) => !membership.isAlive(number))
    if (down.length > 0) return `waiting until ${down.map(({ name }) => name).join(' and ')} responds or is drained`

    // The nodes with an in-sync replica, those that build one, and those with one that was built from the log alone
    const { ready, learning, partial = [] } = rows[shard]!
    const space = diskSpaceOf(membership)
    const full = nodes.filter(({ number }) => ready.includes(number) && !space.fitsSplit(number, rows.length))
    if (full.length > 0) return `waiting for disk space on ${full.map(({ name }) => name).join(' and ')}`

    // No replica may be incomplete, and no node may still have samples of a lost log to append
    const isSettled = learning.length + partial.length === 0 && owedUntilMs(membership, shard) === -Infinity
    return isSettled ? null : `waiting for a replica of shard ${shard}`
  }

  /**
   * Whether all members have seen the table that asks for the next split. The marker must not be appended earlier: only
   * a writer that knows of the split spools the shard's records before it stops waiting for their acks, so that the
   * records reach the child even if the writer crashes (`spoolUnacked` in shard-writer.ts).
   */
  #isAnnounced(): boolean {
    const { membership } = this.#deps
    return currentNodes(membership.table).every(({ number }) => membership.revisionOf(number) >= this.#seen.revision)
  }

  #noteRevision(): void {
    const { table } = this.#deps.membership
    const shards = table.rows.length
    const wanted = wantedShards(table)
    if (shards !== this.#seen.shards || wanted !== this.#seen.wanted)
      this.#seen = { shards, wanted, revision: table.revision }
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

  async #poll(): Promise<void> {
    const { membership, log, logger } = this.#deps
    const { table, isPartitioned } = membership
    // `split` is missing if the hive has never been asked for more shards
    if (table.split === undefined || isPartitioned) return
    const total = table.rows.length
    try {
      // If NATS loses a log with a marker, the shard may continue from a replica that never received the marker,
      // although the table already lists the child. Repeat the marker, so that this replica splits too.
      for (const shard of table.rows.keys()) {
        const modulus = modulusOf(shard, total)
        if (this.#hasMissedMarker(shard, modulus)) await this.#appendMarker(shard, modulus)
      }

      const shard = nextToSplit(table)
      if (shard !== null) this.#noteRevision()
      const isDue = shard !== null && this.#isAnnounced() && this.#obstacle(shard) === null
      if (isDue && this.#isWorkingLeader(shard)) {
        // Create the child's stream first: a split cannot be undone, so it must not begin if NATS has no room for that
        // stream.
        // The child gets the next shard number, and `restart` creates its stream with the first offset 1.
        const child = total
        await log.restart(child, 1)
        await this.#appendMarker(shard, 2 * modulusOf(shard, total))
      }
      this.#failure = null
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      if (this.#failure !== messageOf(thrown))
        logger.warn({ err: messageOf(thrown) }, 'Cannot split a shard now: retrying')
      this.#failure = messageOf(thrown)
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
    const demoted = (row: TableRow): TableRow | null => {
      const space = diskSpaceOf(membership)
      const others = row.ready.filter((node) => node !== number)
      if (!row.ready.includes(number) || !others.some((node) => membership.isAlive(node) && !space.isFull(node)))
        return null
      return { ...row, ready: others, learning: [...row.learning, number] }
    }
    const row = membership.table.rows[shard]
    // If NATS is unavailable, the next failed attempt to split calls this again.
    if (row !== undefined && demoted(row) !== null) await membership.changeRow(shard, demoted).catch(() => {})
  }

  async #appendMarker(shard: ShardId, modulus: number): Promise<void> {
    const { log, clock } = this.#deps
    const marker = markModulus(new WriteBatchBuilder().encode(clock.nowMs()), modulus)
    // The modulus serves as the sequence, because it grows with each split of the shard
    const outcome = await log.append(shard, marker, { publisher: markerPublisher, sequence: modulus })
    if ('why' in outcome) throw new PromhiveError('UNAVAILABLE', `cannot append to shard ${shard}: ${outcome.why}`)
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }
}
