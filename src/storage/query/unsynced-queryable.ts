// Lets the queries of a rule group see the group's earlier results that still wait to be written to a slow disk
// (src/alerting/rules/group-writes.ts).
import type { Matcher } from '../../core/model/matcher.ts'
import { Scope } from '../../core/model/scope.ts'
import type { Leaf } from '../../promql/leaf/leaf.ts'
import { nativeMatchers } from '../../promql/native-as-classic.ts'
import type { TimedSamples } from '../../alerting/rules/samples.ts'
import type { RemoteColumns } from '../shards/shared/query-protocol.ts'
import type { Queryable } from './queryable.ts'

export function withUnsynced(inner: Queryable, unsynced: readonly TimedSamples[]): Queryable {
  if (unsynced.length === 0) return inner
  // If two samples have the same time, the storage keeps the first, but a merge keeps the last. So reverse the order
  const reversed = unsynced.toReversed()
  return {
    ...inner,
    // The fast path would read only the storage
    direct: () => null,
    leaves(stage, query, read) {
      // Each leaf (a part of the query that reads one selector) takes its matching results along like series of another
      // server, and the workers merge them in
      const remote = stage.leaves.map(({ startMs, endMs, ...leaf }) => {
        // A `Scope` tests labels against matchers
        const selectors = selectorsOfLeaf(leaf).map((matchers) => new Scope(matchers))
        return reversed
          .filter(({ timeMs }) => timeMs >= startMs && timeMs <= endMs)
          .flatMap((samples) => matchingSeries(samples, selectors))
      })
      return inner.leaves({ ...stage, remote }, query, read)
    },
  }
}

/** With `nativeAsClassic`, a selector for classic series also reads the native histograms that are shown as such. */
export function selectorsOfLeaf({ matchers, features }: Pick<Leaf, 'matchers' | 'features'>): (readonly Matcher[])[] {
  const histogramMatchers = features.nativeAsClassic === true ? nativeMatchers(matchers) : null
  return histogramMatchers === null ? [matchers] : [matchers, histogramMatchers]
}

/** The series of one evaluation's result that match any of the selectors, each with its single sample. */
function matchingSeries(
  { labels: allLabels, values, histograms, timeMs }: TimedSamples,
  selectors: readonly Scope[],
): RemoteColumns[] {
  const times = Float64Array.of(timeMs)
  return allLabels.flatMap((labels, i) => {
    if (!selectors.some((selector) => selector.includes(labels))) return []
    const histogram = histograms?.[i]
    return { labels, times, values: values.subarray(i, i + 1), histograms: histogram ? [histogram] : null }
  })
}
