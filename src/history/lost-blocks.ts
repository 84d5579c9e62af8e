// Tells the blocks that a bucket has lost from those that were merged or removed on purpose, by comparing two of its lists.
// Compactors, retention and the tools all mark a block before they remove it, so a block that goes without a mark is lost.
import type { TimeRange } from './cover.ts'
import { rangeOf } from './ranges.ts'

/** A block of this server. */
export type BucketBlock = Readonly<{
  ulid: string
  minTime: number
  maxTime: number
  resolutionMs: number
  sources: Float64Array
  state: 'intact' | 'marked' | 'damaged'
}>
/** A raw block that the bucket should still have. `ulid` is missing between its upload and the next observation. */
export type ExpectedBlock = TimeRange & Readonly<{ ulid?: string; sources: readonly number[] }>

export function expectedOf(bucket: readonly BucketBlock[]): ExpectedBlock[] {
  return bucket
    .filter(({ state, resolutionMs }) => state === 'intact' && resolutionMs === 0)
    .map((block) => ({ ...rangeOf(block), ulid: block.ulid, sources: [...block.sources] }))
}

/** The times of the expected blocks that are neither marked, nor intact, nor part of an intact raw block. */
export function lostTimes(expected: readonly ExpectedBlock[], bucket: readonly BucketBlock[]): TimeRange[] {
  const intact = new Set(expectedOf(bucket).flatMap(({ sources }) => sources))
  const isMarked = ({ ulid, sources }: ExpectedBlock): boolean =>
    bucket.some((block) => block.state === 'marked' && (ulid === undefined ? block.sources.includes(sources[0]!) : block.ulid === ulid))
  return expected.filter((block) => !block.sources.every((source) => intact.has(source)) && !isMarked(block))
}
