// Reads the response of VictoriaMetrics' /api/v1/export, which has a line of JSON for each series:
//
//   {"metric":{"__name__":"up","job":"node"},"values":[1,0.5,null,"Infinity"],"timestamps":[1700000000000,…]}
//
// `null` is a staleness marker, the only NaN that VictoriaMetrics stores. Series come in any order, and a long one has
// several lines. The numbers are read from the bytes, because JSON.parse would make an object for each of them.
import { hasBytesAt } from '../../src/core/base/bytes.ts'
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
const nine = 0x39
const closingBracket = 0x5d
const closingBrace = 0x7d

/** A sample takes at least two digits and two separators. */
const sampleBytesMin = 4
/** How much of an invalid line an error quotes. */
const quotedBytesMax = 500

/** The powers of ten that a float holds exactly. */
const powersOfTen = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`))

/**
 * Reads the complete lines at the start of `part`, and returns their length in bytes. `columns` holds the
 * samples of a line while `visit` is called for it. Throws PromhiveError DECODE.
 */
export function readExportLines(part: Uint8Array, columns: SampleColumns, visit: (labels: Labels) => void): number {
  const bytes = Buffer.from(part.buffer, part.byteOffset, part.length)
  let start = 0
  for (;;) {
    const end = bytes.indexOf(lineFeed, start)
    if (end < 0) return start
    if (end > start) visit(readLine(bytes, start, end, columns))
    start = end + 1
  }
}

function readLine(bytes: Buffer, start: number, end: number, columns: SampleColumns): Labels {
  const labelsEnd = hasBytesAt(bytes, start, lineStart) ? bytes.indexOf(valuesStart, start) : -1
  const hasLabels = labelsEnd >= 0 && labelsEnd < end
  const isClosed = bytes[end - 2] === closingBracket && bytes[end - 1] === closingBrace
  const labels = hasLabels && isClosed ? readLabels(bytes.toString('utf8', start + lineStart.length, labelsEnd)) : null

  columns.clear()
  columns.reserve(Math.floor((end - start) / sampleBytesMin))
  if (labels === null) throw invalidLine(bytes, start, end)

  const valuesEnd = readValues(bytes, labelsEnd + valuesStart.length, columns)
  if (valuesEnd === null || !hasBytesAt(bytes, valuesEnd, timesStart)) throw invalidLine(bytes, start, end)

  const timesEnd = readTimes(bytes, valuesEnd + timesStart.length, columns)
  if (timesEnd !== end - 1) throw invalidLine(bytes, start, end)
  return labels
}

/** Quotes the line: if an export fails after its first bytes, VictoriaMetrics writes the reason as a line. */
function invalidLine(bytes: Buffer, start: number, end: number): PromhiveError {
  const text = bytes.toString('utf8', start, Math.min(end, start + quotedBytesMax))
  return new PromhiveError('DECODE', `the export has a line that is not a series: ${text}`)
}

/** Matches a JSON object whose keys and values are all non-empty strings without escapes. */
const plainLabelsPattern = /^\{"[^"\\]+":"[^"\\]+"(?:,"[^"\\]+":"[^"\\]+")*\}$/

function readLabels(json: string): Labels | null {
  if (!plainLabelsPattern.test(json)) return readAnyLabels(json)
  return readPlainLabels(json) ?? readAnyLabels(json)
}

/** Fast path: an insertion sort of pairs that are mostly in order. Null if a name occurs twice. */
function readPlainLabels(json: string): Labels | null {
  // Split at the quotes, the names are at 1, 5, 9, …, and each value is two pieces after its name
  const pieces = json.split('"')
  const labels: string[] = []
  for (let i = 1; i < pieces.length; i += 4) {
    const name = pieces[i]!
    let offset = labels.length
    // Extends the list by one pair. Both items are overwritten below.
    labels.push(name, name)
    for (; offset > 0 && compareText(labels[offset - 2]!, name) >= 0; offset -= 2) {
      if (labels[offset - 2] === name) return null
      labels[offset] = labels[offset - 2]!
      labels[offset + 1] = labels[offset - 1]!
    }
    labels[offset] = name
    labels[offset + 1] = pieces[i + 2]!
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
  for (let offset = from; ; offset++) {
    const start = offset
    const isNegative = bytes[offset] === minus
    if (isNegative) offset++

    // Reads all digits as one integer, and counts those after the decimal point
    const digitsStart = offset
    let mantissa = 0
    let decimalCount = 0
    let byte = bytes[offset]!
    while (byte >= zero && byte <= nine) {
      mantissa = mantissa * 10 + (byte - zero)
      byte = bytes[++offset]!
    }
    if (byte === point) {
      byte = bytes[++offset]!
      while (byte >= zero && byte <= nine) {
        mantissa = mantissa * 10 + (byte - zero)
        decimalCount++
        byte = bytes[++offset]!
      }
    }

    const isPlainDecimal = offset > digitsStart && (byte === comma || byte === closingBracket)
    // Fast path: the quotient of two exact floats is rounded correctly
    if (isPlainDecimal && mantissa <= Number.MAX_SAFE_INTEGER && decimalCount < powersOfTen.length)
      values[count] = (isNegative ? -mantissa : mantissa) / powersOfTen[decimalCount]!
    else {
      while (byte !== comma && byte !== closingBracket) byte = bytes[++offset]!
      if (!setValue(bytes.toString('latin1', start, offset), columns, count)) return null
    }
    count++
    if (byte === comma) continue
    columns.length = count
    return offset + 1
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
  let offset = from
  for (let i = 0; i < length; i++, offset++) {
    const start = offset
    let time = 0
    let byte = bytes[offset]!
    while (byte >= zero && byte <= nine) {
      time = time * 10 + (byte - zero)
      byte = bytes[++offset]!
    }
    const expectedSeparator = i === length - 1 ? closingBracket : comma
    if (offset === start || byte !== expectedSeparator) return null
    times[i] = time
  }
  return offset
}
