// Encodes a dense chunk: Promhive's own lossless encoding of floats, specified in docs/internals/formats.md.
//
//   ┌ samples <16> │ times │ number of runs │ starts of the runs │ values of the runs │ padding ┐
//
// A run is a sequence of samples with the same value. Most series have few runs. The starts are left out if there is
// one run, or one for each sample. Times and starts are columns (column.ts), and values are decimals (decimals.ts).
import { assert } from '../../../../core/base/assert.ts'
import { SampleColumns } from '../../../../core/model/samples.ts'
import { BitWriter } from '../bits.ts'
import { writeNumber } from './codes.ts'
import { chooseDeltaLayout, columnLengthMax, integerLimit } from './column-layout.ts'
import { writeColumn } from './column.ts'
import { likelyExponents, writeDecimals } from './decimals.ts'

export const sampleCountBits = 16
/** The share of a chunk that short runs must save, because they take longer to decode than single values. */
const runsSavingMin = 0.02

const noHeaderBytes = 0
const out = new BitWriter(noHeaderBytes)
/** The values of the runs, with their starts in place of times. */
const runs = new SampleColumns()

/** Whether the samples are plain floats whose times ascend, and lie within 35,000 years of 1970. */
export function canEncodeDense({ hasPlainFloats, times, length }: SampleColumns): boolean {
  for (let i = 1; i < length; i++) if (times[i]! <= times[i - 1]!) return false
  return hasPlainFloats && length > 0 && times[0]! > -integerLimit && times[length - 1]! < integerLimit
}

/** Encodes the samples [from, to) of columns that pass `canEncodeDense`. */
export function encodeDense(samples: SampleColumns, from: number, to: number): Uint8Array {
  const count = to - from
  assert(count > 0 && count <= columnLengthMax, 'a dense chunk is empty or too long')
  const times = samples.times.subarray(from, to)
  findRuns(samples.bits, from, to, 'joined')
  const withRuns = encodeRuns(times)
  // Done if no value repeats, or if the runs are long enough to be surely worth it
  if (runs.length === count || runs.length < count / 2) return withRuns

  // Short runs may save less than their starts cost
  findRuns(samples.bits, from, to, 'separate')
  const withoutRuns = encodeRuns(times)
  return withRuns.length < withoutRuns.length * (1 - runsSavingMin) ? withRuns : withoutRuns
}

function encodeRuns(times: Float64Array): Uint8Array {
  const count = times.length
  clearWriter()
  out.put(count, sampleCountBits)
  writeAscending(times)
  writeNumber(out, runs.length)
  if (runs.length > 1 && runs.length < count) writeAscending(runs.times.subarray(0, runs.length))

  // Writes the values once for each likely number of decimal places, and keeps the shortest chunk
  const prefix = out.written()
  const prefixBits = out.position
  const candidates = Array.from(likelyExponents(runs), (exponent) => {
    out.load(prefix, prefixBits)
    writeDecimals(out, runs, exponent)
    return out.written()
  })
  return candidates.reduce((shortest, chunk) => (chunk.length < shortest.length ? chunk : shortest))
}

function clearWriter(): void {
  const byte = 0
  const bitsToKeep = 0
  out.loadByte(byte, bitsToKeep)
}

function writeAscending(integers: Float64Array): void {
  writeColumn(out, integers, chooseDeltaLayout(integers))
}

/**
 * Fills `runs`. With `separate`, each sample is a run of its own. It compares and copies the two 32-bit words of each
 * value, because numbers would confuse 0 with −0, and staleness markers with other NaNs.
 */
function findRuns(bits: Uint32Array, from: number, to: number, repeats: 'joined' | 'separate'): void {
  runs.clear()
  runs.reserve(to - from)
  for (let i = from; i < to; i++) {
    const low = bits[2 * i]!
    const high = bits[2 * i + 1]!
    const continuesRun = repeats === 'joined' && i > from && low === bits[2 * i - 2] && high === bits[2 * i - 1]
    if (continuesRun) continue
    const run = runs.length++
    runs.times[run] = i - from
    runs.bits[2 * run] = low
    runs.bits[2 * run + 1] = high
  }
}
