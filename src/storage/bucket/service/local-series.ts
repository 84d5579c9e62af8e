// The history thread's view of this server's storage, for steps whose windows have samples both there and in the
// bucket. It requests local samples for a few series at a time, with the operations that serve the series API and
// remote read.
import type { TimeRange } from '../block-choice.ts'
import type { LocalSeries } from '../selection.ts'
import { labelsKey, labelValue, type Labels } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { unpackLabels } from '../../../core/model/packed-labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { mergeInto } from '../../tsdb/query/merged-source.ts'
import type { SeriesColumns } from '../../shards/shared/operations.ts'
import type { LocalStorage } from './protocol.ts'
import type { ReadScope } from '../query-access.ts'

/** The samples that one request should return. */
const batchSamples = 500_000
/** Memory for a sample in a batch, of which several copies exist at a time, and for a series in the list. */
const sampleBytes = 16 * 4
const seriesBytes = 600
/** The scrape interval that is assumed until the first samples have arrived. */
const intervalMsAssumed = 5_000
/** A matcher with a longer value is left out, which only makes the request return more series. */
const patternLengthMax = 256 << 10

export async function localLabels(
  storage: LocalStorage,
  matchers: readonly (readonly Matcher[])[],
  range: TimeRange,
): Promise<Labels[]> {
  const { startMs, endMs } = range
  return (await storage.series({ matchers, startMs, endMs })).flatMap(unpackLabels)
}

/** Lists the local series of a selector; their samples are fetched later. `localFromMs` is the oldest local sample. */
export async function localSeries(
  storage: LocalStorage,
  { matchers, startMs, endMs }: TimeRange & Readonly<{ matchers: readonly Matcher[] }>,
  { ownUntilMs, localFromMs = ownUntilMs }: ReadScope,
): Promise<LocalSeries> {
  const labels = await localLabels(storage, [matchers], { startMs, endMs })
  let samplesPerSeries = (endMs - Math.max(startMs, localFromMs)) / intervalMsAssumed
  const columns = new SampleColumns()
  const more = new SampleColumns()
  return {
    labels,
    get batchLength() {
      return Math.ceil(batchSamples / Math.max(1, samplesPerSeries))
    },
    async samples(wanted) {
      const found = await storage.samples({ matchers: [...matchers, ...matchersOf(wanted)], startMs, endMs })
      // The estimate is at most halved for each batch, because the next series may have more samples than these
      samplesPerSeries = Math.max(
        samplesPerSeries / 2,
        found.reduce((sum, { times }) => sum + times.length, 0) / wanted.length,
      )
      const byLabels = Map.groupBy(found, (series) => labelsKey(series.labels))
      // A series may be in the response several times, so its parts are merged
      return wanted.map((one) => () => {
        const [first, ...others] = byLabels.get(labelsKey(one)) ?? []
        if (first === undefined) return null
        copyInto(columns, first)
        for (const other of others) mergeInto(columns, copyInto(more, other))
        return columns
      })
    },
  }
}

/** About the memory that local series take while they are read. */
export function localBytes({ labels, batchLength }: LocalSeries): number {
  return labels.length * seriesBytes + Math.min(1, labels.length / batchLength) * batchSamples * sampleBytes
}

/**
 * Matchers for the label values that these series have. As the series are neighbours in the order of labels, few others
 * match.
 */
export function matchersOf(series: readonly Labels[]): Matcher[] {
  // Labels are a flat list: name, value, name, value, …
  const names = new Set(series.flatMap((labels) => labels.filter((_, i) => i % 2 === 0)))
  return Array.from(names, (name): Matcher => {
    const values = [...new Set(series.map((labels) => labelValue(labels, name)))]
    if (values.length === 1) return { name, kind: '=', value: values[0]! }
    return { name, kind: '=~', value: values.map((value) => value.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('|') }
  }).filter(({ value }) => value.length <= patternLengthMax)
}

function copyInto(columns: SampleColumns, { times, values, histograms, startTimes }: SeriesColumns): SampleColumns {
  columns.clear()
  columns.reserve(times.length)
  columns.length = times.length
  columns.times.set(times)
  // Copied as bits, so that staleness markers survive
  columns.bits.set(new Uint32Array(values.buffer, values.byteOffset, values.length * 2))
  columns.histograms = histograms === null ? null : histograms.slice(0, times.length)
  if (startTimes !== undefined) (columns.startTimes = new Float64Array(columns.times.length)).set(startTimes)
  return columns
}
