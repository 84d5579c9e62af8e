// Writes delimited MetricFamily messages, the only format with native histograms. Field numbers: client_model
// metrics.proto.
//
//   MetricFamily   1 name, 2 help, 3 type, 4 metric, 5 unit
//   Metric         1 label, 2 gauge, 3 counter, 4 summary, 5 untyped, 6 timestamp_ms, 7 histogram
//
// A row is one Metric. `labels.putPairs` writes its labels. `doubleAlways` writes a field even if it is 0.
import { ProtoWriter } from '../remote/protobuf.ts'
import type {
  FamilyHead,
  FamilyWriter,
  HistogramRow,
  NativeSide,
  RowDetails,
  RowExemplar,
  RowLabels,
  SummaryRow,
} from './family-writer.ts'

/** MetricType by kind. Kinds that protobuf doesn't have are written as gauges. */
const kinds: Readonly<Partial<Record<FamilyHead['kind'], number>>> = {
  counter: 0,
  summary: 2,
  untyped: 3,
  histogram: 4,
  gaugehistogram: 5,
}
const gauge = 1

export class ProtobufWriter implements FamilyWriter {
  readonly #out: ProtoWriter
  /** The metrics of the current family. They are written after its length, which is known at its end. */
  readonly #family = new ProtoWriter(1 << 14)
  #head: FamilyHead | null = null
  constructor(bytesExpected: number) {
    this.#out = new ProtoWriter(Math.max(4_096, bytesExpected))
  }

  family(head: FamilyHead): void {
    this.#close()
    this.#head = head
  }

  number(labels: RowLabels, row: number, value: number, { createdMs, timeMs, exemplar }: RowDetails): void {
    const out = this.#family
    const { kind } = this.#head!
    out.message(4, () => {
      labels.putPairs(out, row)
      out.message(kind === 'counter' ? 3 : kind === 'untyped' ? 5 : 2, () => {
        out.doubleAlways(1, value)
        if (kind !== 'counter') return
        if (exemplar !== null) this.#exemplar(2, exemplar)
        this.#time(3, createdMs)
      })
      out.int64(6, timeMs)
    })
  }

  histogram(
    labels: RowLabels,
    row: number,
    { bounds, counts, at, sum, count, native, exemplars, createdMs, timeMs }: HistogramRow,
  ): void {
    const out = this.#family
    out.message(4, () => {
      labels.putPairs(out, row)
      out.message(7, () => {
        out.uint64(1, count)
        out.doubleAlways(2, sum)
        // The counts of this row begin at index `at`. On the wire, they are cumulative.
        let below = 0
        for (let i = 0; i <= bounds.length; i++) {
          const exemplar = exemplars?.[i]
          below += counts[at + i]!
          // the last bucket is implied, unless it has an exemplar
          if (i === bounds.length && (exemplar === undefined || exemplar === null)) break
          out.message(3, () => {
            out.uint64(1, below)
            out.doubleAlways(2, bounds[i] ?? Infinity)
            if (exemplar !== undefined && exemplar !== null) this.#exemplar(3, exemplar)
          })
        }
        if (native !== null) {
          out.sint64(5, native.schema)
          out.double(6, native.zeroThreshold)
          out.uint64(7, native.zeroCount)
          this.#side(native.negative, 9, 10)
          this.#side(native.positive, 12, 13)
          // an empty span marks a native histogram that otherwise looks like a classic one
          const isBare = native.zeroThreshold === 0 && native.zeroCount === 0
          if (isBare && native.positive.spans.length === 0 && native.negative.spans.length === 0)
            out.message(12, () => out.sint64(1, 0))
        }
        this.#time(15, createdMs)
      })
      out.int64(6, timeMs)
    })
  }

  summary(labels: RowLabels, row: number, { quantiles, values, sum, count, createdMs, timeMs }: SummaryRow): void {
    const out = this.#family
    out.message(4, () => {
      labels.putPairs(out, row)
      out.message(4, () => {
        out.uint64(1, count)
        out.doubleAlways(2, sum)
        for (let i = 0; i < quantiles.length; i++) {
          out.message(3, () => {
            out.doubleAlways(1, quantiles[i]!)
            out.doubleAlways(2, values[i]!)
          })
        }
        this.#time(4, createdMs)
      })
      out.int64(6, timeMs)
    })
  }

  finish(): Uint8Array {
    this.#close()
    return this.#out.written()
  }

  #close(): void {
    const metrics = this.#family
    if (this.#head === null || metrics.length === 0) return
    const { name, help, kind, unit } = this.#head
    const front = new ProtoWriter()
    front.string(1, name)
    front.string(2, help)
    front.int64(3, kinds[kind] ?? gauge)
    const back = new ProtoWriter()
    back.string(5, unit)
    this.#out.uvarint(front.length + metrics.length + back.length)
    for (const part of [front, metrics, back]) this.#out.raw(part.written())
    metrics.length = 0
  }

  /** Writes the positive or the negative native buckets, each count as the difference from the previous one. */
  #side({ spans, counts }: NativeSide, spanField: number, deltaField: number): void {
    const out = this.#family
    for (const { offset, length } of spans) {
      out.message(spanField, () => {
        out.sint64(1, offset)
        out.uint64(2, length)
      })
    }
    out.packedSint64(
      deltaField,
      Array.from(counts, (count, i) => count - (i === 0 ? 0 : counts[i - 1]!)),
    )
  }

  #exemplar(field: number, { labels, value, timeMs }: RowExemplar): void {
    const out = this.#family
    out.message(field, () => {
      for (let i = 0; i < labels.length; i += 2) {
        out.message(1, () => {
          out.string(1, labels[i]!)
          out.string(2, labels[i + 1]!)
        })
      }
      out.doubleAlways(2, value)
      this.#time(3, timeMs)
    })
  }

  /** Writes a google.protobuf.Timestamp, unless the time is 0, which means that there is none. */
  #time(field: number, timeMs: number): void {
    if (timeMs === 0) return
    const seconds = Math.floor(timeMs / 1000)
    this.#family.message(field, () => {
      this.#family.int64(1, seconds)
      this.#family.int64(2, Math.round((timeMs - seconds * 1000) * 1e6))
    })
  }
}
