// Queries that the user has named. They are stored in the browser, and can be exported as a file.
import { pastQueries, noteQuery } from './query-history.ts'
import { remember, remembered } from '../browser/remembered.ts'

export type NamedQuery = Readonly<{ name: string; exprs: readonly string[] }>

const key = 'named-queries'
/** Limit of queries, because browsers limit the storage of a site. */
export const namedMax = 1_000

const isNamed = (one: unknown): one is NamedQuery => {
  const { name, exprs } = (one ?? {}) as Partial<NamedQuery>
  return (
    typeof name === 'string' &&
    name !== '' &&
    Array.isArray(exprs) &&
    exprs.length > 0 &&
    exprs.every((expr) => typeof expr === 'string')
  )
}

function read(text: string | null): unknown {
  try {
    return JSON.parse(text ?? '') as unknown
  } catch {
    return null
  }
}

/** All named queries, sorted by name. */
export function namedQueries(): readonly NamedQuery[] {
  const found = read(remembered(key))
  return Array.isArray(found) ? found.filter(isNamed) : []
}

/** @returns whether the browser has stored the queries. */
function keep(all: readonly NamedQuery[]): boolean {
  if (all.length > namedMax) return false
  const text = JSON.stringify(all.toSorted((a, b) => a.name.localeCompare(b.name)))
  remember(key, text)
  return remembered(key) === text
}

/** Saves a query, and replaces one with the same name. @returns whether the browser has stored it. */
export function nameQuery({ name, exprs }: NamedQuery): boolean {
  return keep([...namedQueries().filter((one) => one.name !== name), { name, exprs }])
}

export function forgetQuery(name: string): void {
  keep(namedQueries().filter((one) => one.name !== name))
}

/** The content of a file with all named queries and the history of queries. */
export function exportedQueries(): string {
  return `${JSON.stringify({ named: namedQueries(), history: pastQueries() }, null, 2)}\n`
}

/**
 * Adds the queries of a file. If a name is in use for another query, the new one gets a number.
 * @returns the number of new queries, or the reason why none were imported.
 */
export function importQueries(text: string): Readonly<{ added: number } | { problem: string }> {
  const found = read(text) as Readonly<{ named?: unknown; history?: unknown }> | null
  if (!Array.isArray(found?.named)) return { problem: 'This file was not exported here.' }
  const wrong = found.named.findIndex((one) => !isNamed(one))
  if (wrong >= 0)
    return { problem: `Query ${wrong + 1} of the file has no name or no expression: no queries were imported.` }
  const all = new Map(namedQueries().map((one) => [one.name, one]))
  let added = 0
  for (const { name, exprs } of found.named as readonly NamedQuery[]) {
    const isSame = (other: string): boolean => all.get(other)?.exprs.join('\0') === exprs.join('\0')
    let own = name
    for (let number = 2; all.has(own) && !isSame(own); number++) own = `${name} (${number})`
    if (all.has(own)) continue
    all.set(own, { name: own, exprs })
    added++
  }
  if (!keep([...all.values()])) return { problem: 'The browser has no room for them.' }
  const history = Array.isArray(found.history) ? found.history.filter((one) => typeof one === 'string') : []
  const known = new Set(pastQueries())
  // `noteQuery` puts a query first. So the imported history is added first, and this browser's own ends up before it
  for (const one of [...history.filter((text) => !known.has(text)).toReversed(), ...[...known].toReversed()])
    noteQuery(one)
  return { added }
}
