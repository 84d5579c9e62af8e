// Describes how far remote write has come in the log, and compares such positions.
import { smallest } from '../../core/base/extremes.ts'
import type { Sharding } from './sharding.ts'

/**
 * Two numbers for each log shard: the offset of a record, and the index of the first entry (sample) in it that has not
 * been handled. Entries are counted with floats before histograms. Records that must be sent in another order have
 * other indexes, see entry-order.ts and older-positions.ts.
 */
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
  /** How the series were assigned to the rows. Only with `shard_by_labels`. */
  sharding?: Sharding | undefined
  /**
   * The mark of the oldest unsent samples, if there are any. Only a hive stores it, and releases up to 0.4 neither
   * write nor read it.
   */
  unsent?: Mark | undefined
  /** The `sampleMs` of the newest request that the receiver has responded to; stored like `unsent`. */
  sentMs?: number | undefined
}>

const numbersPerShard = 2

/** All positions are 0. */
export function newPositions(shards: number): Positions {
  return new Float64Array(shards * numbersPerShard)
}

/** The positions at the start of one record in each shard. */
export function startsOfRecords(offsets: readonly number[]): Positions {
  const positions = newPositions(offsets.length)
  for (const [shard, offset] of offsets.entries()) moveToRecord(positions, shard, offset)
  return positions
}

export function shardCount(positions: Positions): number {
  return positions.length / numbersPerShard
}

export function offsetIn(positions: Positions, shard: number): number {
  return positions[shard * numbersPerShard]!
}

export function entryIn(positions: Positions, shard: number): number {
  return positions[shard * numbersPerShard + 1]!
}

/** Sets the position in one shard, by default to the start of a record. */
export function moveToRecord(positions: Positions, shard: number, offset: number, entry = 0): void {
  positions[shard * numbersPerShard] = offset
  positions[shard * numbersPerShard + 1] = entry
}

/** The offset that the slowest of several senders has reached in a shard. */
export function lowestOffset(rows: readonly Positions[], shard: number): number {
  return smallest(rows.map((row) => offsetIn(row, shard)))
}

function isBeforeInShard(a: Positions, b: Positions, shard: number): boolean {
  const isSameRecord = offsetIn(a, shard) === offsetIn(b, shard)
  return isSameRecord ? entryIn(a, shard) < entryIn(b, shard) : offsetIn(a, shard) < offsetIn(b, shard)
}

/** Whether `a` is before `b` in any shard. */
export function isBefore(a: Positions, b: Positions): boolean {
  for (let shard = 0; shard < shardCount(a); shard++) if (isBeforeInShard(a, b, shard)) return true
  return false
}

/** The earlier position for each shard. */
export function earlier(a: Positions, b: Positions): Positions {
  const result = a.slice()
  for (let shard = 0; shard < shardCount(a); shard++)
    if (isBeforeInShard(b, a, shard)) moveToRecord(result, shard, offsetIn(b, shard), entryIn(b, shard))
  return result
}

/**
 * The positions from which an endpoint with these settings of its sharding continues. If the rows were made with other
 * settings, it is unknown which series each of them had. All then continue from the earliest, and may repeat samples.
 */
export function forShardingSettings(positions: EndpointPositions, settings: number | null): EndpointPositions {
  const { done, sharding } = positions
  if (sharding === undefined || sharding.settings === settings) return positions
  if (done.length === 1) return { ...positions, sharding: undefined }
  const earliest = done.reduce(earlier)
  return { ...positions, done: [earliest], sending: [earliest], sharding: undefined }
}

/** The later position for each shard. */
export function later(a: Positions, b: Positions): Positions {
  const result = a.slice()
  for (let shard = 0; shard < shardCount(a); shard++)
    if (isBeforeInShard(a, b, shard)) moveToRecord(result, shard, offsetIn(b, shard), entryIn(b, shard))
  return result
}
