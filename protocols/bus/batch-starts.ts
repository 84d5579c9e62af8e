// Start times of the samples of a write batch.
// Gauges have none, and most counters of a target share one start time, so the column is run-length encoded.
//
// The column is a sequence of tokens (uvarint):
//
//   0       no start time
//   1       the previous start time again
//   2 …     a new start time: its zig-zag encoded difference from the previous one, plus 2
//
// Tokens 0 and 1 are followed by a uvarint: the number of further samples to which they apply.
import { ByteReader, type ByteWriter } from '../../src/core/base/bytes.ts'
import { corrupt } from './batch-columns.ts'

/** Up to this size, the token for the difference between two start times is a safe integer. */
const startMsMax = 2 ** 50

/**
 * A start time that `packStarts` can encode. One that is out of range, for example in nanoseconds, counts as unknown.
 */
function packableStart(startMs: number): number {
  return Math.abs(startMs) <= startMsMax ? Math.trunc(startMs) : 0
}

export function packStarts(starts: Float64Array, n: number, out: ByteWriter): void {
  let last = 0
  for (let i = 0; i < n; i++) {
    const start = packableStart(starts[i]!)
    if (start !== 0 && start !== last) {
      const change = start - last
      out.uvarint(Math.abs(change) * 2 - (change < 0 ? 1 : 0) + 2)
      last = start
      continue
    }
    const from = i
    while (i + 1 < n && starts[i + 1] === start) i++
    out.uvarint(start === 0 ? 0 : 1)
    out.uvarint(i - from)
  }
}

export function unpackStarts(bytes: Uint8Array, n: number): Float64Array {
  const starts = new Float64Array(n)
  const reader = new ByteReader(bytes)
  let last = 0
  let i = 0
  while (i < n) {
    const token = reader.uvarint()
    if (token >= 2) {
      const code = token - 2
      last += code % 2 === 0 ? code / 2 : -(code + 1) / 2
      starts[i++] = last
      continue
    }
    const end = i + 1 + reader.uvarint()
    if (end > n) throw corrupt(`${end} start times for ${n} samples`)
    if (token === 1) starts.fill(last, i, end)
    i = end
  }
  if (reader.remaining() > 0) throw corrupt(`${reader.remaining()} bytes behind the start times`)
  return starts
}
