// The series of one endpoint with their encoded labels, after external labels and relabeling. Labels are encoded once,
// when the log announces a series; samples refer to series by number. They are stored in columns and pages, without an
// object per series.
import { growTo } from '../../core/base/grow-column.ts'
import { PairRows } from '../../ingest/ha-pairs/series-state.ts'
import type { SeriesForm } from '../../../protocols/remote/write-request.ts'

const pageBytes = 256 << 10

/** `used`: the bytes that have been filled. `live`: the part of them that belongs to series which still exist. */
type Page = { bytes: Uint8Array; view: DataView; used: number; live: number }

function emptyPage(size: number): Page {
  const bytes = new Uint8Array(size)
  return { bytes, view: new DataView(bytes.buffer), used: 0, live: 0 }
}

export class SentSeries {
  /** The result of `form`, which is reused. */
  readonly #form: SeriesForm = { bytes: new Uint8Array(0), view: new DataView(new ArrayBuffer(0)), start: 0, end: 0 }
  readonly #pages: Page[] = []
  readonly #freePages: number[] = []
  /** The index of the page that gets new labels; −1 before the first. */
  #open = -1
  /** By series: the page of its labels, and below their start and length in that page. */
  #pageOf = new Uint32Array(1024)
  #starts = new Uint32Array(1024)
  /** 0 if relabeling has dropped the series. */
  #lengths = new Uint32Array(1024)
  /**
   * By series: its hash, which selects one of the endpoint's parallel senders. Depends only on the labels in the log.
   */
  hashes = new Uint32Array(1024)
  /** The time of each series' newest sample that was read. */
  newest = new Float64Array(1024)
  /** The state of series from HA pairs. Only for unknown-decisions.ts. */
  readonly replicas = new PairRows()
  /** The numbers of removed series, for reuse. */
  readonly #free: number[] = []
  #count = 0
  readonly #shared = new SharedNumbers()
  readonly #isShared: boolean

  /**
   * @param isShared several nodes may announce the same series, simultaneously or in turn. It is then stored once, so
   * that one of them can continue or end what another has sent.
   */
  constructor(isShared = false) {
    this.#isShared = isShared
  }

  /**
   * @param form the encoded labels; null if the series must not be sent.
   * @param hasReplica the series is from an HA pair, so that it is announced for each server, also outside a hive.
   */
  add(form: Uint8Array | null, hash: number, hasReplica = false): number {
    const shared = this.#isShared || hasReplica ? this.#shared : null
    const known = form === null ? undefined : shared?.find(hash, (series) => this.#isSame(series, form))
    if (known !== undefined) return known
    const series = this.#free.pop() ?? this.#count++
    if (series >= this.hashes.length) this.#grow(series + 1)
    this.hashes[series] = hash
    this.newest[series] = -Infinity
    if (form === null || form.length === 0) return series
    shared?.add(hash, series)
    const index = this.#room(form.length)
    this.#lengths[series] = form.length
    const page = this.#pages[index]!
    page.bytes.set(form, page.used)
    this.#pageOf[series] = index
    this.#starts[series] = page.used
    page.used += form.length
    page.live += form.length
    return series
  }

  #isSame(series: number, form: Uint8Array): boolean {
    if (this.#lengths[series] !== form.length) return false
    const { bytes, start } = this.form(series)
    return form.every((byte, i) => byte === bytes[start + i])
  }

  /** @param nowMs the time when the publisher released the series, according to the log. */
  remove(series: number, nowMs = 0): void {
    if (!this.#shared.has(series)) return this.#remove(series)
    this.#shared.release(series, nowMs, (gone) => {
      this.#shared.remove(this.hashes[gone]!, gone)
      this.#remove(gone)
    })
  }

  /** Removes a series. Its page is reused when all its series are removed, or compacted when most are. */
  #remove(series: number): void {
    this.#free.push(series)
    this.replicas.clear(series)
    const length = this.#lengths[series]!
    if (length === 0) return
    this.#lengths[series] = 0
    const index = this.#pageOf[series]!
    const page = this.#pages[index]!
    page.live -= length
    if (page.live > 0) return
    page.used = 0
    if (index === this.#open) return
    if (page.bytes.length > pageBytes) this.#pages[index] = emptyPage(pageBytes)
    this.#freePages.push(index)
  }

  isSent(series: number): boolean {
    return this.#lengths[series]! > 0
  }

  /** The encoded labels, valid until the next call. */
  form(series: number): SeriesForm {
    const form = this.#form
    const page = this.#pages[this.#pageOf[series]!]!
    form.bytes = page.bytes
    form.view = page.view
    form.start = this.#starts[series]!
    form.end = form.start + this.#lengths[series]!
    return form
  }

  /** The index of a page with room for this many bytes, which becomes the open page. */
  #room(length: number): number {
    const open = this.#pages[this.#open]
    if (open !== undefined && open.used + length <= open.bytes.length) return this.#open
    const free = length <= pageBytes ? this.#freePages.pop() : undefined
    if (free !== undefined) return (this.#open = free)
    const sparse = this.#pages.findIndex(({ live }) => live + length <= pageBytes / 2)
    if (sparse >= 0) return (this.#open = this.#compact(sparse))
    return (this.#open = this.#pages.push(emptyPage(Math.max(length, pageBytes))) - 1)
  }

  /**
   * Moves the remaining labels of a page to its start. Otherwise one lasting series would hold a whole page. Returns
   * `index`.
   */
  #compact(index: number): number {
    const { bytes, live } = this.#pages[index]!
    const page = (this.#pages[index] = { ...emptyPage(pageBytes), live })
    for (let series = 0; series < this.#count; series++) {
      if (this.#pageOf[series] !== index || this.#lengths[series] === 0) continue
      const start = this.#starts[series]!
      page.bytes.set(bytes.subarray(start, start + this.#lengths[series]!), page.used)
      this.#starts[series] = page.used
      page.used += this.#lengths[series]!
    }
    return index
  }

  #grow(series: number): void {
    const capacity = Math.max(series, this.hashes.length * 2)
    this.#pageOf = growTo(this.#pageOf, capacity)
    this.#starts = growTo(this.#starts, capacity)
    this.#lengths = growTo(this.#lengths, capacity)
    this.hashes = growTo(this.hashes, capacity)
    this.newest = growTo(this.newest, capacity)
  }
}

/** How long a series is kept after its last publisher has released it, because another node may continue it. */
const keptMs = 600_000

/**
 * Counts the publishers (writing nodes) of each series. A series without any is kept for a while, so that its newest
 * timestamp is still known if another node continues it.
 */
class SharedNumbers {
  readonly #byHash = new Map<number, number | number[]>()
  readonly #holders = new Map<number, number>()
  /**
   * Series that lost their last publisher, in the order of their release. Those before the index `#next` have expired.
   */
  readonly #left: { series: number; atMs: number }[] = []
  #next = 0
  readonly #leftMs = new Map<number, number>()

  has(series: number): boolean {
    return this.#holders.has(series)
  }

  /** Finds a series that is known already, and counts one more publisher for it. */
  find(hash: number, isSame: (series: number) => boolean): number | undefined {
    const found = this.#byHash.get(hash)
    const series =
      typeof found === 'object' ? found.find(isSame) : found !== undefined && isSame(found) ? found : undefined
    if (series !== undefined) this.#holders.set(series, this.#holders.get(series)! + 1)
    return series
  }

  add(hash: number, series: number): void {
    const found = this.#byHash.get(hash)
    this.#byHash.set(hash, found === undefined ? series : [found, series].flat())
    this.#holders.set(series, 1)
  }

  /** Counts one publisher less. Calls `gone` for every series that has had none for `keptMs`. */
  release(series: number, nowMs: number, gone: (series: number) => void): void {
    const holders = this.#holders.get(series)! - 1
    this.#holders.set(series, holders)
    if (holders === 0) {
      this.#left.push({ series, atMs: nowMs })
      this.#leftMs.set(series, nowMs)
    }
    while (this.#left[this.#next] !== undefined && this.#left[this.#next]!.atMs <= nowMs - keptMs) {
      const { series: one, atMs } = this.#left[this.#next++]!
      // Another publisher may have used the series since, and may have released it later.
      if (this.#holders.get(one) === 0 && this.#leftMs.get(one) === atMs) gone(one)
    }
    if (this.#next < 1024 || this.#next * 2 < this.#left.length) return
    this.#left.splice(0, this.#next)
    this.#next = 0
  }

  remove(hash: number, series: number): void {
    const found = this.#byHash.get(hash)
    const rest = typeof found === 'object' ? found.filter((one) => one !== series) : []
    if (rest.length === 0) this.#byHash.delete(hash)
    else this.#byHash.set(hash, rest)
    this.#holders.delete(series)
    this.#leftMs.delete(series)
  }
}
