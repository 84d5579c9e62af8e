// Serves remote read in the history thread: the samples of this server's series, from the bucket and the storage. They
// are joined as for a range selector, so each time has one sample, and a partner's blocks fill the gaps.
//
// Where the raw samples have expired, downsampled points take their place. A response cannot mark them, and the client
// evaluates them as samples. So the hints in the client's request choose the aggregate, and the read fails if they show
// that the client's function cannot work on points.
//
// "The storage" is the local data, and a partner is the other server of an HA pair.
import type { UseHints } from '../../../../protocols/remote/read.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { MemoryAccount } from '../../../core/base/query-memory/account.ts'
import { copiedBytes } from '../../../core/base/query-memory/estimate.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { runsOfSamples, type Runs } from '../../../core/model/runs/sample-runs.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { SeriesChunks, SeriesColumns } from '../../shards/shared/operations.ts'
import { seriesOfRuns } from '../../shards/shared/series-runs.ts'
import { encodeChunks } from '../../tsdb/chunks/encode.ts'
import type { HistorySelector, Reading } from '../query-access.ts'
import { SeriesSamples } from '../series-samples.ts'
import { replicaOrder } from '../target-outages.ts'
import { dependsOnEachSample, noFunction, rawResolutionMs, sampleUseBy } from './leaf-selector.ts'
import { localBytes, localSeries } from './local-series.ts'
import type { CallRequest, LocalStorage, RawRequest, RawResponse } from './protocol.ts'

export type RawReadDependencies = Readonly<{
  reading: Reading
  storage: LocalStorage
  memory: MemoryAccount
  /** Lets other work of the thread run if it is time to. Throws if the read is canceled. */
  pause: () => Promise<void>
}>

/** Prometheus' default. Hints do not have the client's lookback. */
const lookbackMs = 300_000

/** Throws TOO_LARGE beyond `samplesMax`. */
export function readSamples(
  request: CallRequest<'samples'>,
  deps: RawReadDependencies,
): Promise<RawResponse<SeriesColumns>> {
  const { samplesMax, asRuns = false } = request
  let count = 0
  return readAndConvert(request, deps, (labels, columns) => {
    const series = asRuns ? seriesOfRuns(labels, rawRunsOf(columns)) : copyOf(labels, columns)
    count += series.times.length
    if (count > samplesMax) throw new PromhiveError('TOO_LARGE', `exceeded sample limit (${samplesMax})`)
    return series
  })
}

function copyOf(labels: Labels, { length, times, bits, histograms }: SampleColumns): SeriesColumns {
  return {
    labels,
    times: times.slice(0, length),
    // Copied as bits, two words for each value, which preserves staleness markers
    values: new Float64Array(bits.slice(0, length * 2).buffer),
    histograms: histograms?.slice(0, length) ?? null,
  }
}

/** Leaves out downsampled points, because a mean does not tell when the value has changed. */
function rawRunsOf(columns: SampleColumns): Runs {
  const { weights, length } = columns
  if (weights === null) return runsOfSamples(columns)
  const rawOf = (column: Float64Array): Float64Array => column.subarray(0, length).filter((_, i) => weights[i] === 1)
  const times = rawOf(columns.times)
  return runsOfSamples({ times, values: rawOf(columns.values), length: times.length })
}

/** Throws TOO_LARGE beyond `bytesMax`, unless that is 0. */
export function readChunks(
  request: CallRequest<'chunks'>,
  deps: RawReadDependencies,
): Promise<RawResponse<SeriesChunks>> {
  const { bytesMax } = request
  let bytes = 0
  return readAndConvert(request, deps, (labels, columns) => {
    // The protocol has no chunk encodings with start times
    columns.startTimes = null
    const chunks = encodeChunks(columns)
    for (const chunk of chunks) bytes += chunk.bytes.length
    if (bytesMax > 0 && bytes > bytesMax)
      throw new PromhiveError('TOO_LARGE', `the answer has more than ${bytesMax} bytes`, { bytesMax })
    return { labels, chunks }
  })
}

/** @param convert gets each series that has samples. The columns are reused for the next one. */
async function readAndConvert<T>(
  { matchers, startMs, endMs, hints }: RawRequest,
  { reading, storage, memory, pause }: RawReadDependencies,
  convert: (labels: Labels, columns: SampleColumns) => T,
): Promise<RawResponse<T>> {
  const rangeFunction = hints !== undefined && hints.rangeMs > 0 ? hints.func : noFunction
  // Prefers raw samples, but accepts any downsampled points. Without `lookedAt`, these are not resampled.
  const selector = {
    matchers,
    startMs,
    endMs,
    resolutionMaxMs: rawResolutionMs,
    resolutionLimitMs: Infinity,
    readsAround: false,
    lookedAt: null,
    ...sampleUseBy(rangeFunction),
  }
  const { sources } = reading
  const expect = (bytes: number): void => memory.expect(bytes)
  const readLocal = (localSelector: HistorySelector) => localSeries(storage, localSelector, reading.scope)

  const [selection, local] = await Promise.all([reading.select(selector, sources, expect), readLocal(selector)])
  const limitMs = coarsestUsableMs(hints)
  const tooCoarse = selection.parts
    .filter(({ block, series }) => series > 0 && block.resolutionMs > limitMs)
    .map((part) => ({ startMs: part.startMs, endMs: part.endMs }))
  if (tooCoarse.length > 0) return { series: [], missing: [], tooCoarse }

  memory.reserve(selection.sizeBytes + localBytes(local))
  // Finds out from `up` when each server of an HA pair failed to scrape a target
  const order = await replicaOrder(selection, selector, { reading, sources, local: readLocal, expect, pause })
  const series: T[] = []
  const columns = new SampleColumns()
  for await (const batch of selection.batches(new SeriesSamples(selector, order), local)) {
    for (let i = 0; i < batch.length; i++) {
      await pause()
      batch.read(i, columns)
      if (columns.length === 0) continue

      const converted = convert(batch.labels(i), columns)
      // Twice, because the main thread gets a copy
      memory.reserve(2 * copiedBytes(converted))
      series.push(converted)
    }
  }

  const missing = [...reading.unlisted(selector), ...reading.missing(selector, selection.parts)]
  return { series, missing, tooCoarse }
}

/** The coarsest resolution with which the client gets a meaningful result at each of its steps. */
function coarsestUsableMs(hints: UseHints | undefined): number {
  // An export evaluates nothing, and a list of series needs only labels
  if (hints === undefined || hints.func === 'series') return Infinity
  // An instant selector must find a point within its lookback
  if (hints.rangeMs === 0) return lookbackMs
  // A range without a function is returned as it is
  if (hints.func === noFunction) return Infinity
  if (dependsOnEachSample(hints.func)) return rawResolutionMs
  // A range must contain two points
  return hints.rangeMs / 2
}
