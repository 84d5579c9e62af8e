// Delivers the records of one shard's stream in order, from a given offset until cancelled. It pulls batches
// from a temporary JetStream consumer, and keeps one pull request open so that new records arrive
// immediately. After a gap in the offsets, a timeout or a reconnection, it continues with a new consumer.
//
//   read the stream's offsets ──▶ create a consumer ──▶ request a batch ◀──▶ records …
//      └─ the next record no longer exists ──▶ failed
//
// NATS sends heartbeats on the open request, unless the log is idle. Writers announce the end of such a pause
// (resumed-logs.ts), so a feed whose consumer has died meanwhile notices that it lacks a record.
//
// While a new consumer is late, the feed polls the stream (record-polling.ts). Polling and new consumers read the
// last delivered record again. If that offset now holds another record, NATS has lost data.
import { AckPolicy, DeliverPolicy, type ConsumerInfo } from '@nats-io/jetstream'
import { createInbox, type Msg, type Subscription } from '@nats-io/transport-node'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import { untilMark, type Timer } from '../../src/ports/clock.ts'
import type { LogReadFailure, LogRecord } from '../ports.ts'
import { isNoResponse, type NatsLink } from './link.ts'
import { withAdvice } from './rejections.ts'
import { decodeRecord, recordMessageBytesMax } from './record.ts'
import { pollRecords, type StoredRecord } from './record-polling.ts'
import { errorCodeOf, streamNotFound } from './streams.ts'
import { nextWaitMs } from '../../src/base/back-off.ts'
import {
  consumerExpiryMs,
  consumerHeartbeatMs,
  consumerSilenceMsMax,
  idleConsumerSilenceMsMax,
  idleMs,
  pullExpiryMs,
} from './timers.ts'

export type FeedOptions = Readonly<{
  link: NatsLink
  stream: string
  from: number
  /** The prefix of the subjects on which this node receives responses. */
  inbox: string
  /**
   * Returns the stream's current first and last offset; `end` is -1 if the stream is lost. Throws if NATS does not
   * respond.
   */
  fetchEnds: () => Promise<{ first: number; end: number }>
  /** Offset of the newest record that is known to be stored. */
  end: () => number
  handler: (record: LogRecord) => void
  failed: (why: LogReadFailure) => void
  /** Resolves when the reader has room for more. Default: immediately. */
  room?: () => Promise<void>
}>

const nsPerMs = 1e6
/**
 * A stored record that is this late suggests a failed server, so the consumer is replaced. The time doubles with each
 * attempt.
 */
const missingMsMin = 1500
const missingMsMax = 20_000
const stallCheckEveryMs = 1000
const batchRecords = 256
/** A batch's byte limit is the size of the largest message plus this margin. */
const batchSpareBytes = 64 << 10
const retryMs = [50, 100, 200, 400, 800, 1600] as const
/** The pause before a consumer that NATS has deleted or moved is replaced. */
const consumerMoveMs = 200

/** The codes of JetStream's status messages about a pull request. */
const statusCodes = { heartbeat: 100, expired: 408, ended: 409 } as const

/** The state of one JetStream consumer. */
type Consumer = {
  subscription: Subscription
  name: string
  /** The number of records that the open pull request may still deliver. */
  batchLeft: number
  /** Records that the stream has beyond those delivered. */
  backlog: number
  /** Records before this offset are skipped, because polling has delivered them. Reset to 0 after that. */
  skipsBefore: number
  /** When the last message of any kind arrived, or the last pull request was sent. */
  heardMs: number
  /** When the last record came. */
  lastRecordMs: number
  /** Whether the open pull request gets no heartbeats. */
  isIdle: boolean
  /** The highest offset that a writer has reported through `noteAppend`. */
  announcedOffset: number
  /** For how long the next record has been known to be stored, without being delivered. */
  missingMs: number
  /** Releases this feed's permit to fetch a backlog (`link.backlogPermits`), if it holds one. */
  releasePermit: () => void
  /** The next check for a stall, or the delayed replacement of this consumer. */
  timer: Timer | null
}

export class Feed {
  readonly #options: FeedOptions
  /** The offset of the next record to deliver. */
  #next: number
  /** The last record delivered. Its storage time distinguishes it from another record with the same offset. */
  #lastDelivered: { offset: number; storedAt: string } | null = null
  #consumer: Consumer | null = null
  /** Counts stops and restarts, so that asynchronous steps of an earlier run notice that they are outdated. */
  #run = 0
  #isCancelled = false
  /** The `missingMs` at which the consumer is replaced: from `missingMsMin` up to `missingMsMax`. */
  #missingMsAllowed = missingMsMin
  readonly #unsubscribe: () => void

  constructor(options: FeedOptions) {
    this.#options = options
    this.#next = options.from
    this.#unsubscribe = options.link.onConnectionChange(() => this.#restart())
    // The callbacks must not run before the constructor has returned.
    queueMicrotask(() => this.#restart())
  }

  cancel(): void {
    this.#isCancelled = true
    this.#options.link.unreadableStreams.delete(this.#options.stream)
    this.#stop()
    this.#unsubscribe()
  }

  /** Notes that a writer has appended a record after a pause. Ignores the streams of other feeds. */
  noteAppend(stream: string, offset: number): void {
    if (this.#consumer !== null && stream === this.#options.stream)
      this.#consumer.announcedOffset = Math.max(this.#consumer.announcedOffset, offset)
  }

  #fail(why: LogReadFailure): void {
    this.cancel()
    this.#options.failed(why)
  }

  #stop(): void {
    this.#run++
    const consumer = this.#consumer
    this.#consumer = null
    consumer?.timer?.cancel()
    consumer?.subscription.unsubscribe()
    consumer?.releasePermit()
  }

  #restart(): void {
    this.#stop()
    if (!this.#isCancelled && this.#options.link.connected) void this.#createConsumer(this.#run)
  }

  async #createConsumer(run: number): Promise<void> {
    const { link, fetchEnds, stream } = this.#options
    for (let tries = 0; run === this.#run; tries++) {
      const nextBeforeAttempt = this.#next
      try {
        const { first, end } = await fetchEnds()
        if (run !== this.#run) return
        if (this.#next > end + 1) return this.#fail({ kind: 'regressed', last: Math.max(0, end) })
        if (this.#next < first) return this.#fail({ kind: 'truncated', first })

        // The last delivered record is read again for comparison, unless it has been trimmed
        const last = this.#lastDelivered
        const from = last !== null && last.offset >= first ? last.offset : this.#next
        const { name, num_pending } = await this.#addConsumer(from, run)
        link.unreadableStreams.delete(stream)
        if (run === this.#run) this.#consume(name, num_pending)
        return
      } catch (thrown) {
        if (run !== this.#run) return
        this.#logFailure(thrown)
        // Polling runs only during an attempt. While it delivers records, keep the pauses between attempts short
        if (this.#next > nextBeforeAttempt) tries = 0
        await link.options.clock.sleep(retryMs[Math.min(tries, retryMs.length - 1)]!)
      }
    }
  }

  /** Asks NATS for a consumer, and polls the stream until that request has succeeded or failed. */
  async #addConsumer(from: number, run: number): Promise<ConsumerInfo> {
    const { link, stream, room } = this.#options
    let isPending = true
    const isNeeded = (): boolean => isPending && run === this.#run
    void pollRecords({
      link,
      stream,
      position: () => ({ next: this.#next, hasDelivered: this.#lastDelivered !== null }),
      room,
      isNeeded,
      handler: (record) => this.#deliver(record),
    })

    try {
      // A hedged request is repeated while its response is late. The consumers of surplus attempts expire unused
      return await link.hedgedRequest((manager) => {
        if (!isNeeded()) throw new PromhiveError('UNAVAILABLE', 'the consumer is not needed')
        return manager.consumers.add(stream, {
          deliver_policy: DeliverPolicy.StartSequence,
          opt_start_seq: from,
          ack_policy: AckPolicy.None,
          inactive_threshold: consumerExpiryMs * nsPerMs,
          mem_storage: true,
          num_replicas: 1,
        })
      })
    } finally {
      isPending = false
    }
  }

  /**
   * Logs why a stream cannot be read. A refusal is kept in `link.unreadableStreams`, and logged as an error
   * once for all streams.
   * A timeout is only logged at debug level, because it is normal during a leader election.
   */
  #logFailure(thrown: unknown): void {
    const { link, stream } = this.#options
    const cause = thrown instanceof PromhiveError ? (thrown.cause ?? thrown) : thrown
    const why = withAdvice(messageOf(cause))
    const code = errorCodeOf(cause)
    const isFromJetStream = code !== 0
    // A stream is missing after each move to new servers, and the next attempt reports it as lost
    const isRefused = isFromJetStream && code !== streamNotFound && !isNoResponse(cause)

    const isKnown = [...link.unreadableStreams.values()].includes(why)
    if (isRefused) link.unreadableStreams.set(stream, why)
    if (isRefused && !isKnown)
      link.options.logger.error({ stream, why }, 'NATS does not let this node read the log of the hive')
    else link.options.logger.debug({ stream, why }, 'Cannot read a stream yet')
  }

  /** Begins to pull from a consumer that NATS has just created. */
  #consume(name: string, backlog: number): void {
    const { link, inbox, stream } = this.#options
    const { clock, logger } = link.options
    const subscription = link.connection!.subscribe(createInbox(inbox), {
      callback: (error, message) => {
        if (this.#consumer !== consumer) return
        consumer.heardMs = clock.monotonicMs()
        if (error !== null) logger.error({ stream, why: error.message }, 'Cannot read a stream')
        else if (message.headers !== undefined && message.headers.code > 0)
          this.#onStatus(consumer, message.headers.code, message.headers.description)
        else this.#onRecord(consumer, message)
      },
    })
    const consumer: Consumer = {
      subscription,
      name,
      batchLeft: 0,
      backlog,
      skipsBefore: this.#lastDelivered?.offset ?? 0,
      heardMs: clock.monotonicMs(),
      lastRecordMs: clock.monotonicMs(),
      isIdle: false,
      announcedOffset: 0,
      missingMs: 0,
      releasePermit: () => {},
      timer: null,
    }
    this.#consumer = consumer
    this.#watchForStall(consumer)
    void this.#pull(consumer)
  }

  /** Checks every second whether the consumer is unresponsive or withholds a stored record, and then replaces it. */
  #watchForStall(consumer: Consumer): void {
    const { clock } = this.#options.link.options
    // The timers of all feeds are aligned, so that they wake the process only once.
    const inMs = untilMark(clock, stallCheckEveryMs)
    const dueMs = clock.monotonicMs() + inMs
    const awaitedOffset = this.#next

    consumer.timer = clock.after(inMs, () => {
      const nowMs = clock.monotonicMs()
      // If the timer is late, the thread was busy and messages may be waiting unread, so the delay is not the server's
      // fault.
      const isLate = nowMs - dueMs > stallCheckEveryMs
      if (isLate) consumer.heardMs = nowMs

      // Without an open pull request, no message is expected
      const isWaiting = consumer.batchLeft > 0

      // A NATS server that lags behind its peers sends heartbeats but no records. A new consumer may be placed on
      // another server.
      const isStored = Math.max(this.#options.end(), consumer.announcedOffset) >= awaitedOffset
      const isMissing = isWaiting && isStored && this.#next === awaitedOffset
      if (!isMissing) consumer.missingMs = 0
      else if (!isLate) consumer.missingMs += stallCheckEveryMs

      const silenceMsMax = consumer.isIdle ? idleConsumerSilenceMsMax : consumerSilenceMsMax
      const isHealthy = nowMs - consumer.heardMs < silenceMsMax && consumer.missingMs < this.#missingMsAllowed
      if (!isWaiting || isHealthy) return this.#watchForStall(consumer)

      this.#missingMsAllowed = nextWaitMs(this.#missingMsAllowed, missingMsMax)
      this.#restart()
    })
  }

  /** Sends the next pull request, once the reader has room. */
  async #pull(consumer: Consumer): Promise<void> {
    const { link, room, stream } = this.#options
    consumer.releasePermit()
    consumer.batchLeft = 0
    if (room !== undefined) await room()

    consumer.isIdle = consumer.backlog === 0 && link.options.clock.monotonicMs() - consumer.lastRecordMs > idleMs
    // The first record ends an idle request, so that the next one has heartbeats again.
    const batch = consumer.isIdle ? 1 : Math.min(batchRecords, link.batchRecordsMax)
    // Only a few feeds may fetch a backlog at once, because NATS disconnects a client with too many unread messages
    if (consumer.backlog > batch / 4) {
      const release = await link.backlogPermits.take()
      if (this.#consumer !== consumer) return release()
      consumer.releasePermit = release
    }
    if (this.#consumer !== consumer || !link.connected) return

    consumer.batchLeft = batch
    consumer.heardMs = link.options.clock.monotonicMs()
    const request = {
      batch,
      max_bytes: Math.min(recordMessageBytesMax, link.payloadBytesMax) + batchSpareBytes,
      expires: pullExpiryMs * nsPerMs,
      ...(!consumer.isIdle && { idle_heartbeat: consumerHeartbeatMs * nsPerMs }),
    }
    link.connection!.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer.name}`, JSON.stringify(request), {
      reply: consumer.subscription.getSubject(),
    })
  }

  /** Handles a JetStream status message about the open pull request. */
  #onStatus(consumer: Consumer, code: number, description: string): void {
    if (code === statusCodes.heartbeat) return

    // The last record of the batch has already caused the next request. A second one would take another permit and leak
    // the first.
    if (code === statusCodes.ended && /batch completed/i.test(description)) return

    const { link } = this.#options
    // The server names its limit for a batch when a request exceeds it
    const allowed = Number(/MaxRequestBatch of (\d+)/.exec(description)?.[1] ?? Infinity)
    if (allowed < link.batchRecordsMax) {
      link.batchRecordsMax = Math.max(1, allowed)
      return void this.#pull(consumer)
    }

    const isAtByteLimit = code === statusCodes.ended && /max ?bytes/i.test(description)
    if (code === statusCodes.expired || isAtByteLimit) return void this.#pull(consumer)

    // Any other status means that the consumer was deleted or is moving to another server.
    const { clock } = link.options
    consumer.batchLeft = 0
    consumer.timer?.cancel()
    consumer.timer = clock.after(consumerMoveMs, () => this.#restart())
  }

  #onRecord(consumer: Consumer, message: Msg): void {
    const { offset, storedAt, pending } = deliveryOf(message.reply ?? '')
    consumer.batchLeft--
    consumer.lastRecordMs = consumer.heardMs
    consumer.backlog = pending
    // This feed has caught up. The rest of its batch may take long, and must not block other feeds that are behind.
    if (pending === 0) consumer.releasePermit()

    const wasPolled = offset < consumer.skipsBefore
    if (wasPolled) {
      // The consumer is making progress, so it must not be replaced as stalled
      consumer.missingMs = 0
    } else {
      consumer.skipsBefore = 0
      this.#deliver({ offset, storedAt, data: message.data })
    }
    if (consumer.batchLeft === 0 && this.#consumer === consumer) void this.#pull(consumer)
  }

  /** Passes a record from the consumer or from polling to the handler, if it is the next one. */
  #deliver({ offset, storedAt, data }: StoredRecord): void {
    const before = this.#lastDelivered
    if (before !== null && offset === before.offset) {
      // The last delivered record was read again, and is only compared
      if (storedAt !== before.storedAt) this.#fail({ kind: 'regressed', last: offset - 1 })
      return
    }
    // A record was skipped. Starting over finds out whether the stream still has it.
    if (offset !== this.#next) return this.#restart()

    const record = decodeRecord(offset, data)
    if (typeof record === 'string') return this.#fail({ kind: 'corrupt', offset, why: record })
    this.#next++
    this.#missingMsAllowed = missingMsMin
    this.#lastDelivered = { offset, storedAt }
    try {
      this.#options.handler(record)
    } catch (thrown) {
      // A bug in the handler ends only this feed. It is rethrown outside the NATS callback, because others share the
      // connection.
      this.cancel()
      queueMicrotask(() => {
        throw thrown
      })
    }
  }
}

/**
 * The reply subject of a message contains its position in the stream:
 *   $JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<offset>.<delivered>
 *     .<stored at ns>.<pending>[.<random>]
 */
function deliveryOf(reply: string): { offset: number; storedAt: string; pending: number } {
  const words = reply.split('.')
  // The index of <offset>, without or with domain and account
  const at = words.length === 9 ? 5 : 7
  return { offset: Number(words[at]), storedAt: words[at + 2] ?? '', pending: Number(words[at + 3]) }
}
