// Finds out which samples a backup of a hive would lack: its gaps. A backup has the same samples as queries return, so
// this file runs a test query, and takes the query's warnings.
import type { Backup } from '../../../protocols/http/backup-responses.ts'
import { Gaps } from '../../storage/shards/shared/gaps.ts'
import { operations, type SeriesHolders } from '../../storage/shards/shared/operations.ts'
import { testQuery } from './test-query.ts'

/**
 * Undefined if there are no warnings. To be called before the nodes write their parts of the backup, because a later
 * test would miss a gap that has closed meanwhile. `holders` reads one replica of each shard, and adds what they lack
 * to a `Gaps`.
 */
export async function backupGaps(holders: Pick<SeriesHolders, 'requestAll'>): Promise<Backup['gaps']> {
  const queryAs = async (caller: 'client' | 'rule'): Promise<Gaps> => {
    const gaps = new Gaps({ startMs: testQuery.startMs, isOfRule: caller === 'rule' })
    const noSignal = undefined
    await holders.requestAll(operations.labelNames, testQuery, noSignal, gaps)
    return gaps
  }

  const clientGaps = await queryAs('client')
  if (clientGaps.isEmpty) return undefined

  // Without NATS, clients are warned for as long as a machine is dead, because it might still be writing. No sample is
  // then known to be missing (`isOnlyUnconfirmed`), and such a warning must not fail every backup. So the backup counts
  // as complete if a rule would get no warning: rules disregard a node whose work the others have taken over
  const isComplete = clientGaps.isOnlyUnconfirmed && (await queryAs('rule')).isEmpty
  return { warnings: clientGaps.warnings(), isComplete }
}
