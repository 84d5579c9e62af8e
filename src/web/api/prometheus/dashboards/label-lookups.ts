// Looks up the labels from which dashboards are generated, over all time but only in local storage, not in the bucket.
import { Cancel } from '../../../../core/base/cancel.ts'
import type { Matcher } from '../../../../core/model/matcher.ts'
import { maxTimeMs, minTimeMs, noLimit } from '../parameters.ts'
import type { SeriesBackend, SeriesQuery } from '../series-routes.ts'

export type LabelLookups = Readonly<{
  labelNames: (matchers: readonly Matcher[]) => Promise<readonly string[]>
  /** Values of a label in all matching series. @param limit the storage may stop after this many; 0 for no limit. */
  labelValues: (label: string, matchers: readonly Matcher[], limit?: number) => Promise<readonly string[]>
}>

export function labelLookups(series: SeriesBackend): LabelLookups {
  const queryOf = (matchers: readonly Matcher[], limit = noLimit): SeriesQuery => ({
    // A list of selectors. An empty list selects all series
    matchers: matchers.length === 0 ? [] : [matchers],
    startMs: minTimeMs,
    endMs: maxTimeMs,
    limit,
    skipsBucket: true,
  })
  return {
    // The backend needs a cancellation signal. Nobody ever cancels a `new Cancel()`
    labelNames: async (matchers) => (await series.labelNames(queryOf(matchers), new Cancel())).values,
    labelValues: async (label, matchers, limit) =>
      (await series.labelValues(label, queryOf(matchers, limit), new Cancel())).values,
  }
}
