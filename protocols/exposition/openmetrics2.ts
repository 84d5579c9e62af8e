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
import { compositeEntries, type SampleLine } from './openmetrics2-values.ts'

// The tokens. All patterns are sticky, so they match only at the reader's offset.

/** A whole line. Its groups are the keyword, the family's name in quotes or else without them, and the text. */
const metadataLine = /# (HELP|TYPE|UNIT) (?:"((?:\\[^\n]|[^\\"])*)"|([a-zA-Z_:][a-zA-Z0-9_:]*)) ([^\n]*)\n/y
const metricName = /[a-zA-Z_:][a-zA-Z0-9_:]*/y
const labelName = /[a-zA-Z_][a-zA-Z0-9_]*/y
const quotedText = /"((?:\\[^\n]|[^\\"\n])*)"/y
/** A sample's value, unless it is composite and so begins with a brace. */
const plainValue = / ([^{ \n][^ \n]*)/y
/** An exemplar's value and timestamp. */
const exemplarValue = / ([^ \n]+) ([^ \n]+)/y
const startTimestamp = / st@([^ \n]+)/y
const timestamp = / ([^ \n]+)/y
const fieldName = /([a-z_]+):/y
/** A list in brackets, or a single number. */
const fieldValue = /\[[^\] \n\r]*\]|[^,}[\] \n\r]+/y

/** The most characters of a line that an error quotes. */
const excerptLengthMax = 200

/** If the body is invalid, yields the entries before the problem, then throws PromhiveError SCRAPE with the line. */
export function* readOpenMetrics2Entries(body: Uint8Array, options: ReadOptions): Generator<MetricEntry> {
  const reader = new Reader(decodeBody(body))
  // One object is filled anew for each line. Its family and type carry over.
  const sample: SampleLine = { family: '', type: 'unknown', labels: [], timeMs: null, startTimeMs: 0, exemplars: [] }
  let unit = ''
  /** If a line belongs to another family than the previous line, forgets the type and the unit. */
  const enterFamily = (family: string): void => {
    if (family === sample.family) return
    sample.family = family
    sample.type = 'unknown'
    unit = ''
  }

  while (!reader.takeEnd()) {
    const metadataMatch = reader.match(metadataLine)
    if (metadataMatch !== null) {
      const [, kind, quotedName, bareName, text = ''] = metadataMatch
      const family = quotedName === undefined ? bareName! : unescaped(quotedName)
      if (family === '') throw reader.problem('metric name must not be empty')
      if (text.endsWith('\r')) throw reader.problem(`unexpected carriage return in ${kind}`)
      enterFamily(family)

      if (kind === 'TYPE') {
        if (!isMetricType(text)) throw reader.problem(`invalid metric type ${quote(text)}`)
        if (text === 'info' && !family.endsWith('_info'))
          throw reader.problem(`info metric family name ${quote(family)} must end with _info`)
        sample.type = text
      } else if (kind === 'UNIT') unit = text
      const forbidsUnit = sample.type === 'info' || sample.type === 'stateset'
      if (kind !== 'HELP' && forbidsUnit && unit !== '')
        throw reader.problem(`${sample.type} metric ${quote(family)} must have an empty unit, got ${quote(unit)}`)

      if (kind === 'TYPE') yield { kind: 'type', family, type: sample.type }
      else if (kind === 'UNIT') yield { kind: 'unit', family, unit }
      else yield { kind: 'help', family, help: unescaped(text) }
      continue
    }

    const { name, pairs } = readSeries(reader)
    enterFamily(name)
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
      // `compositeEntries` does not know the line, so its errors get their position here
      const isInvalidValue = thrown instanceof PromhiveError && thrown.code === 'BAD_REQUEST'
      throw isInvalidValue ? reader.problem(thrown.message) : thrown
    }
  }
}

function decodeBody(body: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(body)
  } catch {
    throw new PromhiveError('SCRAPE', 'text is not valid UTF-8')
  }
}

/** A position in the text. `match` and `take` advance it if they find what they are given. */
class Reader {
  readonly #text: string
  #offset = 0
  #entryStart = 0

  constructor(text: string) {
    this.#text = text
  }

  /** Begins an entry, and returns true if that is the final `# EOF`. Throws if the text ends without one. */
  takeEnd(): boolean {
    this.#entryStart = this.#offset
    if (this.#offset >= this.#text.length) throw this.problem('data does not end with # EOF')
    if (!this.take('# EOF')) return false
    this.take('\n')
    if (this.#offset < this.#text.length) throw this.problem('unexpected data after # EOF')
    return true
  }

  match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#offset
    const found = pattern.exec(this.#text)
    if (found !== null) this.#offset = pattern.lastIndex
    return found
  }

  take(text: string): boolean {
    if (!this.#text.startsWith(text, this.#offset)) return false
    this.#offset += text.length
    return true
  }

  problem(what: string): PromhiveError {
    const text = this.#text
    let line = 1
    for (let i = text.indexOf('\n'); i >= 0 && i < this.#entryStart; i = text.indexOf('\n', i + 1)) line++
    const lineFeed = text.indexOf('\n', this.#entryStart)
    const lineEnd = lineFeed < 0 ? text.length : lineFeed
    const excerpt = text.slice(this.#entryStart, Math.min(this.#entryStart + excerptLengthMax, lineEnd))
    return new PromhiveError('SCRAPE', `${what} while parsing: ${quote(excerpt.toWellFormed())} (line ${line})`, {
      line,
    })
  }
}

function unescaped(text: string): string {
  return text.includes('\\') ? text.replace(/\\([\\"n])/g, (_, char: string) => (char === 'n' ? '\n' : char)) : text
}

/** Reads a name and its labels. A name outside the legacy alphabet is quoted and among the labels. */
function readSeries(reader: Reader): { name: string; pairs: string[] } {
  const bareName = reader.match(metricName)?.[0] ?? ''
  if (!reader.take('{')) {
    if (bareName === '') throw reader.problem('expected a valid start token')
    return { name: bareName, pairs: [] }
  }
  const { name, pairs } = readLabels(reader, bareName === '' ? 'name and labels' : 'labels')
  if (bareName === '' && name === '') throw reader.problem('metric name not set')
  return { name: bareName || name, pairs }
}

/** Reads the labels after `{`. `name` is the quoted metric name among them; '' if there is none. */
function readLabels(reader: Reader, content: 'name and labels' | 'labels'): { name: string; pairs: string[] } {
  const pairs: string[] = []
  let name = ''
  for (let isFirst = true; !reader.take('}'); isFirst = false) {
    const quotedLabel = reader.match(quotedText)?.[1]
    const label = quotedLabel === undefined ? reader.match(labelName)?.[0] : unescaped(quotedLabel)
    if (label === undefined) throw reader.problem('expected label name')
    if (label === '') throw reader.problem('names must not be empty')
    if (reader.take('=')) {
      const value = reader.match(quotedText)?.[1]
      if (value === undefined) throw reader.problem('expected label value')
      // One label more than the limit is enough to reject the series, and sorting any number of them would take
      // quadratic time
      if (pairs.length <= limits.labelsPerSeriesMax * 2) pairs.push(label, unescaped(value))
    } else {
      if (quotedLabel === undefined) throw reader.problem('expected equal')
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
  const added: string[] = []
  if (type !== 'unknown') added.push(metricTypeLabel, type)
  if (unit !== '') added.push(metricUnitLabel, unit)
  const out = added.slice()
  for (let i = 0; i < pairs.length; i += 2) {
    // Names are at the even indexes of `added`, and values at the odd ones
    const index = added.indexOf(pairs[i]!)
    const isReplaced = index >= 0 && index % 2 === 0
    if (!isReplaced) out.push(pairs[i]!, pairs[i + 1]!)
  }
  return out
}

function requireNumber(reader: Reader, text: string, what: string): number {
  const value = parseNumber(text)
  if (value === null) throw reader.problem(`invalid ${what} ${quote(text)}`)
  return value
}

function requireTimeMs(reader: Reader, text: string, what: string): number {
  const seconds = requireNumber(reader, text, what)
  if (!Number.isFinite(seconds)) throw reader.problem(`invalid ${what} ${quote(text)}`)
  return Math.trunc(seconds * 1000)
}

function readValue(reader: Reader, { type, family, labels }: SampleLine): number {
  const text = reader.match(plainValue)?.[1]
  if (text === undefined) throw reader.problem('expected value after metric')
  const value = requireNumber(reader, text, 'value')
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
function readTail(reader: Reader, sample: SampleLine): void {
  sample.timeMs = null
  sample.startTimeMs = 0
  const exemplars: Exemplar[] = []
  sample.exemplars = exemplars
  let hasStart = false
  while (!reader.take('\n')) {
    if (reader.take(' # {')) {
      const { pairs } = readLabels(reader, 'labels')
      const [, valueText, timeText] = reader.match(exemplarValue) ?? []
      if (valueText === undefined || timeText === undefined)
        throw reader.problem('expected exemplar value and timestamp')
      const value = requireNumber(reader, valueText, 'exemplar value')
      const timeMs = requireTimeMs(reader, timeText, 'exemplar timestamp')
      exemplars.push({ labels: sortedLabels(pairs), value, timeMs })
      continue
    }
    // Only further exemplars may follow an exemplar
    if (exemplars.length > 0) throw reader.problem('expected end of line')

    const startText = reader.match(startTimestamp)?.[1]
    if (startText !== undefined) {
      if (hasStart) throw reader.problem('duplicate start timestamp')
      hasStart = true
      sample.startTimeMs = requireTimeMs(reader, startText, 'start timestamp')
      continue
    }

    const timeText = reader.match(timestamp)?.[1]
    if (timeText === undefined) throw reader.problem('expected end of line')
    if (sample.timeMs !== null) throw reader.problem('duplicate timestamp')
    if (hasStart) throw reader.problem('timestamp must precede start timestamp')
    sample.timeMs = requireTimeMs(reader, timeText, 'timestamp')
  }
}
