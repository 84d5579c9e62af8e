// Writes an index file (version 2; layout: format.ts). Series arrive sorted by labels.
// In the file, the symbols come before the series, but they are known only when all series have arrived.
// So series are first written to a temporary file, with symbols numbered as they appear, and copied at the end.
// Memory holds a few numbers for each series and symbol, but not their text.
//
//   add ──▶ spill: labels <uvarint> │ symbol ids <uvarint> … │ length <uvarint> │ chunk list as in the index
//   finish ─▶ symbols sorted ─▶ series ─▶ postings, as many label names at a time as a budget of entries allows ─▶ tables
//
// A symbol is a label name or value. Its id is provisional, and its rank is its final index in the sorted table. The
// spill (spill.ts) is the temporary storage.
import { assert } from '../../../core/base/assert.ts'
import { ByteReader, ByteWriter } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { compareLabels, printLabels, type Labels } from '../../../core/model/labels.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { FileWriter } from '../block/file-writer.ts'
import { indexMagic, indexVersion, seriesAlign, tocBytes } from './format.ts'
import { Spill, SpilledList } from './spill.ts'
import { SymbolSorter } from './symbol-sorter.ts'

const memoryBytesDefault = 2 << 20
/** Number of posting entries that are collected at once. A name with more entries is handled alone. */
const entriesAtOnce = 1 << 20
const sectionBytesMax = 2 ** 32 - 1

/** What the index stores of a chunk. */
export type ChunkPlace = Readonly<{ minTime: number; maxTime: number; ref: number }>

/** Adds the rank of a value, and the offset of its posting list, to the postings offset table. */
type AddTableEntry = (value: number, offset: number) => void

export class IndexWriter {
  readonly #disk: Disk
  readonly #path: string
  readonly #spill: Spill
  readonly #symbols: SymbolSorter
  readonly #series: SpilledList
  /** Entries of the postings offset table. */
  readonly #table: SpilledList
  #file: FileWriter | null = null
  #last: Labels | null = null
  /** The ids of the symbols in `#last`. Sorted series share most of them with their predecessor. */
  readonly #lastIds: number[] = []
  #lastRef = -1
  readonly #chunks = new ByteWriter()

  /**
   * Writes `path`, and `path`.spill temporarily.
   * @param memoryBytes the memory for recent symbols. The spill may use the same amount before it opens its file.
   */
  constructor(disk: Disk, path: string, memoryBytes = memoryBytesDefault) {
    this.#disk = disk
    this.#path = path
    this.#spill = new Spill(disk, `${path}.spill`, memoryBytes)
    this.#symbols = new SymbolSorter(this.#spill, memoryBytes)
    this.#series = new SpilledList(this.#spill)
    this.#table = new SpilledList(this.#spill)
    // As in Prometheus, the empty symbol is the name and value of the list of all series
    this.#symbols.idOf('')
  }

  /** Adds a series. Series must be sorted by labels, chunks by time and position; throws a BUG error otherwise. */
  add(labels: Labels, chunks: readonly ChunkPlace[]): void {
    if (this.#last !== null && compareLabels(this.#last, labels) >= 0) {
      assert(false, `series out of order in a block: ${printLabels(labels)} after ${printLabels(this.#last)}`)
    }
    const last = this.#last ?? []
    this.#last = labels
    const out = this.#series.buffer
    out.uvarint(labels.length / 2)
    for (let k = 0; k < labels.length; k++) {
      if (k >= last.length || labels[k] !== last[k]) this.#lastIds[k] = this.#symbols.idOf(labels[k]!)
      out.uvarint(this.#lastIds[k]!)
    }
    const list = this.#chunks
    list.length = 0
    list.uvarint(chunks.length)
    let time = 0
    chunks.forEach(({ minTime, maxTime, ref }, i) => {
      assert(maxTime >= minTime && (i === 0 || minTime > time) && ref > this.#lastRef, 'chunks out of order in a block')
      if (i === 0) list.varint(minTime)
      else list.uvarint(minTime - time)
      list.uvarint(maxTime - minTime)
      if (i === 0) list.uvarint(ref)
      else list.varint(ref - this.#lastRef)
      time = maxTime
      this.#lastRef = ref
    })
    out.uvarint(list.length)
    out.range(list.view, 0, list.length)
    this.#series.endEntry()
  }

  /** Writes the file and makes it durable. Throws STORAGE_FULL, TOO_LARGE. */
  *finish(version = indexVersion): Steps {
    const ranks = yield* this.#symbols.sort()
    const symbols = this.#symbols.sorted
    const file = new FileWriter(this.#disk, this.#path)
    this.#file = file
    const header = new ByteWriter()
    header.u32be(indexMagic)
    header.u8(version)
    file.raw(header.written())

    const symbolsAt = file.position
    yield* writeSection(file, symbols, 'symbol table')
    const seriesAt = file.position
    // `#writeSeries` fills both: the reference of each series, and by rank the number of series with that label name
    const refs = new Uint32Array(this.#series.count)
    const uses = new Uint32Array(symbols.count)
    yield* this.#writeSeries(file, ranks, refs, uses)
    // No label indices are written, so their section is empty
    const labelIndicesAt = file.position
    file.align(4)
    const postingsAt = labelIndicesAt
    // The list of all series comes first. Its name and value are the empty symbol, which has rank 0.
    this.#entriesOfName(0)(0, writePostings(file, refs, 0, refs.length))
    yield* this.#writePostings(file, ranks, refs, uses)
    const tableAt = file.position
    yield* writeSection(file, this.#table, 'postings table')

    const toc = new ByteWriter(tocBytes)
    for (const at of [symbolsAt, seriesAt, labelIndicesAt, tableAt, postingsAt, tableAt]) {
      toc.u32be(Math.floor(at / 4294967296))
      toc.u32be(at >>> 0)
    }
    toc.u32be(crc32c(toc.written()))
    file.raw(toc.written())
    yield* file.finish()
    this.#file = null
    this.#spill.remove()
  }

  abort(): void {
    this.#file?.abort()
    this.#file = null
    this.#spill.remove()
  }

  *#writeSeries(file: FileWriter, ranks: Uint32Array, refs: Uint32Array, uses: Uint32Array): Steps {
    const body = new ByteWriter()
    let i = 0
    for (const { labels, ids, reader, chunksAt } of spilledSeries(this.#series)) {
      body.length = 0
      body.uvarint(labels)
      for (let k = 0; k < labels * 2; k++) body.uvarint(ranks[ids[k]!]!)
      for (let k = 0; k < labels * 2; k += 2) uses[ranks[ids[k]!]!]!++
      body.range(reader.view, chunksAt, reader.position)
      file.align(seriesAlign)
      const ref = file.position / seriesAlign
      if (ref > 0xffffffff)
        throw new PromhiveError('TOO_LARGE', `cannot write ${this.#path}: an index must not exceed 64 GiB`)
      refs[i++] = ref
      file.uvarint(body.length)
      file.startCrc()
      file.raw(body.written())
      file.putCrc()
      if (isPause(i)) yield
    }
  }

  *#writePostings(file: FileWriter, ranks: Uint32Array, refs: Uint32Array, uses: Uint32Array): Steps {
    const names: number[] = []
    uses.forEach((count, rank) => count > 0 && names.push(rank))
    const counts = new Uint32Array(uses.length)
    const budget = Math.max(entriesAtOnce, this.#series.count)
    while (names.length > 0) {
      const gathered = new Map<number, { values: Uint32Array; series: Uint32Array; count: number }>()
      let total = 0
      while (names.length > 0 && total + uses[names[0]!]! <= budget) {
        const name = names.shift()!
        total += uses[name]!
        gathered.set(name, { values: new Uint32Array(uses[name]!), series: new Uint32Array(uses[name]!), count: 0 })
      }
      let i = 0
      for (const { labels, ids } of spilledSeries(this.#series)) {
        const ref = refs[i++]!
        for (let k = 0; k < labels * 2; k += 2) {
          const list = gathered.get(ranks[ids[k]!]!)
          if (list === undefined) continue
          list.values[list.count] = ranks[ids[k + 1]!]!
          list.series[list.count++] = ref
        }
        if (isPause(i)) yield
      }
      for (const [name, { values, series }] of gathered)
        yield* writeName(file, values, series, counts, this.#entriesOfName(name))
    }
  }

  /** Returns a function that adds entries for the label name with this rank to the postings offset table. */
  #entriesOfName(name: number): AddTableEntry {
    const prefix = new ByteWriter()
    // An entry begins with the number of its keys: the name and the value
    prefix.u8(2)
    this.#symbols.copy(name, prefix)
    const { buffer } = this.#table
    return (value, offset) => {
      buffer.part(prefix.bytes, 0, prefix.length)
      this.#symbols.copy(value, buffer)
      buffer.uvarint(offset)
      this.#table.endEntry()
    }
  }
}

/** Number of entries, series or symbols handled between two pauses, which takes a millisecond or two. */
const stepLength = 2048

function isPause(i: number): boolean {
  return (i & (stepLength - 1)) === 0
}

/**
 * Writes the posting lists of one name, by a counting sort over its values that keeps the order of series.
 * `counts` is zero before and after.
 */
function* writeName(
  file: FileWriter,
  values: Uint32Array,
  series: Uint32Array,
  counts: Uint32Array,
  addEntry: AddTableEntry,
): Steps {
  const touched = new Uint32Array(values.length)
  let distinct = 0
  for (const value of values) if (counts[value]!++ === 0) touched[distinct++] = value
  const sorted = touched.subarray(0, distinct).sort()
  const starts = counts // from here on, this is the next free position for each value
  const lengths = new Uint32Array(distinct)
  let at = 0
  sorted.forEach((value, k) => {
    lengths[k] = counts[value]!
    starts[value] = at
    at += lengths[k]!
  })
  const lists = new Uint32Array(values.length)
  for (let i = 0; i < values.length; i++) lists[starts[values[i]!]!++] = series[i]!
  yield
  at = 0
  for (let k = 0; k < distinct; k++) {
    const value = sorted[k]!
    addEntry(value, writePostings(file, lists, at, lengths[k]!))
    at += lengths[k]!
    counts[value] = 0
    if (isPause(k)) yield
  }
}

/** Writes a posting list and returns its offset. */
function writePostings(file: FileWriter, series: Uint32Array, from: number, count: number): number {
  if (4 + count * 4 > sectionBytesMax)
    throw new PromhiveError('TOO_LARGE', `cannot write ${file.path}: a posting list of ${count} series`)
  file.align(4)
  const offset = file.position
  file.u32(4 + count * 4)
  file.startCrc()
  file.u32(count)
  for (let i = from; i < from + count; i++) file.u32(series[i]!)
  file.putCrc()
  return offset
}

function* writeSection(file: FileWriter, entries: SpilledList, what: string): Steps {
  const start = file.position
  // A placeholder for the length, which is filled in below
  file.u32(0)
  // The checksum covers the count, but not the length before it
  file.startCrc()
  file.u32(entries.count)
  for (const page of entries.pages()) {
    file.raw(page)
    yield
  }
  const length = file.position - start - 4
  if (length > sectionBytesMax)
    throw new PromhiveError('TOO_LARGE', `cannot write ${file.path}: a ${what} of ${length} bytes`)
  file.putCrc()
  const bytes = new Uint8Array(4)
  new DataView(bytes.buffer).setUint32(0, length)
  file.patch(bytes, start)
}

/** The series' list of chunks lies between `chunksAt` and the reader's position. */
type SpilledSeries = { labels: number; ids: Uint32Array; reader: ByteReader; chunksAt: number }

/** Yields the same object for all series of a page, filled anew. */
function* spilledSeries(list: SpilledList): Generator<SpilledSeries> {
  for (const page of list.pages()) {
    const reader = new ByteReader(page)
    const entry: SpilledSeries = { labels: 0, ids: new Uint32Array(64), reader, chunksAt: 0 }
    while (reader.remaining() > 0) {
      entry.labels = reader.uvarint()
      if (entry.labels * 2 > entry.ids.length) entry.ids = new Uint32Array(entry.labels * 4)
      for (let k = 0; k < entry.labels * 2; k++) entry.ids[k] = reader.uvarint()
      const length = reader.uvarint()
      entry.chunksAt = reader.position
      reader.position += length
      yield entry
    }
  }
}
