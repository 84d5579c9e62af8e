// Counts the series that a full evaluation of a range query would select, without reading their samples. A query that
// evaluates only its newest steps needs this number for its limit on series.
import type { SeriesSource } from '../../../core/model/samples.ts'
import type { Budget, Plan } from '../../../promql/engine.ts'
import type { ChangesRequest, CountedSelector } from '../../shards/shared/reuse-protocol.ts'

/**
 * One selector for each leaf of the plan: a part that reads samples. Equal selectors share a leaf, so `uses` says how
 * many the query has.
 */
export function countedSelectors({ leaves }: Plan): CountedSelector[] {
  return leaves.map(({ leaf: { matchers, startMs, endMs, selectors } }) => ({
    matchers,
    startMs,
    endMs,
    uses: selectors,
  }))
}

/** Counts the series of the selectors in `counted`, for a storage worker's report. Empty if no count is requested. */
export function seriesCount({ counted }: ChangesRequest, source: SeriesSource, budget: Budget): { series?: number } {
  if (counted === undefined) return {}
  return { series: counted.reduce((sum, selector) => sum + selector.uses * countSeries(selector, source, budget), 0) }
}

function countSeries({ matchers, startMs, endMs }: CountedSelector, source: SeriesSource, budget: Budget): number {
  let reservedBytes = 0
  const set = source.select({
    matchers,
    startMs,
    endMs,
    inAnyOrder: true,
    tick: (work, mayPause) => budget.tick(work, mayPause),
    reserve: (bytes) => {
      budget.reserve(bytes)
      reservedBytes += bytes
    },
  })
  const { length } = set
  set.close?.()
  budget.release(reservedBytes)
  return length
}
