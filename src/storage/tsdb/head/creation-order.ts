// Sorts series by their creation time, which is the order of Prometheus' results. The numbers of series follow this
// order only within a shard, because the series of a scrape are added shard by shard, as are all series at a restart.
import type { Head } from './head.ts'

/**
 * Sorts by creation time, and may overwrite `found`. Takes one pass if the series are sorted already, and otherwise
 * about log2(shards) more.
 */
export function byCreation(head: Head, found: Uint32Array): Uint32Array {
  const { created } = head
  const n = found.length
  const isSorted = runEnd(found, created, 0) >= n
  if (isSorted) return found

  let to = found
  let from = byShard(head.shards, found)
  // Merges neighbouring sorted runs two by two, until there is only one
  for (;;) {
    let runs = 0
    for (let start = 0; start < n; runs++) {
      const middle = runEnd(from, created, start)
      const end = middle < n ? runEnd(from, created, middle) : n
      mergeRuns(from, created, start, middle, end, to)
      start = end
    }
    ;[from, to] = [to, from]
    if (runs === 1) return from
  }
}

/**
 * Arranges the series by shard, and keeps their order within each shard. Then there are about as many sorted runs as
 * shards; reused numbers of removed series add a few.
 */
function byShard(shards: Uint16Array, found: Uint32Array): Uint32Array {
  let lastShard = 0
  for (let i = 0; i < found.length; i++) lastShard = Math.max(lastShard, shards[found[i]!]!)

  // A counting sort: counts the series of each shard, adds these up to each shard's start, and places the series
  const starts = new Uint32Array(lastShard + 2)
  for (let i = 0; i < found.length; i++) {
    const shard = shards[found[i]!]!
    starts[shard + 1]!++
  }
  for (let shard = 1; shard <= lastShard; shard++) starts[shard]! += starts[shard - 1]!
  const out = new Uint32Array(found.length)
  for (let i = 0; i < found.length; i++) {
    const series = found[i]!
    const shard = shards[series]!
    out[starts[shard]!] = series
    starts[shard]!++
  }
  return out
}

/** The end of the run that begins at `from`, in which creation times do not fall. */
function runEnd(series: Uint32Array, created: Float64Array, from: number): number {
  let end = from + 1
  for (; end < series.length; end++) {
    const previous = series[end - 1]!
    const current = series[end]!
    const isInOrder = created[previous]! <= created[current]!
    if (!isInOrder) break
  }
  return end
}

/**
 * Merges [start, middle) and [middle, end) into the same places of `to`. Among equals, those of the first run come
 * first.
 */
function mergeRuns(
  from: Uint32Array,
  created: Float64Array,
  start: number,
  middle: number,
  end: number,
  to: Uint32Array,
): void {
  let a = start
  let b = middle
  for (let i = start; i < end; i++) {
    const areBothLeft = a < middle && b < end
    const takesFirstRun = areBothLeft ? created[from[a]!]! <= created[from[b]!]! : a < middle
    if (takesFirstRun) to[i] = from[a++]!
    else to[i] = from[b++]!
  }
}
