import type { FailureReason } from '../notification.ts'

type Details = Pick<SendFailure, 'retry'> &
  Partial<Pick<SendFailure, 'reason' | 'unsure' | 'waitMs' | 'isContent' | 'isRedirected' | 'fields'>>

/** A failed attempt to notify. The message holds no secret. */
export class SendFailure extends Error {
  /** Whether another attempt before the group's next flush may succeed. */
  readonly retry: boolean
  readonly reason: FailureReason
  /** The response was lost, so the notification may have arrived. */
  readonly unsure: boolean
  /** How long the service asks to wait; 0: it does not say. */
  readonly waitMs: number
  /** The service has refused the content, not the sender or destination. A plain-text message may be accepted. */
  readonly isContent: boolean
  /** A redirect has dropped the message. */
  readonly isRedirected: boolean
  /** The fields of the message that the service has named in its refusal. */
  readonly fields: readonly string[]

  constructor(message: string, details: Details) {
    super(message)
    this.retry = details.retry
    this.reason = details.reason ?? 'other'
    this.unsure = details.unsure ?? false
    this.waitMs = details.waitMs ?? 0
    this.isContent = details.isContent ?? false
    this.isRedirected = details.isRedirected ?? false
    this.fields = details.fields ?? []
  }
}
