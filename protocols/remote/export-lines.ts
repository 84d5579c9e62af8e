// Reads the response of VictoriaMetrics' /api/v1/export, which has a line of JSON for each series:
//
//   {"metric":{"__name__":"up","job":"node"},"values":[1,0.5,null,"Infinity"],"timestamps":[1700000000000,…]}
//
// `null` is a staleness marker, the only NaN that VictoriaMetrics stores. Series come in any order, and a long one has
// several lines. The numbers are read from the bytes, because JSON.parse would make an object for each of them.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { compareText, labelsFromObject, type Labels } from '../../src/core/model/labels.ts'
import { parseGoFloat } from '../../src/core/model/number-text.ts'
import type { SampleColumns } from '../../src/core/model/samples.ts'
import { staleHigh, staleLow } from '../../src/core/model/staleness.ts'

const lineStart = Buffer.from('{"metric":')
/** Cannot occur within the labels, where a quote in a text is escaped, and no value is a list. */
const valuesStart = Buffer.from(',"values":[')
const timesStart = Buffer.from(',"timestamps":[')

const lineFeed = 0x0a
const comma = 0x2c
const minus = 0x2d
const point = 0x2e
const zero = 0x30
const closingBracket = 0x5d
const closingBrace = 0x7d

/** The powers of ten that a float holds exactly. */
const powersOfTen = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`))

/**
 * Reads the complete lines at the start of `part`, and returns their length in bytes. `columns` holds the
 * samples of a line while `visit` is called for it. Throws PromhiveError DECODE.
 */
export function readExportLines(part: Uint8Array, columns: SampleColumns, visit: (labels: Labels) => void): number {
  const bytes = Buffer.from(part.buffer, part.byteOffset, part.length)
  let start = 0
  for (let end; (end = bytes.indexOf(lineFeed, start)) >= 0; start = end + 1)
    if (end > start) visit(readLine(bytes, start, end, columns))
  return start
}

function readLine(bytes: Buffer, start: number, end: number, columns: SampleColumns): Labels {
  const labelsEnd = hasAt(bytes, start, lineStart) ? bytes.indexOf(valuesStart, start) : -1
  const isFramed =
    labelsEnd >= 0 && labelsEnd < end && bytes[end - 2] === closingBracket && bytes[end - 1] === closingBrace
  const labels = isFramed ? readLabels(bytes.toString('utf8', start + lineStart.length, labelsEnd)) : null

  columns.clear()
  // A sample takes at least two digits and two separators
  columns.reserve((end - start) >> 2)
  const valuesEnd = labels === null ? null : readValues(bytes, labelsEnd + valuesStart.length, columns)
  const isComplete =
    valuesEnd !== null &&
    hasAt(bytes, valuesEnd, timesStart) &&
    readTimes(bytes, valuesEnd + timesStart.length, columns) === end - 1
  if (isComplete) return labels!

  // If an export fails after its first bytes, VictoriaMetrics writes the reason as a line
  const text = bytes.toString('utf8', start, Math.min(end, start + 500))
  throw new PromhiveError('DECODE', `the export has a line that is not a series: ${text}`)
}

function hasAt(bytes: Buffer, at: number, expected: Buffer): boolean {
  for (let i = 0; i < expected.length; i++) if (bytes[at + i] !== expected[i]) return false
  return true
}

/** Matches a JSON object whose keys and values are all non-empty strings without escapes. */
const plainLabels = /^\{"[^"\\]+":"[^"\\]+"(?:,"[^"\\]+":"[^"\\]+")*\}$/

function readLabels(json: string): Labels | null {
  return (plainLabels.test(json) ? readPlainLabels(json) : null) ?? readAnyLabels(json)
}

/** Fast path: an insertion sort of pairs that are mostly in order. Null if a name occurs twice. */
function readPlainLabels(json: string): Labels | null {
  // Split at the quotes, the names are at 1, 5, 9, …, and each value is two pieces after its name
  const pieces = json.split('"')
  const labels: string[] = []
  for (let i = 1; i < pieces.length; i += 4) {
    const name = pieces[i]!
    let at = labels.length
    // Only makes room for one more pair
    labels.push(name, name)
    for (; at > 0 && compareText(labels[at - 2]!, name) >= 0; at -= 2) {
      if (labels[at - 2] === name) return null
      labels[at] = labels[at - 2]!
      labels[at + 1] = labels[at - 1]!
    }
    labels[at] = name
    labels[at + 1] = pieces[i + 2]!
  }
  return labels
}

function readAnyLabels(json: string): Labels | null {
  try {
    const object = JSON.parse(json) as Record<string, string>
    return Object.values(object).every((value) => typeof value === 'string') ? labelsFromObject(object) : null
  } catch {
    return null
  }
}

/** Sets the values and the length of the columns. Returns the position after the list, or null if it is invalid. */
function readValues(bytes: Buffer, from: number, columns: SampleColumns): number | null {
  const { values } = columns
  let count = 0
  for (let at = from; ; at++) {
    const start = at
    const isNegative = bytes[at] === minus
    if (isNegative) at++
    const digitsStart = at
    let digits = 0
    let decimals = 0
    let byte = bytes[at]!
    for (; byte >= zero && byte <= zero + 9; byte = bytes[++at]!) digits = digits * 10 + (byte - zero)
    if (byte === point)
      for (byte = bytes[++at]!; byte >= zero && byte <= zero + 9; byte = bytes[++at]!, decimals++)
        digits = digits * 10 + (byte - zero)

    const isPlain = at > digitsStart && (byte === comma || byte === closingBracket)
    // Fast path: the quotient of two exact floats is rounded correctly
    if (isPlain && digits <= Number.MAX_SAFE_INTEGER && decimals < powersOfTen.length)
      values[count] = (isNegative ? -digits : digits) / powersOfTen[decimals]!
    else {
      while (byte !== comma && byte !== closingBracket) byte = bytes[++at]!
      if (!setValue(bytes.toString('latin1', start, at), columns, count)) return null
    }
    count++
    if (byte === comma) continue
    columns.length = count
    return at + 1
  }
}

/** False if the text is not a valid value. Older versions write NaN and infinities without quotes. */
function setValue(text: string, { values, bits }: SampleColumns, index: number): boolean {
  const value = text === 'null' ? NaN : parseGoFloat(text.replaceAll('"', ''))
  if (value === null) return false
  // `bits` is the same memory as `values`. A staleness marker is a NaN with exactly these bits.
  if (Number.isNaN(value)) bits.set([staleLow, staleHigh], index * 2)
  else values[index] = value
  return true
}

/** Returns the position after the list, or null unless it has a time for each value. */
function readTimes(bytes: Buffer, from: number, { times, length }: SampleColumns): number | null {
  let at = from
  for (let i = 0; i < length; i++, at++) {
    const start = at
    let time = 0
    let byte = bytes[at]!
    for (; byte >= zero && byte <= zero + 9; byte = bytes[++at]!) time = time * 10 + (byte - zero)
    if (at === start || byte !== (i === length - 1 ? closingBracket : comma)) return null
    times[i] = time
  }
  return at
}
