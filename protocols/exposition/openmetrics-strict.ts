// Checks for `promhive tool check metrics` that an exposition complies with OpenMetrics 1.0, also where a scrape is
// lenient. LineReader reads the lines; the checks here concern several lines: families, groups, suffixes, values,
// buckets, times. A group is the samples of one metric, such as the buckets, sum and count of one histogram.
// Source: the OpenMetrics 1.0.0 specification (https://prometheus.io/docs/specs/om/open_metrics_spec/).
import { appendAll } from '../../src/core/base/append-all.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { labelsKey, labelValue, withLabel, type Labels } from '../../src/core/model/labels.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { readExemplar, readFamily, readLabels } from './entries.ts'
import { lineReaderFor } from './dialects.ts'
import { entry, type LineReader, terminated } from './line-reader.ts'
import { decodeEscaped, latin1Text } from './line-text.ts'
import { parseNumber, parseNumberBytes } from './numbers.ts'

/** `line` counts from 1. */
export type ExpositionProblem = Readonly<{ line: number; message: string }>

/** The suffixes that samples of each type may have; the samples of other types have none. */
const suffixes: Readonly<Partial<Record<MetricType, readonly string[]>>> = {
  counter: ['_total', '_created'],
  summary: ['', '_count', '_sum', '_created'],
  histogram: ['_count', '_sum', '_bucket', '_created'],
  gaugehistogram: ['_gcount', '_gsum', '_bucket'],
  info: ['_info'],
}
const noSuffix: readonly string[] = ['']

const LF = 10
const SPACE = 32
const COMMA = 44
const CLOSE_BRACE = 125
/** The specification's limit for the names and values of an exemplar's labels together. */
const exemplarCharactersMax = 128

const isHistogramType = (type: MetricType): boolean => type === 'histogram' || type === 'gaugehistogram'

/**
 * Returns the first problem of a body, because later ones may only follow from it; empty if the body is valid. Never
 * throws.
 */
export function checkOpenMetrics(body: Uint8Array): readonly ExpositionProblem[] {
  const checker = new Checker()
  const reader = lineReaderFor('openmetrics')
  const bytes = terminated(body)
  reader.open(bytes, body.length)

  // Lines are counted only once, so the offsets given to `lineAt` must not decrease
  let line = 1
  let countedOffset = 0
  const lineAt = (offset: number): number => {
    for (; countedOffset < offset; countedOffset++) if (bytes[countedOffset] === LF) line++
    return line
  }

  try {
    for (;;) {
      const kind = reader.next()
      if (kind === entry.problem) return [{ line: lineAt(reader.problemOffset), message: reader.problem }]
      const entryLine = lineAt(reader.start)
      let problem: string | null
      if (kind === entry.eof) problem = checker.finish()
      else if (kind === entry.series) problem = checkSpelling(reader) ?? checker.checkSample(reader)
      else problem = checker.checkMetadata(reader, kind)
      if (problem !== null) return [{ line: entryLine, message: problem }]
      if (kind === entry.eof) return []
    }
  } catch (thrown) {
    return [{ line: lineAt(reader.start), message: messageOf(thrown) }]
  }
}

/** Finds problems within one line that the scrape's grammar accepts. */
function checkSpelling(reader: LineReader): string | null {
  const { bytes, prefixEnd, position } = reader
  // `prefixEnd` is the end of the name and labels.
  if (bytes[prefixEnd - 1] === CLOSE_BRACE && bytes[prefixEnd - 2] === COMMA) return 'comma before the closing brace'

  // `labels` has four offsets for each label, of which the first two enclose its name
  const names = new Set<string>()
  for (let i = 0; i < reader.labelCount * 4; i += 4) {
    const name = decodeEscaped(bytes, reader.labels[i]!, reader.labels[i + 1]!)
    if (names.has(name)) return `label ${name} is given twice`
    names.add(name)
  }
  if (names.has('__name__')) return 'label __name__ is reserved'

  // The rest of the line, without its line feed: ` value time # {labels} value time`
  const tail = latin1Text(bytes, prefixEnd, position - 1)
  const exemplarStart = tail.indexOf(' # {')
  const valueAndTime = exemplarStart < 0 ? tail.slice(1) : tail.slice(1, exemplarStart)
  const numbers = valueAndTime.split(' ')
  if (exemplarStart >= 0) {
    const closingBrace = tail.lastIndexOf('} ')
    if (tail[closingBrace - 1] === ',') return 'comma before the closing brace'
    appendAll(numbers, tail.slice(closingBrace + '} '.length).split(' '))
  }
  for (const text of numbers)
    if (!numberPattern.test(text)) return `${JSON.stringify(text)} is not a number of OpenMetrics`
  return null
}

/** A decimal number with an optional exponent, infinity or NaN. Each may have a sign. */
const numberPattern = /^[+-]?(?:[0-9]+\.?[0-9]*(?:[eE][+-]?[0-9]+)?|\.[0-9]+(?:[eE][+-]?[0-9]+)?|inf(?:inity)?|nan)$/i

type Sample = Readonly<{ suffix: string; labels: Labels; group: string; value: number; time: number | null }>

/** Follows the current family. Each method returns the problem that it has found, or null. */
class Checker {
  #familyName: string | null = null
  #type: MetricType | null = null
  #hasHelp = false
  #unit: string | null = null
  /** The names that samples of the current family may have. */
  #allowedNames: readonly string[] = []
  #samples: Sample[] = []
  /** The names of earlier families, with all their suffixes. */
  readonly #earlierNames = new Set<string>()
  /** The keys of the current family's groups so far. */
  readonly #seenGroups = new Set<string>()
  #group: string | null = null
  #groupTime: number | null = null
  /** The series that the current group has at `#groupTime`. */
  #groupSeries = new Set<string>()

  checkMetadata(reader: LineReader, kind: number): string | null {
    const family = readFamily(reader)
    if (family === this.#familyName) {
      if (this.#samples.length > 0) return `metadata of ${family} after its samples`
    } else {
      const problem = this.#endFamily()
      if (problem !== null) return problem
      this.#startFamily(family, null)
    }
    if (kind === entry.help) {
      if (this.#hasHelp) return `more than one HELP for ${family}`
      this.#hasHelp = true
    } else if (kind === entry.type) {
      if (this.#type !== null) return `more than one TYPE for ${family}`
      this.#type = reader.type
      this.#allowedNames = (suffixes[reader.type] ?? noSuffix).map((suffix) => family + suffix)
    } else {
      if (this.#unit !== null) return `more than one UNIT for ${family}`
      this.#unit = decodeEscaped(reader.bytes, reader.textStart, reader.textEnd)
    }
    return null
  }

  checkSample(reader: LineReader): string | null {
    // Without a type and a unit, `readLabels` neither reformats nor adds a label
    const labels = readLabels(reader, 'unknown', null)
    const name = labelValue(labels, '__name__')
    if (!this.#allowedNames.includes(name)) {
      const problem = this.#endFamily()
      if (problem !== null) return problem
      this.#startFamily(name, 'unknown')
    }

    const type = this.#type ?? 'unknown'
    const family = this.#familyName!
    const suffix = name.slice(family.length)
    const { value } = reader
    const labelsWithoutName = withLabel(labels, '__name__', '')
    const sample: Sample = {
      suffix,
      labels: labelsWithoutName,
      group: groupKey(labelsWithoutName, suffix, type, family),
      value,
      time: exactTime(reader),
    }
    const problem =
      checkValue(sample, type, family) ?? checkExemplar(reader, sample, type) ?? this.#checkGroup(sample, name)
    if (problem !== null) return problem
    this.#samples.push(sample)
    return null
  }

  finish(): string | null {
    return this.#endFamily()
  }

  /** @param type null if a TYPE line may still follow. */
  #startFamily(name: string, type: MetricType | null): void {
    this.#familyName = name
    this.#type = type
    this.#hasHelp = false
    this.#unit = null
    this.#allowedNames = [name]
    this.#samples = []
    this.#seenGroups.clear()
    this.#group = null
  }

  /** Checks the current family as a whole when it ends. */
  #endFamily(): string | null {
    const name = this.#familyName
    if (name === null) return null
    const type = this.#type ?? 'unknown'
    for (const suffix of new Set([...(suffixes[type] ?? []), ''])) {
      if (this.#earlierNames.has(name + suffix))
        return `name ${name + suffix} clashes with an earlier family, or the lines of a family don't stand together`
      this.#earlierNames.add(name + suffix)
    }
    if (this.#unit !== null && this.#unit !== '') {
      if (!name.endsWith(`_${this.#unit}`)) return `unit ${this.#unit} is not a suffix of ${name}`
      if (type === 'info' || type === 'stateset') return `a ${type} has no unit`
    }
    return isHistogramType(type) ? checkBuckets(this.#samples) : null
  }

  #checkGroup(sample: Sample, name: string): string | null {
    if (sample.group !== this.#group) {
      if (this.#seenGroups.has(sample.group)) return `samples of one metric in ${this.#familyName} don't stand together`
      this.#groupSeries = new Set()
    } else {
      const hasTime = sample.time !== null
      const groupHasTime = this.#groupTime !== null
      if (hasTime !== groupHasTime) return 'some samples of a metric have a timestamp and some have not'
      if (sample.time !== null) {
        if (sample.time < this.#groupTime! && this.#type !== 'info') return 'timestamps go backwards'
        if (sample.time > this.#groupTime!) this.#groupSeries = new Set()
      }
    }

    const series = labelsKey([name, ...sample.labels])
    if (this.#groupSeries.has(series) && sample.time === null) return 'the same sample a second time'
    this.#groupSeries.add(series)
    this.#seenGroups.add(sample.group)
    this.#group = sample.group
    this.#groupTime = sample.time
    return null
  }
}

/** The time in seconds as written, because two times may differ by less than a millisecond. */
function exactTime(reader: LineReader): number | null {
  if (!reader.hasTime) return null
  const { bytes, prefixEnd } = reader
  // The time follows the space after the value
  const start = bytes.indexOf(SPACE, prefixEnd + 1) + 1
  let end = start
  while (bytes[end] !== SPACE && bytes[end] !== LF) end++
  return parseNumberBytes(bytes, start, end)
}

/** The key that all samples of one metric share: its labels without `le`, `quantile` or the state. */
function groupKey(labels: Labels, suffix: string, type: MetricType, family: string): string {
  // All samples of an info family are one group
  if (type === 'info') return ''
  const partLabel = partLabelName(suffix, type, family)
  return labelsKey(partLabel === null ? labels : withLabel(labels, partLabel, ''))
}

/** The label in which a sample differs from the others of its metric; null if it has none. */
function partLabelName(suffix: string, type: MetricType, family: string): string | null {
  if (type === 'summary' && suffix === '') return 'quantile'
  if (type === 'stateset' && family !== '') return family
  if (isHistogramType(type) && suffix === '_bucket') return 'le'
  return null
}

const countingSuffixes: ReadonlySet<string> = new Set(['_total', '_sum', '_count', '_bucket', '_gcount', '_gsum'])

function checkValue({ suffix, labels, value }: Sample, type: MetricType, family: string): string | null {
  const hasLabel = (name: string): boolean => labels.some((text, i) => i % 2 === 0 && text === name)
  if (type === 'stateset') {
    if (!hasLabel(family)) return `stateset sample without the label ${family}`
    if (value !== 0 && value !== 1) return 'stateset samples are 0 or 1'
  }
  if (type === 'info' && value !== 1) return 'info samples are 1'
  if (type === 'summary' && suffix === '') {
    const quantile = parseNumber(labelValue(labels, 'quantile'))
    if (quantile === null || !(quantile >= 0 && quantile <= 1)) return 'quantile is not between 0 and 1'
    if (value < 0) return 'quantile values are not negative'
  }
  if (isHistogramType(type)) {
    if (suffix === '_bucket') {
      const bound = labelValue(labels, 'le')
      const parsed = parseNumber(bound)
      const isMisspeltInfinity = parsed === Infinity && bound !== '+Inf'
      if (parsed === null || Number.isNaN(parsed) || isMisspeltInfinity) return `invalid le ${JSON.stringify(bound)}`
    }
    const isCount = suffix === '_bucket' || suffix === '_count' || suffix === '_gcount'
    if (isCount && !Number.isInteger(value)) return 'counts are whole numbers'
  }
  if (type === 'summary' && suffix === '_count' && !Number.isInteger(value)) return 'counts are whole numbers'
  if (type !== 'unknown' && type !== 'gauge' && countingSuffixes.has(suffix)) {
    if (Number.isNaN(value)) return `${suffix} is not NaN`
    if (value < 0 && suffix !== '_gsum') return `${suffix} is not negative`
  }
  return null
}

function checkExemplar(reader: LineReader, { suffix }: Sample, type: MetricType): string | null {
  if (!reader.hasExemplar) return null
  const isBucket = suffix === '_bucket' && isHistogramType(type)
  const isCounter = suffix === '_total' && type === 'counter'
  if (!isBucket && !isCounter) return 'only counters and buckets have exemplars'

  const { labels } = readExemplar(reader)
  let characters = 0
  for (let i = 0; i < labels.length; i++) {
    // The labels are sorted, so a repeated name follows its first use
    const isRepeatedName = i % 2 === 0 && i > 0 && labels[i] === labels[i - 2]
    if (isRepeatedName) return `exemplar label ${labels[i]} is given twice`
    for (const _ of labels[i]!) characters++
  }
  if (characters <= exemplarCharactersMax) return null
  return `exemplar labels of ${characters} characters, at most ${exemplarCharactersMax} are allowed`
}

/**
 * Checks that buckets ascend, that they end with +Inf, which equals the count, and that sum and count are both present
 * or both missing.
 */
function checkBuckets(samples: readonly Sample[]): string | null {
  let from = 0
  while (from < samples.length) {
    const { group, time } = samples[from]!
    let to = from + 1
    while (to < samples.length && samples[to]!.group === group && samples[to]!.time === time) to++
    const problem = checkOneHistogram(samples.slice(from, to))
    if (problem !== null) return problem
    from = to
  }
  return null
}

function checkOneHistogram(samples: readonly Sample[]): string | null {
  // No comparison with NaN is true, so the first bucket may have any bound
  let bound = NaN
  let cumulative = 0
  let count: number | null = null
  let sum: number | null = null
  let gaugeSum: number | null = null
  let hasNegativeBuckets = false
  for (const { suffix, labels, value } of samples) {
    if (suffix === '_bucket') {
      const nextBound = parseNumber(labelValue(labels, 'le'))!
      if (nextBound < 0) hasNegativeBuckets = true
      if (nextBound <= bound) return 'buckets are out of order'
      if (value < cumulative) return 'bucket values fall'
      bound = nextBound
      cumulative = value
    } else if (suffix === '_count' || suffix === '_gcount') count = value
    else if (suffix === '_sum') sum = value
    else if (suffix === '_gsum') gaugeSum = value
  }

  if (bound !== Infinity) return '+Inf bucket is missing'
  if (count !== null && count !== cumulative) return `count ${count} is not the +Inf bucket's ${cumulative}`
  if (sum !== null && count === null) return '_sum without _count'
  if (gaugeSum !== null && count === null) return '_gsum without _gcount'
  if (sum === null && gaugeSum === null && count !== null) return 'a count without a sum'
  if (hasNegativeBuckets && sum !== null) return '_sum with negative buckets'
  const isGaugeSumNegative = gaugeSum !== null && gaugeSum < 0
  return isGaugeSumNegative && !hasNegativeBuckets ? 'negative _gsum without negative buckets' : null
}
