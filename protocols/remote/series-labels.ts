// The labels of a series as ranges in a message, and their conversion to canonical label bytes
// (src/core/model/label-bytes.ts): sorted, checked, without empty values. No strings are created, because this runs for
// every series of a first request, which may have a million of them.
import { compareBytes, isUtf8 } from '../../src/core/base/byte-ranges.ts'
import type { ByteWriter } from '../../src/core/base/bytes.ts'
import { limits } from '../../src/core/base/limits.ts'

/** Why labels are rejected; `''` if they are valid. */
export type LabelProblem = string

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
   * @returns the problem, '' if the labels are valid.
   */
  canonical(bytes: Uint8Array, into: ByteWriter): LabelProblem {
    if (this.overflow) return `more than ${limits.labelsPerSeriesMax} labels`
    const order = this.#order
    for (let i = 0; i < this.length; i++) {
      // labels are nearly always sorted already, so insertion sort takes one comparison per label
      let at = i
      while (
        at > 0 &&
        compareBytes(
          bytes,
          this.nameStart[order[at - 1]!]!,
          this.nameEnd[order[at - 1]!]!,
          bytes,
          this.nameStart[i]!,
          this.nameEnd[i]!,
        ) > 0
      ) {
        order[at] = order[at - 1]!
        at--
      }
      order[at] = i
    }
    let named = false
    for (let k = 0; k < this.length; k++) {
      const i = order[k]!
      const nameStart = this.nameStart[i]!
      const nameEnd = this.nameEnd[i]!
      const valueStart = this.valueStart[i]!
      const valueEnd = this.valueEnd[i]!
      if (nameStart === nameEnd) return 'a label without a name'
      if (!isUtf8(bytes, nameStart, nameEnd)) return 'a label name that is not UTF-8'
      if (!isUtf8(bytes, valueStart, valueEnd))
        return `a value of label ${textOf(bytes, nameStart, nameEnd)} that is not UTF-8`
      if (k > 0) {
        const before = order[k - 1]!
        if (compareBytes(bytes, this.nameStart[before]!, this.nameEnd[before]!, bytes, nameStart, nameEnd) === 0) {
          return `duplicated label ${textOf(bytes, nameStart, nameEnd)}`
        }
      }
      const isName = isMetricName(bytes, nameStart, nameEnd)
      if (valueStart === valueEnd) {
        if (isName) return 'an empty metric name'
        continue
      }
      named ||= isName
      into.uvarint(nameEnd - nameStart)
      into.raw(bytes.subarray(nameStart, nameEnd))
      into.uvarint(valueEnd - valueStart)
      into.raw(bytes.subarray(valueStart, valueEnd))
      if (into.length > limits.labelBytesPerSeriesMax)
        return `more than ${limits.labelBytesPerSeriesMax} bytes of labels`
    }
    return named ? '' : 'no metric name'
  }

  /** Formats labels for messages: `{a="b"}` in their original order, truncated if long. */
  print(bytes: Uint8Array): string {
    const parts: string[] = []
    for (let i = 0; i < Math.min(this.length, 32); i++) {
      const name = textOf(bytes, this.nameStart[i]!, this.nameEnd[i]!)
      parts.push(`${name}=${JSON.stringify(textOf(bytes, this.valueStart[i]!, this.valueEnd[i]!))}`)
    }
    return `{${parts.join(', ')}${this.length > 32 ? ', …' : ''}}`
  }
}

/**
 * Appends the canonical bytes of the labels in bytes[start, end), a part of a version 1 message, if they have the form
 * of nearly all series: sorted, with texts in ASCII that are not empty, each label shorter than 128 bytes.
 * The canonical bytes are then those of the message without the tags and the outer length of each label.
 * @returns false, with `into` unchanged, if the labels have to be read and checked one by one.
 */
export function usualLabels(bytes: Uint8Array, start: number, end: number, into: ByteWriter): boolean {
  if (end - start > limits.labelBytesPerSeriesMax) return false
  into.reserve(end - start)
  const out = into.bytes
  let to = into.length
  let all = 0 // all bytes and lengths, combined by OR: below 0x80 if the texts are ASCII and each length takes one byte
  let isNamed = false
  let lastName = 0
  let lastLength = 0
  let count = 0
  for (let at = start; at < end; count++) {
    const name = at + 4
    const nameLength = bytes[at + 3]!
    const value = name + nameLength + 2
    const valueLength = bytes[value - 1]!
    const next = value + valueLength
    // tag and length of the label, tag and length of its name, name, tag and length of its value, value
    const isUsual = bytes[at + 1] === next - at - 2 && bytes[at + 2] === 0x0a && bytes[value - 2] === 0x12
    if (!isUsual || next > end || nameLength === 0 || valueLength === 0) return false
    if (compareBytes(bytes, lastName, lastName + lastLength, bytes, name, name + nameLength) >= 0) return false
    isNamed ||= isMetricName(bytes, name, name + nameLength)
    // Copies the name and the value, each with the length byte before it
    for (let from = name - 1; from < value - 2; from++) all |= out[to++] = bytes[from]!
    for (let from = value - 1; from < next; from++) all |= out[to++] = bytes[from]!
    all |= bytes[at + 1]!
    lastName = name
    lastLength = nameLength
    at = next
  }
  if (all >= 0x80 || !isNamed || count > limits.labelsPerSeriesMax) return false
  into.length = to
  return true
}

function isMetricName(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== 8) return false
  for (let k = 0; k < 8; k++) if (bytes[start + k] !== metricName[k]) return false
  return true
}
const metricName = Uint8Array.from('__name__', (char) => char.charCodeAt(0))

const lenient = new TextDecoder('utf-8', { ignoreBOM: true })
/** Decodes text for messages: at most 200 bytes, with invalid sequences as U+FFFD. */
export function textOf(bytes: Uint8Array, start: number, end: number): string {
  return lenient.decode(bytes.subarray(start, Math.min(end, start + 200)))
}
