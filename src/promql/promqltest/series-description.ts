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
  let isInBraces = false
  for (let i = 0; i < line.length; i++) {
    const char = line[i]!
    if (char === '"' || char === "'" || char === '`') {
      i = quoteEnd(line, i)
      continue
    }
    if (!isInBraces && blank.test(char)) return i
    if (char === '{') isInBraces = true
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

const exponentPattern = '(?:[eE][+-]?[0-9]+)?'
const decimalPattern = String.raw`[0-9][0-9_]*\.?[0-9]*${exponentPattern}|\.[0-9]+${exponentPattern}`
const infOrNanPattern = '[iI][nN][fF]|[nN][aA][nN]'
const durationPattern = '(?:[0-9]+(?:ms|[smhdwy]))+'
/** A number without its sign. */
const numberPattern = `(?:${decimalPattern}|${infOrNanPattern}|${durationPattern})`
const signedNumber = new RegExp(`^[+-]?${numberPattern}$`)
/** A first value, optionally with an increment and a number of repetitions: `2+3x4`. */
const floatItem = new RegExp(String.raw`^([+-]?${numberPattern}|stale)(?:([+-]${numberPattern})?x([0-9]+))?$`)

/**
 * Parses the items after the metric. Values beyond `valuesMax` are left out, because tests
 * write `0x10000000` (0, repeated ten million times) to mean "forever".
 */
export function parseSequence(text: string, valuesMax = Infinity): Result<SequenceValue[]> {
  const values: SequenceValue[] = []
  let position = 0
  for (;;) {
    while (position < text.length && blank.test(text[position]!)) position++
    if (position >= text.length) return success(values)

    let end: number
    let problem: string | null
    if (text.startsWith('{{', position)) {
      end = histogramItemEnd(text, position)
      problem = parseHistogramItem(text.slice(position, end), values, valuesMax - values.length)
    } else {
      end = position
      while (end < text.length && !blank.test(text[end]!)) end++
      problem = parseFloatItem(text.slice(position, end), values, valuesMax - values.length)
    }
    if (problem !== null) return failure(problem)
    position = end
  }
}

/** Appends at most `valuesMax` values to `values`. Returns the problem, or null. */
function parseFloatItem(item: string, values: SequenceValue[], valuesMax: number): string | null {
  const omitted = /^_(?:x([0-9]+))?$/.exec(item)
  if (omitted !== null) {
    const [, count = '1'] = omitted
    const times = Math.min(valuesMax, Number(count))
    if (times > repeatMax) return `"${item}" stands for ${times} values, limit is ${repeatMax}`
    for (let i = 0; i < times; i++) values.push({ omitted: true, value: 0, histogram: null, hintSet: false })
    return null
  }

  const match = floatItem.exec(item)
  if (match === null) return `unexpected ${quote(item)} in series values, expected number or "stale"`
  const [, firstText, incrementText, repeats = '0'] = match
  let value = firstText === 'stale' ? staleNaN : parseNumber(firstText!)
  const increment = incrementText === undefined ? null : parseNumber(incrementText)
  // The repetitions follow the first value, so `1x3` gives four values
  const times = Math.min(valuesMax - 1, Number(repeats))
  if (times > repeatMax) return `"${item}" stands for ${times} values, limit is ${repeatMax}`
  for (let i = 0; i <= times; i++) {
    values.push({ omitted: false, value, histogram: null, hintSet: false })
    if (increment !== null) value += increment
  }
  return null
}

function parseNumber(text: string): number {
  const sign = text.startsWith('-') ? -1 : 1
  const unsigned = text.replace(/^[+-]/, '').replaceAll('_', '')
  if (/^inf$/i.test(unsigned)) return sign * Infinity
  if (/^nan$/i.test(unsigned)) return NaN
  // A duration stands for its seconds
  if (/[smhdwy]$/.test(unsigned)) return (sign * parseDuration(unsigned).ms) / 1000
  // A leading zero means octal, as in Go.
  if (/^0[0-7]+$/.test(unsigned)) return sign * parseInt(unsigned, 8)
  return sign * Number(unsigned)
}

/** A histogram ends after its last `}}` and its repetition. */
function histogramItemEnd(text: string, from: number): number {
  let end = text.indexOf('}}', from)
  if (end < 0) return text.length
  end += '}}'.length
  const hasIncrement = text.startsWith('+{{', end) || text.startsWith('-{{', end)
  if (hasIncrement) {
    const closing = text.indexOf('}}', end)
    end = closing < 0 ? text.length : closing + '}}'.length
  }
  while (end < text.length && !blank.test(text[end]!)) end++
  return end
}

const histogramPattern = String.raw`\{\{[^}]*\}\}`
const histogramItem = new RegExp(`^(${histogramPattern})(?:([+-])(${histogramPattern}))?(?:x([0-9]+))?$`)

/** Like `parseFloatItem`, for `{{…}}`, `{{…}}x3` and `{{…}}+{{…}}x3`. */
function parseHistogramItem(item: string, values: SequenceValue[], valuesMax: number): string | null {
  const [, firstText, operator, incrementText, repeats] = histogramItem.exec(item) ?? []
  const lacksRepeats = operator !== undefined && repeats === undefined
  if (firstText === undefined || lacksRepeats) return `unexpected ${quote(item)} in series values`

  const { value: base, problem: baseProblem } = parseTestHistogram(firstText)
  if (baseProblem !== null) return baseProblem
  const times = Math.min(valuesMax - 1, Number(repeats ?? 0))
  if (times > repeatMax) return `"${item}" stands for ${times} values, limit is ${repeatMax}`
  const { value: increment, problem: incrementProblem } =
    incrementText === undefined ? success(null) : parseTestHistogram(incrementText)
  if (incrementProblem !== null) return incrementProblem

  let { histogram } = base
  const hintSet = increment === null ? base.hintSet : increment.hintSet
  for (let i = 0; i <= times; i++) {
    values.push({ omitted: false, value: 0, histogram, hintSet })
    if (increment === null || i === times) continue
    if (histogram.schema > increment.histogram.schema)
      return `error combining histograms: cannot merge from schema ${increment.histogram.schema} to ${histogram.schema}`
    const combined = operator === '+' ? add(histogram, increment.histogram) : subtract(histogram, increment.histogram)
    if (combined === null)
      return 'cannot apply this operation on histograms with a mix of exponential and custom bucket schemas'
    histogram = combined.result
  }
  return null
}

const hintsByName: Readonly<Record<string, CounterReset>> = {
  unknown: counterReset.unknown,
  reset: counterReset.reset,
  not_reset: counterReset.notReset,
  gauge: counterReset.gauge,
}

/** Splits the text between `{{` and `}}` into its keys and their values. */
function parseHistogramFields(body: string): Result<Map<string, string>> {
  const fields = new Map<string, string>()
  // `key:[list]` or `key:value`
  const pattern = /\s*([a-z_]+):(\[[^\]]*\]|[^\s[\]]+)/y
  for (let position = 0; body.slice(position).trim() !== ''; position = pattern.lastIndex) {
    const match = pattern.exec(body)
    if (match === null)
      return failure(
        `unexpected "${body.slice(position).trim()}" in histogram description, expected a key, e.g. buckets:[5 10 7]`,
      )
    const [, key, value] = match
    if (fields.has(key!)) return failure(`duplicate key "${key}" in histogram`)
    fields.set(key!, value!)
  }
  return success(fields)
}

/**
 * `{{schema:1 count:3 sum:5 z_bucket:1 z_bucket_w:0.5 offset:2 buckets:[1 2] n_offset:1 n_buckets:[3]
 * counter_reset_hint:gauge}}`
 */
export function parseTestHistogram(text: string): Result<{ histogram: Histogram; hintSet: boolean }> {
  const parsed = parseHistogramFields(text.slice('{{'.length, -'}}'.length))
  if (parsed.problem !== null) return parsed
  const fields = parsed.value

  const problems: string[] = []
  const numberField = (name: string): number => {
    const value = fields.get(name)
    if (value === undefined) return 0
    if (!signedNumber.test(value)) problems.push(`error parsing ${name} number: ${value}`)
    return parseNumber(value)
  }
  const listField = (name: string): Float64Array | null => {
    const value = fields.get(name)
    if (value === undefined) return null
    const parts = value.replace(/^\[/, '').replace(/\]$/, '').trim().split(/\s+/)
    if (!value.startsWith('[') || parts.some((part) => !signedNumber.test(part)))
      problems.push(`error parsing ${name}: ${value}`)
    return Float64Array.from(parts, parseNumber)
  }

  const positive = listField('buckets') ?? noBuckets
  const negative = listField('n_buckets') ?? noBuckets
  const spans = (buckets: Float64Array, offsetKey: string): readonly Span[] =>
    buckets.length === 0 ? noSpans : [{ offset: numberField(offsetKey), length: buckets.length }]
  const hint = fields.get('counter_reset_hint')
  if (hint !== undefined && hintsByName[hint] === undefined)
    problems.push(`error parsing counter_reset_hint: unknown value ${hint}`)

  const histogram: Histogram = {
    isFloat: true,
    schema: numberField('schema'),
    zeroThreshold: numberField('z_bucket_w'),
    zeroCount: numberField('z_bucket'),
    count: numberField('count'),
    sum: numberField('sum'),
    positiveSpans: spans(positive, 'offset'),
    negativeSpans: spans(negative, 'n_offset'),
    positiveBuckets: positive,
    negativeBuckets: negative,
    customBounds: listField('custom_values'),
    counterReset: hint === undefined ? counterReset.unknown : (hintsByName[hint] ?? counterReset.unknown),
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
