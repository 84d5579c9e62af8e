// Detects a Thanos sidecar beside the server, and logs whether the data directory suits it.
//
// A sidecar uploads every new block, unless the bucket has one of that name, and Thanos' compactor halts at blocks that
// overlap in time. So beside a sidecar, a new data directory gets one shard, and a random salt that makes the names of
// its blocks unique.
// Source: thanos pkg/shipper/shipper.go.
import type { Logger } from '../../core/base/logger.ts'
import { hasDenseBlocks } from '../../storage/data-directory/dense-mark.ts'
import type { Layout } from '../../storage/data-directory/layout.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Settings } from '../prometheus/settings.ts'

/** What suggests that a sidecar uploads from the data directory; undefined if nothing does. */
export function signOfSidecar({ flags, dataDirectory }: Settings, disk: Pick<Disk, 'exists'>): string | undefined {
  const hasOwnBucket = flags['objstore.config-file'] !== '' || flags['objstore.config'] !== ''
  // A sidecar then uploads from that directory instead
  const hasWholeBlocksDirectory = flags['storage.whole-blocks.path'] !== ''
  if (flags.agent || hasOwnBucket || hasWholeBlocksDirectory) return undefined

  if (flags['storage.tsdb.delay-compact-file.path'] !== '') return '--storage.tsdb.delay-compact-file.path'
  if (flags['storage.tsdb.min-block-duration'] === flags['storage.tsdb.max-block-duration'])
    return 'equal block durations'
  return disk.exists(`${dataDirectory}/thanos.shipper.json`) ? 'thanos.shipper.json' : undefined
}

/**
 * Thanos cannot read Promhive's dense block format. No block is converted to it while a sidecar is detected, but the
 * sidecar may have been added later, or the blocks may come from a backup.
 */
export function warnOfDenseBlocks(sign: string, disk: Disk, dataDirectory: string, logger: Logger): void {
  if (!hasDenseBlocks(disk, dataDirectory)) return
  logger.warn(
    { sign },
    'A Thanos sidecar must not upload the dense blocks in this data directory, which Thanos cannot read. ' +
      'Replace it by --objstore.config-file, or stop the server and run promhive tool tsdb export',
  )
}

/** Logs whether a sidecar can upload from this directory. It can if the layout has a salt. */
export function reportSidecar(sign: string, { shards, salt, hive }: Layout, logger: Logger): void {
  if (salt !== undefined)
    return logger.info({ sign }, 'For a Thanos sidecar, the data directory has one shard, and so one storage worker')

  const why =
    shards > 1
      ? "the blocks of its shards overlap, which halts Thanos' compactor"
      : 'other servers may give their blocks the same names'
  const alternative =
    hive === undefined ? ', or set --storage.whole-blocks.path and give that directory to the sidecar' : ''
  logger.warn(
    { sign },
    `A Thanos sidecar must not upload from this data directory: ${why}. ` +
      `Replace it by --objstore.config-file${alternative}`,
  )
}
