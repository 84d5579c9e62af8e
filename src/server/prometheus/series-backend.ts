// Answers requests for series, labels and exemplars: sorts and limits what the sources return.
//
// A `Read` accompanies each request to a source, and collects warnings about data that is unavailable. A request's
// signal may carry its reservation from the memory for queries.
import type { PartialResponse } from '../../../protocols/http/prometheus-responses.ts'
import { federationPartSteps } from '../../../protocols/exposition/federation.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { inSlices, type SliceClock } from '../../core/base/slices.ts'
import { sortSteps, type Steps } from '../../core/base/steps.ts'
import { compareLabels, compareText } from '../../core/model/labels.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { JsonBytes } from '../../core/model/json-bytes.ts'
import {
  type Found,
  type QueryBackend,
  type Scoped,
  type SeriesExemplars,
} from '../../web/api/prometheus/query-routes.ts'
import { type LatestSamples, type SeriesBackend, type SeriesQuery } from '../../web/api/prometheus/series-routes.ts'
import { writeLabelSets } from '../../storage/shards/shared/label-sets-json.ts'
import type { LatestResponse } from '../../storage/shards/shared/operations.ts'
import { reservationOf } from '../../core/base/query-memory/reservation.ts'
import { Read, type Queryable } from '../../storage/query/queryable.ts'
import { withScope } from '../../storage/query/scoped-queryable.ts'

const pageBytes = 16 << 10
const itemsPerStep = 1_024

export function seriesBackend(queryable: Queryable, clock: SliceClock): Omit<SeriesBackend, 'reserving'> {
  const scopedSource = ({ scope }: Scoped): Queryable => withScope(queryable, scope)
  // The values of the label `name` or, for null, the names of all labels
  const labelTexts = (name: string | null, query: SeriesQuery, signal: Cancellation): Promise<Found<string>> =>
    readWithWarnings(query, signal, async (read) => {
      const unsorted = await scopedSource(query).labelTexts(name, query, read)
      return inSlices(sortedUnique(unsorted, compareText), clock)
    })

  return {
    labelNames: (query, signal) => labelTexts(null, query, signal),
    labelValues: (name, query, signal) => labelTexts(name, query, signal),
    // Lists series, label names or label values, already encoded as JSON
    async listed(query, signal) {
      const { kind, limit } = query
      // Fast path: the source may be able to make the whole response itself
      const direct = await scopedSource(query).direct()?.list(query, new Read(signal))
      if (direct) return direct

      const reservation = reservationOf(signal)
      // The response's JSON grows page by page, and each page is reserved from the memory for queries
      const json = new JsonBytes(() => {
        reservation?.reserve(pageBytes)
        return new Uint8Array(pageBytes)
      })
      const toResponse = ({ values, warnings, infos = [] }: Found<unknown>) => ({
        data: json.parts(),
        truncated: limit > 0 && values.length > limit,
        warnings,
        infos,
      })

      if (kind === 'series') {
        const labelSets = await readWithWarnings(query, signal, async (read) => {
          const unsorted = await scopedSource(query).series(query, read)
          return inSlices(sortedUnique(unsorted, compareLabels), clock)
        })
        await inSlices(writeLabelSets(labelSets.values, limit, json), clock)
        return toResponse(labelSets)
      }

      const list = await labelTexts(kind === 'labelNames' ? null : query.name, query, signal)
      json.strings(limit > 0 ? list.values.slice(0, limit) : list.values)
      return toResponse(list)
    },
    async latest(query, signal) {
      const found = await readWithWarnings({ partialResponse: false }, signal, (read) =>
        scopedSource(query).latest(query, read),
      )
      return mergeLatest(found.values)
    },
    federate: (query, signal) =>
      readWithWarnings(strictByDefault(query), signal, async (read) => {
        const source = scopedSource(query)
        // Null if the source cannot write the response itself. It is then built here from the latest samples
        const parts = await source.federate(query, read)
        if (parts !== null) return parts

        const samples = mergeLatest(await source.latest(query, read))
        const reserve = (bytes: number): void => reservationOf(signal)?.reserve(bytes)
        return [await inSlices(federationPartSteps(samples, query.format, reserve), clock)]
      }),
    async samples(query, signal) {
      const { values } = await readWithWarnings(strictByDefault(query), signal, (read) =>
        scopedSource(query).samples(query, read),
      )
      return values.flat().sort((a, b) => compareLabels(a.labels, b.labels))
    },
    async chunks(query, signal) {
      const { values } = await readWithWarnings(strictByDefault(query), signal, (read) =>
        scopedSource(query).chunks(query, read),
      )
      return values.flat()
    },
  }
}

/**
 * Returns the available data with warnings about missing data, or throws if the caller does not accept a partial
 * response.
 */
async function readWithWarnings<T>(
  query: Pick<SeriesQuery, 'partialResponse'>,
  signal: Cancellation,
  work: (read: Read) => Promise<readonly T[]>,
): Promise<Found<T>> {
  const read = new Read(signal)
  const values = await work(read)
  read.check(query)
  return { values, warnings: read.warnings, infos: read.infos }
}

export async function selectExemplars(
  queryable: Queryable,
  query: Parameters<QueryBackend['exemplars']>[0],
  signal: AbortSignal,
): Promise<Found<SeriesExemplars>> {
  const { selectors: matchers, startMs, endMs } = query
  return readWithWarnings(query, signal, async (read) => {
    const responses = await withScope(queryable, query.scope).exemplars({ matchers, startMs, endMs, limit: 0 }, read)
    return responses.flat().sort((a, b) => compareLabels(a.seriesLabels, b.seriesLabels))
  })
}

/** Sorts, and removes duplicates. */
function* sortedUnique<T>(list: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  const sorted = [...list]
  yield* sortSteps(sorted, compare)
  const unique: T[] = []
  for (let i = 0; i < sorted.length; i++) {
    if (i === 0 || compare(sorted[i - 1]!, sorted[i]!) !== 0) unique.push(sorted[i]!)
    // Lets other work run now and then
    if ((i + 1) % itemsPerStep === 0) yield
  }
  return unique
}

/** Concatenates the responses. `histograms` is null if there are none, and otherwise has null for each float. */
function mergeLatest(responses: readonly LatestResponse[]): LatestSamples {
  if (responses.length === 1) return responses[0]!
  const histograms = responses.flatMap(
    (response) => response.histograms ?? new Array<Histogram | null>(response.labels.length).fill(null),
  )
  return {
    labels: responses.flatMap((response) => response.labels),
    times: Float64Array.from(responses.flatMap((response) => [...response.times])),
    values: Float64Array.from(responses.flatMap((response) => [...response.values])),
    histograms: histograms.some((histogram) => histogram !== null) ? histograms : null,
  }
}

/** For responses that cannot carry a warning: they are incomplete only if the caller has asked for that. */
function strictByDefault({ partialResponse = false }: Readonly<{ partialResponse?: PartialResponse }>) {
  return { partialResponse }
}
