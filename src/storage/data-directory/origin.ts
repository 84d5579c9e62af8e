// A storage's origin is what it inherits when it is made from the blocks of another one, as by restoring a backup: the
// external labels, the id, and the ledger (the list of applied deletions). This file passes the origin on and takes it
// over; src/storage/shards/shared/origin-file.ts has the format.
//
// The origin matters with a bucket. There, one storage holds the claim on a set of external labels, and renews it with
// tokens that it keeps on its disk. A copy must know up to which time it shares the samples and deletions of its
// original (docs/internals/bucket.md#claims).
//
// In the stored identity, `renewedMs` is the last renewal of the claim, and `startedMs` the first start since then;
// both are 0 if there was none. In an origin, `takenMs` is the time up to which the copy shares the samples.
import type { BatchDeletion } from '../../../protocols/bus/batch-parts.ts'
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { silentLogger, type Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'
import type { LogAppender } from '../shards/main/appender.ts'
import { missingFrom, readLedgers, recordOnly, requestsOf } from '../shards/shared/ledger.ts'
import type { SeriesHolders } from '../shards/shared/operations.ts'
import { readOrigin, writeOrigin } from '../shards/shared/origin-file.ts'
import {
  identityOfOrigin,
  noIdentity,
  readIdentityFile,
  writeIdentityFile,
  type StoredIdentity,
} from '../bucket/identity/identity-file.ts'
import { readServers, type UsedBuckets } from '../bucket/catalog-file.ts'
import type { UnknownOrigin } from '../bucket/service/deleting.ts'
import { messageOf } from '../../core/base/errors.ts'

type Files = Readonly<{ disk: Disk; dataDirectory: string }>

const historyDirectory = (dataDirectory: string): string => `${dataDirectory}/promhive/history`

/**
 * The origin for a copy of this storage; null if there is nothing to pass on. To be called before the copy's blocks are
 * written, so that all listed deletions are applied in those blocks.
 */
export function originOf(
  deps: Files & Readonly<{ clock: Pick<Clock, 'nowMs'> }>,
  holders: Pick<SeriesHolders, 'requestAll'>,
): Promise<StorageOrigin | null> {
  return originWithLedger(deps, () => readLedgers(holders))
}

/** Like `originOf`, also for a storage that is not open. */
export async function originWithLedger(
  { disk, dataDirectory, clock }: Files & Readonly<{ clock: Pick<Clock, 'nowMs'> }>,
  readLedger: () => Promise<readonly BatchDeletion[]>,
): Promise<StorageOrigin | null> {
  const previousOrigin = readOrigin(disk, dataDirectory, silentLogger)
  const { labels, id, tokens, renewedMs, startedMs } = readIdentity({ disk, dataDirectory })

  // A storage that has not held its claim since its start may be a copy, which shares only the earlier samples with its
  // original
  const mayBeCopy = startedMs !== 0
  // A restored backup has no tokens, and its `renewedMs` is the time at which the backup was made
  const isRestoredBackup = tokens.length === 0 && renewedMs > 0
  const sharedUntilMs = isRestoredBackup ? renewedMs : startedMs
  const takenMs = mayBeCopy ? sharedUntilMs : Math.ceil(clock.nowMs())

  // Each deletion is passed on once, with the labels of the server that made it (`owner`), if those are known
  const requests = [...(previousOrigin?.deletions ?? []), ...requestsOf(await readLedger())]
  const requestsById = new Map(requests.map((request) => [request.id, request]))
  const buckets = usedBuckets({ disk, dataDirectory })
  const deletions = Array.from(
    requestsById.values(),
    ({ owner = labels, bucket = buckets.beforeUpgrade, ...request }) =>
      owner.length === 0 ? { ...request, bucket } : { ...request, bucket, owner, isInherited: true },
  )

  const hasIdentity = labels.length > 0 || id !== ''
  if (!hasIdentity && deletions.length === 0) return null
  const origin = { labels, id, takenMs, deletions }
  return buckets.last === '' ? origin : { ...origin, bucket: buckets.last }
}

/**
 * The addresses of two buckets: the one that the storage has used `last`, and the last one under a release before 0.8
 * (`beforeUpgrade`). Until a restored storage has listed a bucket, its last one is that of its origin.
 */
export function usedBuckets({ disk, dataDirectory }: Files): UsedBuckets {
  const stored = readServers(disk, `${historyDirectory(dataDirectory)}/servers.json`)?.used
  return stored ?? { last: readOrigin(disk, dataDirectory, silentLogger)?.bucket ?? '', beforeUpgrade: '' }
}

/** The stored identity or, if its file is missing or damaged, the one that the origin gives. */
function readIdentity({ disk, dataDirectory }: Files): StoredIdentity {
  const stored = readIdentityFile(disk, historyDirectory(dataDirectory)).value
  return stored ?? identityOfOrigin(readOrigin(disk, dataDirectory, silentLogger)) ?? noIdentity
}

/**
 * Records the first start since the claim on the external labels was renewed. A copy may run for a long time before it
 * gets the bucket.
 */
export function noteStart({ disk, dataDirectory }: Files, nowMs: number, logger: Logger): void {
  const identity = readIdentity({ disk, dataDirectory })
  const wasRenewed = identity.renewedMs !== 0
  const isStartRecorded = identity.startedMs > 0
  if (!wasRenewed || isStartRecorded) return

  try {
    makeDurableDirectory(disk, historyDirectory(dataDirectory))
    writeIdentityFile(disk, historyDirectory(dataDirectory), { ...identity, startedMs: Math.ceil(nowMs) })
  } catch (thrown) {
    logger.debug({ err: messageOf(thrown) }, 'Cannot record the start for the bucket: the next start tries again')
  }
}

/**
 * Detects samples of unknown origin, as in the directory of a Prometheus, to which the bucket's earlier deletions must
 * not be applied. Null if the origin is known. To be called before the first claim, which gives the storage the id of
 * the server that it replaces. The empty file `unknown-origin` keeps the finding until `settle` is called.
 */
export function unknownOriginOf(
  files: Files,
  { hasSamples, isInHive, isAlone }: Readonly<Record<'hasSamples' | 'isInHive' | 'isAlone', boolean>>,
): UnknownOrigin | null {
  const { disk } = files
  const directory = historyDirectory(files.dataDirectory)
  const path = `${directory}/unknown-origin`

  // `isAlone`: this is a single server, or the only node of its hive
  const { labels, renewedMs } = readIdentity(files)
  const isAloneWithoutClaim = isAlone && renewedMs === 0
  // An empty node cannot tell where the samples of other nodes come from. One with a backup has applied its deletions
  // before it joined.
  const isNodeWithSamples = isInHive && hasSamples
  const isUnknown = labels.length === 0 && (isAloneWithoutClaim || isNodeWithSamples)
  if (isUnknown && !disk.exists(path)) replaceFile(disk, path, new Uint8Array(0))

  const settle = (): void => {
    disk.remove(path)
    disk.syncDirectory(directory)
  }
  return disk.exists(path) ? { isInHive, settle } : null
}

/**
 * Gives an id to a storage that runs without a bucket. Without an id it would later count as an empty disk, which may
 * replace any stopped server in a bucket.
 */
export function noteRunWithoutBucket({ disk, dataDirectory }: Files, id: string, logger: Logger): void {
  const identity = readIdentity({ disk, dataDirectory })
  if (identity.id !== '' || identity.labels.length > 0) return
  try {
    writeOrigin(disk, `${dataDirectory}/promhive`, {
      deletions: [],
      ...readOrigin(disk, dataDirectory, silentLogger),
      labels: [],
      id,
    })
  } catch (thrown) {
    logger.debug({ err: messageOf(thrown) }, 'Cannot give the storage an id: the next start tries again')
  }
}

/**
 * Copies the ledger's deletions to the storage's own origin, so that new shards get them from `inheritDeletions`. If
 * the old shards remain, they skip these repeats.
 */
export async function saveDeletions(
  { disk, dataDirectory }: Files,
  holders: Pick<SeriesHolders, 'requestAll'>,
  logger: Logger,
): Promise<void> {
  const requests = requestsOf(await readLedgers(holders))
  if (requests.length === 0) return

  const origin = readOrigin(disk, dataDirectory, logger) ?? { labels: [], deletions: [] }
  const deletions = [...origin.deletions, ...missingFrom(origin.deletions, requests)]
  writeOrigin(disk, `${dataDirectory}/promhive`, { ...origin, deletions })
}

/** Moves the deletions of the storage's origin to its ledger. */
export async function inheritDeletions(
  { disk, dataDirectory }: Files,
  appender: LogAppender,
  logger: Logger,
): Promise<void> {
  const origin = readOrigin(disk, dataDirectory, logger)
  if (origin === null || origin.deletions.length === 0) return
  try {
    // `recordOnly` makes a deletion that enters the ledger, but deletes no samples
    for (const deletion of origin.deletions) await appender.appendDeletion(recordOnly(deletion))
    // The origin keeps the deletions until the shards have applied these records
    const { pending } = await appender.barrier()
    if (!pending) writeOrigin(disk, `${dataDirectory}/promhive`, { ...origin, deletions: [] })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Cannot record the deletions of the backup: the next start tries again')
  }
}
