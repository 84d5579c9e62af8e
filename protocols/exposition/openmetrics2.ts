// The part of OpenMetrics 2.0 that Prometheus reads: a histogram or a summary is one line, whose value has fields.
// Classic ones are converted to the series of the other formats. Source: prometheus
// model/textparse/openmetrics2parse.go; https://prometheus.io/docs/specs/om/open_metrics_spec_2_0/
//
//   wait_seconds{job="a"} {count:3,sum:4.5,bucket:[1:2,+Inf:3]} 1700000000 st@1690000000 # {trace="x"} 0.5 1700000000
import { PromhiveError } from '../../src/core/base/errors.ts'
import { limits } from '../../src/core/base/limits.ts'
import { labelsKey, quote } from '../../src/core/model/labels.ts'
import { isMetricType, metricTypeLabel, metricUnitLabel, type MetricType } from '../../src/core/model/metadata.ts'
import { sortedLabels, type Exemplar, type MetricEntry, type ReadOptions } from './entries.ts'
import { parseNumber } from './numbers.ts'
import { compositeEntries, type Sample2 } from './openmetrics2-values.ts'

const metadata = /# (HELP|TYPE|UNIT) (?:"((?:\\[^\n]|[^\\"])*)"|([a-zA-Z_:][a-zA-Z0-9_:]*)) ([^\n]*)\n/y
const metricName = /[a-zA-Z_:][a-zA-Z0-9_:]*/y
const labelName = /[a-zA-Z_][a-zA-Z0-9_]*/y
const quoted = /"((?:\\[^\n]|[^\\"\n])*)"/y
const plainValue = / ([^{ \n][^ \n]*)/y
const exemplarValue = / ([^ \n]+) ([^ \n]+)/y
const startTime = / st@([^ \n]+)/y
const time = / ([^ \n]+)/y
const fieldName = /([a-z_]+):/y
const fieldValue = /\[[^\] \n\r]*\]|[^,}[\] \n\r]+/y

/** If the body is invalid, yields the entries before the problem, then throws PromhiveError SCRAPE with the line. */
export function* readOpenMetrics2Entries(body: Uint8Array, options: ReadOptions): Generator<MetricEntry> {
  const reader = new Reader(textOf(body))
  // One object is filled anew for each line. Its family and type carry over.
  const sample: Sample2 = { family: '', type: 'unknown', labels: [], timeMs: null, startTimeMs: 0, exemplars: [] }
  let unit = ''
  /** If a line belongs to another family than the previous line, forgets the type and the unit. */
  const enter = (family: string): void => {
    if (family === sample.family) return
    sample.family = family
    sample.type = 'unknown'
    unit = ''
  }
  while (!reader.isAtEnd()) {
    const meta = reader.match(metadata)
    if (meta !== null) {
      const [, kind, quotedName, bareName, text = ''] = meta
      const family = quotedName === undefined ? bareName! : unescaped(quotedName)
      if (family === '') throw reader.problem('metric name must not be empty')
      if (text.endsWith('\r')) throw reader.problem(`unexpected carriage return in ${kind}`)
      enter(family)
      if (kind === 'TYPE') {
        if (!isMetricType(text)) throw reader.problem(`invalid metric type ${quote(text)}`)
        if (text === 'info' && !family.endsWith('_info'))
          throw reader.problem(`info metric family name ${quote(family)} must end with _info`)
        sample.type = text
      } else if (kind === 'UNIT') unit = text
      if (kind !== 'HELP' && unit !== '' && (sample.type === 'info' || sample.type === 'stateset'))
        throw reader.problem(`${sample.type} metric ${quote(family)} must have an empty unit, got ${quote(unit)}`)
      if (kind === 'TYPE') yield { kind: 'type', family, type: sample.type }
      else if (kind === 'UNIT') yield { kind: 'unit', family, unit }
      else yield { kind: 'help', family, help: unescaped(text) }
      continue
    }
    const { name, pairs } = readSeries(reader)
    enter(name)
    sample.labels = options.typeAndUnitLabels ? withMetadata(pairs, sample.type, unit) : pairs
    const fields = readFields(reader)
    const value = fields === null ? readValue(reader, sample) : 0
    readTail(reader, sample)
    try {
      if (fields !== null) yield* compositeEntries(sample, fields, options)
      else {
        const labels = sortedLabels(['__name__', name, ...sample.labels])
        const { timeMs, startTimeMs, exemplars } = sample
        yield { kind: 'sample', key: labelsKey(labels), labels, value, timeMs, startTimeMs, exemplars }
      }
    } catch (thrown) {
      throw thrown instanceof PromhiveError && thrown.code === 'BAD_REQUEST' ? reader.problem(thrown.message) : thrown
    }
  }
}

function textOf(body: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(body)
  } catch {
    throw new PromhiveError('SCRAPE', 'text is not valid UTF-8')
  }
}

class Reader {
  readonly #text: string
  #at = 0
  #entryStart = 0

  constructor(text: string) {
    this.#text = text
  }

  /** Called before each entry. Throws if the text ends without # EOF. */
  isAtEnd(): boolean {
    this.#entryStart = this.#at
    if (this.#at >= this.#text.length) throw this.problem('data does not end with # EOF')
    if (!this.take('# EOF')) return false
    this.take('\n')
    if (this.#at < this.#text.length) throw this.problem('unexpected data after # EOF')
    return true
  }

  match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text)
    if (found !== null) this.#at = pattern.lastIndex
    return found
  }

  take(text: string): boolean {
    if (!this.#text.startsWith(text, this.#at)) return false
    this.#at += text.length
    return true
  }

  problem(what: string): PromhiveError {
    const text = this.#text
    let line = 1
    for (let i = text.indexOf('\n'); i >= 0 && i < this.#entryStart; i = text.indexOf('\n', i + 1)) line++
    const end = text.indexOf('\n', this.#entryStart)
    const excerpt = text.slice(this.#entryStart, Math.min(this.#entryStart + 200, end < 0 ? text.length : end))
    return new PromhiveError('SCRAPE', `${what} while parsing: ${quote(excerpt.toWellFormed())} (line ${line})`, {
      line,
    })
  }
}

function unescaped(text: string): string {
  return text.includes('\\') ? text.replace(/\\([\\"n])/g, (_, sign: string) => (sign === 'n' ? '\n' : sign)) : text
}

/** Reads a name and its labels. A name outside the legacy alphabet is quoted and among the labels. */
function readSeries(reader: Reader): { name: string; pairs: string[] } {
  const bare = reader.match(metricName)?.[0] ?? ''
  if (!reader.take('{')) {
    if (bare === '') throw reader.problem('expected a valid start token')
    return { name: bare, pairs: [] }
  }
  const { name, pairs } = readLabels(reader, bare === '' ? 'name and labels' : 'labels')
  if (bare === '' && name === '') throw reader.problem('metric name not set')
  return { name: bare || name, pairs }
}

/** Reads the labels after `{`. */
function readLabels(reader: Reader, content: 'name and labels' | 'labels'): { name: string; pairs: string[] } {
  const pairs: string[] = []
  let name = ''
  for (let isFirst = true; !reader.take('}'); isFirst = false) {
    const inQuotes = reader.match(quoted)
    const label = inQuotes === null ? reader.match(labelName)?.[0] : unescaped(inQuotes[1]!)
    if (label === undefined) throw reader.problem('expected label name')
    if (label === '') throw reader.problem('names must not be empty')
    if (reader.take('=')) {
      const value = reader.match(quoted)
      if (value === null) throw reader.problem('expected label value')
      // One label more than the limit is enough to reject the series, and sorting any number of them would take
      // quadratic time
      if (pairs.length <= limits.labelsPerSeriesMax * 2) pairs.push(label, unescaped(value[1]!))
    } else {
      if (inQuotes === null) throw reader.problem('expected equal')
      if (!isFirst || content === 'labels')
        throw reader.problem('metric name must be the first item in the label set, and there once')
      name = label
    }
    if (reader.take(',')) continue
    if (!reader.take('}')) throw reader.problem('expected comma or brace close')
    break
  }
  return { name, pairs }
}

/** Adds the labels for type and unit, which replace labels of the same names in the exposition. */
function withMetadata(pairs: readonly string[], type: MetricType, unit: string): string[] {
  const own: string[] = []
  if (type !== 'unknown') own.push(metricTypeLabel, type)
  if (unit !== '') own.push(metricUnitLabel, unit)
  const out = own.slice()
  // An odd index in `own` is a value, so the label's name is not taken
  for (let i = 0; i < pairs.length; i += 2)
    if (!own.includes(pairs[i]!) || own.indexOf(pairs[i]!) % 2 === 1) out.push(pairs[i]!, pairs[i + 1]!)
  return out
}

function numberOf(reader: Reader, text: string, what: string): number {
  const value = parseNumber(text)
  if (value === null) throw reader.problem(`invalid ${what} ${quote(text)}`)
  return value
}

function timeOf(reader: Reader, text: string, what: string): number {
  const seconds = numberOf(reader, text, what)
  if (!Number.isFinite(seconds)) throw reader.problem(`invalid ${what} ${quote(text)}`)
  return Math.trunc(seconds * 1000)
}

function readValue(reader: Reader, { type, family, labels }: Sample2): number {
  const text = reader.match(plainValue)?.[1]
  if (text === undefined) throw reader.problem('expected value after metric')
  const value = numberOf(reader, text, 'value')
  if (type === 'histogram' || type === 'gaugehistogram' || type === 'summary')
    throw reader.problem(`composite value required for metric type ${quote(type)}`)
  if (type === 'counter' && Number.isNaN(value)) throw reader.problem('counter sample value must not be NaN')
  if (type === 'info' && value !== 1) throw reader.problem(`info sample value must be 1, got ${text}`)
  if (type === 'stateset') {
    if (value !== 0 && value !== 1) throw reader.problem(`stateset sample value must be 0 or 1, got ${text}`)
    if (!labels.some((label, i) => i % 2 === 0 && label === family))
      throw reader.problem(`stateset sample must have a label matching the metric family name ${quote(family)}`)
  }
  return value
}

/** Reads the fields of `{count:3,sum:4.5,…}` by name, in the order of the text; null if the value is a number. */
function readFields(reader: Reader): Map<string, string> | null {
  if (!reader.take(' {')) return null
  const fields = new Map<string, string>()
  if (reader.take('}')) return fields
  for (;;) {
    const name = reader.match(fieldName)?.[1]
    const value = name === undefined ? undefined : reader.match(fieldValue)?.[0]
    if (name === undefined || value === undefined) throw reader.problem('expected a composite field')
    if (fields.has(name)) throw reader.problem('duplicate composite field')
    fields.set(name, value)
    if (reader.take('}')) return fields
    if (!reader.take(',')) throw reader.problem('expected comma or brace close in composite value')
  }
}

/** Reads time, start time and exemplars, up to the end of the line. */
function readTail(reader: Reader, sample: Sample2): void {
  sample.timeMs = null
  sample.startTimeMs = 0
  const exemplars: Exemplar[] = []
  sample.exemplars = exemplars
  let hasStart = false
  while (!reader.take('\n')) {
    if (reader.take(' # {')) {
      const { pairs } = readLabels(reader, 'labels')
      const found = reader.match(exemplarValue)
      if (found === null) throw reader.problem('expected exemplar value and timestamp')
      const value = numberOf(reader, found[1]!, 'exemplar value')
      exemplars.push({ labels: sortedLabels(pairs), value, timeMs: timeOf(reader, found[2]!, 'exemplar timestamp') })
      continue
    }
    const start = exemplars.length > 0 ? null : reader.match(startTime)
    if (start !== null) {
      if (hasStart) throw reader.problem('duplicate start timestamp')
      hasStart = true
      sample.startTimeMs = timeOf(reader, start[1]!, 'start timestamp')
      continue
    }
    const own = exemplars.length > 0 ? null : reader.match(time)
    if (own === null) throw reader.problem('expected end of line')
    if (sample.timeMs !== null) throw reader.problem('duplicate timestamp')
    if (hasStart) throw reader.problem('timestamp must precede start timestamp')
    sample.timeMs = timeOf(reader, own[1]!, 'timestamp')
  }
}
