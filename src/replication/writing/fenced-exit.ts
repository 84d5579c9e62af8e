// What a fenced process, one that may no longer act as a member of its hive, does before it exits. It takes no more
// writes, but it may hold acknowledged samples that exist nowhere else. How it saves them depends on why it is fenced:
//
//   superseded   Replicas refuse its records: a newer process of its node has started, or the hive has given up the
//                node (departed-writers.ts). It resends the unacked ones under an alias: a publisher id of no node.
//   displaced    Its hive must join an older one of the same name. It *seals* its replicas and its unacked records: it
//                writes them as blocks (sealed-blocks.ts), which the older hive imports once the node has joined it.
//
// The nodes of a displaced hive need not coordinate their sealing. Each record is either still with its writer, or was
// acked by a replica that had not been fenced yet. Writers and replicas both seal what they have, so no record is left
// out.
//
// A publisher id names the process that wrote a record: its node's number times `publisherEpochs`, plus its epoch,
// which grows with each start.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Random } from '../../core/ports/random.ts'
import { nextToSplit } from '../../../cluster/placement/plan-splits.ts'
import type { SharedLog } from '../../../cluster/ports.ts'
import type { Fence } from '../../../actors/membership/member-machine.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import { supersede } from './departed-writers.ts'
import type { HiveLog } from './hive-log.ts'
import { seal, type SealDependencies } from '../../storage/data-directory/sealed-blocks.ts'
import { retryMs } from '../../../actors/membership/timers.ts'

export type FencedExitDependencies = Readonly<{
  membership: Membership
  appender: LogAppender
  workers: StorageWorkers
  hiveLog: HiveLog
  log: SharedLog
  disk: Disk
  clock: Clock
  random: Random
  logger: Logger
  dataDirectory: string
  /** What the blocks do not say about their storage, such as its external labels in a bucket. */
  origin: SealDependencies['origin']
}>

/**
 * The node number of an alias is random, between this value and twice this value. No real node has such a high number.
 */
const aliasNodes = 2 ** 19

/** Waits until this process is fenced, saves its samples, and resolves when it may exit. */
export async function fencedExit(deps: FencedExitDependencies): Promise<Fence> {
  const { membership, appender } = deps
  // Fence the appender in the change handler, not after the `await`, so that no append succeeds once this process knows
  // that it is fenced.
  const kind = await new Promise<Fence>((resolve) => {
    const check = (): void => {
      if (membership.fence === null) return
      unwatch()
      appender.fence(membership.fence.why)
      resolve(membership.fence.kind)
    }
    const unwatch = membership.onChange(check)
    check()
  })

  await (kind === 'superseded' ? resendRecords(deps) : sealSamples(deps))
  return kind
}

/**
 * For a superseded process: resends its unacked records under an alias, and waits until NATS has accepted all of them.
 */
async function resendRecords({
  membership,
  appender,
  hiveLog,
  log,
  clock,
  random,
}: FencedExitDependencies): Promise<void> {
  const aliasNode = aliasNodes + Math.floor(random.next() * aliasNodes)
  const epoch = appender.publisher % publisherEpochs
  const alias = aliasNode * publisherEpochs + epoch
  await hiveLog.resendAs(alias)

  // If a shard has split, its child needs the resent records too. This process gets no acks, which would reveal a
  // split. So it must read the table again, and may finish only if the table shows no new shard and no pending split.
  const knowsAllShards = async (): Promise<boolean> => {
    const shardsBefore = appender.shards
    try {
      await membership.refresh()
    } catch {
      return false
    }
    return shardsBefore === appender.shards && nextToSplit(membership.table) === null
  }

  for (;;) {
    await appender.drain()
    const isFlushed = await hiveLog.isFlushed()
    if (isFlushed && (await knowsAllShards())) break
    await clock.sleep(retryMs)
  }

  // Nobody will write under the alias again. An empty record with its next epoch makes the replicas free the series
  // that they keep in memory for the alias.
  const aliasWithNextEpoch = alias + 1
  await supersede(aliasWithNextEpoch, { membership, log, clock })
}

/**
 * For a process of a displaced hive: writes its replicas and unacked records as blocks, and retries until that
 * succeeds.
 */
async function sealSamples(deps: FencedExitDependencies): Promise<void> {
  const { membership, appender, workers, hiveLog, clock, logger } = deps
  const writeBlocks = async (directory: string): Promise<void> => {
    const shards = [...membership.table.rows.keys()]
    // Wait until the replicas have replayed the records on their disk, so that the blocks include these records.
    const isReplaying = (shard: number): boolean => workers.holds(shard) && workers.positionOf(shard) === null
    while (shards.some(isReplaying)) await clock.sleep(retryMs)

    for (const shard of shards) {
      const records = await hiveLog.writer(shard).unapplied()
      await workers.requestOwner(shard, operations.sealRecords, { shard, records, directory })
    }

    const skipHead = false
    await workers.snapshotTo(directory, skipHead)
  }

  await appender.drain()
  let lastLoggedError: string | null = null
  for (;;) {
    try {
      return await seal(deps, writeBlocks)
    } catch (thrown) {
      if (messageOf(thrown) !== lastLoggedError)
        logger.error({ err: messageOf(thrown) }, 'Cannot write the samples of this node as blocks: retrying')
      lastLoggedError = messageOf(thrown)
      await clock.sleep(retryMs)
    }
  }
}
