// The queries that were run in this browser, newest first.
import { remember, remembered } from '../browser/remembered.ts'

const queriesMax = 100
/** Longer queries are not kept. */
const queryLengthMax = 5_000

export function pastQueries(): readonly string[] {
  try {
    const stored: unknown = JSON.parse(remembered('queries') ?? '[]')
    return Array.isArray(stored) ? stored.filter((entry) => typeof entry === 'string') : []
  } catch {
    return []
  }
}

/** Puts a query at the top of the history. */
export function noteQuery(expr: string): void {
  const text = expr.trim()
  if (text === '' || text.length > queryLengthMax) return
  remember('queries', JSON.stringify([text, ...pastQueries().filter((entry) => entry !== text)].slice(0, queriesMax)))
}
