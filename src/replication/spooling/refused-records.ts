// Saves the samples of spooled records that replicas refuse because the run that wrote them is superseded. Each run of
// a node has an epoch, and a replica refuses a node's records once it has seen a newer epoch of that node. The spool is
// where this node's records wait on its disk while NATS is down.
//
// Six hours after a drained node was last heard of, the hive supersedes the node's last run with a made-up epoch
// (departed-writers.ts). If the node starts after all, replicas refuse the records that this run has left in the spool.
// Their samples were acknowledged, so they are written as foreign blocks (which belong to no shard) before the spool
// removes the records. The operator decides whether to import the blocks, because later deletions have not been applied
// to them.
//
// Most refusals lose nothing. The spool removes only whole files, so each start resends records that were applied long
// ago, and that a later run of this node has superseded. Samples are at risk only if the superseding epoch belongs to
// no real run of this node.
import type { Membership } from '../../../actors/membership/membership.ts'
import { retryMs } from '../../../actors/membership/timers.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import { hasLeft } from '../../../protocols/http/node-states.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { operations, type IdentifiedRecord } from '../../storage/shards/shared/operations.ts'
import { foreignBlocksWorker } from '../../storage/shards/shared/worker-protocol.ts'
import { blockNames } from '../../storage/tsdb/block/directory.ts'
import { makeBlockForeign } from '../../storage/tsdb/block/foreign.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import { appenderSequenceOf } from '../writing/log-sequences.ts'

export type RefusedRecordsDependencies = Readonly<{
  membership: Pick<Membership, 'table' | 'number' | 'epoch' | 'previousEpoch' | 'wasDrained' | 'fence' | 'refresh'>
  /** Resolves when a superseded process has resent its own records (fenced-exit.ts). */
  fenced: Promise<unknown>
  hiveLog: Pick<HiveLog, 'spool' | 'writer'>
  appender: Readonly<{ publisher: number }>
  workers: Pick<StorageWorkers, 'request'>
  disk: Disk
  clock: Clock
  logger: Logger
  dataDirectory: string
}>

/** Limits the size of the records that go into one block, because all their samples are in memory at once. */
const batchBytesMax = 16 << 20
const retryEveryMs = 20 * retryMs

export class RefusedRecords {
  readonly #deps: RefusedRecordsDependencies
  /**
   * By shard: the superseding epoch of the last refusal. Further refusals with that epoch are ignored, because the
   * first one saves the records of all earlier runs.
   */
  readonly #refusalEpochs = new Map<ShardId, number>()
  /** The end of the queue of saves, which run one at a time. */
  #lastSave = Promise.resolve()
  #isStopped = false

  constructor(deps: RefusedRecordsDependencies) {
    this.#deps = deps
    this.#logWarnings()
  }

  /** To be called before the spool gets the ack of a record that a newer epoch of this node has superseded. */
  noteRefusal(shard: ShardId, epoch: number): void {
    const { membership, hiveLog, disk } = this.#deps
    if (this.#refusalEpochs.get(shard) === epoch) return
    this.#refusalEpochs.set(shard, epoch)

    const isEpochOfRealRun = epoch === membership.previousEpoch || epoch === membership.epoch
    if (isEpochOfRealRun && !disk.exists(this.#markerPath(shard))) return

    const { first } = hiveLog.spool.unappliedRange(shard)
    // The spool keeps the records until they are saved
    const release = hiveLog.spool.holdRecords(shard)
    this.#lastSave = this.#lastSave.then(async () => {
      const isSaved = await this.#saveWithRetries(shard, first, epoch)
      if (isSaved) release()
    })
  }

  /** Says how to import the blocks, for as long as there are any. */
  warnings(): string[] {
    const { disk, dataDirectory } = this.#deps
    const directory = this.#directory
    if (!disk.exists(directory) || blockNames(disk, directory).length === 0) return []
    return [
      'The hive has refused samples from the spool of this node, as it does if a drained node was away for six hours. ' +
        `They are kept as blocks. To import them, move all blocks in ${directory} to ${dataDirectory}`,
    ]
  }

  stop(): void {
    this.#isStopped = true
  }

  get #directory(): string {
    return `${this.#deps.dataDirectory}/promhive/recovered/spool`
  }

  /**
   * The marker is a file that exists while refused samples of the shard have yet to be saved. After a restart, the
   * epochs no longer show that a refusal loses samples, so only the marker does.
   */
  #markerPath(shard: ShardId): string {
    return `${this.#deps.dataDirectory}/promhive/refused-${shard}`
  }

  #logWarnings(): void {
    for (const warning of this.warnings()) this.#deps.logger.warn({}, warning)
  }

  /**
   * Retries `#save` until it succeeds. Returns false if this node stops first. The next run then resends the records,
   * and saves them when they are refused again.
   */
  async #saveWithRetries(shard: ShardId, from: Offset, epoch: number): Promise<boolean> {
    const { clock, logger } = this.#deps
    let loggedError: string | null = null
    while (!this.#isStopped) {
      try {
        await this.#save(shard, from, epoch)
        return !this.#isStopped
      } catch (thrown) {
        const err = messageOf(thrown)
        if (err !== loggedError && !this.#isStopped)
          logger.error({ shard, err }, 'Cannot write refused samples as blocks: they stay in the spool')
        loggedError = err
      }
      await clock.sleep(retryEveryMs)
    }
    return false
  }

  /**
   * Writes the samples of the spooled records from the offset `from` on as blocks, unless this refusal loses nothing.
   */
  async #save(shard: ShardId, from: Offset, epoch: number): Promise<void> {
    const { membership, fenced, disk } = this.#deps
    const marker = this.#markerPath(shard)
    if (!disk.exists(marker)) {
      if (!(await this.#mayBeMadeUpEpoch(epoch))) return
      replaceFile(disk, marker, new Uint8Array(0))
    }

    let blockCount = 0
    for await (const batch of this.#batches(shard, from)) {
      if (this.#isStopped) return
      blockCount += await this.#writeBlock(shard, batch)
    }
    if (blockCount > 0) this.#logWarnings()

    // `fence` is set if this process is superseded itself. Its own records are then refused too, so the marker must
    // stay until fenced-exit.ts has resent them
    if (membership.fence === null) disk.remove(marker)
    else fenced.then(() => disk.remove(marker)).catch(() => {})
  }

  /**
   * Whether departed-writers.ts may have made up this epoch. An epoch up to that of the previous run normally belongs
   * to a real run, unless this node has restarted while it was drained.
   */
  async #mayBeMadeUpEpoch(epoch: number): Promise<boolean> {
    const { membership } = this.#deps
    if (epoch > membership.previousEpoch || membership.wasDrained) return true
    await membership.refresh()
    return hasLeft(nodeOf(membership.table, membership.number))
  }

  /** The spooled records of earlier runs. Those in a batch follow each other without a gap. */
  async *#batches(shard: ShardId, from: Offset): AsyncIterable<IdentifiedRecord[]> {
    const { hiveLog, appender } = this.#deps
    let batch: IdentifiedRecord[] = []
    let batchBytes = 0
    for await (const { publisher, sequence, bytes } of hiveLog.spool.read(shard, from)) {
      // A publisher id names one run of a node
      const isOfThisRun = publisher === appender.publisher
      if (isOfThisRun) break

      const record = { publisher, sequence, bytes }
      const previous = batch.at(-1)
      const isBatchFull = batchBytes >= batchBytesMax
      if (previous !== undefined && (isBatchFull || !follows(record, previous))) {
        yield batch
        batch = []
        batchBytes = 0
      }
      batch.push(record)
      batchBytes += bytes.length
    }
    if (batch.length > 0) yield batch
  }

  /** Returns the number of blocks: 0 if the records have no samples, and otherwise 1. */
  async #writeBlock(shard: ShardId, batch: readonly IdentifiedRecord[]): Promise<number> {
    const { hiveLog, workers, disk } = this.#deps
    const first = batch[0]!
    // Records name their series by refs, so the announcements of their labels go first
    const records = [...(await hiveLog.writer(shard).announcementsFor(first)), ...batch]

    const temporaryDirectory = `${this.#directory}.tmp`
    disk.remove(temporaryDirectory)
    const request = { shard, records, directory: temporaryDirectory, ignoresReplica: true }
    await workers.request(foreignBlocksWorker, operations.sealRecords, request)

    const names = blockNames(disk, temporaryDirectory)
    makeDurableDirectory(disk, this.#directory)
    for (const name of names) {
      // The same records give the same name, so a second attempt adds no duplicate
      const salt = `${shard} ${first.publisher} ${first.sequence}`
      const ulid = makeBlockForeign(disk, temporaryDirectory, name, salt)
      const destination = `${this.#directory}/${ulid}`
      if (!disk.exists(destination)) disk.rename(`${temporaryDirectory}/${ulid}`, destination)
    }
    disk.syncDirectory(this.#directory)
    disk.remove(temporaryDirectory)
    return names.length
  }
}

/**
 * Whether the publisher wrote no other record between these two. Such a record has gone straight to NATS, and may have
 * announced series, so the next block must begin with the announcements again.
 */
function follows(record: IdentifiedRecord, previous: IdentifiedRecord): boolean {
  // A record and its spooled copy have the same sequence of the appender, hence the step 0
  const step = appenderSequenceOf(record.sequence) - appenderSequenceOf(previous.sequence)
  return record.publisher === previous.publisher && (step === 0 || step === 1)
}
