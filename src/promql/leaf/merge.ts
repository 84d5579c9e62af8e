// Merges the results that several sources, such as shards, have returned for one leaf: a selector with the work that is
// done for each of its series. Series and groups are put in their order of creation, which is Prometheus' order.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. For each aggregation, a result has either a partial result in `parts`, or the series of topk or
// bottomk in `kept`.
import { appendAll } from '../../core/base/append-all.ts'
import { Accumulator, Grouping, type PartialAggregate } from '../aggregation.ts'
import { Annotations } from '../annotations.ts'
import type { Budget } from '../budget.ts'
import type { Leaf, LeafResult, LeafStats } from './leaf.ts'
import { keepExtremes } from '../ranking.ts'
import { dropsName, pushRow, startVector, type Vector } from '../vector.ts'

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
  if (leaf.wantsVector)
    merged.vector = concatenate(
      steps,
      results.map((result) => result.vector!),
      budget,
    )
  leaf.aggregates.forEach((aggregate, i) => {
    if (aggregate.op === 'topk' || aggregate.op === 'bottomk') {
      const all = concatenate(
        steps,
        results.map((result) => result.kept[i]!),
        budget,
      )
      merged.kept.push(keepExtremes(all, aggregate, aggregate.k, annotations, budget, null))
      merged.parts.push(null)
      return
    }
    const grouping = new Grouping(aggregate.grouping, aggregate.without, budget)
    const accumulator = new Accumulator(aggregate.op, steps, grouping, aggregate.exprSpan, annotations, budget)
    const parts = results.map((result) => result.parts[i]!)
    const groups = mergedGroups(grouping, parts)
    let first = 0
    // Each part gets its own section of `groups`, and `first` advances to the next.
    for (const part of parts) accumulator.merge(part, groups.subarray(first, (first += part.labels.length)))
    merged.parts.push(accumulator.part())
    merged.kept.push(null)
  })
  budget.notePeak(stats.peak)
  return merged
}

/** Joins the rows of several vectors, sorted by the creation of their series if that is known. */
function concatenate(steps: number, vectors: readonly Vector[], budget: Budget): Vector {
  const filled = vectors.filter(({ length }) => length > 0)
  const rows = filled.reduce((sum, { length }) => sum + length, 0)
  const out = startVector(steps, rows, budget)
  out.namesPending = filled.some(({ namesPending }) => namesPending)
  out.distinctWithoutNames = vectors.every(({ distinctWithoutNames }) => distinctWithoutNames)
  const push = (from: Vector, row: number): void =>
    pushRow(out, from.labels[row]!, from.histograms === null ? null : from.histograms[row]!, dropsName(from, row))
  const order = creationOrder(filled)
  if (order === null) {
    for (const vector of filled) {
      const base = out.length * steps
      const cells = vector.length * steps
      budget.tick(cells >> 3)
      out.values.set(vector.values.subarray(0, cells), base)
      out.presence.set(vector.presence.subarray(0, cells), base)
      for (let row = 0; row < vector.length; row++) push(vector, row)
    }
    return out
  }
  // For each index in `order`: the vector that has the row, and the row's number in it.
  const owners = joined(filled.map((vector) => new Array<Vector>(vector.length).fill(vector)))
  const sourceRows = joined(filled.map(({ labels }) => labels.map((_, row) => row)))
  order.forEach((one, i) => {
    const from = owners[one]!
    const row = sourceRows[one]!
    budget.tick(steps >> 3)
    // Most rows are too short to be worth two views each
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
  const all = joined(parts.map(({ labels }) => labels))
  const groups = new Int32Array(all.length)
  for (const i of groupOrder(parts) ?? all.keys()) groups[i] = grouping.groupWith(all[i]!)
  return groups
}

/**
 * Indexes in the joined lists, sorted by creation; null if they are sorted already, or if some creation times are
 * unknown.
 */
function creationOrder(
  lists: readonly Readonly<{ length: number; createdUs: readonly number[] | null }>[],
): number[] | null {
  const filled = lists.filter(({ length }) => length > 0)
  if (filled.some(({ createdUs }) => createdUs === null)) return null
  const times = joined(filled.map(({ createdUs }) => createdUs!))
  if (times.every((time, i) => i === 0 || times[i - 1]! <= time)) return null
  return times.map((_, i) => i).sort((a, b) => times[a]! - times[b]!)
}

/** Replaces `Array.prototype.flat`, which takes many times as long for each element. */
function joined<T>(lists: readonly (readonly T[])[]): readonly T[] {
  if (lists.length === 1) return lists[0]!
  const all: T[] = []
  for (const list of lists) appendAll(all, list)
  return all
}

export function addTo(into: Float64Array, from: Float64Array): void {
  for (let k = 0; k < from.length; k++) into[k]! += from[k]!
}
