// The times that several parts of a hive share, or that depend on each other. A time that must exceed another one is
// derived from it. docs/internals/replication.md#timers says what happens if an assumption is violated.
//
// A shard's leader acknowledges (acks) its records to their writers, and serves its queries.
// When a leader is cut off, in seconds since its last heartbeat arrived:
//
//   0 ──── 3 ──────────────── 5 ───────────────── 60 ───────────────────── 600
//          partitionedMs      unresponsiveMs      lostMs                   --cluster.replace-after
//          it stops leading   another one leads   nothing waits for it     its replicas are replaced
import { hourMs } from '../../src/core/base/time/units.ts'

// Failure detection

export const heartbeatEveryMs = 1_000
/** Separates events on different nodes that must happen in order. Each node checks only once per heartbeat. */
const marginMs = 2 * heartbeatEveryMs
/** A node whose last heartbeat is older than this has missed one. */
export const heartbeatDueMs = 1.1 * heartbeatEveryMs
/**
 * After this long without its own heartbeats or without a response from JetStream, a node must assume that it is
 * missing writes.
 */
export const partitionedMs = 3 * heartbeatEveryMs
/**
 * Time without a heartbeat after which others take over a node's targets, rule groups and leadership. A partitioned
 * leader has noticed by then.
 */
export const unresponsiveMs = partitionedMs + marginMs
/**
 * Time without a heartbeat after which queries, imports and recoveries no longer wait for a node, and it gets no new
 * replicas. It is also the lowest value of --cluster.replace-after.
 */
export const lostMs = 60 * heartbeatEveryMs
/** A disk whose syncs take longer than this is slow. */
export const slowSyncMs = 1_000

// Leadership. These times act as leases. A shard's leader has every record that it has acked, so its queries need not
// ask NATS for the end of the shard's log. That is safe only while no other node acks the shard's records.

/**
 * How long at most a new leader holds an ack back until its predecessor steps down. A partitioned predecessor has
 * stepped down by then. A predecessor whose heartbeats still claim the shard is connected, and gets the records too.
 */
export const claimedMsMax = unresponsiveMs + heartbeatEveryMs
/** How long a former leader keeps sending acks, so that writers get acks while the new leader still holds them back. */
export const ackGraceMs = claimedMsMax + marginMs
/** A node that starts within this time leads its shards at once, because their former leaders still send acks. */
export const quickStartMs = ackGraceMs / 2
/** How long a new leader may still lack records that its predecessor acknowledged. */
export const settledMs = ackGraceMs + marginMs

// The table

/** Besides watching the table, each member reads it once per this many heartbeats, to notice its loss. */
export const heartbeatsPerTableRead = 3
/** NATS has had an outage if three reads of the table in a row got no response. */
export const tableOutageMs = (3 * heartbeatsPerTableRead + 1) * heartbeatEveryMs

// Durability: at any time, a record is with its writer or on the disk of a replica.

/** A record that NATS has not accepted within this time is spooled: its writer stores it on its own disk. */
export const spoolAfterMs = 1_000
/** A record that NATS has accepted but no replica has acked within this time may be lost, and is spooled too. */
export const unackedMs = 2 * spoolAfterMs
/** How long a record normally waits in the memory of a replica's node until it is written (received-records.ts). */
export const writeEveryMs = 100
/** How long a writer keeps acked records, so that even a replica on a very slow disk has written them. */
export const recentMs = 100 * writeEveryMs

// Waiting for other nodes

/** For a response that normally comes at once, and that the caller can do without. */
export const replyMs = 1_000
/**
 * For another node's view of the hive: what it knows about the table and the logs. That node may itself wait `replyMs`
 * for NATS.
 */
export const viewDeadlineMs = 3 * replyMs
/** For the view of a node that is probably down. */
export const shortViewDeadlineMs = replyMs + 300
/** How long a read waits for a replica to apply records or to finish a split. */
export const appliedWaitMs = 2_000
/** For requests that carry spooled records or labels, or that let a replica catch up first. */
export const requestDeadlineMs = appliedWaitMs + 3 * replyMs
/** For queries and snapshots. Pings end such a request earlier if the node fails (peers.ts). */
export const longDeadlineMs = 600_000
/** For requests that write or fetch whole blocks before they respond. */
export const transferDeadlineMs = hourMs
/** How long a recovery waits for an unreachable node, and how long queries avoid one. */
export const absentPeerMs = 2 * unresponsiveMs
/** How often a node is polled while queries avoid it. */
export const pollAbsentPeerMs = absentPeerMs / 2
/** How long a live node that is better suited for a task has to act, before another one does. */
export const takeOverMs = 3 * absentPeerMs
/** How long a node may take to finish a task that it gives up, so that it is done before another one takes over. */
export const finishTaskMs = takeOverMs / 2
/** After this long, files that were kept for other nodes are removed. */
export const abandonedMs = 10 * lostMs

// Polling and retrying

/** Between checks of a local condition for which somebody waits. */
export const busyPollMs = 20
/** Before a failed request is repeated. */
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
