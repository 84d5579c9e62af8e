// When an entry (a section) of `remote_write` is removed from the configuration, its unsent samples are given up. This
// logs and counts that loss.
import type { Logger } from '../../core/base/logger.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { RemoteWriteMetrics } from './metrics.ts'
import { lowestOffset } from './positions.ts'
import type { Progress } from './sections.ts'

/**
 * Does nothing if all was sent.
 * @param key the section's name, or else its URL.
 * @param ends the last offset of each log shard.
 * @param hiveShard in a hive, the shard whose samples the section has sent.
 */
export function reportRemoved(
  key: string,
  { done, section }: Progress,
  ends: readonly number[],
  metrics: RemoteWriteMetrics,
  logger: Logger,
  hiveShard?: number,
): void {
  const wasAllSent = ends.every((end, logShard) => lowestOffset(done, logShard) > end)
  if (wasAllSent) return

  metrics.countDroppedBacklog('removed')
  const fields = {
    endpoint: redactUrl(key),
    ...(section && { url: section.url }),
    ...(hiveShard !== undefined && { shard: hiveShard }),
  }
  logger.warn(fields, 'samples that were not sent are given up: their section of remote_write is gone')
}
