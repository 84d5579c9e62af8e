// Queries that the user has named. They are stored in the browser, and can be exported as a file.
import { pastQueries, noteQuery } from './query-history.ts'
import { remember, remembered } from '../browser/remembered.ts'

export type NamedQuery = Readonly<{ name: string; exprs: readonly string[] }>

const storageKey = 'named-queries'
/** Limit of queries, because browsers limit the storage of a site. */
export const namedMax = 1_000

const isNamedQuery = (value: unknown): value is NamedQuery => {
  const { name, exprs } = (value ?? {}) as Partial<NamedQuery>
  return (
    typeof name === 'string' &&
    name !== '' &&
    Array.isArray(exprs) &&
    exprs.length > 0 &&
    exprs.every((expr) => typeof expr === 'string')
  )
}

/** Null if the text is not JSON. */
function parseJson(text: string | null): unknown {
  try {
    return JSON.parse(text ?? '') as unknown
  } catch {
    return null
  }
}

/** All named queries, sorted by name. */
export function namedQueries(): readonly NamedQuery[] {
  const parsed = parseJson(remembered(storageKey))
  return Array.isArray(parsed) ? parsed.filter(isNamedQuery) : []
}

/** @returns whether the browser has stored the queries. */
function store(queries: readonly NamedQuery[]): boolean {
  if (queries.length > namedMax) return false
  const text = JSON.stringify(queries.toSorted((a, b) => a.name.localeCompare(b.name)))
  remember(storageKey, text)
  return remembered(storageKey) === text
}

/**
 * Saves a query, and replaces one with the same name.
 * @returns whether the browser has stored it.
 */
export function nameQuery({ name, exprs }: NamedQuery): boolean {
  return store([...namedQueries().filter((query) => query.name !== name), { name, exprs }])
}

export function forgetQuery(name: string): void {
  store(namedQueries().filter((query) => query.name !== name))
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
  const parsed = parseJson(text) as Readonly<{ named?: unknown; history?: unknown }> | null
  if (!Array.isArray(parsed?.named)) return { problem: 'This file was not exported here.' }
  const invalidIndex = parsed.named.findIndex((query) => !isNamedQuery(query))
  if (invalidIndex >= 0)
    return { problem: `Query ${invalidIndex + 1} of the file has no name or no expression: no queries were imported.` }

  const queries = new Map(namedQueries().map((query) => [query.name, query]))
  let added = 0
  for (const { name, exprs } of parsed.named as readonly NamedQuery[]) {
    const hasSameExprs = (savedName: string): boolean => queries.get(savedName)?.exprs.join('\0') === exprs.join('\0')
    let uniqueName = name
    for (let number = 2; queries.has(uniqueName) && !hasSameExprs(uniqueName); number++)
      uniqueName = `${name} (${number})`
    // The same query is saved already
    if (queries.has(uniqueName)) continue

    queries.set(uniqueName, { name: uniqueName, exprs })
    added++
  }
  const isStored = store([...queries.values()])
  if (!isStored) return { problem: 'The browser has no room for them.' }

  const history = Array.isArray(parsed.history) ? parsed.history.filter((entry) => typeof entry === 'string') : []
  importHistory(history)
  return { added }
}

/** Appends queries to the history, after those of this browser. */
function importHistory(imported: readonly string[]): void {
  const local = new Set(pastQueries())
  const merged = [...local, ...imported.filter((expr) => !local.has(expr))]
  // `noteQuery` puts a query first, so the last one is added first
  for (const expr of merged.toReversed()) noteQuery(expr)
}
