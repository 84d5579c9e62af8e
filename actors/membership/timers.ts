// The times that the parts of a hive share. docs/internals/replication.md#timers says what depends on them.
import { assert } from '../../src/base/assert.ts'

// Failure detection

export const heartbeatEveryMs = 1_000
/** A node whose last heartbeat is older than this has missed one. */
export const heartbeatDueMs = 1.1 * heartbeatEveryMs
/**
 * After this long without its own heartbeats or without a response from JetStream, a node must assume that it is
 * missing writes.
 */
export const partitionedMs = 3 * heartbeatEveryMs
/** Time without a heartbeat after which others take over a node's targets, rule groups and leadership. */
export const unresponsiveMs = 5 * heartbeatEveryMs
/** Time without a heartbeat after which a node's replicas are replaced by new ones on other nodes. */
export const lostMs = 60 * heartbeatEveryMs
/** A disk whose syncs take longer than this is slow. */
export const slowSyncMs = 1_000

// Leadership. These are leases: they decide whether a query may skip asking NATS for the end of a log.

/** How long a former shard leader keeps sending acks. */
export const ackGraceMs = 8_000
/** How long a new shard leader may still lack records that its predecessor acknowledged. */
export const settledMs = 10_000

assert(partitionedMs < unresponsiveMs, 'a partitioned leader must notice before another node replaces it')
assert(ackGraceMs < settledMs, 'a former leader must stop sending acks before queries trust the new one')

// Durability

/** How long a writer keeps acked records, because replicas write them to disk with a delay (received-records.ts). */
export const recentMs = 10_000

// Waiting for other nodes

/** For a response that normally comes at once, and that the caller can do without. */
export const replyMs = 1_000
/** For another node's view of the hive. */
export const viewDeadlineMs = 3 * replyMs
/** For requests that carry hints or labels, or that let a replica catch up first. */
export const requestDeadlineMs = 5_000
/** For queries and snapshots. Pings end such a request earlier if the node fails (peers.ts). */
export const longDeadlineMs = 600_000
/** For requests that write or fetch whole blocks before they respond. */
export const transferDeadlineMs = 3_600_000
/** How long a recovery waits for an unreachable node, and how long queries avoid one. */
export const absentPeerMs = 10_000
/** How long a live node that is better suited for a task has to act, before another one does. */
export const takeOverMs = 30_000
/** After this long, files that were kept for other nodes are removed. */
export const abandonedMs = 600_000

// Polling and retrying

/** Between checks of a local condition for which somebody waits. */
export const busyPollMs = 20
export const retryMs = 500
export const pollEveryMs = 1_000
/** Between attempts to transfer files. */
export const slowRetryMs = 2_000
export const housekeepingEveryMs = 10_000
/**
 * A problem is logged after this long, so that a short one causes no message, and the same problem in all shards causes
 * only one message.
 */
export const logAfterMs = 10_000
