// Finds the deletions that a restored node has missed: those that the original storage (its origin) has recorded in the
// bucket since the backup.
//
// They must be applied before the node founds or joins a hive. The hive divides the node's blocks into shards and
// copies them to other nodes, and restored samples cannot be told from others after that.
//
// `origin.deletions` lists the deletions that the backup already includes.
import type { Deletion } from '../../../protocols/bus/history-messages.ts'
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { restoredKeys } from '../../storage/data-directory/restored-blocks.ts'
import { ConfiguredBucket } from '../../storage/bucket/clients/configured.ts'
import { isRefusal } from '../../storage/bucket/clients/bucket.ts'
import { CatalogReader, emptyCatalog, type Catalog } from '../../storage/bucket/catalog.ts'
import { deletionsOfOrigin, deletionsSinceReuse } from '../../storage/bucket/identity/own-deletions.ts'
import type { Labels } from '../../core/model/labels.ts'
import { nodeClouds } from '../../core/ports/node/clouds/clouds.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { nodeKeys } from '../../core/ports/node/keys.ts'
import { missingFrom } from '../../storage/shards/shared/ledger.ts'
import { readOriginIn } from '../../storage/shards/shared/origin-file.ts'
import { importKey } from '../../storage/shards/worker/block-owners.ts'
import { openBlocks } from '../../storage/tsdb/block/directory.ts'
import { PageCache } from '../../storage/tsdb/block/pages.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import type { Settings } from '../prometheus/settings.ts'

type Dependencies = Readonly<{ disk: Disk; clock: Clock; logger: Logger }>

/** The size of the page cache for reading the restored blocks. */
const cacheBytes = 8 << 20

/**
 * Applies the missed deletions to the restored blocks. Does nothing unless `restore-backup` has made the data
 * directory, and no storage has opened it yet. Throws like `missedDeletions`.
 */
export async function deleteInRestoredBlocks(
  externalLabels: Labels,
  settings: Settings,
  deps: Dependencies,
): Promise<void> {
  const { disk, logger } = deps
  const { dataDirectory } = settings
  const origin = readOriginIn(disk, dataDirectory, logger)
  // These keys identify the blocks that came from the backup
  const restoredBlockKeys = new Set(restoredKeys(disk, dataDirectory, logger))
  if (origin === null || restoredBlockKeys.size === 0) return

  const catalog = await readCatalog(settings, deps)
  // This storage may have reused the external labels of another server, whose deletions must not remove samples here
  const deletionsUnderLabels = deletionsOfOrigin(origin, externalLabels, catalog)
  const applicable = deletionsSinceReuse(deletionsUnderLabels, catalog)
  const missed = missingFrom(origin.deletions, applicable)
  if (missed.length === 0) return

  const { blocks } = openBlocks(disk, new PageCache(cacheBytes), dataDirectory)
  try {
    const restoredBlocks = blocks.filter(({ meta }) => restoredBlockKeys.has(importKey(meta)))
    for (const block of restoredBlocks)
      for (const { matchers, startMs, endMs } of missed) block.delete(matchers, startMs, endMs)
  } finally {
    for (const block of blocks) block.close()
  }
  logger.info({ deletions: missed.length }, 'The deletions since the backup are applied to the restored blocks')
}

/**
 * The deletions in the bucket that the origin may have made and this storage has not applied; none during an outage of
 * the bucket. Throws if the bucket refuses the credentials, like any first start with it.
 *
 * They are only reported to the operator, and not applied, so they may include those of an earlier user of the labels.
 */
export async function missedDeletions(
  origin: StorageOrigin,
  externalLabels: Labels,
  settings: Settings,
  deps: Dependencies,
): Promise<Deletion[]> {
  const catalog = await readCatalog(settings, deps)
  return missingFrom(origin.deletions, deletionsOfOrigin(origin, externalLabels, catalog))
}

/** Gives an empty catalog, with a warning, during an outage of the bucket. */
function readCatalog({ flags }: Settings, deps: Dependencies): Promise<Catalog> {
  const file = flags['objstore.config-file']
  const environment = process.env
  const userAgent = `Promhive/${buildInfo.version}`
  const ports = {
    ...deps,
    environment,
    userAgent,
    http: nodeHttp({ environment, userAgent }),
    keys: nodeKeys(),
    clouds: nodeClouds(),
  }
  const readConfig = (): string => (file === '' ? flags['objstore.config'] : decodeText(deps.disk.read(file)))
  const bucket = new ConfiguredBucket(readConfig, file || '--objstore.config', ports)

  return new CatalogReader(bucket, deps.clock)
    .read()
    .catch((thrown: unknown) => {
      if (isRefusal(thrown)) throw thrown
      deps.logger.warn(
        { err: messageOf(thrown) },
        'The bucket cannot be read: if this node starts on a backup, repeat the deletions that were made since',
      )
      return emptyCatalog
    })
    .finally(() => void bucket.close())
}
