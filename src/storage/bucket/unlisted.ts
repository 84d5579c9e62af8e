// Which blocks a bucket may have beyond those that are known, while it cannot be listed. Queries of those times get a
// warning.
//
// Each result is a server's labels and a time range. With `isLikely`, such blocks probably exist, so queries also leave
// out the steps that need them.
import { labelsEqual, type Labels } from '../../core/model/labels.ts'
import type { KnownServers } from './catalog-file.ts'
import { allTime } from './ranges.ts'
import type { Unlisted } from './query-access.ts'

/**
 * The bucket has no samples that are younger than this, because Prometheus cuts a block an hour after its end. So an
 * outage of the bucket does not affect queries and rules over the last hour.
 */
export const uploadDelayMs = 3_600_000
/** A server that had uploaded nothing for this long is not expected to do so again. */
const retiredMs = 86_400_000
/** Stands for any other server. */
const unknownServer: Labels = ['__server__', 'unknown']

/** `isListed`: whether there has been a list since the start. `own`: this server's external labels. */
export type ListState = Readonly<{ isListed: boolean; isInHive: boolean; own: Labels; nowMs: number }>

/** @param known from the last list, which may be that of an earlier run; null if there is none. */
export function unlistedBlocks(
  known: KnownServers | null,
  { isListed, isInHive, own, nowMs }: ListState,
): Omit<Unlisted, 'why'>[] {
  const found: Omit<Unlisted, 'why'>[] = []
  const latestMs = nowMs - uploadDelayMs
  if (!isListed) found.push({ ...allTime, labels: own, isLikely: true })
  if (known === null) return [...found, { ...allTime, endMs: latestMs, labels: unknownServer, isLikely: false }]
  // An extent is a server's labels and the time range of its blocks
  const { mine = [], others = [] } = Object.groupBy(known.extents, ({ labels }) =>
    labelsEqual(labels, own) ? 'mine' : 'others',
  )
  // Other nodes may have uploaded new windows, or late samples of any time, and have removed them from their storage
  if (isListed && isInHive)
    found.push(
      { ...allTime, labels: own, isLikely: false },
      { ...allTime, startMs: (mine[0]?.endMs ?? -Infinity) + 1, labels: own, isLikely: true },
    )
  for (const extent of others) {
    // Its known blocks cannot be read before the first list, and it may have uploaded newer ones
    if (!isListed) found.push({ ...extent, isLikely: true })
    if (extent.endMs > known.listedMs - retiredMs)
      found.push({ ...extent, startMs: extent.endMs + 1, endMs: latestMs, isLikely: false })
  }
  return found
}
