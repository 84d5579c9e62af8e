// After a restart, the last build of 0.1.0 could miss series of the head when it applied a deletion. Repeating the
// deletions automatically could remove samples that were written again since, so the first start of a later version
// asks the operator to do it.
import type { Logger } from '../../core/base/logger.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Layout } from './layout.ts'
import { loadManifest } from '../shards/shared/manifest-file.ts'
import { shardDirectory } from '../shards/shared/shard-files.ts'

/** @param layout as the previous run has left it. */
export function warnOfEarlierDeletions(
  disk: Disk,
  dataDirectory: string,
  { needs, shards }: Layout,
  logger: Logger,
): void {
  // `needs` is the oldest release that can read the directory. Later releases write a higher one, so this warns once
  if (needs !== '0.1.0') return

  // For each shard, the log offset before which it has finished its deletions; 0 if it has had none
  const offsets = Array.from(
    { length: shards },
    (_, shard) => loadManifest(disk, shardDirectory(dataDirectory, shard)).deletedUntil,
  )
  const hasHadDeletions = offsets.some((offset) => offset > 0)
  if (hasHadDeletions)
    logger.warn(
      {},
      'Promhive 0.1.0 has deleted series in this directory and may have left some behind: send these delete_series requests again',
    )
}
