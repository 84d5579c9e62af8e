// Combines the head and the blocks of a worker for queries.
// Series with the same labels become one series, and samples with the same time one sample.
//
// Each head or block is a part, and a selection in one part gives a set of series. In the head, late samples are those
// that arrived out of order, and timely ones all others. A summary (../block/summary.ts) is a few samples that stand in
// for whole chunks of a block.
//
// A set's `idReader` gives the labels of its series as numbers from a shared dictionary (`LabelIds`), by which equal
// series of different sets are found.
import { peakReserver, type ReservePeak } from '../../../core/base/query-memory/peak.ts'
import { forgetResets } from '../../../core/model/histogram-reset.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { joinRuns, readRuns, type Runs } from '../../../core/model/runs/sample-runs.ts'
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

export type SourceScope = Readonly<{
  /** Lets a query that pauses see the data as of its first pause. */
  view?: ReadView | null
  /** Has a 1 at the index of each shard whose series are wanted; null: all shards. */
  shards?: Uint8Array | null
  /** Leaves out older samples of the storage. */
  fromMs?: number
}>

/** Appends samples of one series of the head. `capMs` is the newest time that the query's view shows of it. */
type HeadReader = (
  head: Head,
  series: number,
  startMs: number,
  endMs: number,
  into: SampleColumns,
  capMs: number,
) => void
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
      const inAnyOrder = true
      const { series } = knownSelections(head).find(matchers, inAnyOrder, shards)
      return {
        series: series.length,
        hasOnlyFloats: series.every((candidate) => hasOnlyFloats(head, candidate, startMs)),
      }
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

      const selection = selectInHead(head, matchers, shards, inAnyOrder, only === 'late')
      const { series: found, isInCreationOrder } = selection
      const usesLabelCache = found.length <= knownLabelsMax
      const allLabels = (index: number): Labels =>
        usesLabelCache ? head.knownLabels.of(found[index]!) : head.labels(found[index]!)
      const labels =
        names === null
          ? allLabels
          : knownSelections(head).someLabels(selection, names, () => sharedLabelsReader(head, names))

      return {
        length: found.length,
        selectionId: selection.id,
        isInCreationOrder,
        createdUs: (index) => head.created[found[index]!]!,
        labels,
        idReader: (ids) => (found.length <= fewSeries ? labelIdReader(allLabels, ids) : headIdReader(head, found, ids)),
        read: (index, into) => {
          into.clear()
          const series = found[index]!
          read(head, series, startMs, endMs, into, view === null ? Infinity : view.capOf(series))
        },
      }
    },
  }
}

/** The head's series that match. The selection is cached, unless only the series with late samples are wanted. */
function selectInHead(
  head: Head,
  matchers: readonly CompiledMatcher[],
  shards: Uint8Array | null,
  inAnyOrder: boolean,
  onlyLate: boolean,
): Selection {
  if (!onlyLate) return knownSelections(head).find(matchers, inAnyOrder, shards)
  const series = selectSeries(head, matchers, shards).filter((candidate) => head.outOfOrder.has(candidate))
  return { series: inAnyOrder ? series : byCreation(head, series), isInCreationOrder: !inAnyOrder, someLabels: null }
}

/**
 * Gives the labels with these names. Series that have the same ones get the same object, so they can be grouped by it.
 */
function sharedLabelsReader(head: Head, names: readonly string[]): (series: number) => Labels {
  const wanted = head.pairs.nameMask(names)
  // `sets` numbers the distinct lists of wanted pairs, and this has the labels for each number
  const labelsBySet: Labels[] = []
  const sets = new LabelSets(new LabelIds())
  const pairs = new IdList()
  return (series) => {
    pairs.length = 0
    // A series' list has its length, followed by the ids of its label pairs
    const page = head.labelLists.page(series)
    const start = head.labelLists.start(series)
    const pairCount = page[start]!
    for (let k = 1; k <= pairCount; k++) {
      const pair = page[start + k]!
      if (wanted[head.pairs.nameId(pair)] === 1) pairs.push(pair)
    }
    const setNumber = sets.add(pairs)
    labelsBySet[setNumber] ??= head.someLabels(series, wanted)
    return labelsBySet[setNumber]
  }
}

/** Looks up each name and value once for all series that have it. */
function headIdReader(head: Head, found: Uint32Array, ids: LabelIds): (index: number, into: IdList) => void {
  const { pairs } = head
  // The ids in `ids`, by the head's numbers for names and pairs; 0 until they have been looked up
  const nameIds = new Uint32Array(pairs.nameCount)
  const valueIds = new Uint32Array(pairs.count)
  return (index, into) => {
    for (const pair of head.pairsOf(found[index]!)) {
      const name = pairs.nameId(pair)
      const nameId = nameIds[name] || ids.of(pairs.name(pair))
      const valueId = valueIds[pair] || ids.of(pairs.value(pair))
      nameIds[name] = nameId
      valueIds[pair] = valueId
      into.push(nameId)
      into.push(valueId)
    }
  }
}

/**
 * @param parts returns all parts except the head. It is called for every select, so that new and compacted blocks are
 * used. Of samples with the same time, that of the last part wins, so the part that arrived first must be the last.
 */
export function mergedSource(head: Head, parts: () => readonly SeriesPart[], scope: SourceScope = {}): SeriesSource {
  const { view = null, fromMs = -Infinity } = scope
  const select = (query: SelectQuery, compiled: readonly CompiledMatcher[], reservePeak: ReservePeak): PartSet => {
    const { endMs, inAnyOrder } = query
    const startMsFor = ({ isElsewhere = false }: SeriesPart): number =>
      isElsewhere ? query.startMs : Math.max(query.startMs, fromMs)
    const sets: PartSet[] = []
    let setBytes = 0
    const otherParts = parts().filter((part) => part.minTime <= endMs && part.maxTime >= startMsFor(part))
    if (view !== null) for (const part of otherParts) part.view?.reportRemovalsTo(view)
    // Parts may have samples with the same times, so their counts cannot simply be added
    const hints = query.countsOnly === true && otherParts.length > 0 ? { ...query, countsOnly: false } : query

    for (const part of inMergeOrder(head, otherParts, scope)) {
      const startMs = startMsFor(part)
      if (part.minTime > endMs || part.maxTime < startMs) continue
      const set = part.select(compiled, startMs, endMs, hints)
      if (set.length > 0) sets.push(set)
      const coversPart = startMs <= part.minTime && endMs >= part.maxTime
      setBytes += set.length * (coversPart ? selectedBytes.ofWholePart : selectedBytes.ofRange)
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
        for (const part of inRange) {
          if (view !== null && part.view !== view) part.view?.reportRemovalsTo(view)
        }
        return combineOutlines(inRange, compiled, query.startMs)
      }),
  }
}

/** Parts may have the same series, so the largest of their counts is taken. Null if any part cannot tell. */
function combineOutlines(
  parts: readonly SeriesPart[],
  matchers: readonly CompiledMatcher[],
  startMs: number,
): SeriesOutline | null {
  const combined = { series: 0, hasOnlyFloats: true }
  for (const part of parts) {
    const outline = part.outline?.(matchers, startMs)
    if (outline === undefined) return null
    combined.series = Math.max(combined.series, outline.series)
    combined.hasOnlyFloats &&= outline.hasOnlyFloats
  }
  return combined
}

/**
 * Adds the head to the other parts, and orders them. Of samples with the same time, the first to arrive must win, and
 * the merge takes that of the last part. So the parts are in the reverse order of arrival. The head is divided where
 * necessary, because its late samples arrived after those in blocks.
 */
function inMergeOrder(head: Head, otherParts: readonly SeriesPart[], scope: SourceScope): SeriesPart[] {
  const pending = otherParts.filter(({ isPending }) => isPending === true)
  const retired = otherParts.filter(({ isRetired }) => isRetired === true)
  const stored = otherParts.filter(({ isPending, isRetired }) => isPending !== true && isRetired !== true)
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
      const mayOmitSamples = set.readSummary!(index, into)
      if (mayOmitSamples && !into.hasPlainFloats) set.read(index, into)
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
    let setIndex = 0
    // The first entry is read straight into the result. Later ones are read into `scratch`, and merged
    let target = into
    for (let entry = first[index]!; ; entry = next[entry]!) {
      setIndex = findSetIndex(starts, entry, setIndex)
      const set = sets[setIndex]!
      const indexInSet = entry - starts[setIndex]!
      if (form === 'summaries' && set.readSummary !== undefined) {
        const mayOmitSamples = set.readSummary(indexInSet, target)
        hasSummary ||= mayOmitSamples
      } else set.read(indexInSet, target)

      if (target === scratch) {
        if (hasSummary && !follows(into, scratch)) return false
        mergeInto(into, scratch)
      }
      if (entry === last[index]!) return !hasSummary || into.hasPlainFloats
      target = scratch
    }
  }

  return {
    length: merged.count,
    // Known only if all sets are from heads, because blocks do not have creation times
    ...(sets.every(({ createdUs }) => createdUs !== undefined) && {
      createdUs: (index: number) => {
        const entry = first[index]!
        const setIndex = findSetIndex(starts, entry)
        return sets[setIndex]!.createdUs!(entry - starts[setIndex]!)
      },
    }),
    labels: (index) => merged.labels(index),
    idReader: (targetIds) => {
      // Translates the union's ids into those of the caller's dictionary; 0 until an id has been looked up
      const targetIdById = new Uint32Array(ids.count + 1)
      return (index, into) => {
        for (const id of merged.idsOf(index)) {
          const targetId = targetIdById[id] || targetIds.of(ids.text(id))
          targetIdById[id] = targetId
          into.push(targetId)
        }
      }
    },
    read: (index, into) => {
      const isRead = isSummarized && read(index, into, 'summaries')
      if (!isRead) read(index, into, 'samples')
    },
    runs: (index, columns) => {
      const parts: Runs[] = []
      for (let entry = first[index]!; ; entry = next[entry]!) {
        const setIndex = findSetIndex(starts, entry)
        parts.push(readRuns(sets[setIndex]!, entry - starts[setIndex]!, columns))
        if (entry === last[index]!) return joinRuns(parts)
      }
    },
    close: () => {
      if (scratch !== null) returnColumns(scratch)
      scratch = null
    },
  }
}

function inCreationOrder(set: PartSet): PartSet {
  const created = Float64Array.from({ length: set.length }, (_, i) => set.createdUs!(i)!)
  const order = Uint32Array.from(created, (_, i) => i)
  order.sort((a, b) => created[a]! - created[b]! || a - b)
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
function findSetIndex(starts: Uint32Array, entry: number, from = 0): number {
  let low = from
  let high = starts.length - 1
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if (starts[middle]! <= entry) low = middle
    else high = middle - 1
  }
  return low
}

/** Whether all samples of `added` are later than those of `earlier`. */
function follows(earlier: SampleColumns, added: SampleColumns): boolean {
  return earlier.length === 0 || added.length === 0 || added.times[0]! > earlier.times[earlier.length - 1]!
}

/**
 * Merges the `added` samples into `into`. They are usually all later; a sample with the same time replaces the one in
 * `into`.
 */
export function mergeInto(into: SampleColumns, added: SampleColumns): void {
  if (added.length === 0) return
  if (follows(into, added)) return appendAll(into, added)

  const existing = new SampleColumns(into.length + added.length)
  appendAll(existing, into)
  into.clear()
  let i = 0
  let j = 0
  while (i < existing.length || j < added.length) {
    const existingMs = i < existing.length ? existing.times[i]! : Infinity
    const addedMs = j < added.length ? added.times[j]! : Infinity
    if (addedMs <= existingMs) {
      copySample(into, added, j++)
      if (existingMs === addedMs) i++
    } else copySample(into, existing, i++)
  }

  // The histograms' hints about counter resets referred to their former neighbours
  const fromFirstSample = 0
  forgetResets(into, fromFirstSample)
}

/** For fewer samples, the views that a bulk copy needs cost more than they save. */
const bulkSamplesMin = 16

function appendAll(into: SampleColumns, added: SampleColumns): void {
  // The counts of what summaries have left out
  into.omitted += added.omitted
  into.omittedChanges += added.omittedChanges
  if (added.length >= bulkSamplesMin && added.hasPlainFloats && into.hasPlainFloats) {
    into.reserve(added.length)
    into.times.set(added.times.subarray(0, added.length), into.length)
    into.bits.set(added.bits.subarray(0, added.length * 2), into.length * 2)
    into.length += added.length
  } else for (let i = 0; i < added.length; i++) copySample(into, added, i)
}

function copySample(into: SampleColumns, from: SampleColumns, i: number): void {
  into.push(from.times[i]!, from.values[i]!, from.histograms?.[i] ?? null, from.startTimes?.[i] ?? 0)
  // Copied as bits, so that the staleness marker survives
  const word = (into.length - 1) * 2
  into.bits[word] = from.bits[i * 2]!
  into.bits[word + 1] = from.bits[i * 2 + 1]!
  // A weight is the number of raw samples that this one stands for
  into.weigh(into.length - 1, from.weights?.[i] ?? 1)
}
