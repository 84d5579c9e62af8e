// Compares two responses of the query API. Series may come in any order, and numbers may differ in their last digits.
type Point = [timeS: number, value: string]
type HistogramPoint = [
  timeS: number,
  value: { count: string; sum: string; buckets?: [number, string, string, string][] },
]
type Series = {
  metric: Record<string, string>
  value?: Point
  histogram?: HistogramPoint
  values?: Point[]
  histograms?: HistogramPoint[]
}
export type QueryResponse =
  | {
      status: 'success'
      data: { resultType: 'vector' | 'matrix'; result: Series[] } | { resultType: 'scalar' | 'string'; result: Point }
    }
  | { status: 'error'; errorType: string; error: string }

/** Numbers as text, by series. */
export type Numbers = ReadonlyMap<string, readonly string[]>

function near(a: string, b: string): boolean {
  if (a === b) return true
  const x = Number(a)
  const y = Number(b)
  return x === y || Math.abs(x - y) <= 1e-9 * Math.max(1, Math.abs(x), Math.abs(y))
}

export const seriesKey = (metric: Readonly<Record<string, string>>): string =>
  JSON.stringify(Object.entries(metric).sort(([a], [b]) => (a < b ? -1 : 1)))

/** Times and values of each series. A histogram is its numbers, one after the other. */
export function numbersOf(response: QueryResponse): Map<string, string[]> {
  const out = new Map<string, string[]>()
  if (response.status === 'error') return out.set('error', [response.errorType])
  const { resultType, result } = response.data
  if (resultType === 'scalar' || resultType === 'string')
    return out.set('', [String((result as Point)[0]), (result as Point)[1]])
  for (const { metric, value, histogram, values, histograms } of result as Series[]) {
    // A series that is returned twice gets the numbers of both, and so differs
    const key = seriesKey(metric)
    const numbers = out.get(key) ?? []
    for (const [time, text] of values ?? (value === undefined ? [] : [value])) numbers.push(String(time), text)
    for (const [time, { count, sum, buckets = [] }] of histograms ?? (histogram === undefined ? [] : [histogram]))
      numbers.push(String(time), count, sum, ...buckets.flat().map(String))
    out.set(key, numbers)
  }
  return out
}

/** Describes the first difference; null if there is none. */
export function numbersDifference(wanted: Numbers, got: Numbers): string | null {
  const counts = wanted.size === got.size ? '' : `wanted ${wanted.size} entries, got ${got.size}; `
  for (const key of got.keys())
    if (!wanted.has(key)) return `${counts}unexpected ${key}: ${got.get(key)!.slice(0, 12).join(' ')}`
  for (const [key, a] of wanted) {
    const b = got.get(key)
    if (b === undefined) return `${counts}missing ${key}: ${a.slice(0, 12).join(' ')}`
    let at = 0
    while (at < a.length && at < b.length && near(a[at]!, b[at]!)) at++
    const around = (list: readonly string[]): string =>
      `${list.slice(Math.max(0, at - 5), at + 7).join(' ')} (of ${list.length})`
    if (at < a.length || at < b.length) return `${counts}${key}, number ${at}: wanted ${around(a)}, got ${around(b)}`
  }
  return null
}

export function difference(wanted: QueryResponse, got: QueryResponse): string | null {
  if (wanted.status === got.status) return numbersDifference(numbersOf(wanted), numbersOf(got))
  return `wanted ${JSON.stringify(wanted).slice(0, 500)}, got ${JSON.stringify(got).slice(0, 500)}`
}
