// Encodes the start times of the samples of a write batch (one record of a shard's log). In memory, 0 means none.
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
import { storableStartTime } from '../../src/core/model/samples.ts'
import { corrupt } from './batch-columns.ts'

const noStartToken = 0
const repeatToken = 1
const firstDifferenceToken = 2

export function packStarts(starts: Float64Array, n: number, out: ByteWriter): void {
  let previousMs = 0
  for (let i = 0; i < n; i++) {
    const startMs = storableStartTime(starts[i]!)
    if (startMs !== 0 && startMs !== previousMs) {
      const differenceMs = startMs - previousMs
      const zigZag = Math.abs(differenceMs) * 2 - (differenceMs < 0 ? 1 : 0)
      out.uvarint(zigZag + firstDifferenceToken)
      previousMs = startMs
      continue
    }
    const runStart = i
    while (i + 1 < n && starts[i + 1] === startMs) i++
    out.uvarint(startMs === 0 ? noStartToken : repeatToken)
    out.uvarint(i - runStart)
  }
}

export function unpackStarts(bytes: Uint8Array, n: number): Float64Array {
  const starts = new Float64Array(n)
  const reader = new ByteReader(bytes)
  let previousMs = 0
  let i = 0
  while (i < n) {
    const token = reader.uvarint()
    if (token >= firstDifferenceToken) {
      const zigZag = token - firstDifferenceToken
      previousMs += zigZag % 2 === 0 ? zigZag / 2 : -(zigZag + 1) / 2
      starts[i++] = previousMs
      continue
    }
    const end = i + 1 + reader.uvarint()
    if (end > n) throw corrupt(`${end} start times for ${n} samples`)
    if (token === repeatToken) starts.fill(previousMs, i, end)
    i = end
  }
  if (reader.remaining() > 0) throw corrupt(`${reader.remaining()} bytes behind the start times`)
  return starts
}
