// The layout of a target's last response, in as little memory as possible. It has an entry for each line, with the
// line's prefix and its series. The prefix is the line up to the value (the name and labels), or the whole line for a
// comment. Prefixes are front-coded: the leading bytes that an entry shares with the previous one are not stored.
//
//   entry k   │ shared[k] │ bytes taken over from the start of entry k − 1's prefix
//             │ suffixes[ends[k − 1], ends[k]) │ the other bytes of its prefix
//             │ handles[k], flags[k]
//
// A scrape compares line k with entry k. The first `shared[k]` bytes are compared with the previous line of the same
// response, which equals entry k − 1; then the suffix is compared. Values, times and exemplars are not stored.
// An entry takes 11 bytes and its suffix; there is no JavaScript object for a series.
import { commonPrefix, copyRange, viewOf } from '../../core/base/byte-ranges.ts'
import { ByteWriter } from '../../core/base/bytes.ts'
import { firstCapacity } from '../../core/base/grow-column.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { SeriesHandle } from '../../core/model/appender.ts'

/** After copying this many entries, a generator yields, so that the thread can do other work. */
const entriesPerStep = 1 << 13
/** The size of an entry in the columns `shared`, `ends`, `handles` and `flags`. */
const bytesPerEntry = 2 + 4 + 4 + 1
/** The largest number that the column `shared` can hold. */
const sharedBytesMax = 0xffff
const indexCapacityMin = 64

export const flag = {
  /** A stored series; handles[k] is its handle. */
  sample: 1,
  /** Its last sample had the time of the scrape, so the series gets a staleness marker when it ends. */
  tracked: 2,
  /** Metric relabelling dropped it. */
  dropped: 4,
  /** Metadata, a comment or an empty line: the entry is the whole line. */
  text: 8,
  /** # EOF of OpenMetrics. */
  eof: 16,
  /** The same series as an earlier entry, with the same handle. */
  duplicate: 32,
  /** A # TYPE line (with `text`). */
  type: 64,
} as const

export class Layout {
  readonly count: number
  readonly shared: Uint16Array
  readonly ends: Uint32Array
  readonly suffixes: Uint8Array
  readonly handles: Uint32Array
  readonly flags: Uint8Array
  /** Length of the longest prefix. */
  readonly prefixBytesMax: number

  constructor(
    count: number,
    columns: Pick<Layout, 'shared' | 'ends' | 'suffixes' | 'handles' | 'flags' | 'prefixBytesMax'>,
  ) {
    this.count = count
    this.shared = columns.shared
    this.ends = columns.ends
    this.suffixes = columns.suffixes
    this.handles = columns.handles
    this.flags = columns.flags
    this.prefixBytesMax = columns.prefixBytesMax
  }

  /** Calls `visit` once for every stored series. */
  forEachSeries(visit: (handle: SeriesHandle, isTracked: boolean) => void): void {
    for (let entry = 0; entry < this.count; entry++) {
      const entryFlags = this.flags[entry]!
      const isFirstLineOfSeries = (entryFlags & (flag.sample | flag.duplicate)) === flag.sample
      if (isFirstLineOfSeries) visit(this.handles[entry]!, (entryFlags & flag.tracked) !== 0)
    }
  }

  /**
   * Calls `visit` for every line of metadata or comment, with its line feed. The bytes are valid only during the call.
   */
  forEachText(visit: (line: Uint8Array) => void): void {
    // Each entry's suffix overwrites the end of the previous entry's prefix.
    const prefix = new Uint8Array(this.prefixBytesMax)
    let suffixStart = 0
    for (let entry = 0; entry < this.count; entry++) {
      const suffixEnd = this.ends[entry]!
      const sharedLength = this.shared[entry]!
      prefix.set(this.suffixes.subarray(suffixStart, suffixEnd), sharedLength)
      const prefixLength = sharedLength + suffixEnd - suffixStart
      if ((this.flags[entry]! & flag.text) !== 0) visit(prefix.subarray(0, prefixLength))
      suffixStart = suffixEnd
    }
  }

  /** The layout without the lines of some series. */
  without(isRemoved: (handle: SeriesHandle) => boolean): Layout {
    const isKept = (entry: number): boolean =>
      (this.flags[entry]! & flag.sample) === 0 || !isRemoved(this.handles[entry]!)
    const prefix = new Uint8Array(this.prefixBytesMax)
    const suffixes = new ByteWriter(firstCapacity)
    // The indexes of the kept entries. Mapping `ends` only serves to get a Uint32Array of the right length.
    const keptEntries = this.ends.map((_, entry) => entry).filter(isKept)
    const shared = new Uint16Array(keptEntries.length)
    const ends = new Uint32Array(keptEntries.length)

    // An entry shares with the last kept one the fewest bytes that any entry since then shares with its predecessor.
    let sharedWithLastKept = Infinity
    let keptCount = 0
    let suffixStart = 0
    for (let entry = 0; keptCount < keptEntries.length; entry++) {
      // Restore the entry's whole prefix.
      const sharedLength = this.shared[entry]!
      const suffixLength = this.ends[entry]! - suffixStart
      for (let i = 0; i < suffixLength; i++) prefix[sharedLength + i] = this.suffixes[suffixStart + i]!
      suffixStart += suffixLength
      sharedWithLastKept = Math.min(sharedWithLastKept, sharedLength)
      if (entry !== keptEntries[keptCount]) continue

      suffixes.part(prefix, sharedWithLastKept, sharedLength + suffixLength)
      shared[keptCount] = sharedWithLastKept
      ends[keptCount] = suffixes.length
      keptCount++
      sharedWithLastKept = Infinity
    }

    return new Layout(keptEntries.length, {
      shared,
      ends,
      suffixes: suffixes.written().slice(),
      handles: keptEntries.map((entry) => this.handles[entry]!),
      flags: Uint8Array.from(keptEntries, (entry) => this.flags[entry]!),
      prefixBytesMax: this.prefixBytesMax,
    })
  }

  /** Memory in bytes. */
  get bytes(): number {
    return this.suffixes.byteLength + this.count * bytesPerEntry
  }
}

export const emptyLayout = new Layout(0, {
  shared: new Uint16Array(0),
  ends: new Uint32Array(0),
  suffixes: new Uint8Array(0),
  handles: new Uint32Array(0),
  flags: new Uint8Array(0),
  prefixBytesMax: 0,
})

/**
 * A layout with complete prefixes that can grow, for building and searching. One object is used for all scrapes and
 * targets.
 */
export class FlatLayout {
  count = 0
  bytes = new Uint8Array(firstCapacity)
  view = viewOf(this.bytes)
  /** The offset of each entry's prefix in `bytes`. starts[count] is the end of the last prefix. */
  starts = new Uint32Array(firstCapacity + 1)
  handles = new Uint32Array(firstCapacity)
  flags = new Uint8Array(firstCapacity)

  clear(): void {
    this.count = 0
    this.starts[0] = 0
  }

  reserve(entries: number, bytes: number): void {
    const neededEntries = this.count + entries
    if (neededEntries > this.flags.length) {
      const capacity = Math.max(neededEntries, this.flags.length * 2)
      const starts = new Uint32Array(capacity + 1)
      starts.set(this.starts.subarray(0, this.count + 1))
      const handles = new Uint32Array(capacity)
      handles.set(this.handles.subarray(0, this.count))
      const flags = new Uint8Array(capacity)
      flags.set(this.flags.subarray(0, this.count))
      this.starts = starts
      this.handles = handles
      this.flags = flags
    }

    const neededBytes = this.starts[this.count]! + bytes
    if (neededBytes > this.bytes.length) {
      const grown = new Uint8Array(Math.max(neededBytes, this.bytes.length * 2))
      grown.set(this.bytes.subarray(0, this.starts[this.count]))
      this.bytes = grown
      this.view = viewOf(grown)
    }
  }

  push(source: DataView, start: number, end: number, handle: number, flags: number): void {
    const length = end - start
    this.reserve(1, length)
    const entry = this.count++
    const prefixStart = this.starts[entry]!
    copyRange(source, start, this.view, prefixStart, length)
    this.starts[entry + 1] = prefixStart + length
    this.handles[entry] = handle
    this.flags[entry] = flags
  }

  /** Appends entries [from, to) of another layout. */
  pushRun(other: FlatLayout, from: number, to: number): void {
    if (from >= to) return
    const sourceStart = other.starts[from]!
    const length = other.starts[to]! - sourceStart
    this.reserve(to - from, length)

    const entry = this.count
    const offsetShift = this.starts[entry]! - sourceStart
    this.bytes.set(other.bytes.subarray(sourceStart, sourceStart + length), this.starts[entry])
    this.handles.set(other.handles.subarray(from, to), entry)
    this.flags.set(other.flags.subarray(from, to), entry)
    for (let i = from; i < to; i++) this.starts[entry + i - from + 1] = other.starts[i + 1]! + offsetShift
    this.count += to - from
  }

  /** Replaces the content by the entries of a front-coded layout. */
  *expand(layout: Layout): Steps {
    this.clear()
    this.reserve(layout.count, 0)
    this.handles.set(layout.handles)
    this.flags.set(layout.flags)

    // Compute where each prefix starts.
    let totalBytes = 0
    for (let entry = 0, suffixStart = 0; entry < layout.count; entry++) {
      const suffixEnd = layout.ends[entry]!
      totalBytes += layout.shared[entry]! + suffixEnd - suffixStart
      suffixStart = suffixEnd
      this.starts[entry + 1] = totalBytes
    }
    this.reserve(0, totalBytes)

    // Build each prefix from the start of the previous one, and its own suffix.
    const { view, starts } = this
    const { shared, ends } = layout
    const suffixes = viewOf(layout.suffixes)
    let previousStart = 0
    let suffixStart = 0
    for (let entry = 0; entry < layout.count; entry++) {
      if (entry % entriesPerStep === entriesPerStep - 1) yield
      const start = starts[entry]!
      const sharedLength = shared[entry]!
      const suffixEnd = ends[entry]!
      copyRange(view, previousStart, view, start, sharedLength)
      copyRange(suffixes, suffixStart, view, start + sharedLength, suffixEnd - suffixStart)
      suffixStart = suffixEnd
      previousStart = start
    }
    this.count = layout.count
  }

  /** Compresses the layout into arrays of exactly the needed size. */
  *compress(): Steps<Layout> {
    const { count, view, starts } = this
    const shared = new Uint16Array(count)
    const ends = new Uint32Array(count)

    // Measure what each prefix shares with the previous one.
    let totalBytes = 0
    let prefixBytesMax = 0
    for (let entry = 0; entry < count; entry++) {
      if (entry % entriesPerStep === entriesPerStep - 1) yield
      const start = starts[entry]!
      const length = starts[entry + 1]! - start
      if (length > prefixBytesMax) prefixBytesMax = length
      let sharedLength = 0
      if (entry > 0) {
        const previousStart = starts[entry - 1]!
        const comparedLength = Math.min(length, start - previousStart, sharedBytesMax)
        sharedLength = commonPrefix(view, previousStart, view, start, comparedLength)
      }
      shared[entry] = sharedLength
      totalBytes += length - sharedLength
      ends[entry] = totalBytes
    }

    // Copy the remaining bytes of each prefix.
    const suffixes = new Uint8Array(totalBytes)
    const suffixView = viewOf(suffixes)
    let suffixStart = 0
    for (let entry = 0; entry < count; entry++) {
      if (entry % entriesPerStep === entriesPerStep - 1) yield
      const suffixEnd = ends[entry]!
      copyRange(view, starts[entry]! + shared[entry]!, suffixView, suffixStart, suffixEnd - suffixStart)
      suffixStart = suffixEnd
    }

    return new Layout(count, {
      shared,
      ends,
      suffixes,
      handles: this.handles.slice(0, count),
      flags: this.flags.slice(0, count),
      prefixBytesMax,
    })
  }
}

/** Finds an entry by its prefix, with open addressing over hashes. Allocates memory only when it grows. */
export class PrefixIndex {
  /** Entries plus one. 0 means empty, so that new memory needs no initialization. */
  #slots = new Uint32Array(0)
  #hashes = new Uint32Array(0)
  #mask = 0
  #size = 0

  /** Empties the index, and makes room for this number of entries. */
  reset(entries: number): void {
    let capacity = indexCapacityMin
    while (capacity < entries * 2) capacity *= 2
    if (capacity > this.#slots.length) {
      this.#slots = new Uint32Array(capacity)
      this.#hashes = new Uint32Array(capacity)
    } else this.#slots.fill(0, 0, capacity)
    this.#mask = capacity - 1
    this.#size = 0
  }

  /** The entry of `layout` with these bytes; −1 if there is none. */
  find(layout: FlatLayout, hash: number, source: DataView, start: number, end: number): number {
    const mask = this.#mask
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = this.#slots[slot]! - 1
      if (entry < 0) return -1
      if (this.#hashes[slot] === hash && prefixEquals(layout, entry, source, start, end)) return entry
    }
  }

  /** The hashes of the entries before `end`, in no particular order. */
  hashesBefore(end: number): Uint32Array {
    const out = new Uint32Array(this.#size)
    let length = 0
    for (let slot = 0; slot <= this.#mask; slot++) {
      const entry = this.#slots[slot]! - 1
      if (entry >= 0 && entry < end) out[length++] = this.#hashes[slot]!
    }
    return out.slice(0, length)
  }

  add(hash: number, entry: number): void {
    if (this.#size * 2 > this.#mask) this.#grow()
    const mask = this.#mask
    let slot = hash & mask
    while (this.#slots[slot]! > 0) slot = (slot + 1) & mask
    this.#slots[slot] = entry + 1
    this.#hashes[slot] = hash
    this.#size++
  }

  #grow(): void {
    const slots = this.#slots.slice(0, this.#mask + 1)
    const hashes = this.#hashes.slice(0, this.#mask + 1)
    this.reset(slots.length)
    for (let i = 0; i < slots.length; i++) if (slots[i]! > 0) this.add(hashes[i]!, slots[i]! - 1)
  }
}

/** Whether an entry's prefix equals the bytes of `source` from `start` to `end`. */
export function prefixEquals(layout: FlatLayout, entry: number, source: DataView, start: number, end: number): boolean {
  const prefixStart = layout.starts[entry]!
  const length = end - start
  if (layout.starts[entry + 1]! - prefixStart !== length) return false
  return commonPrefix(layout.view, prefixStart, source, start, length) === length
}
