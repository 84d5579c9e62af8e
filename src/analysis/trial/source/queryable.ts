// A trial runs Promhive beside a Prometheus. This adds the series of Prometheus to all reads of the trial, up to the
// time at which the trial began to scrape.
//
//   Prometheus  ● ● ● ● ● ●│○ ○ ○ ○     ○ read only by comparisons, which ignore the trial's samples
//   trial                  │ ● ● ● ●
//
// Unlike `remote_read`, the two never overlap, which would double `count_over_time`, and a failed read fails the query.
import type { ReadQuery } from '../../../../protocols/remote/read.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import { labelsFromObject, labelsKey } from '../../../core/model/labels.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { printMatcher } from '../../../promql/print.ts'
import type { Queryable } from '../../../storage/query/queryable.ts'
import { flattenSeries } from '../../../storage/query/remote-read/flat-series.ts'
import { selectorsOf } from '../../../storage/query/remote-read/queryable.ts'
import { exactName } from '../../../alerting/rules/selectors/needs.ts'
import type { LatestResponse, SelectRequest, SeriesColumns } from '../../../storage/shards/shared/operations.ts'
import type { FlatSeries } from '../../../storage/shards/shared/query-protocol.ts'
import { joinChunks, joinSamples } from './joined-series.ts'
import { PastCache } from './past-cache.ts'
import type { ApiParameters, Prometheus } from './prometheus.ts'
import type { PrometheusSamples } from './samples.ts'

export type Past = Readonly<{
  prometheus: Prometheus
  samples: PrometheusSamples
  /** When the trial began to scrape; Infinity if it does not scrape. */
  untilMs: number
  /** Receives the queries of rules whose last read of earlier samples has not succeeded. */
  queriesWithoutPast: Set<string>
  clock: Clock
}>

/** Requests for lists end at most this far in the future. */
const aheadMsMax = hourMs

/** Wraps the trial's own storage. */
export function withPast(
  trialStorage: Queryable,
  { prometheus, samples, untilMs, queriesWithoutPast, clock }: Past,
): Queryable {
  const cache = new PastCache(samples, untilMs, clock)
  const readPast = async (query: ReadQuery, signal: Cancellation): Promise<readonly SeriesColumns[]> =>
    query.startMs > untilMs ? [] : samples.read({ ...query, endMs: Math.min(query.endMs, untilMs) }, signal)
  // Reads the whole range of the query, in the form that storage workers take
  const readFlat = async (query: ReadQuery, signal: Cancellation): Promise<FlatSeries[]> =>
    query.startMs > query.endMs ? [] : [flattenSeries(await samples.chunks(query, signal), query)]
  const readForRule = async (query: ReadQuery): Promise<FlatSeries[]> =>
    query.startMs > untilMs ? [] : cache.read(query)

  const parametersOf = ({ matchers, startMs, endMs, limit }: SelectRequest): ApiParameters => ({
    'match[]': matchers.map((selector) => `{${selector.map((matcher) => printMatcher(matcher)).join(',')}}`),
    start: String(Math.max(startMs, 0) / 1000),
    end: String(Math.min(endMs, untilMs, clock.nowMs() + aheadMsMax) / 1000),
    // Ask for one item more than the limit, so that the caller sees whether the list is truncated
    ...(limit > 0 && { limit: String(limit + 1) }),
  })

  return {
    ...trialStorage,
    // No query may go straight to the storage, where it would miss the samples of Prometheus
    direct: () => null,

    /**
     * Leaves are the parts of a query that read samples. The series of Prometheus are read here for each leaf, and
     * passed to the storage workers in `flat`, to be merged with the trial's own.
     */
    async leaves(stage, query, read) {
      const readAll = (readOne: (selector: ReadQuery) => Promise<FlatSeries[]>): Promise<FlatSeries[][]> =>
        Promise.all(
          stage.leaves.map(async (leaf) => {
            const selectors = selectorsOf(leaf)
            const results = await Promise.all(selectors.map(readOne))
            return results.flat()
          }),
        )

      // A comparison of the two engines reads only the samples of Prometheus, also those from during the trial
      if (query.bucket?.isComparison === true) {
        const flat = await readAll((selector) => readFlat(selector, read.signal))
        // `localFromMs` after the end of each leaf hides the trial's own samples
        return trialStorage.leaves(
          { ...stage, flat, localFromMs: stage.leaves.map(({ endMs }) => endMs + 1) },
          query,
          read,
        )
      }

      // Rules repeat their reads, so they use the cache, unless the past has no end and so keeps growing
      const isRule = query.form === 'vector'
      const usesCache = isRule && untilMs < Infinity
      if (!usesCache) {
        const flat = await readAll((selector) =>
          readFlat({ ...selector, endMs: Math.min(selector.endMs, untilMs) }, read.signal),
        )
        return trialStorage.leaves({ ...stage, flat }, query, read)
      }

      // Noted first, because the rule may time out before the read ends
      queriesWithoutPast.add(query.query)
      const flat = await readAll(readForRule)
      queriesWithoutPast.delete(query.query)
      return trialStorage.leaves({ ...stage, flat }, query, read)
    },

    /**
     * The time from which the planner may push joins and label functions down into leaves. That is possible only for
     * times that need no samples of Prometheus.
     */
    pushdownFromMs: async (query) =>
      query.bucket?.isComparison === true ? Infinity : Math.max(untilMs + 1, await trialStorage.pushdownFromMs(query)),

    async series(selection, read) {
      const found = await trialStorage.series(selection, read)
      if (selection.startMs > untilMs) return found
      const past = await prometheus.get<Record<string, string>[]>('series', parametersOf(selection), read.signal)
      return found.concat(past.map(labelsFromObject))
    },

    // The values of the label `name`, or the names of all labels if it is null
    async labelTexts(name, selection, read) {
      const found = await trialStorage.labelTexts(name, selection, read)
      if (selection.startMs > untilMs) return found
      const parameters = parametersOf(selection)
      if (name !== null) return found.concat(await prometheus.labelValues(name, parameters, read.signal))
      return found.concat((await prometheus.get<string[] | null>('labels', parameters, read.signal)) ?? [])
    },

    async samples(request, read) {
      const past = await readPast(request, read.signal)
      // Runs could not be joined with the past
      const parts = await trialStorage.samples({ ...request, asRuns: false }, read)
      return [joinSamples(past, parts.flat())]
    },

    async chunks(request, read) {
      const past = await readPast(request, read.signal)
      const parts = await trialStorage.chunks(request, read)
      return [joinChunks(past, parts.flat())]
    },

    // Null makes the caller write the response itself, from the samples of `latest`
    federate: async (request, read) => (request.endMs > untilMs ? trialStorage.federate(request, read) : null),

    async latest(request, read) {
      if (request.endMs > untilMs) return trialStorage.latest(request, read)
      const found = await Promise.all(
        request.matchers.map((matchers) => readPast({ ...request, matchers }, read.signal)),
      )
      const distinct = new Map(found.flat().map((series) => [labelsKey(series.labels), series]))
      return [lastSamples([...distinct.values()].filter((series) => !hasEnded(series)))]
    },

    /** Lets alerts continue where those of Prometheus are, instead of waiting for their `for` again. */
    async lastFloats(request, read) {
      const found = await trialStorage.lastFloats(request, read)
      if (!exactName(request.matchers).startsWith('ALERTS')) return found
      const trialKeys = new Set(found.flatMap(({ labels }) => labels.map(labelsKey)))
      const past = await readPast(request, read.signal)
      return [
        ...found,
        lastSamples(past.filter((series) => !hasEnded(series) && !trialKeys.has(labelsKey(series.labels)))),
      ]
    },
  }
}

/** Whether the last sample is a staleness marker. */
export const hasEnded = ({ values }: SeriesColumns): boolean =>
  isStaleAt(new Uint32Array(values.buffer, values.byteOffset), values.length - 1)

/** The last sample of each series. */
function lastSamples(seriesList: readonly SeriesColumns[]): LatestResponse {
  return {
    labels: seriesList.map(({ labels }) => labels),
    times: Float64Array.from(seriesList, ({ times }) => times.at(-1)!),
    values: Float64Array.from(seriesList, ({ values }) => values.at(-1)!),
    histograms: seriesList.map(({ histograms }) => histograms?.at(-1) ?? null),
  }
}
