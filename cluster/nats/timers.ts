// The times of the NATS client that depend on each other.
import { assert } from '../../src/core/base/assert.ts'

// Requests to JetStream (link.ts, streams.ts)

/** How long to wait for a stream to acknowledge a message. */
export const ackTimeoutMs = 2_000
/** The timeout of one API request. It is short, because a request that meets a leader election is never answered. */
export const requestMs = 700
/** A server is distant if the round trip alone takes longer than this. Its requests get `distantRequestMs`. */
export const distantRoundTripMs = requestMs / 2
export const distantRequestMs = 3_000
/** For how long an unanswered request is retried. */
export const requestRetryMsMax = 4_000
/** The timeout of requests that must outlast a slow disk, because such a server responds only between two syncs. */
export const slowServerMs = 10_000

assert(distantRequestMs < requestRetryMsMax, 'a request to a distant server must get a second attempt')

// Reading a stream through a consumer (feed.ts)

/** NATS sends heartbeats this often on an open pull request. */
export const consumerHeartbeatMs = 2_000
/** A consumer is replaced when it has missed two heartbeats. */
export const consumerSilenceMsMax = 2.5 * consumerHeartbeatMs
/** NATS removes an unused consumer after this time. A slow server may need as long to report a new one. */
export const consumerExpiryMs = slowServerMs
/** A pull request expires after this time, and a new one is sent. */
export const pullExpiryMs = 30_000

// Idle logs, whose readers get no heartbeats (feed.ts, resumed-logs.ts)

/** A reader considers a log idle after this long without a record. */
export const idleMs = 20_000
/** A writer considers a log idle a little earlier, because its measure of a pause differs from that of the readers. */
export const writerIdleMs = 0.8 * idleMs
/**
 * An idle consumer is replaced after this long a silence. Its only sign of life is the message that its pull request
 * has expired.
 */
export const idleConsumerSilenceMsMax = pullExpiryMs + consumerSilenceMsMax

assert(idleMs < pullExpiryMs, 'the heartbeats must end after the first pull request that brings no record')
