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

/** Removes the records before the offset `before`. Never rejects. */
export async function trimLog(
  log: Promise<Pick<Log, 'trim'>>,
  shard: number,
  before: number,
  { clock, logger, onTrimmed }: TrimDependencies,
): Promise<void> {
  const started = clock.monotonicMs()
  let failed = false
  try {
    await (await log).trim(shard, before)
  } catch (thrown) {
    failed = true
    logger.error({ shard, err: messageOf(thrown) }, 'cannot trim the log: it is tried again after the next snapshot')
  }
  onTrimmed(clock.monotonicMs() - started, failed)
}
