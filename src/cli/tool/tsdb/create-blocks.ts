// `tsdb create-blocks-from openmetrics`. Source: prometheus cmd/promtool/backfill.go.
import type { SampleEntry } from '../../../../protocols/exposition/entries.ts'
import { readTextPieces, type TextSource } from '../../../../protocols/exposition/pieces.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { compareLabels, labelPairs, labelsFrom, labelsKey, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { newCompaction, type BlockMeta } from '../../../storage/tsdb/block/meta.ts'
import { PageCache } from '../../../storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../storage/tsdb/block/reader.ts'
import { BlockWriter } from '../../../storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../../storage/tsdb/chunks/encode.ts'
import { chunkTimeMax } from '../../../storage/tsdb/chunks/xor-append.ts'
import { blockRanges } from '../../../storage/tsdb/compact/plan.ts'
import { inOrder } from '../../../storage/offline/database.ts'
import { timeText } from './table.ts'
import { noProgress, type Progress } from '../progress.ts'
import { printBlocks } from './list.ts'

const defaultBlockMs = 2 * 3_600_000

export type CreateBlocksOptions = Readonly<{
  outputDirectory: string
  humanReadable: boolean
  quiet: boolean
  /** --max-block-duration; 0 = two hours. */
  maxBlockMs: number
  /** Uses exactly this length for blocks, even if Prometheus never uses it. */
  asGiven?: boolean
  /** --label: labels that are added to every series. */
  labels: readonly (readonly [name: string, value: string])[]
}>

/** What the tool needs: a disk, and a new name for each block. */
export type CreateBlocksIo = Readonly<{ disk: Disk; newUlid(): string; print(line: string): void; progress?: Progress }>

/** Bytes that are read at a time. A line may be as long. */
const pieceBytes = 32 << 20
/** Number of samples in memory, unless a single block has more. */
const heldMax = 32 << 20

/**
 * Reads an OpenMetrics text, and writes a block for each aligned range with samples. If the text has more than
 * `samplesMax` samples, it is read several times, each time for some of the blocks. Throws PromhiveError with the
 * message that promtool prints.
 */
export function createBlocksFromOpenMetrics(
  input: TextSource,
  options: CreateBlocksOptions,
  io: CreateBlocksIo,
  samplesMax = heldMax,
): BlockMeta[] {
  io.disk.makeDirectory(options.outputDirectory)
  const blocks = new BackfillBlocks(options, io)
  const { blockMs } = blocks
  const progress = io.progress ?? noProgress
  const counts = new Map<number, number>()
  let all: HeldSeries | null = new HeldSeries(options.labels)
  let samples = 0
  for (const sample of samplesOf(input)) {
    const start = Math.floor(sample.timeMs / blockMs) * blockMs
    counts.set(start, (counts.get(start) ?? 0) + 1)
    if (++samples > samplesMax) all = null
    all?.add(sample)
    if ((samples & 0xffff) === 0)
      progress(() => `read ${samples} samples${all === null ? '' : ` of ${all.series.length} series`}`)
  }
  if (all !== null) blocks.write(all.series)
  else {
    for (const { from, until } of partsOf(counts, samplesMax)) {
      const part = new HeldSeries(options.labels)
      progress(() => `reading the samples from ${timeText(from, true)} on`)
      for (const sample of samplesOf(input)) if (sample.timeMs >= from && sample.timeMs < until) part.add(sample)
      blocks.write(part.series)
    }
  }
  return blocks.written
}

type TimedSample = SampleEntry & Readonly<{ timeMs: number }>

function* samplesOf(input: TextSource): Generator<TimedSample> {
  try {
    for (const entry of readTextPieces(input, pieceBytes)) {
      if (entry.kind !== 'sample') continue
      if (entry.timeMs === null) throw new PromhiveError('BAD_REQUEST', 'expected timestamp for series got none')
      if (!(Math.abs(entry.timeMs) < chunkTimeMax))
        throw new PromhiveError('BAD_REQUEST', `timestamp ${entry.timeMs / 1000} is out of range`)
      yield entry as TimedSample
    }
  } catch (thrown) {
    const why = messageOf(thrown)
    const message = thrown instanceof PromhiveError && thrown.code === 'SCRAPE' ? `next: ${why}` : why
    throw new PromhiveError('BAD_REQUEST', `getting min and max timestamp: ${message}`, {}, thrown)
  }
}

/**
 * Divides the time into parts with at most this number of samples, or with a single range. `until` is exclusive.
 * @param counts number of samples by the start of their range.
 */
function partsOf(counts: ReadonlyMap<number, number>, samplesMax: number): { from: number; until: number }[] {
  const parts: { from: number; until: number }[] = []
  let held = 0
  const starts = [...counts.keys()].sort((a, b) => a - b)
  for (const [i, start] of starts.entries()) {
    const until = starts[i + 1] ?? Infinity
    held += counts.get(start)!
    if (parts.length > 0 && held <= samplesMax) parts.at(-1)!.until = until
    else {
      parts.push({ from: start, until })
      held = counts.get(start)!
    }
  }
  return parts
}

/** A series with its samples in the given order. */
export type BackfillSeries = { readonly labels: Labels; readonly columns: SampleColumns }

class HeldSeries {
  readonly series: BackfillSeries[] = []
  readonly #extra: CreateBlocksOptions['labels']
  readonly #byLabels = new Map<string, BackfillSeries>()
  readonly #byExposed = new Map<string, BackfillSeries>()

  constructor(extra: CreateBlocksOptions['labels']) {
    this.#extra = extra
  }

  add({ key, labels, timeMs, value }: TimedSample): void {
    let found = this.#byExposed.get(key)
    if (found === undefined)
      this.#byExposed.set(key, (found = this.#seriesOf(labelsFrom([...labelPairs(labels), ...this.#extra]))))
    found.columns.push(timeMs, value)
  }

  #seriesOf(labels: Labels): BackfillSeries {
    const key = labelsKey(labels)
    let series = this.#byLabels.get(key)
    if (series === undefined) {
      series = { labels, columns: new SampleColumns(8) }
      this.#byLabels.set(key, series)
      this.series.push(series)
    }
    return series
  }
}

/** Writes samples as blocks of the same length, one for each range with samples, and prints each block. */
export class BackfillBlocks {
  readonly written: BlockMeta[] = []
  readonly blockMs: number
  readonly #options: CreateBlocksOptions
  readonly #io: CreateBlocksIo
  #printed = false
  constructor(options: CreateBlocksOptions, io: CreateBlocksIo) {
    this.#options = options
    this.#io = io
    this.blockMs =
      options.asGiven === true ? Math.max(defaultBlockMs, options.maxBlockMs) : compatibleBlockMs(options.maxBlockMs)
  }

  /** Samples may be in any order. Among samples with the same time, the first one counts. */
  write(series: readonly BackfillSeries[]): void {
    const sorted = series.map(({ labels, columns }) => ({ labels, columns: inOrder(columns), at: 0 }))
    sorted.sort((a, b) => compareLabels(a.labels, b.labels))
    for (;;) {
      let first = Infinity
      for (const { columns, at } of sorted) if (at < columns.length) first = Math.min(first, columns.times[at]!)
      if (first === Infinity) return
      const end = (Math.floor(first / this.blockMs) + 1) * this.blockMs
      this.#writeUntil(sorted, end)
    }
  }

  #writeUntil(sorted: readonly { labels: Labels; columns: SampleColumns; at: number }[], end: number): void {
    const { disk, newUlid } = this.#io
    const writer = new BlockWriter(disk, this.#options.outputDirectory, newUlid())
    let minTime = Infinity
    let maxTime = -Infinity
    try {
      for (const each of sorted) {
        const { labels, columns } = each
        const from = each.at
        while (each.at < columns.length && columns.times[each.at]! < end) each.at++
        if (each.at === from) continue
        minTime = Math.min(minTime, columns.times[from]!)
        maxTime = Math.max(maxTime, columns.times[each.at - 1]!)
        writer.add(labels, encodeChunks(columns, from, each.at))
        this.#io.progress?.(
          () =>
            `writing the block from ${timeText(minTime, true)} on: series ${sorted.indexOf(each) + 1} of ${sorted.length}`,
        )
      }
      const meta = writer.finish({ minTime, maxTime: maxTime + 1, compaction: newCompaction(writer.ulid), shard: null })
      if (meta !== null) this.#report(meta)
    } catch (thrown) {
      writer.abort()
      throw new PromhiveError('INTERNAL', `block creation: process blocks: ${messageOf(thrown)}`, {}, thrown)
    }
  }

  #report(meta: BlockMeta): void {
    this.written.push(meta)
    if (this.#options.quiet) return
    const block = BlockReader.open(
      this.#io.disk,
      new PageCache(1 << 20),
      `${this.#options.outputDirectory}/${meta.ulid}`,
    )
    printBlocks([block], !this.#printed, this.#options.humanReadable, this.#io.print)
    block.close()
    this.#printed = true
  }
}

/** The longest block length of Prometheus within the limit, at least two hours. */
export function compatibleBlockMs(maxBlockMs: number): number {
  return blockRanges(defaultBlockMs, maxBlockMs).at(-1)!
}

/** Reads `name=value` of --label. Throws BAD_REQUEST. */
export function readLabelFlag(text: string): readonly [name: string, value: string] {
  const at = text.indexOf('=')
  if (at <= 0) throw new PromhiveError('BAD_REQUEST', `expected KEY=VALUE got '${text}'`)
  return [text.slice(0, at), text.slice(at + 1)]
}
