// A Thanos sidecar uploads every new block in the data directory, unless the bucket has one of that name. Thanos'
// compactor halts at blocks of the same time. So beside a sidecar, a new directory gets one shard, and names for its
// blocks that no other server uses.
// Source: thanos pkg/shipper/shipper.go.
import type { Logger } from '../../base/logger.ts'
import type { Layout } from '../../data-directory/layout.ts'
import type { Disk } from '../../ports/disk.ts'
import type { Settings } from '../prometheus/settings.ts'

/** What suggests that a sidecar uploads from the data directory; undefined if nothing does. */
export function signOfSidecar({ flags, dataDirectory }: Settings, disk: Pick<Disk, 'exists'>): string | undefined {
  if (
    flags.agent ||
    flags['storage.whole-blocks.path'] + flags['objstore.config-file'] + flags['objstore.config'] !== ''
  )
    return undefined
  if (flags['storage.tsdb.delay-compact-file.path'] !== '') return '--storage.tsdb.delay-compact-file.path'
  if (flags['storage.tsdb.min-block-duration'] === flags['storage.tsdb.max-block-duration'])
    return 'equal block durations'
  return disk.exists(`${dataDirectory}/thanos.shipper.json`) ? 'thanos.shipper.json' : undefined
}

export function reportSidecar(sign: string, { shards, salt, hive }: Layout, logger: Logger): void {
  if (salt !== undefined)
    return logger.info({ sign }, 'For a Thanos sidecar, the data directory has one shard, and so one storage worker')
  const why =
    shards > 1
      ? "the blocks of its shards overlap, which halts Thanos' compactor"
      : 'other servers may give their blocks the same names'
  const otherwise =
    hive === undefined ? ', or set --storage.whole-blocks.path and give that directory to the sidecar' : ''
  logger.warn(
    { sign },
    `A Thanos sidecar must not upload from this data directory: ${why}. Replace it by --objstore.config-file${otherwise}`,
  )
}
