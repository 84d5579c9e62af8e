// Remembers the recipients that a mail server has refused for now (4xx) while it accepted others, so that a retry goes
// only to them. This state is in memory: after a reload or restart, and on another peer, the other recipients get the
// mail once more.
import { sha256Hex } from '../../../core/base/digests.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import type { Notification } from '../notification.ts'

/**
 * How long deferred recipients are retried. Greylisting ends within minutes, but a full mailbox may last, and resolved
 * alerts cannot leave their group until the retries have ended.
 */
const retryMsMax = hourMs
/** An entry is dropped after this long without an attempt. Retries come sooner, so its mail is no longer due. */
const idleMsMax = 900_000

type Entry = Readonly<{
  /** Identifies the mail that the other recipients have. */
  mailId: string
  deferred: readonly string[]
  /** When the group's mail was first deferred. All three times are on the monotonic clock. */
  sinceMs: number
  /** When the other recipients got this mail. */
  deliveredMs: number
  /** When the last attempt began. */
  attemptMs: number
}>

export type MailAttempt = Readonly<{
  /** The recipients that still lack the mail; null if nobody has it. */
  remaining: readonly string[] | null
  /** Records the recipients that the server has deferred in this attempt, and returns whether to retry them. */
  defer: (recipients: readonly string[]) => boolean
}>

export class DeferredRecipients {
  /** By group key, in the order of their last attempts. */
  readonly #entries = new Map<string, Entry>()

  /**
   * To be called before each attempt to send a mail. Also drops the entries that have been idle for too long.
   * @param to all recipients
   * @param nowMs on the monotonic clock
   */
  begin({ groupKey, alerts, repeatIntervalMs }: Notification, to: string, nowMs: number): MailAttempt {
    for (const [key, { attemptMs }] of this.#entries) {
      if (nowMs - attemptMs < idleMsMax) break
      this.#entries.delete(key)
    }
    const before = this.#entries.get(groupKey)
    if (before !== undefined) this.#store(groupKey, { ...before, attemptMs: nowMs })

    const alertStates = alerts.map(({ fingerprint, status, startsAt }) => [fingerprint, status, startsAt.ms])
    const mailId = sha256Hex(JSON.stringify([to, alertStates]))
    const isFiring = alerts.some(({ status }) => status === 'firing')
    const isRepeatDue = isFiring && before !== undefined && nowMs - before.deliveredMs >= repeatIntervalMs
    // A changed group, or a repeat that has become due, is a new mail for everybody
    const isRetry = before?.mailId === mailId && !isRepeatDue

    const sinceMs = before?.sinceMs ?? nowMs
    const deliveredMs = isRetry ? before.deliveredMs : nowMs
    return {
      remaining: isRetry ? before.deferred : null,
      defer: (deferred) => {
        const isRetried = deferred.length > 0 && nowMs - sinceMs < retryMsMax
        if (isRetried) this.#store(groupKey, { mailId, deferred, sinceMs, deliveredMs, attemptMs: nowMs })
        else this.#entries.delete(groupKey)
        return isRetried
      },
    }
  }

  /** Also moves the entry to the end of the map. */
  #store(groupKey: string, entry: Entry): void {
    this.#entries.delete(groupKey)
    this.#entries.set(groupKey, entry)
  }
}
