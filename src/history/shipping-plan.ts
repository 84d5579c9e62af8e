// Chooses the windows that the storage copies into one block each, for the upload: those after the newest samples in the bucket,
// oldest first, a few at a time.
import { largest } from '../base/extremes.ts'
import type { BlockMeta } from '../tsdb/block/meta.ts'
import { ulidTimeMs } from '../tsdb/block/ulid.ts'
import { wholeUlid, type WholeBlock } from '../tsdb/compact/whole-blocks.ts'

/**
 * Most copies that wait for their upload. While a bucket is unreachable, more copies could take as much disk space as the storage itself.
 */
const waitingMax = 12

export type ShippingState = Readonly<{
  /** Length of a window. */
  rangeMs: number
  /** Start of the oldest window that a shard still has in its head. */
  headFromMs: number
  /** Time up to which the bucket has the samples; −∞: it has none. */
  uploadedUntilMs: number
  /** Names of the copies that wait for their upload. */
  waiting: ReadonlySet<string>
  /** The external labels of this server, as text. */
  owner: string
}>

/** @param blocks of all shards, and those of a previous Prometheus. */
export function planShipping(
  blocks: readonly BlockMeta[],
  { rangeMs, headFromMs, uploadedUntilMs, waiting, owner }: ShippingState,
): WholeBlock[] {
  const behindMs = Math.max(uploadedUntilMs, largest(Array.from(waiting, ulidTimeMs)))
  const starts = new Set<number>()
  for (const { minTime, maxTime } of blocks) {
    const first = Math.floor(Math.max(minTime, behindMs) / rangeMs) * rangeMs
    for (let startMs = first; startMs < Math.min(maxTime, headFromMs); startMs += rangeMs)
      if (startMs + rangeMs <= headFromMs) starts.add(startMs)
  }
  return [...starts]
    .sort((a, b) => a - b)
    .slice(0, Math.max(0, waitingMax - waiting.size))
    .map((windowMs) => {
      const startMs = Math.max(windowMs, behindMs)
      const endMs = windowMs + rangeMs
      const parts = blocks.filter(({ minTime, maxTime }) => minTime < endMs && maxTime > startMs).map(({ ulid }) => ulid)
      return { ulid: wholeUlid(startMs, endMs, owner), startMs, endMs, parts }
    })
}
