// Finds the unit for a graph. The server parses its expressions.
import type { QueryParts } from '../../../../protocols/http/query-parts.ts'
import { callApi } from '../server/api.ts'
import { loadUnits } from './values.ts'
import { useLoad } from '../server/load.ts'

/** Units by expression, because many alerts have the same expression. */
const unitCache = new Map<string, Promise<string>>()
const cacheSizeMax = 1_000

function unitOfQuery(query: string): Promise<string> {
  const cached = unitCache.get(query)
  if (cached !== undefined) return cached

  const requestUnit = async (): Promise<string> => {
    const [{ data }, { unitOf }] = await Promise.all([
      callApi<QueryParts>('api/promhive/query_parts', { query }),
      import('./unit-of.ts'),
      loadUnits(),
    ])
    return unitOf(data.whole)
  }

  const unit = requestUnit()
  // A failed request is not cached
  unit.catch(() => unitCache.delete(query))
  if (unitCache.size >= cacheSizeMax) unitCache.clear()
  unitCache.set(query, unit)
  return unit
}

/** '' until the unit is known, and if the expressions have different units. */
export function useUnit(exprs: readonly string[]): string {
  // With the key null, nothing is loaded
  const key = exprs.length === 0 ? null : exprs.join('\0')
  const units = useLoad(key, () => Promise.all(exprs.map(unitOfQuery))).answer ?? []
  return new Set(units).size === 1 ? units[0]! : ''
}
