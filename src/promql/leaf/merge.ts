// Merges the results that several sources, such as shards, have returned for one leaf: a selector with the work that is
// done for each of its series. Series and groups are put in their order of creation, which is Prometheus' order.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. For each aggregation, a result has either a partial result in `parts`, or the series of topk or
// bottomk in `kept`.
import { appendAll } from '../../core/base/append-all.ts'
import { Accumulator, type PartialAggregate } from '../aggregation.ts'
import { Annotations } from '../annotations.ts'
import type { Budget } from '../budget.ts'
import type { Leaf, LeafResult, LeafStats } from './leaf.ts'
import { keepExtremes } from '../ranking.ts'
import { Grouping } from '../series-groups.ts'
import { dropsName, pushRow, startVector, type Vector } from '../vector.ts'

/** Copying this many cells is one unit of work for `budget.tick`. */
const cellsPerWork = 8

/**
 * Gives the result that the leaf would have if it had run on one source with all series. No series may be in two
 * sources.
 */
export function mergeLeafResults(leaf: Leaf, results: readonly LeafResult[], budget: Budget): LeafResult {
  if (results.length === 1) return results[0]!

  const { steps } = leaf.grid
  const annotations = new Annotations()
  const stats: LeafStats = { samples: budget.stepColumn(steps), read: budget.stepColumn(steps), peak: 0, series: 0 }
  for (const result of results) {
    for (const annotation of result.annotations) annotations.add(annotation)
    addTo(stats.samples, result.stats.samples)
    addTo(stats.read, result.stats.read)
    stats.peak += result.stats.peak
    stats.series += result.stats.series
  }

  const merged: LeafResult = { vector: null, parts: [], kept: [], raw: null, annotations: annotations.entries, stats }
  if (leaf.work.kind === 'raw') {
    merged.raw = results.flatMap((result) => result.raw ?? [])
    if (leaf.comparison !== undefined) merged.profiles = results.flatMap((result) => result.profiles ?? [])
    return merged
  }

  if (leaf.wantsVector) {
    const vectors = results.map((result) => result.vector!)
    merged.vector = concatenate(steps, vectors, budget)
  }

  leaf.aggregates.forEach((aggregate, i) => {
    if (aggregate.op === 'topk' || aggregate.op === 'bottomk') {
      const bestOfEachSource = results.map((result) => result.kept[i]!)
      const candidates = concatenate(steps, bestOfEachSource, budget)
      merged.kept.push(keepExtremes(candidates, aggregate, aggregate.k, annotations, budget))
      merged.parts.push(null)
      return
    }

    const grouping = new Grouping(aggregate.grouping, aggregate.without, budget)
    const accumulator = new Accumulator(aggregate.op, steps, grouping, aggregate.exprSpan, annotations, budget)
    const parts = results.map((result) => result.parts[i]!)
    const groups = mergedGroups(grouping, parts)
    let firstGroup = 0
    for (const part of parts) {
      const groupCount = part.labels.length
      accumulator.merge(part, groups.subarray(firstGroup, firstGroup + groupCount))
      firstGroup += groupCount
    }
    merged.parts.push(accumulator.part())
    merged.kept.push(null)
  })

  budget.notePeak(stats.peak)
  return merged
}

/** Joins the rows of several vectors, sorted by the creation of their series if that is known. */
function concatenate(steps: number, vectors: readonly Vector[], budget: Budget): Vector {
  const nonEmpty = vectors.filter(({ length }) => length > 0)
  const rows = nonEmpty.reduce((sum, { length }) => sum + length, 0)
  const out = startVector(steps, rows, budget)
  out.namesPending = nonEmpty.some(({ namesPending }) => namesPending)
  out.distinctWithoutNames = vectors.every(({ distinctWithoutNames }) => distinctWithoutNames)

  /** Adds the labels and histograms of a row whose cells have been copied. */
  const push = (from: Vector, row: number): void =>
    pushRow(out, from.labels[row]!, from.histograms === null ? null : from.histograms[row]!, dropsName(from, row))
  const order = creationOrder(nonEmpty)
  if (order === null) {
    for (const vector of nonEmpty) {
      const base = out.length * steps
      const cells = vector.length * steps
      budget.tick(Math.floor(cells / cellsPerWork))
      out.values.set(vector.values.subarray(0, cells), base)
      out.presence.set(vector.presence.subarray(0, cells), base)
      for (let row = 0; row < vector.length; row++) push(vector, row)
    }
    return out
  }

  // For each index in `order`: the vector that has the row, and the row's number in it.
  const sourceVectors = flatten(nonEmpty.map((vector) => new Array<Vector>(vector.length).fill(vector)))
  const sourceRows = flatten(nonEmpty.map(({ labels }) => labels.map((_, row) => row)))
  order.forEach((joinedIndex, i) => {
    const from = sourceVectors[joinedIndex]!
    const row = sourceRows[joinedIndex]!
    budget.tick(Math.floor(steps / cellsPerWork))
    // A loop is faster than `set` with `subarray`, because most rows are short
    for (let k = 0; k < steps; k++) {
      out.values[i * steps + k] = from.values[row * steps + k]!
      out.presence[i * steps + k] = from.presence[row * steps + k]!
    }
    push(from, row)
  })
  return out
}

/**
 * The groups of all parts in the order of their oldest series, which is the order in which Prometheus finds them;
 * null if they are in this order.
 */
export function groupOrder(parts: readonly PartialAggregate[]): number[] | null {
  return creationOrder(parts.map(({ labels, createdUs }) => ({ length: labels.length, createdUs })))
}

/** For the groups of all parts, one part after the other, their numbers in the merged result. */
function mergedGroups(grouping: Grouping, parts: readonly PartialAggregate[]): Int32Array {
  const groupLabels = flatten(parts.map(({ labels }) => labels))
  const groups = new Int32Array(groupLabels.length)
  const order = groupOrder(parts) ?? groupLabels.keys()
  for (const i of order) groups[i] = grouping.groupWith(groupLabels[i]!)
  return groups
}

/**
 * Indexes in the joined lists, sorted by creation; null if they are sorted already, or if some creation times are
 * unknown.
 */
function creationOrder(
  lists: readonly Readonly<{ length: number; createdUs: readonly number[] | null }>[],
): number[] | null {
  const nonEmpty = lists.filter(({ length }) => length > 0)
  if (nonEmpty.some(({ createdUs }) => createdUs === null)) return null
  const times = flatten(nonEmpty.map(({ createdUs }) => createdUs!))
  const isSorted = times.every((time, i) => i === 0 || times[i - 1]! <= time)
  if (isSorted) return null
  return times.map((_, i) => i).sort((a, b) => times[a]! - times[b]!)
}

/** Replaces `Array.prototype.flat`, which takes many times as long for each element. */
function flatten<T>(lists: readonly (readonly T[])[]): readonly T[] {
  if (lists.length === 1) return lists[0]!
  const flat: T[] = []
  for (const list of lists) appendAll(flat, list)
  return flat
}

export function addTo(into: Float64Array, from: Float64Array): void {
  for (let k = 0; k < from.length; k++) into[k]! += from[k]!
}
