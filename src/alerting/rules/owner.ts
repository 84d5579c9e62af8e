// Restricts the queries of a tenant's rule group, including those in templates, to series with the tenant's labels
// (`owner`). src/storage/query/scoped-queryable.ts applies the scope.
import { labelPairs, type Labels } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import type { BatchFunction, QueryFunction, SelectLastFunction } from './querying.ts'

type Reads = Readonly<{
  query: QueryFunction
  /** Like `query`, but may wait until all samples can be read. */
  wholeQuery?: QueryFunction
  batch?: BatchFunction
  selectLast: SelectLastFunction
}>

/** A copy of `reads` whose functions are restricted. Without an owner, it is `reads` itself. */
export function restrictedTo<T extends Reads>(owner: Labels | undefined, reads: T): T {
  if (owner === undefined) return reads
  const scope = Array.from(labelPairs(owner), ([name, value]) => equals(name, value))
  const scoped =
    (query: QueryFunction): QueryFunction =>
    (expr, timeMs, signal, origin) =>
      query(expr, timeMs, signal, origin, scope)
  const { query, wholeQuery = query, batch } = reads
  const restricted: Reads = {
    query: scoped(query),
    wholeQuery: scoped(wholeQuery),
    selectLast: (matchers, startMs, endMs, signal) => reads.selectLast(matchers, startMs, endMs, signal, scope),
    ...(batch && { batch: (exprs, timeMs, signal, origin) => batch(exprs, timeMs, signal, origin, scope) }),
  }
  return { ...reads, ...restricted }
}
