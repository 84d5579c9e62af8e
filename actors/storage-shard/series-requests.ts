// The handlers of a storage worker that read labels, samples and exemplars without PromQL.
//
// In a request's context, `shards` is a mask with a 1 for each shard to read; null means all. `hinted` holds records
// that writers have sent directly while the log is unavailable, in temporary heads that reads must include. `queried`
// remembers which metrics are read, for the cardinality page: `queried.listed` and `queried.exported` note a read.
import type { Handlers, RequestContext, WorkerState } from '../../src/storage/shards/worker/state.ts'
import { compareLabels, compareText, type Labels, sortedUnion } from '../../src/core/model/labels.ts'
import { packLabels } from '../../src/core/model/packed-labels.ts'
import { compileMatchers, type CompiledMatcher } from '../../src/core/model/matching.ts'
import { readRuns } from '../../src/core/model/runs/sample-runs.ts'
import { SampleColumns, type SeriesSource } from '../../src/core/model/samples.ts'
import { isStaleAt, staleNaN } from '../../src/core/model/staleness.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { labelNames, labelValues, seriesInRange, writeSeriesJson } from '../../src/storage/tsdb/head/metadata.ts'
import { selectSeries } from '../../src/storage/tsdb/head/select.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import { writeLabelSets } from '../../src/storage/shards/shared/label-sets-json.ts'
import { exemplarsPacking, packedIfAllowed, samplesPacking } from '../../src/storage/shards/shared/packed-reads.ts'
import { packSamples } from '../../src/storage/shards/shared/packed-samples.ts'
import { seriesOfRuns } from '../../src/storage/shards/shared/series-runs.ts'
import { chunksOf } from '../../src/storage/shards/worker/chunks.ts'
import { federationOf, latestOf } from '../../src/storage/shards/worker/latest.ts'
import { storedSeries } from '../../src/storage/shards/worker/readable-series.ts'
import { WrittenResponse } from '../../src/storage/shards/worker/written-response.ts'
import type {
  Holds,
  ListResponse,
  RangeRequest,
  SamplesRequest,
  SelectRequest,
  SeriesColumns,
  SeriesWithExemplars,
} from '../../src/storage/shards/shared/operations.ts'
import type { LastSamples } from '../../src/alerting/rules/querying.ts'
import type { MemoryAccount } from '../../src/core/base/query-memory/account.ts'
import { copiedBytes } from '../../src/core/base/query-memory/estimate.ts'
import { peakReserver } from '../../src/core/base/query-memory/peak.ts'
import { sharedPageBytes } from '../../src/core/base/memory/shared-pages.ts'
import { SeriesList } from '../../src/storage/shards/worker/series-list.ts'
import { affecting, refuseLosses } from '../../src/storage/shards/shared/losses.ts'

export type SeriesOperation =
  | 'labelNames'
  | 'labelValues'
  | 'series'
  | 'listed'
  | 'latest'
  | 'federate'
  | 'lastFloats'
  | 'samples'
  | 'packedSamples'
  | 'chunks'
  | 'exemplars'

/** Memory of a label value in the set and list that are made of it, in this thread and in the main thread. */
const labelValueBytes = 150
/** Estimated memory of a series in a response without its labels and samples, and of a sample's time and value. */
const seriesOverheadBytes = 400
const sampleBytes = 16
const runBytes = 32
/** Cancellation is checked for every 256th series. */
const cancelCheckMask = 255

export function seriesRequests(state: WorkerState): Handlers<SeriesOperation> {
  const { head, blocks, hinted, pages, queried } = state
  const seriesSource = ({ shards }: RequestContext): SeriesSource => storedSeries(state, { shards })
  const compileSelectors = ({ matchers }: SelectRequest): CompiledMatcher[][] => matchers.map(compileMatchers)

  const findLabelNames = (request: SelectRequest): readonly string[] => {
    const { startMs, endMs } = request
    const selectors = compileSelectors(request)
    let found = blocks.labelNames(selectors, startMs, endMs)
    for (const currentHead of [head, ...hinted.heads()])
      found = sortedUnion(found, [...labelNames(currentHead, selectors, startMs, endMs)].sort(compareText))
    return found
  }

  const findLabelValues = (request: SelectRequest & { name: string }, memory: MemoryAccount): readonly string[] => {
    const { name, startMs, endMs } = request
    const selectors = compileSelectors(request)
    // Reserves memory for the highest count of values that it has been given so far
    const reserveValues = peakReserver((count) => memory.reserve(count * labelValueBytes))
    let found = blocks.labelValues(name, selectors, startMs, endMs, reserveValues)
    for (const currentHead of [head, ...hinted.heads()]) {
      found = sortedUnion(
        found,
        labelValues(currentHead, name, selectors, startMs, endMs, reserveValues).sort(compareText),
      )
      reserveValues(found.length)
    }
    return found
  }

  const findSeries = (request: SelectRequest, memory: MemoryAccount): Labels[] => {
    const { startMs, endMs } = request
    const list = new SeriesList(memory, request.limit, request.isCheck)
    for (const currentHead of [head, ...hinted.heads()]) {
      const found = seriesInRange(currentHead, compileSelectors(request), startMs, endMs)
      list.add({ length: found.length, labels: (i) => currentHead.labels(found[i]!) })
    }
    blocks.selectEach(compileSelectors(request), startMs, endMs, (set) => list.add(set))
    return list.sorted()
  }
  return {
    // The caller removes duplicates from the responses of several nodes, so these need not be limited to some shards
    labelNames(request) {
      queried.listed(request)
      return { body: truncateAfterLimit(findLabelNames(request), request.limit) }
    },
    labelValues(request, { memory }) {
      queried.listed(request)
      return { body: truncateAfterLimit(findLabelValues(request, memory), request.limit) }
    },
    series(request, { memory }) {
      queried.listed(request)
      return { body: packLabels(truncateAfterLimit(findSeries(request, memory), request.limit)) }
    },
    // Any of the three lists above as finished JSON, for a worker that has all shards
    listed: (request, { memory }) => {
      const { kind, limit } = request
      queried.listed(request)
      // Throws if a loss overlaps the time range, because the list might be incomplete
      refuseLosses(affecting(state.manifests.losses, [request]))

      // The JSON is written into pages of memory that the main thread shares
      const response = new WrittenResponse(pages, () => memory.reserve(sharedPageBytes))
      const { out } = response
      let truncated: boolean
      try {
        if (kind !== 'series') {
          const list = kind === 'labelNames' ? findLabelNames(request) : findLabelValues(request, memory)
          truncated = limit > 0 && list.length > limit
          out.strings(truncated ? list.slice(0, limit) : list)
        } else if (blocks.overlap(request.startMs, request.endMs)) {
          truncated = finishSteps(writeLabelSets(findSeries(request, memory), limit, out))
        } else {
          truncated = writeSeriesJson(head, compileSelectors(request), request, out)
        }
      } catch (thrown) {
        response.drop()
        throw thrown
      }

      const { data, transfer } = response.finish()
      const mayBeReused = kind !== 'series' && request.matchers.length === 0
      const holds = mayBeReused ? reusableRanges(state, request) : null
      return { body: { data, truncated, warnings: [], infos: [], holds } satisfies ListResponse, transfer }
    },
    latest(request, context) {
      // The selected metrics count as used, unless the server is only checking its own rules
      if (request.isCheck !== true) for (const matchers of request.matchers) queried.exported(matchers)
      return latestOf(state, request, context)
    },
    federate(request, context) {
      for (const matchers of request.matchers) queried.exported(matchers)
      return federationOf(state, request, context)
    },
    lastFloats: (request, context) => ({ body: lastFloats(seriesSource(context), request) }),
    samples(request, context) {
      if (request.isInternal !== true) queried.exported(request.matchers)
      const read = request.asRuns === true ? readAllRuns : readSamples
      return packedIfAllowed(request, read(seriesSource(context), request, context), samplesPacking)
    },
    packedSamples(request, context) {
      if (request.isInternal !== true) queried.exported(request.matchers)
      const parts = packSamples(readSamples(seriesSource(context), request, context))
      return { body: parts, transfer: parts.map(({ buffer }) => buffer as ArrayBuffer) }
    },
    chunks(request, context) {
      queried.exported(request.matchers)
      return chunksOf(state, request, context)
    },
    exemplars(request, { shards }) {
      queried.listed(request)
      return packedIfAllowed(request, readExemplars(state, request, shards), exemplarsPacking)
    },
  }
}

/** Keeps one element more than the limit, so that the caller can tell that the list is truncated. */
function truncateAfterLimit<T>(list: readonly T[], limit: number): readonly T[] {
  return limit > 0 && list.length > limit + 1 ? list.slice(0, limit + 1) : list
}

/**
 * The time ranges for which the main thread may reuse a label response without selectors. The response is the same for
 * all ranges that overlap the head and the same blocks. Null if the request's range does not overlap the head.
 */
function reusableRanges({ setup, head, blocks }: WorkerState, { startMs, endMs }: SelectRequest): Holds | null {
  const isOutsideHead = head.minTime > endMs || head.maxTime < startMs
  if (isOutsideHead || startMs > endMs) return null

  // The response is valid while the stamp, which counts changes of labels, stays the same, and for ranges with
  // startAfter < start ≤ startUntil and endFrom ≤ end < endBefore. Each block narrows these bounds.
  const stamp = Atomics.load(new Int32Array(setup.labelStamps), setup.worker)
  let startAfter = -Infinity
  let startUntil = head.maxTime
  let endFrom = head.minTime
  let endBefore = Infinity
  for (const { minTime, maxTime } of blocks.parts()) {
    if (maxTime < startMs) startAfter = Math.max(startAfter, maxTime)
    else startUntil = Math.min(startUntil, maxTime)
    if (minTime <= endMs) endFrom = Math.max(endFrom, minTime)
    else endBefore = Math.min(endBefore, minTime)
  }
  return { stamp, startAfter, startUntil, endFrom, endBefore }
}

/** The newest float of every series in the range, even if it is a staleness marker. */
function lastFloats(source: SeriesSource, { matchers, startMs, endMs }: RangeRequest): LastSamples {
  const set = source.select({ matchers, startMs, endMs })
  const labels: Labels[] = []
  const times: number[] = []
  const values: number[] = []
  const columns = new SampleColumns()
  for (let i = 0; i < set.length; i++) {
    set.read(i, columns)
    // Skip the histograms at the end
    let last = columns.length - 1
    while (last >= 0 && columns.histograms !== null && columns.histograms[last] !== null) last--
    if (last < 0) continue
    labels.push(set.labels(i))
    times.push(columns.times[last]!)
    values.push(isStaleAt(columns.bits, last) ? staleNaN : columns.values[last]!)
  }
  return { labels, times: Float64Array.from(times), values: Float64Array.from(values) }
}

function readSamples(
  source: SeriesSource,
  { matchers, startMs, endMs, samplesMax }: SamplesRequest,
  context: RequestContext,
): SeriesColumns[] {
  const set = source.select({ matchers, startMs, endMs, reserve: (bytes) => context.memory.reserve(bytes) })
  const out: SeriesColumns[] = []
  const columns = new SampleColumns()
  let total = 0
  for (let i = 0; i < set.length; i++) {
    if ((i & cancelCheckMask) === 0 && context.cancelled())
      throw new PromhiveError('QUERY_CANCELED', 'query was canceled in remote read')
    set.read(i, columns)
    if (columns.length === 0) continue
    total += columns.length
    if (total > samplesMax) throw new PromhiveError('TOO_LARGE', `exceeded sample limit (${samplesMax})`)

    const labels = set.labels(i)
    const seriesBytes =
      copiedBytes(labels) + seriesOverheadBytes + columns.length * sampleBytes + copiedBytes(columns.histograms)
    // Reserves the size twice, because the main thread gets a copy
    context.memory.reserve(2 * seriesBytes)
    out.push({
      labels,
      times: columns.times.slice(0, columns.length),
      // `slice` copies bit for bit, which preserves staleness markers
      values: columns.values.slice(0, columns.length),
      histograms: columns.histograms,
      ...(columns.startTimes !== null && { startTimes: columns.startTimes.slice(0, columns.length) }),
    })
  }
  return out.sort((a, b) => compareLabels(a.labels, b.labels))
}

function readAllRuns(
  source: SeriesSource,
  { matchers, startMs, endMs, samplesMax }: SamplesRequest,
  context: RequestContext,
): SeriesColumns[] {
  const set = source.select({ matchers, startMs, endMs, reserve: (bytes) => context.memory.reserve(bytes) })
  const out: SeriesColumns[] = []
  const scratch = new SampleColumns()
  let total = 0
  for (let i = 0; i < set.length; i++) {
    if (context.cancelled()) throw new PromhiveError('QUERY_CANCELED', 'query was canceled')
    const runs = readRuns(set, i, scratch)
    const { length } = runs.counts
    if (length === 0) continue
    total += length
    if (total > samplesMax) throw new PromhiveError('TOO_LARGE', `exceeded sample limit (${samplesMax})`)

    const labels = set.labels(i)
    // Reserves the size twice, because the main thread gets a copy
    context.memory.reserve(2 * (copiedBytes(labels) + seriesOverheadBytes + length * runBytes))
    out.push(seriesOfRuns(labels, runs))
  }
  return out
}

function readExemplars(
  { head, exemplars: ring }: WorkerState,
  { matchers, startMs, endMs }: SelectRequest,
  shards: Uint8Array | null,
): SeriesWithExemplars[] {
  const selectedSeries = new Set<number>()
  for (const selector of matchers)
    for (const series of selectSeries(head, compileMatchers(selector), shards)) selectedSeries.add(series)

  const results = Array.from(ring.select(selectedSeries, startMs, endMs), ([series, list]) => ({
    seriesLabels: head.labels(series),
    exemplars: list,
  }))
  return results.sort((a, b) => compareLabels(a.seriesLabels, b.seriesLabels))
}
