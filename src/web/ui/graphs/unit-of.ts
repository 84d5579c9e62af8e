// Derives the unit of an expression's values from the names of its metrics. By Prometheus' conventions, a name ends
// with its unit, such as `_seconds`. Units are identified by Grafana's names.
//
// A `QueryPart` is a node of the syntax tree: `name` is its operation, such as `sum by (job)` or `/`, `parts` are its
// operands, and `text` is its whole expression.
import { mayBeTimestamp } from '../../../../protocols/http/metric-types.ts'
import type { QueryPart } from '../../../../protocols/http/query-parts.ts'

/** `of` is the unit's name, or '' for a plain number. `isRate`: the values are that unit per second. */
type Unit = Readonly<{ of: string; isRate: boolean }>
const none: Unit = { of: '', isRate: false }

/** Units by the last word of a metric's name. */
const words: Readonly<Record<string, string>> = {
  seconds: 's',
  milliseconds: 'ms',
  bytes: 'bytes',
  ratio: 'percentunit',
  percent: 'percent',
  celsius: 'celsius',
  volts: 'volt',
  amperes: 'amp',
  joules: 'joule',
  watts: 'watt',
  hertz: 'hertz',
}
/** Units for rates. Seconds per second are a plain number, such as the number of busy CPUs. */
const rates: Readonly<Record<string, string>> = { bytes: 'binBps', joule: 'watt', '': 'count:/s' }
const comparisons = /^(==|!=|>=|<=|>|<)/
/** Functions whose result is a count, whatever their argument is. */
const counting =
  /^(count|count_values|group|changes|resets|count_over_time|present_over_time|absent|absent_over_time|histogram_count|histogram_fraction|sgn|stdvar|stdvar_over_time)$/
/** Functions whose result has another kind of value: logarithms, parts of dates, angles. */
const odd = /^(ln|log2|log10|exp|sqrt|deg|rad|a?(sin|cos|tan)h?|(day|days|hour|minute|month|year)(_of|_in|$).*)$/

/** @param isObserved for buckets, gives the unit of the observations instead of that of their count. */
function ofName(name: string, isObserved: boolean): Unit {
  const plain = name.replace(/_(total|sum|bucket)$/, '')
  if (/_(count|info)$/.test(name) || (name.endsWith('_bucket') && !isObserved)) return none
  if (mayBeTimestamp(name) && !/_(cpu|idle|busy|process(ing)?|response|request)_time_seconds$/.test(name))
    return { of: 'time', isRate: false }
  return { of: words[plain.split('_').at(-1)!] ?? '', isRate: false }
}

/** Null for a literal, which has no effect on the unit of a sum or difference. */
function unitOfPart({ name, text, type, parts }: QueryPart, { isObserved = false } = {}): Unit | null {
  if (type === 'string') return null
  if (parts.length === 0) {
    if (/^\(*[-+\d.]/.test(text)) return null
    if (text === 'time()') return { of: 'time', isRate: false }
    const metric = /^([a-zA-Z_:][\w:]*)/.exec(text)?.[1] ?? /__name__="([^"]*)"/.exec(text)?.[1]
    return metric === undefined ? none : ofName(metric, isObserved)
  }
  const word = /^[a-z_0-9]+/i.exec(name)?.[0] ?? name
  const units = parts.map((part) => unitOfPart(part))
  const known = units.filter((unit) => unit !== null)
  // The unit of the last operand that has one: parameters come before the series, as in `topk(5, x)`
  const first = known.at(-1) ?? none
  if (counting.test(word) || odd.test(word)) return none
  if (word === 'timestamp') return { of: 'time', isRate: false }
  if (/^(i?rate|deriv)$/.test(word)) return first.of === 'time' ? none : { of: first.of, isRate: true }
  // A quantile has the unit of the observations, not that of their rate
  if (word === 'histogram_quantile' || word === 'histogram_avg') return rateless(parts.at(-1)!)
  if (comparisons.test(name) || /^(and|or|unless)\b/.test(name)) return units[0] ?? none
  const left = units[0] ?? null
  const right = units[1] ?? null
  // Whether an operand is a literal, or the operator is unary
  const isNumber = units.length < 2 || left === null || right === null
  if (name.startsWith('*') || name.startsWith('^') || name.startsWith('%')) return none
  if (name.startsWith('/')) {
    if (isNumber) return none
    // Equal units give a ratio. Dividing by a plain count gives a mean, which keeps the unit
    const isSame = left.of === right.of && left.isRate === right.isRate
    if (isSame) return left.of === '' ? none : { of: 'percentunit', isRate: false }
    return right.of === '' && left.isRate === right.isRate ? { of: left.of, isRate: false } : none
  }
  if (name.startsWith('-') || name.startsWith('+')) {
    if (isNumber) return first
    if (left.of !== right.of || left.isRate !== right.isRate) return none
    // The difference between two times is a duration
    return left.of === 'time' ? { of: 's', isRate: false } : left
  }
  return first
}

/** The unit of observations whose buckets are given as a rate. */
function rateless(part: QueryPart): Unit {
  const leaf = (one: QueryPart): QueryPart => (one.parts.length === 0 ? one : leaf(one.parts.at(-1)!))
  return unitOfPart(leaf(part), { isObserved: true }) ?? none
}

/** The unit of a metric or of its rate. Seconds per second are a share of the time. */
export function unitOfMetric(name: string, { isRate }: Readonly<{ isRate: boolean }>): string {
  const { of } = ofName(name, false)
  const unit = of === 'time' ? 's' : of
  if (!isRate) return unit
  return unit === 's' ? 'percentunit' : (rates[unit] ?? rates['']!)
}

/** The unit; '' if there is none or if it is unknown; `time` for seconds since 1970. */
export function unitOf(part: QueryPart): string {
  const { of, isRate } = unitOfPart(part) ?? none
  return isRate ? (rates[of] ?? '') : of
}
