// Waits until deletions have been applied. A deletion can be durable without being applied: it may wait on this node's
// disk while NATS is down, or its shards may not have acknowledged it in time. Queries may then still return its
// samples, without a warning, so it must not be reported as done. Empty records are sent to learn when it has been
// applied, because repeating the deletion would also delete samples written since.
import type { LogAppender } from './appender.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Clock } from '../../../core/ports/clock.ts'

const waitMsMax = 60_000
const pollMs = 500

/** Waits until all shards have applied this node's deletions. Throws UNAVAILABLE if that takes too long. */
export async function awaitDeletions(appender: Pick<LogAppender, 'barrier'>, clock: Clock): Promise<void> {
  const deadlineMs = clock.monotonicMs() + waitMsMax
  // `barrier` sends each shard an empty record. Unless its result is `pending`, all earlier records have been applied
  while ((await appender.barrier()).pending) {
    if (clock.monotonicMs() >= deadlineMs)
      throw new PromhiveError(
        'UNAVAILABLE',
        'the deletion is stored, but queries may return its samples until all shards have applied it',
      )
    await clock.sleep(pollMs)
  }
}
