// Adds up deltas to the values of a counter (--enable-feature=otlp-deltatocumulative). Each series that is sent as
// deltas is a stream with its total, its start time and the time of its last delta. Source: OpenTelemetry Collector's
// deltatocumulativeprocessor.
import { counterReset, type Histogram } from '../../src/core/model/histogram.ts'
import { add, copyToSchema } from '../../src/core/model/histogram-arithmetic.ts'
import { exponentialSchemaMin } from '../../src/core/model/histogram-bounds.ts'
import type { ExplicitPoint } from './histogram.ts'

/** `timeMs` is the timestamp of the last delta, and `seenMs` the time at which it arrived. */
type Stream = { startMs: number; timeMs: number; total: unknown; seenMs: number }

const streamsMax = 500_000
/** After this time without deltas, a stream begins anew. */
const idleMs = 5 * 60_000

export class DeltaStreams {
  /** Sorted by last use, the most recent stream at the end. */
  readonly #streams = new Map<string, Stream>()
  /** A sender is a resource with one of its scopes. Its number keeps the keys of streams short. Sorted by last use. */
  readonly #senders = new Map<string, Readonly<{ number: number; seenMs: number }>>()
  #lastSenderNumber = 0
  readonly #streamsMax: number
  /** The number of deltas dropped since the start. */
  dropped = { outOfOrder: 0, tooMany: 0 }

  constructor(streamLimit = streamsMax) {
    this.#streamsMax = streamLimit
  }

  /** Call this before each request. It removes idle streams and senders. */
  begin(nowMs: number): void {
    for (const map of [this.#streams, this.#senders])
      for (const [key, { seenMs }] of map) {
        if (nowMs - seenMs <= idleMs) break
        map.delete(key)
      }
  }

  /** Makes all totals restart at zero. */
  clear(): void {
    this.#streams.clear()
  }

  /** The number for the identity of a sender. It stays the same for as long as the sender has streams. */
  senderNumber(identity: string, nowMs: number): number {
    const sender = this.#senders.get(identity)
    if (sender === undefined) this.#lastSenderNumber++
    const number = sender?.number ?? this.#lastSenderNumber

    // Deleting and setting moves a known sender to the end. Without room for a stream, a new one is not remembered.
    this.#senders.delete(identity)
    const hasRoom = this.#streams.size < this.#streamsMax
    if (sender !== undefined || hasRoom) this.#senders.set(identity, { number, seenMs: nowMs })
    return number
  }

  /**
   * Adds a delta to its stream. Returns the total and its start time, or null if the delta is dropped because it is
   * older than the last one or there are too many streams.
   */
  advance<T>(
    key: string,
    point: Readonly<{ startMs: number; timeMs: number }>,
    delta: T,
    sum: (total: T, delta: T) => T,
    nowMs: number,
  ): Readonly<{ total: T; startMs: number }> | null {
    const stream = this.#streams.get(key)
    if (stream === undefined) {
      if (this.#streams.size >= this.#streamsMax) {
        this.dropped.tooMany++
        return null
      }
      this.#streams.set(key, { startMs: point.startMs, timeMs: point.timeMs, total: delta, seenMs: nowMs })
      return { total: delta, startMs: point.startMs }
    }
    if (point.startMs < stream.startMs || point.timeMs <= stream.timeMs) {
      this.dropped.outOfOrder++
      return null
    }
    stream.total = sum(stream.total as T, delta)
    stream.timeMs = point.timeMs
    if (stream.seenMs !== nowMs) {
      // Move the stream to the end of the map
      stream.seenMs = nowMs
      this.#streams.delete(key)
      this.#streams.set(key, stream)
    }
    return { total: stream.total as T, startMs: stream.startMs }
  }
}

export const addNumbers = (total: number, delta: number): number => total + delta

/** Adds two histograms. If their bounds differ, returns only the new one. */
export function addExplicit(total: ExplicitPoint, delta: ExplicitPoint): ExplicitPoint {
  const hasSameBounds =
    total.bounds.length === delta.bounds.length && total.bounds.every((bound, i) => bound === delta.bounds[i])
  if (!hasSameBounds) return delta
  return {
    bounds: total.bounds,
    count: total.count + delta.count,
    sum: total.sum + delta.sum,
    counts: total.counts.map((count, i) => count + (delta.counts[i] ?? 0)),
  }
}

/** The limit for the positive buckets, and for the negative ones. A total with more buckets gets a lower resolution. */
const bucketsMax = 160

const hasTooManyBuckets = ({ positiveBuckets, negativeBuckets }: Histogram): boolean =>
  positiveBuckets.length > bucketsMax || negativeBuckets.length > bucketsMax

export function addExponential(total: Histogram, delta: Histogram): Histogram {
  // `add` fails only for histograms with custom buckets, which these never have
  let sum = add(total, delta)!.result
  while (hasTooManyBuckets(sum) && sum.schema > exponentialSchemaMin) sum = copyToSchema(sum, sum.schema - 1)
  return { ...sum, isFloat: false, counterReset: counterReset.unknown }
}
