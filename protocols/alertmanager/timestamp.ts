// google.protobuf.Timestamp as nanoseconds since the epoch, because peers compare versions to the nanosecond.
import type { Int64 } from '../proto-file.ts'

const nsPerSecond = 1_000_000_000n
const nsPerMs = 1_000_000n

export const timestampMessage = 'message Timestamp { int64 seconds = 1; int32 nanos = 2; }'
/** A decoded timestamp; null if the field is missing. */
export type Timestamp = Readonly<{ seconds: Int64; nanos: number }> | null

export function timestampToNs(timestamp: Timestamp): bigint {
  return timestamp === null ? 0n : timestamp.seconds.toBigInt() * nsPerSecond + BigInt(timestamp.nanos)
}

export function nsToTimestamp(ns: bigint): object {
  // `nanos` must not be negative, even for times before 1970
  const nanos = ((ns % nsPerSecond) + nsPerSecond) % nsPerSecond
  return { seconds: (ns - nanos) / nsPerSecond, nanos: Number(nanos) }
}

/** Rounds down. */
export function nsToMs(ns: bigint): number {
  return Number(ns / nsPerMs)
}

export function msToNs(ms: number): bigint {
  return BigInt(Math.floor(ms)) * nsPerMs
}
