// The calls that write an exposition: one for each family, then one for each of its rows.
// A row is a series, or all series of one histogram or summary.
// The caller writes a row's labels directly to the output (`RowLabels`), so that no string or object is made for a row.
//
//   family(head) ─▶ number | histogram | summary, one call per row ─▶ family(head) ─▶ … ─▶ finish()
import type { ByteWriter } from '../../src/core/base/bytes.ts'
import type { Span } from '../../src/core/model/histogram.ts'
import type { ProtoWriter } from '../remote/protobuf.ts'

export type FamilyKind =
  | 'counter'
  | 'gauge'
  | 'histogram'
  | 'gaugehistogram'
  | 'summary'
  | 'info'
  | 'stateset'
  | 'untyped'

/** `name` is the name in the text format: with `_total` for a counter and `_info` for an info. `unit` may be empty. */
export type FamilyHead = Readonly<{ name: string; help: string; kind: FamilyKind; unit: string }>

/** The labels of all rows of a family. `row` is the index of one row. */
export interface RowLabels {
  /** Writes `,name="value"` for each label. */
  putText(out: ByteWriter, row: number): void
  /** Writes each label as a LabelPair, in the field `label` of a protobuf Metric. */
  putPairs(out: ProtoWriter, row: number): void
  /** Names and values in turn, as text. An empty value means that the label is missing. */
  pairs(row: number): readonly string[]
}

/** Labels are names and values in turn. `timeMs` is 0 if there is no time. */
export type RowExemplar = Readonly<{ labels: readonly string[]; value: number; timeMs: number }>

/** Optional parts of a row; 0 and null mean missing. */
export type RowDetails = Readonly<{ createdMs: number; timeMs: number; exemplar: RowExemplar | null }>
export const noDetails: RowDetails = { createdMs: 0, timeMs: 0, exemplar: null }

/** The positive or the negative buckets of a native histogram. `counts` are absolute, not deltas. */
export type NativeSide = Readonly<{ spans: readonly Span[]; counts: ArrayLike<number> }>
export type NativeRow = Readonly<{
  schema: number
  zeroThreshold: number
  zeroCount: number
  positive: NativeSide
  negative: NativeSide
}>

export type HistogramRow = Readonly<{
  /** Upper bounds without +Inf, ascending. */
  bounds: ArrayLike<number>
  /** Observations per bucket, not cumulative. The array may be shared by many rows. */
  counts: ArrayLike<number>
  /** The index in `counts` of this row's first bucket. The row has one count more than it has bounds. */
  at: number
  sum: number
  count: number
  native: NativeRow | null
  /** One per bucket. */
  exemplars: readonly (RowExemplar | null | undefined)[] | null
  createdMs: number
  timeMs: number
}>

export type SummaryRow = Readonly<{
  quantiles: ArrayLike<number>
  values: ArrayLike<number>
  sum: number
  count: number
  createdMs: number
  timeMs: number
}>

export interface FamilyWriter {
  /** Begins a family. A family without rows is not written. */
  family(head: FamilyHead): void
  /** Writes a row with a single value, such as a counter or gauge. */
  number(labels: RowLabels, row: number, value: number, details: RowDetails): void
  histogram(labels: RowLabels, row: number, histogram: HistogramRow): void
  summary(labels: RowLabels, row: number, summary: SummaryRow): void
  /** Returns the whole exposition. The writer can't be used afterwards. */
  finish(): Uint8Array
}
