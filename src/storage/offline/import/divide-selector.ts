// Divides a selector whose series are too many for one request. The two parts have a pattern and its negation, so they
// cover each series once even if the source's lists of labels are incomplete. Those lists only balance the parts.
import { compareText, metricNameLabel } from '../../../core/model/labels.ts'
import type { DownloadDependencies } from './download.ts'
import { apiRequest, optionalData, type SourceAddress } from './source-api.ts'
import type { Selector } from './source.ts'
import type { TimeRange } from './time-ranges.ts'

/** Ends the division if the source refuses requests for another reason than their size. */
const matchersMax = 40

/** Returns null if the source shows no label in which the series differ. */
export async function divideSelector(
  selector: Selector,
  range: TimeRange,
  address: SourceAddress,
  deps: DownloadDependencies,
): Promise<Selector[] | null> {
  const list = async (path: string): Promise<string[]> => {
    const data = await optionalData(apiRequest(address, path, { selector, range }), deps)
    return Array.isArray(data) ? data.filter((item) => typeof item === 'string') : []
  }
  const divideBy = async (name: string): Promise<Selector[] | null> => {
    const values = [...new Set(await list(`label/${encodeURIComponent(name)}/values`))]
    if (values.length < 2) return null
    const value = dividingPattern(values)
    return (['=~', '!~'] as const).map((kind) => [...selector, { name, kind, value }])
  }

  if (selector.length >= matchersMax) return null
  let parts = await divideBy(metricNameLabel)
  if (parts === null) for (const name of await list('labels')) parts ??= await divideBy(name)
  return parts
}

/**
 * A pattern that matches about half of these distinct values, and never all. It has their common prefix and a range for
 * the next character, such as `node_[m-x].*`. A list of the values would be too long for a URL.
 */
export function dividingPattern(values: readonly string[]): string {
  const sorted = values.toSorted(compareText)
  const first = Array.from(sorted[0]!)
  const last = Array.from(sorted.at(-1)!)
  const prefix = last.slice(
    0,
    last.findIndex((character, i) => character !== first[i]),
  )
  const { length } = prefix.join('')

  // The range begins at `start`: the index nearest to the middle at which the character after the prefix changes
  const codes = sorted.map((value) => value.codePointAt(length))
  const middle = sorted.length / 2
  let start = codes.indexOf(codes.at(-1))
  for (let i = 1; i < codes.length; i++)
    if (codes[i] !== codes[i - 1] && Math.abs(i - middle) < Math.abs(start - middle)) start = i

  const literalPrefix = prefix.map((character) => literal(character.codePointAt(0)!)).join('')
  return `(?s)${literalPrefix}[${literal(codes[start]!)}-${literal(codes.at(-1)!)}].*`
}

function literal(code: number): string {
  const character = String.fromCodePoint(code)
  return /\w/.test(character) ? character : `\\x{${code.toString(16)}}`
}
