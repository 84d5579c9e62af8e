// Finds problems in names, labels and help texts of metrics. Source: prometheus/client_golang promlint.
import { appendAll } from '../../src/core/base/append-all.ts'
import { compareText, labelPairs, labelsKey } from '../../src/core/model/labels.ts'
import type { MetricFamily } from './lint-families.ts'

export type LintProblem = Readonly<{ metric: string; text: string }>

/** Problems sorted by metric, then by text. */
export function lintMetrics(families: readonly MetricFamily[]): LintProblem[] {
  return families
    .flatMap((family) => lintFamily(family).map((text) => ({ metric: family.name, text })))
    .sort((a, b) => compareText(a.metric, b.metric) || compareText(a.text, b.text))
}

const recommendedUnits = [
  'amperes',
  'bytes',
  'celsius',
  'grams',
  'joules',
  'kelvin',
  'meters',
  'metres',
  'seconds',
  'volts',
]
/** For each known unit, the base unit that names should use. */
const baseUnits: Readonly<Record<string, string>> = {
  ...Object.fromEntries(recommendedUnits.map((unit) => [unit, unit])),
  minutes: 'seconds',
  hours: 'seconds',
  days: 'seconds',
  weeks: 'seconds',
  kelvins: 'kelvin',
  fahrenheit: 'celsius',
  rankine: 'celsius',
  inches: 'meters',
  yards: 'meters',
  miles: 'meters',
  bits: 'bytes',
  calories: 'joules',
  pounds: 'grams',
  ounces: 'grams',
}
const unitPrefix = /^(?:pico|nano|micro|milli|centi|deci|deca|hecto|kilo|kibi|mega|mibi|giga|gibi|tera|tebi|peta|pebi)/
const abbreviations = new Set(['s', 'ms', 'us', 'ns', 'sec', 'b', 'kb', 'mb', 'gb', 'tb', 'pb', 'm', 'h', 'd'])
const camelCase = /[a-z][A-Z]/

function lintFamily({ name, type, help, metrics }: MetricFamily): string[] {
  const problems: string[] = []
  const isUntyped = type === 'unknown'
  if (help === null) problems.push('no help text')

  const found = findUnit(name)
  if (found !== null && found.unit !== found.base)
    problems.push(`use base unit "${found.base}" instead of "${found.unit}"`)

  const isTotal = name.endsWith('_total')
  if (type === 'counter' && !isTotal) problems.push('counter metrics should have "_total" suffix')
  else if (!isUntyped && type !== 'counter' && isTotal)
    problems.push('non-counter metrics should not have "_total" suffix')
  if (!isUntyped) appendAll(problems, reservedProblems(name, type, metrics))

  const lowerName = name.toLowerCase()
  const mentionsType = lowerName.includes(`_${type}_`) || lowerName.endsWith(`_${type}`)
  if (!isUntyped && mentionsType) {
    problems.push(`metric name should not include type '${type}'`)
  }
  if (name.includes(':')) problems.push("metric names should not contain ':'")
  if (camelCase.test(name)) problems.push("metric names should be written in 'snake_case' not 'camelCase'")
  for (const labels of metrics) {
    for (const [label] of labelPairs(labels)) {
      if (camelCase.test(label)) problems.push("label names should be written in 'snake_case' not 'camelCase'")
    }
  }

  // The first word is the namespace, not a unit
  const words = lowerName.split('_').slice(1)
  for (const word of words)
    if (abbreviations.has(word)) problems.push('metric names should not contain abbreviated units')
  appendAll(problems, duplicateProblems(metrics))
  return problems
}

/** Finds suffixes and labels that are reserved for histograms and summaries. */
function reservedProblems(name: string, type: string, metrics: MetricFamily['metrics']): string[] {
  const problems: string[] = []
  const isHistogram = type === 'histogram'
  const isSummary = type === 'summary'
  if (!isHistogram && name.endsWith('_bucket')) problems.push('non-histogram metrics should not have "_bucket" suffix')
  for (const suffix of ['_count', '_sum']) {
    if (!isHistogram && !isSummary && name.endsWith(suffix)) {
      problems.push(`non-histogram and non-summary metrics should not have "${suffix}" suffix`)
    }
  }
  for (const labels of metrics) {
    for (const [label] of labelPairs(labels)) {
      if (!isHistogram && label === 'le') problems.push('non-histogram metrics should not have "le" label')
      if (!isSummary && label === 'quantile') problems.push('non-summary metrics should not have "quantile" label')
    }
  }
  return problems
}

/** One problem for each metric that is repeated later. */
function duplicateProblems(metrics: MetricFamily['metrics']): string[] {
  const seen = new Set<string>()
  return metrics.flatMap((labels) => {
    const key = labelsKey(labels)
    if (seen.has(key)) return ['metric not unique']
    seen.add(key)
    return []
  })
}

/** The first word of a name that is a known unit, with or without a prefix such as `milli`. */
function findUnit(name: string): { unit: string; base: string } | null {
  for (const word of name.split('_')) {
    for (const candidate of [word, word.replace(unitPrefix, '')]) {
      if (Object.hasOwn(baseUnits, candidate)) return { unit: word, base: baseUnits[candidate]! }
    }
  }
  return null
}
