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
const heldMax = 32 << 20

/**
 * Reads an OpenMetrics text, and writes a block for each aligned range with samples. If the text has more than
 * `samplesMax` samples, it is read several times, each time for some of the blocks. Throws PromhiveError with the
 * message that promtool prints.
 */
export function backfillOpenMetrics(
  input: TextSource,
  options: OpenMetricsOptions,
  deps: OpenMetricsDependencies,
  samplesMax = heldMax,
): BlockMeta[] {
  deps.disk.makeDirectory(options.outputDirectory)
  const blocks = new BackfillBlocks(options, deps)
  const { blockMs } = blocks

  // The first pass counts the samples by the start of their block. It keeps them in `all`, which becomes null if they
  // are too many
  const counts = new Map<number, number>()
  let all: HeldSeries | null = new HeldSeries(options.labels)
  let samples = 0
  let oldestMs = Infinity
  for (const sample of samplesOf(input)) {
    oldestMs = Math.min(oldestMs, sample.timeMs)
    const start = Math.floor(sample.timeMs / blockMs) * blockMs
    counts.set(start, (counts.get(start) ?? 0) + 1)
    if (++samples > samplesMax) all = null
    all?.add(sample)
    if ((samples & 0xffff) === 0) deps.onRead(samples, all?.series.length ?? null)
  }

  if (samples > 0) deps.onOldest?.(oldestMs)
  if (all !== null) blocks.write(all.series)
  else {
    for (const { from, until } of partsOf(counts, samplesMax)) {
      const part = new HeldSeries(options.labels)
      deps.onPass(from)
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

class HeldSeries {
  readonly series: BackfillSeries[] = []
  readonly #extra: OpenMetricsOptions['labels']
  readonly #byLabels = new Map<string, BackfillSeries>()
  /** By the series' key in the text. Different keys may give the same labels, as when `#extra` overrides a label. */
  readonly #byExposed = new Map<string, BackfillSeries>()

  constructor(extra: OpenMetricsOptions['labels']) {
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
