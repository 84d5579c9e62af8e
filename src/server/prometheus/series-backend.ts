// Answers requests for series, labels and exemplars: asks all storage workers, and merges their responses.
import { PromhiveError } from '../../base/errors.ts'
import type { Cancellation } from '../../base/cancel.ts'
import { compareLabels, compareText, labelsKey, type Labels } from '../../model/labels.ts'
import type { Histogram } from '../../model/histogram.ts'
import { JsonBytes } from '../../model/json-bytes.ts'
import { unpackLabels } from '../../model/packed-labels.ts'
import { minTimeMs } from '../../api/prometheus/parameters.ts'
import { type Found, type QueryBackend, type SeriesExemplars } from '../../api/prometheus/query-routes.ts'
import { type LatestSamples, type SeriesBackend } from '../../api/prometheus/series-routes.ts'
import { LabelLists } from '../../../actors/query/label-lists.ts'
import type { HistoryQueries } from '../../../actors/history/querying.ts'
import type { RemoteRead } from '../../../actors/remote-read/reader.ts'
import { writeLabelSets } from '../../../actors/storage-shard/shared/label-sets-json.ts'
import type { Storage } from '../storage/storage.ts'
import { Gaps } from '../../../actors/storage-shard/shared/gaps.ts'
import {
  operations,
  type LatestResponse,
  type Operation,
  type SelectRequest,
  type SeriesHolders,
} from '../../../actors/storage-shard/shared/operations.ts'
import { copiedBytes } from '../../base/query-memory/estimate.ts'
import { reservationOf } from '../../base/query-memory/reservation.ts'

/**
 * @param remote other servers that may have more series. Like Prometheus, this does not ask them for names and values of labels.
 * @param history older samples in a bucket.
 */
export function seriesBackend(
  { workers, holders }: Pick<Storage, 'workers' | 'holders'>,
  remote: () => Pick<RemoteRead, 'isOn' | 'read'> | undefined = () => undefined,
  history: () => HistoryQueries | null = () => null,
): Omit<SeriesBackend, 'reserving'> {
  const lists = new LabelLists(workers)
  // A request without a start is about present series, so blocks of many years are not opened for it
  const pastOf = ({ startMs }: Range): HistoryQueries | null => (startMs <= minTimeMs ? null : history())
  const texts = async (name: string | null, query: SelectRequest, signal?: Cancellation): Promise<Found<string>> => {
    const [own, past] = await Promise.all([
      name === null
        ? partly(holders, operations.labelNames, query, query, signal)
        : partly(holders, operations.labelValues, { ...query, name }, query, signal),
      pastOf(query)?.labelTexts(name, query, signal),
    ])
    const older = past === undefined ? [] : [past.texts.toSorted(compareText)]
    return { values: mergeTexts([...own.answers, ...older]), warnings: [...own.warnings, ...accepted(past?.lacks ?? [], query)] }
  }
  return {
    labelNames: (query, signal) => texts(null, query, signal),
    labelValues: (name, query, signal) => texts(name, query, signal),
    async listed(query, signal) {
      const { kind, limit } = query
      const others = kind === 'series' && remote()?.isOn === true ? remote()! : null
      const past = pastOf(query)
      if (workers.count === 1 && holders === workers && others === null && past === null) return lists.request(query, signal)
      const reservation = reservationOf(signal)
      const out = new JsonBytes(() => {
        reservation?.reserve(pageBytes)
        return new Uint8Array(pageBytes)
      })
      let count: number
      let warnings: readonly string[] = []
      if (kind === 'series') {
        const { matchers, startMs, endMs } = query
        const [own, theirs, older] = await Promise.all([
          partly(holders, operations.series, query, query, signal),
          others?.read(
            matchers.map((one) => ({ matchers: one, startMs, endMs, stepMs: 0 })),
            signal,
          ),
          past?.series(query, signal),
        ])
        warnings = [...own.warnings, ...(theirs?.warnings ?? []), ...accepted(older?.lacks ?? [], query)]
        const elsewhere = [...(theirs?.series ?? []).flat().map(({ labels }) => labels), ...(older?.series ?? [])]
        // For the label sets as arrays, and their keys
        for (const { strings, refs, ends } of own.answers) reservation?.reserve(copiedBytes(strings) + refs.length * 20 + ends.length * 120)
        const sets = distinct([...own.answers.flatMap(unpackLabels), ...elsewhere])
        count = sets.length
        writeLabelSets(sets, limit, out)
      } else {
        const found = await texts(kind === 'labelNames' ? null : query.name, query, signal)
        warnings = found.warnings
        count = found.values.length
        out.strings(limit > 0 ? found.values.slice(0, limit) : found.values)
      }
      return { data: out.parts(), truncated: limit > 0 && count > limit, warnings, infos: [] }
    },
    async latest(query, signal) {
      return { ...mergeLatest(await whole(holders, operations.latest, query, signal)), warnings: [] }
    },
    async samples(query, signal) {
      const responses = await whole(holders, operations.samples, query, signal)
      return responses.flat().sort((a, b) => compareLabels(a.labels, b.labels))
    },
    async chunks(query, signal) {
      return (await whole(holders, operations.chunks, query, signal)).flat()
    },
  }
}

const pageBytes = 16 << 10

type Range = Readonly<{ startMs: number; endMs: number }>

/**
 * Returns the available data, and warnings about missing data.
 * Throws instead of the warnings if the caller does not accept partial answers.
 */
async function partly<Q, A>(
  holders: SeriesHolders,
  operation: Operation<Q, A>,
  request: Q,
  query: Range & Readonly<{ partialResponse?: boolean }>,
  signal?: Cancellation,
): Promise<Readonly<{ answers: A[]; warnings: string[] }>> {
  const gaps = new Gaps({ startMs: query.startMs })
  const responses = await holders.requestAll(operation, request, signal, gaps)
  return { answers: responses, warnings: accepted(gaps.warnings(), query) }
}

/** Returns the warnings about missing data, or throws if the caller does not accept partial answers. */
function accepted(warnings: readonly string[], { partialResponse = true }: Range & Readonly<{ partialResponse?: boolean }>): string[] {
  if (!partialResponse && warnings.length > 0) throw new PromhiveError('UNAVAILABLE', warnings.join('; '))
  return [...warnings]
}

/** For responses without warnings: throws if data is missing. */
async function whole<Q extends Range, A>(
  holders: SeriesHolders,
  operation: Operation<Q, A>,
  request: Q,
  signal?: Cancellation,
): Promise<A[]> {
  return (await partly(holders, operation, request, { ...request, partialResponse: false }, signal)).answers
}

export async function selectExemplars(
  holders: SeriesHolders,
  query: Parameters<QueryBackend['exemplars']>[0],
  signal: AbortSignal,
): Promise<Found<SeriesExemplars>> {
  const { selectors: matchers, startMs, endMs } = query
  const { answers, warnings } = await partly(holders, operations.exemplars, { matchers, startMs, endMs, limit: 0 }, query, signal)
  return { values: answers.flat().sort((a, b) => compareLabels(a.seriesLabels, b.seriesLabels)), warnings }
}

function mergeTexts(responses: readonly (readonly string[])[]): readonly string[] {
  return responses.length === 1 ? responses[0]! : [...new Set(responses.flat())].sort(compareText)
}

function distinct(list: readonly Labels[]): Labels[] {
  return [...new Map(list.map((labels) => [labelsKey(labels), labels])).values()].sort(compareLabels)
}

function mergeLatest(responses: readonly LatestResponse[]): Omit<LatestSamples, 'warnings'> {
  if (responses.length === 1) return responses[0]!
  const histograms = responses.flatMap((response) => response.histograms ?? new Array<Histogram | null>(response.labels.length).fill(null))
  return {
    labels: responses.flatMap((response) => response.labels),
    times: Float64Array.from(responses.flatMap((response) => [...response.times])),
    values: Float64Array.from(responses.flatMap((response) => [...response.values])),
    histograms: histograms.some((histogram) => histogram !== null) ? histograms : null,
  }
}
