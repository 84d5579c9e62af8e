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
type Sample = readonly [seconds: number, value: string]
type Vector = readonly Readonly<{ metric: Labels; value?: Sample }>[]

// Grafana's numbers for the order of options. The even number after each odd one is its descending order
const unsorted = 0
const alphabetical = 1
const byFirstNumber = 3
const ignoringCase = 5
const natural = 7

/** `label_values(selector, label)`, where the selector is optional. */
const labelValuesQuery = /^label_values\((?:(.+),)?\s*([a-zA-Z_$]\w*)\s*\)$/s

const leadingMetricName = /^\s*([\w:]+)\s*(?:\{|$)/

const readTexts = (data: unknown): readonly string[] => data as readonly string[]

/**
 * Translates Grafana's `label_values(…)`, `label_names(…)`, `metrics(…)` and `query_result(…)`. Any other text is a
 * selector of series. Null for an empty query.
 * @param query has all variables replaced.
 */
export function optionsRequestOf(query: string, startMs: number, endMs: number): OptionsRequest | null {
  const text = query.trim()
  if (text === '') return null
  const range = { start: String(startMs / 1000), end: String(endMs / 1000) }

  const [, selectorArgument = '', label] = labelValuesQuery.exec(text) ?? []
  if (label !== undefined) {
    const selector = selectorArgument.trim()
    const selectsAll = selector === '' || selector === '{}'
    return {
      path: `api/v1/label/${label}/values`,
      parameters: selectsAll ? range : { ...range, 'match[]': selector },
      read: readTexts,
    }
  }

  const [, namesSelector] = /^label_names\((.*)\)$/s.exec(text) ?? []
  if (namesSelector !== undefined)
    return {
      path: 'api/v1/labels',
      parameters: namesSelector.trim() === '' ? range : { ...range, 'match[]': namesSelector },
      read: readTexts,
    }

  const [, metricPattern] = /^metrics\((.*)\)$/s.exec(text) ?? []
  if (metricPattern !== undefined) {
    const selector = `{__name__=~${JSON.stringify(`.*(?:${metricPattern}).*`)}}`
    return { path: 'api/v1/label/__name__/values', parameters: { ...range, 'match[]': selector }, read: readTexts }
  }

  const [, expression] = /^query_result\((.*)\)$/s.exec(text) ?? []
  if (expression !== undefined)
    return { path: 'api/v1/query', parameters: { query: expression, time: range.end }, read: readResult }

  return {
    path: 'api/v1/series',
    parameters: { ...range, 'match[]': text },
    read: (data) => (data as readonly Labels[]).map(seriesText),
  }
}

function seriesText(labels: Labels): string {
  const { __name__: name = '', ...otherLabels } = labels
  const pairs = Object.entries(otherLabels).map(([label, value]) => `${label}="${value}"`)
  return `${name}{${pairs.join(',')}}`
}

/** Returns a line for each series: labels, value, and time in ms. Patterns of dashboards extract parts of it. */
function readResult(data: unknown): readonly string[] {
  const { result } = data as Readonly<{ result: Vector | Sample }>
  const sampleText = ([seconds, value]: Sample): string => `${value} ${Math.round(seconds * 1000)}`

  // A scalar is a bare `[time, value]`
  if (typeof result[0] === 'number') return [sampleText(result as Sample).trim()]

  // A series of native histograms has no `value`
  const emptySample: Sample = [0, '']
  return (result as Vector).map(({ metric, value }) => `${seriesText(metric)} ${sampleText(value ?? emptySample)}`)
}

/**
 * The groups `value` and `text` of a match become value and text of an option. Without them, the first group is the
 * option.
 */
function optionsIn(finds: Finds, text: string): readonly Option[] {
  if (finds.length === 0) return []
  const value = finds.find(({ groups }) => groups['value'] !== undefined)?.groups['value']
  const optionText = finds.find(({ groups }) => groups['text'] !== undefined)?.groups['text']
  if (value !== undefined || optionText !== undefined)
    return [{ value: (value ?? optionText)!, text: (optionText ?? value)! }]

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
  const candidates =
    finds === null
      ? answers.map((text) => ({ text, value: text }))
      : answers.flatMap((text, i) => optionsIn(finds[i] ?? [], text))
  const unique = [...new Map(candidates.map((option) => [option.value, option])).values()]
  return sortOptions(unique, sort)
}

/** Adds the fixed options from the dashboard's JSON to the query's. A fixed one replaces any of the same value. */
export function withFixedOptions(
  queried: readonly Option[],
  { options, optionsOrder, sort }: VariableData,
): readonly Option[] {
  const others = queried.filter(({ value }) => !options.some((option) => option.value === value))
  if (optionsOrder === 'after') return [...others, ...options]
  return sortOptions([...options, ...others], optionsOrder === 'sorted' ? sort : unsorted)
}

/** A text without digits gives -1, so that it is sorted first. */
const firstNumberIn = (text: string): number => Number(/\d+/.exec(text)?.[0] ?? -1)

function compareCodeUnits(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

const comparators: Readonly<Record<number, (a: string, b: string) => number>> = {
  [alphabetical]: compareCodeUnits,
  [byFirstNumber]: (a, b) => firstNumberIn(a) - firstNumberIn(b),
  [ignoringCase]: (a, b) => compareCodeUnits(a.toLowerCase(), b.toLowerCase()),
  [natural]: (a, b) => a.localeCompare(b, 'en', { numeric: true }),
}

/** @param sort Grafana's number for the order. */
function sortOptions(options: readonly Option[], sort: number): readonly Option[] {
  if (sort === unsorted) return options

  const isDescending = sort % 2 === 0
  const compare = comparators[isDescending ? sort - 1 : sort] ?? compareCodeUnits
  const ascending = options.toSorted((a, b) => compare(a.text, b.text))
  return isDescending ? ascending.toReversed() : ascending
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
    const wasIncomplete = await settlePatterns()
    if (!wasIncomplete) return optionsOf(values, finds, sort)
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
    const match = kind === 'query' ? labelValuesQuery.exec(query.trim()) : null
    const [, selector = '', label] = match ?? []
    const [, metric = ''] = leadingMetricName.exec(selector) ?? []
    return { name, metric, label: label ?? name, pattern: label === undefined ? '' : pattern }
  })

  /** The value of `wantedLabel` in the metric's series that have the alert's labels. Undefined unless it is unique. */
  const lookUp = async (metric: string, wantedLabel: string): Promise<string | undefined> => {
    const sourcesWithValue = sources.filter((source) => source.metric === metric && source.label in labels)
    if (metric === '' || sourcesWithValue.length === 0) return undefined

    const matchers = sourcesWithValue.map(({ label }) => `${label}=${JSON.stringify(labels[label])}`)
    const values = await labelValues(wantedLabel, `${metric}{${matchers.join(',')}}`)
    return values.length === 1 ? values[0] : undefined
  }

  const pendingEntries = sources.map(async ({ name, metric, label, pattern }) => {
    const value = labels[label] ?? (await lookUp(metric, label))
    if (value === undefined) return []
    // The variable's pattern may extract a part of the value, such as a host without its port
    const [option] = await matchingOptions([value], pattern, unsorted)
    return [[name, option?.value ?? value] as const]
  })
  return (await Promise.all(pendingEntries)).flat()
}
