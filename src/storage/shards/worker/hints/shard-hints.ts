// The hinted records of one shard: those that writers send directly to a replica while NATS is down, so that queries
// see them. An outage can last for days, so they move from memory to the disk, as in a log-structured merge tree:
//
//   records ─▶ open head ──full──▶ frozen head ──a background job──▶ block ─▶ checkpoint
//
// Nothing is ever removed from a head or a block. Each is replaced as a whole, and stays readable for the queries that
// have it. The checkpoint is a file that lets a restarted process keep the blocks. It lists them, and has the
// announcements (the labels of series) that later records refer to.
import { messageOf } from '../../../../core/base/errors.ts'
import { largest } from '../../../../core/base/extremes.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import type { Steps } from '../../../../core/base/steps.ts'
import type { Clock, Timer } from '../../../../core/ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../../../../core/ports/disk.ts'
import type { BlockReader } from '../../../tsdb/block/reader.ts'
import { ChunkStore, type ChunkStoreProblem } from '../../../tsdb/head/chunk-store.ts'
import { hiveHiddenMsMax } from '../../shared/isolation.ts'
import type { IdentifiedRecord } from '../../shared/operations.ts'
import { shardDirectory } from '../../shared/shard-files.ts'
import type { WorkerSetup } from '../../shared/worker-protocol.ts'
import type { BlockCut } from '../block-cut.ts'
import type { WorkerJobs } from '../jobs.ts'
import { RecentSamples } from '../recent-samples.ts'
import type { Shard } from '../shard.ts'
import { checkpointName, readCheckpoint, writeCheckpoint } from './checkpoint.ts'
import { TemporaryHead } from './temporary-head.ts'

export type ShardHintsDependencies = Readonly<{
  disk: Disk
  clock: Clock
  log: Logger
  jobs: WorkerJobs
  setup: Pick<WorkerSetup, 'dataDirectory' | 'hive' | 'residentBytesMax' | 'headSegmentBytes'>
  /** All shards of the worker, which share the memory for chunks. */
  shards: ReadonlyMap<number, Shard>
  cut: BlockCut
  openBlock: (path: string) => BlockReader
  /** A name that no folder of this process or of an earlier one has. */
  newFolder: () => string
  /** Called when chunks of a head are lost to a damaged file. */
  onDamage: (why: string) => void
}>

/**
 * A head or a block with the folder of its files, which is removed when `users` reaches 0. Each open query is a user,
 * and so is the `ShardHints` while it lists the layer.
 */
type Layer = Readonly<{ folder: string }> & { users: number }
type HeadLayer = Layer & Readonly<{ head: TemporaryHead }>
type BlockLayer = Layer & Readonly<{ block: BlockReader }>

/** Smaller than the segments of the main head, because most outages are short. */
const segmentBytesDefault = 128 << 10
/** After this time without a new hint, the remaining ones are probably those of a dead writer. */
const idleMs = 30 * 60_000

export const hintsDirectory = (dataDirectory: string, shard: number): string =>
  `${shardDirectory(dataDirectory, shard)}/hints`

export class ShardHints {
  readonly directory: string
  /** The regular shard, which follows the log. */
  readonly #mainShard: Shard
  readonly #deps: ShardHintsDependencies
  readonly #jobName: string
  /** Both oldest first. The last head is the open one. */
  readonly #heads: HeadLayer[] = []
  readonly #blocks: BlockLayer[] = []
  /** Starts writing the newest frozen head. */
  #writeTimer: Timer | null = null
  /** By publisher: the wall time at which its last hint arrived. */
  #arrivalMsByPublisher = new Map<number, number>()
  /** The monotonic time at which the open head got its last record; null while it has none. */
  #appliedMs: number | null = null

  constructor(mainShard: Shard, deps: ShardHintsDependencies) {
    this.#mainShard = mainShard
    this.#deps = deps
    this.directory = hintsDirectory(deps.setup.dataDirectory, mainShard.id)
    this.#jobName = `hints ${mainShard.id}`
    this.#addHead()
  }

  /**
   * The head that takes records. For each writer (publisher) whose hints the log has yet to deliver, it knows the
   * sequence number of the last one.
   */
  get open(): TemporaryHead {
    return this.#heads.at(-1)!.head
  }

  get heads(): Shard[] {
    return this.#heads.map(({ head }) => head.shard)
  }

  get blocks(): BlockReader[] {
    return this.#blocks.map(({ block }) => block)
  }

  /** Whether all hints are in the open head, where they can still be changed. */
  get isOneHead(): boolean {
    return this.#heads.length === 1 && this.#blocks.length === 0
  }

  /** Whether all hints are in blocks, which another worker or process can load. */
  get isSaved(): boolean {
    return this.#heads.length === 1 && this.#appliedMs === null
  }

  /**
   * When a writer's last hint arrived. The checkpoint of an older release lacks these times, and the end of the newest
   * block is then used instead.
   */
  lastArrivalMs(publisher: number): number {
    return this.#arrivalMsByPublisher.get(publisher) ?? largest(this.blocks.map(({ meta }) => meta.maxTime))
  }

  /** Opens the blocks of an earlier process, and removes its other files. Throws the errors of the disk. */
  load(): void {
    const { disk, setup, openBlock } = this.#deps
    const checkpoint = readCheckpoint(disk, this.directory)
    // Hints of another hive, or from before a split of the shard, are not used
    const isUsable =
      checkpoint !== null && checkpoint.hive === setup.hive && checkpoint.modulus === this.#mainShard.modulus
    if (isUsable) {
      for (const { folder, ulid } of checkpoint.blocks)
        this.#blocks.push({ folder, users: 1, block: openBlock(`${this.directory}/${folder}/${ulid}`) })
      this.open.continueFrom(checkpoint.announcements)
      this.#arrivalMsByPublisher = new Map(checkpoint.arrivals)
    }

    const namesInUse = new Set([checkpointName, ...this.#blocks.map(({ folder }) => folder)])
    for (const name of disk.list(this.directory)) if (!namesInUse.has(name)) this.#remove(name)
  }

  apply(record: IdentifiedRecord): void {
    const { clock } = this.#deps
    this.open.apply(record)
    this.#arrivalMsByPublisher.set(record.publisher, clock.nowMs())
    this.#appliedMs = clock.monotonicMs()
    if (this.open.isFull) this.#freeze()
  }

  /** Moves the hints to a block once no more arrive. */
  saveIfIdle(): void {
    if (this.#appliedMs === null) return
    if (this.#deps.clock.monotonicMs() - this.#appliedMs >= idleMs) this.#freeze()
  }

  #freeze(): void {
    const { jobs, clock } = this.#deps
    const frozenHead = this.open
    this.#appliedMs = null

    // A backlog fills heads faster than a background job writes them, so earlier frozen heads are written now
    this.#startWriting()
    jobs.finish(this.#jobName)

    this.#addHead()
    this.open.continueFrom(frozenHead.announcements(), frozenHead)
    // Queries must not see an append that has reached only some shards, and only a head can hide such samples. So the
    // frozen head is written after the longest time for which samples are hidden
    this.#writeTimer = clock.after(hiveHiddenMsMax, () => this.#startWriting())
  }

  /** Keeps the present heads and blocks readable until the returned function is called. */
  hold(): () => void {
    const layers = [...this.#heads, ...this.#blocks]
    for (const layer of layers) layer.users++
    // Emptying the list makes a second call harmless
    return () => layers.splice(0).forEach((layer) => this.#release(layer))
  }

  /** Removes all hints. */
  discard(): void {
    this.#stopWriting()
    this.#remove(checkpointName)
    for (const layer of [...this.#heads, ...this.#blocks]) this.#release(layer)
  }

  /** Closes the hints, and leaves their blocks on the disk for the next process. */
  close(): void {
    this.#stopWriting()
    for (const layer of this.#heads) this.#release(layer)
    for (const block of this.blocks) block.close()
  }

  #addHead(): void {
    const { disk, clock, setup, shards, newFolder, onDamage } = this.#deps
    const { id, head: mainHead } = this.#mainShard
    const folder = newFolder()
    // Chunks that cannot be written stay in memory
    const onProblem = ({ lost, why }: ChunkStoreProblem): void => {
      if (lost !== undefined) onDamage(why)
    }
    const residentBytesMax = setup.residentBytesMax / shards.size
    const segmentBytes = Math.min(setup.headSegmentBytes ?? Infinity, segmentBytesDefault)
    const chunks = new ChunkStore(disk, () => `${this.directory}/${folder}`, residentBytesMax, onProblem, segmentBytes)

    const head = new TemporaryHead(id, this.#mainShard, chunks, mainHead.options)
    // Lets queries hide the samples of unfinished appends
    head.shard.recent = new RecentSamples(head.shard.head, clock, { isInHive: true })
    this.#heads.push({ folder, users: 1, head })
  }

  #startWriting(): void {
    this.#writeTimer?.cancel()
    this.#deps.jobs.start(this.#jobName, this.#writeFrozen(), { urgent: false })
  }

  #stopWriting(): void {
    this.#writeTimer?.cancel()
    this.#deps.jobs.cancel(this.#jobName)
  }

  *#writeFrozen(): Steps {
    try {
      while (this.#heads.length > 1) yield* this.#writeOldest()
    } catch (thrown) {
      this.#deps.log.warn(
        { shard: this.#mainShard.id, err: messageOf(thrown) },
        'Cannot write hinted samples to a block: it is tried again later',
      )
    }
  }

  *#writeOldest(): Steps {
    const { disk, setup, cut, openBlock, newFolder } = this.#deps
    const { head } = this.#heads[0]!
    const folder = newFolder()
    const path = `${this.directory}/${folder}`
    let block: BlockReader | null = null
    try {
      makeDurableDirectory(disk, path)
      const ulid = yield* cut.writeWholeHead([head.shard], path)
      if (ulid !== null) block = openBlock(`${path}/${ulid}`)
    } finally {
      if (block === null) this.#remove(folder)
    }

    const announcements = head.announcements()
    if (block !== null) this.#blocks.push({ folder, users: 1, block })
    this.#release(this.#heads.shift()!)

    const blocks = this.#blocks.map((layer) => ({ folder: layer.folder, ulid: layer.block.meta.ulid }))
    writeCheckpoint(disk, this.directory, {
      hive: setup.hive ?? '',
      modulus: this.#mainShard.modulus,
      blocks,
      announcements,
      arrivals: [...this.#arrivalMsByPublisher],
    })
  }

  #release(layer: HeadLayer | BlockLayer): void {
    layer.users--
    if (layer.users > 0) return

    // Notifies the running reads that have not called `hold`, so that they select their series again
    this.#mainShard.head.views.beforeRemoval()
    if ('block' in layer) layer.block.close()
    else layer.head.shard.head.chunks.close()
    this.#remove(layer.folder)
  }

  #remove(name: string): void {
    const { disk, log } = this.#deps
    const path = `${this.directory}/${name}`
    try {
      if (!disk.exists(path)) return
      disk.remove(path)
      // The removal must be durable: a checkpoint that reappeared after a crash could bring back deleted samples
      if (name === checkpointName) disk.syncDirectory(this.directory)
    } catch (thrown) {
      log.warn({ path, err: messageOf(thrown) }, 'Cannot remove hinted samples: the next start tries again')
    }
  }
}
