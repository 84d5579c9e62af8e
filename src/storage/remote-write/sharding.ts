// Assigns series to the write shards of an endpoint. By default, the hash of a series' labels decides. With
// `shard_by_labels`, the series with the same values of these labels form a group, which stays in one write shard, so
// that a request of version 2 needs fewer symbols. A group that is too large for one write shard is spread over all.
//
// Prometheus divides a group in the order in which its series appear. That order is not the same after a restart, and
// the positions of each write shard are only valid for the series that it had. So here the assignment follows from the
// labels and from a `Sharding`, which is stored with the positions, and changes only while no samples are pending.
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { count, list, object, withDefault } from '../../core/base/shape.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { hashBytes } from '../../core/model/label-bytes.ts'
import { labelValue, type Labels } from '../../core/model/labels.ts'

/**
 * `settings` is a checksum of all that decides the group of a series. `spread` has the groups that are spread over all
 * write shards, in ascending order. Without a `Sharding`, all series are spread.
 */
export type Sharding = Readonly<{ settings: number; spread: readonly number[] }>
export const shardingShape = withDefault<Sharding | undefined>(
  object({ settings: count, spread: list(count) }),
  undefined,
)

/** The group of a series that has none of the labels. */
export const noGroup = 0

/** The `settings` of a `Sharding`; null without `shard_by_labels`. */
export function shardingSettings(
  { queue, writeRelabelRules }: RemoteWriteOptions,
  externalLabels: Labels,
): number | null {
  if (queue.shardByLabels.length === 0) return null
  return crc32c(utf8Bytes(JSON.stringify([queue.shardByLabels, writeRelabelRules, externalLabels])))
}

/** A hash of the values that a series has for these label names. */
export function groupOf(labels: Labels, names: readonly string[]): number {
  const values = names.map((name) => labelValue(labels, name))
  if (values.every((value) => value === '')) return noGroup
  const bytes = utf8Bytes(JSON.stringify(values))
  return hashBytes(bytes, 0, bytes.length)
}

/**
 * The groups that fill more than one request, and more than half of a write shard's part of all groups. The second
 * condition keeps the stored list short.
 * @param sizes the number of series in each group.
 */
export function largeGroups(sizes: ReadonlyMap<number, number>, writeShards: number, samplesPerSend: number): number[] {
  if (writeShards === 1) return []
  const total = sizes.values().reduce((sum, size) => sum + size, 0)
  const sizeMax = Math.max(samplesPerSend, total / writeShards / 2)
  const large = sizes.keys().filter((group) => sizes.get(group)! > sizeMax)
  return large.toArray().sort((a, b) => a - b)
}

/** The number whose remainder selects the write shard of a series. */
export function shardKey(sharding: Sharding | undefined, group: number, seriesHash: number): number {
  const isSpread = sharding === undefined || group === noGroup || sharding.spread.includes(group)
  return isSpread ? seriesHash : group
}
