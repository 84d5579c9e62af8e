// Divides a selector whose series are too many for one request. The two parts have a pattern and its negation, so they
// cover each series once even if the source's lists of labels are incomplete. These only serve to balance the parts.
import { PromhiveError } from '../../../core/base/errors.ts'
import { compareText, metricNameLabel } from '../../../core/model/labels.ts'
import { download, type DownloadDependencies } from './download.ts'
import { apiRequest, type SourceAddress } from './source-api.ts'
import type { Selector } from './source.ts'
import type { TimeRange } from './time-ranges.ts'

const listBytesMax = 16 << 20
/** Ends the division if the source refuses requests for another reason than their size. */
const matchersMax = 40

/** Returns null if the source shows no label in which the series differ. */
export async function divideSelector(
  selector: Selector,
  range: TimeRange,
  address: SourceAddress,
  deps: DownloadDependencies,
): Promise<Selector[] | null> {
  const list = (path: string): Promise<string[]> =>
    download(apiRequest(address, path, { selector, range }), deps, async (response) => {
      await response.checkStatus()
      return listIn(await response.consume(listBytesMax, () => 0))
    }).catch((thrown: unknown) => {
      if (thrown instanceof PromhiveError && thrown.code !== 'STORAGE_FULL') return []
      throw thrown
    })
  const divideBy = async (name: string): Promise<Selector[] | null> => {
    const values = (await list(`label/${encodeURIComponent(name)}/values`)).sort(compareText)
    if (values.length < 2) return null
    const middle = values.length >> 1
    const value = `(?s)${patternFrom(values[middle]!, values[middle - 1]!)}`
    return (['=~', '!~'] as const).map((kind) => [...selector, { name, kind, value }])
  }

  if (selector.length >= matchersMax) return null
  let parts = await divideBy(metricNameLabel)
  if (parts === null) for (const name of await list('labels')) parts ??= await divideBy(name)
  return parts
}

function listIn(json: Uint8Array): string[] {
  try {
    const { data } = JSON.parse(new TextDecoder().decode(json)) as { data: unknown[] }
    return data.filter((item) => typeof item === 'string')
  } catch {
    return []
  }
}

/**
 * A pattern that matches `first` and all texts that are sorted after it, but not `previous` and those before it. Unlike
 * a list of the values, it is short. For `node` after `nginx`, it is like `[^\x00-n].*|n(?:[^\x00-n].*)`.
 */
export function patternFrom(first: string, previous: string): string {
  const code = first.codePointAt(0)!
  const literal = (point: number): string => `\\x{${point.toString(16)}}`
  if (code !== previous.codePointAt(0)) return `[${literal(code)}-\\x{10ffff}].*`
  const { length } = String.fromCodePoint(code)
  return `[^\\x00-${literal(code)}].*|${literal(code)}(?:${patternFrom(first.slice(length), previous.slice(length))})`
}
