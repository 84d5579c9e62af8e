// Numbers of the chunk encodings, and one function that decodes them all.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { decodeDense } from './dense/decode.ts'
import { decodeFloatHistogram } from './float-histogram.ts'
import { decodeHistogram, histogramHeader } from './histogram.ts'
import { chunkSampleCount, decodeXor } from './xor.ts'
import { decodeXor2 } from './xor2.ts'

export const chunkEncoding = {
  xor: 1,
  histogram: 2,
  floatHistogram: 3,
  xor2: 4,
  /** `St`: with start times. */
  histogramSt: 5,
  floatHistogramSt: 6,
  /** Promhive's own, smaller encoding of floats. The number leaves room for new encodings of Prometheus. */
  dense: 64,
} as const
export type ChunkEncoding = (typeof chunkEncoding)[keyof typeof chunkEncoding]

export function isChunkEncoding(code: number): code is ChunkEncoding {
  const isOfPrometheus = code >= chunkEncoding.xor && code <= chunkEncoding.floatHistogramSt
  return isOfPrometheus || code === chunkEncoding.dense
}

/** The other encodings hold native histograms. */
export function holdsFloats(encoding: number): boolean {
  return encoding === chunkEncoding.xor || encoding === chunkEncoding.xor2 || encoding === chunkEncoding.dense
}

/** Reads the number from the chunk's header, without decoding. */
export function sampleCount(encoding: number, chunk: Uint8Array): number {
  if (encoding === chunkEncoding.histogramSt || encoding === chunkEncoding.floatHistogramSt)
    return histogramHeader(chunk, 'with start times').count
  return chunkSampleCount(chunk)
}

/** Appends the samples with times in [startMs, endMs]. Throws PromhiveError DECODE and then leaves `into` as it was. */
export function decodeChunk(
  encoding: number,
  chunk: Uint8Array,
  startMs: number,
  endMs: number,
  into: SampleColumns,
): void {
  // `decodeXor` sets the length of `into` last, so an error changes nothing
  if (encoding === chunkEncoding.xor) return decodeXor(chunk, startMs, endMs, into)
  const lengthBefore = into.length
  try {
    decodeInto(encoding, chunk, startMs, endMs, into)
  } catch (error) {
    into.length = lengthBefore
    if (into.histograms !== null) into.histograms.length = lengthBefore
    throw error
  }
}

function decodeInto(encoding: number, chunk: Uint8Array, startMs: number, endMs: number, into: SampleColumns): void {
  switch (encoding) {
    case chunkEncoding.dense:
      return decodeDense(chunk, startMs, endMs, into)
    case chunkEncoding.xor2:
      return decodeXor2(chunk, startMs, endMs, into)
    case chunkEncoding.histogram:
      return decodeHistogram(chunk, startMs, endMs, into, 'plain')
    case chunkEncoding.histogramSt:
      return decodeHistogram(chunk, startMs, endMs, into, 'with start times')
    case chunkEncoding.floatHistogram:
      return decodeFloatHistogram(chunk, startMs, endMs, into, 'plain')
    case chunkEncoding.floatHistogramSt:
      return decodeFloatHistogram(chunk, startMs, endMs, into, 'with start times')
    default:
      throw new PromhiveError('DECODE', `cannot decode chunk: encoding ${encoding} is unknown`, { encoding })
  }
}
