// The open chunks of the head's native histograms. An encoder has several arrays with eight bytes for each bucket, so series do not keep
// one. Each has a slot, from which a shared encoder is loaded for every sample:
//
//   ┌ bytes of the chunk ┬ state of its encoder ┬ free ┐
//
// The size of a slot follows from the newest sample alone, and a chunk is closed when it outgrows its slot. So a series takes the same
// memory at any age and on every replica, and the series limits can charge it.
import { growTo } from '../../base/grow-column.ts'
import type { Histogram } from '../../model/histogram.ts'
import { isStale } from '../../model/staleness.ts'
import { isFloatChunk, OpenHistogramChunk } from '../chunks/open-histogram.ts'
import { PackedNumbers } from '../chunks/packed-numbers.ts'
import { nextCapacity } from './columns.ts'

/** Room for about twenty samples in which all buckets change. A staleness marker needs none, because it ends the chunk. */
export function slotBytesFor(histogram: Histogram): number {
  if (isStale(histogram.sum)) return 0
  const buckets = histogram.positiveBuckets.length + histogram.negativeBuckets.length
  const bytes = 512 + buckets * (isFloatChunk(histogram) ? 64 : 16) + (histogram.customBounds?.length ?? 0) * 12
  return Math.ceil(bytes / 128) * 128
}

const encoders = { integer: new OpenHistogramChunk(false, false), float: new OpenHistogramChunk(true, false) }
const packing = new PackedNumbers()
const unpacking = new PackedNumbers()
const noBytes = new Uint8Array(0)

export class HistogramSlot {
  isFloat = false
  minTime = 0
  maxTime = 0
  buckets = 0
  #chunkBytes = 0
  #memory = noBytes

  /** A slot with an encoded chunk. Throws PromhiveError DECODE. */
  static of(isFloat: boolean, bytes: Uint8Array): HistogramSlot {
    const slot = new HistogramSlot()
    const chunk = OpenHistogramChunk.resume(isFloat, bytes)
    slot.store(chunk, slotBytesFor(chunk.last()), true)
    return slot
  }

  get encoding(): 2 | 3 {
    return this.isFloat ? 3 : 2
  }

  get byteLength(): number {
    return this.#memory.length
  }

  /** A copy of the chunk's data. */
  bytes(): Uint8Array {
    return this.#memory.slice(0, this.#chunkBytes)
  }

  /** The shared encoder with this chunk, valid until any slot is loaded. */
  load(): OpenHistogramChunk {
    const chunk = this.isFloat ? encoders.float : encoders.integer
    unpacking.bytes = this.#memory
    unpacking.at = this.#chunkBytes
    chunk.unpack(unpacking, this)
    return chunk
  }

  /** Returns false, and changes nothing, if the chunk needs more than `slotBytes` and the slot may not be larger. */
  store(chunk: OpenHistogramChunk, slotBytes: number, mayExceed: boolean): boolean {
    chunk.pack(packing)
    if (packing.at > slotBytes && !mayExceed) return false
    const length = Math.max(slotBytes, packing.at)
    if (length !== this.#memory.length) this.#memory = new Uint8Array(length)
    this.#memory.set(packing.bytes.subarray(0, packing.at))
    this.#chunkBytes = chunk.byteLength
    this.isFloat = chunk.isFloat
    this.minTime = chunk.minTime
    this.maxTime = chunk.maxTime
    this.buckets = chunk.lastBuckets
    return true
  }
}

export type OpenHistogramsDependencies = Readonly<{
  samplesPerChunk: number
  /** A chunk never belongs to two aligned windows of this length. */
  windowMs: number
  onClosed: (series: number, chunk: HistogramSlot) => void
}>

export class OpenHistograms {
  readonly #deps: OpenHistogramsDependencies
  readonly #slots = new Map<number, HistogramSlot>()
  /** By series: `slotBytesFor` its newest histogram. It outlasts the slot, which replicas close at different moments. */
  #slotBytes = new Uint32Array(0)
  /** The memory of all slots. */
  byteLength = 0
  /** Called before a slot changes. */
  readonly beforeChange = new Set<(series: number, slot: HistogramSlot) => void>()

  constructor(deps: OpenHistogramsDependencies) {
    this.#deps = deps
  }

  get slots(): ReadonlyMap<number, HistogramSlot> {
    return this.#slots
  }

  /** Only meaningful if the newest sample of the series is a histogram. */
  slotBytes(series: number): number {
    return this.#slotBytes[series] ?? 0
  }

  /** `time` must be later than that of the series' newest sample. */
  append(series: number, time: number, histogram: Histogram): void {
    const slotBytes = slotBytesFor(histogram)
    this.#setSlotBytes(series, slotBytes)
    let slot = this.#slots.get(series)
    if (slot === undefined) {
      this.#slots.set(series, (slot = new HistogramSlot()))
      slot.store(OpenHistogramChunk.start(time, histogram, null), slotBytes, true)
    } else {
      for (const notify of this.beforeChange) notify(series, slot)
      this.byteLength -= slot.byteLength
      const next = this.#extend(slot, time, histogram, slotBytes)
      if (next !== null) {
        this.#deps.onClosed(series, slot)
        slot.store(next, slotBytes, true)
      }
    }
    this.byteLength += slot.byteLength
    if (slotBytes === 0) this.close(series)
  }

  /** Adds the sample to the slot's chunk and returns null, or returns the next chunk, which begins with the sample. */
  #extend(slot: HistogramSlot, time: number, histogram: Histogram, slotBytes: number): OpenHistogramChunk | null {
    const { samplesPerChunk, windowMs } = this.#deps
    const open = slot.load()
    const leavesWindow = Math.floor(open.minTime / windowMs) !== Math.floor(time / windowMs)
    if (leavesWindow || open.isFull(samplesPerChunk) || open.isFloat !== isFloatChunk(histogram))
      return OpenHistogramChunk.start(time, histogram, open)
    const next = open.append(time, histogram)
    if (next !== open) return next
    return slot.store(open, slotBytes, slotBytes === 0) ? null : OpenHistogramChunk.start(time, histogram, slot.load())
  }

  close(series: number): void {
    const slot = this.#slots.get(series)
    if (slot === undefined) return
    this.drop(series)
    this.#deps.onClosed(series, slot)
  }

  drop(series: number): void {
    this.byteLength -= this.#slots.get(series)?.byteLength ?? 0
    this.#slots.delete(series)
  }

  /** The `slotBytes` of these series, for a snapshot; undefined if the head has never had a histogram. */
  state(members: ArrayLike<number>): Uint32Array | undefined {
    return this.#slotBytes.length === 0 ? undefined : Uint32Array.from(members, (series) => this.slotBytes(series))
  }

  /** Restores the series of a snapshot, whose numbers begin with `first`. */
  restore(first: number, open: readonly Readonly<{ series: number; slot: HistogramSlot }>[], state: Uint32Array | undefined): void {
    for (const { series, slot } of open) {
      this.#slots.set(first + series, slot)
      this.byteLength += slot.byteLength
      if (state === undefined) this.#setSlotBytes(first + series, slotBytesFor(slot.load().last()))
    }
    state?.forEach((bytes, series) => this.#setSlotBytes(first + series, bytes))
  }

  #setSlotBytes(series: number, bytes: number): void {
    if (series >= this.#slotBytes.length) this.#slotBytes = growTo(this.#slotBytes, nextCapacity(this.#slotBytes.length, series + 1))
    this.#slotBytes[series] = bytes
  }
}
