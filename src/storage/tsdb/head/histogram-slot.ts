// The open chunk of one native histogram. An encoder has several arrays with eight bytes for each bucket, so series do
// not keep one. Each has a slot, from which a shared encoder is loaded for every sample:
//
//   ┌ layout of the buckets ┬ bytes of the chunk ┬ state of its encoder ┬ free ┐
//
// The size of a slot follows from the newest sample alone, and a chunk is closed when it outgrows its slot. So a series
// takes the same memory at any age and on every replica, and the series limits can charge it.
import { copyRange } from '../../../core/base/byte-ranges.ts'
import { counterReset, type Histogram } from '../../../core/model/histogram.ts'
import { isStale } from '../../../core/model/staleness.ts'
import { FloatHistogramSamples } from '../chunks/float-histogram.ts'
import { hasPackedLayout, packLayout, unpackLayout } from '../chunks/histogram-layout.ts'
import { atBuckets, atCount, atZeroCount, HistogramSamples } from '../chunks/histogram.ts'
import { hasShrunk, isFloatChunk, isFullChunk, OpenHistogramChunk } from '../chunks/open-histogram.ts'
import { PackedNumbers } from '../chunks/packed-numbers.ts'

/** The parts of a slot's size, in bytes. */
const slotCost = { fixed: 512, integerBucket: 16, floatBucket: 64, customBound: 12 }
const slotAlignBytes = 128

/**
 * Room for about twenty samples in which all buckets change. A staleness marker needs none, because it ends the chunk.
 */
export function slotBytesFor(histogram: Histogram): number {
  if (isStale(histogram.sum)) return 0
  const buckets = histogram.positiveBuckets.length + histogram.negativeBuckets.length
  const bucketBytes = isFloatChunk(histogram) ? slotCost.floatBucket : slotCost.integerBucket
  const customBounds = histogram.customBounds?.length ?? 0
  const bytes = slotCost.fixed + buckets * bucketBytes + customBounds * slotCost.customBound
  return Math.ceil(bytes / slotAlignBytes) * slotAlignBytes
}

function emptyChunk(kind: 'integer' | 'float'): OpenHistogramChunk {
  const withStartTimes = false
  return new OpenHistogramChunk(kind === 'float', withStartTimes)
}

/** All slots share these. `load` fills one of the chunks, and `appendInPlace` needs only an encoder of samples. */
const sharedChunks = { integer: emptyChunk('integer'), float: emptyChunk('float') }
const encoders = { integer: new HistogramSamples(), float: new FloatHistogramSamples() }
/** Cursors that write to a scratch buffer, and read from a slot. `at` is their position in bytes. */
const packing = new PackedNumbers()
const unpacking = new PackedNumbers()
const noMemory = new DataView(new ArrayBuffer(0))

export class HistogramSlot {
  isFloat = false
  minTime = 0
  maxTime = 0
  /** The number of buckets in the newest sample. */
  buckets = 0
  /** The size of the slot. */
  byteLength = 0
  #isGauge = false
  #endsStale = false
  /** Where the chunk's bytes begin in the slot. */
  #chunkOffset = 0
  /** The length of the chunk in bits. */
  #chunkBits = 0
  #memory = noMemory

  /** A slot with the readable samples of an encoded chunk, which may be none. Throws PromhiveError DECODE. */
  static of(isFloat: boolean, bytes: Uint8Array): HistogramSlot {
    const slot = new HistogramSlot()
    const chunk = OpenHistogramChunk.resume(isFloat, bytes)
    slot.store(chunk, slotBytesFor(chunk.last()), 'may exceed')
    return slot
  }

  /** The chunk encoding: 2 for integer histograms, 3 for float histograms. */
  get encoding(): 2 | 3 {
    return this.isFloat ? 3 : 2
  }

  /** The chunk's data, as a view that is valid until the slot changes. */
  data(): Uint8Array {
    return new Uint8Array(this.#memory.buffer, this.#chunkOffset, bytesOfBits(this.#chunkBits))
  }

  /** A copy of the chunk's data. */
  bytes(): Uint8Array {
    return this.data().slice()
  }

  get sampleCount(): number {
    return this.#memory.getUint16(this.#chunkOffset)
  }

  isFull(samplesMax: number): boolean {
    return isFullChunk(this.sampleCount, bytesOfBits(this.#chunkBits), samplesMax)
  }

  /** The shared encoder with this chunk, valid until any slot is loaded. */
  load(): OpenHistogramChunk {
    const chunk = this.isFloat ? sharedChunks.float : sharedChunks.integer
    const { minTime, maxTime } = this
    const layout = unpackLayout(this.#seekLayout())
    chunk.unpack(this.#seekState(), {
      data: this.data(),
      bits: this.#chunkBits,
      layout,
      endsStale: this.#endsStale,
      minTime,
      maxTime,
    })
    return chunk
  }

  /** Returns false, and changes nothing, if the chunk needs more than `slotBytes` and the slot may not be larger. */
  store(chunk: OpenHistogramChunk, slotBytes: number, size: 'may exceed' | 'must fit'): boolean {
    packing.at = 0
    packLayout(packing, chunk.layout)
    const chunkOffset = packing.at
    chunk.pack(packing)
    if (packing.at > slotBytes && size === 'must fit') return false

    const length = Math.max(slotBytes, packing.at)
    if (length !== this.byteLength) {
      this.byteLength = length
      this.#memory = new DataView(new ArrayBuffer(length))
    }
    copyRange(packing.view, 0, this.#memory, 0, packing.at)
    this.#chunkOffset = chunkOffset
    this.#chunkBits = chunk.bitLength
    this.#isGauge = chunk.isGauge
    this.#endsStale = chunk.endsStale
    this.isFloat = chunk.isFloat
    this.minTime = chunk.minTime
    this.maxTime = chunk.maxTime
    this.buckets = chunk.lastBuckets
    return true
  }

  /**
   * The fast path for the usual sample: it has the buckets of the chunk, follows no reset, and fits. Gives the same
   * slot as `load`, `append` and `store`, without touching earlier samples. For any other sample, returns false and
   * changes nothing.
   */
  appendInPlace(time: number, histogram: Histogram): boolean {
    if (!this.#hasShapeOf(histogram)) return false
    const encoder = this.isFloat ? encoders.float : encoders.integer
    const memory = this.#memory
    const { writer } = encoder
    const fullBytes = this.#chunkBits >>> 3
    const tailOffset = this.#chunkOffset + fullBytes

    // The writer gets only the chunk's last, unfinished byte, and continues from there
    writer.loadByte(memory.getUint8(tailOffset), this.#chunkBits & 7)
    packing.at = 0
    // `nextPacked` encodes most integer samples straight from the packed state, and writes the new state to `packing`
    const isEncoded =
      !this.isFloat && encoders.integer.nextPacked(this.#seekState(), packing, this.maxTime, time, histogram)
    if (!isEncoded) {
      encoder.unpack(this.#seekState(), this.buckets, this.maxTime)
      if (!this.#isGauge && isReset(encoder.last, histogram)) return false
      const isStaleMarker = false
      encoder.next(time, histogram, isStaleMarker)
      packing.at = 0
      encoder.pack(packing, this.buckets)
    }

    // The new bits and the new state replace the chunk's last byte and the old state
    const tailBytes = bytesOfBits(writer.position)
    if (tailOffset + tailBytes + packing.at > this.byteLength) return false
    copyRange(writer.view, 0, memory, tailOffset, tailBytes)
    copyRange(packing.view, 0, memory, tailOffset + tailBytes, packing.at)
    // A chunk begins with the number of its samples
    memory.setUint16(this.#chunkOffset, memory.getUint16(this.#chunkOffset) + 1)
    this.#chunkBits = fullBytes * 8 + writer.position
    this.maxTime = time
    return true
  }

  /** Whether the chunk can take the histogram without a change of its type, its buckets or its slot's size. */
  #hasShapeOf(histogram: Histogram): boolean {
    const isGauge = histogram.counterReset === counterReset.gauge
    return (
      !this.#endsStale &&
      slotBytesFor(histogram) === this.byteLength &&
      isFloatChunk(histogram) === this.isFloat &&
      isGauge === this.#isGauge &&
      hasPackedLayout(this.#seekLayout(), histogram)
    )
  }

  #seekLayout(): PackedNumbers {
    unpacking.view = this.#memory
    unpacking.at = 0
    return unpacking
  }

  #seekState(): PackedNumbers {
    unpacking.view = this.#memory
    unpacking.at = this.#chunkOffset + bytesOfBits(this.#chunkBits)
    return unpacking
  }
}

function bytesOfBits(bits: number): number {
  return (bits + 7) >>> 3
}

/**
 * Whether the histogram follows a counter reset.
 * @param last the numbers of the previous sample, which has the same buckets. The `at…` constants are indexes in it.
 */
function isReset(last: Float64Array, histogram: Histogram): boolean {
  const { count, zeroCount, positiveBuckets, negativeBuckets } = histogram
  if (histogram.counterReset === counterReset.reset) return true
  if (count < last[atCount]! || zeroCount < last[atZeroCount]!) return true
  return (
    hasShrunk(last, atBuckets, positiveBuckets) || hasShrunk(last, atBuckets + positiveBuckets.length, negativeBuckets)
  )
}
