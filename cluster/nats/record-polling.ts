// Reads a stream without a consumer, by asking its leader for one record at a time. That is slower, but does not wait
// for the leader of JetStream's metadata, which syncs each new consumer to a disk that may be slow.
// A feed (feed.ts), the reader of one stream, polls only while it waits for NATS to create its consumer.
import { messageOf } from '../../src/core/base/errors.ts'
import type { NatsLink } from './link.ts'
import { slowServerMs } from './timers.ts'

/** `storedAt` is the time at which NATS stored the record, in nanoseconds. */
export type StoredRecord = Readonly<{ offset: number; storedAt: string; data: Uint8Array }>

export type PollingOptions = Readonly<{
  link: NatsLink
  stream: string
  /** The offset of the next record to deliver, and whether the handler has received the record before it. */
  position: () => Readonly<{ next: number; hasDelivered: boolean }>
  /** Polling ends once this returns false. */
  isNeeded: () => boolean
  /** Before each new record, the handler gets the previous one again, to check that NATS has not replaced it. */
  handler: (record: StoredRecord) => void
  /** Resolves when the reader has room for more. */
  room: (() => Promise<void>) | undefined
}>

/** The pause at the end of the stream, and before the first request: a healthy cluster creates a consumer sooner. */
const pauseMs = 250
/** A longer round trip suggests that a congested connection delays the consumer. Polling would make that worse. */
const congestedRoundTripMs = 250
/** On a congested connection, polling pauses for this many round trips. */
const congestedPauseFactor = 8
const nanosecondDigits = 9

export async function pollRecords(options: PollingOptions): Promise<void> {
  const { link, stream, isNeeded, room } = options
  const { clock, logger } = link.options

  await clock.sleep(pauseMs)
  while (isNeeded()) {
    await room?.()
    try {
      // `link.pollPermits` is a semaphore that all feeds share
      const hasFoundRecord = await link.pollPermits.run(() => pollOnce(options))
      if (hasFoundRecord) continue
    } catch (thrown) {
      logger.debug({ stream, why: messageOf(thrown) }, 'Cannot poll a stream')
    }
    await clock.sleep(pauseMs)
  }
}

/** Resolves to whether there was a new record. */
async function pollOnce({ link, stream, position, isNeeded, handler }: PollingOptions): Promise<boolean> {
  if (!isNeeded()) return false
  const roundTripMs = await link.connection!.rtt()
  if (roundTripMs > congestedRoundTripMs) {
    // The semaphore is held meanwhile, so that other feeds pause too
    await link.options.clock.sleep(Math.min(congestedPauseFactor * roundTripMs, slowServerMs))
    return false
  }

  const read = async (offset: number): Promise<StoredRecord | null> => {
    if (!isNeeded()) return null
    const message = await link.manager.streams.getMessage(stream, { seq: offset })
    return message && { offset, storedAt: toUnixNanoseconds(message.timestamp), data: message.data }
  }

  const { next, hasDelivered } = position()
  const record = await read(next)
  if (record === null) return false

  // Between any two requests, NATS may lose records and reuse their offsets. The previous record reveals that only if
  // it is read after the new one. If the previous record has been trimmed, there is nothing to compare
  const previous = hasDelivered ? await read(next - 1) : null
  if (previous !== null && isNeeded()) handler(previous)
  if (isNeeded()) handler(record)
  return true
}

/** Converts an RFC 3339 time, whose fraction lacks its trailing zeros. */
function toUnixNanoseconds(time: string): string {
  const seconds = Math.floor(Date.parse(time) / 1000)
  const [, fraction = ''] = /\.(\d+)/.exec(time) ?? []
  return `${seconds}${fraction.padEnd(nanosecondDigits, '0')}`
}
