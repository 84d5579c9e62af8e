// Writes delimited MetricFamily messages, the only format with native histograms. family-writer.ts describes the calls.
// A row is one Metric message. `ProtoWriter` omits fields that are 0 or empty, except with `doubleAlways`.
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
import {
  bucketField,
  exemplarField,
  familyField,
  histogramField,
  labelField,
  metricField,
  metricTypeNumber,
  quantileField,
  scalarField,
  spanField,
  summaryField,
  timestampField,
} from './metrics-proto.ts'

/** Kinds that protobuf doesn't have are written as gauges. */
const typeNumberByKind: Readonly<Partial<Record<FamilyHead['kind'], number>>> = metricTypeNumber
const valueFieldByKind: Readonly<Partial<Record<FamilyHead['kind'], number>>> = {
  counter: metricField.counter,
  untyped: metricField.untyped,
}

export class ProtobufWriter implements FamilyWriter {
  readonly #out: ProtoWriter
  /** The metrics of the current family. They are written after its length, which is known at its end. */
  readonly #metrics = new ProtoWriter(1 << 14)
  #head: FamilyHead | null = null

  constructor(bytesExpected: number) {
    this.#out = new ProtoWriter(Math.max(4_096, bytesExpected))
  }

  family(head: FamilyHead): void {
    this.#flushFamily()
    this.#head = head
  }

  number(labels: RowLabels, row: number, value: number, { createdMs, timeMs, exemplar }: RowDetails): void {
    const out = this.#metrics
    const { kind } = this.#head!
    out.message(familyField.metric, () => {
      labels.putPairs(out, row)
      out.message(valueFieldByKind[kind] ?? metricField.gauge, () => {
        out.doubleAlways(scalarField.value, value)
        if (kind !== 'counter') return
        if (exemplar !== null) this.#putExemplar(scalarField.exemplar, exemplar)
        this.#putTime(scalarField.created, createdMs)
      })
      out.int64(metricField.timeMs, timeMs)
    })
  }

  histogram(
    labels: RowLabels,
    row: number,
    { bounds, counts, at: countsStart, sum, count, native, exemplars, createdMs, timeMs }: HistogramRow,
  ): void {
    const out = this.#metrics
    out.message(familyField.metric, () => {
      labels.putPairs(out, row)
      out.message(metricField.histogram, () => {
        out.uint64(histogramField.count, count)
        out.doubleAlways(histogramField.sum, sum)

        let cumulativeCount = 0
        for (let i = 0; i <= bounds.length; i++) {
          const exemplar = exemplars?.[i] ?? null
          cumulativeCount += counts[countsStart + i]!
          // The bucket +Inf is implied, so it is written only if it has an exemplar
          if (i === bounds.length && exemplar === null) break
          out.message(histogramField.bucket, () => {
            out.uint64(bucketField.count, cumulativeCount)
            out.doubleAlways(bucketField.upperBound, bounds[i] ?? Infinity)
            if (exemplar !== null) this.#putExemplar(bucketField.exemplar, exemplar)
          })
        }

        if (native !== null) {
          out.sint64(histogramField.schema, native.schema)
          out.double(histogramField.zeroThreshold, native.zeroThreshold)
          out.uint64(histogramField.zeroCount, native.zeroCount)
          this.#putSide(native.negative, histogramField.negativeSpan, histogramField.negativeDelta)
          this.#putSide(native.positive, histogramField.positiveSpan, histogramField.positiveDelta)
          // An empty span marks a native histogram that would otherwise look like a classic one
          const hasZeroBucket = native.zeroThreshold !== 0 || native.zeroCount !== 0
          const hasSpans = native.positive.spans.length > 0 || native.negative.spans.length > 0
          if (!hasZeroBucket && !hasSpans)
            out.message(histogramField.positiveSpan, () => out.sint64(spanField.offset, 0))
        }
        this.#putTime(histogramField.created, createdMs)
      })
      out.int64(metricField.timeMs, timeMs)
    })
  }

  summary(labels: RowLabels, row: number, { quantiles, values, sum, count, createdMs, timeMs }: SummaryRow): void {
    const out = this.#metrics
    out.message(familyField.metric, () => {
      labels.putPairs(out, row)
      out.message(metricField.summary, () => {
        out.uint64(summaryField.count, count)
        out.doubleAlways(summaryField.sum, sum)
        for (let i = 0; i < quantiles.length; i++) {
          out.message(summaryField.quantile, () => {
            out.doubleAlways(quantileField.quantile, quantiles[i]!)
            out.doubleAlways(quantileField.value, values[i]!)
          })
        }
        this.#putTime(summaryField.created, createdMs)
      })
      out.int64(metricField.timeMs, timeMs)
    })
  }

  finish(): Uint8Array {
    this.#flushFamily()
    return this.#out.written()
  }

  /** Moves the current family to the output, with its length and its metadata. */
  #flushFamily(): void {
    const metrics = this.#metrics
    if (this.#head === null || metrics.length === 0) return
    const { name, help, kind, unit } = this.#head
    const beforeMetrics = new ProtoWriter()
    beforeMetrics.string(familyField.name, name)
    beforeMetrics.string(familyField.help, help)
    beforeMetrics.int64(familyField.type, typeNumberByKind[kind] ?? metricTypeNumber.gauge)
    const afterMetrics = new ProtoWriter()
    afterMetrics.string(familyField.unit, unit)
    this.#out.uvarint(beforeMetrics.length + metrics.length + afterMetrics.length)
    for (const part of [beforeMetrics, metrics, afterMetrics]) this.#out.raw(part.written())
    metrics.length = 0
  }

  /** Writes the positive or the negative native buckets, each count as the difference from the previous one. */
  #putSide({ spans, counts }: NativeSide, spansField: number, deltasField: number): void {
    const out = this.#metrics
    for (const { offset, length } of spans) {
      out.message(spansField, () => {
        out.sint64(spanField.offset, offset)
        out.uint64(spanField.length, length)
      })
    }
    const deltas = Array.from(counts, (count, i) => (i === 0 ? count : count - counts[i - 1]!))
    out.packedSint64(deltasField, deltas)
  }

  #putExemplar(field: number, { labels, value, timeMs }: RowExemplar): void {
    const out = this.#metrics
    out.message(field, () => {
      for (let i = 0; i < labels.length; i += 2) {
        out.message(exemplarField.label, () => {
          out.string(labelField.name, labels[i]!)
          out.string(labelField.value, labels[i + 1]!)
        })
      }
      out.doubleAlways(exemplarField.value, value)
      this.#putTime(exemplarField.time, timeMs)
    })
  }

  /** Writes a google.protobuf.Timestamp, unless the time is 0, which means that there is none. */
  #putTime(field: number, timeMs: number): void {
    if (timeMs === 0) return
    const seconds = Math.floor(timeMs / 1000)
    this.#metrics.message(field, () => {
      this.#metrics.int64(timestampField.seconds, seconds)
      this.#metrics.int64(timestampField.nanos, Math.round((timeMs - seconds * 1000) * 1e6))
    })
  }
}
