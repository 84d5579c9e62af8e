// Takes over a data directory that a Prometheus has used. Its blocks are read as they are.
// The samples of its head are appended to Promhive's log once, before anything else. Its files are not changed.
//
//   wal/ chunks_head/   samples from the newest block's end on ─┐
//   wbl/ chunks_head/   all late samples ───────────────────────┴▶ appender ─▶ log
//
// promhive/takeover.json records which files were read. Its version 1 has no checksum.
//
//   {"version":2,"head":"‹names and sizes›","crc":‹CRC32C of that text›}
//
// A late sample is one that arrived out of order. Prometheus' write-ahead log (WAL) has all of them, even those that it
// refused, and its write-behind log (WBL) has those that it accepted. So the import refuses late samples while it reads
// the WAL, and accepts them afterwards.
import { momentOf, printMoment } from '../../core/model/moment.ts'
import type { Logger } from '../../core/base/logger.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import type { Appender, ExemplarSample, HistogramSample, SeriesHandle } from '../../core/model/appender.ts'
import type { Labels } from '../../core/model/labels.ts'
import { SampleColumns } from '../../core/model/samples.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { openBlocks } from '../tsdb/block/directory.ts'
import { blockHints, type BlockMeta } from '../tsdb/block/meta.ts'
import { PageCache } from '../tsdb/block/pages.ts'
import { hasHead, importHead, type HeadSink } from '../tsdb/wal-import/import-head.ts'
import { logSegments, segmentPaths, type Decompressors } from '../tsdb/wal-import/log.ts'
import { wholeBlocks } from '../tsdb/wal-import/whole-blocks.ts'
import { takeoverVersion } from './newer-formats.ts'
import { fail, object, text } from '../../core/base/shape.ts'
import { readState, writeState, type StateFormat } from '../../core/ports/state-file.ts'

/** During the takeover, this module decides how late samples may be. */
export type TakeoverAppender = Appender & { outOfOrderWindowMs: number }
export type TakeoverDependencies = Readonly<{
  disk: Disk
  appender: TakeoverAppender
  decompress: Decompressors
  logger: Logger
  /**
   * Length of the shards' blocks. Without an out-of-order window, samples of different series may differ in time by
   * half of it.
   */
  chunkRangeMs: number
}>

export type Takeover = Readonly<{
  series: number
  samples: number
  /** Samples that were read but, as far as is known, not stored. */
  refused: number
  /** Number of parts of the head, or of the takeover's record, that could not be read. */
  damages: number
}>

/**
 * The head is imported in slices of time, oldest first, so that no series gets so far ahead that the storage refuses
 * the others as too old. All files are read again for each slice, so shorter ones would cost too much.
 */
const sliceMsMin = 60_000
/** The number of samples for which a batch has room at first. */
const initialBatchCapacity = 1 << 16
const pageCacheBytes = 1 << 20

/**
 * Takes over the head of a Prometheus, unless this has been done before. Returns null if there is nothing to do. After
 * a crash, the next start repeats the takeover, and samples that are there already are refused as duplicates. Rejects
 * if the storage does.
 */
export async function takeOver(dataDirectory: string, deps: TakeoverDependencies): Promise<Takeover | null> {
  const { disk, logger } = deps
  if (!hasHead(disk, dataDirectory)) return null

  const head = headFingerprint(disk, dataDirectory)
  const record = readRecordedHead(disk, recordPath(dataDirectory))
  if (record.problem !== null) {
    // The file is written at the end of a takeover. Samples that have been deleted since must not come back
    const hint = 'where a Prometheus has run on the directory since, remove the file'
    logger.warn(
      { file: recordPath(dataDirectory), err: record.problem, hint },
      'The record of the import is damaged: nothing is imported again',
    )
    return { series: 0, samples: 0, refused: 0, damages: 1 }
  }
  if (record.value === head) return null

  const takeover = await appendHead(dataDirectory, deps)
  writeRecord(disk, recordPath(dataDirectory), head)
  return takeover
}

/** Appends the samples that no block has, and logs what was left out. */
async function appendHead(dataDirectory: string, deps: TakeoverDependencies): Promise<Takeover> {
  const { disk, appender, decompress, logger, chunkRangeMs } = deps
  const { fromMs, blocks, lateSamples } = inspectBlocks(disk, dataDirectory, decompress)
  logger.info(
    { blocks, from: fromMs === -Infinity ? 'the start' : printMoment(momentOf(fromMs)) },
    'Taking over the head of a Prometheus',
  )

  // Each step of the import passes some samples to `batch`, which then appends them
  const batch = new GatheredBatch(appender)
  const sliceMs = Math.max(chunkRangeMs / 2, sliceMsMin)
  const steps = importHead(disk, dataDirectory, decompress, batch, { fromMs, sliceMs })
  let step = steps.next()
  const { outOfOrderWindowMs } = appender
  try {
    // Refuses the late samples of the WAL, whatever is configured. `GatheredBatch.late` opens the window for the WBL.
    appender.outOfOrderWindowMs = 0
    for (; step.done !== true; step = steps.next()) await batch.append()
    await batch.append()
  } finally {
    appender.outOfOrderWindowMs = outOfOrderWindowMs
  }
  batch.release()

  const { series, samples, orphans, damages } = step.value
  for (const damage of damages)
    logger.warn({ err: damage.message }, 'a part of the head cannot be read: everything before it is there')
  if (orphans > 0)
    logger.warn({ samples: orphans }, 'Samples of the head are of series that its log does not name: they are left out')

  const refused = batch.refused(lateSamples)
  const { firstRefusal } = batch
  if (refused > 0) {
    const hint =
      'Prometheus leaves out of its log what is out of order as well, and what an interrupted takeover had brought is refused as there already'
    logger.warn({ refused, samples, first: firstRefusal, hint }, 'Samples of the head were refused')
  }

  logger.info({ series, samples, refused, orphans }, 'The head of a Prometheus was taken over')
  return { series, samples, refused, damages: damages.length }
}

/**
 * True if the head of a Prometheus has been taken over in its present state, or if the record of the takeover is
 * damaged.
 */
export function isTakenOver(disk: Disk, dataDirectory: string): boolean {
  const { value: head, problem } = readRecordedHead(disk, recordPath(dataDirectory))
  return problem !== null || head === headFingerprint(disk, dataDirectory)
}

/**
 * True if `dataDirectory` has taken over a copy of the head that is now in `original`. Callers remove or replace data
 * on this evidence, so a damaged record does not count here.
 */
export function hasTakenOver(disk: Disk, dataDirectory: string, original: string): boolean {
  return readRecordedHead(disk, recordPath(dataDirectory)).value === headFingerprint(disk, original)
}

function recordPath(dataDirectory: string): string {
  return `${dataDirectory}/promhive/takeover.json`
}

/**
 * Collects the samples of one step of the import, and appends them as one batch. Series are opened with their first
 * sample.
 */
class GatheredBatch implements HeadSink {
  /** The error of the first refused sample; '' if there was none. */
  firstRefusal = ''
  /** Number of refused samples, apart from those in `#lateRefused`. */
  #refused = 0
  /** Number of samples from the WAL that were refused as late. */
  #lateRefused = 0
  /** Number of samples from the WBL that were accepted. */
  #lateAccepted = 0
  #acceptsLate = false
  readonly #appender: TakeoverAppender
  /** Labels and handles are indexed by the import's number of the series. */
  readonly #labels: Labels[] = []
  readonly #handles: (SeriesHandle | undefined)[] = []
  readonly #columns = new SampleColumns(initialBatchCapacity)
  /** For each sample in `#columns`, the handle of its series. */
  #sampleHandles = new Uint32Array(initialBatchCapacity)
  #histograms: HistogramSample[] = []
  #exemplars: ExemplarSample[] = []

  constructor(appender: TakeoverAppender) {
    this.#appender = appender
  }

  /** Samples that are stored nowhere. A late sample of the WAL does not count if the WBL or a block has it too. */
  refused(lateInBlocks: number): number {
    const lateStored = this.#lateAccepted + lateInBlocks
    return this.#refused + Math.max(0, this.#lateRefused - lateStored)
  }

  /** The import calls this before it passes on the late samples that Prometheus has accepted. */
  late(): void {
    this.#acceptsLate = true
    this.#appender.outOfOrderWindowMs = Infinity
  }

  series(series: number, labels: Labels): void {
    this.#labels[series] = labels
  }

  samples(series: number, columns: SampleColumns): void {
    const handle = this.#openedHandle(series)
    const into = this.#columns
    into.reserve(columns.length)
    if (this.#sampleHandles.length < into.times.length) {
      const grownHandles = new Uint32Array(into.times.length)
      grownHandles.set(this.#sampleHandles.subarray(0, into.length))
      this.#sampleHandles = grownHandles
    }

    for (let i = 0; i < columns.length; i++) {
      const histogram = columns.histograms?.[i] ?? null
      if (histogram !== null && !isStaleAt(columns.bits, i)) {
        this.#histograms.push({
          handle,
          timeMs: columns.times[i]!,
          histogram,
          startTimeMs: columns.startTimes?.[i] ?? 0,
        })
        continue
      }

      const position = into.length++
      into.times[position] = columns.times[i]!
      // The value is copied as two words of bits, which preserves staleness markers
      into.bits[position * 2] = columns.bits[i * 2]!
      into.bits[position * 2 + 1] = columns.bits[i * 2 + 1]!
      if (columns.startTimes !== null) {
        into.startTimes ??= new Float64Array(into.times.length)
        into.startTimes[position] = columns.startTimes[i]!
      }
      this.#sampleHandles[position] = handle
    }
  }

  exemplar(series: number, time: number, value: number, labels: Labels): void {
    this.#exemplars.push({ handle: this.#openedHandle(series), labels, value, timeMs: time, hasTime: true })
  }

  async append(): Promise<void> {
    const { length, values, times, startTimes } = this.#columns
    const isEmpty = length === 0 && this.#histograms.length === 0 && this.#exemplars.length === 0
    if (isEmpty) return

    const result = await this.#appender.append({
      length,
      handles: this.#sampleHandles,
      values,
      times,
      // Unused, because each sample has its time in `times`
      timeMs: 0,
      startTimes,
      histograms: this.#histograms,
      exemplars: this.#exemplars,
    })

    if (this.firstRefusal === '') this.firstRefusal = result.firstError ?? ''
    this.#refused += result.outOfBounds + result.tooOld
    if (this.#acceptsLate) {
      this.#refused += result.outOfOrder + result.duplicate
      this.#lateAccepted += result.appended
    } else this.#lateRefused += result.outOfOrder + result.duplicate

    this.#columns.clear()
    this.#histograms = []
    this.#exemplars = []
  }

  release(): void {
    for (const handle of this.#handles) if (handle !== undefined) this.#appender.release(handle)
  }

  #openedHandle(series: number): SeriesHandle {
    this.#handles[series] ??= this.#appender.open(this.#labels[series]!)
    return this.#handles[series]
  }
}

/**
 * Inspects the blocks of the Prometheus. Returns:
 * - `fromMs`: the end of the newest complete block, so earlier samples are in blocks. Blocks with only late samples, or
 *   only some series, do not count.
 * - `blocks`: the number of blocks.
 * - `lateSamples`: the number of samples in later blocks of late samples. These samples are in the WAL as well.
 */
function inspectBlocks(
  disk: Disk,
  dataDirectory: string,
  decompress: Decompressors,
): { fromMs: number; blocks: number; lateSamples: number } {
  const { blocks } = openBlocks(disk, new PageCache(pageCacheBytes), dataDirectory)
  try {
    // Only Promhive's blocks belong to a shard
    const prometheusBlocks = blocks.filter(({ meta }) => meta.shard === null)
    const completeBlocks = wholeBlocks(disk, dataDirectory, decompress, prometheusBlocks)
    const fromMs = completeBlocks.at(-1)?.meta.maxTime ?? -Infinity
    // Other blocks that reach beyond `fromMs` were made of late samples
    const lateBlocks = prometheusBlocks.filter(({ meta }) => meta.maxTime > fromMs && !isOfSomeSeries(meta))
    return {
      fromMs,
      blocks: prometheusBlocks.length,
      lateSamples: lateBlocks.reduce((sum, { meta }) => sum + meta.stats.numSamples, 0),
    }
  } finally {
    for (const block of blocks) block.close()
  }
}

/** Whether Prometheus wrote the block for a subset of its series, while the others stayed in the head. */
function isOfSomeSeries({ compaction: { hints } }: BlockMeta): boolean {
  return hints.includes(blockHints.staleSeries) || hints.includes(blockHints.selectedSeries)
}

/** Names and sizes of the head's files. The text changes if a Prometheus has run on the directory since. */
function headFingerprint(disk: Disk, dataDirectory: string): string {
  const files = [
    ...logSegments(disk, `${dataDirectory}/wal`),
    ...segmentPaths(disk, `${dataDirectory}/wbl`),
    ...segmentPaths(disk, `${dataDirectory}/chunks_head`),
  ]
  return files.map((path) => `${path.slice(dataDirectory.length + 1)}:${disk.stat(path).sizeBytes}`).join(' ')
}

const recordFormat: StateFormat<Readonly<{ version: number; head: string }>> = {
  shape: object({
    version: (value, path) => (value === takeoverVersion ? value : fail(path, 'is unknown')),
    head: text,
  }),
  checked: ({ head }) => head,
  checkKey: 'crc',
}

/** Reads the state of the head that a takeover has recorded. The value is null if there was no takeover. */
function readRecordedHead(disk: Disk, path: string): Result<string | null> {
  const { value: record, problem } = readState(disk, path, recordFormat)
  return problem === null ? success(record?.head ?? null) : failure(problem)
}

function writeRecord(disk: Disk, path: string, head: string): void {
  writeState(disk, path, recordFormat, { version: takeoverVersion, head })
}
