// Reports how much of the series limits the shards of a storage worker use. The report does not affect which series are
// admitted. A limit per label applies to each value of the label `by`. A group is the series with one such value.
import { largest } from '../../../core/base/extremes.ts'
import type { SeriesLimits } from '../../../core/model/series-limits.ts'
import type { Head } from '../../tsdb/head/head.ts'
import { headBytes } from '../../tsdb/head/series-usage.ts'
import type { LimitUsage } from '../shared/operations.ts'
import type { Shard } from './shard.ts'

/**
 * A worker reports more groups than users see, because a group that is among the fullest over all workers may not be
 * among the fullest in this one.
 */
const groupsMax = 300

export function limitUsage(
  head: Head,
  shards: ReadonlyMap<number, Shard>,
  { seriesMax, labels }: SeriesLimits,
): LimitUsage {
  const limiters = Array.from(shards.values(), ({ limiter }) => limiter)
  // Indexed by shard, up to the highest one of this worker. The -1 gives an empty list if it has no shard
  const usages = Array.from({ length: largest([-1, ...shards.keys()]) + 1 }, (_, id) => shards.get(id)?.limiter.usage)
  const groups = labels.flatMap(({ by, seriesMax: usual, except }) => {
    const exceptions = new Map(except)
    const limitOf = (pair: number): number =>
      exceptions.size === 0 ? usual : (exceptions.get(head.pairs.value(pair)) ?? usual)
    // A pair is the id of a label name with one value, and its postings list has the series with that label
    const counted = head.pairs.pairsOf(by).map((pair) => {
      const list = head.postings.list(pair)
      let used = 0
      // Asks the shard of each series (`head.shards`) whether the series counts for the limits
      for (let i = 0; i < list.length; i++) if (usages[head.shards[list[i]!]!]?.isActive(list[i]!) === true) used++
      return { pair, used, limit: limitOf(pair) }
    })
    return counted
      .filter(({ used, limit }) => used > 0 && limit > 0)
      .sort((a, b) => b.used / b.limit - a.used / a.limit)
      .slice(0, groupsMax)
      .map(({ pair, ...counts }) => ({ by, value: head.pairs.value(pair), ...counts }))
  })
  return {
    shards: shards.size,
    series: head.live,
    ended: limiters.reduce((sum, limiter) => sum + limiter.replaceableSeries(), 0),
    bytes: Math.max(
      headBytes(head),
      limiters.reduce((sum, { bytesAtLeast }) => sum + bytesAtLeast, 0),
    ),
    // Counted only if there is a total limit
    active: seriesMax === 0 ? 0 : limiters.reduce((sum, { usage }) => sum + usage.count(), 0),
    groups,
  }
}
