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

/**
 * Room for about twenty samples in which all buckets change. A staleness marker needs none, because it ends the chunk.
 */
export function slotBytesFor(histogram: Histogram): number {
  if (isStale(histogram.sum)) return 0
  const buckets = histogram.positiveBuckets.length + histogram.negativeBuckets.length
  const bytes = 512 + buckets * (isFloatChunk(histogram) ? 64 : 16) + (histogram.customBounds?.length ?? 0) * 12
  return Math.ceil(bytes / 128) * 128
}

/** The encoders and cursors that all slots share. */
const chunks = { integer: new OpenHistogramChunk(false, false), float: new OpenHistogramChunk(true, false) }
const encoders = { integer: new HistogramSamples(), float: new FloatHistogramSamples() }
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
  #chunkAt = 0
  /** The length of the chunk in bits. */
  #chunkBits = 0
  #memory = noMemory

  /** A slot with an encoded chunk. Throws PromhiveError DECODE. */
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
    return new Uint8Array(this.#memory.buffer, this.#chunkAt, bytesOfBits(this.#chunkBits))
  }

  /** A copy of the chunk's data. */
  bytes(): Uint8Array {
    return this.data().slice()
  }

  isFull(samplesMax: number): boolean {
    return isFullChunk(this.#memory.getUint16(this.#chunkAt), bytesOfBits(this.#chunkBits), samplesMax)
  }

  /** The shared encoder with this chunk, valid until any slot is loaded. */
  load(): OpenHistogramChunk {
    const chunk = this.isFloat ? chunks.float : chunks.integer
    const { minTime, maxTime } = this
    const layout = unpackLayout(this.#readLayout())
    chunk.unpack(this.#readState(), {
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
    const chunkAt = packing.at
    chunk.pack(packing)
    if (packing.at > slotBytes && size === 'must fit') return false
    const length = Math.max(slotBytes, packing.at)
    if (length !== this.byteLength) this.#memory = new DataView(new ArrayBuffer((this.byteLength = length)))
    copyRange(packing.view, 0, this.#memory, 0, packing.at)
    this.#chunkAt = chunkAt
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
    const tailAt = this.#chunkAt + fullBytes
    // The writer gets only the chunk's last, unfinished byte, and continues from there
    writer.loadByte(memory.getUint8(tailAt), this.#chunkBits & 7)
    packing.at = 0
    if (this.isFloat || !encoders.integer.nextPacked(this.#readState(), packing, this.maxTime, time, histogram)) {
      encoder.unpack(this.#readState(), this.buckets, this.maxTime)
      if (!this.#isGauge && isReset(encoder.last, histogram)) return false
      encoder.next(time, histogram, false)
      packing.at = 0
      encoder.pack(packing, this.buckets)
    }
    const tailBytes = bytesOfBits(writer.position)
    if (tailAt + tailBytes + packing.at > this.byteLength) return false
    copyRange(writer.view, 0, memory, tailAt, tailBytes)
    copyRange(packing.view, 0, memory, tailAt + tailBytes, packing.at)
    // A chunk begins with the number of its samples
    memory.setUint16(this.#chunkAt, memory.getUint16(this.#chunkAt) + 1)
    this.#chunkBits = fullBytes * 8 + writer.position
    this.maxTime = time
    return true
  }

  #hasShapeOf(histogram: Histogram): boolean {
    return (
      !this.#endsStale &&
      slotBytesFor(histogram) === this.byteLength &&
      isFloatChunk(histogram) === this.isFloat &&
      (histogram.counterReset === counterReset.gauge) === this.#isGauge &&
      hasPackedLayout(this.#readLayout(), histogram)
    )
  }

  #readLayout(): PackedNumbers {
    unpacking.view = this.#memory
    unpacking.at = 0
    return unpacking
  }

  #readState(): PackedNumbers {
    unpacking.view = this.#memory
    unpacking.at = this.#chunkAt + bytesOfBits(this.#chunkBits)
    return unpacking
  }
}

function bytesOfBits(bits: number): number {
  return (bits + 7) >>> 3
}

/** @param last the numbers of the previous sample, which has the same buckets. */
function isReset(last: Float64Array, histogram: Histogram): boolean {
  const { count, zeroCount, positiveBuckets, negativeBuckets } = histogram
  if (histogram.counterReset === counterReset.reset || count < last[atCount]! || zeroCount < last[atZeroCount]!)
    return true
  return (
    hasShrunk(last, atBuckets, positiveBuckets) || hasShrunk(last, atBuckets + positiveBuckets.length, negativeBuckets)
  )
}
