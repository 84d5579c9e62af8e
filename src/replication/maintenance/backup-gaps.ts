// Finds out what a backup of a hive would lack. It has what queries return, so it lacks what they warn of.
import type { Backup } from '../../../protocols/http/backup-responses.ts'
import { Gaps } from '../../storage/shared/gaps.ts'
import { operations, type SeriesHolders } from '../../storage/shared/operations.ts'
import { testQuery } from './test-query.ts'

/** To be called before the nodes write their parts, because a gap may close just after they have done so. */
export async function backupGaps(holders: Pick<SeriesHolders, 'requestAll'>): Promise<Backup['gaps']> {
  const read = async (isOfRule: boolean): Promise<Gaps> => {
    const gaps = new Gaps({ startMs: testQuery.startMs, isOfRule })
    await holders.requestAll(operations.labelNames, testQuery, undefined, gaps)
    return gaps
  }
  const ofClient = await read(false)
  if (ofClient.isEmpty) return undefined

  // Without NATS, clients are warned for as long as a machine is dead, because it might still be writing. That must not
  // fail every backup of the survivor. Like rules, a backup disregards a node whose work the others have taken over
  const isComplete = ofClient.isOnlyUnconfirmed && (await read(true)).isEmpty
  return { warnings: ofClient.warnings(), isComplete }
}
