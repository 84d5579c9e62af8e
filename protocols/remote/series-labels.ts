// The labels of a series as ranges in a message, and their conversion to canonical label bytes
// (src/core/model/label-bytes.ts): sorted, checked, without empty values. No strings are created, because this runs for
// every series of a first request, which may have a million of them.
import { compareBytes, isUtf8 } from '../../src/core/base/byte-ranges.ts'
import type { ByteWriter } from '../../src/core/base/bytes.ts'
import { limits } from '../../src/core/base/limits.ts'

// How much of a label set an error message shows
const printedLabelsMax = 32
const printedBytesMax = 200

// The protobuf tags of the fields of a Label message
const nameTag = 0x0a
const valueTag = 0x12

/**
 * Ranges of one label set, reused for all series.
 * Name and value i are bytes[nameStart[i], nameEnd[i]) and bytes[valueStart[i], valueEnd[i]).
 */
export class LabelRanges {
  length = 0
  readonly nameStart = new Int32Array(limits.labelsPerSeriesMax)
  readonly nameEnd = new Int32Array(limits.labelsPerSeriesMax)
  readonly valueStart = new Int32Array(limits.labelsPerSeriesMax)
  readonly valueEnd = new Int32Array(limits.labelsPerSeriesMax)
  /** The indexes of the labels, sorted by name. */
  readonly #order = new Int32Array(limits.labelsPerSeriesMax)
  /** Whether the series had more labels than the limit. The further ones are not stored. */
  overflow = false

  clear(): void {
    this.length = 0
    this.overflow = false
  }
  push(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): void {
    if (this.length === this.nameStart.length) {
      this.overflow = true
      return
    }
    const i = this.length++
    this.nameStart[i] = nameStart
    this.nameEnd[i] = nameEnd
    this.valueStart[i] = valueStart
    this.valueEnd[i] = valueEnd
  }

  /**
   * Appends the canonical bytes to `into`, which must be empty, if the labels are valid: `__name__` present, names not
   * empty and unique, everything UTF-8, sizes within the limits.
   * @returns why the labels are invalid, or null if they are valid.
   */
  writeCanonical(bytes: Uint8Array, into: ByteWriter): string | null {
    if (this.overflow) return `more than ${limits.labelsPerSeriesMax} labels`

    // Labels are nearly always sorted already, so insertion sort takes one comparison per label
    const order = this.#order
    for (let i = 0; i < this.length; i++) {
      let rank = i
      for (; rank > 0; rank--) {
        const previous = order[rank - 1]!
        const previousStart = this.nameStart[previous]!
        const previousEnd = this.nameEnd[previous]!
        if (compareBytes(bytes, previousStart, previousEnd, bytes, this.nameStart[i]!, this.nameEnd[i]!) <= 0) break
        order[rank] = previous
      }
      order[rank] = i
    }

    let hasMetricName = false
    for (let rank = 0; rank < this.length; rank++) {
      const i = order[rank]!
      const nameStart = this.nameStart[i]!
      const nameEnd = this.nameEnd[i]!
      const valueStart = this.valueStart[i]!
      const valueEnd = this.valueEnd[i]!
      if (nameStart === nameEnd) return 'a label without a name'
      if (!isUtf8(bytes, nameStart, nameEnd)) return 'a label name that is not UTF-8'
      if (!isUtf8(bytes, valueStart, valueEnd))
        return `a value of label ${textOf(bytes, nameStart, nameEnd)} that is not UTF-8`
      if (rank > 0) {
        const previous = order[rank - 1]!
        if (compareBytes(bytes, this.nameStart[previous]!, this.nameEnd[previous]!, bytes, nameStart, nameEnd) === 0) {
          return `duplicated label ${textOf(bytes, nameStart, nameEnd)}`
        }
      }

      const isName = isMetricName(bytes, nameStart, nameEnd)
      if (valueStart === valueEnd) {
        if (isName) return 'an empty metric name'
        continue
      }
      hasMetricName ||= isName
      into.uvarint(nameEnd - nameStart)
      into.raw(bytes.subarray(nameStart, nameEnd))
      into.uvarint(valueEnd - valueStart)
      into.raw(bytes.subarray(valueStart, valueEnd))
      if (into.length > limits.labelBytesPerSeriesMax)
        return `more than ${limits.labelBytesPerSeriesMax} bytes of labels`
    }
    return hasMetricName ? null : 'no metric name'
  }

  /** Formats labels for messages: `{a="b"}` in their original order, truncated if long. */
  print(bytes: Uint8Array): string {
    const parts: string[] = []
    for (let i = 0; i < Math.min(this.length, printedLabelsMax); i++) {
      const name = textOf(bytes, this.nameStart[i]!, this.nameEnd[i]!)
      parts.push(`${name}=${JSON.stringify(textOf(bytes, this.valueStart[i]!, this.valueEnd[i]!))}`)
    }
    const ellipsis = this.length > printedLabelsMax ? ', …' : ''
    return `{${parts.join(', ')}${ellipsis}}`
  }
}

/**
 * The fast path for remote write 1. Appends the canonical bytes of the labels in bytes[start, end), if they have the
 * form of nearly all series: sorted, with texts in ASCII that are not empty, each label shorter than 128 bytes. Each
 * tag and length then takes one byte. The canonical bytes are the name and the value, each after its length.
 *
 *   │ label tag │ label length │ name tag │ name length │ name │ value tag │ value length │ value │
 *
 * @returns false, with `into` unchanged, if the labels have to be read and checked one by one.
 */
export function writeUsualLabels(bytes: Uint8Array, start: number, end: number, into: ByteWriter): boolean {
  if (end - start > limits.labelBytesPerSeriesMax) return false
  into.reserve(end - start)
  const out = into.bytes
  let to = into.length
  // All bytes and lengths, combined by OR. It is below 0x80 if the texts are ASCII and each length takes one byte.
  let orOfBytes = 0
  let hasMetricName = false
  let previousNameStart = 0
  let previousNameEnd = 0
  let count = 0
  for (let labelStart = start; labelStart < end; count++) {
    const labelLength = bytes[labelStart + 1]!
    const nameStart = labelStart + 4
    const nameLength = bytes[nameStart - 1]!
    const nameEnd = nameStart + nameLength
    const valueStart = nameEnd + 2
    const valueLength = bytes[valueStart - 1]!
    const labelEnd = valueStart + valueLength

    if (labelLength !== labelEnd - labelStart - 2 || labelEnd > end) return false
    if (bytes[nameStart - 2] !== nameTag || bytes[valueStart - 2] !== valueTag) return false
    if (nameLength === 0 || valueLength === 0) return false
    if (compareBytes(bytes, previousNameStart, previousNameEnd, bytes, nameStart, nameEnd) >= 0) return false
    hasMetricName ||= isMetricName(bytes, nameStart, nameEnd)

    // Copies the name and the value, each with the length byte before it
    for (let from = nameStart - 1; from < nameEnd; from++) {
      const byte = bytes[from]!
      out[to++] = byte
      orOfBytes |= byte
    }
    for (let from = valueStart - 1; from < labelEnd; from++) {
      const byte = bytes[from]!
      out[to++] = byte
      orOfBytes |= byte
    }
    orOfBytes |= labelLength

    previousNameStart = nameStart
    previousNameEnd = nameEnd
    labelStart = labelEnd
  }

  if (orOfBytes >= 0x80 || !hasMetricName || count > limits.labelsPerSeriesMax) return false
  into.length = to
  return true
}

function isMetricName(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== metricNameBytes) return false
  for (let k = 0; k < metricNameBytes; k++) if (bytes[start + k] !== metricName[k]) return false
  return true
}
const metricName = Uint8Array.from('__name__', (char) => char.charCodeAt(0))
const metricNameBytes = metricName.length

const lenientDecoder = new TextDecoder('utf-8', { ignoreBOM: true })
/** Decodes text for error messages. Long text is cut, and invalid sequences become U+FFFD. */
export function textOf(bytes: Uint8Array, start: number, end: number): string {
  return lenientDecoder.decode(bytes.subarray(start, Math.min(end, start + printedBytesMax)))
}
