// Answers requests for series, labels and exemplars: sorts and limits what the sources return.
import { federationPartSteps } from '../../../protocols/exposition/federation.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { takeSlices, type SliceClock } from '../../core/base/slices.ts'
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

export function seriesBackend(queryable: Queryable, clock: SliceClock): Omit<SeriesBackend, 'reserving'> {
  const inSlices = async <T>(steps: Steps<T>): Promise<T> => (await takeSlices(steps, clock))!.value
  const sourceOf = ({ scope }: Scoped): Queryable => withScope(queryable, scope)
  // The values of the label `name` or, for null, the names of all labels
  const texts = (name: string | null, query: SeriesQuery, signal: Cancellation): Promise<Found<string>> =>
    found(query, signal, async (read) =>
      inSlices(distinct(await sourceOf(query).labelTexts(name, query, read), compareText)),
    )
  /** For responses that cannot carry warnings: throws if data is missing. */
  const whole = async <T>(signal: Cancellation, work: (read: Read) => Promise<T[]>): Promise<readonly T[]> =>
    (await found({ partialResponse: false }, signal, work)).values
  return {
    labelNames: (query, signal) => texts(null, query, signal),
    labelValues: (name, query, signal) => texts(name, query, signal),
    async listed(query, signal) {
      const { kind, limit } = query
      // Fast path: the source may be able to make the whole response itself
      const direct = await sourceOf(query).direct()?.list(query, new Read(signal))
      if (direct) return direct
      const reservation = reservationOf(signal)
      // The response's JSON grows page by page, and each page is reserved from the memory for queries
      const out = new JsonBytes(() => {
        reservation?.reserve(pageBytes)
        return new Uint8Array(pageBytes)
      })
      const response = ({ values, warnings, infos = [] }: Found<unknown>) => ({
        data: out.parts(),
        truncated: limit > 0 && values.length > limit,
        warnings,
        infos,
      })
      if (kind === 'series') {
        const sets = await found(query, signal, async (read) =>
          inSlices(distinct(await sourceOf(query).series(query, read), compareLabels)),
        )
        await inSlices(writeLabelSets(sets.values, limit, out))
        return response(sets)
      }
      const list = await texts(kind === 'labelNames' ? null : query.name, query, signal)
      out.strings(limit > 0 ? list.values.slice(0, limit) : list.values)
      return response(list)
    },
    async latest(query, signal) {
      return { ...mergeLatest(await whole(signal, (read) => sourceOf(query).latest(query, read))), warnings: [] }
    },
    federate: (query, signal) =>
      found({ partialResponse: false }, signal, async (read) => {
        const source = sourceOf(query)
        // Null if the source cannot write the response itself. It is then built here from the latest samples
        const parts = await source.federate(query, read)
        if (parts !== null) return parts

        const samples = mergeLatest(await source.latest(query, read))
        const reserve = (bytes: number): void => reservationOf(signal)?.reserve(bytes)
        return [await inSlices(federationPartSteps(samples, query.format, reserve))]
      }),
    async samples(query, signal) {
      const responses = await whole(signal, (read) => sourceOf(query).samples(query, read))
      return responses.flat().sort((a, b) => compareLabels(a.labels, b.labels))
    },
    async chunks(query, signal) {
      return (await whole(signal, (read) => sourceOf(query).chunks(query, read))).flat()
    },
  }
}

const pageBytes = 16 << 10

/**
 * Returns the available data with warnings about missing data, or throws if the caller does not accept a partial
 * response.
 */
async function found<T>(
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
  return found(query, signal, async (read) => {
    const responses = await withScope(queryable, query.scope).exemplars({ matchers, startMs, endMs, limit: 0 }, read)
    return responses.flat().sort((a, b) => compareLabels(a.seriesLabels, b.seriesLabels))
  })
}

/** Sorts, and removes duplicates. */
function* distinct<T>(list: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  const sorted = [...list]
  yield* sortSteps(sorted, compare)
  const kept: T[] = []
  for (let i = 0; i < sorted.length; i++) {
    if (i === 0 || compare(sorted[i - 1]!, sorted[i]!) !== 0) kept.push(sorted[i]!)
    // Lets other work run now and then
    if (i % 1_024 === 1_023) yield
  }
  return kept
}

/** Concatenates the responses. `histograms` is null if there are none, and otherwise has null for each float. */
function mergeLatest(responses: readonly LatestResponse[]): Omit<LatestSamples, 'warnings'> {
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
