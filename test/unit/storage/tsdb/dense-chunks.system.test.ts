// The dense encoding returns every bit, follows its specification, and rejects damage.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { staleHigh, staleLow } from '../../../../src/core/model/staleness.ts'
import { inCommonEncodings } from '../../../../src/storage/tsdb/chunks/common-encodings.ts'
import { chunkEncoding, decodeChunk, sampleCount } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { haveSameSamples } from '../../../../src/storage/tsdb/chunks/dense/compare.ts'
import { inDenseEncoding, inPrometheusEncodings } from '../../../../src/storage/tsdb/chunks/dense/convert.ts'
import { canEncodeDense, encodeDense } from '../../../../src/storage/tsdb/chunks/dense/encode.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { decodeAsSpecified } from '../../../support/tsdb/dense-reference.ts'
import { columnsOf, samplesArbitrary } from '../../../support/tsdb/floats.ts'
import { histogramRunArbitrary } from '../../../support/tsdb/histograms.ts'

const { dense, xor, xor2 } = chunkEncoding
const stale = 'stale'
const largest = 2 ** 50 - 1
const pick = (rng, list) => list[rng.below(list.length)]

function series(values, timeOf = (i) => 1_700_000_000_000 + i * 15_000) {
  const samples = new SampleColumns()
  for (const [i, value] of values.entries()) {
    samples.push(timeOf(i), value)
    if (value === stale) samples.bits.set([staleLow, staleHigh], 2 * i)
  }
  return samples
}

const counting = (length, timeOf?) => series([...Array(length).keys()], timeOf)
const encoded = (samples) => encodeDense(samples, 0, samples.length)
const encodingsOf = (chunks) => chunks.map(({ encoding }) => encoding)
const countsOf = (chunks) => chunks.map(({ encoding, bytes }) => sampleCount(encoding, bytes))

function decoded(bytes, startMs = -Infinity, endMs = Infinity, into = new SampleColumns(1)) {
  decodeChunk(dense, bytes, startMs, endMs, into)
  return into
}

/** Times and the bits of values, in the form of `decodeAsSpecified`. */
function textOf({ times, bits, length }, keeps = (_time) => true) {
  const indexes = [...Array(length).keys()].filter((i) => keeps(times[i]))
  return indexes.map((i) => `${times[i]} ${bits[2 * i + 1]} ${bits[2 * i]}`).join('\n')
}

/** Each gives the next value from the last one. */
const shapes = [
  () => 1,
  (last, rng) => last + rng.below(50),
  (last, rng) => last + 4096 * (rng.below(201) - 100),
  (last, rng) => Math.round(last * 100 + rng.below(1500)) / 100,
  (last, rng) => last + rng.below(1e7) / 1e9,
  (last, rng) => (rng.chance(0.01) ? 0 : last + 15),
  (_, rng) => rng.below(1e5) * 0.001,
  (_, rng) => rng.below(1000) / 1e22,
  (_, rng) => rng.next() - 0.5,
  (_, rng) => rng.next() * 2 ** 63,
  (_, rng) => pick(rng, [largest, -largest, largest + 1, -largest - 1, 2]),
]
const oddValues = [stale, NaN, Infinity, -Infinity, -0, 0, -1e-30, 5e-324, Number.MAX_VALUE, 2 ** 53, 4 - 2 ** -51]

function drawSeries(rng, length = pick(rng, [1, 2, 3, 40, 200, 700])) {
  const next = pick(rng, shapes)
  const [repeats, oddities, jitter] = [0, 1, 2].map(() => pick(rng, [0, 0, 0.02, 0.5, 0.95]))
  let value = 0
  const values = Array.from({ length }, () => {
    if (!rng.chance(repeats)) value = next(value, rng)
    return rng.chance(oddities) ? pick(rng, oddValues) : value
  })
  const startMs = pick(rng, [-45_000, 0, 1_700_000_000_123])
  return series(values, (i) => startMs + i * 15_000 + (rng.chance(jitter) ? rng.below(20) : 0))
}

describe('a dense chunk', () => {
  it('returns any bits at any times', async () => {
    await fc.assert(
      fc.property(samplesArbitrary, (drawn) => {
        const { times, bits } = columnsOf(drawn)
        const samples = series([...times], (i) => times[i])
        samples.bits.set(bits)
        fc.pre(canEncodeDense(samples))
        expect(textOf(decoded(encoded(samples)))).toBe(textOf(samples))
      }),
    )
  })

  it('returns any range of a series, and is what the specification describes', () => {
    const rng = seededRng(1)
    for (let run = 0; run < 600; run++) {
      const samples = drawSeries(rng, run < 5 ? 4096 : undefined)
      const bytes = encoded(samples)
      expect(textOf(decoded(bytes))).toBe(textOf(samples))
      expect(decodeAsSpecified(bytes)).toBe(textOf(samples))

      const drawTime = () => samples.times[rng.below(samples.length)] + pick(rng, [-20_000, -1, -0.5, 0, 0, 0.5, 1])
      for (let range = 0; range < 4; range++) {
        const [startMs, endMs] = [drawTime(), drawTime()]
        const appended = decoded(
          bytes,
          startMs,
          endMs,
          series([0], () => -1e6),
        )
        const expected = textOf(samples, (time) => time >= startMs && time <= endMs)
        expect(textOf(appended)).toBe(`-1000000 0 0\n${expected}`.trim())
      }
    }
  })

  it('holds the earliest and the latest time', () => {
    const samples = counting(3, (i) => [-largest, largest - 1, largest][i])
    expect(textOf(decoded(encoded(samples)))).toBe(textOf(samples))
  })

  // Users have stored such bytes. An encoder may choose others, but these must stay readable
  it.each([
    ['a constant', series([1, 1, 1, 1]), '0004d58bcfe568001fd4c00060050000000000'],
    [
      'runs of pages',
      series([8192, 8192, 4096, 4096, 4096, 20480]),
      '0006d58bcfe568001fd4c000b801c060017403a000360000024b10000000',
    ],
    [
      'decimals',
      series([12.34, 0.1 + 0.2, -7.5, stale]),
      '0004d58bcfe568001fd4c000e085ddb0e24002e6f7f84401f805c0001001de800600245900',
    ],
    [
      'ratios',
      series([1 / 3, Math.PI, -0, Infinity]),
      '0004d58bcfe568001fd4c000e000017ffd555552f9e65301f0003c858079dd40bfef0cd67002c56801bea82828253d3ce5c8',
    ],
    ['one late sample', counting(60, (i) => i * 1000 + (i === 30 ? 3 : 0)), '003c805fd00bc0105a3ac2e0de02005000000000'],
  ])('keeps its format: %s', (_, samples, hex) => {
    expect(textOf(decoded(Buffer.from(hex, 'hex')))).toBe(textOf(samples))
    expect(decodeAsSpecified(Buffer.from(hex, 'hex'))).toBe(textOf(samples))
  })

  it.each([
    ['a constant', 0, 0.02],
    ['a counter', 1, 0.9],
    ['pages of memory', 2, 1.15],
    ['hundredths of seconds', 3, 1.5],
    ['a sum of nanoseconds', 4, 3.5],
  ])('is small for %s', (_, shape, bytesPerSample) => {
    const rng = seededRng(2)
    let value = 0
    const samples = series(Array.from({ length: 1440 }, () => (value = shapes[shape](value, rng))))
    expect(encoded(samples).length / 1440).toBeLessThan(bytesPerSample)
  })

  it('is refused if it is truncated or extended', () => {
    const rng = seededRng(3)
    for (let run = 0; run < 20; run++) {
      const bytes = encoded(drawSeries(rng, 20))
      for (let end = 0; end < bytes.length; end++) expect(() => decoded(bytes.subarray(0, end))).toThrow('too early')
      expect(() => decoded(Uint8Array.of(...bytes, 0))).toThrow('bytes follow')
    }
  })

  // A changed digit is another valid chunk. The checksum in the block finds that
  it('gives an error or a bounded, sorted result after any change', () => {
    const rng = seededRng(4)
    const outcomes = new Set()
    for (let run = 0; run < 200; run++) {
      const intact = encoded(drawSeries(rng, 100))
      for (let change = 0; change < 100; change++) {
        const bytes = intact.slice()
        const at = rng.below(rng.chance(0.5) ? Math.min(30, bytes.length) : bytes.length)
        bytes.fill(pick(rng, [0, 255, bytes[at] ^ (1 << rng.below(8))]), at, at + pick(rng, [1, 1, 9]))
        const into = new SampleColumns(1)
        try {
          const { times, length } = decoded(bytes, -Infinity, Infinity, into)
          const isSorted = times.subarray(1, length).every((time, i) => time > times[i])
          outcomes.add(isSorted && length > 0 && length <= 4096 ? 'valid' : 'invalid')
        } catch (error) {
          outcomes.add(`${error.code} and ${into.length} samples`)
        }
      }
    }
    expect(outcomes).toEqual(new Set(['valid', 'DECODE and 0 samples']))
  })
})

describe('the conversion of a series', () => {
  it('keeps every bit, there and back', () => {
    const rng = seededRng(5)
    for (let run = 0; run < 30; run++) {
      const samples = drawSeries(rng, 1 + rng.below(3500))
      const chunks = encodeChunks(samples)
      const converted = inDenseEncoding(chunks)
      expect(haveSameSamples(chunks, converted)).toBe(true)
      for (const back of [inPrometheusEncodings(converted), inCommonEncodings(converted)]) {
        const into = new SampleColumns()
        for (const { bytes, minTime, maxTime } of back) decodeChunk(xor, bytes, minTime, maxTime, into)
        expect(new Set(encodingsOf(back))).toEqual(new Set([xor]))
        expect(textOf(into)).toBe(textOf(samples))
      }
    }
  })

  it('joins up to 1,440 samples, also of dense chunks, and reuses full ones', () => {
    const chunks = encodeChunks(counting(2881))
    const first = inDenseEncoding(chunks.slice(0, 16))
    const all = inDenseEncoding([...first, ...chunks.slice(16)])
    expect(countsOf(first)).toEqual([1440, 480])
    expect(countsOf(all)).toEqual([1440, 1440, 1])
    expect(all[0]).toBe(first[0])
  })

  it.each([
    [2 ** 9, [1440]],
    [2 ** 12, [720, 720]],
  ])('gives random integers below %i chunks of %j', (limit, counts) => {
    const rng = seededRng(6)
    const converted = inDenseEncoding(encodeChunks(series(Array.from({ length: 1440 }, () => rng.below(limit)))))
    expect(countsOf(converted)).toEqual(counts)
    expect(inDenseEncoding(converted)[0]).toBe(converted[0])
  })

  it.each([
    [3_600_000, [240]],
    [3_600_001, [120, 120]],
  ])('at a gap of %i ms gives chunks of %j', (gapMs, counts) => {
    const samples = counting(240, (i) => (i < 120 ? i : i - 1 + gapMs))
    expect(countsOf(inDenseEncoding(encodeChunks(samples)))).toEqual(counts)
  })

  it('leaves start times, distant times and chunks that would grow', () => {
    const withStart = counting(100)
    withStart.push(1_700_002_000_000, 1, null, 5)
    expect(encodingsOf(inDenseEncoding(encodeChunks(withStart)))).toEqual([xor2])
    expect(encodingsOf(inDenseEncoding(encodeChunks(counting(100, (i) => largest - 98 + i))))).toEqual([xor])
    expect(encodingsOf(inDenseEncoding(encodeChunks(series([Math.PI]))))).toEqual([xor])
  })

  it('leaves histograms between floats', async () => {
    const [histograms] = await fc.sample(histogramRunArbitrary(false), { seed: 1, numRuns: 1 })
    const samples = counting(100, (i) => i)
    for (const histogram of histograms) samples.push(samples.length, histogram.sum, histogram)
    for (let i = 0; i < 100; i++) samples.push(samples.length, i)
    const chunks = encodeChunks(samples)
    const converted = inDenseEncoding(chunks)
    expect(encodingsOf(converted)).toEqual([dense, ...encodingsOf(chunks.slice(1, -1)), dense])
    expect(haveSameSamples(chunks, converted)).toBe(true)
    expect(haveSameSamples(chunks, converted.toSpliced(1, 1))).toBe(false)

    const into = new SampleColumns()
    for (const { encoding, bytes } of converted) decodeChunk(encoding, bytes, -Infinity, Infinity, into)
    expect(Array.from(into.histograms, Boolean)).toEqual(Array.from(samples.histograms, Boolean))
  })

  it.each([
    ['a time', (samples) => samples.times[150]++],
    ['the last bit of a value', (samples) => samples.bits[300]++],
    ['the sign of zero', (samples) => (samples.values[0] = -0)],
    ['a missing sample', (samples) => samples.length--],
    ['a start time', (samples) => (samples.startTimes = new Float64Array(200).fill(1))],
  ])('is checked by a comparison that notices %s', (_, change) => {
    const samples = counting(200)
    const converted = inDenseEncoding(encodeChunks(samples))
    change(samples)
    expect(haveSameSamples(converted, encodeChunks(samples))).toBe(false)
    expect(haveSameSamples(encodeChunks(samples), converted)).toBe(false)
  })
})
