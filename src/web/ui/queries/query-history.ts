// The queries that were run in this browser, newest first.
import { remember, remembered } from '../browser/remembered.ts'

const queriesMax = 100
/** Longer queries are not kept. */
const textMax = 5_000

export function pastQueries(): readonly string[] {
  try {
    const found: unknown = JSON.parse(remembered('queries') ?? '[]')
    return Array.isArray(found) ? found.filter((one) => typeof one === 'string') : []
  } catch {
    return []
  }
}

export function noteQuery(expr: string): void {
  const text = expr.trim()
  if (text === '' || text.length > textMax) return
  remember('queries', JSON.stringify([text, ...pastQueries().filter((one) => one !== text)].slice(0, queriesMax)))
}
