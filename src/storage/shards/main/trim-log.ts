// Removes the records that a shard's snapshots cover from its log.
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Log } from '../../../../cluster/ports.ts'

type TrimDependencies = Readonly<{
  clock: Clock
  logger: Logger
  onTrimmed: (durationMs: number, failed: boolean) => void
}>

/** Removes the records before `beforeOffset`. Never rejects. */
export async function trimLog(
  openingLog: Promise<Pick<Log, 'trim'>>,
  shard: number,
  beforeOffset: number,
  { clock, logger, onTrimmed }: TrimDependencies,
): Promise<void> {
  const startedMs = clock.monotonicMs()
  let hasFailed = false
  try {
    const log = await openingLog
    await log.trim(shard, beforeOffset)
  } catch (thrown) {
    hasFailed = true
    logger.error({ shard, err: messageOf(thrown) }, 'cannot trim the log: it is tried again after the next snapshot')
  }
  onTrimmed(clock.monotonicMs() - startedMs, hasFailed)
}
