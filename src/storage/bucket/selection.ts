// The series that a selector finds in a bucket. Their labels are listed first. Their samples then come in batches, so
// that a query holds the chunks of two batches and the samples of one series, however many it reads.
//
// A batch has the chunks of some series from all parts, and their local samples. While its series are decoded one after
// the other, the next batch is fetched.
//
// A part is the time range that the selector reads from one block. Its source is the server that uploaded the block,
// and replicas are servers that scrape the same targets. A piece is one series' chunks in one part.
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { compareLabels, labelsKey, labelValue, withoutLabels, type Labels } from '../../core/model/labels.ts'
import type { CompiledMatcher } from '../../core/model/matching.ts'
import type { SampleColumns, SeriesSet } from '../../core/model/samples.ts'
import type { FetchedChunks } from './blocks/chunks.ts'
import type { RemoteBlock } from './blocks/reader.ts'
import { coverRange, type BlockPart } from './block-choice.ts'
import { inParallel } from '../../core/base/concurrency-limit.ts'
import type { SeriesSamples } from './series-samples.ts'
import { withAdded, type Source } from './sources.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { difference } from '../../core/base/time/closed-ranges.ts'
import type { DeletedTimes } from './deletions.ts'
import { resolutionsMs } from './downsampling/resolutions.ts'
import type { Piece } from './piece.ts'

/** What a selector reads of one block. */
export type SelectedPart = BlockPart & {
  readonly source: Source
  /** The source's rank among replicas; 0 is this server. */
  readonly replica: number
  readonly matchers: readonly CompiledMatcher[]
  /** Returns the deleted times of a series; null if no deletion applies to the block. */
  readonly deleted: DeletedTimes | null
  /** The number of series that were listed. */
  series: number
  /** Why the part cannot be read; null if nothing has failed so far. */
  failure: PromhiveError | null
}

/** Samples in this server's storage, to be joined with those in the bucket. */
export interface LocalSeries {
  readonly labels: readonly Labels[]
  /** How many series should be requested at once. */
  readonly batchLength: number
  /** For each of these series, a function that returns its samples, valid until the next call of such a function. */
  samples(series: readonly Labels[]): Promise<readonly (() => SampleColumns | null)[]>
}

/**
 * `entries` has three numbers for each part that has the series: the index of the part, the series' reference in
 * its block, and its replica.
 */
type Series = { readonly labels: Labels; readonly entries: number[]; isLocal: boolean }

const numbersPerEntry = 3

const partsAtOnce = 32
/**
 * A batch has this many bytes of chunks for each part, so that requests are not too small, but within the following
 * bounds.
 */
const partBytes = 256 << 10
const batchBytesMin = 4 << 20
const batchBytesMax = 32 << 20
const batchSeriesMax = 4_096
/** The memory that is counted for chunks, in batches. Two batches are held at a time, and each may exceed its size. */
const reservedBatches = 3
/** Memory for a series and for each of its entries, besides the texts of its labels, which series share. */
const seriesBytes = 400
const entryBytes = 36

export class Selection {
  readonly parts: readonly SelectedPart[]
  readonly #signal: Cancellation
  readonly #series = new Map<string, Series>()
  /** The open block of each part, by the part's index. */
  readonly #blocks: RemoteBlock[] = []
  #entryCount = 0
  /** Whether some series had replica labels of their own. */
  hasReplicaSeries = false

  constructor(parts: readonly SelectedPart[], signal: Cancellation) {
    this.parts = parts
    this.#signal = signal
  }

  /**
   * Lists the series of all parts. Those that cannot be read get a `failure`.
   * @param reserveMemory called with the size of the list as it grows; throws if there is no memory for it.
   */
  async list(
    open: (part: SelectedPart) => Promise<RemoteBlock>,
    reserveMemory: (bytes: number) => void,
  ): Promise<void> {
    await this.#forParts(async (part, index) => {
      const block = await open(part)
      this.#blocks[index] = block
      // The source's series are shown with the external labels `added`, and without the replica labels `removed`
      const { added, removed } = part.source
      await listPart(block, part, this.#signal, (labels, ref) => {
        // A series with replica labels of its own counts as a replica between the ranks of two servers
        const fraction = replicaFraction(labels, removed)
        this.hasReplicaSeries ||= fraction > 0
        const withoutReplicaLabels = fraction > 0 ? withoutLabels(labels, removed) : labels
        const series = this.#getOrAddSeries(withAdded(withoutReplicaLabels, added))
        series.entries.push(index, ref, part.replica + fraction)
        part.series++
        this.#entryCount++
        reserveMemory(this.#listBytes)
      })
    })
  }

  get length(): number {
    return this.#series.size
  }

  /** About the memory that the list of series takes, and the chunks while they are read. */
  get sizeBytes(): number {
    const storedBytes = this.parts.reduce((sum, { block }) => sum + block.segmentBytes.reduce((a, b) => a + b, 0), 0)
    const bufferBytes = this.length === 0 ? 0 : this.#batchBytes * reservedBatches
    return this.#listBytes + Math.min(storedBytes, bufferBytes)
  }

  labels(): Labels[] {
    return Array.from(this.#series.values(), ({ labels }) => labels)
  }

  has(labels: Labels): boolean {
    return this.#series.has(labelsKey(labels))
  }

  /** All series with their samples, by labels. A batch is valid until the next one is requested. */
  async *batches(samples: Pick<SeriesSamples, 'read'>, local: LocalSeries | null = null): AsyncGenerator<SeriesSet> {
    for (const labels of local?.labels ?? []) this.#getOrAddSeries(labels).isLocal = true
    const sortedSeries = [...this.#series.values()].sort((a, b) => compareLabels(a.labels, b.labels))

    // Two sets of buffers take turns: one batch is read while the next is fetched
    const buffers = [0, 1].map(() => this.#blocks.map((block) => block.chunks()))
    let plannedCount = 0
    const startBatch = (turn: number): Promise<SeriesSet> | null => {
      if (plannedCount === sortedSeries.length) return null
      const turnBuffers = buffers[turn % 2]!
      const pieces = this.#planBatch(sortedSeries, plannedCount, local?.batchLength ?? Infinity, turnBuffers)
      const series = sortedSeries.slice(plannedCount, plannedCount + pieces.length)
      plannedCount += pieces.length
      const loading = this.#loadBatch(series, pieces, turnBuffers, local, samples)
      loading.catch(() => {}) // the caller may stop before it waits for this batch
      return loading
    }

    let next = startBatch(0)
    for (let turn = 1; next !== null; turn++) {
      const batch: SeriesSet = await next
      next = startBatch(turn)
      yield batch
    }
  }

  get #listBytes(): number {
    return this.length * seriesBytes + this.#entryCount * entryBytes
  }

  get #batchBytes(): number {
    return Math.max(batchBytesMin, Math.min(batchBytesMax, this.parts.length * partBytes))
  }

  #getOrAddSeries(labels: Labels): Series {
    const key = labelsKey(labels)
    return this.#series.getOrInsertComputed(key, () => ({ labels, entries: [], isLocal: false }))
  }

  /**
   * Notes the chunks of the series from `from` on, until they fill a batch. Returns the pieces of each of these series.
   */
  #planBatch(
    sortedSeries: readonly Series[],
    from: number,
    localsMax: number,
    buffers: readonly FetchedChunks[],
  ): Piece[][] {
    buffers.forEach((chunks) => chunks.clear())
    const planned: Piece[][] = []
    let bytes = 0
    let locals = 0
    for (let i = from; i < sortedSeries.length; i++) {
      const hasRoom = bytes < this.#batchBytes && locals < localsMax && planned.length < batchSeriesMax
      if (!hasRoom) break

      const { entries, isLocal } = sortedSeries[i]!
      const pieces: Piece[] = []
      for (let e = 0; e < entries.length; e += numbersPerEntry) {
        const index = entries[e]!
        const ref = entries[e + 1]!
        const replica = entries[e + 2]!
        const part = this.parts[index]!
        const chunks = buffers[index]!
        if (part.failure !== null) continue

        const { length: firstChunk, sizeBytes: bytesBefore } = chunks
        const block = this.#blocks[index]!
        chunks.add(block.entry(ref), part)
        bytes += chunks.sizeBytes - bytesBefore
        const piece = pieceOf(part, replica, chunks, firstChunk, chunks.length)
        if (part.deleted === null) pieces.push(piece)
        else for (const range of difference([part], part.deleted(block.labels(ref)))) pieces.push({ ...piece, range })
      }
      planned.push(pieces.sort((a, b) => a.replica - b.replica || a.range.startMs - b.range.startMs))
      if (isLocal) locals++
    }
    return planned
  }

  async #loadBatch(
    series: readonly Series[],
    pieces: readonly Piece[][],
    buffers: readonly FetchedChunks[],
    local: LocalSeries | null,
    samples: Pick<SeriesSamples, 'read'>,
  ): Promise<SeriesSet> {
    const locals = series.filter(({ isLocal }) => isLocal)
    const [sampleReaders] = await Promise.all([
      locals.length === 0 ? [] : local!.samples(locals.map(({ labels }) => labels)),
      this.#forParts((_, index) => buffers[index]!.load(this.#signal)),
    ])
    const localSamples = new Map(locals.map((localSeries, i) => [localSeries, sampleReaders[i]!]))
    return {
      length: series.length,
      labels: (index) => series[index]!.labels,
      read: (index, into) => {
        const readLocal = localSamples.get(series[index]!)
        samples.read(series[index]!.labels, pieces[index]!, readLocal?.() ?? null, into)
      },
    }
  }

  #forParts(work: (part: SelectedPart, index: number) => Promise<void>): Promise<void> {
    return inParallel([...this.parts.entries()], partsAtOnce, async ([index, part]) => {
      if (part.failure === null) await work(part, index).catch((thrown: unknown) => noteFailure(part, thrown))
    })
  }
}

/**
 * Estimates the samples that the listed series of some parts have in the finest resolution, from the averages of its
 * blocks.
 */
export function finestSamples(parts: readonly SelectedPart[]): number {
  let sum = 0
  for (const part of parts) {
    const isRaw = part.block.resolutionMs === resolutionsMs.raw
    const finestParts = isRaw ? [part] : coverRange(part.source.blocks, part, resolutionsMs.raw)
    for (const { block, startMs, endMs } of finestParts) {
      const share = Math.min(1, part.series / Math.max(1, block.series))
      sum += (block.samples * share * (endMs + 1 - startMs)) / (block.maxTime - block.minTime)
    }
  }
  return sum
}

/** Hands the series of a part to `sink`, unless all their chunks in it are deleted. */
export function listPart(
  block: RemoteBlock,
  part: SelectedPart,
  signal: Cancellation,
  sink: (labels: Labels, ref: number) => void,
): Promise<void> {
  return block.select(part.matchers, part, signal, (labels, ref) => {
    if (part.deleted === null || block.hasChunkIn(ref, difference([part], part.deleted(labels)))) sink(labels, ref)
  })
}

/**
 * A number in (0, 1) for the values of a series' replica labels, so that all queries prefer the same replica; 0 if it
 * has none.
 */
function replicaFraction(labels: Labels, names: ReadonlySet<string>): number {
  let values = ''
  for (const name of names) values += `${labelValue(labels, name)},`
  // The text has only its commas if all values are empty
  if (values.length === names.size) return 0
  // The hash is below 2³², so the result lies in (0, ½]
  const hash = crc32c(utf8Bytes(values)) >>> 0
  return (hash + 1) / 2 ** 33
}

function pieceOf(part: SelectedPart, replica: number, chunks: FetchedChunks, from: number, to: number): Piece {
  return {
    range: part,
    resolutionMs: part.block.resolutionMs,
    replica,
    decode(range, aggregate, into) {
      try {
        if (part.failure === null) chunks.decode(from, to, range, aggregate, into)
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        const message = `block ${part.block.ulid} is damaged: ${messageOf(thrown)}`
        noteFailure(part, new PromhiveError('STORAGE_CORRUPT', message))
      }
    },
  }
}

/** Errors of the bucket and of a block make a part unreadable. Others end the query. */
export function noteFailure(part: SelectedPart, thrown: unknown): void {
  if (!(thrown instanceof PromhiveError) || thrown.code.startsWith('QUERY_')) throw thrown
  part.failure ??= thrown
}
