// Lets the queries of a rule group see the group's earlier results that still wait to be written to a slow disk
// (src/alerting/rules/group-writes.ts).
import { Scope } from '../../core/model/scope.ts'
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
      // Each leaf takes its matching results along like series of another server, and the workers merge them in
      const remote = stage.leaves.map(({ matchers, features, startMs, endMs }) => {
        // With this feature, a selector for classic series also reads the native histograms that are shown as such
        const native = features.nativeAsClassic === true ? nativeMatchers(matchers) : null
        const selectors = [matchers, native].flatMap((selector) => (selector === null ? [] : new Scope(selector)))
        return reversed
          .filter(({ timeMs }) => timeMs >= startMs && timeMs <= endMs)
          .flatMap((samples) => selected(samples, selectors))
      })
      return inner.leaves({ ...stage, remote }, query, read)
    },
  }
}

function selected(
  { labels: all, values, histograms, timeMs }: TimedSamples,
  selectors: readonly Scope[],
): RemoteColumns[] {
  const times = Float64Array.of(timeMs)
  return all.flatMap((labels, i) =>
    selectors.some((selector) => selector.includes(labels))
      ? { labels, times, values: values.subarray(i, i + 1), histograms: histograms?.[i] ? [histograms[i]] : null }
      : [],
  )
}
