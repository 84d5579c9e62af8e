// Which series a shard has. The placement hash is a hash of a series' labels.
// Shard `s` has the series whose placement hash is `s` modulo the shard's modulus, a power of two.
// A split doubles the modulus of one shard, the parent, and gives half of its series to a new shard, the child. Shards
// split in the order of their numbers (linear hashing), so the number of shards alone determines every modulus:
//
//   4 shards   0 mod 4   1 mod 4   2 mod 4   3 mod 4
//   6 shards   0 mod 8   1 mod 8   2 mod 4   3 mod 4   4 mod 8   5 mod 8
import { ByteWriter } from '../../src/core/base/bytes.ts'
import type { ShardId } from '../../src/core/model/ids.ts'
import { placementHash } from '../../src/core/model/label-bytes.ts'

/** The most shards that a hive can have. */
export const hiveShardsMax = 256

/** The largest power of two that is not above `n`; 0 for 0. */
export function powerOfTwoBelow(n: number): number {
  return n === 0 ? 0 : 1 << (31 - Math.clz32(n))
}

/** The smallest power of two that is not below `n`. */
export function powerOfTwoAtLeast(n: number): number {
  return n <= 1 ? 1 : 2 * powerOfTwoBelow(n - 1)
}

/** The modulus of a shard while the hive has this number of shards. */
export function modulusOf(shard: ShardId, shardCount: number): number {
  const unsplitModulus = powerOfTwoBelow(shardCount)
  // Each shard beyond the power of two is a child, and as many of the first shards are their parents
  const isParent = shard < shardCount - unsplitModulus
  const isChild = shard >= unsplitModulus
  return isParent || isChild ? 2 * unsplitModulus : unsplitModulus
}

/** The shard that has the series with this placement hash while the hive has this number of shards. */
export function shardOfHash(hash: number, shardCount: number): ShardId {
  const unsplitModulus = powerOfTwoBelow(shardCount)
  // The hash modulo the doubled modulus
  const shard = hash & (2 * unsplitModulus - 1)
  // If that child does not exist yet, its parent still has the series
  return shard < shardCount ? shard : shard - unsplitModulus
}

/** The shard whose split creates this one. */
export function parentOf(child: ShardId): ShardId {
  return child - powerOfTwoBelow(child)
}

/** The modulus that a split gives to this new shard and its parent. */
export function firstModulusOf(child: ShardId): number {
  return 2 * powerOfTwoBelow(child)
}

/** `placementHash` reads only from a writer, so the labels are copied into this one. */
const scratch = new ByteWriter(1024)

/** The placement hash of the series with the canonical label bytes[from, to). */
export function hashOfLabelBytes(bytes: Uint8Array, from: number, to: number): number {
  scratch.length = 0
  scratch.raw(bytes.subarray(from, to))
  return placementHash(scratch)
}
