// Explains why a query has an empty result. `EmptyResult` does the analysis, and this file gives it access to the
// storage. The additional queries run with the client's limits and tenant scope.
import type { QueryDiagnosis } from '../../../protocols/http/diagnosis.ts'
import type { DiagnosisRequest } from '../../web/api/prometheus/rules/diagnosis-route.ts'
import { decodeSeries } from '../../analysis/backtest/source.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { releasePages } from '../../core/base/memory/shared-pages.ts'
import { withoutExternalLabels } from '../../promql/external-labels.ts'
import { EmptyResult } from '../../storage/query/empty-result.ts'
import { withScope } from '../../storage/query/scoped-queryable.ts'
import { selectorReads } from '../../storage/query/selector-reads.ts'
import { shardsQueryable } from '../../storage/query/shards-queryable.ts'
import { readExpression } from '../../alerting/rules/expression.ts'
import { StoredSeries } from '../../alerting/rules/selectors/stored-series.ts'
import { readBackends, type ReadDependencies } from './read-backend.ts'

/** Each null selects the server's default. */
const defaults = { timeoutMs: null, lookbackMs: null, stats: 'none', useStartTimestamps: null, cost: null } as const

export function diagnoseQuery(
  deps: ReadDependencies,
  request: DiagnosisRequest,
  signal: Cancellation,
): Promise<QueryDiagnosis | null> {
  const { flags, promql } = deps.settings
  const { timeMs, origin } = request
  const scope = request.scope?.matchers
  const { queries } = readBackends(deps)

  const source = deps.diagnosed?.() ?? shardsQueryable(deps.storage())
  const reads = selectorReads(withScope(source, scope), signal)
  // The empty `owner` adds no tenant's labels, because `reads` is already restricted to the scope
  const options = {
    nowMs: deps.clock.nowMs(),
    lookbackMs: queries.lookbackMs,
    owner: [],
    nativeAsClassic: promql.nativeAsClassic,
  }

  const { externalLabels } = deps.loaded().config.global
  const analysis = new EmptyResult({
    timeMs,
    stored: new StoredSeries(reads, options),
    // With this flag, a selector may match on external labels, which stored series lack
    asStored: (selector) =>
      flags['query.external-labels'] ? withoutExternalLabels(selector, externalLabels) : selector,
    // The value of the first series in the result of an instant query
    async valueOf(query) {
      const input = { ...defaults, query, timeMs, origin, limit: 1, partialResponse: false, ...(scope && { scope }) }
      const { data } = await queries.query(input, signal)
      const text = Buffer.concat(data).toString()
      // The result's bytes are in memory that is shared with the workers, and must be given back
      releasePages(data)
      const [firstSeries] = decodeSeries(JSON.parse(text))
      return firstSeries?.values[0]
    },
  })
  return analysis.explain(readExpression(request.query, promql).expr)
}
