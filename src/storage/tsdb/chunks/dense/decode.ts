// Decodes a dense chunk, whose layout is in encode.ts. Dense chunks are long, so no column is read beyond the requested
// range, and regular times are calculated. That keeps a query for one instant about as cheap as with short XOR chunks.
//
// A dense chunk has a column of times, and one value for each run of samples with the same value. `open` reads the
// header of a column, and `decode` its integers.
import { firstAfter } from '../../../../promql/kernels/window.ts'
import { SampleColumns } from '../../../../core/model/samples.ts'
import { CodeReader, damageError } from './codes.ts'
import { columnLengthMax, integerLimit } from './column-layout.ts'
import { ColumnReader } from './column.ts'
import { DecimalsReader } from './decimals.ts'
import { sampleCountBits } from './encode.ts'

/** Up to this length, a loop is faster than a call of `fill`. */
const shortRunMax = 64

const input = new CodeReader()
const times = new ColumnReader(input)
const runStarts = new ColumnReader(input)
const decimals = new DecimalsReader(input)
const runValues = new SampleColumns()

/** Appends the samples with times in [startMs, endMs]. Throws DECODE, and then leaves `into` as it was. */
export function decodeDense(chunk: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  input.reset(chunk)
  const count = input.bits(sampleCountBits)
  times.open()
  const runCount = input.number()
  if (count > columnLengthMax || runCount < 1 || runCount > count)
    throw damageError(`${count} samples in ${runCount} runs`)
  // The starts of the runs are not stored if there is a single run, or one for each sample
  if (runCount > 1 && runCount < count) runStarts.open()
  decimals.open()
  if (input.remainingBits >= 8) throw damageError('bytes follow its end')

  const isRegular = hasRegularTimes()
  // Irregular times are decoded only until one is later than `endMs`
  const timeCount = isRegular ? count : times.decode(count, endMs)
  const from = countUpTo(Math.ceil(startMs) - 1, timeCount, isRegular)
  const to = countUpTo(Math.floor(endMs), timeCount, isRegular)
  if (from >= to) return

  into.reserve(to - from)
  const end = into.length + to - from
  if (isRegular) calculateTimes(from, to, into)
  else copyTimes(from, to, into)
  const firstMs = into.times[into.length]!
  const lastMs = into.times[end - 1]!
  if (firstMs <= -integerLimit || lastMs >= integerLimit) throw damageError('its times are out of range')

  if (runCount === count) decimals.decode(from, to, into, into.length)
  else expandRuns(runCount, from, to, into)

  if (into.histograms !== null) for (let i = into.length; i < end; i++) into.histograms[i] = null
  into.startTimes?.fill(0, into.length, end)
  into.length = end
}

/** Whether all samples of a chunk have the same value and distance. Reads only its header. Throws DECODE. */
export function isSteadyDense(chunk: Uint8Array): boolean {
  input.reset(chunk)
  input.bits(sampleCountBits)
  times.open()
  const runCount = input.number()
  return runCount === 1 && hasRegularTimes()
}

/** A divisor of 0 says that all deltas equal `base`, which then is the interval between samples. */
function hasRegularTimes(): boolean {
  return times.hasDeltas && times.divisor === 0 && times.base > 0
}

/** How many of the first `count` samples are not later than a time. */
function countUpTo(timeMs: number, count: number, isRegular: boolean): number {
  if (!isRegular) return firstAfter(times.integers, 0, count, timeMs)
  const intervals = Math.floor((timeMs - times.first) / times.base)
  return Math.max(0, Math.min(count, intervals + 1)) | 0
}

function calculateTimes(from: number, to: number, into: SampleColumns): void {
  const { first, base } = times
  const target = into.times
  for (let i = from, targetIndex = into.length; i < to; i++, targetIndex++) target[targetIndex] = first + i * base
}

function copyTimes(from: number, to: number, into: SampleColumns): void {
  const { integers } = times
  const target = into.times
  for (let i = from, targetIndex = into.length; i < to; i++, targetIndex++) {
    if (i > from && integers[i]! <= integers[i - 1]!) throw damageError('its times do not ascend')
    target[targetIndex] = integers[i]!
  }
}

/** Stores the values of the samples [from, to) after the last sample of `into`. */
function expandRuns(runCount: number, from: number, to: number, into: SampleColumns): void {
  const starts = runStarts.integers
  starts[0] = 0
  const decodedRuns = runCount === 1 ? 1 : runStarts.decode(runCount, to)
  const firstRun = firstAfter(starts, 0, decodedRuns, from) - 1
  const endRun = firstAfter(starts, 0, decodedRuns, to - 1)
  if (starts[0] !== 0 || endRun <= firstRun) throw damageError('its runs do not ascend from 0')
  runValues.reserve(endRun)
  decimals.decode(firstRun, endRun, runValues, firstRun)

  const { values, bits } = into
  // Sample `i` of the chunk goes to index `i + shift` of `into`
  const shift = into.length - from
  for (let run = firstRun, i = from; run < endRun; run++) {
    const runEnd = run + 1 < endRun ? starts[run + 1]! | 0 : to
    if (runEnd <= i || runEnd > to) throw damageError('its runs do not ascend')
    const value = runValues.values[run]!
    // A NaN that is copied as a number may lose the bits that make it a staleness marker
    if (Number.isNaN(value)) fillWithBits(bits, run, i + shift, runEnd + shift)
    else if (runEnd - i > shortRunMax) values.fill(value, i + shift, runEnd + shift)
    else for (; i < runEnd; i++) values[i + shift] = value
    i = runEnd
  }
}

/** Copies the two 32-bit words of a run's value to the samples [from, to). */
function fillWithBits(bits: Uint32Array, run: number, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    bits[2 * i] = runValues.bits[2 * run]!
    bits[2 * i + 1] = runValues.bits[2 * run + 1]!
  }
}
