// Explains why an expression has no result: finds the first selector without series, and the matcher that excludes everything.
import { ApiFailure, callApi, messageOf, type Parameters } from '../server/api.ts'
import type { QueryPart, QueryParts } from '../../../protocols/http/query-parts.ts'
import { nearNames, suggestionOf } from '../../../protocols/http/similar-names.ts'
import { clockText, quoted, shortNumber } from '../text.ts'

type Matcher = Readonly<{ name: string; type: string; value: string }>
type Vector = Readonly<{ result: readonly Readonly<{ value: readonly [number, string] }>[] }>
type Node = Readonly<{ type?: string; name?: string; matchers?: readonly Matcher[] }> & { readonly [child: string]: unknown }

/** A partial response would suggest that a series does not exist. */
const complete = <T>(path: string, parameters: Parameters, signal: AbortSignal) =>
  callApi<T>(path, { ...parameters, partial_response: 'false' }, signal)

/** @param timeMs end of the time range of the query. */
export async function whyEmpty(expr: string, timeMs: number, signal: AbortSignal): Promise<string> {
  try {
    const { data: tree } = await callApi<Node>('api/v1/parse_query', { query: expr }, signal)
    const selectors = selectorsOf(tree)
    for (const matchers of selectors) {
      if ((await countOf(matchers, signal)) > 0) continue
      for (const matcher of matchers) {
        // Values of other metric names would not explain anything
        if (matcher.name === '__name__' && matcher.type === '=') continue
        const others = matchers.filter((other) => other !== matcher)
        if (others.length === 0 || (await countOf(others, signal)) === 0) continue
        return `${shown([matcher])} excludes every series of ${shown(others)}. ${await valuesOf(matcher.name, others, signal)}`
      }
      return `There is no series ${shown(matchers)} in the last hours.${await similarNames(matchers, signal)}`
    }
    for (const matchers of selectors) {
      const last = await lastSampleOf(matchers, timeMs, signal)
      if (last !== null && timeMs - last > lookbackMs) return `The last sample of ${shown(matchers)} was at ${clockText(last, timeMs)}.`
    }
    if (selectors.length === 0) return ''
    const { data: parts } = await callApi<QueryParts>('api/promhive/query_parts', { query: expr }, signal)
    return await whoLeavesNothing(parts.whole, String(timeMs / 1000), signal)
  } catch (thrown) {
    // Without one of its matchers, a selector may be invalid
    if (thrown instanceof ApiFailure && thrown.kind === 'bad_data') return ''
    return `The cause is unknown. ${messageOf(thrown).replace(/^partial response.*/, 'Some samples cannot be read now.')}`
  }
}

const comparisons = /^(==|!=|>=|<=|>|<) /

/** For the case that all selectors have samples: finds the innermost part of the expression without a result. */
async function whoLeavesNothing(part: QueryPart, time: string, signal: AbortSignal): Promise<string> {
  const numberOf = async (query: string): Promise<number | null> => {
    const { data } = await complete<Vector>('api/v1/query', { query, time }, signal)
    return data.result[0] === undefined ? null : Number(data.result[0].value[1])
  }
  const inputs = part.parts.filter(({ type }) => type === 'vector' || type === 'matrix')
  const vectors = inputs.filter(({ type }) => type === 'vector')
  for (const input of vectors) if ((await numberOf(`count(${input.text}\n)`)) === null) return whoLeavesNothing(input, time, signal)
  const [left] = vectors
  if (left !== undefined && inputs.length === 1 && comparisons.test(part.name)) {
    const [count, low, high] = await Promise.all(['count', 'min', 'max'].map((of) => numberOf(`${of}(${left.text}\n)`)))
    const values =
      low === high ? `the value is ${shortNumber(low ?? NaN)}` : `values are from ${shortNumber(low ?? NaN)} to ${shortNumber(high ?? NaN)}`
    return `${left.text} has ${count} series, and none is ${part.name}: ${values}.`
  }
  if (/^unless\b/.test(part.name)) return `Every series on the left of ${part.name} has a match on the right, which removes it.`
  if (vectors.length === 2)
    return `Both sides of ${part.name} have series, but no two with the same labels. on (…) or ignoring (…) says which labels count.`
  const [matrix] = inputs
  if (matrix?.type === 'matrix')
    return `${part.name} finds too few samples in ${matrix.text}: it needs two or more. Take a longer time than two scrapes are apart.`
  return `All its selectors have series: ${part.name} leaves nothing of them.`
}

/** A series without a sample for this time has ended, unless the server has another setting. */
const lookbackMs = 5 * 60_000

/** Time of the last sample within the day before; null if there is none. */
async function lastSampleOf(matchers: readonly Matcher[], timeMs: number, signal: AbortSignal): Promise<number | null> {
  const query = `max(max_over_time(timestamp(${textOf(matchers)})[1d:4m]))`
  const { data } = await complete<Vector>('api/v1/query', { query, time: String(timeMs / 1000) }, signal)
  const found = data.result[0]
  return found === undefined ? null : Number(found.value[1]) * 1000
}

function selectorsOf(node: unknown): (readonly Matcher[])[] {
  if (typeof node !== 'object' || node === null) return []
  if (Array.isArray(node)) return node.flatMap(selectorsOf)
  const { type, matchers } = node as Node
  if ((type === 'vectorSelector' || type === 'matrixSelector') && matchers !== undefined) return [matchers]
  return Object.values(node).flatMap(selectorsOf)
}

function textOf(matchers: readonly Matcher[]): string {
  return `{${matchers.map(({ name, type, value }) => `${JSON.stringify(name)}${type}${JSON.stringify(value)}`).join(', ')}}`.replaceAll(
    '"__name__"',
    '__name__',
  )
}

/** Formats matchers as users write them: `up{job="a"}`, or only `job="a"`. */
function shown(matchers: readonly Matcher[]): string {
  const name = matchers.find((one) => one.name === '__name__' && one.type === '=')?.value ?? ''
  const texts = matchers
    .filter((one) => one.name !== '__name__' || one.type !== '=')
    .map((one) => `${one.name}${one.type}${quoted(one.value)}`)
  if (texts.length === 0) return name
  return name === '' && texts.length === 1 ? texts[0]! : `${name}{${texts.join(', ')}}`
}

/** Suggests similar names, because the name may be misspelt. */
async function similarNames(matchers: readonly Matcher[], signal: AbortSignal): Promise<string> {
  const name = matchers.find((one) => one.name === '__name__' && one.type === '=')?.value
  if (name === undefined) return ''
  const { data } = await complete<readonly string[]>('api/v1/label/__name__/values', {}, signal)
  return suggestionOf(nearNames(name, data))
}

/** Whether a matcher also matches series without the label. */
function fitsEmpty({ type, value }: Matcher): boolean {
  if (type === '=' || type === '!=') return (value === '') === (type === '=')
  try {
    return new RegExp(`^(?:${value})$`).test('') === (type === '=~')
  } catch {
    return false
  }
}

async function countOf(matchers: readonly Matcher[], signal: AbortSignal): Promise<number> {
  // The server refuses selectors that match everything
  if (matchers.every(fitsEmpty)) return 0
  const { data } = await complete<readonly unknown[]>('api/v1/series', { 'match[]': textOf(matchers), limit: '1' }, signal)
  return data.length
}

async function valuesOf(name: string, matchers: readonly Matcher[], signal: AbortSignal): Promise<string> {
  if (!/^[a-zA-Z_]\w*$/.test(name)) return ''
  const { data } = await complete<readonly string[]>(`api/v1/label/${name}/values`, { 'match[]': textOf(matchers), limit: '6' }, signal)
  if (data.length === 0) return `They have no label ${name}.`
  return `They have ${name} ${data.slice(0, 5).map((value) => JSON.stringify(value)).join(', ')}${data.length > 5 ? ' and others' : ''}.` // prettier-ignore
}
