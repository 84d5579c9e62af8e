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

/** The focus label is the one whose values are counted separately. '' means none. */
const allSeries: CardinalityScope = { matchers: [], focusLabel: '' }
/** The length of the lists in a count of which only the totals are needed. */
const shortestListLimit = 1

/** `scope` restricts the counts to a tenant's series. `selection` has the request's selectors and focus label. */
export async function tsdbStatus(
  queryable: Queryable,
  { limit, scope, ...selection }: CardinalityQuery,
  signal: Cancellation,
): Promise<TsdbStatus> {
  const source = withScope(queryable, scope)
  const [{ totals }, selected] = await Promise.all([
    source.statistics(),
    cardinalityOfAll(headCounter(source, selection, signal), limit),
  ])
  const { labelPairs, series, ...lists } = selected
  const selectsAll = selection.matchers.length === 0
  // The response's totals cover all series, even if the request has selectors
  const countAll = async () =>
    selectsAll ? selected : cardinalityOfAll(headCounter(source, allSeries, signal), shortestListLimit)

  // A tenant gets no totals of the heads, because they include the series of others
  if (totals === null)
    return {
      numSeries: (await countAll()).series,
      numLabelPairs: 0,
      chunkCount: 0,
      minTimeMs: 0,
      maxTimeMs: 0,
      totalSeries: series,
      ...lists,
    }

  // A label pair that occurs in several heads must count once. `labelPairs` is null if there is only one head
  const distinctLabelPairs = labelPairs === null ? null : (await countAll()).labelPairs
  return {
    numSeries: totals.series,
    numLabelPairs: distinctLabelPairs ?? totals.labelPairs,
    chunkCount: totals.chunks,
    // Empty heads have no finite times, and report an inverted range
    minTimeMs: Number.isFinite(totals.minTimeMs) ? totals.minTimeMs : maxTimeMs,
    maxTimeMs: Number.isFinite(totals.maxTimeMs) ? totals.maxTimeMs : minTimeMs,
    totalSeries: selectsAll ? totals.series : series,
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
  queryable: Queryable,
  { limit, scope, ...selection }: CardinalityQuery,
  { fromMs, settlingMs }: Readonly<{ fromMs: number; settlingMs: number }>,
  signal: Cancellation,
): Promise<GrowthData> {
  const source = withScope(queryable, scope)
  const { oldestMs } = await source.statistics()
  const sinceMs = Number.isFinite(oldestMs) ? Math.max(fromMs, oldestMs + settlingMs) : fromMs
  const countAdded = (selected: CardinalityScope, listLimit: number): ReturnType<typeof cardinalityOfAll> =>
    cardinalityOfAll(headCounter(source, { ...selected, createdFromMs: sinceMs }, signal), listLimit)
  const added = await countAdded(selection, limit)

  const names = (list: keyof Cardinality): string[] => added[list].map(({ name }) => name)
  // Asks for the total number of series of exactly those metrics and values that have grown
  const grownNames = {
    seriesCountByMetricName: names('seriesCountByMetricName'),
    seriesCountByFocusLabelValue: names('seriesCountByFocusLabelValue'),
    labelValueCountByLabelName: [],
    memoryInBytesByLabelName: [],
    seriesCountByLabelValuePair: [],
  }
  const requestHeads = headCounter(source, selection, signal)
  const headTotals = await requestHeads({ limit, of: grownNames })
  const grown = (list: keyof Cardinality): Grown[] => {
    const currentCounts = new Map<string, number>()
    for (const { name, value } of headTotals.flatMap((head) => head[list]))
      currentCounts.set(name, (currentCounts.get(name) ?? 0) + value)
    // Series may have been removed between the two requests
    return added[list].map(({ name, value }) => ({
      name,
      added: value,
      value: Math.max(value, currentCounts.get(name) ?? 0),
    }))
  }

  // The likely cause: the metric with the most new series, its largest job, and its label with the most new values
  const metric = added.seriesCountByMetricName[0]?.name
  let cause: GrowthData['cause'] = null
  if (metric !== undefined) {
    const nameMatcher: Matcher = { name: metricNameLabel, kind: '=', value: metric }
    const matchers = selectorsOrAll(selection.matchers).map((selector) => [...selector, nameMatcher])
    // Two entries are requested, because one of the labels may be `__name__`, which is skipped
    const listLimit = 2
    const addedToMetric = await countAdded({ matchers, focusLabel: 'job' }, listLimit)
    const label = addedToMetric.labelValueCountByLabelName.find(({ name }) => name !== metricNameLabel)
    cause = {
      metric,
      job: addedToMetric.seriesCountByFocusLabelValue[0]?.name ?? '',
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
function headCounter(
  source: Queryable,
  scope: CardinalityScope,
  signal: Cancellation,
): Parameters<typeof cardinalityOfAll>[0] {
  const count = (request: CardinalityRequest): Promise<HeadCardinality[]> =>
    source.cardinality({ ...request, scope }, new Read(signal))
  // The signal may carry a reservation of memory. A count takes several rounds of requests, and `handOver` releases
  // what each round has reserved
  return (request) => reservationOf(signal)?.handOver(() => count(request)) ?? count(request)
}
