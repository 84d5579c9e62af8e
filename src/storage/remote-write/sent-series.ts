// The series of one endpoint with their encoded labels, after external labels and relabeling. Labels are encoded once,
// when the log announces a series; samples refer to series by number. They are stored in columns and pages, without an
// object per series.
import { growTo } from '../../core/base/grow-column.ts'
import { PairRows } from '../../ingest/ha-pairs/series-state.ts'
import type { SeriesForm } from '../../../protocols/remote/write-request.ts'
import { noGroup } from './sharding.ts'

const pageBytes = 256 << 10
const initialCapacity = 1024
const noPage = -1

/** `used`: the bytes that have been filled. `live`: the part of them that belongs to series which still exist. */
type Page = { bytes: Uint8Array; view: DataView; used: number; live: number }

function emptyPage(size: number): Page {
  const bytes = new Uint8Array(size)
  return { bytes, view: new DataView(bytes.buffer), used: 0, live: 0 }
}

export class SentSeries {
  /** The object that `encodedLabels` returns each time. */
  readonly #reusedResult: SeriesForm = {
    bytes: new Uint8Array(0),
    view: new DataView(new ArrayBuffer(0)),
    start: 0,
    end: 0,
  }
  readonly #pages: Page[] = []
  readonly #freePages: number[] = []
  /** The index of the page that gets new labels. */
  #openPage = noPage
  // By series: the page of its labels, and their start and length in that page.
  #pageIndexes = new Uint32Array(initialCapacity)
  #starts = new Uint32Array(initialCapacity)
  /** 0 if relabeling has dropped the series. */
  #lengths = new Uint32Array(initialCapacity)
  /**
   * By series: its hash, which selects one of the endpoint's parallel senders. Depends only on the labels in the log.
   */
  hashes = new Uint32Array(initialCapacity)
  /** By series: its group of `shard_by_labels` (sharding.ts). */
  groups = new Uint32Array(initialCapacity)
  /** The number of series in each group. */
  readonly groupSizes = new Map<number, number>()
  /** The time of each series' newest sample that was read. */
  newestMs = new Float64Array(initialCapacity)
  /** The state of series from HA pairs. Only for unknown-decisions.ts. */
  readonly pairRows = new PairRows()
  /** The numbers of removed series, for reuse. */
  readonly #freeNumbers: number[] = []
  #count = 0
  readonly #shared = new SharedSeries()
  readonly #isShared: boolean

  /**
   * @param isShared several nodes may announce the same series, simultaneously or in turn. It is then stored once, so
   * that one of them can continue or end what another has sent.
   */
  constructor(isShared = false) {
    this.#isShared = isShared
  }

  /**
   * Returns the series' number.
   * @param encodedLabels null if the series must not be sent.
   * @param hasReplica the series is from an HA pair, so that it is announced for each server, also outside a hive.
   */
  add(encodedLabels: Uint8Array | null, hash: number, hasReplica = false, group = noGroup): number {
    const shared = this.#isShared || hasReplica ? this.#shared : null
    if (shared !== null && encodedLabels !== null) {
      const existing = shared.acquire(hash, (series) => this.#hasLabels(series, encodedLabels))
      if (existing !== undefined) return existing
    }

    const series = this.#freeNumbers.pop() ?? this.#count++
    if (series >= this.hashes.length) this.#grow(series + 1)
    this.hashes[series] = hash
    this.groups[series] = group
    this.#resizeGroup(group, 1)
    this.newestMs[series] = -Infinity
    if (encodedLabels === null || encodedLabels.length === 0) return series

    shared?.add(hash, series)
    const index = this.#openPageWithRoom(encodedLabels.length)
    this.#lengths[series] = encodedLabels.length
    const page = this.#pages[index]!
    page.bytes.set(encodedLabels, page.used)
    this.#pageIndexes[series] = index
    this.#starts[series] = page.used
    page.used += encodedLabels.length
    page.live += encodedLabels.length
    return series
  }

  #hasLabels(series: number, encodedLabels: Uint8Array): boolean {
    if (this.#lengths[series] !== encodedLabels.length) return false
    const { bytes, start } = this.encodedLabels(series)
    return encodedLabels.every((byte, i) => byte === bytes[start + i])
  }

  /** @param nowMs the time when the writing node released the series, according to the log. */
  remove(series: number, nowMs = 0): void {
    if (!this.#shared.has(series)) return this.#remove(series)
    this.#shared.release(series, nowMs, (expired) => {
      this.#shared.remove(this.hashes[expired]!, expired)
      this.#remove(expired)
    })
  }

  /** Removes a series. Its page is reused when all its series are removed, or compacted when most are. */
  #remove(series: number): void {
    this.#freeNumbers.push(series)
    this.pairRows.clear(series)
    this.#resizeGroup(this.groups[series]!, -1)
    const length = this.#lengths[series]!
    if (length === 0) return

    this.#lengths[series] = 0
    const index = this.#pageIndexes[series]!
    const page = this.#pages[index]!
    page.live -= length
    if (page.live > 0) return

    page.used = 0
    if (index === this.#openPage) return
    if (page.bytes.length > pageBytes) this.#pages[index] = emptyPage(pageBytes)
    this.#freePages.push(index)
  }

  #resizeGroup(group: number, change: number): void {
    if (group === noGroup) return
    const size = (this.groupSizes.get(group) ?? 0) + change
    if (size === 0) this.groupSizes.delete(group)
    else this.groupSizes.set(group, size)
  }

  isSent(series: number): boolean {
    return this.#lengths[series]! > 0
  }

  /** The result is valid until the next call. */
  encodedLabels(series: number): SeriesForm {
    const result = this.#reusedResult
    const page = this.#pages[this.#pageIndexes[series]!]!
    result.bytes = page.bytes
    result.view = page.view
    result.start = this.#starts[series]!
    result.end = result.start + this.#lengths[series]!
    return result
  }

  /** Finds a page with room for this many bytes, and makes it the open page. Returns its index. */
  #openPageWithRoom(length: number): number {
    const page = this.#pages[this.#openPage]
    const hasRoom = page !== undefined && page.used + length <= page.bytes.length
    if (!hasRoom) this.#openPage = this.#allocatePage(length)
    return this.#openPage
  }

  /** Returns the index of a free page, or else of a mostly unused one, or else of a new one. */
  #allocatePage(length: number): number {
    const freeIndex = length <= pageBytes ? this.#freePages.pop() : undefined
    if (freeIndex !== undefined) return freeIndex

    const sparseIndex = this.#pages.findIndex(({ live }) => live + length <= pageBytes / 2)
    if (sparseIndex >= 0) {
      this.#compact(sparseIndex)
      return sparseIndex
    }

    this.#pages.push(emptyPage(Math.max(length, pageBytes)))
    return this.#pages.length - 1
  }

  /** Moves the remaining labels of a page to its start. Otherwise one lasting series would hold a whole page. */
  #compact(index: number): void {
    const { bytes, live } = this.#pages[index]!
    const page = { ...emptyPage(pageBytes), live }
    this.#pages[index] = page
    for (let series = 0; series < this.#count; series++) {
      if (this.#pageIndexes[series] !== index || this.#lengths[series] === 0) continue
      const start = this.#starts[series]!
      page.bytes.set(bytes.subarray(start, start + this.#lengths[series]!), page.used)
      this.#starts[series] = page.used
      page.used += this.#lengths[series]!
    }
  }

  #grow(capacityMin: number): void {
    const capacity = Math.max(capacityMin, this.hashes.length * 2)
    this.#pageIndexes = growTo(this.#pageIndexes, capacity)
    this.#starts = growTo(this.#starts, capacity)
    this.#lengths = growTo(this.#lengths, capacity)
    this.hashes = growTo(this.hashes, capacity)
    this.groups = growTo(this.groups, capacity)
    this.newestMs = growTo(this.newestMs, capacity)
  }
}

/** How long a series is kept after its last publisher has released it, because another node may continue it. */
const gracePeriodMs = 600_000
/** Expired releases are removed from their list when there are so many, and they are at least half of it. */
const expiredReleasesMax = 1024

/**
 * Counts the publishers (writing nodes) of each series. A series without any is kept for a while, so that its newest
 * timestamp is still known if another node continues it.
 */
class SharedSeries {
  /** The series with each hash. Most hashes have only one, which is stored without an array. */
  readonly #byHash = new Map<number, number | number[]>()
  readonly #publisherCounts = new Map<number, number>()
  /** Series that lost their last publisher, in the order of their release. The first `#expiredCount` have expired. */
  readonly #releases: { series: number; releasedMs: number }[] = []
  #expiredCount = 0
  readonly #lastReleaseMs = new Map<number, number>()

  has(series: number): boolean {
    return this.#publisherCounts.has(series)
  }

  /** Finds a series that is known already, and counts one more publisher for it. */
  acquire(hash: number, isSame: (series: number) => boolean): number | undefined {
    const candidates = this.#byHash.get(hash)
    let series: number | undefined
    if (Array.isArray(candidates)) series = candidates.find(isSame)
    else if (candidates !== undefined && isSame(candidates)) series = candidates

    if (series !== undefined) this.#publisherCounts.set(series, this.#publisherCounts.get(series)! + 1)
    return series
  }

  add(hash: number, series: number): void {
    const candidates = this.#byHash.get(hash)
    this.#byHash.set(hash, candidates === undefined ? series : [candidates, series].flat())
    this.#publisherCounts.set(series, 1)
  }

  /** Counts one publisher less. Calls `onExpired` for every series that has had none for `gracePeriodMs`. */
  release(series: number, nowMs: number, onExpired: (series: number) => void): void {
    const publisherCount = this.#publisherCounts.get(series)! - 1
    this.#publisherCounts.set(series, publisherCount)
    if (publisherCount === 0) {
      this.#releases.push({ series, releasedMs: nowMs })
      this.#lastReleaseMs.set(series, nowMs)
    }
    this.#expire(nowMs - gracePeriodMs, onExpired)
  }

  #expire(releasedUntilMs: number, onExpired: (series: number) => void): void {
    while (this.#expiredCount < this.#releases.length) {
      const { series, releasedMs } = this.#releases[this.#expiredCount]!
      if (releasedMs > releasedUntilMs) break
      this.#expiredCount++
      // Another publisher may have used the series since, and may have released it later.
      if (this.#publisherCounts.get(series) === 0 && this.#lastReleaseMs.get(series) === releasedMs) onExpired(series)
    }

    if (this.#expiredCount < expiredReleasesMax || this.#expiredCount < this.#releases.length / 2) return
    this.#releases.splice(0, this.#expiredCount)
    this.#expiredCount = 0
  }

  remove(hash: number, series: number): void {
    const candidates = this.#byHash.get(hash)
    const remaining = Array.isArray(candidates) ? candidates.filter((other) => other !== series) : []
    if (remaining.length === 0) this.#byHash.delete(hash)
    else this.#byHash.set(hash, remaining)
    this.#publisherCounts.delete(series)
    this.#lastReleaseMs.delete(series)
  }
}
