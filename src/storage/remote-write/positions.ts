// Describes how far remote write has come in the log. `Positions` has two numbers for each log shard: the offset of a
// record, and the index of the first entry (sample) in it that has not been handled. The index is the entry's number,
// with floats before histograms. If a record's entries must be sent in another order (entry-order.ts), the index is the
// entry's rank in that order plus twice the number of entries.
export type Positions = Float64Array
/**
 * Places a record in time, by which senders keep pace (pace.ts). `writtenMs` is when it was written to the log.
 * `sampleMs` is the time of the newest sample up to that record, so old timestamps among new ones have no effect.
 * Timestamps in the future count as the time of writing.
 */
export type Mark = Readonly<{ sampleMs: number; writtenMs: number }>
/** The progress of an endpoint: a row for each of its parallel senders, or a single row if nothing was pending. */
export type EndpointPositions = Readonly<{
  /** All entries before these positions are done: the receiver accepted or rejected them, or they were dropped. */
  done: readonly Positions[]
  /**
   * The entries between `done` and these positions belong to the request that was being sent; equal to `done` if there
   * was none.
   */
  sending: readonly Positions[]
  /**
   * The mark of the oldest unsent samples, if there are any. Only a hive stores it, and releases up to 0.4 neither
   * write nor read it.
   */
  unsent?: Mark | undefined
  /** The `sampleMs` of the newest request that the receiver has responded to; stored like `unsent`. */
  sentMs?: number | undefined
}>

/** Whether `a` is before `b` in any shard. */
export function isBefore(a: Positions, b: Positions): boolean {
  return a.some((position, i) => i % 2 === 0 && (position < b[i]! || (position === b[i] && a[i + 1]! < b[i + 1]!)))
}

/** The earlier position for each shard. */
export function earlier(a: Positions, b: Positions): Positions {
  const out = a.slice()
  for (let i = 0; i < out.length; i += 2) {
    const other = b.subarray(i, i + 2)
    if (isBefore(other, a.subarray(i, i + 2))) out.set(other, i)
  }
  return out
}

/** The later position for each shard. */
export function later(a: Positions, b: Positions): Positions {
  const out = a.slice()
  for (let i = 0; i < out.length; i += 2) {
    if (b[i]! < a[i]! || (b[i] === a[i] && b[i + 1]! <= a[i + 1]!)) continue
    out[i] = b[i]!
    out[i + 1] = b[i + 1]!
  }
  return out
}
