// Reports the backlog of a section of `remote_write` that no section of the present configuration continues.
import { smallest } from '../../core/base/extremes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { RemoteWriteMetrics } from './metrics.ts'
import type { Progress } from './sections.ts'

/**
 * Does nothing if all was sent.
 * @param key the section's name, or else its URL.
 * @param ends the last offset of each log shard.
 * @param shard in a hive, the shard that was sent.
 */
export function reportRemoved(
  key: string,
  { done, section }: Progress,
  ends: readonly number[],
  metrics: RemoteWriteMetrics,
  logger: Logger,
  shard?: number,
): void {
  // `done` has a row for each parallel sender. `row[i * 2]` is the first offset of shard i that it has not finished
  if (ends.every((end, i) => smallest(done.map((row) => row[i * 2]!)) > end)) return
  metrics.droppedBacklog('removed')
  const fields = {
    endpoint: redactUrl(key),
    ...(section && { url: section.url }),
    ...(shard !== undefined && { shard }),
  }
  logger.warn(fields, 'samples that were not sent are given up: their section of remote_write is gone')
}
