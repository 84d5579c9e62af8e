// Estimates the memory of the engine's values, for the query's reservation (src/core/base/query-memory/).
import { copiedBytes, labelSetBytes, listBytes } from '../core/base/query-memory/estimate.ts'
import type { Histogram } from '../core/model/histogram.ts'
import type { Labels } from '../core/model/labels.ts'
import type { PartialAggregate } from './aggregation.ts'
import type { LeafResult, RawSeries } from './leaf/leaf-result.ts'
import { cellBytes, type HistogramRow, type Vector } from './vector.ts'

/** Adds up the memory of values. Vectors may share their columns or labels, which then count once. */
export class LiveMemory {
  bytes = 0
  readonly #seen = new Set<object>()

  addVector({ values, labels, histograms }: Vector): void {
    if (this.#isNew(values)) this.bytes += values.length * cellBytes
    if (histograms !== null && this.#isNew(histograms)) this.bytes += listBytes(histograms, histogramRowBytes)
    this.#addLabels(labels)
  }

  addColumns(...columns: Float64Array[]): void {
    for (const column of columns) if (this.#isNew(column)) this.bytes += column.byteLength
  }

  addRaw(series: readonly RawSeries[]): void {
    if (this.#isNew(series)) this.bytes += listBytes(series, rawSeriesBytes)
  }

  /** Adds the result of a leaf, the part of a query that reads one selector. */
  addLeaf({ vector, kept, parts, raw, profiles, pushdown }: LeafResult): void {
    for (const { byteLength } of pushdown?.fingerprints ?? []) this.bytes += byteLength
    for (const one of [vector, ...kept]) if (one !== null) this.addVector(one)
    for (const part of parts) if (part !== null) this.#addPart(part)
    if (raw !== null) this.addRaw(raw)
    for (const { levels, labels } of profiles ?? []) {
      this.addColumns(levels)
      this.#addLabels(labels)
    }
  }

  #addPart({ labels, state, sum, rest, count, mean, histograms }: PartialAggregate): void {
    for (const column of [state, sum, rest, count, mean]) this.bytes += column.byteLength
    if (histograms !== null) this.bytes += copiedBytes(histograms)
    this.#addLabels(labels)
  }

  #addLabels(labels: readonly Labels[]): void {
    if (this.#isNew(labels)) this.bytes += listBytes(labels, labelSetBytes)
  }

  #isNew(value: object): boolean {
    // Adds the value to the set, which grows only if the value is new.
    return this.#seen.size < this.#seen.add(value).size
  }
}

/** 700 bytes are an estimate for the objects themselves, and each float takes 16 with its time. */
export function rawSeriesBytes({ labels, times, histograms }: RawSeries): number {
  return 700 + labelSetBytes(labels) + times.length * 16 + histogramRowBytes(histograms)
}

/** Steps within the lookback of one sample share its histogram. */
export function histogramRowBytes(row: HistogramRow | null): number {
  let bytes = 0
  let previous: Histogram | undefined
  for (const histogram of row ?? []) {
    bytes += histogram === undefined || histogram === previous ? 8 : 8 + histogramBytes(histogram)
    previous = histogram
  }
  return bytes
}

function histogramBytes({ positiveBuckets, negativeBuckets }: Histogram): number {
  return 600 + positiveBuckets.byteLength + negativeBuckets.byteLength
}
