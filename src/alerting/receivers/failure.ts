import type { FailureReason } from '../notification.ts'

/** A failed attempt to notify. The message holds no secret. */
export class SendFailure extends Error {
  /** Whether another attempt before the group's next flush may succeed. */
  readonly retry: boolean
  readonly reason: FailureReason
  /** The response was lost, so the notification may have arrived. */
  readonly unsure: boolean
  /** How long the service asks to wait; 0: it does not say. */
  readonly waitMs: number
  constructor(message: string, retry: boolean, reason: FailureReason = 'other', { unsure = false, waitMs = 0 } = {}) {
    super(message)
    this.retry = retry
    this.reason = reason
    this.unsure = unsure
    this.waitMs = waitMs
  }
}
