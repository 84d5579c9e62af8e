// Makes the canonical label bytes of a new series directly from its line, without strings. This works for ordinary
// lines of ordinary jobs. SampleLabels handles all others, and their errors: quoted names, escapes, repeated labels,
// and labels that the target has too.
//
//   http_requests_total{code="200",method="get"} + instance="a:1", job="x"  ─▶  __name__ code instance job method, lengths before them
//
// Canonical label bytes are the storage's encoding of labels: sorted names and values, each preceded by its length.
import { limits } from '../../core/base/limits.ts'
import { labelBytes } from '../../core/model/label-bytes.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { MetricType } from '../../core/model/metadata.ts'
import { compareBytes, viewOf } from '../../core/base/byte-ranges.ts'
import { ByteWriter, utf8Bytes } from '../../core/base/bytes.ts'
import { normalBound } from '../../../protocols/exposition/entries.ts'
import type { LineReader } from '../../../protocols/exposition/line-reader.ts'
import { latin1Text } from '../../../protocols/exposition/line-text.ts'

const QUOTE = 34
const BACKSLASH = 92
const metricName = utf8Bytes('__name__')
const metricNameView = viewOf(metricName)
/** Number of bucket bounds whose texts are remembered. Ordinary targets do not have more. */
const boundsMax = 1000
const boundBytesMax = 127

/**
 * Memory that all calls use. `order`: positions of the exposed labels in the reader's list, sorted by name; −1 is the
 * metric name.
 */
const scratch = { order: new Int32Array(64), bounds: new Map<string, DataView>() }
const out = new ByteWriter(1024)

export class SampleBytes {
  /** Sorted labels of the target: the names, and the whole pairs as they are stored. */
  readonly #names: readonly Uint8Array[]
  readonly #pairs: readonly Uint8Array[]

  /** @param target the target's public labels, sorted. */
  constructor(target: Labels) {
    const pairs: Labels[] = []
    for (let i = 0; i < target.length; i += 2) pairs.push(target.slice(i, i + 2))
    this.#names = pairs.map(([name]) => utf8Bytes(name!))
    this.#pairs = pairs.map((pair) => labelBytes(pair).slice())
  }

  /**
   * The label bytes of the series that the reader has read, which are valid until the next call. Null if SampleLabels
   * has to make them.
   * @param view of the reader's bytes.
   */
  of(reader: LineReader, view: DataView, type: MetricType): Uint8Array | null {
    const { bytes, labels, labelCount } = reader
    if (bytes[reader.nameStart - 1] === QUOTE || labelCount + this.#names.length >= limits.labelsPerSeriesMax)
      return null
    if (!sortNames(reader)) return null
    const names = this.#names
    const pairs = this.#pairs
    out.length = 0
    // Merges the exposed labels with the target's, of which `t` is the next. `labels` has four offsets for each exposed
    // label: the start and end of its name and of its value. `own` is true for the metric name.
    let t = 0
    for (let k = 0; k <= labelCount; k++) {
      const i = scratch.order[k]!
      const own = i < 0
      const source = own ? metricName : bytes
      const from = own ? 0 : labels[i]!
      const to = own ? metricName.length : labels[i + 1]!
      for (; t < names.length; t++) {
        const name = names[t]!
        const order = compareBytes(name, 0, name.length, source, from, to)
        if (order === 0) return null
        if (order > 0) break
        out.raw(pairs[t]!)
      }
      const valueFrom = own ? reader.nameStart : labels[i + 2]!
      const valueTo = own ? reader.nameEnd : labels[i + 3]!
      if (valueFrom === valueTo) continue // an empty label counts as missing
      if (!putPart(own ? metricNameView : view, from, to)) return null
      const bound =
        !own && type === 'histogram'
          ? isLe(bytes, from, to)
          : !own && type === 'summary'
            ? isQuantile(bytes, from, to)
            : false
      if (bound ? !putBound(bytes, valueFrom, valueTo, type) : !putPart(view, valueFrom, valueTo)) return null
    }
    for (; t < names.length; t++) out.raw(pairs[t]!)
    return out.length > limits.labelBytesPerSeriesMax ? null : out.written()
  }
}

function isLe(bytes: Uint8Array, from: number, to: number): boolean {
  return to - from === 2 && bytes[from] === 108 && bytes[from + 1] === 101
}

const quantile = utf8Bytes('quantile')
function isQuantile(bytes: Uint8Array, from: number, to: number): boolean {
  return to - from === quantile.length && compareBytes(bytes, from, to, quantile, 0, quantile.length) === 0
}

/**
 * Sorts the names. An insertion sort is enough, because there are few and they are nearly sorted.
 * @returns false if a name is quoted or repeated.
 */
function sortNames(reader: LineReader): boolean {
  const { bytes, labels, labelCount } = reader
  if (labelCount >= scratch.order.length) scratch.order = new Int32Array(labelCount * 2)
  const order = scratch.order
  order[0] = -1
  for (let k = 1; k <= labelCount; k++) {
    const i = (k - 1) * 4
    const from = labels[i]!
    const to = labels[i + 1]!
    if (bytes[from - 1] === QUOTE) return false
    let j = k - 1
    for (; j >= 0; j--) {
      const other = order[j]!
      const compared =
        other < 0
          ? compareBytes(metricName, 0, metricName.length, bytes, from, to)
          : compareBytes(bytes, labels[other]!, labels[other + 1]!, bytes, from, to)
      if (compared === 0) return false
      if (compared < 0) break
      order[j + 1] = other
    }
    order[j + 1] = i
  }
  return true
}

/** Appends a name or a value with its length. @returns false if it has an escape. */
function putPart(source: DataView, from: number, to: number): boolean {
  out.uvarint(to - from)
  out.reserve(to - from)
  const { view } = out
  let at = out.length
  let i = from
  for (; i + 4 <= to; i += 4, at += 4) {
    const word = source.getInt32(i, true)
    // a backslash becomes a zero byte here, and subtracting one from each byte finds a zero byte
    const others = word ^ (BACKSLASH * 0x01010101)
    if (((others - 0x01010101) & ~others & (0x80808080 | 0)) !== 0) return false
    view.setInt32(at, word, true)
  }
  for (; i < to; i++) {
    const c = source.getUint8(i)
    if (c === BACKSLASH) return false
    view.setUint8(at++, c)
  }
  out.length = at
  return true
}

/** Appends the bound of a bucket or a quantile, formatted as in OpenMetrics. */
function putBound(bytes: Uint8Array, from: number, to: number, type: MetricType): boolean {
  if (to - from > boundBytesMax) return false
  const text = latin1Text(bytes, from, to)
  let bound = scratch.bounds.get(text)
  if (bound === undefined) {
    // Only printable ASCII without a backslash is handled here.
    if (/[^\x20-\x5b\x5d-\x7e]/.test(text)) return false
    bound = viewOf(utf8Bytes(normalBound(type, type === 'histogram' ? 'le' : 'quantile', text)))
    if (scratch.bounds.size >= boundsMax) scratch.bounds.clear()
    scratch.bounds.set(text, bound)
  }
  return putPart(bound, 0, bound.byteLength)
}
