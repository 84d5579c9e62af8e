// Finds the options of a variable: the request to the API, and the parts of its answer that match a pattern.
//
// The pattern is the variable's regular expression. If it may be slow, it runs in a worker and finds nothing until
// `settlePatterns` has waited for its results.
//
// `Finds` are the pattern's matches in one text. Each has its named `groups`, and `parts`: the whole match, then the
// numbered groups.
import type { VariableData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { findsOf, settlePatterns, wholePattern, type Finds } from '../patterns/patterns.ts'
import type { Option } from './variables.ts'

export type OptionsRequest = Readonly<{
  path: string
  parameters: Readonly<Record<string, string>>
  /** Converts the response's data to the texts from which options are made. */
  read: (data: unknown) => readonly string[]
}>

type Labels = Readonly<Record<string, string>>
type Vector = Readonly<{
  result: readonly Readonly<{ metric: Labels; value?: readonly [number, string] }>[] | readonly [number, string]
}>

const labelValuesQuery = /^label_values\((?:(.+),)?\s*([a-zA-Z_$]\w*)\s*\)$/s

const texts = (data: unknown): readonly string[] => data as readonly string[]

/**
 * Translates Grafana's `label_values(…)`, `label_names(…)`, `metrics(…)` and `query_result(…)`. Any other text is a
 * selector of series. Null for an empty query.
 * @param query has all variables replaced.
 */
export function optionsRequestOf(query: string, startMs: number, endMs: number): OptionsRequest | null {
  const text = query.trim()
  if (text === '') return null
  const range = { start: String(startMs / 1000), end: String(endMs / 1000) }

  const values = labelValuesQuery.exec(text)
  if (values !== null) {
    const selector = values[1]?.trim() ?? ''
    return {
      path: `api/v1/label/${values[2]!}/values`,
      parameters: { ...range, ...(!['', '{}'].includes(selector) && { 'match[]': selector }) },
      read: texts,
    }
  }

  const names = /^label_names\((.*)\)$/s.exec(text)
  if (names !== null)
    return {
      path: 'api/v1/labels',
      parameters: { ...range, ...(names[1]!.trim() !== '' && { 'match[]': names[1]! }) },
      read: texts,
    }

  const metrics = /^metrics\((.*)\)$/s.exec(text)
  if (metrics !== null) {
    const selector = `{__name__=~${JSON.stringify(`.*(?:${metrics[1]!}).*`)}}`
    return { path: 'api/v1/label/__name__/values', parameters: { ...range, 'match[]': selector }, read: texts }
  }

  const result = /^query_result\((.*)\)$/s.exec(text)
  if (result !== null)
    return { path: 'api/v1/query', parameters: { query: result[1]!, time: range.end }, read: readResult }
  return {
    path: 'api/v1/series',
    parameters: { ...range, 'match[]': text },
    read: (data) => (data as readonly Labels[]).map(seriesOf),
  }
}

function seriesOf(labels: Labels): string {
  const { __name__: name = '', ...rest } = labels
  return `${name}{${Object.entries(rest)
    .map(([label, value]) => `${label}="${value}"`)
    .join(',')}}`
}

/** Returns a line for each series: labels, value, and time in ms. Patterns of dashboards extract parts of it. */
function readResult(data: unknown): readonly string[] {
  const { result } = data as Vector
  const line = (labels: string, [seconds, value]: readonly [number, string]): string =>
    `${labels} ${value} ${Math.round(seconds * 1000)}`
  // A scalar is a bare `[time, value]`
  if (typeof result[0] === 'number') return [line('', result as readonly [number, string]).trim()]
  return (result as Exclude<Vector['result'], readonly [number, string]>).map(({ metric, value }) =>
    line(seriesOf(metric), value ?? [0, '']),
  )
}

/**
 * The groups `value` and `text` of a match become value and text of an option. Without them, the first group is the
 * option.
 */
function optionsIn(finds: Finds, text: string): readonly Option[] {
  if (finds.length === 0) return []
  const value = finds.find(({ groups }) => groups['value'] !== undefined)?.groups['value']
  const shown = finds.find(({ groups }) => groups['text'] !== undefined)?.groups['text']
  if (value !== undefined || shown !== undefined) return [{ value: (value ?? shown)!, text: (shown ?? value)! }]

  const withGroup = finds.filter(({ parts }) => parts.length > 1)
  if (withGroup.length === 0) return [{ text, value: text }]
  return withGroup.map(({ parts: [, first = ''] }) => ({ text: first, value: first }))
}

/** @param finds matches of the pattern in each answer; null if there is no pattern. */
export function optionsOf(
  answers: readonly string[],
  finds: readonly Finds[] | null,
  sort: VariableData['sort'],
): readonly Option[] {
  const all =
    finds === null
      ? answers.map((text) => ({ text, value: text }))
      : answers.flatMap((text, i) => optionsIn(finds[i] ?? [], text))
  const unique = [...new Map(all.map((one) => [one.value, one])).values()]
  return sorted(unique, sort)
}

/** Adds the fixed options from the dashboard's JSON to those that the query has found. Drops found duplicates. */
export function withFixedOptions(
  found: readonly Option[],
  { options, optionsOrder, sort }: VariableData,
): readonly Option[] {
  const others = found.filter(({ value }) => !options.some((one) => one.value === value))
  return optionsOrder === 'after'
    ? [...others, ...options]
    : sorted([...options, ...others], optionsOrder === 'sorted' ? sort : 0)
}

const numberIn = (text: string): number => Number(/\d+/.exec(text)?.[0] ?? -1)

/**
 * @param sort Grafana's number: 0 unsorted, 1 alphabetical, 3 by the first number, 5 ignoring case, 7 natural. The even
 * number after each is its descending order.
 */
function sorted(options: readonly Option[], sort: number): readonly Option[] {
  if (sort === 0) return options
  // Without the direction: 1 alphabetical, 2 by the first number, 3 ignoring case, 4 natural
  const kind = Math.ceil(sort / 2)
  const compare = (a: string, b: string): number => {
    if (kind === 2) return numberIn(a) - numberIn(b)
    if (kind === 3) return a.toLowerCase() < b.toLowerCase() ? -1 : Number(a.toLowerCase() > b.toLowerCase())
    if (kind === 4) return a.localeCompare(b, 'en', { numeric: true })
    return a < b ? -1 : Number(a > b)
  }
  const ascending = options.toSorted((a, b) => compare(a.text, b.text))
  return sort % 2 === 0 ? ascending.toReversed() : ascending
}

/** The options that a variable's pattern finds in these texts. @param pattern '' accepts all. */
export async function matchingOptions(
  values: readonly string[],
  pattern: string,
  sort: number,
): Promise<readonly Option[]> {
  if (pattern === '') return optionsOf(values, null, sort)

  // Repeats until no result from the worker was missing
  for (;;) {
    const finds = values.map((text) => findsOf(wholePattern(pattern), text))
    if (!(await settlePatterns())) return optionsOf(values, finds, sort)
  }
}

/**
 * Chooses the variables' values for a link from an alert with `labels`. A variable that lists the values of one of
 * these labels gets that value. One that lists another label of the same metric is looked up: an alert has a machine's
 * `instance`, but not its `nodename`.
 * @param labelValues returns the values of a label in the series of a selector.
 * @returns names and values for the address.
 */
export async function valuesForLabels(
  variables: readonly VariableData[],
  labels: Labels,
  labelValues: (label: string, selector: string) => Promise<readonly string[]>,
): Promise<readonly (readonly [name: string, value: string])[]> {
  // The metric and label of each `label_values(metric, label)`. Any other variable stands for the label of its own name
  const sources = variables.map(({ name, kind, query, pattern }) => {
    const [, selector = '', label] = (kind === 'query' ? labelValuesQuery.exec(query.trim()) : null) ?? []
    const metric = /^\s*([\w:]+)\s*(?:\{|$)/.exec(selector)?.[1] ?? ''
    return { name, metric, label: label ?? name, pattern: label === undefined ? '' : pattern }
  })

  /** The value of the label `wanted` in the metric's series that have the known labels, if it is unique. */
  const lookUp = async (metric: string, wanted: string): Promise<string | undefined> => {
    const known = sources.filter((one) => one.metric === metric && one.label in labels)
    if (metric === '' || known.length === 0) return undefined
    const values = await labelValues(
      wanted,
      `${metric}{${known.map(({ label }) => `${label}=${JSON.stringify(labels[label])}`).join(',')}}`,
    )
    return values.length === 1 ? values[0] : undefined
  }

  const found = sources.map(async ({ name, metric, label, pattern }) => {
    const value = labels[label] ?? (await lookUp(metric, label))
    if (value === undefined) return []
    // The variable's pattern may extract a part of the value, such as a host without its port
    const [option] = await matchingOptions([value], pattern, 0)
    return [[name, option?.value ?? value] as const]
  })
  return (await Promise.all(found)).flat()
}
