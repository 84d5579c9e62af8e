// Finds the storage handle of a series by the raw bytes of its labels, as the sender wrote them: a log-structured cache
// in typed arrays. A handle is the number by which the storage knows a series.
//
//   table    Int32Array, open addressing: entry + 1, or 0
//   entries  columns: position of the record, hash, partition, handle, time of last use, the entry that was used next
//            after it
//   record   in segments of 1 MiB:  ┌ entry <u32> │ length <u32> │ bytes, padded to 4 ┐ …
//
// Senders repeat their series in the same order, so the entry that followed last time is compared first,
// which takes one memory comparison and no hash.
// To limit memory, the oldest segment is dropped; before that, records in use are moved out of segments that are mostly
// unused.
import { growTo } from '../../src/core/base/grow-column.ts'

const segmentBytes = 1 << 20
const headerBytes = 8
/** The offset of a free entry. */
const none = 0xffffffff

export type SeriesCacheOptions = Readonly<{
  /** Called once for every removed entry. */
  release: (handle: number) => void
  /** The limit for the bytes of records, rounded down to whole segments; at least 2 of them. */
  bytesMax: number
  entriesMax: number
  /** Entries that were not used for this time are removed when their segment is swept. */
  idleMs: number
  /** Prevents senders from choosing labels whose hashes collide. */
  seed: number
  /** Stores handles as floats. For handles that are never reused, and so may exceed 2^32. */
  hasWideHandles?: boolean
}>

/** Receivers release a series that was not sent for this time. Until then it cannot make room for others. */
export const receivedIdleMs = 300_000

/** The size of a receiver's cache: the usual one, or less if the memory for series is small. */
export function cacheSize(
  usual: Pick<SeriesCacheOptions, 'bytesMax' | 'entriesMax'>,
  headBytes = Infinity,
): typeof usual {
  const bytesMax = Math.min(usual.bytesMax, headBytes / 3)
  return { bytesMax, entriesMax: Math.min(usual.entriesMax, Math.floor(bytesMax / 128)) }
}

export class SeriesCache {
  readonly #options: SeriesCacheOptions
  readonly #segmentsMax: number
  #table = new Int32Array(1024)
  #mask = 1023
  /** Where each entry's record is: the index of its segment in the upper 12 bits, the position in the lower 20. */
  #offsets = new Uint32Array(256).fill(none)
  #hashes = new Uint32Array(256)
  #partitions = new Float64Array(256)
  #handles: Uint32Array<ArrayBuffer> | Float64Array<ArrayBuffer>
  /** The time of each entry's last use, in seconds. */
  #used = new Uint32Array(256)
  /** For each entry, the entry that was used after it, or −1. For a free entry, the next one in the free list. */
  #successors = new Int32Array(256)
  /** The entries from this one on have never been used. */
  #entryEnd = 0
  /** The head of the list of free entries; −1 if it is empty. */
  #free = -1
  #count = 0
  #segments: (Segment | null)[] = []
  /** The index of the segment that is swept next. */
  #oldest = 0
  /** The index of the segment that takes new records; −1 if there is none. */
  #current = -1
  /** The entry that was found or added last; −1 if there is none. */
  #last = -1
  #sweptAtMs = 0
  #nowMs = 0
  #nowSeconds = 0
  /** Part of the key of all following calls: equal bytes in different partitions are different entries. */
  partition = 0
  hits = 0
  misses = 0
  evictions = 0

  constructor(options: SeriesCacheOptions) {
    this.#options = options
    this.#handles = options.hasWideHandles === true ? new Float64Array(256) : new Uint32Array(256)
    this.#segmentsMax = Math.max(2, Math.min(4095, Math.floor(options.bytesMax / segmentBytes)))
  }

  /** The number of entries. */
  get size(): number {
    return this.#count
  }
  get bytes(): number {
    let held = 0
    for (const segment of this.#segments) if (segment !== null) held += segmentBytes
    return held
  }
  handle(entry: number): number {
    return this.#handles[entry]!
  }

  /** Starts a request: sets the current time for entries, and at intervals sweeps one segment to remove idle series. */
  begin(nowMs: number): void {
    this.#nowMs = nowMs
    this.#nowSeconds = seconds(nowMs)
    const held = this.#segments.length
    // Math.abs: a clock that was set back does not delay the sweep
    if (held === 0 || Math.abs(nowMs - this.#sweptAtMs) < this.#options.idleMs / (held + 1)) return
    this.#sweptAtMs = nowMs
    this.#collect('idle')
  }

  /**
   * Returns the entry that followed the last one found, if its bytes come next in `view`; −1 otherwise.
   * @param end the end of the readable bytes.
   * @returns the entry; `lengthOf` gives its length.
   */
  guess(view: DataView, start: number, end: number): number {
    if (this.#last < 0) return -1
    const entry = this.#successors[this.#last]!
    if (entry < 0) return -1
    const offset = this.#offsets[entry]!
    if (offset === none || this.#partitions[entry] !== this.partition) return -1
    const segment = this.#segments[offset >>> 20]!
    const at = offset & (segmentBytes - 1)
    const length = segment.view.getUint32(at + 4, true)
    if (length > end - start || !equal(view, start, segment.view, at + headerBytes, length)) return -1
    this.#last = entry
    this.#used[entry] = this.#nowSeconds
    this.hits++
    return entry
  }
  lengthOf(entry: number): number {
    const offset = this.#offsets[entry]!
    return this.#segments[offset >>> 20]!.view.getUint32((offset & (segmentBytes - 1)) + 4, true)
  }
  /** Reverts a guess that matched only a prefix of the series. */
  unguess(): void {
    this.hits--
    this.#last = -1
  }

  /** The entry for exactly the bytes [start, end), or −1. */
  find(view: DataView, start: number, end: number): number {
    const hash = hashOf(view, start, end, this.#options.seed + this.partition)
    const length = end - start
    for (let slot = hash & this.#mask; ; slot = (slot + 1) & this.#mask) {
      const entry = this.#table[slot]! - 1
      if (entry < 0) {
        this.misses++
        return -1
      }
      if (this.#hashes[entry] !== hash || this.#partitions[entry] !== this.partition) continue
      const offset = this.#offsets[entry]!
      const segment = this.#segments[offset >>> 20]!
      const at = offset & (segmentBytes - 1)
      if (
        segment.view.getUint32(at + 4, true) !== length ||
        !equal(view, start, segment.view, at + headerBytes, length)
      )
        continue
      this.#used[entry] = this.#nowSeconds
      this.#follow(entry)
      this.hits++
      return entry
    }
  }

  /**
   * Stores a handle for bytes that `find` did not find.
   * Returns false if the record is too long to store: then the caller releases the handle after use.
   */
  add(bytes: Uint8Array, view: DataView, start: number, end: number, handle: number): boolean {
    const length = end - start
    if (length > segmentBytes / 4) return false
    if (this.#count >= this.#options.entriesMax) this.#collect('all')
    const offset = this.#place(length)
    if (this.#count * 2 >= this.#table.length) this.#growTable()
    let entry = this.#free
    if (entry >= 0) this.#free = this.#successors[entry]!
    else {
      entry = this.#entryEnd++
      if (entry === this.#offsets.length) this.#growEntries()
    }
    const segment = this.#segments[offset >>> 20]!
    const at = offset & (segmentBytes - 1)
    segment.view.setUint32(at, entry, true)
    segment.view.setUint32(at + 4, length, true)
    segment.bytes.set(bytes.subarray(start, end), at + headerBytes)
    segment.live += recordBytes(length)
    const hash = hashOf(view, start, end, this.#options.seed + this.partition)
    this.#offsets[entry] = offset
    this.#hashes[entry] = hash
    this.#partitions[entry] = this.partition
    this.#handles[entry] = handle
    this.#used[entry] = this.#nowSeconds
    this.#successors[entry] = -1
    this.#count++
    this.#insert(hash, entry)
    this.#follow(entry)
    return true
  }

  /** The bytes of the entry with this handle; null if there is none. Takes a pass over all entries. */
  bytesOf(handle: number): Uint8Array | null {
    let entry = -1
    do entry = this.#handles.indexOf(handle, entry + 1)
    while (entry >= 0 && this.#offsets[entry] === none)
    if (entry < 0) return null
    const offset = this.#offsets[entry]!
    const at = (offset & (segmentBytes - 1)) + headerBytes
    return this.#segments[offset >>> 20]!.bytes.subarray(at, at + this.lengthOf(entry))
  }

  /** Removes all idle entries, also those of the current segment, and those with unwanted handles. */
  sweep(nowMs: number, isUnwanted: (handle: number) => boolean, idleMs = this.#options.idleMs): void {
    this.#nowMs = nowMs
    const before = seconds(nowMs - idleMs)
    const { evictions } = this
    for (let entry = 0; entry < this.#entryEnd; entry++) {
      const offset = this.#offsets[entry]!
      if (offset !== none && (this.#used[entry]! < before || isUnwanted(this.#handles[entry]!)))
        this.#evict(entry, this.#segments[offset >>> 20]!)
    }
    // A few evictions are not worth a walk through all segments: `begin` gets to them in turn
    if (this.evictions - evictions > this.#count / 16)
      for (let n = this.#segments.length; n > 0; n--) this.#collect('idle')
  }

  /** Removes all entries. */
  clear(): void {
    for (let entry = 0; entry < this.#entryEnd; entry++) {
      if (this.#offsets[entry] !== none) this.#options.release(this.#handles[entry]!)
    }
    this.#table = new Int32Array(1024)
    this.#mask = 1023
    this.#offsets.fill(none)
    this.#entryEnd = 0
    this.#free = -1
    this.#count = 0
    this.#segments = []
    this.#oldest = 0
    this.#current = -1
    this.#last = -1
  }

  /** Notes that this entry was used after the last one, for `guess`. */
  #follow(entry: number): void {
    if (this.#last >= 0) this.#successors[this.#last] = entry
    this.#last = entry
  }

  /** Allocates a record, and returns its offset: the segment's index * 2^20 + the position in the segment. */
  #place(length: number): number {
    const need = recordBytes(length)
    const current = this.#current < 0 ? null : this.#segments[this.#current]!
    if (current !== null && current.end + need <= segmentBytes) {
      const at = current.end
      current.end += need
      return this.#current * segmentBytes + at
    }
    let index = this.#segments.indexOf(null)
    if (index < 0 && this.#segments.length < this.#segmentsMax) index = this.#segments.push(null) - 1
    if (index < 0) {
      this.#collect('all')
      index = this.#segments.indexOf(null)
    }
    const memory = new ArrayBuffer(segmentBytes)
    this.#segments[index] = { bytes: new Uint8Array(memory), view: new DataView(memory), end: need, live: 0 }
    this.#current = index
    return index * segmentBytes
  }

  /**
   * Sweeps one segment other than the current one, which only `all` takes, and only if there is no other.
   * `all`: removes all its entries; else only idle ones, and moves the rest to the current segment if few remain.
   */
  #collect(which: 'all' | 'idle'): void {
    const held = this.#segments.length
    const alone = which === 'all' && this.#segments.every((segment, i) => segment === null || i === this.#current)
    for (let tries = 0; tries < held; tries++) {
      const index = this.#oldest
      this.#oldest = (this.#oldest + 1) % held
      const segment = this.#segments[index] ?? null
      if (segment === null || (index === this.#current && !alone)) continue
      const before = seconds(this.#nowMs - this.#options.idleMs)
      this.#walk(index, segment, (entry) => {
        if (which === 'all' || this.#used[entry]! < before) this.#evict(entry, segment)
      })
      if (segment.live > 0 && segment.live < segment.end / 2 && this.#hasRoom(segment.live)) {
        this.#walk(index, segment, (entry, at, length) => {
          const offset = this.#place(length)
          const to = this.#segments[offset >>> 20]!
          to.bytes.set(segment.bytes.subarray(at, at + recordBytes(length)), offset & (segmentBytes - 1))
          to.live += recordBytes(length)
          segment.live -= recordBytes(length)
          this.#offsets[entry] = offset
        })
      }
      if (segment.live === 0) {
        this.#segments[index] = null
        if (index === this.#current) this.#current = -1
      }
      return
    }
  }

  /** Whether records of this size, less than half a segment, can be stored without dropping a segment. */
  #hasRoom(bytes: number): boolean {
    const current = this.#current < 0 ? null : this.#segments[this.#current]!
    if (current !== null && current.end + bytes <= segmentBytes) return true
    return this.#segments.length < this.#segmentsMax || this.#segments.includes(null)
  }

  /** Visits the records of a segment that still belong to an entry. */
  #walk(index: number, segment: Segment, visit: (entry: number, at: number, length: number) => void): void {
    for (let at = 0; at < segment.end;) {
      const entry = segment.view.getUint32(at, true)
      const length = segment.view.getUint32(at + 4, true)
      if (this.#offsets[entry] === index * segmentBytes + at) visit(entry, at, length)
      at += recordBytes(length)
    }
  }

  #evict(entry: number, segment: Segment): void {
    segment.live -= recordBytes(this.lengthOf(entry))
    this.#remove(entry)
    this.#offsets[entry] = none
    this.#successors[entry] = this.#free
    this.#free = entry
    if (this.#last === entry) this.#last = -1
    this.#count--
    this.evictions++
    this.#options.release(this.#handles[entry]!)
  }

  #insert(hash: number, entry: number): void {
    let slot = hash & this.#mask
    while (this.#table[slot] !== 0) slot = (slot + 1) & this.#mask
    this.#table[slot] = entry + 1
  }

  /**
   * Removes an entry from the table, which uses linear probing without tombstones: later entries of the run are moved
   * to close the gap.
   */
  #remove(entry: number): void {
    let gap = this.#hashes[entry]! & this.#mask
    while (this.#table[gap] !== entry + 1) gap = (gap + 1) & this.#mask
    for (let slot = (gap + 1) & this.#mask; this.#table[slot] !== 0; slot = (slot + 1) & this.#mask) {
      const home = this.#hashes[this.#table[slot]! - 1]! & this.#mask
      if (((slot - home) & this.#mask) < ((slot - gap) & this.#mask)) continue
      this.#table[gap] = this.#table[slot]!
      gap = slot
    }
    this.#table[gap] = 0
  }

  #growTable(): void {
    this.#table = new Int32Array(this.#table.length * 2)
    this.#mask = this.#table.length - 1
    for (let entry = 0; entry < this.#entryEnd; entry++)
      if (this.#offsets[entry] !== none) this.#insert(this.#hashes[entry]!, entry)
  }

  #growEntries(): void {
    const capacity = this.#offsets.length * 2
    const offsets = new Uint32Array(capacity).fill(none)
    offsets.set(this.#offsets)
    this.#offsets = offsets
    this.#hashes = growTo(this.#hashes, capacity)
    this.#partitions = growTo(this.#partitions, capacity)
    this.#handles = growTo(this.#handles, capacity)
    this.#used = growTo(this.#used, capacity)
    const successors = new Int32Array(capacity)
    successors.set(this.#successors)
    this.#successors = successors
  }
}

/** `end` is the number of bytes written, and `live` the number that belong to entries that are still in the cache. */
type Segment = { bytes: Uint8Array; view: DataView; end: number; live: number }

function recordBytes(length: number): number {
  return (headerBytes + length + 3) & ~3
}
function seconds(nowMs: number): number {
  return Math.max(0, Math.floor(nowMs / 1000))
}
/**
 * Compares eight bytes at a time, and at the end the last eight, which overlap.
 * Optimized code compares machine words and creates no BigInt.
 */
function equal(a: DataView, aStart: number, b: DataView, bStart: number, length: number): boolean {
  if (length < 8) {
    for (let i = 0; i < length; i++) if (a.getUint8(aStart + i) !== b.getUint8(bStart + i)) return false
    return true
  }
  const last = length - 8
  if (a.getBigInt64(aStart + last, true) !== b.getBigInt64(bStart + last, true)) return false
  for (let i = 0; i < last; i += 8)
    if (a.getBigInt64(aStart + i, true) !== b.getBigInt64(bStart + i, true)) return false
  return true
}

/** A hash similar to Murmur3, four bytes at a time. Returns unsigned 32 bits. */
function hashOf(view: DataView, start: number, end: number, seed: number): number {
  let h = seed | 0
  let i = start
  for (const last = end - 4; i <= last; i += 4) {
    h ^= Math.imul(view.getInt32(i, true), 0xcc9e2d51)
    h = (Math.imul((h << 13) | (h >>> 19), 5) + 0x6546b64) | 0
  }
  for (; i < end; i++) h = Math.imul(h ^ view.getUint8(i), 0x01000193)
  h ^= end - start
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
