// Fetches the series of other servers for the leaves of a query.
import type { Cancellation } from '../../src/base/cancel.ts'
import type { Span } from '../../src/base/span.ts'
import type { Leaf } from '../../src/promql/engine.ts'
import { nativeMatchers } from '../../src/promql/native-as-classic.ts'
import type { RemoteRead, RemoteSeries } from './reader.ts'

/**
 * With promql-native-histograms-as-classic, a leaf gets the native histograms that it converts as well.
 * @param hasOlderNodes nodes of earlier releases would return these histograms unconverted, so they are not requested then.
 */
export async function readRemoteLeaves(
  remote: RemoteRead,
  leaves: readonly Leaf[],
  hasOlderNodes: boolean,
  signal: Cancellation,
  span: Span | null,
): Promise<RemoteSeries> {
  const wanted = leaves.map(({ matchers, startMs, endMs, grid, features }) => {
    const own = { matchers, startMs, endMs, stepMs: grid.stepMs }
    const native = features.nativeAsClassic === true && !hasOlderNodes ? nativeMatchers(matchers) : null
    return native === null ? [own] : [own, { ...own, matchers: native }]
  })
  const { series, warnings } = await remote.read(wanted.flat(), signal, span)
  let next = 0
  return { series: wanted.map((selectors) => selectors.flatMap(() => series[next++]!)), warnings }
}
