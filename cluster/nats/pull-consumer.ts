// Pulls batches of records from one JetStream consumer, for a feed (feed.ts), which reads one shard's log in order. It
// keeps one pull request open, so that new records arrive immediately, and tells the feed when the consumer must be
// replaced.
//
// NATS sends heartbeats on the open request, unless the log is idle. Writers announce the end of such a pause
// (resumed-logs.ts), so a feed whose consumer has died meanwhile notices that it lacks a record.
import { createInbox, type Msg, type Subscription } from '@nats-io/transport-node'
import { untilMark, type Timer } from '../../src/core/ports/clock.ts'
import type { NatsLink } from './link.ts'
import type { StoredRecord } from './record-polling.ts'
import { recordMessageBytesMax } from './record.ts'
import { consumerHeartbeatMs, consumerSilenceMsMax, idleConsumerSilenceMsMax, idleMs, pullExpiryMs } from './timers.ts'

type PullConsumerOptions = Readonly<{
  link: NatsLink
  stream: string
  /** The prefix of the subjects on which this node receives responses. */
  inbox: string
  /** The name that NATS has given the consumer. */
  name: string
  /** The number of records that were waiting when the consumer was created. */
  backlog: number
  /** The first offset to pass on. The feed has read earlier records by polling, while it waited for this consumer. */
  from: number
  /** Resolves when the reader has room for more. */
  room: (() => Promise<void>) | undefined
  /** The record that the feed needs next. */
  nextOffset: () => number
  /** The newest record that is known to be stored. */
  storedOffset: () => number
  /** How late a stored record may be before the consumer counts as stalled. */
  missingMsAllowed: () => number
  onRecord: (record: StoredRecord) => void
  /** NATS has deleted the consumer, or is moving it to another server. */
  onGone: () => void
  /** The consumer is unresponsive, or withholds a stored record. */
  onStall: () => void
}>

export const nsPerMs = 1e6
const stallCheckEveryMs = 1000
const batchRecords = 256
/** A batch's byte limit is the size of the largest message plus this margin. */
const batchSpareBytes = 64 * 1024
/** A backlog of more than this share of a batch counts as large. */
const largeBacklogShare = 1 / 4
/** The pause before a consumer that NATS has deleted or moved is replaced. */
const consumerMoveMs = 200

/** The codes of JetStream's status messages about a pull request. */
const statusCodes = { heartbeat: 100, expired: 408, ended: 409 } as const

export class PullConsumer {
  readonly #options: PullConsumerOptions
  readonly #subscription: Subscription
  /** The number of records that the open pull request may still deliver; 0 if none is open. */
  #recordsLeftInBatch = 0
  /** Records that the stream has beyond those delivered. */
  #backlog: number
  /** Whether the consumer has reached `from`. From then on, the feed gets every record and checks the order. */
  #hasReachedFrom = false
  /** When the last message of any kind arrived, or the last pull request was sent. */
  #lastActivityMs: number
  #lastRecordMs: number
  /** Whether the open pull request gets no heartbeats. */
  #isIdle = false
  /** The highest offset that a writer has reported through `noteAppend`. */
  #announcedOffset = 0
  /** For how long the next record has been known to be stored, without being delivered. */
  #missingMs = 0
  /** Releases the permit to fetch a backlog (`link.backlogPermits`), if this consumer holds one. */
  #releasePermit = (): void => {}
  /** The next check for a stall, or the delayed call of `onGone`. */
  #timer: Timer | null = null
  #isClosed = false

  constructor(options: PullConsumerOptions) {
    const { link, inbox, backlog } = options
    this.#options = options
    this.#subscription = link.connection!.subscribe(createInbox(inbox), {
      callback: (error, message) => this.#onMessage(error, message),
    })
    this.#backlog = backlog

    const nowMs = link.options.clock.monotonicMs()
    this.#lastActivityMs = nowMs
    this.#lastRecordMs = nowMs
  }

  start(): void {
    this.#watchForStall()
    void this.#pull()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#subscription.unsubscribe()
    this.#releasePermit()
  }

  /** Notes a writer's announcement that the record at this offset is stored. */
  noteAppend(offset: number): void {
    this.#announcedOffset = Math.max(this.#announcedOffset, offset)
  }

  /** Checks every second whether the consumer is unresponsive or withholds a stored record. */
  #watchForStall(): void {
    const { clock } = this.#options.link.options
    // The timers of all feeds are aligned, so that they wake the process only once.
    const delayMs = untilMark(clock, stallCheckEveryMs)
    const dueMs = clock.monotonicMs() + delayMs
    const awaitedOffset = this.#options.nextOffset()

    this.#timer = clock.after(delayMs, () => {
      const isStalled = this.#checkForStall(dueMs, awaitedOffset)
      if (isStalled) this.#options.onStall()
      else this.#watchForStall()
    })
  }

  /** @param awaitedOffset the record that the feed needed when this check was scheduled for `dueMs`. */
  #checkForStall(dueMs: number, awaitedOffset: number): boolean {
    const nowMs = this.#options.link.options.clock.monotonicMs()
    // If the timer is late, the thread was busy and messages may be waiting unread, so the delay is not the server's
    // fault.
    const isTimerLate = nowMs - dueMs > stallCheckEveryMs
    if (isTimerLate) this.#lastActivityMs = nowMs

    // Without an open pull request, no message is expected
    const hasOpenRequest = this.#recordsLeftInBatch > 0

    // A NATS server that lags behind its peers sends heartbeats but no records. A new consumer may be placed on
    // another server.
    const isStored = Math.max(this.#options.storedOffset(), this.#announcedOffset) >= awaitedOffset
    const isMissing = hasOpenRequest && isStored && this.#options.nextOffset() === awaitedOffset
    if (!isMissing) this.#missingMs = 0
    else if (!isTimerLate) this.#missingMs += stallCheckEveryMs

    const silenceMsMax = this.#isIdle ? idleConsumerSilenceMsMax : consumerSilenceMsMax
    const isResponsive = nowMs - this.#lastActivityMs < silenceMsMax
    const isHealthy = isResponsive && this.#missingMs < this.#options.missingMsAllowed()
    return hasOpenRequest && !isHealthy
  }

  /** Sends the next pull request, once the reader has room. */
  async #pull(): Promise<void> {
    const { link, room, stream } = this.#options
    this.#releasePermit()
    this.#recordsLeftInBatch = 0
    if (room !== undefined) await room()

    this.#isIdle = this.#backlog === 0 && link.options.clock.monotonicMs() - this.#lastRecordMs > idleMs
    // The first record ends an idle request, so that the next one has heartbeats again.
    const batch = this.#isIdle ? 1 : Math.min(batchRecords, link.batchRecordsMax)
    // Only a few feeds may fetch a backlog at once, because NATS disconnects a client with too many unread messages
    if (this.#backlog > batch * largeBacklogShare) {
      const release = await link.backlogPermits.take()
      if (this.#isClosed) return release()
      this.#releasePermit = release
    }
    if (this.#isClosed || !link.connected) return

    this.#recordsLeftInBatch = batch
    this.#lastActivityMs = link.options.clock.monotonicMs()
    const request = {
      batch,
      max_bytes: Math.min(recordMessageBytesMax, link.payloadBytesMax) + batchSpareBytes,
      expires: pullExpiryMs * nsPerMs,
      ...(!this.#isIdle && { idle_heartbeat: consumerHeartbeatMs * nsPerMs }),
    }
    const pullSubject = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${this.#options.name}`
    link.connection!.publish(pullSubject, JSON.stringify(request), { reply: this.#subscription.getSubject() })
  }

  #onMessage(error: Error | null, message: Msg): void {
    if (this.#isClosed) return
    const { link, stream } = this.#options
    this.#lastActivityMs = link.options.clock.monotonicMs()

    if (error !== null) return link.options.logger.error({ stream, why: error.message }, 'Cannot read a stream')

    const { headers } = message
    const isStatus = headers !== undefined && headers.code > 0
    if (isStatus) this.#onStatus(headers.code, headers.description)
    else this.#onRecord(message)
  }

  /** Handles a JetStream status message about the open pull request. */
  #onStatus(code: number, description: string): void {
    if (code === statusCodes.heartbeat) return

    // The last record of the batch has already caused the next request. A second one would take another permit and leak
    // the first.
    if (code === statusCodes.ended && /batch completed/i.test(description)) return

    const { link } = this.#options
    // The server names its limit for a batch when a request exceeds it
    const [, namedLimit] = /MaxRequestBatch of (\d+)/.exec(description) ?? []
    if (namedLimit !== undefined && Number(namedLimit) < link.batchRecordsMax) {
      link.batchRecordsMax = Math.max(1, Number(namedLimit))
      return void this.#pull()
    }

    const isAtByteLimit = code === statusCodes.ended && /max ?bytes/i.test(description)
    if (code === statusCodes.expired || isAtByteLimit) return void this.#pull()

    // Any other status means that the consumer was deleted or is moving to another server.
    const { clock } = link.options
    this.#recordsLeftInBatch = 0
    this.#timer?.cancel()
    this.#timer = clock.after(consumerMoveMs, () => this.#options.onGone())
  }

  #onRecord(message: Msg): void {
    const { offset, storedAt, pending } = parseReplySubject(message.reply ?? '')
    this.#recordsLeftInBatch--
    this.#lastRecordMs = this.#lastActivityMs
    this.#backlog = pending
    // This feed has caught up. The rest of its batch may take long, and must not block other feeds that are behind.
    if (pending === 0) this.#releasePermit()

    const wasPolled = !this.#hasReachedFrom && offset < this.#options.from
    if (wasPolled) {
      // The consumer is making progress, so it must not be replaced as stalled
      this.#missingMs = 0
    } else {
      this.#hasReachedFrom = true
      this.#options.onRecord({ offset, storedAt, data: message.data })
    }
    if (this.#recordsLeftInBatch === 0 && !this.#isClosed) void this.#pull()
  }
}

// The two forms of a reply subject (see below), and the indexes of the words that are read from each
const wordsWithoutDomain = 9
const indexesWithoutDomain = { offset: 5, storedAt: 7, pending: 8 }
const indexesWithDomain = { offset: 7, storedAt: 9, pending: 10 }

/**
 * The reply subject of a message contains its position in the stream:
 *   $JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<offset>.<delivered>
 *     .<stored at ns>.<pending>[.<random>]
 */
function parseReplySubject(reply: string): { offset: number; storedAt: string; pending: number } {
  const words = reply.split('.')
  const layout = words.length === wordsWithoutDomain ? indexesWithoutDomain : indexesWithDomain
  return {
    offset: Number(words[layout.offset]),
    storedAt: words[layout.storedAt] ?? '',
    pending: Number(words[layout.pending]),
  }
}
