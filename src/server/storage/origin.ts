// Passes a storage's external labels, id and ledger on to the one that is made from its blocks (src/storage/shared/origin-file.ts).
import type { StorageOrigin } from '../../../protocols/bus/peer-message.ts'
import { silentLogger, type Logger } from '../../base/logger.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import type { LogAppender } from '../../storage/main/appender.ts'
import { readLedgers, recordOnly, requestsOf } from '../../storage/shared/ledger.ts'
import type { SeriesHolders } from '../../storage/shared/operations.ts'
import { readOrigin, writeOrigin } from '../../storage/shared/origin-file.ts'
import { identityOfOrigin, noIdentity, readIdentityFile } from '../../history/identity/identity-file.ts'
import { messageOf } from '../../base/errors.ts'

type Files = Readonly<{ disk: Disk; dataDirectory: string }>

/** To be called before the blocks are written, so that these have all its deletions. Null if there is nothing to pass on. */
export async function originOf(
  { disk, dataDirectory, clock }: Files & Readonly<{ clock: Pick<Clock, 'nowMs'> }>,
  holders: Pick<SeriesHolders, 'requestAll'>,
): Promise<StorageOrigin | null> {
  const earlier = readOrigin(disk, dataDirectory, silentLogger)
  const stored = readIdentityFile(disk, `${dataDirectory}/promhive/history`)
  const { labels, id, tokens, renewedMs } = (typeof stored === 'string' ? null : stored) ?? identityOfOrigin(earlier) ?? noIdentity
  // A restored backup that has not held a claim yet shares only the earlier samples with the storage of that id
  const takenMs = tokens.length === 0 && renewedMs > 0 ? renewedMs : Math.ceil(clock.nowMs())
  const requests = new Map([...(earlier?.deletions ?? []), ...requestsOf(await readLedgers(holders))].map((one) => [one.id, one]))
  const deletions = Array.from(requests.values(), ({ owner = labels, ...request }) =>
    owner.length === 0 ? request : { ...request, owner, isInherited: true },
  )
  return labels.length + deletions.length === 0 ? null : { labels, id, takenMs, deletions }
}

/** Moves the deletions of the storage's origin to its ledger. */
export async function inheritDeletions({ disk, dataDirectory }: Files, appender: LogAppender, logger: Logger): Promise<void> {
  const origin = readOrigin(disk, dataDirectory, logger)
  if (origin === null || origin.deletions.length === 0) return
  try {
    for (const deletion of origin.deletions) await appender.appendDeletion(recordOnly(deletion))
    if (!(await appender.barrier()).pending) writeOrigin(disk, `${dataDirectory}/promhive`, { ...origin, deletions: [] })
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Cannot record the deletions of the backup: the next start tries again')
  }
}
