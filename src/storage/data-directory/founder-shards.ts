// Lets a single server found a hive with another number of shards. As with a backup, all samples are "sealed": they
// become foreign blocks, which belong to no shard, and which the hive imports. Only the heads are written; the other
// blocks are hard links.
//
//   prepareResharding   seals the samples in promhive/resharding/, and removes nothing
//   (the hive)          writes promhive/member.json, which decides the outcome
//   finishResharding    removes the old shards, and hands the sealed blocks to `placeSealed`
//
// After a crash or an error without member.json, the directory is still that of the single server, whose next start
// removes promhive/resharding/. With that file, the next start repeats the last step.
//
// Unlike a node that joins, the founder remains the same storage. So it keeps all files that do not depend on shards,
// such as its claim on its external labels in a bucket, its paused targets, and the record that it has imported the
// head of a Prometheus.
import { largest } from '../../core/base/extremes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { lackingBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import { broughtDirectory, removeOldBlocks, seal } from './sealed-blocks.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { operations } from '../shards/shared/operations.ts'
import { overlappingRuns } from '../tsdb/compact/plan.ts'
import { reshardingDirectory, shardsOf } from './layout.ts'
import { saveDeletions } from './origin.ts'

export type ReshardingDependencies = Readonly<{ disk: Disk; random: Random; logger: Logger; dataDirectory: string }>

/** The entries of promhive/ that refer to the old shards or their log. */
const shardedEntries = ['shards', 'log', 'remote-write', 'ended', 'workers.json', 'layout.json']

const sealedDirectory = (dataDirectory: string): string => `${reshardingDirectory(dataDirectory)}/sealed`

/**
 * Returns false, and logs why, if the hive must keep the server's shards.
 * @param workers of the single server, which must get no more samples.
 */
export async function prepareResharding(workers: StorageWorkers, deps: ReshardingDependencies): Promise<boolean> {
  const why = await reasonToKeepShards(workers, deps)
  if (why !== null) {
    deps.logger.warn({ why }, 'The hive keeps the shards of the single server, despite --cluster.shards')
    return false
  }

  const writeSnapshot = async (directory: string): Promise<void> => {
    await workers.requestAll(operations.snapshotTo, { directory, skipHead: false })
  }
  // The founder keeps its own labels and id, so the blocks carry no origin (the identity of the storage they come from)
  await seal({ ...deps, origin: () => Promise.resolve(null) }, writeSnapshot, sealedDirectory(deps.dataDirectory))
  // The list of applied deletions is in the old shards, so it is saved for the new ones
  await saveDeletions(deps, workers, deps.logger)
  return true
}

/** Why the shards cannot be changed; null if they can. */
async function reasonToKeepShards(
  workers: StorageWorkers,
  { disk, dataDirectory }: ReshardingDependencies,
): Promise<string | null> {
  // The responses have the sizes of each worker's head and blocks
  const responses = await workers.requestAll(operations.maintain, null)
  // Losses are time ranges that may lack samples. Only the old shards know them, so queries would no longer warn
  if (workers.losses.all.length > 0) return 'its storage is damaged'

  // The heads are written as blocks, and then the blocks of each time range are merged
  const headBytes = responses.reduce((sum, response) => sum + response.headBytes, 0)
  const bytesByBlock = new Map(
    responses.flatMap(({ blocks }) => blocks.map(({ meta, sizeBytes }) => [meta, sizeBytes])),
  )
  const metasByStart = [...bytesByBlock.keys()].sort((a, b) => a.minTime - b.minTime)
  const mergeSizes = overlappingRuns(metasByStart)
    .filter((run) => run.length > 1)
    .map((run) => run.reduce((sum, meta) => sum + bytesByBlock.get(meta)!, 0))

  const bytes = headBytes + Math.max(0, largest(mergeSizes))
  const missingBytes = lackingBytes(disk, dataDirectory, { kind: 'addition', bytes })
  return missingBytes > 0 ? `the disk lacks ${Math.ceil(missingBytes / 1e6)} MB to rewrite them` : null
}

/**
 * To be called at each start of a member, before its storage opens. Does nothing unless a resharding was prepared.
 * @param hiveShards the number of shards with which the hive was founded.
 */
export function finishResharding(disk: Disk, dataDirectory: string, hiveShards: number): void {
  const sealed = sealedDirectory(dataDirectory)
  if (!disk.exists(sealed)) return
  // After a failed attempt, an older release may have founded the hive on the old shards, which then have newer samples
  if (shardsOf(disk, dataDirectory) === hiveShards) return

  const promhiveDirectory = `${dataDirectory}/promhive`
  removeOldBlocks(disk, dataDirectory)
  for (const name of shardedEntries) disk.remove(`${promhiveDirectory}/${name}`)
  // Sealed blocks wait in this directory for the hive. If an interrupted join has left some, `seal` has included them
  const waitingDirectory = broughtDirectory(dataDirectory)
  disk.remove(waitingDirectory)
  disk.syncDirectory(promhiveDirectory)

  disk.rename(sealed, waitingDirectory)
  disk.syncDirectory(promhiveDirectory)
  disk.syncDirectory(reshardingDirectory(dataDirectory))
}
