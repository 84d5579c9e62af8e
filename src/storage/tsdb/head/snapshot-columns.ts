// Copies the series of a shard for a snapshot, in small functions that handle one series each.
// V8 would compile a long function with several loops once for each of its loops, and completely every time, which
// would be most of the cost of a snapshot in the first minutes of a process.
//
// snapshot.ts has the format. A pair is a label name with a value. Local numbers count series and pairs within the
// snapshot. `memory.add` registers an array, so that it is freed as soon as the snapshot is written.
import { ByteWriter } from '../../../core/base/bytes.ts'
import { growTo } from '../../../core/base/grow-column.ts'
import { freeColumn, type ShortLivedColumns } from '../../../core/base/short-lived-columns.ts'
import type { ByteArena } from './columns.ts'
import type { ChunkStore } from './chunk-store.ts'
import type { Head } from './head.ts'
import { xorBytes } from './snapshot.ts'

/** Columns that are filled series by series. The members of a snapshot are the series of its shard. */
export type MemberColumns = Readonly<{
  /** @param i index of the series within the shard. */
  add: (i: number) => void
}>

/** The series of a shard, ascending. */
export function membersOf({ alive, shards, count, live }: Head, shard: number, memory: ShortLivedColumns): Uint32Array {
  const members = memory.add(new Uint32Array(live))
  let n = 0
  for (let series = 0; series < count; series++)
    if (shards[series] === shard && alive[series] === 1) members[n++] = series
  return members.subarray(0, n)
}

/** Copies the columns of some series at the moment of its construction. */
export class SeriesColumns {
  readonly hashes: Uint32Array
  readonly created: Float64Array
  /** From here to `values`: the state of each open float chunk (../chunks/xor-append.ts). */
  readonly firstTimes: Float64Array
  readonly counts: Uint16Array
  readonly positions: Uint32Array
  readonly times: Float64Array
  readonly deltas: Float64Array
  readonly windows: Uint16Array
  readonly values: Uint32Array
  /** Entry + 1 of the newest full chunk of each series. */
  readonly newest: Uint32Array
  /** Series whose open float chunks may have staleness markers. */
  readonly marked: number[] = []
  /** Addresses of the open chunks. */
  readonly places: Uint32Array

  constructor(head: Head, members: Uint32Array, memory: ShortLivedColumns) {
    const n = members.length
    this.hashes = memory.add(new Uint32Array(n))
    this.created = memory.add(new Float64Array(n))
    this.firstTimes = memory.add(new Float64Array(n))
    this.counts = memory.add(new Uint16Array(n))
    this.positions = memory.add(new Uint32Array(n))
    this.times = memory.add(new Float64Array(n))
    this.deltas = memory.add(new Float64Array(n))
    this.windows = memory.add(new Uint16Array(n))
    this.values = memory.add(new Uint32Array(n * 2))
    this.newest = memory.add(new Uint32Array(n))
    this.places = memory.add(new Uint32Array(n))
    for (let i = 0; i < n; i++) this.#copy(head, members[i]!, i)
  }

  #copy(head: Head, series: number, i: number): void {
    const { xor } = head
    this.hashes[i] = head.hashes[series]!
    this.created[i] = head.created[series]!
    this.firstTimes[i] = head.firstTimes[series]!
    this.counts[i] = xor.counts[series]!
    this.positions[i] = xor.positions[series]!
    this.times[i] = xor.times[series]!
    this.deltas[i] = xor.deltas[series]!
    this.windows[i] = xor.windows[series]!
    this.values[i * 2] = xor.values[series * 2]!
    this.values[i * 2 + 1] = xor.values[series * 2 + 1]!
    this.newest[i] = head.newestChunk[series]!
    this.places[i] = head.openChunkAt(series)
    if (xor.counts[series]! > 0 && head.marked[series] === 1) this.marked.push(i)
  }
}

/** By series: its number within the shard + 1, or 0 if it belongs to another shard. */
export function localNumbers(members: Uint32Array, count: number, memory: ShortLivedColumns): Uint32Array {
  const localOf = memory.add(new Uint32Array(count))
  for (let i = 0; i < members.length; i++) localOf[members[i]!] = i + 1
  return localOf
}

/** Replaces each entry, a series' number in the head + 1, by its number within the shard + 1. An entry of 0 stays. */
export function renumberRefs(refs: Uint32Array, localOf: Uint32Array): void {
  for (let i = 0; i < refs.length; i++) if (refs[i] !== 0) refs[i] = localOf[refs[i]! - 1]!
}

/**
 * Label lists with local pair numbers, which are assigned in the order in which pairs occur, and the pairs themselves.
 */
export class LabelColumns implements MemberColumns {
  readonly pairs = new ByteWriter(1 << 16)
  pairCount = 0
  readonly #head: Head
  readonly #members: Uint32Array
  readonly #localPair: Uint32Array
  #lists: Uint32Array
  #length = 0

  constructor(head: Head, members: Uint32Array, memory: ShortLivedColumns) {
    this.#head = head
    this.#members = members
    this.#localPair = memory.add(new Uint32Array(head.pairs.count))
    this.#lists = new Uint32Array(members.length * 8 + 256)
  }

  get lists(): Uint32Array {
    return this.#lists.subarray(0, this.#length)
  }

  add(i: number): void {
    const { labelLists } = this.#head
    const series = this.#members[i]!
    const page = labelLists.page(series)
    const start = labelLists.start(series)
    const end = start + page[start]!
    if (this.#length + end - start >= this.#lists.length)
      this.#lists = growTo(this.#lists, Math.ceil((this.#length + end - start + 1) * 1.5))
    const lists = this.#lists
    let at = this.#length
    lists[at++] = end - start
    // `#localPair` has the local number + 1, or 0 for a pair that is met for the first time
    for (let k = start + 1; k <= end; k++) lists[at++] = (this.#localPair[page[k]!]! || this.#addPair(page[k]!)) - 1
    this.#length = at
  }

  /** Gives the local number + 1 of a pair. */
  #addPair(pair: number): number {
    const { pairs } = this.#head
    const { bytes } = this.pairs
    this.pairs.uvarint(pairs.bytesOf(pair))
    pairs.write(pair, this.pairs)
    // The writer has moved to a larger buffer, so the old one is freed
    if (this.pairs.bytes !== bytes) freeColumn(bytes)
    this.#localPair[pair] = ++this.pairCount
    return this.pairCount
  }
}

/**
 * The full chunks of each series, oldest first, without chunks that are lost to damage.
 * All series are first added to the counter, then to the columns.
 */
export class FullChunkColumns implements MemberColumns {
  readonly counter: FullChunkCounter
  times = new Float64Array(0)
  /** Three numbers for each chunk: span, segment, unit. */
  places = new Uint32Array(0)
  samples = new Uint16Array(0)
  readonly #chunks: ChunkStore
  readonly #newest: Uint32Array
  readonly #segmentOf: ReadonlyMap<number, number>
  #end = 0

  /**
   * `newest` has the entry + 1 of each series' newest chunk. `segmentOf` maps the store's index of a segment to that in
   * the snapshot, and lacks lost segments.
   */
  constructor(chunks: ChunkStore, newest: Uint32Array, segmentOf: ReadonlyMap<number, number>) {
    this.#chunks = chunks
    this.#newest = newest
    this.#segmentOf = segmentOf
    this.counter = new FullChunkCounter(chunks, newest, segmentOf)
  }

  get counts(): Uint32Array {
    return this.counter.counts
  }

  /** Allocates the columns, after the counter has seen all series. */
  counted(): void {
    this.times = new Float64Array(this.counter.total)
    this.places = new Uint32Array(this.counter.total * 3)
    this.samples = new Uint16Array(this.counter.total)
  }

  add(i: number): void {
    const { previous, places, minTimes, spans, samples } = this.#chunks
    this.#end += this.counts[i]!
    let at = this.#end
    for (let link = this.#newest[i]!; link !== 0; link = previous[link - 1]!) {
      // A place is segment << 16 | the chunk's offset in units of 16 bytes
      const place = places[link - 1]!
      const segment = this.#segmentOf.get(place >>> 16)
      if (segment === undefined) continue
      at--
      this.times[at] = minTimes[link - 1]!
      this.places[at * 3] = spans[link - 1]!
      this.places[at * 3 + 1] = segment
      this.places[at * 3 + 2] = place & 0xffff
      this.samples[at] = samples[link - 1]!
    }
  }
}

class FullChunkCounter implements MemberColumns {
  readonly counts: Uint32Array
  total = 0
  readonly #chunks: ChunkStore
  readonly #newest: Uint32Array
  readonly #segmentOf: ReadonlyMap<number, number>

  constructor(chunks: ChunkStore, newest: Uint32Array, segmentOf: ReadonlyMap<number, number>) {
    this.#chunks = chunks
    this.#newest = newest
    this.#segmentOf = segmentOf
    this.counts = new Uint32Array(newest.length)
  }

  add(i: number): void {
    const { previous, places } = this.#chunks
    let count = 0
    for (let link = this.#newest[i]!; link !== 0; link = previous[link - 1]!)
      if (this.#segmentOf.has(places[link - 1]! >>> 16)) count++
    this.counts[i] = count
    this.total += count
  }
}

/**
 * Copies the open chunks as they were at the snapshot's first step. Samples that arrived since then are beyond the
 * recorded positions, and are left out. They have also changed the count in the first two bytes, so that is reset.
 */
export class OpenChunkBytes implements MemberColumns {
  readonly words: Uint32Array
  readonly #bytes: Uint8Array
  readonly #arena: ByteArena
  readonly #columns: SeriesColumns
  #to = 0

  constructor(arena: ByteArena, columns: SeriesColumns, memory: ShortLivedColumns) {
    this.#arena = arena
    this.#columns = columns
    this.words = memory.add(new Uint32Array(wordsOf(columns)))
    this.#bytes = new Uint8Array(this.words.buffer)
  }

  add(i: number): void {
    const count = this.#columns.counts[i]!
    if (count === 0) return
    const position = this.#columns.positions[i]!
    const place = this.#columns.places[i]!
    const page = this.#arena.words(place)
    const from = this.#arena.offset(place) >>> 2
    const first = this.#to * 4
    const length = xorBytes(position)
    const end = from + ((length + 3) >>> 2)
    let to = this.#to
    for (let at = from; at < end; at++) this.words[to++] = page[at]!
    this.#to = to
    const bytes = this.#bytes
    bytes[first] = count >>> 8
    bytes[first + 1] = count & 0xff
    // Clears the bits and bytes after the recorded end
    const spare = length * 8 - position
    if (spare > 0 && spare < 8) bytes[first + length - 1]! &= 0xff << spare
    for (let at = first + length; at < to * 4; at++) bytes[at] = 0
  }
}

function wordsOf({ counts, positions }: SeriesColumns): number {
  let words = 0
  for (let i = 0; i < counts.length; i++) if (counts[i]! > 0) words += (xorBytes(positions[i]!) + 3) >>> 2
  return words
}
