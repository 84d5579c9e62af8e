// A recipe is the choices in the query builder: metric, calculation, filters and grouping. This file converts a recipe
// to PromQL and back. Dashboards store only the expression, so the recipe is parsed from it for editing.
import type { Metric } from '../../../../../../protocols/http/metric-types.ts'
import { matchersText, readMatchers, type Matcher } from '../../../alerts/matchers.ts'

export const calculationNames = {
  rate: 'Rate per second',
  ratio: 'Share of all',
  increase: 'Increase in the time range',
  p50: 'Median',
  p90: '90th percentile',
  p95: '95th percentile',
  p99: '99th percentile',
  heatmap: 'Heat map',
  mean: 'Average',
  observations: 'Observations per second',
  value: 'Value of each series',
  sum: 'Sum',
  avg: 'Average',
  min: 'Minimum',
  max: 'Maximum',
} as const
export type Calculation = keyof typeof calculationNames

export type Recipe = Readonly<{
  metric: Metric
  calculation: Calculation
  filters: readonly Matcher[]
  /** The labels to group by. */
  by: readonly string[]
}>

const ofGauge = ['value', 'sum', 'avg', 'min', 'max'] as const
/** The calculations for each type of metric, the suggested one first. */
const ofType: Readonly<Record<Metric['type'], readonly Calculation[]>> = {
  counter: ['rate', 'ratio', 'increase'],
  histogram: ['p90', 'p50', 'p95', 'p99', 'heatmap', 'mean', 'observations'],
  summary: ['mean', 'observations'],
  gauge: ofGauge,
  unknown: [...ofGauge, 'rate'],
}

/** Whether a label usually says how a request has ended. */
export const isOutcome = (label: string): boolean => /(^|[_.])(code|status|result|outcome)$/.test(label)

/**
 * The calculations that fit, with the suggested one first. A ratio compares the filtered outcomes with all outcomes.
 */
export const calculationsFor = ({ metric, filters }: Pick<Recipe, 'metric' | 'filters'>): readonly Calculation[] =>
  ofType[metric.type].filter((one) => one !== 'ratio' || filters.some(({ name }) => isOutcome(name)))

/** Replaces a calculation that does not fit the other choices. */
export function consistent(recipe: Recipe): Recipe {
  const fitting = calculationsFor(recipe)
  const calculation = fitting.includes(recipe.calculation) ? recipe.calculation : fitting[0]!
  if (calculation === 'heatmap') return { ...recipe, by: [] }
  return { ...recipe, calculation: calculation === 'value' && recipe.by.length > 0 ? 'sum' : calculation }
}

const labelText = (label: string): string => (/^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label))

function selectorText(name: string, filters: readonly Matcher[]): string {
  const isPlain = /^[a-zA-Z_:][\w:]*$/.test(name)
  // Unlike Alertmanager, PromQL wants quotes around label names with dots.
  // Prints each matcher with the placeholder name `_`, and replaces that by the label
  const matchers = filters.map((one) => labelText(one.name) + matchersText([{ ...one, name: '_' }]).slice(1))
  const inside = [...(isPlain ? [] : [JSON.stringify(name)]), ...matchers].join(', ')
  return (isPlain ? name : '') + (inside === '' ? '' : `{${inside}}`)
}

export function promqlOf({ metric: { name, type, hasBuckets }, calculation, filters, by }: Recipe): string {
  const aggregated = (operator: string, inner: string, labels = by): string =>
    labels.length === 0 ? `${operator}(${inner})` : `${operator} by (${labels.map(labelText).join(', ')}) (${inner})`
  const rate = (suffix: string, labels = by, matchers = filters): string =>
    aggregated('sum', `rate(${selectorText(name + suffix, matchers)}[$__rate_interval])`, labels)
  const isNative = type === 'histogram' && !hasBuckets
  const buckets = isNative ? rate('') : rate('_bucket', ['le', ...by])
  switch (calculation) {
    case 'rate':
      return rate('')
    case 'ratio': {
      const others = filters.filter((one) => !isOutcome(one.name))
      const all = rate('', by, others)
      // A counter of errors may not exist before the first error
      return `(${rate('')} or 0 * ${all}) / ${all}`
    }
    case 'increase':
      return aggregated('sum', `increase(${selectorText(name, filters)}[$__range])`)
    case 'p50':
    case 'p90':
    case 'p95':
    case 'p99':
      return `histogram_quantile(${Number(calculation.slice(1)) / 100}, ${buckets})`
    case 'heatmap':
      return buckets
    case 'mean':
      return isNative ? `histogram_avg(${buckets})` : `${rate('_sum')} / ${rate('_count')}`
    case 'observations':
      return isNative ? `histogram_count(${buckets})` : rate('_count')
    case 'value':
      return selectorText(name, filters)
    case 'sum':
    case 'avg':
    case 'min':
    case 'max':
      return aggregated(calculation, selectorText(name, filters))
  }
}

const quoted = String.raw`"(?:[^"\\]|\\.)*"`
/** Matches from the start of an expression to the end of its first `by (…)`, and captures the list of labels. */
const grouping = new RegExp(String.raw`^[^"]*?\bby ?\(((?:${quoted}|[^")])*)\)`)
/** A selector is followed by its range, by the end of an aggregation, or by nothing. */
const selector = new RegExp(String.raw`(?:^|\()([a-zA-Z_:][\w:]*)?(?:\{((?:${quoted}|[^"}])*)\})?(?=[[)]|$)`)
/** A quoted metric name at the start of a selector's braces, and the matchers after it. */
const leadingName = new RegExp(`^(${quoted})(?:,|$)(.*)`, 's')
/** Uses the parser of matchers to remove the quotes and escapes of a string. */
const unquoted = (text: string): string => readMatchers(`_=${text}`)?.[0]?.value ?? ''
const withoutSpaces = (expr: string): string => expr.replace(new RegExp(String.raw`(${quoted})|\s+`, 'g'), '$1')
/** Longer expressions were not made by the builder. */
const lengthMax = 10_000

/**
 * Null if the builder would not write this expression. Extracts metric, filters and grouping, and then tries which
 * calculation reproduces the expression.
 */
export function recipeOf(expr: string, metrics: ReadonlyMap<string, Metric>): Recipe | null {
  if (expr.length > lengthMax) return null
  const [, plainName, inside = ''] = selector.exec(expr.replace(grouping, '').trim()) ?? []
  const [, quotedName, rest = inside] = plainName === undefined ? (leadingName.exec(inside) ?? []) : []
  const name = plainName ?? unquoted(quotedName ?? '')
  const metric = metrics.get(name) ?? metrics.get(name.replace(/_(bucket|sum|count)$/, ''))
  const filters = readMatchers(rest)
  if (metric === undefined || filters === null) return null
  const labels = (grouping.exec(expr)?.[1]?.match(new RegExp(String.raw`${quoted}|\w+`, 'g')) ?? []).map(unquoted)
  const by = labels.filter((label) => label !== 'le' || !metric.hasBuckets)
  const candidates = calculationsFor({ metric, filters }).map((calculation) => ({ metric, calculation, filters, by }))
  return candidates.find((one) => withoutSpaces(promqlOf(one)) === withoutSpaces(expr)) ?? null
}
