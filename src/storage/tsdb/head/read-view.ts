// The view of the data that a query keeps while it pauses. Meanwhile records are applied, the head is cut into blocks,
// and blocks are compacted. The query still sees the data as of its first pause. A query that never pauses needs no
// view, and costs nothing.
//
// Samples that arrive in order are newer than all others of their series, so a copy of the newest times is enough to
// hide them. Late samples are not hidden, as in Prometheus. Neither are samples that arrived after the first pause and
// are in a block already; this is rare, because a window is cut only when half its length has passed since. When data
// is removed or moved, the query selects its series again, and keeps their numbers and labels. A selection that is
// itself paused at that time starts over (../query/pausing-selection.ts).
//
// A view is frozen at the first pause, when it takes that copy. The newest time that it shows of a series is its cap.
import { assert } from '../../../core/base/assert.ts'
import { peakReserver, type ReservePeak } from '../../../core/base/query-memory/peak.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { SampleColumns, SeriesSet } from '../../../core/model/samples.ts'
import { IdList, LabelIds, type PartSet } from '../../../core/model/label-ids.ts'
import { LabelSets } from '../../../core/model/label-sets.ts'
import type { SeriesCaps } from './series-caps.ts'

/** All open views of a head. */
export class ReadViews {
  readonly #open = new Set<ReadView>()
  readonly #copyNewestTimes: () => Float64Array
  /** The copy of the newest times, shared by all views that were frozen since the last record was applied. */
  #caps: Float64Array | null = null
  #changedFromMs = Infinity

  /** @param copyNewestTimes copies the newest time of every series. */
  constructor(copyNewestTimes: () => Float64Array) {
    this.#copyNewestTimes = copyNewestTimes
  }

  /** @param lowerCaps hide appends that not all shards have applied yet. They apply even before the view is frozen. */
  open(lowerCaps: SeriesCaps | null = null): ReadView {
    const view = new ReadView(
      () => (this.#caps ??= this.#copyNewestTimes()),
      (caps) => {
        this.#open.delete(view)
        this.#freeUnused(caps)
      },
      lowerCaps,
    )
    this.#open.add(view)
    return view
  }

  /**
   * To be called when records are applied, or series are restored from a snapshot: views that are frozen later see
   * them.
   */
  advance(): void {
    const caps = this.#caps
    this.#caps = null
    this.#freeUnused(caps)
  }

  /**
   * Frees caps that no view uses, without waiting for the garbage collector: a busy server makes many copies between
   * two collections, each with eight bytes for every series.
   */
  #freeUnused(caps: Float64Array | null): void {
    if (caps === null || caps === this.#caps) return
    for (const view of this.#open) if (view.caps === caps) return
    freeColumn(caps)
  }

  /** To be called before samples, chunks or blocks are removed or moved. */
  beforeRemoval(): void {
    this.#changedFromMs = -Infinity
    for (const view of this.#open) view.beforeRemoval()
  }

  /** To be called with the time of the oldest sample that a record has added. */
  appended(oldestMs: number): void {
    this.#changedFromMs = Math.min(this.#changedFromMs, oldestMs)
  }

  /** The oldest time that has changed since the last call: −Infinity after a removal, Infinity if none has. */
  takeChangedFromMs(): number {
    const fromMs = this.#changedFromMs
    this.#changedFromMs = Infinity
    return fromMs
  }

  /** To be called with the numbers of removed series. They will be used again for series that no open view has seen. */
  removed(series: Iterable<number>): void {
    this.advance()
    for (const view of this.#open) view.removed(series)
  }
}

/** The view of one query. It is closed when the query reads no more. */
export class ReadView {
  /** By series, the newest time when the view was frozen; null until then. */
  caps: Float64Array | null = null
  /** Grows whenever data is removed or moved. A paused selection compares it to decide whether to start over. */
  removals = 0
  readonly #currentCaps: () => Float64Array
  readonly #onClose: (caps: Float64Array | null) => void
  readonly #lowerCaps: SeriesCaps | null
  #set: ViewSet | null = null
  /** The view that must also learn of removals; see `reportRemovalsTo`. */
  #mainView: ReadView | null = null
  #isOpen = true

  constructor(
    currentCaps: () => Float64Array,
    onClose: (caps: Float64Array | null) => void,
    lowerCaps: SeriesCaps | null,
  ) {
    this.#currentCaps = currentCaps
    this.#onClose = onClose
    this.#lowerCaps = lowerCaps
  }

  /** The newest time that the query sees of a series. A series beyond `caps` was created later, and is hidden. */
  capOf(series: number): number {
    const { caps } = this
    let frozenMs = Infinity
    if (caps !== null) frozenMs = series < caps.length ? caps[series]! : -Infinity
    return this.#lowerCaps === null ? frozenMs : Math.min(frozenMs, this.#lowerCaps.get(series))
  }

  /** Hides all newer samples from now on. To be called before the query pauses. */
  freeze(): void {
    if (this.#isOpen) this.caps ??= this.#currentCaps()
  }

  /**
   * Selects the series that the query reads, as a set that survives removals. Replaces the previous set.
   * @param select is called now, and again at the first read after each removal.
   * @param reserve charges the query's memory for the labels that are copied at a removal.
   */
  hold(select: () => PartSet, reserve?: (bytes: number) => void): SeriesSet {
    this.#set = new ViewSet(select, peakReserver(reserve))
    return this.#set
  }

  /**
   * Is called on a query's view of a second head, such as the one for records that bypass the log while NATS is down.
   * The view of the main head holds the series of both heads, so it must also select again after a removal in the
   * second.
   */
  reportRemovalsTo(mainView: ReadView): void {
    this.#mainView = mainView
  }

  beforeRemoval(): void {
    this.removals++
    this.#set?.detach()
    this.#mainView?.beforeRemoval()
  }

  removed(series: Iterable<number>): void {
    const { caps } = this
    if (caps === null) return
    // Hides all samples of the series that get these numbers next
    for (const number of series) if (number < caps.length) caps[number] = -Infinity
  }

  close(): void {
    this.#isOpen = false
    this.#onClose(this.caps)
    this.caps = null
    this.#set = null
  }
}

/**
 * What identifies the selected series after a removal: their labels (`sets`, with texts interned in `ids`) and creation
 * times, by their index in the first selection.
 */
type SeriesIdentities = Readonly<{ ids: LabelIds; sets: LabelSets; createdUs: readonly (number | null)[] }>
/** The memory of a series' identity besides its labels: its creation time, and its entry in `#places`. */
const identityBytes = 12

/** Selects the series again when their data has been moved or removed. The series and their numbers stay the same. */
class ViewSet implements SeriesSet {
  readonly length: number
  readonly isInCreationOrder: boolean
  readonly #select: () => PartSet
  readonly #reservePeak: ReservePeak
  /** The current selection; null from a removal until the next read. */
  #selection: PartSet | null
  /** Null until data is removed. */
  #identities: SeriesIdentities | null = null
  /** Why `detach` could not copy the labels, such as the query's memory limit. */
  #failure: Readonly<{ thrown: unknown }> | null = null
  /** For each series, its index + 1 in the set that was selected again; 0: it is not there. */
  #places: Uint32Array | null = null

  constructor(select: () => PartSet, reservePeak: ReservePeak) {
    this.#reservePeak = reservePeak
    this.#select = select
    this.#selection = select()
    this.length = this.#selection.length
    this.isInCreationOrder = this.#selection.isInCreationOrder === true
  }

  labels(index: number): Labels {
    return this.#identities === null ? this.#firstSelection().labels(index) : this.#identities.sets.labels(index)
  }

  createdUs(index: number): number | null {
    if (this.#identities !== null) return this.#identities.createdUs[index]!
    return this.#firstSelection().createdUs?.(index) ?? null
  }

  read(index: number, into: SampleColumns): void {
    if (this.#identities === null) this.#firstSelection().read(index, into)
    else this.#readAfterRemoval(index, into)
  }

  close(): void {
    this.#selection?.close?.()
    this.#selection = null
    this.#identities = null
    this.#places = null
  }

  /**
   * Copies the labels of the series, and drops the selection. Runs within the removal, which must go on even if this
   * fails. The query then gets the error at its next read.
   */
  detach(): void {
    try {
      if (this.#selection !== null) this.#identities ??= this.#copyIdentities()
    } catch (thrown) {
      this.#failure = { thrown }
    }
    this.#selection = null
    this.#places = null
  }

  #firstSelection(): PartSet {
    if (this.#failure !== null) throw this.#failure.thrown
    return this.#selection!
  }

  #copyIdentities(): SeriesIdentities {
    const ids = new LabelIds()
    const sets = new LabelSets(ids)
    const reader = this.#firstSelection().idReader(ids)
    const list = new IdList()
    for (let index = 0; index < this.length; index++) {
      this.#reservePeak(ids.sizeBytes + sets.sizeBytes + this.length * identityBytes)
      list.length = 0
      reader(index, list)
      sets.add(list)
    }
    assert(sets.count === this.length, `${this.length} series have ${sets.count} label sets`)
    return { ids, sets, createdUs: Array.from({ length: this.length }, (_, i) => this.createdUs(i)) }
  }

  /** Reads a series after a removal. The first such read selects again, and finds the series by their labels. */
  #readAfterRemoval(index: number, into: SampleColumns): void {
    if (this.#selection === null || this.#places === null) {
      const { ids, sets } = this.#identities!
      const selection = this.#select()
      const places = new Uint32Array(this.length)
      const reader = selection.idReader(ids)
      const list = new IdList()
      for (let i = 0; i < selection.length; i++) {
        list.length = 0
        reader(i, list)
        const originalIndex = sets.find(list)
        if (originalIndex !== -1) places[originalIndex] = i + 1
      }
      this.#selection = selection
      this.#places = places
    }

    const place = this.#places[index]!
    if (place === 0) into.clear()
    else this.#selection.read(place - 1, into)
  }
}
