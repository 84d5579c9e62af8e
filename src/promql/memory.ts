// Estimates the memory of the engine's values, for the query's reservation (src/core/base/query-memory/).
import { copiedBytes, labelSetBytes, listBytes } from '../core/base/query-memory/estimate.ts'
import type { Histogram } from '../core/model/histogram.ts'
import type { Labels } from '../core/model/labels.ts'
import type { PartialAggregate } from './aggregation.ts'
import type { LeafResult, RawSeries } from './leaf/leaf-result.ts'
import { cellBytes, type HistogramRow, type Vector } from './vector.ts'

/** Estimates for the objects of a series and of a histogram, without their labels and columns. */
const seriesObjectBytes = 700
const histogramObjectBytes = 600
/** A float and its time. */
const sampleBytes = 16
const referenceBytes = 8

/** Adds up the memory of values. Vectors may share their columns or labels, which then count once. */
export class LiveMemory {
  bytes = 0
  readonly #seen = new Set<object>()

  addVector({ values, labels, histograms }: Vector): void {
    if (this.#markIfNew(values)) this.bytes += values.length * cellBytes
    if (histograms !== null && this.#markIfNew(histograms)) this.bytes += listBytes(histograms, histogramRowBytes)
    this.#addLabels(labels)
  }

  addColumns(...columns: Float64Array[]): void {
    for (const column of columns) if (this.#markIfNew(column)) this.bytes += column.byteLength
  }

  addRaw(series: readonly RawSeries[]): void {
    if (this.#markIfNew(series)) this.bytes += listBytes(series, rawSeriesBytes)
  }

  /**
   * Adds the result of a leaf, the part of a query that reads one selector. `kept` has the series of topk and bottomk,
   * and `parts` the partial results of other aggregations. leaf/leaf-result.ts explains all fields.
   */
  addLeaf({ vector, kept, parts, raw, profiles, pushdown }: LeafResult): void {
    for (const { byteLength } of pushdown?.fingerprints ?? []) this.bytes += byteLength
    if (vector !== null) this.addVector(vector)
    for (const topSeries of kept) if (topSeries !== null) this.addVector(topSeries)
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
    if (this.#markIfNew(labels)) this.bytes += listBytes(labels, labelSetBytes)
  }

  /** Returns true if the value has not been counted before, and remembers it. */
  #markIfNew(value: object): boolean {
    if (this.#seen.has(value)) return false
    this.#seen.add(value)
    return true
  }
}

export function rawSeriesBytes({ labels, times, histograms }: RawSeries): number {
  return seriesObjectBytes + labelSetBytes(labels) + times.length * sampleBytes + histogramRowBytes(histograms)
}

/** The memory of a series' histograms at all steps. Consecutive steps may share one histogram, which counts once. */
export function histogramRowBytes(row: HistogramRow | null): number {
  let bytes = 0
  let previous: Histogram | undefined
  for (const histogram of row ?? []) {
    bytes += referenceBytes
    if (histogram !== undefined && histogram !== previous) bytes += histogramBytes(histogram)
    previous = histogram
  }
  return bytes
}

function histogramBytes({ positiveBuckets, negativeBuckets }: Histogram): number {
  return histogramObjectBytes + positiveBuckets.byteLength + negativeBuckets.byteLength
}
