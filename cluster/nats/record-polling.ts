// Reads a stream without a consumer, by asking its leader for one record at a time. That is slower, but does not wait
// for the leader of JetStream's metadata, which syncs each new consumer to a disk that may be slow.
import type { StoredMsg } from '@nats-io/jetstream'
import { messageOf } from '../../src/base/errors.ts'
import type { NatsLink } from './link.ts'

/** `storedAt` is the time at which NATS stored the record, in nanoseconds. */
export type StoredRecord = Readonly<{ offset: number; storedAt: string; data: Uint8Array }>

export type PollingOptions = Readonly<{
  link: NatsLink
  stream: string
  from: number
  /** Polling ends once this returns false. */
  isNeeded: () => boolean
  handler: (record: StoredRecord) => void
  /** Resolves when the reader has room for more. */
  room: (() => Promise<void>) | undefined
}>

/** The pause at the end of the stream, and before the first request: a healthy cluster creates a consumer sooner. */
const pauseMs = 250

/** After a failed request, the last record is delivered again, so that the handler can tell if NATS has lost it. */
export async function pollRecords({ link, stream, from, isNeeded, handler, room }: PollingOptions): Promise<void> {
  const { clock, logger } = link.options
  let next = from
  let last = from

  await clock.sleep(pauseMs)
  while (isNeeded()) {
    await room?.()
    let message: StoredMsg | null = null
    const release = await link.catchingUp.take()
    try {
      if (isNeeded()) message = await link.manager.streams.getMessage(stream, { seq: next })
    } catch (thrown) {
      logger.debug({ stream, why: messageOf(thrown) }, 'Cannot poll a stream')
      next = last
    } finally {
      release()
    }
    if (!isNeeded()) return

    if (message === null) await clock.sleep(pauseMs)
    else {
      last = next++
      handler({ offset: message.seq, storedAt: nanosecondsOf(message.timestamp), data: message.data })
    }
  }
}

/** Converts an RFC 3339 time, whose fraction lacks its trailing zeros. */
function nanosecondsOf(time: string): string {
  const fraction = /\.(\d+)/.exec(time)?.[1] ?? ''
  return `${Math.floor(Date.parse(time) / 1000)}${fraction.padEnd(9, '0')}`
}
