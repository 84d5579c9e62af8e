// Tells how far back a single server has written since its restore, so that a repeated deletion can spare these samples.
import { smallest } from '../../base/extremes.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { operations } from '../../storage/shared/operations.ts'

/**
 * To be called before the first write. The returned function gives a time that no new sample precedes; ∞ if there is none.
 * @param isBackup a backup has only blocks, so its whole log is new. In a copy of a disk, only the records of this run are known to be.
 */
export async function watchNewSamples(workers: StorageWorkers, isBackup: boolean): Promise<() => Promise<number>> {
  const shards = (await workers.requestAll(operations.status, null)).flatMap(({ applied }) => applied)
  return async () => {
    const spans = shards.map(({ shard, applied }) =>
      workers.requestOwner(shard, operations.since, { shard, offset: isBackup ? 0 : applied }),
    )
    return smallest((await Promise.all(spans)).map(({ fromMs }) => fromMs))
  }
}
