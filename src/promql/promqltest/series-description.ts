// Parses series in test files: `metric{label="value"} 1 2+3x4 _ stale {{schema:1 count:3 sum:5 buckets:[1 2]}}x2`.
// Grammar: prometheus docs/configuration/unit_testing_rules.md and promql/parser (series descriptions).
// Used by promqltest and by unit tests of rules.
import { failure, success, type Result } from '../../core/base/result.ts'
import { counterReset, type CounterReset, type Histogram, type Span } from '../../core/model/histogram.ts'
import { add, subtract } from '../../core/model/histogram-arithmetic.ts'
import { noBuckets, noSpans } from '../../core/model/histogram-buckets.ts'
import { labelsFrom, quote, type Labels } from '../../core/model/labels.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { staleNaN } from '../../core/model/staleness.ts'
import { parseMetricSelector } from '../parse/parse.ts'

/**
 * An entry of a sequence. `hintSet`: the text states the counter reset hint of the histogram. `omitted`: there is no
 * sample at this step, written `_`.
 */
export type SequenceValue = Readonly<{ omitted: boolean; value: number; histogram: Histogram | null; hintSet: boolean }>

export type SeriesDescription = Readonly<{ labels: Labels; values: readonly SequenceValue[] }>

/** White space in PromQL, which does not include the no-break space. */
const blank = /[ \t\r\n]/
/** Most values that one item can stand for. */
const repeatMax = 1_000_000

/** The series with its first `valuesMax` values. */
export function parseSeriesDescription(line: string, valuesMax = Infinity): Result<SeriesDescription> {
  const end = metricEnd(line)
  const labels = parseMetric(line.slice(0, end))
  if (labels.problem !== null) return labels
  const values = parseSequence(line.slice(end), valuesMax)
  if (values.problem !== null) return values
  return success({ labels: labels.value, values: values.value })
}

/** Parses a metric such as `up{job="x"}`. Only `=` matchers are allowed, each for another label. */
export function parseMetric(text: string): Result<Labels> {
  const { matchers, problems } = parseMetricSelector(text)
  if (matchers === null) return failure(problems[0]?.message ?? 'bad metric')
  for (const matcher of matchers)
    if (matcher.kind !== '=') return failure(`label ${matcher.name} needs "=", has "${matcher.kind}"`)
  return success(labelsFrom(matchers.map((matcher) => [matcher.name, matcher.value] as const)))
}

/** End of the metric: after its closing brace, or at the first space if it has none. */
function metricEnd(line: string): number {
  let inside = false
  for (let i = 0; i < line.length; i++) {
    const char = line[i]!
    if (char === '"' || char === "'" || char === '`') {
      i = quoteEnd(line, i)
      continue
    }
    if (!inside && blank.test(char)) return i
    if (char === '{') inside = true
    else if (char === '}') return i + 1
  }
  return line.length
}

function quoteEnd(line: string, from: number): number {
  const quote = line[from]!
  for (let i = from + 1; i < line.length; i++) {
    if (line[i] === '\\' && quote !== '`') i++
    else if (line[i] === quote) return i
  }
  return line.length
}

const number = String.raw`(?:[0-9][0-9_]*\.?[0-9]*(?:[eE][+-]?[0-9]+)?|\.[0-9]+(?:[eE][+-]?[0-9]+)?|[iI][nN][fF]|[nN][aA][nN]|(?:[0-9]+(?:ms|[smhdwy]))+)`
/** A first value, optionally with an increment and a number of repetitions: `2+3x4`. */
const floatItem = new RegExp(String.raw`^([+-]?${number}|stale)(?:([+-]${number})?x([0-9]+))?$`)

/**
 * Parses the items after the metric. Values beyond `valuesMax` are left out, because tests
 * write `0x10000000` (0, repeated ten million times) to mean "forever".
 */
export function parseSequence(text: string, valuesMax = Infinity): Result<SequenceValue[]> {
  const out: SequenceValue[] = []
  let at = 0
  for (;;) {
    while (at < text.length && blank.test(text[at]!)) at++
    if (at >= text.length) return success(out)
    let end: number
    let problem: string | null
    if (text.startsWith('{{', at)) {
      end = histogramItemEnd(text, at)
      problem = parseHistogramItem(text.slice(at, end), out, valuesMax - out.length)
    } else {
      end = at
      while (end < text.length && !blank.test(text[end]!)) end++
      problem = parseFloatItem(text.slice(at, end), out, valuesMax - out.length)
    }
    if (problem !== null) return failure(problem)
    at = end
  }
}

/** Appends at most `most` values to `out`. Returns the problem, or null. */
function parseFloatItem(item: string, out: SequenceValue[], most: number): string | null {
  const omitted = /^_(?:x([0-9]+))?$/.exec(item)
  if (omitted !== null) {
    const times = Math.min(most, omitted[1] === undefined ? 1 : Number(omitted[1]))
    if (times > repeatMax) return `"${item}" stands for ${times} values, limit is ${repeatMax}`
    for (let i = 0; i < times; i++) out.push({ omitted: true, value: 0, histogram: null, hintSet: false })
    return null
  }
  const match = floatItem.exec(item)
  if (match === null) return `unexpected ${quote(item)} in series values, expected number or "stale"`
  let value = match[1] === 'stale' ? staleNaN : parseNumber(match[1]!)
  const step = match[2] === undefined ? 0 : parseNumber(match[2])
  const times = Math.min(most - 1, match[3] === undefined ? 0 : Number(match[3]))
  if (times > repeatMax) return `"${item}" stands for ${times} values, limit is ${repeatMax}`
  for (let i = 0; i <= times; i++) {
    out.push({ omitted: false, value, histogram: null, hintSet: false })
    if (match[2] !== undefined) value += step
  }
  return null
}

function parseNumber(text: string): number {
  const sign = text.startsWith('-') ? -1 : 1
  const bare = text.replace(/^[+-]/, '').replaceAll('_', '')
  if (/^inf$/i.test(bare)) return sign * Infinity
  if (/^nan$/i.test(bare)) return NaN
  if (/[smhdwy]$/.test(bare)) return (sign * parseDuration(bare).ms) / 1000
  // A leading zero means octal, as in Go.
  if (/^0[0-7]+$/.test(bare)) return sign * parseInt(bare, 8)
  return sign * Number(bare)
}

/** A histogram ends after its last `}}` and its repetition. */
function histogramItemEnd(text: string, from: number): number {
  let end = text.indexOf('}}', from)
  if (end < 0) return text.length
  end += 2
  if (text.startsWith('{{', end + 1) && (text[end] === '+' || text[end] === '-')) {
    const second = text.indexOf('}}', end)
    end = second < 0 ? text.length : second + 2
  }
  while (end < text.length && !blank.test(text[end]!)) end++
  return end
}

/** Like `parseFloatItem`, for `{{…}}`, `{{…}}x3` and `{{…}}+{{…}}x3`. */
function parseHistogramItem(item: string, out: SequenceValue[], most: number): string | null {
  const match = /^(\{\{[^}]*\}\})(?:([+-])(\{\{[^}]*\}\}))?(?:x([0-9]+))?$/.exec(item)
  if (match === null || (match[2] !== undefined && match[4] === undefined))
    return `unexpected ${quote(item)} in series values`
  const { value: base, problem: baseProblem } = parseTestHistogram(match[1]!)
  if (baseProblem !== null) return baseProblem
  const times = Math.min(most - 1, match[4] === undefined ? 0 : Number(match[4]))
  if (times > repeatMax) return `"${item}" stands for ${times} values, limit is ${repeatMax}`
  const { value: step, problem: stepProblem } = match[3] === undefined ? success(null) : parseTestHistogram(match[3])
  if (stepProblem !== null) return stepProblem
  let { histogram } = base
  const hintSet = step === null ? base.hintSet : step.hintSet
  for (let i = 0; i <= times; i++) {
    out.push({ omitted: false, value: 0, histogram, hintSet })
    if (step === null || i === times) continue
    if (histogram.schema > step.histogram.schema)
      return `error combining histograms: cannot merge from schema ${step.histogram.schema} to ${histogram.schema}`
    const combined = match[2] === '+' ? add(histogram, step.histogram) : subtract(histogram, step.histogram)
    if (combined === null)
      return 'cannot apply this operation on histograms with a mix of exponential and custom bucket schemas'
    histogram = combined.result
  }
  return null
}

const hints: Readonly<Record<string, CounterReset>> = {
  unknown: counterReset.unknown,
  reset: counterReset.reset,
  not_reset: counterReset.notReset,
  gauge: counterReset.gauge,
}

/**
 * `{{schema:1 count:3 sum:5 z_bucket:1 z_bucket_w:0.5 offset:2 buckets:[1 2] n_offset:1 n_buckets:[3]
 * counter_reset_hint:gauge}}`
 */
export function parseTestHistogram(text: string): Result<{ histogram: Histogram; hintSet: boolean }> {
  const body = text.slice(2, -2)
  const fields = new Map<string, string>()
  const pattern = /\s*([a-z_]+):(\[[^\]]*\]|[^\s[\]]+)/y
  let at = 0
  for (; body.slice(at).trim() !== ''; at = pattern.lastIndex) {
    pattern.lastIndex = at
    const match = pattern.exec(body)
    if (match === null)
      return failure(
        `unexpected "${body.slice(at).trim()}" in histogram description, expected a key, e.g. buckets:[5 10 7]`,
      )
    if (fields.has(match[1]!)) return failure(`duplicate key "${match[1]}" in histogram`)
    fields.set(match[1]!, match[2]!)
  }
  const problems: string[] = []
  const scalar = (name: string): number => {
    const value = fields.get(name)
    if (value === undefined) return 0
    if (!new RegExp(`^[+-]?${number}$`).test(value)) problems.push(`error parsing ${name} number: ${value}`)
    return parseNumber(value)
  }
  const list = (name: string): Float64Array | null => {
    const value = fields.get(name)
    if (value === undefined) return null
    const parts = value.replace(/^\[/, '').replace(/\]$/, '').trim().split(/\s+/)
    if (!value.startsWith('[') || parts.some((part) => !new RegExp(`^[+-]?${number}$`).test(part)))
      problems.push(`error parsing ${name}: ${value}`)
    return Float64Array.from(parts, parseNumber)
  }
  const positive = list('buckets') ?? noBuckets
  const negative = list('n_buckets') ?? noBuckets
  const spans = (buckets: Float64Array, offset: string): readonly Span[] =>
    buckets.length === 0 ? noSpans : [{ offset: scalar(offset), length: buckets.length }]
  const hint = fields.get('counter_reset_hint')
  if (hint !== undefined && hints[hint] === undefined)
    problems.push(`error parsing counter_reset_hint: unknown value ${hint}`)
  const histogram: Histogram = {
    isFloat: true,
    schema: scalar('schema'),
    zeroThreshold: scalar('z_bucket_w'),
    zeroCount: scalar('z_bucket'),
    count: scalar('count'),
    sum: scalar('sum'),
    positiveSpans: spans(positive, 'offset'),
    negativeSpans: spans(negative, 'n_offset'),
    positiveBuckets: positive,
    negativeBuckets: negative,
    customBounds: list('custom_values'),
    counterReset: hint === undefined ? counterReset.unknown : (hints[hint] ?? counterReset.unknown),
  }
  for (const name of fields.keys())
    if (!histogramKeys.has(name)) problems.push(`unknown key "${name}" in histogram description`)
  return problems.length > 0 ? failure(problems[0]!) : success({ histogram, hintSet: hint !== undefined })
}

const histogramKeys: ReadonlySet<string> = new Set([
  'schema',
  'z_bucket_w',
  'z_bucket',
  'count',
  'sum',
  'offset',
  'n_offset',
  'buckets',
  'n_buckets',
  'custom_values',
  'counter_reset_hint',
])
