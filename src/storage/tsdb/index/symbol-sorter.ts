// Sorts the symbols of a new index by an external merge sort, because a block of weeks may have more of them than fit
// in memory.
//
//   idOf ─▶ Map of recent symbols ─(full)─▶ sorted run in the spill ─┐
//                                           …                        ├─ sort ─▶ one list without duplicates, and the rank of each id
//                                           sorted run ──────────────┘
//
// A symbol is a label name or value, and its rank is its index in the sorted list. The spill (spill.ts) is temporary
// storage, in memory or in a file.
import { ByteReader, type ByteWriter } from '../../../core/base/bytes.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { compareText } from '../../../core/model/labels.ts'
import { compareBytes } from '../block/cursor.ts'
import { SpilledList, type Spill } from './spill.ts'

/** Memory of a recent symbol, in addition to its text. */
const symbolBytes = 100
const symbolsPerStep = 2048

type RunEntry = Readonly<{ id: number; text: Uint8Array }>

export class SymbolSorter {
  /** After `sort`: the entries of the symbol table. */
  readonly sorted: SpilledList
  readonly #spill: Spill
  /** The memory of recent symbols at which they are sorted and written as a run. */
  readonly #runBytes: number
  readonly #runs: SpilledList[] = []
  readonly #recent = new Map<string, number>()
  #recentBytes = 0
  #ids = 0
  /** The page of `sorted` that `copy` has used last, and where its symbols begin. */
  #page: Readonly<{ firstRank: number; bytes: Uint8Array; starts: readonly number[] }> | null = null

  constructor(spill: Spill, runBytes: number) {
    this.#spill = spill
    this.#runBytes = runBytes
    this.sorted = new SpilledList(spill)
  }

  /** Returns a provisional id, which `sort` maps to a rank. A symbol that occurs in several runs has several ids. */
  idOf(symbol: string): number {
    const known = this.#recent.get(symbol)
    if (known !== undefined) return known
    if (this.#recentBytes >= this.#runBytes) this.#endRun()
    this.#recent.set(symbol, this.#ids)
    this.#recentBytes += symbolBytes + symbol.length
    return this.#ids++
  }

  /** Returns, for each id, the rank of its symbol in the order of UTF-8 bytes. */
  *sort(): Steps<Uint32Array> {
    this.#endRun()
    const { sorted } = this
    const ranks = new Uint32Array(this.#ids)
    let previous: Uint8Array | null = null
    let done = 0
    for (const { id, text } of merged(this.#runs.splice(0))) {
      if (previous === null || compareBytes(previous, text) !== 0) {
        sorted.buffer.uvarint(text.length)
        sorted.buffer.raw(text)
        sorted.endEntry()
      }
      previous = text
      ranks[id] = sorted.count - 1
      if (++done % symbolsPerStep === 0) yield
    }
    return ranks
  }

  /** After `sort`: appends a symbol with its length. Quick for ascending ranks. */
  copy(rank: number, into: ByteWriter): void {
    let page = this.#page
    if (page === null || rank < page.firstRank || rank >= page.firstRank + page.starts.length - 1) {
      const index = lastAtMost(this.sorted.pageStarts, rank)
      const bytes = this.sorted.page(index)
      const starts = [0]
      for (const reader = new ByteReader(bytes); reader.remaining() > 0; starts.push(reader.position)) {
        const length = reader.uvarint()
        reader.position += length
      }
      page = this.#page = { firstRank: this.sorted.pageStarts[index]!, bytes, starts }
    }
    into.part(page.bytes, page.starts[rank - page.firstRank]!, page.starts[rank - page.firstRank + 1]!)
  }

  #endRun(): void {
    const symbols = [...this.#recent.keys()]
    // JavaScript's own order is quicker, and differs from that of UTF-8 only for surrogates
    symbols.sort(symbols.some((symbol) => /[\ud800-\udfff]/.test(symbol)) ? compareText : undefined)
    const run = new SpilledList(this.#spill)
    for (const symbol of symbols) {
      run.buffer.uvarint(this.#recent.get(symbol)!)
      run.buffer.text(symbol)
      run.endEntry()
    }
    this.#runs.push(run)
    this.#recent.clear()
    this.#recentBytes = 0
  }
}

function* entriesOf(run: SpilledList): Generator<RunEntry, undefined> {
  for (const page of run.pages())
    for (const reader = new ByteReader(page); reader.remaining() > 0;)
      yield { id: reader.uvarint(), text: reader.raw(reader.uvarint()) }
}

function* merged(runs: readonly SpilledList[]): Generator<RunEntry, undefined> {
  if (runs.length === 1) return yield* entriesOf(runs[0]!)
  const left = merged(runs.slice(0, runs.length >>> 1))
  const right = merged(runs.slice(runs.length >>> 1))
  let next = right.next().value
  for (const entry of left) {
    for (; next !== undefined && compareBytes(next.text, entry.text) < 0; next = right.next().value) yield next
    yield entry
  }
  for (; next !== undefined; next = right.next().value) yield next
}

/** The index of the last number that is at most `value`, in an ascending list. */
function lastAtMost(list: readonly number[], value: number): number {
  let low = 0
  for (let high = list.length - 1; low < high;) {
    const middle = (low + high + 1) >>> 1
    if (list[middle]! <= value) low = middle
    else high = middle - 1
  }
  return low
}
