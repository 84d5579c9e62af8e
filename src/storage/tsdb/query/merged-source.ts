// Combines the head and the blocks of a worker for queries.
// Series with the same labels become one series, and samples with the same time one sample.
//
// Each head or block is a part, and a selection in one part gives a set of series. In the head, late samples are those
// that arrived out of order, and timely ones all others. A summary (../block/summary.ts) is a few samples that stand in
// for whole chunks of a block.
//
// A set's `idReader` gives the labels of its series as numbers from a shared dictionary (`LabelIds`), by which equal
// series of different sets are found. `reservePeak` charges the query for the most memory used so far.
import { peakReserver, type ReservePeak } from '../../../core/base/query-memory/peak.ts'
import { forgetResets } from '../../../core/model/histogram-reset.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { returnColumns, SampleColumns, takeColumns } from '../../../core/model/samples.ts'
import type { SelectHints, SelectQuery, SeriesOutline, SeriesSet, SeriesSource } from '../../../core/model/samples.ts'
import type { Head } from '../head/head.ts'
import { hasOnlyFloats, readCount, readInOrder, readNewest, readSeries } from '../head/read.ts'
import type { ReadView } from '../head/read-view.ts'
import { byCreation } from '../head/creation-order.ts'
import { knownLabelsMax } from '../head/known-labels.ts'
import { knownSelections, type Selection } from '../head/known-selections.ts'
import { selectSeries } from '../head/select.ts'
import { fewSeries, IdList, labelIdReader, LabelIds, type PartSet } from '../../../core/model/label-ids.ts'
import { LabelSets } from '../../../core/model/label-sets.ts'
import { selectWithPauses } from './pausing-selection.ts'
import { seriesUnion } from './series-union.ts'

/** A part of the data with its own index, such as a block. Like SeriesSource, but with compiled matchers. */
export interface SeriesPart {
  /** Closed range, ms. */
  readonly minTime: number
  readonly maxTime: number
  /** True for data from remote read, to which `SourceScope.fromMs` does not apply. */
  readonly isElsewhere?: boolean
  /**
   * True for records that a writer has sent directly while NATS is down, and that the log has yet to deliver. A stored
   * sample with the same time wins.
   */
  readonly isPending?: boolean
  /**
   * True for a block of ended series that left the head early. If such a series returns to the head with a time that it
   * had before, the block's sample wins.
   */
  readonly isRetired?: boolean
  /** For a head: the view through which it is read. */
  readonly view?: ReadView | null
  select(matchers: readonly CompiledMatcher[], startMs: number, endMs: number, hints?: SelectHints): PartSet
  /** Counts the matching series, and says if all have only floats. Absent if that takes reading samples. */
  outline?(matchers: readonly CompiledMatcher[], startMs: number): SeriesOutline
}

/**
 * `view`: lets a query that pauses see the data as of its first pause. `shards`: only series of the shards marked with
 * 1; null: all.
 * `fromMs`: leaves out older samples of the storage.
 */
export type SourceScope = Readonly<{ view?: ReadView | null; shards?: Uint8Array | null; fromMs?: number }>

/** Appends samples of one series of the head. `capMs` is the newest time that the query's view shows of it. */
type HeadReader = (...given: Required<Parameters<typeof readSeries>>) => void
const readLate: HeadReader = (head, series, startMs, endMs, into) => {
  const from = into.length
  head.outOfOrder.mergeInto(series, { startMs, endMs }, from, into)
  // The head keeps the start times of counters apart from their samples
  if (!head.starts.isEmpty) head.starts.fill(series, into, from)
}
const readTimely: HeadReader = (head, series, startMs, endMs, into, capMs) =>
  readInOrder(head, series, startMs, Math.min(endMs, capMs), into)

/**
 * The head as a part with its present time range, as far as the view shows it.
 * @param only reads only late samples, or only the others.
 */
export function headPart(
  head: Head,
  { view = null, shards = null }: SourceScope = {},
  only?: 'late' | 'timely',
): SeriesPart {
  return {
    minTime: head.minTime,
    maxTime: head.maxTime,
    view,
    outline: (matchers, startMs) => {
      const { series } = knownSelections(head).find(matchers, true, shards)
      return { series: series.length, hasOnlyFloats: series.every((one) => hasOnlyFloats(head, one, startMs)) }
    },
    select: (
      matchers,
      startMs,
      endMs,
      { newestOnly = false, inAnyOrder = false, names = null, countsOnly = false } = {},
    ) => {
      // The hints say what the query needs: only counts, only the newest samples, or only the labels in `names`
      let read: HeadReader = readSeries
      if (only === 'late') read = readLate
      else if (only === 'timely') read = readTimely
      else if (countsOnly) read = readCount
      else if (newestOnly) read = readNewest

      const selection = selected(head, matchers, shards, inAnyOrder, only === 'late')
      const { series: found, isInCreationOrder } = selection
      const usesLabelCache = found.length <= knownLabelsMax
      const allLabels = (index: number): Labels =>
        usesLabelCache ? head.knownLabels.of(found[index]!) : head.labels(found[index]!)
      return {
        length: found.length,
        selectionId: selection.id,
        isInCreationOrder,
        createdUs: (index) => head.created[found[index]!]!,
        labels:
          names === null
            ? allLabels
            : knownSelections(head).someLabels(selection, names, () => sharedLabels(head, names)),
        idReader: (ids) => (found.length <= fewSeries ? labelIdReader(allLabels, ids) : headIds(head, found, ids)),
        read: (index, into) => {
          into.clear()
          const series = found[index]!
          read(head, series, startMs, endMs, into, view === null ? Infinity : view.capOf(series))
        },
      }
    },
  }
}

/** The head's series that match. The selection is cached, unless it is only of series with late samples (`isLate`). */
function selected(
  head: Head,
  matchers: readonly CompiledMatcher[],
  shards: Uint8Array | null,
  inAnyOrder: boolean,
  isLate: boolean,
): Selection {
  if (!isLate) return knownSelections(head).find(matchers, inAnyOrder, shards)
  const series = selectSeries(head, matchers, shards).filter((one) => head.outOfOrder.has(one))
  return { series: inAnyOrder ? series : byCreation(head, series), isInCreationOrder: !inAnyOrder, someLabels: null }
}

/**
 * Gives the labels with these names. Series that have the same ones get the same object, so they can be grouped by it.
 */
function sharedLabels(head: Head, names: readonly string[]): (series: number) => Labels {
  const wanted = head.pairs.nameMask(names)
  const found: Labels[] = []
  const sets = new LabelSets(new LabelIds())
  const pairs = new IdList()
  return (series) => {
    pairs.length = 0
    // A series' list has its length, followed by the ids of its label pairs
    const page = head.labelLists.page(series)
    const start = head.labelLists.start(series) + 1
    for (let at = start; at < start + page[start - 1]!; at++)
      if (wanted[head.pairs.nameId(page[at]!)] === 1) pairs.push(page[at]!)
    return (found[sets.add(pairs)] ??= head.someLabels(series, wanted))
  }
}

/** Looks up each name and value once for all series that have it. */
function headIds(head: Head, found: Uint32Array, ids: LabelIds): (index: number, into: IdList) => void {
  const { pairs } = head
  const names = new Uint32Array(pairs.nameCount)
  const values = new Uint32Array(pairs.count)
  return (index, into) => {
    for (const pair of head.pairsOf(found[index]!)) {
      const name = pairs.nameId(pair)
      into.push((names[name] ||= ids.of(pairs.name(pair))))
      into.push((values[pair] ||= ids.of(pairs.value(pair))))
    }
  }
}

/**
 * @param parts returns all parts except the head. It is called for every select, so that new and compacted blocks are
 * used. Of samples with the same time, that of the last part wins, which must be the first in the log.
 */
export function mergedSource(head: Head, parts: () => readonly SeriesPart[], scope: SourceScope = {}): SeriesSource {
  const { view = null, fromMs = -Infinity } = scope
  const select = (query: SelectQuery, compiled: readonly CompiledMatcher[], reservePeak: ReservePeak): PartSet => {
    const { endMs, inAnyOrder } = query
    const startOf = ({ isElsewhere = false }: SeriesPart): number =>
      isElsewhere ? query.startMs : Math.max(query.startMs, fromMs)
    const sets: PartSet[] = []
    let setBytes = 0
    const others = parts().filter((part) => part.minTime <= endMs && part.maxTime >= startOf(part))
    if (view !== null) for (const part of others) part.view?.reportRemovalsTo(view)
    // Parts may have samples with the same times, so their counts cannot simply be added
    const hints = query.countsOnly === true && others.length > 0 ? { ...query, countsOnly: false } : query

    for (const part of inMergeOrder(head, others, scope)) {
      const startMs = startOf(part)
      if (part.minTime > endMs || part.maxTime < startMs) continue
      const set = part.select(compiled, startMs, endMs, hints)
      if (set.length > 0) sets.push(set)
      setBytes +=
        set.length *
        (startMs <= part.minTime && endMs >= part.maxTime ? selectedBytes.ofWholePart : selectedBytes.ofRange)
      if (sets.length > 1) reservePeak(setBytes)
    }

    if (sets.length === 0) return emptySet
    const isSummarized = Boolean(query.summary) && sets.some((set) => set.readSummary !== undefined)
    if (sets.length === 1) return isSummarized ? summarized(sets[0]!) : sets[0]!
    const merged = mergeSets(sets, isSummarized, (bytes) => reservePeak(setBytes + bytes))
    // Series that come only from heads are ordered by creation, as those of a single head are
    return merged.createdUs === undefined || inAnyOrder === true ? merged : inCreationOrder(merged)
  }
  return {
    select: (query: SelectQuery): SeriesSet => {
      const { reserve } = query
      const reservePeak = peakReserver(reserve)
      const selectNow = (): PartSet => selectWithPauses(query, view, (compiled) => select(query, compiled, reservePeak))
      // `hold` selects now, and again whenever data has been removed or moved during a pause
      return view === null ? selectNow() : view.hold(selectNow, reserve)
    },
    outline: (query) =>
      selectWithPauses(query, view, (compiled) => {
        const inRange = [...parts(), headPart(head, scope)].filter(
          ({ minTime, maxTime }) => minTime <= query.endMs && maxTime >= query.startMs,
        )
        if (view !== null) for (const part of inRange) if (part.view !== view) part.view?.reportRemovalsTo(view)
        return outlineOf(inRange, compiled, query.startMs)
      }),
  }
}

/** Parts may have the same series, so the largest of their counts is taken. Null if any part cannot tell. */
function outlineOf(
  parts: readonly SeriesPart[],
  matchers: readonly CompiledMatcher[],
  startMs: number,
): SeriesOutline | null {
  const whole = { series: 0, hasOnlyFloats: true }
  for (const part of parts) {
    const outline = part.outline?.(matchers, startMs)
    if (outline === undefined) return null
    whole.series = Math.max(whole.series, outline.series)
    whole.hasOnlyFloats &&= outline.hasOnlyFloats
  }
  return whole
}

/**
 * Adds the head to the other parts, and orders them. Of samples with the same time, the first to arrive must win, and
 * the merge takes that of the last part. So the parts are in the reverse order of arrival. The head is divided where
 * necessary, because its late samples arrived after those in blocks.
 */
function inMergeOrder(head: Head, others: readonly SeriesPart[], scope: SourceScope): SeriesPart[] {
  const pending = others.filter(({ isPending }) => isPending === true)
  const retired = others.filter(({ isRetired }) => isRetired === true)
  const stored = others.filter(({ isPending, isRetired }) => isPending !== true && isRetired !== true)
  const storedAndHead =
    stored.length > 0 && head.outOfOrder.size > 0
      ? [headPart(head, scope, 'late'), ...stored, headPart(head, scope, 'timely')]
      : [...stored, headPart(head, scope)]

  return [...pending, ...storedAndHead, ...retired]
}

const emptySet: PartSet = { length: 0, labels: () => [], idReader: () => () => {}, read: () => {} }

/**
 * The memory of a series in the set of one part. For a range within a block, the set also has the place of its chunk.
 */
const selectedBytes = { ofWholePart: 4, ofRange: 12 }

/**
 * A block's set, read with summaries. A series with more than times and float values is read again in full, because
 * only the kernels for plain floats account for omitted samples.
 */
function summarized(set: PartSet): PartSet {
  return {
    length: set.length,
    labels: (index) => set.labels(index),
    idReader: (ids) => set.idReader(ids),
    read: (index, into) => {
      if (set.readSummary!(index, into) && !into.hasPlainFloats) set.read(index, into)
    },
  }
}

/**
 * Merges sets that are sorted by time as far as possible. Among samples with the same time, that of the later set
 * counts.
 */
function mergeSets(sets: readonly PartSet[], isSummarized: boolean, reservePeak: ReservePeak): PartSet {
  // An entry is one occurrence of a series in a set. Entries are numbered through all sets, and `starts` has each set's
  // first one. `first`, `next` and `last` link the entries of each merged series.
  const { ids, merged, starts, first, last, next } = seriesUnion(sets, reservePeak)
  let scratch: SampleColumns | null = null

  /**
   * Returns false if the series has to be read again without summaries, because its parts overlap in time, or it has
   * more than plain floats.
   */
  const read = (index: number, into: SampleColumns, form: 'summaries' | 'samples'): boolean => {
    scratch ??= takeColumns()
    scratch.reusedBuckets = into.reusedBuckets
    let hasSummary = false
    // The first entry is read straight into the result. Later ones are read into `scratch`, and merged
    for (let entry = first[index]!, setIndex = 0, target = into; ; entry = next[entry]!, target = scratch) {
      setIndex = setOf(starts, entry, setIndex)
      const set = sets[setIndex]!
      if (form === 'summaries' && set.readSummary !== undefined)
        hasSummary = set.readSummary(entry - starts[setIndex]!, target) || hasSummary
      else set.read(entry - starts[setIndex]!, target)
      if (target === scratch) {
        if (hasSummary && !follows(into, scratch)) return false
        mergeInto(into, scratch)
      }
      if (entry === last[index]!) return !hasSummary || into.hasPlainFloats
    }
  }

  return {
    length: merged.count,
    // Known only if all sets are from heads, because blocks do not have creation times
    ...(sets.every(({ createdUs }) => createdUs !== undefined) && {
      createdUs: (index: number) => {
        const entry = first[index]!
        const setIndex = setOf(starts, entry, 0)
        return sets[setIndex]!.createdUs!(entry - starts[setIndex]!)
      },
    }),
    labels: (index) => merged.labels(index),
    idReader: (others) => {
      const known = new Uint32Array(ids.count + 1)
      return (index, into) => {
        for (const id of merged.idsOf(index)) into.push((known[id] ||= others.of(ids.text(id))))
      }
    },
    read: (index, into) => {
      if (!isSummarized || !read(index, into, 'summaries')) read(index, into, 'samples')
    },
    close: () => {
      if (scratch !== null) returnColumns(scratch)
      scratch = null
    },
  }
}

function inCreationOrder(set: PartSet): PartSet {
  const created = Float64Array.from({ length: set.length }, (_, i) => set.createdUs!(i)!)
  const order = Uint32Array.from(created, (_, i) => i).sort((a, b) => created[a]! - created[b]! || a - b)
  return {
    length: set.length,
    createdUs: (index) => created[order[index]!]!,
    labels: (index) => set.labels(order[index]!),
    idReader: (ids) => {
      const reader = set.idReader(ids)
      return (index, into) => reader(order[index]!, into)
    },
    read: (index, into) => set.read(order[index]!, into),
    close: () => set.close?.(),
  }
}

/** The set of an entry. The search begins at set `from`. */
function setOf(starts: Uint32Array, entry: number, from: number): number {
  let low = from
  let high = starts.length - 1
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if (starts[middle]! <= entry) low = middle
    else high = middle - 1
  }
  return low
}

/** Whether all samples of `more` are later than those of `earlier`. */
function follows(earlier: SampleColumns, more: SampleColumns): boolean {
  return earlier.length === 0 || more.length === 0 || more.times[0]! > earlier.times[earlier.length - 1]!
}

/**
 * Merges the samples of `more` into `into`. They are usually all later; a sample with the same time replaces the one in
 * `into`.
 */
export function mergeInto(into: SampleColumns, more: SampleColumns): void {
  if (more.length === 0) return
  if (follows(into, more)) return appendAll(into, more)

  const before = new SampleColumns(into.length + more.length)
  appendAll(before, into)
  into.clear()
  let i = 0
  let j = 0
  while (i < before.length || j < more.length) {
    const a = i < before.length ? before.times[i]! : Infinity
    const b = j < more.length ? more.times[j]! : Infinity
    if (b <= a) {
      copySample(into, more, j++)
      if (a === b) i++
    } else copySample(into, before, i++)
  }
  forgetResets(into, 0)
}

/** For fewer samples, the views that a bulk copy needs cost more than they save. */
const bulkSamplesMin = 16

function appendAll(into: SampleColumns, more: SampleColumns): void {
  // The counts of what summaries have left out
  into.omitted += more.omitted
  into.omittedChanges += more.omittedChanges
  if (more.length >= bulkSamplesMin && more.hasPlainFloats && into.hasPlainFloats) {
    into.reserve(more.length)
    into.times.set(more.times.subarray(0, more.length), into.length)
    into.bits.set(more.bits.subarray(0, more.length * 2), into.length * 2)
    into.length += more.length
  } else for (let i = 0; i < more.length; i++) copySample(into, more, i)
}

function copySample(into: SampleColumns, from: SampleColumns, i: number): void {
  into.push(from.times[i]!, from.values[i]!, from.histograms?.[i] ?? null, from.startTimes?.[i] ?? 0)
  // Copied as bits, so that the staleness marker survives
  const at = (into.length - 1) * 2
  into.bits[at] = from.bits[i * 2]!
  into.bits[at + 1] = from.bits[i * 2 + 1]!
  into.weigh(into.length - 1, from.weights?.[i] ?? 1)
}
