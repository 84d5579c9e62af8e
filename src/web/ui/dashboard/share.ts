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
    if (isFixed || searchParams.has(name)) continue
    for (const value of chosen) searchParams.append(name, value)
  }
  return url.href
}
