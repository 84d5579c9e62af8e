// A running hive takes the blocks of a joining node for new samples, to which its earlier deletions do not apply. If these blocks are a
// backup of the hive's own past, the node therefore applies the deletions since that backup before it joins.
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { messageOf } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { decodeText } from '../../base/text-file.ts'
import { ConfiguredBucket } from '../../history/buckets/configured.ts'
import { isRefusal } from '../../history/buckets/bucket.ts'
import { CatalogReader, emptyCatalog } from '../../history/catalog.ts'
import { deletionsOfOrigin } from '../../history/identity/own-deletions.ts'
import type { Labels } from '../../model/labels.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import { nodeHttp } from '../../ports/node/http/http.ts'
import { nodeKeys } from '../../ports/node/keys.ts'
import type { LogAppender } from '../../storage/main/appender.ts'
import { missingFrom } from '../../storage/shared/ledger.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import type { Settings } from '../prometheus/settings.ts'

export type JoiningStorage = Readonly<{ origin: StorageOrigin; appender: LogAppender; externalLabels: Labels }>

/** Throws if the bucket refuses the credentials, like any first start with it. During an outage, the samples are kept. */
export async function repeatMissedDeletions(
  { origin, appender, externalLabels }: JoiningStorage,
  { flags }: Settings,
  deps: Readonly<{ disk: Disk; clock: Clock; logger: Logger }>,
): Promise<void> {
  const file = flags['objstore.config-file']
  const [environment, userAgent] = [process.env, `Promhive/${buildInfo.version}`]
  const ports = { ...deps, environment, userAgent, http: nodeHttp({ environment, userAgent }), keys: nodeKeys() }
  const readConfig = (): string => (file === '' ? flags['objstore.config'] : decodeText(deps.disk.read(file)))
  const bucket = new ConfiguredBucket(readConfig, file || '--objstore.config', ports)
  const catalog = await new CatalogReader(bucket, deps.clock)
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
  const missed = missingFrom(origin.deletions, deletionsOfOrigin(origin, externalLabels, catalog))
  for (const { matchers, ...request } of missed)
    await appender.appendDeletion({ matchers, startMs: request.startMs, endMs: request.endMs, request, isRepeat: true })
  if (missed.length > 0) deps.logger.info({ deletions: missed.length }, 'The deletions in the bucket are applied to the storage')
}
