// Compares a series before and after a conversion, one chunk at a time.
//
// The conversion is to or from dense chunks, Promhive's own encoding of floats.
import { SampleColumns } from '../../../../core/model/samples.ts'
import { decodeChunk, holdsFloats } from '../decode.ts'
import { isSameChunk, type ChunkData } from '../encode.ts'

const leftSamples = new SampleColumns()
const rightSamples = new SampleColumns()

/**
 * Whether two lists of chunks have the same times, values and start times, bit for bit. Floats may be divided and
 * encoded differently, but chunks of histograms must be identical. Throws DECODE if a chunk is damaged.
 */
export function haveSameSamples(left: readonly ChunkData[], right: readonly ChunkData[]): boolean {
  return haveSameHistograms(left, right) && haveSameFloats(left, right)
}

function haveSameHistograms(left: readonly ChunkData[], right: readonly ChunkData[]): boolean {
  const a = left.filter(({ encoding }) => !holdsFloats(encoding))
  const b = right.filter(({ encoding }) => !holdsFloats(encoding))
  return a.length === b.length && a.every((chunk, i) => isSameChunk(chunk, b[i]!))
}

function haveSameFloats(left: readonly ChunkData[], right: readonly ChunkData[]): boolean {
  const a = new FloatCursor(left, leftSamples)
  const b = new FloatCursor(right, rightSamples)
  while (a.advance()) {
    if (!b.advance()) return false
    if (!isSameSample(a.samples, a.index, b.samples, b.index)) return false
  }
  const hasRightMore = b.advance()
  return !hasRightMore
}

/** Compares the time, the start time, and the two 32-bit words of the value. Ignores histograms. */
export function isSameSample(a: SampleColumns, i: number, b: SampleColumns, k: number): boolean {
  return (
    a.times[i] === b.times[k] &&
    a.bits[2 * i] === b.bits[2 * k] &&
    a.bits[2 * i + 1] === b.bits[2 * k + 1] &&
    (a.startTimes?.[i] ?? 0) === (b.startTimes?.[k] ?? 0)
  )
}

/** Goes through the float samples of a list of chunks. */
class FloatCursor {
  /** The samples of the current chunk. */
  readonly samples: SampleColumns
  /** The current sample in `samples`. It is valid after the first `advance`. */
  index = -1
  readonly #chunks: readonly ChunkData[]
  #nextChunk = 0

  constructor(chunks: readonly ChunkData[], samples: SampleColumns) {
    this.#chunks = chunks.filter(({ encoding }) => holdsFloats(encoding))
    this.samples = samples
    samples.clear()
  }

  /** Moves to the next sample. Returns false at the end. */
  advance(): boolean {
    this.index++
    while (this.index >= this.samples.length) {
      const chunk = this.#chunks[this.#nextChunk++]
      if (chunk === undefined) return false
      this.samples.clear()
      // Queries find a chunk by its stated range, so samples outside of that range count as missing
      decodeChunk(chunk.encoding, chunk.bytes, chunk.minTime, chunk.maxTime, this.samples)
      this.index = 0
    }
    return true
  }
}
