// Gives up an attempt to notify after a time limit, and says so in its error.
import { Cancel, type Cancellation } from '../../../core/base/cancel.ts'
import { printDuration } from '../../../core/model/duration.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Notification, Receiver, SendResult } from '../notification.ts'

/** How the adapters describe any request that their caller has aborted. */
const canceledText = 'context canceled'

/** Makes one attempt, which is aborted after `timeoutMs`, or by `signal`. */
export async function sendWithin(
  receiver: Receiver,
  notification: Notification,
  timeoutMs: number,
  clock: Clock,
  signal?: Cancellation,
): Promise<SendResult> {
  const cancellation = new Cancel()
  const abort = (): void => cancellation.cancel()
  const timer = clock.after(timeoutMs, abort)
  signal?.addEventListener('abort', abort)
  try {
    const result = await receiver.send(notification, cancellation)
    const hasTimedOut = cancellation.aborted && signal?.aborted !== true
    if (result.kind === 'sent' || !hasTimedOut) return result

    const limit = printDuration(Math.ceil(timeoutMs / 1000) * 1000)
    return { ...result, message: result.message.replace(canceledText, `no response within ${limit}`) }
  } finally {
    timer.cancel()
    signal?.removeEventListener('abort', abort)
  }
}
