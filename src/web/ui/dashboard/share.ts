// Links that show others what this user sees.
import type { Shown } from './queries.ts'
import type { Held } from './variables/variables.ts'

/**
 * The page's URL with absolute times and the values of all variables, because `now` and the defaults may have changed
 * when it is opened.
 * @param panel the key of a panel to show alone.
 */
export function sharedLink({ startMs, endMs }: Shown, variables: readonly Held[], panel?: string): string {
  const url = new URL(location.href)
  const { searchParams } = url
  searchParams.delete('edit')
  searchParams.set('from', String(Math.round(startMs)))
  searchParams.set('to', String(Math.round(endMs)))
  if (panel !== undefined) searchParams.set('viewPanel', panel)

  for (const { variable, chosen } of variables) {
    const name = `var-${variable.name}`
    // Users cannot choose a data source or a constant
    const isFixed = variable.kind === 'source' || variable.kind === 'constant'
    if (isFixed) continue
    // An empty value in the address removes the filters that the file has
    const removesFilters = variable.kind === 'filters' && chosen.length === 0 && variable.current.length > 0
    searchParams.delete(name)
    for (const value of removesFilters ? [''] : chosen) searchParams.append(name, value)
  }
  return url.href
}
