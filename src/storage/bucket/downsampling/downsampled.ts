// Chunks of downsampled blocks. Each point stands for a window of 5 minutes or an hour, and lies at the window's last
// millisecond.
// Source: thanos pkg/compact/downsample/aggr.go and downsample.go.
//
//   ┌ for count, sum, min, max, counter: length <uvarint> │ encoding <u8> │ data ┐      length 0: this part is missing, without encoding and data
//
// The counter adds up growth over resets. It begins with the first true value (as it was scraped), and its last point
// is followed by the last true value, with the same timestamp. This gives the growth up to the next chunk.
import { PromhiveError } from '../../../core/base/errors.ts'
import { divide } from '../../../core/model/histogram-arithmetic.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { chunkEncoding, decodeChunk, sampleCount } from '../../tsdb/chunks/decode.ts'

export const downsampledEncoding = 0xff

const parts = { count: 0, sum: 1, min: 2, max: 3, counter: 4 } as const
/** Which value of each window a query reads. `average`: weighted by the number of samples. */
export type Aggregate = 'average' | 'min' | 'max' | 'counter'

/** These and the other columns of this file are buffers that all calls reuse. */
const sums = new SampleColumns()
const counts = new SampleColumns()

/** Appends the points of a chunk in the closed range. Throws PromhiveError DECODE. */
export function decodeDownsampled(
  chunk: Uint8Array,
  aggregate: Aggregate | 'count',
  startMs: number,
  endMs: number,
  into: SampleColumns,
): void {
  if (aggregate !== 'average') {
    const part = partOf(chunk, parts[aggregate])
    if (aggregate === 'counter' && part?.[0] === chunkEncoding.xor)
      return decodeCounter(chunk, part, startMs, endMs, into)
    // native histograms have neither minimum nor maximum
    if (part !== null) return decodeChunk(part[0]!, part.subarray(1), startMs, endMs, into)
  }
  const sum = partOf(chunk, parts.sum)
  const count = partOf(chunk, parts.count)
  if (sum === null || count === null)
    throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: it has no sums')
  sums.clear()
  counts.clear()
  decodeChunk(sum[0]!, sum.subarray(1), startMs, endMs, sums)
  decodeChunk(count[0]!, count.subarray(1), startMs, endMs, counts)
  if (sums.length !== counts.length)
    throw new PromhiveError(
      'DECODE',
      `cannot decode a downsampled chunk: ${sums.length} sums of ${counts.length} windows`,
    )
  into.reserve(sums.length)
  for (let i = 0; i < sums.length; i++) {
    const weight = counts.values[i]!
    const histogram = sums.histograms?.[i] ?? null
    if (histogram === null) into.push(sums.times[i]!, sums.values[i]! / weight)
    else into.push(sums.times[i]!, 0, divide(histogram, weight))
    // Records for how many samples the point stands
    into.weigh(into.length - 1, weight)
  }
}

const counter = new SampleColumns()
const maxima = new SampleColumns()

/**
 * Like a whole chunk, a section of it begins and ends with true values, so that samples of other blocks can continue
 * the counter. Where the range cuts a chunk with resets, the maximum of the window there is used as the true value.
 */
function decodeCounter(chunk: Uint8Array, part: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  counter.clear()
  decodeChunk(part[0]!, part.subarray(1), -Infinity, Infinity, counter)
  const { times, values, length } = counter
  let from = 0
  let to = length
  while (from < to && times[from]! < startMs) from++
  while (from < to && times[to - 1]! > endMs) to--
  if (from === to) return
  // Without a reset, the accumulated counter ends with the last true value
  const hasResets = values[length - 1] !== values[length - 2]
  const pushMaximum = (timeMs: number): void => {
    const max = partOf(chunk, parts.max)
    maxima.clear()
    if (max !== null) decodeChunk(max[0]!, max.subarray(1), timeMs, timeMs, maxima)
    if (maxima.length > 0) into.push(timeMs, maxima.values[0]!)
  }
  if (hasResets && from > 0) pushMaximum(times[from]!)
  if (into.histograms === null) {
    into.reserve(to - from)
    into.times.set(times.subarray(from, to), into.length)
    into.values.set(values.subarray(from, to), into.length)
    into.length += to - from
  } else for (let i = from; i < to; i++) into.push(times[i]!, values[i]!)
  if (hasResets && to < length) pushMaximum(times[to - 1]!)
}

export type DownsampledParts = Readonly<Record<keyof typeof parts, SampleColumns>>
const columns: DownsampledParts = {
  count: new SampleColumns(),
  sum: new SampleColumns(),
  min: new SampleColumns(),
  max: new SampleColumns(),
  counter: new SampleColumns(),
}

/**
 * All parts of a chunk, valid until the next call; native histograms have neither minimum nor maximum. Throws
 * PromhiveError DECODE.
 */
export function decodeParts(chunk: Uint8Array): DownsampledParts {
  for (const name of ['count', 'sum', 'min', 'max', 'counter'] as const) {
    const part = partOf(chunk, parts[name])
    columns[name].clear()
    if (part !== null) decodeChunk(part[0]!, part.subarray(1), -Infinity, Infinity, columns[name])
  }
  const { count, sum, min, max, counter } = columns
  // A float counter has two more entries: its first and last true value
  const isWhole =
    sum.histograms === null
      ? min.length === count.length && max.length === count.length && counter.length === count.length + 2
      : counter.length === count.length
  if (count.length === 0 || sum.length !== count.length || !isWhole)
    throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: its parts do not have the same windows')
  return columns
}

/** Number of windows in a chunk. */
export function pointsIn(chunk: Uint8Array): number {
  const count = partOf(chunk, parts.count)
  return count === null ? 0 : sampleCount(count[0]!, count.subarray(1))
}

/** A part of the chunk: byte 0 is its encoding, and the rest its data. Null if it is missing. */
function partOf(chunk: Uint8Array, wanted: number): Uint8Array | null {
  let at = 0
  for (let part = 0; ; part++) {
    let length = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = chunk[at++]
      if (byte === undefined || scale > 2 ** 28)
        throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: it ends too early')
      length += (byte & 0x7f) * scale
      if (byte < 0x80) break
    }
    const end = length === 0 ? at : at + 1 + length
    if (end > chunk.length) throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: it ends too early')
    if (part === wanted) return length === 0 ? null : chunk.subarray(at, end)
    at = end
  }
}
