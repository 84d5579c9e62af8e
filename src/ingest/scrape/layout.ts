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

/** Entries copied in one step. */
const stepLength = 1 << 13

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

  /** Calls `each` once for every stored series. */
  forEachSeries(each: (handle: SeriesHandle, tracked: boolean) => void): void {
    for (let k = 0; k < this.count; k++) {
      const f = this.flags[k]!
      if ((f & (flag.sample | flag.duplicate)) === flag.sample) each(this.handles[k]!, (f & flag.tracked) !== 0)
    }
  }

  /**
   * Calls `each` for every line of metadata or comment, with its line feed. The bytes are valid only during the call.
   */
  forEachText(each: (line: Uint8Array) => void): void {
    const prefix = new Uint8Array(this.prefixBytesMax)
    let from = 0
    for (let k = 0; k < this.count; k++) {
      const to = this.ends[k]!
      const shared = this.shared[k]!
      prefix.set(this.suffixes.subarray(from, to), shared)
      if ((this.flags[k]! & flag.text) !== 0) each(prefix.subarray(0, shared + to - from))
      from = to
    }
  }

  /** The layout without the lines of some series. */
  without(isRemoved: (handle: SeriesHandle) => boolean): Layout {
    const isKept = (k: number): boolean => (this.flags[k]! & flag.sample) === 0 || !isRemoved(this.handles[k]!)
    const prefix = new Uint8Array(this.prefixBytesMax)
    const suffixes = new ByteWriter(firstCapacity)
    // The indexes of the kept entries. Mapping `ends` only serves to get a Uint32Array of the right length.
    const kept = this.ends.map((_, k) => k).filter(isKept)
    const shared = new Uint16Array(kept.length)
    const ends = new Uint32Array(kept.length)
    // An entry has as much in common with the last kept one as all entries between them have
    let common = Infinity
    for (let k = 0, n = 0, from = 0; n < kept.length; from = this.ends[k++]!) {
      const own = this.shared[k]!
      const to = this.ends[k]!
      for (let i = from; i < to; i++) prefix[own + i - from] = this.suffixes[i]!
      common = Math.min(common, own)
      if (k !== kept[n]) continue
      suffixes.part(prefix, common, own + to - from)
      shared[n] = common
      ends[n++] = suffixes.length
      common = Infinity
    }
    return new Layout(kept.length, {
      shared,
      ends,
      suffixes: suffixes.written().slice(),
      handles: kept.map((k) => this.handles[k]!),
      flags: Uint8Array.from(kept, (k) => this.flags[k]!),
      prefixBytesMax: this.prefixBytesMax,
    })
  }

  /** Memory in bytes. */
  get bytes(): number {
    return this.suffixes.byteLength + this.count * 11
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
  /** starts[count] is the end of the last prefix. */
  starts = new Uint32Array(firstCapacity + 1)
  handles = new Uint32Array(firstCapacity)
  flags = new Uint8Array(firstCapacity)

  clear(): void {
    this.count = 0
    this.starts[0] = 0
  }

  reserve(entries: number, bytes: number): void {
    const needEntries = this.count + entries
    if (needEntries > this.flags.length) {
      const capacity = Math.max(needEntries, this.flags.length * 2)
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
    const needBytes = this.starts[this.count]! + bytes
    if (needBytes > this.bytes.length) {
      const grown = new Uint8Array(Math.max(needBytes, this.bytes.length * 2))
      grown.set(this.bytes.subarray(0, this.starts[this.count]))
      this.bytes = grown
      this.view = viewOf(grown)
    }
  }

  push(source: DataView, start: number, end: number, handle: number, flags: number): void {
    const length = end - start
    this.reserve(1, length)
    const k = this.count++
    const at = this.starts[k]!
    copyRange(source, start, this.view, at, length)
    this.starts[k + 1] = at + length
    this.handles[k] = handle
    this.flags[k] = flags
  }

  /** Appends entries [from, to) of another layout. */
  pushRun(other: FlatLayout, from: number, to: number): void {
    if (from >= to) return
    const first = other.starts[from]!
    const length = other.starts[to]! - first
    this.reserve(to - from, length)
    const k = this.count
    const shift = this.starts[k]! - first
    this.bytes.set(other.bytes.subarray(first, first + length), this.starts[k])
    this.handles.set(other.handles.subarray(from, to), k)
    this.flags.set(other.flags.subarray(from, to), k)
    for (let i = from; i < to; i++) this.starts[k + i - from + 1] = other.starts[i + 1]! + shift
    this.count += to - from
  }

  /** Replaces the content by the entries of a front-coded layout. */
  *expand(layout: Layout): Steps {
    this.clear()
    this.reserve(layout.count, 0)
    this.handles.set(layout.handles)
    this.flags.set(layout.flags)
    let total = 0
    for (let k = 0, from = 0; k < layout.count; k++) {
      const to = layout.ends[k]!
      total += layout.shared[k]! + to - from
      from = to
      this.starts[k + 1] = total
    }
    this.reserve(0, total)
    const { view, starts } = this
    const { shared, ends } = layout
    const suffixes = viewOf(layout.suffixes)
    let before = 0
    let from = 0
    for (let k = 0; k < layout.count; k++) {
      if (k % stepLength === stepLength - 1) yield
      const to = ends[k]!
      copyRange(view, before, view, starts[k]!, shared[k]!)
      copyRange(suffixes, from, view, starts[k]! + shared[k]!, to - from)
      from = to
      before = starts[k]!
    }
    this.count = layout.count
  }

  /** Compresses the layout into arrays of exactly the needed size. */
  *compress(): Steps<Layout> {
    const { count, view, starts } = this
    const shared = new Uint16Array(count)
    const ends = new Uint32Array(count)
    let total = 0
    let prefixBytesMax = 0
    for (let k = 0; k < count; k++) {
      if (k % stepLength === stepLength - 1) yield
      const start = starts[k]!
      const length = starts[k + 1]! - start
      if (length > prefixBytesMax) prefixBytesMax = length
      let same = 0
      if (k > 0) {
        const before = starts[k - 1]!
        same = commonPrefix(view, before, view, start, Math.min(length, start - before, 0xffff))
      }
      shared[k] = same
      total += length - same
      ends[k] = total
    }
    const suffixes = new Uint8Array(total)
    const into = viewOf(suffixes)
    for (let k = 0, at = 0; k < count; at = ends[k++]!) {
      if (k % stepLength === stepLength - 1) yield
      copyRange(view, starts[k]! + shared[k]!, into, at, ends[k]! - at)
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
  #used = 0

  /** Empties the index, and makes room for this number of entries. */
  reset(entries: number): void {
    let capacity = 64
    while (capacity < entries * 2) capacity *= 2
    if (capacity > this.#slots.length) {
      this.#slots = new Uint32Array(capacity)
      this.#hashes = new Uint32Array(capacity)
    } else this.#slots.fill(0, 0, capacity)
    this.#mask = capacity - 1
    this.#used = 0
  }

  /** The entry of `layout` with these bytes; −1 if there is none. */
  find(layout: FlatLayout, hash: number, source: DataView, start: number, end: number): number {
    const mask = this.#mask
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const k = this.#slots[slot]! - 1
      if (k < 0) return -1
      if (this.#hashes[slot] === hash && prefixEquals(layout, k, source, start, end)) return k
    }
  }

  /** The hashes of the entries before `end`, in no particular order. */
  hashesBefore(end: number): Uint32Array {
    const out = new Uint32Array(this.#used)
    let n = 0
    for (let slot = 0; slot <= this.#mask; slot++) {
      const k = this.#slots[slot]! - 1
      if (k >= 0 && k < end) out[n++] = this.#hashes[slot]!
    }
    return out.slice(0, n)
  }

  add(hash: number, k: number): void {
    if (this.#used * 2 > this.#mask) this.#grow()
    const mask = this.#mask
    let slot = hash & mask
    while (this.#slots[slot]! > 0) slot = (slot + 1) & mask
    this.#slots[slot] = k + 1
    this.#hashes[slot] = hash
    this.#used++
  }

  #grow(): void {
    const slots = this.#slots.slice(0, this.#mask + 1)
    const hashes = this.#hashes.slice(0, this.#mask + 1)
    this.reset(slots.length)
    for (let i = 0; i < slots.length; i++) if (slots[i]! > 0) this.add(hashes[i]!, slots[i]! - 1)
  }
}

export function prefixEquals(layout: FlatLayout, k: number, source: DataView, start: number, end: number): boolean {
  const at = layout.starts[k]!
  const length = end - start
  return layout.starts[k + 1]! - at === length && commonPrefix(layout.view, at, source, start, length) === length
}
