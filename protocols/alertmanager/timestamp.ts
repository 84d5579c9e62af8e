// google.protobuf.Timestamp as nanoseconds since the epoch, because peers compare versions to the nanosecond.
import type { Int64 } from '../proto-file.ts'

const second = 1_000_000_000n

export const timestampMessage = 'message Timestamp { int64 seconds = 1; int32 nanos = 2; }'
/** As it is decoded; null if the field is missing. */
export type Timestamp = Readonly<{ seconds: Int64; nanos: number }> | null

export function timestampToNs(timestamp: Timestamp): bigint {
  return timestamp === null ? 0n : timestamp.seconds.toBigInt() * second + BigInt(timestamp.nanos)
}

export function nsToTimestamp(ns: bigint): object {
  // `nanos` must not be negative, even for times before 1970
  const nanos = ((ns % second) + second) % second
  return { seconds: (ns - nanos) / second, nanos: Number(nanos) }
}

/** Rounds down. */
export function nsToMs(ns: bigint): number {
  return Number(ns / 1_000_000n)
}

export function msToNs(ms: number): bigint {
  return BigInt(Math.floor(ms)) * 1_000_000n
}
