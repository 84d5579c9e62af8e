// Prepares the result of a leaf (leaf-result.ts) for another thread or node. Its label sets are packed, so that no
// string is copied once for each series, and the buffers of its columns are transferred instead of copied.
// A leaf is the part of a query that reads one selector on a shard.
import type { Labels } from '../../core/model/labels.ts'
import { packLabels, unpackLabels, type PackedLabels } from '../../core/model/packed-labels.ts'
import type { LeafResult } from './leaf.ts'
import { copiedBytes } from '../../core/base/query-memory/estimate.ts'
import { LiveMemory } from '../memory.ts'

/** A leaf's result that can be sent to another thread. It has to be unpacked there. */
export type PackedLeafResult = Readonly<{ result: LeafResult; labels: readonly PackedLabels[] }>

/** @returns the message, and the buffers to transfer with it. The result must not be used afterwards. */
export function packLeafResult(result: LeafResult): { message: PackedLeafResult; transfer: ArrayBuffer[] } {
  const labels: PackedLabels[] = []
  /** Moves a part's labels to `labels`. `unpackLeafResult` must visit the parts in the same order. */
  const without = <T extends { labels: Labels[] }>(part: T): T => {
    labels.push(packLabels(part.labels))
    return { ...part, labels: [] }
  }
  const trimmed = (vector: LeafResult['vector']): LeafResult['vector'] => {
    if (vector === null) return null
    const cells = vector.length * vector.steps
    // Shorten columns with much unused room, because their whole buffers are sent
    const isLoose = vector.values.length > cells * 2 + 1024
    const { values, presence } = vector
    return without(isLoose ? { ...vector, values: values.slice(0, cells), presence: presence.slice(0, cells) } : vector)
  }
  const message: PackedLeafResult = {
    result: {
      ...result,
      vector: trimmed(result.vector),
      parts: result.parts.map((part) => (part === null ? null : without(part))),
      kept: result.kept.map(trimmed),
      ...(result.profiles && { profiles: result.profiles.map(without) }),
    },
    labels,
  }
  return { message, transfer: columnBuffers([message]) }
}

/**
 * The buffers of all columns, to be transferred to another thread. Afterwards these results are empty in this thread.
 */
export function columnBuffers(results: readonly PackedLeafResult[]): ArrayBuffer[] {
  const buffers = new Set<ArrayBuffer>()
  const give = (...arrays: (Float64Array | Uint8Array | null)[]): void => {
    for (const array of arrays)
      if (array !== null && array.byteLength > 0 && array.buffer instanceof ArrayBuffer) buffers.add(array.buffer)
  }
  for (const { result } of results) {
    for (const vector of [result.vector, ...result.kept])
      if (vector !== null) give(vector.values, vector.presence, vector.dropNames)
    for (const part of result.parts)
      if (part !== null) give(part.state, part.sum, part.rest, part.count, part.mean, part.dropNames)
    for (const fingerprints of result.pushdown?.fingerprints ?? []) give(fingerprints)
    for (const { levels } of result.profiles ?? []) give(levels)
    for (const series of result.raw ?? []) give(series.times, series.values, series.histogramTimes)
  }
  return [...buffers]
}

/** The memory of a result once it is unpacked. */
export function unpackedBytes({ result, labels }: PackedLeafResult): number {
  const memory = new LiveMemory()
  memory.addLeaf(result)
  // The strings, plus an estimate in bytes for each use of a string (`refs`) and for each label set (`ends`).
  return labels.reduce(
    (bytes, { strings, refs, ends }) => bytes + copiedBytes(strings) + refs.length * 12 + ends.length * 160,
    memory.bytes,
  )
}

export function unpackLeafResult({ result, labels }: PackedLeafResult): LeafResult {
  let next = 0
  const withLabels = <T extends { labels: Labels[] } | null>(part: T): T =>
    part === null ? part : { ...part, labels: unpackLabels(labels[next++]!) }
  return {
    ...result,
    vector: withLabels(result.vector),
    parts: result.parts.map(withLabels),
    kept: result.kept.map(withLabels),
    ...(result.profiles && { profiles: result.profiles.map(withLabels) }),
  }
}
