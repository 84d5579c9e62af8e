// Reads the head of Promhive from ‹data›/promhive/, for tools. Nothing is changed, and a server may be using the
// directory.
//
//   load    newest valid snapshot and full chunks of each shard ─▶ one head in memory
//   (then the caller opens the blocks: samples that leave the shards' heads later are in this head,
//   and those that left before are in blocks)
//   replay  records of the log behind the snapshots ─▶ head; deletions also apply to blocks that do not have them yet
//
// As at the start of a server, damaged files are reported and skipped.
// The head is not cut into blocks, so it may have samples that are also in blocks.
//
// The records are applied by the server's own `Shard` class, whose hooks are set here so that they change only memory.
import { messageOf } from '../../core/base/errors.ts'
import { silentLogger, type Logger } from '../../core/base/logger.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { compareText, type Labels } from '../../core/model/labels.ts'
import type { CompiledMatcher } from '../../core/model/matching.ts'
import { SampleColumns } from '../../core/model/samples.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { blockNames } from '../tsdb/block/directory.ts'
import { isDense, isPartOfWindow, readMeta } from '../tsdb/block/meta.ts'
import type { BlockReader } from '../tsdb/block/reader.ts'
import { ChunkStore } from '../tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../tsdb/head/exemplars.ts'
import { Head } from '../tsdb/head/head.ts'
import { seriesInRange } from '../tsdb/head/metadata.ts'
import { readInOrder, readSeries } from '../tsdb/head/read.ts'
import { refuseNewerFormats } from '../data-directory/newer-formats.ts'
import { viewLog, type OpenedLog } from '../../../cluster/embedded/log-open.ts'
import { LogReader } from '../../../cluster/embedded/log-read.ts'
import { cutUntil, shardOf } from '../shards/worker/block-owners.ts'
import { countsLength } from '../shards/shared/counts.ts'
import { Shard } from '../shards/worker/shard.ts'
import {
  FileBuffer,
  newestSnapshotOffset,
  readSnapshot,
  setAsideNames,
  shardDirectory,
} from '../shards/shared/shard-files.ts'
import { loadManifest, type Manifest } from '../shards/shared/manifest-file.ts'

/** Reports a problem. `isGone`: a file is missing, which a running server may have removed. */
export type ReportProblem = (message: string, cause?: Readonly<{ isGone: boolean }>) => void

/** Series of the head, sorted by labels, with their samples. */
export type HeadSet = Readonly<{
  length: number
  labels(index: number): Labels
  append(index: number, into: SampleColumns): void
}>

type ShardFilter = (id: number) => boolean

/** A closed range of offsets whose records cannot be read. */
type LostRecords = { from: number; until: number; why: string }
type SpanFailure = Extract<ReturnType<LogReader['span']>, { failure: unknown }>['failure']

/** Only affects how chunks are filled, not what is read. */
const samplesPerChunk = 120
const chunkRangeMsDefault = 2 * hourMs
const noMemoryLimit = Infinity
const noExemplars = 0

/** The deletions in the manifests of all shards. After a crash, the latest ones may be only in the log. */
export function readStoredLedgers(disk: Disk, path: string): Manifest['ledger'] {
  // `OwnHead` reports damaged manifests
  const ignoreDamage = (): void => {}
  return listShardIds(disk, path).flatMap((id) => loadManifest(disk, shardDirectory(path, id), ignoreDamage).ledger)
}

/** Promhive's head, as opposed to one that Prometheus has left in the same directory. */
export class OwnHead {
  readonly #disk: Disk
  readonly #path: string
  readonly #report: ReportProblem
  readonly #readsShard: ShardFilter
  readonly #head: Head
  readonly #shards = new Map<number, Shard>()
  /** By shard. Only needed to know which deletions the shard has applied before. */
  readonly #manifests = new Map<number, Manifest>()
  readonly #logger: Logger
  /** The caller's blocks, from `replay` on. */
  #blocks: readonly BlockReader[] = []
  /** For sorting series: the rank of each label pair, by its id. Computed by the first `select`. */
  #pairRanks: Uint32Array | null = null

  /**
   * Null if no Promhive has used the directory. `disk` may be read-only. Throws STORAGE_NEWER if a newer Promhive has
   * used it.
   * @param readsShard selects the shards to read, by their ids.
   */
  static load(disk: Disk, path: string, report: ReportProblem, readsShard: ShardFilter = () => true): OwnHead | null {
    const isEmpty = (folder: string): boolean => disk.list(`${path}/promhive/${folder}`).length === 0
    if (isEmpty('log') && isEmpty('shards')) return null

    refuseNewerFormats(disk, `${path}/promhive`)
    return new OwnHead(disk, path, report, readsShard)
  }

  private constructor(disk: Disk, path: string, report: ReportProblem, readsShard: ShardFilter) {
    this.#disk = disk
    this.#path = path
    this.#report = report
    this.#readsShard = readsShard
    this.#logger = problemLogger(report)

    // All chunks are read into memory, because their files may be replaced or removed at any time
    const chunks = new ChunkStore(
      disk,
      (shard) => `${shardDirectory(path, shard)}/chunks`,
      noMemoryLimit,
      (problem) =>
        report(`head chunks are damaged, ${problem.chunks} are lost: ${problem.why}`, {
          isGone: !disk.exists(problem.path),
        }),
    )
    this.#head = new Head(chunks, { samplesPerChunk, chunkRangeMs: findChunkRangeMs(disk, path) })

    const buffer = new FileBuffer()
    for (const id of listShardIds(disk, path).filter(readsShard)) this.#loadShard(id, buffer)

    // Load all chunks now, which is a side effect of `isLost`. No chunk has been freed, so the ids are 0 to `live` - 1
    for (let chunk = 0; chunk < chunks.live; chunk++) chunks.isLost(chunk)
    this.#head.index()
  }

  /** The time of the oldest sample; Infinity if there is none. */
  get minTime(): number {
    return this.#head.minTime
  }

  /** Reads a shard's newest valid snapshot into the head, and its manifest. */
  #loadShard(id: number, buffer: FileBuffer): void {
    const hasSnapshot = newestSnapshotOffset(this.#disk, this.#path, id) !== 0
    const snapshot = readSnapshot(this.#disk, this.#path, {
      shard: id,
      head: this.#head,
      buffer,
      // Without a snapshot, try those that an older release has renamed because it could not read them
      ...(!hasSnapshot && { names: setAsideNames(this.#disk, this.#path, id) }),
      onDamaged: (name, problem) => {
        const path = `${shardDirectory(this.#path, id)}/${name}`
        this.#report(`a head snapshot is damaged, the one before and the log are used: ${path}: ${problem}`, {
          isGone: !this.#disk.exists(path),
        })
      },
    })
    if (snapshot !== null) this.#getOrCreateShard(id).restore(snapshot.state)

    const manifest = loadManifest(this.#disk, shardDirectory(this.#path, id), (path, problem) =>
      this.#report(`the file is damaged, deletions of the log are repeated: ${path}: ${problem}`, {
        isGone: !this.#disk.exists(path),
      }),
    )
    this.#manifests.set(id, manifest)
  }

  /** Applies the log to its end. Its deletions are hidden in `blocks`, which must have been opened after `load`. */
  async replay(blocks: readonly BlockReader[]): Promise<void> {
    this.#blocks = blocks
    const noPause = (): Promise<void> => Promise.resolve()
    const log = await viewLog(this.#disk, `${this.#path}/promhive/log`, noPause)
    try {
      for (const damage of log.damage) this.#report(`the log is damaged: ${damage}`)
      const shardIds = new Set([...this.#shards.keys(), ...log.shards.keys().filter(this.#readsShard)])
      for (const id of shardIds) this.#replayShard(log, this.#getOrCreateShard(id))
    } finally {
      for (const { file } of log.segments) file.close()
    }
  }

  /** Applies the records after `shard.applied`, the offset of the last applied one. Skips those that are unreadable. */
  #replayShard(log: OpenedLog, shard: Shard): void {
    const reader = new LogReader(log.shards)
    const end = log.shards.get(shard.id)?.last ?? 0
    if (end < shard.applied) {
      const detail = `record ${shard.applied} of shard ${shard.id} is in a snapshot, the log ends at ${end}`
      this.#report(`the log ends early: ${this.#path}/promhive/log: ${detail}`)
    }

    // Outputs of `shard.apply`, which the tools do not need
    const counts = new Float64Array(countsLength)
    const refusals: number[] = []
    const lost: LostRecords[] = []
    for (let next = shard.applied + 1; next <= end; next = shard.applied + 1) {
      const span = reader.span(shard.id, next, end)
      if ('failure' in span) {
        this.#skipUnreadable(shard, span.failure, { next, end }, lost)
        continue
      }
      for (const { offset, publisher, sequence, bytes } of span.records) {
        refusals.length = 0
        shard.apply(offset, publisher, sequence, bytes, counts, refusals)
      }
    }
    for (const records of lost) this.#report(describeLostRecords(this.#path, shard.id, records))
  }

  /**
   * Advances the shard past the unreadable records that begin at `next`, and notes them in `lost` or reports them.
   * `end` is the last offset of the log.
   */
  #skipUnreadable(
    shard: Shard,
    failure: SpanFailure,
    { next, end }: Readonly<{ next: number; end: number }>,
    lost: LostRecords[],
  ): void {
    // A truncated log now begins at `failure.first`. A corrupt one may be readable after `failure.offset`
    let until = end
    if (failure.kind === 'truncated') until = failure.first - 1
    else if (failure.kind === 'corrupt') until = failure.offset

    // Adjacent ranges with the same cause are reported together
    const why = failure.kind === 'corrupt' ? failure.why : 'they are not there any more'
    const previous = lost.at(-1)
    const continuesPrevious = previous?.until === next - 1 && previous.why === why
    if (continuesPrevious) previous.until = until
    else lost.push({ from: next, until, why })

    // A shard ignores samples before `cutUntil`, the end of its newest block. It usually learns that time from its
    // snapshot or from the records. If it has read neither, take the time from the blocks, as a starting server does
    if (shard.applied === 0) shard.cutUntil = Math.max(shard.cutUntil, cutUntil(this.#blocks, shard.id))
    shard.skip(until)

    // A running server may just have truncated the log. Take the range out of `lost`, and report it with `isGone`, on
    // which `ToolDatabase.open` can try again
    if (failure.kind === 'truncated')
      this.#report(describeLostRecords(this.#path, shard.id, lost.pop()!), { isGone: true })
  }

  /** The shard with this id, which is created at its first use. */
  #getOrCreateShard(id: number): Shard {
    const existing = this.#shards.get(id)
    if (existing !== undefined) return existing

    const shard = new Shard(id, this.#head, new ExemplarRing(noExemplars), this.#logger)
    // The ledger lists earlier deletions, so that the shard skips their repeats
    shard.ledger = () => this.#manifests.get(id)?.ledger ?? []
    shard.onDeletions = (offset, deletions) => {
      // The blocks already have the deletions before this offset
      const deletedUntil = this.#manifests.get(id)?.deletedUntil ?? 0
      if (offset < deletedUntil) return
      for (const block of this.#blocks) {
        if (shardOf(block.meta) !== id) continue
        for (const { matchers, startMs, endMs } of deletions) block.hide(matchers, startMs, endMs)
      }
    }
    shard.onCutStaleSeries = () => this.#emptyEndedSeries(shard)
    this.#shards.set(id, shard)
    return shard
  }

  /**
   * Applies a record that orders a shard to move its ended series from the head to a block. A tool may not write a
   * block, so it empties these series as a server would, but keeps their samples in the head's out-of-order store.
   */
  #emptyEndedSeries(shard: Shard): void {
    const head = this.#head
    const columns = new SampleColumns()
    for (const series of shard.endedSeries()) {
      columns.clear()
      readInOrder(head, series, -Infinity, Infinity, columns)
      head.clearSamples(series)
      for (let i = 0; i < columns.length; i++) {
        // A float is passed as its two 32-bit halves, which preserves staleness markers
        const sample = {
          high: columns.bits[i * 2 + 1]!,
          low: columns.bits[i * 2]!,
          histogram: columns.histograms?.[i] ?? null,
        }
        head.outOfOrder.insert(shard.id, series, columns.times[i]!, sample)
      }
    }
  }

  /** Series that match any of the selectors and have samples in the closed range, sorted by labels. */
  select(selectors: readonly (readonly CompiledMatcher[])[], startMs: number, endMs: number): HeadSet {
    const head = this.#head
    const seriesIds = selectors.length === 0 ? new Uint32Array(0) : seriesInRange(head, selectors, startMs, endMs)
    this.#pairRanks ??= rankLabelPairs(head)
    const ranks = this.#pairRanks
    seriesIds.sort((a, b) => compareSeries(head, ranks, a, b))
    return {
      length: seriesIds.length,
      labels: (index) => head.labels(seriesIds[index]!),
      append: (index, into) => readSeries(head, seriesIds[index]!, startMs, endMs, into),
    }
  }
}

/** Names of the files that a running server adds and removes. If they do not change, what was read is consistent. */
export function namesOfFiles(disk: Disk, path: string): string {
  const shards = listShardIds(disk, path).map((id) => shardDirectory(path, id))
  const directories = [path, `${path}/promhive/log`, ...shards.flatMap((shard) => [shard, `${shard}/chunks`])]
  return JSON.stringify(directories.map((directory) => disk.list(directory)))
}

function listShardIds(disk: Disk, path: string): number[] {
  const names = disk.list(`${path}/promhive/shards`).filter((name) => /^\d+$/.test(name))
  return names.map(Number).sort((a, b) => a - b)
}

/** The length of the windows for which blocks were cut. It determines which late samples a shard has accepted. */
function findChunkRangeMs(disk: Disk, path: string): number {
  let shortestMs = Infinity
  for (const ulid of blockNames(disk, path)) {
    try {
      const meta = readMeta(disk, `${path}/${ulid}`)
      // Only a block that a shard has cut from a whole window, and not yet merged, has the length of a window
      const { level, sources } = meta.compaction
      const isUnmerged = isDense(meta) ? sources.length === 1 : level === 1
      if (meta.shard !== null && isUnmerged && !isPartOfWindow(meta))
        shortestMs = Math.min(shortestMs, meta.maxTime - meta.minTime)
    } catch {
      // This is reported when the blocks are opened
    }
  }
  return shortestMs === Infinity ? chunkRangeMsDefault : shortestMs
}

function describeLostRecords(path: string, shard: number, { from, until, why }: Readonly<LostRecords>): string {
  const records = from === until ? `record ${from}` : `records ${from} to ${until}`
  return `the log is damaged: ${path}/promhive/log: ${records} of shard ${shard}: ${why}`
}

/** Rank of each label pair, sorted by name, then by value. */
function rankLabelPairs({ pairs, postings }: Head): Uint32Array {
  const usedPairs = Uint32Array.from({ length: pairs.count }, (_, pair) => pair).filter(
    (pair) => postings.count(pair) > 0,
  )
  usedPairs.sort((a, b) => compareText(pairs.name(a), pairs.name(b)) || compareText(pairs.value(a), pairs.value(b)))
  const ranks = new Uint32Array(pairs.count)
  usedPairs.forEach((pair, rank) => {
    ranks[pair] = rank
  })
  return ranks
}

/** Compares the labels of two series, like `compareLabels`. */
function compareSeries({ labelLists }: Head, ranks: Uint32Array, a: number, b: number): number {
  const pageA = labelLists.page(a)
  const pageB = labelLists.page(b)
  const startA = labelLists.start(a)
  const startB = labelLists.start(b)
  // A series' list has the number of its label pairs, followed by their ids
  const countA = pageA[startA]!
  const countB = pageB[startB]!
  for (let k = 1; k <= countA && k <= countB; k++) {
    const pairA = pageA[startA + k]!
    const pairB = pageB[startB + k]!
    const difference = ranks[pairA]! - ranks[pairB]!
    if (difference !== 0) return difference
  }
  return countA - countB
}

/** Passes on the problems that a shard has with its records. */
function problemLogger(report: ReportProblem): Logger {
  const logger: Logger = {
    ...silentLogger,
    error: (fields, message) => {
      const details = Object.entries(fields).map(([name, value]) => `${name} ${messageOf(value)}`)
      report(`${message} (${details.join(', ')})`)
    },
    child: () => logger,
  }
  return logger
}
