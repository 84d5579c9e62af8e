// Chunks of downsampled blocks. Each point stands for a window of 5 minutes or an hour, and lies at the window's last
// millisecond.
// Source: thanos pkg/compact/downsample/aggr.go and downsample.go.
//
// A chunk has five parts: count, sum, min, max and counter. Each is an ordinary chunk, stored as
//
//   ┌ length <uvarint> │ encoding <u8> │ data ┐        a missing part has only the length 0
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
    if (part !== null) {
      const isFloatCounter = aggregate === 'counter' && encodingOf(part) === chunkEncoding.xor
      if (isFloatCounter) return decodeCounter(chunk, part, startMs, endMs, into)
      return decodePart(part, startMs, endMs, into)
    }
    // Native histograms have neither minimum nor maximum, so their average is read instead
  }

  const sum = partOf(chunk, parts.sum)
  const count = partOf(chunk, parts.count)
  if (sum === null || count === null)
    throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: it has no sums')
  sums.clear()
  counts.clear()
  decodePart(sum, startMs, endMs, sums)
  decodePart(count, startMs, endMs, counts)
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

const counterPoints = new SampleColumns()
const maxima = new SampleColumns()

/**
 * Like a whole chunk, a section of it begins and ends with true values, so that samples of other blocks can continue
 * the counter. Where the range cuts a chunk with resets, the maximum of the window there is used as the true value.
 */
function decodeCounter(chunk: Uint8Array, part: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  counterPoints.clear()
  decodePart(part, -Infinity, Infinity, counterPoints)
  const { times, values, length } = counterPoints

  // The points [from, to) lie in the range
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
    if (max !== null) decodePart(max, timeMs, timeMs, maxima)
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
    if (part !== null) decodePart(part, -Infinity, Infinity, columns[name])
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
  return count === null ? 0 : sampleCount(encodingOf(count), dataOf(count))
}

const encodingOf = (part: Uint8Array): number => part[0]!
const dataOf = (part: Uint8Array): Uint8Array => part.subarray(1)

function decodePart(part: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  decodeChunk(encodingOf(part), dataOf(part), startMs, endMs, into)
}

/** The encoding and data of a part of the chunk. Null if the part is missing. */
function partOf(chunk: Uint8Array, wantedIndex: number): Uint8Array | null {
  let offset = 0
  for (let index = 0; ; index++) {
    // Read the length, a uvarint of at most five bytes
    let length = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = chunk[offset++]
      if (byte === undefined || scale > 2 ** 28)
        throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: it ends too early')
      length += (byte & 0x7f) * scale
      if (byte < 0x80) break
    }
    const end = length === 0 ? offset : offset + 1 + length
    if (end > chunk.length) throw new PromhiveError('DECODE', 'cannot decode a downsampled chunk: it ends too early')
    if (index === wantedIndex) return length === 0 ? null : chunk.subarray(offset, end)
    offset = end
  }
}
