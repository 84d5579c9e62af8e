// Counts series by metric and label, for /api/v1/status/tsdb and the cardinality page. The counts come from the heads
// (the in-memory series) of all shards, and are merged here.
import type { Grown, GrowthData } from '../../../protocols/http/cardinality-responses.ts'
import type { CardinalityQuery } from '../../web/api/prometheus/usage/cardinality-routes.ts'
import { maxTimeMs, minTimeMs } from '../../web/api/prometheus/parameters.ts'
import type { TsdbStatus } from '../../web/api/prometheus/status-routes.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { metricNameLabel } from '../../core/model/labels.ts'
import { selectorsOrAll, type Matcher } from '../../core/model/matcher.ts'
import {
  cardinalityOfAll,
  type Cardinality,
  type CardinalityRequest,
  type CardinalityScope,
  type HeadCardinality,
} from '../../storage/tsdb/head/cardinality.ts'
import { reservationOf } from '../../core/base/query-memory/reservation.ts'
import { Read, type Queryable } from '../../storage/query/queryable.ts'
import { withScope } from '../../storage/query/scoped-queryable.ts'

/**
 * `scope` restricts the counts to a tenant's series. `selection` has the request's selectors, and `focusLabel`, the
 * label whose values are counted separately ('' for none).
 */
export async function tsdbStatus(
  all: Queryable,
  { limit, scope, ...selection }: CardinalityQuery,
  signal: Cancellation,
): Promise<TsdbStatus> {
  const source = withScope(all, scope)
  const [{ totals }, selected] = await Promise.all([
    source.statistics(),
    cardinalityOfAll(counter(source, selection, signal), limit),
  ])
  const { labelPairs, series, ...lists } = selected
  const isWhole = selection.matchers.length === 0
  // The response's totals cover all series, even if the request has selectors
  const whole = async () =>
    isWhole ? selected : cardinalityOfAll(counter(source, { matchers: [], focusLabel: '' }, signal), 1)
  // A tenant gets no totals of the heads, because they include the series of others
  if (totals === null)
    return {
      numSeries: (await whole()).series,
      numLabelPairs: 0,
      chunkCount: 0,
      minTimeMs: 0,
      maxTimeMs: 0,
      totalSeries: series,
      ...lists,
    }
  return {
    numSeries: totals.series,
    // The same label pair can occur in several heads and must count once, so the merged count is preferred
    numLabelPairs: (labelPairs === null ? null : (await whole()).labelPairs) ?? totals.labelPairs,
    chunkCount: totals.chunks,
    minTimeMs: Number.isFinite(totals.minTimeMs) ? totals.minTimeMs : maxTimeMs,
    maxTimeMs: Number.isFinite(totals.maxTimeMs) ? totals.maxTimeMs : minTimeMs,
    totalSeries: isWhole ? totals.series : series,
    ...lists,
  }
}

/**
 * Reports which metrics and labels have gained the most series.
 * @param fromMs series that were created since this time count as new.
 * @param settlingMs how long a new server needs to scrape every target once. Series that it finds in this time existed
 * before, and do not count as new.
 */
export async function seriesGrowth(
  all: Queryable,
  { limit, scope, ...selection }: CardinalityQuery,
  { fromMs, settlingMs }: Readonly<{ fromMs: number; settlingMs: number }>,
  signal: Cancellation,
): Promise<GrowthData> {
  const source = withScope(all, scope)
  const { oldestMs } = await source.statistics()
  const sinceMs = Number.isFinite(oldestMs) ? Math.max(fromMs, oldestMs + settlingMs) : fromMs
  const addedIn = (within: CardinalityScope, most: number): ReturnType<typeof cardinalityOfAll> =>
    cardinalityOfAll(counter(source, { ...within, createdFromMs: sinceMs }, signal), most)
  const added = await addedIn(selection, limit)
  const names = (list: keyof Cardinality): string[] => added[list].map(({ name }) => name)
  // Asks for the total number of series of exactly those metrics and values that have grown
  const of = {
    seriesCountByMetricName: names('seriesCountByMetricName'),
    seriesCountByFocusLabelValue: names('seriesCountByFocusLabelValue'),
    labelValueCountByLabelName: [],
    memoryInBytesByLabelName: [],
    seriesCountByLabelValuePair: [],
  }
  const totals = await counter(source, selection, signal)({ limit, of })
  const grown = (list: keyof Cardinality): Grown[] => {
    const present = new Map<string, number>()
    for (const { name, value } of totals.flatMap((one) => one[list]))
      present.set(name, (present.get(name) ?? 0) + value)
    // Series may have been removed between the two requests
    return added[list].map(({ name, value }) => ({
      name,
      added: value,
      value: Math.max(value, present.get(name) ?? 0),
    }))
  }

  // The likely cause: the metric with the most new series, its largest job, and its label with the most new values
  const metric = added.seriesCountByMetricName[0]?.name
  let cause: GrowthData['cause'] = null
  if (metric !== undefined) {
    const named: Matcher = { name: metricNameLabel, kind: '=', value: metric }
    const matchers = selectorsOrAll(selection.matchers).map((selector) => [...selector, named])
    // Two entries are requested, because one of the labels may be `__name__`, which is skipped
    const ofMetric = await addedIn({ matchers, focusLabel: 'job' }, 2)
    const label = ofMetric.labelValueCountByLabelName.find(({ name }) => name !== metricNameLabel)
    cause = {
      metric,
      job: ofMetric.seriesCountByFocusLabelValue[0]?.name ?? '',
      label: label?.name ?? '',
      labelValues: label?.value ?? 0,
    }
  }
  return {
    // A tenant gets `fromMs`, because `sinceMs` derives from the oldest sample, which may be another tenant's
    sinceMs: scope === undefined ? sinceMs : fromMs,
    addedSeries: added.series,
    seriesByMetricName: grown('seriesCountByMetricName'),
    seriesByFocusLabelValue: grown('seriesCountByFocusLabelValue'),
    newValuesByLabelName: added.labelValueCountByLabelName,
    cause,
  }
}

/** Returns the function that sends a request to all heads. */
function counter(
  source: Queryable,
  scope: CardinalityScope,
  signal: Cancellation,
): Parameters<typeof cardinalityOfAll>[0] {
  const count = (request: CardinalityRequest): Promise<HeadCardinality[]> =>
    source.cardinality({ ...request, scope }, new Read(signal))
  // A count takes several rounds of requests. Each round needs its reserved memory only until the next one begins
  return (request) => reservationOf(signal)?.handOver(() => count(request)) ?? count(request)
}
