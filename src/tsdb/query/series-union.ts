// Finds the series that several parts of the data have in common, which takes a read of all their labels.
// A rule over a day selects the same series from dozens of blocks at each evaluation, so the union of unchanged
// selections is cached.
import { firstCapacity, growTo } from '../../base/grow-column.ts'
import type { ReservePeak } from '../../base/query-memory/peak.ts'
import { threadCaches } from '../../base/memory/thread-caches.ts'
import { IdList, LabelIds, type PartSet } from '../../model/label-ids.ts'
import { LabelSets } from '../../model/label-sets.ts'

/** Entry k is series k − starts[s] of set s. Has no reference to the sets, and is never changed. */
export type SeriesUnion = Readonly<{
  ids: LabelIds
  /** The distinct series, in the order of their first entries. */
  merged: LabelSets
  starts: Uint32Array
  /** The entries of each distinct series are a linked list, in the order of the sets. */
  first: Uint32Array
  last: Uint32Array
  next: Uint32Array
}>

/**
 * Null for a small union that was needed only once. Most are of panels that nobody opens again, and take more memory
 * than time.
 */
const unions = new Map<string, SeriesUnion | null>()
const smallEntriesMax = 256
/** The memory of a union's objects, without their content. */
const unionBytes = 2048
const entriesPerReservation = 1024
/** What a series with three labels takes in a union, without its texts. */
const seriesBytesMin = 48

export function seriesUnion(sets: readonly PartSet[], reservePeak: ReservePeak): SeriesUnion {
  if (sets.some(({ selectionId }) => selectionId === undefined)) return buildUnion(sets, reservePeak)
  const key = sets.map(({ selectionId }) => selectionId).join()
  const known = unions.get(key)
  if (known) return known
  const union = buildUnion(sets, reservePeak)
  if (known === undefined && union.next.length <= smallEntriesMax) threadCaches.selections.keep(unions, key, null)
  else threadCaches.selections.keep(unions, key, union, sizeOf(union))
  return union
}

function sizeOf({ ids, merged, starts, first, last, next }: SeriesUnion): number {
  return (
    unionBytes +
    ids.sizeBytes +
    merged.sizeBytes +
    starts.byteLength +
    first.byteLength +
    last.byteLength +
    next.byteLength
  )
}

function buildUnion(sets: readonly PartSet[], reservePeak: ReservePeak): SeriesUnion {
  let total = 0
  for (const set of sets) total += set.length
  // A union that cannot fit fails now, instead of leaving garbage as large as a query may be
  reservePeak(total * 4 + sets.reduce((most, { length }) => Math.max(most, length), 0) * seriesBytesMin)
  const ids = new LabelIds()
  const merged = new LabelSets(ids)
  const starts = new Uint32Array(sets.length)
  const next = new Uint32Array(total)
  let first = new Uint32Array(firstCapacity)
  let last = new Uint32Array(firstCapacity)
  const list = new IdList()
  let entry = 0
  sets.forEach((set, s) => {
    starts[s] = entry
    const reader = set.idReader(ids)
    for (let i = 0; i < set.length; i++, entry++) {
      if (entry % entriesPerReservation === 0) reservePeak(sizeOf({ ids, merged, starts, first, last, next }))
      list.length = 0
      reader(i, list)
      const known = merged.count
      const series = merged.add(list)
      if (series < known) next[last[series]!] = entry
      else {
        if (series === first.length) {
          first = growTo(first, series * 2)
          last = growTo(last, series * 2)
        }
        first[series] = entry
      }
      last[series] = entry
    }
  })
  return { ids, merged, starts, first, last, next }
}
