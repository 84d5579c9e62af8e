// Records a server's retention in its data directory, for tools that work on it and for its next start.
import type { Logger } from '../../core/base/logger.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import { delayDefaultRetention } from '../../storage/retention/restored-retention.ts'
import { retentionOf, stateRetention, unlimitedRetention } from '../../storage/retention/stated-retention.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { Settings } from '../prometheus/settings.ts'

/** To be called before the storage applies this retention. Never throws. */
export function recordRetention(
  { dataDirectory, hasHistory }: Settings,
  { config, retention }: Loaded,
  { isMember, keepsAvailability }: Readonly<{ isMember: boolean; keepsAvailability: boolean }>,
  { disk, logger }: Readonly<{ disk: Disk; logger: Logger }>,
): void {
  if (config.storage.isRetentionDefault && !hasHistory) {
    // The blocks of a new node come from its hive, which has kept them
    const foundBlocks = () => (isMember ? [] : readableMetas(disk, dataDirectory))
    delayDefaultRetention({ disk, dataDirectory, logger }, config.storage.retentionTimeMs, foundBlocks)
  }

  // With a bucket, the retention removes only local blocks that have been uploaded
  const recorded = hasHistory ? unlimitedRetention : retentionOf(config.storage, retention)
  stateRetention(disk, dataDirectory, { ...recorded, keepsAvailability }, logger)
}
