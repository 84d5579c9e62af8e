// Makes blocks from an OpenMetrics text. Source: prometheus cmd/promtool/backfill.go.
import type { SampleEntry } from '../../../../protocols/exposition/entries.ts'
import { readTextPieces, type TextSource } from '../../../../protocols/exposition/pieces.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { labelPairs, labelsFrom, labelsKey, type Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import { chunkTimeMax } from '../../tsdb/chunks/xor-append.ts'
import { BackfillBlocks, type BackfillDependencies, type BackfillOptions, type BackfillSeries } from './blocks.ts'

export type OpenMetricsOptions = BackfillOptions &
  Readonly<{
    /** Labels that are added to every series. */
    labels: readonly (readonly [name: string, value: string])[]
  }>

export type OpenMetricsDependencies = BackfillDependencies &
  Readonly<{
    /** Called now and then in the first pass. `series` is null once the samples do not fit into memory. */
    onRead(samples: number, series: number | null): void
    /** A further pass begins, for the samples from this time on. */
    onPass(startMs: number): void
    /** Called before the first block is written, unless the text has no samples. */
    onOldest?(timeMs: number): void
  }>

/** Bytes that are read at a time. A line may be as long. */
const pieceBytes = 32 << 20
/** Number of samples in memory, unless a single block has more. */
const heldSamplesMax = 32 << 20
/** `onRead` is called each time that this many more samples have been read. */
const samplesPerReport = 65_536
const initialSeriesCapacity = 8

/**
 * Reads an OpenMetrics text, and writes a block for each aligned range with samples. If the text has more than
 * `samplesMax` samples, it is read several times, each time for some of the blocks. Throws PromhiveError with the
 * message that promtool prints.
 */
export function backfillOpenMetrics(
  input: TextSource,
  options: OpenMetricsOptions,
  deps: OpenMetricsDependencies,
  samplesMax = heldSamplesMax,
): BlockMeta[] {
  deps.disk.makeDirectory(options.outputDirectory)
  const blocks = new BackfillBlocks(options, deps)
  const { blockMs } = blocks

  // The first pass counts the samples by the start of their block. It keeps them in `allSeries`, which becomes null if
  // they are too many
  const samplesByBlockStart = new Map<number, number>()
  let allSeries: HeldSeries | null = new HeldSeries(options.labels)
  let samples = 0
  let oldestMs = Infinity
  for (const sample of readSamples(input)) {
    oldestMs = Math.min(oldestMs, sample.timeMs)
    const blockStartMs = Math.floor(sample.timeMs / blockMs) * blockMs
    samplesByBlockStart.set(blockStartMs, (samplesByBlockStart.get(blockStartMs) ?? 0) + 1)

    samples++
    if (samples > samplesMax) allSeries = null
    allSeries?.add(sample)
    if (samples % samplesPerReport === 0) deps.onRead(samples, allSeries?.series.length ?? null)
  }

  if (samples > 0) deps.onOldest?.(oldestMs)
  if (allSeries !== null) blocks.write(allSeries.series)
  else {
    for (const { from, until } of planPasses(samplesByBlockStart, samplesMax)) {
      const part = new HeldSeries(options.labels)
      deps.onPass(from)
      for (const sample of readSamples(input)) if (sample.timeMs >= from && sample.timeMs < until) part.add(sample)
      blocks.write(part.series)
    }
  }
  return blocks.written
}

type TimedSample = SampleEntry & Readonly<{ timeMs: number }>

function* readSamples(input: TextSource): Generator<TimedSample> {
  try {
    for (const entry of readTextPieces(input, pieceBytes)) {
      if (entry.kind !== 'sample') continue
      if (entry.timeMs === null) throw new PromhiveError('BAD_REQUEST', 'expected timestamp for series got none')
      const isInRange = Math.abs(entry.timeMs) < chunkTimeMax
      if (!isInRange) throw new PromhiveError('BAD_REQUEST', `timestamp ${entry.timeMs / 1000} is out of range`)
      yield entry as TimedSample
    }
  } catch (thrown) {
    const reason = messageOf(thrown)
    // The prefixes are those of promtool's messages
    const isParseError = thrown instanceof PromhiveError && thrown.code === 'SCRAPE'
    const message = isParseError ? `next: ${reason}` : reason
    throw new PromhiveError('BAD_REQUEST', `getting min and max timestamp: ${message}`, {}, thrown)
  }
}

/**
 * Divides the time into parts, each of which is read in one pass. A part has at most `samplesMax` samples, or a single
 * block. `until` is exclusive.
 */
function planPasses(
  samplesByBlockStart: ReadonlyMap<number, number>,
  samplesMax: number,
): { from: number; until: number }[] {
  const parts: { from: number; until: number }[] = []
  let samplesInPart = 0
  const starts = [...samplesByBlockStart.keys()].sort((a, b) => a - b)
  for (const [i, blockStartMs] of starts.entries()) {
    const until = starts[i + 1] ?? Infinity
    samplesInPart += samplesByBlockStart.get(blockStartMs)!
    if (parts.length > 0 && samplesInPart <= samplesMax) parts.at(-1)!.until = until
    else {
      parts.push({ from: blockStartMs, until })
      samplesInPart = samplesByBlockStart.get(blockStartMs)!
    }
  }
  return parts
}

/** Collects samples in memory, by series. */
class HeldSeries {
  readonly series: BackfillSeries[] = []
  readonly #extraLabels: OpenMetricsOptions['labels']
  readonly #byLabels = new Map<string, BackfillSeries>()
  /** By the series' key in the text. Different keys may give the same labels, as when an extra label overrides one. */
  readonly #byTextKey = new Map<string, BackfillSeries>()

  constructor(extraLabels: OpenMetricsOptions['labels']) {
    this.#extraLabels = extraLabels
  }

  add({ key, labels, timeMs, value }: TimedSample): void {
    let series = this.#byTextKey.get(key)
    if (series === undefined) {
      series = this.#getOrAddSeries(labelsFrom([...labelPairs(labels), ...this.#extraLabels]))
      this.#byTextKey.set(key, series)
    }
    series.columns.push(timeMs, value)
  }

  #getOrAddSeries(labels: Labels): BackfillSeries {
    const key = labelsKey(labels)
    let series = this.#byLabels.get(key)
    if (series === undefined) {
      series = { labels, columns: new SampleColumns(initialSeriesCapacity) }
      this.#byLabels.set(key, series)
      this.series.push(series)
    }
    return series
  }
}
