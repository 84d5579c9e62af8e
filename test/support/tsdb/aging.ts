// Hours of samples as remote-write requests, in time order, made quickly enough to age a server in minutes.
import { ByteWriter } from '../../../src/core/base/bytes.ts'
import { seededRng } from '../../../src/core/base/rng.ts'

export const hourMs = 3_600_000
export const intervalMs = 1_000 * Number(process.env['INTERVAL'] ?? 15)
/** The time that one request covers. */
export const sliceMs = 40 * intervalMs
const staleMarker = 0x7ff0000000000002n

function encodedLabels(labels) {
  const out = new ByteWriter()
  const pair = new ByteWriter()
  for (let i = 0; i < labels.length; i += 2) {
    pair.length = 0
    pair.u8(0x0a)
    pair.text(labels[i])
    pair.u8(0x12)
    pair.text(labels[i + 1])
    out.u8(0x0a)
    out.uvarint(pair.length)
    out.raw(pair.written())
  }
  return Buffer.from(out.written()).toString('latin1')
}

/**
 * The samples of a series, with room for their values at byte 3 of each. Times of this century all have the same
 * length.
 */
function sampleTemplate(times) {
  const out = new ByteWriter()
  for (const timeMs of times) {
    out.raw([0x12, sampleBytes - 2, 0x09, 0, 0, 0, 0, 0, 0, 0, 0, 0x10])
    out.uvarint(timeMs)
  }
  return out.written()
}
const sampleBytes = 18

/** A Snappy block of one literal: compression would take the generator longer than the servers need for the samples. */
function uncompressedSnappy(bytes) {
  const head = new ByteWriter()
  head.uvarint(bytes.length)
  head.u8(63 << 2)
  head.u32(bytes.length - 1)
  return Buffer.concat([head.written(), bytes])
}

const message = new ByteWriter(1 << 20)

/** The series of one target. */
export class AgingTarget {
  readonly #rng
  readonly #offsetMs
  #series = new Map()
  #ended = []

  constructor(seed) {
    this.#rng = seededRng(seed)
    this.#offsetMs = 1 + this.#rng.below(intervalMs - 1)
  }

  /**
   * Sets the series: `{ labels, next(value, rng), value? }`. Those that are gone get staleness markers in the next
   * request.
   */
  expose(all) {
    const before = this.#series
    this.#series = new Map()
    for (const { labels, next, value = 0 } of all) {
      const key = encodedLabels(labels)
      this.#series.set(key, before.get(key) ?? { encoded: Buffer.from(key, 'latin1'), next, value })
      before.delete(key)
    }
    this.#ended = [...before.values()]
  }

  request(startMs, lengthMs = sliceMs) {
    const template = sampleTemplate(
      Array.from({ length: lengthMs / intervalMs }, (_, i) => startMs + this.#offsetMs + i * intervalMs),
    )
    const add = ({ encoded }, samples) => {
      message.u8(0x0a)
      message.uvarint(encoded.length + samples.length)
      message.raw(encoded)
      message.raw(samples)
      return message.length - samples.length + 3
    }
    message.length = 0
    for (const series of this.#series.values())
      for (let at = add(series, template); at < message.length; at += sampleBytes)
        message.view.setFloat64(at, (series.value = series.next(series.value, this.#rng)), true)
    for (const series of this.#ended.splice(0)) {
      const at = add(series, template.subarray(0, sampleBytes))
      message.view.setBigUint64(at, staleMarker, true)
    }
    return uncompressedSnappy(message.written())
  }
}
