// `convert_nhcb_to_classic`: sends native histograms with custom buckets as classic series (…_bucket, …_count, …_sum),
// which other systems support. Source: prometheus storage/remote convertAndEnqueueNHCB, model/histogram
// ConvertNHCBToClassic.
import type { WriteRequestBuilder } from '../../../protocols/remote/write-request.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { cumulativeCounts } from '../../core/model/histogram-classic.ts'
import { labelValue, withLabel, type Labels } from '../../core/model/labels.ts'
import { openMetricsFloat } from '../../core/model/number-text.ts'
import { staleNaN } from '../../core/model/staleness.ts'

/** Sends the current value of a series with these labels. */
export type SendFloat = (labels: Labels, value: number) => void

const floatValue = new Float64Array(1)
const floatBits = new Uint32Array(floatValue.buffer)

/** The start time of a sample that has none. */
export const noStartTime = 0

/**
 * Returns a function that adds floats to `request`.
 * @param labelEncoder a second builder, which only encodes the labels of these floats. They are not cached.
 */
export function floatSender(
  labelEncoder: WriteRequestBuilder,
  request: WriteRequestBuilder,
  timeMs: number,
  startTimeMs = noStartTime,
): SendFloat {
  return (labels, value) => {
    const bytes = labelEncoder.form(labels)
    // The request takes the value as two 32-bit halves, which `floatBits` reads from the same memory
    floatValue[0] = value
    request.startTimeMs = startTimeMs
    const encodedLabels = {
      bytes,
      view: new DataView(bytes.buffer, bytes.byteOffset, bytes.length),
      start: 0,
      end: bytes.length,
    }
    const lowBits = floatBits[0]!
    const highBits = floatBits[1]!
    request.sample(encodedLabels, timeMs, lowBits, highBits)
  }
}

/** Remembers which classic series were sent for each histogram, to mark them as stale when they end. */
export class ClassicSeries {
  /** By the number of a histogram's series: the upper bounds of the buckets that were sent last. */
  readonly #bounds = new Map<number, readonly string[]>()

  has(series: number): boolean {
    return this.#bounds.has(series)
  }

  forget(series: number): void {
    this.#bounds.delete(series)
  }

  /** Sends a histogram as classic series. Series of buckets that it no longer has become stale. */
  send(series: number, labels: Labels, histogram: Histogram, send: SendFloat): void {
    const name = labelValue(labels, '__name__')
    const bounds = upperBounds(histogram)
    const previousBounds = this.#bounds.get(series) ?? []
    if (previousBounds.some((bound, i) => bound !== bounds[i])) {
      for (const bound of previousBounds) if (!bounds.includes(bound)) send(bucketLabels(labels, name, bound), staleNaN)
    }
    this.#bounds.set(series, bounds)
    sendAsClassic(labels, histogram, send, bounds)
  }

  /**
   * Marks all classic series of a histogram as stale, because the histogram is stale or was replaced by a float.
   * @param isLate the end is older than histograms that were sent already. The series continues, and keeps its bounds.
   */
  end(series: number, labels: Labels, send: SendFloat, isLate = false): void {
    const name = labelValue(labels, '__name__')
    const bounds = [...(this.#bounds.get(series) ?? []), '+Inf']
    for (const bound of bounds) send(bucketLabels(labels, name, bound), staleNaN)
    for (const suffix of ['_count', '_sum']) send(withLabel(labels, '__name__', name + suffix), staleNaN)
    if (!isLate) this.#bounds.delete(series)
  }
}

/** Sends a histogram as classic series, regardless of the histograms before it. */
export function sendAsClassic(
  labels: Labels,
  histogram: Histogram,
  send: SendFloat,
  bounds = upperBounds(histogram),
): void {
  const name = labelValue(labels, '__name__')
  const counts = cumulativeCounts(histogram, bounds.length + 1)
  bounds.forEach((bound, i) => send(bucketLabels(labels, name, bound), counts[i]!))
  send(bucketLabels(labels, name, '+Inf'), counts[bounds.length]!)
  send(withLabel(labels, '__name__', `${name}_count`), histogram.count)
  send(withLabel(labels, '__name__', `${name}_sum`), histogram.sum)
}

function upperBounds({ customBounds }: Histogram): string[] {
  return Array.from(customBounds ?? [], openMetricsFloat)
}

function bucketLabels(labels: Labels, name: string, bound: string): Labels {
  return withLabel(withLabel(labels, '__name__', `${name}_bucket`), 'le', bound)
}
