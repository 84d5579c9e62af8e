// Finds the unit for a graph. The server parses its expressions.
import type { QueryParts } from '../../../../protocols/http/query-parts.ts'
import { callApi } from '../server/api.ts'
import { loadUnits } from './values.ts'
import { useLoad } from '../server/load.ts'

/** Units by expression, because many alerts have the same expression. */
const known = new Map<string, Promise<string>>()
const knownMax = 1_000

function unitOfQuery(query: string): Promise<string> {
  const before = known.get(query)
  if (before !== undefined) return before
  const find = async (): Promise<string> => {
    const [{ data }, { unitOf }] = await Promise.all([
      callApi<QueryParts>('api/promhive/query_parts', { query }),
      import('./unit-of.ts'),
      loadUnits(),
    ])
    return unitOf(data.whole)
  }
  const found = find()
  found.catch(() => known.delete(query))
  if (known.size >= knownMax) known.clear()
  known.set(query, found)
  return found
}

/** '' until the unit is known, and if the expressions have different units. */
export function useUnit(exprs: readonly string[]): string {
  const units =
    useLoad(exprs.length === 0 ? null : exprs.join('\0'), () => Promise.all(exprs.map(unitOfQuery))).answer ?? []
  return new Set(units).size === 1 ? units[0]! : ''
}
