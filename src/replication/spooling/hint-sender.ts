// Keeps queries and rules working while NATS accepts no records. Records then wait in the spool on this node's disk.
// This node sends them over HTTP to the in-sync and partial replicas of their shard, as hinted records (hints) that
// queries can see. Each node gets the hints in order, with one request in flight at a time. Requests are repeated, if
// need be without records, until the replicas have applied the spooled records from the log.
//
// A node loses its latest hints when it restarts. So each request names, in `after`, the last record of each shard that
// was delivered to that node. If the node no longer has that record, sending starts over, after the records that the
// node has kept in blocks.
//
// On the wire, a request with hints has the kind `early`. Its response lists the shards whose hints were refused.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { within, type Clock, type Timer } from '../../core/ports/clock.ts'
import type { HintRequest, SpooledId } from '../../../protocols/bus/peer-message.ts'
import type { SendToPeer } from '../../../protocols/bus/peer-responses.ts'
import { operations, type RecordId } from '../../storage/shards/shared/operations.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { nodesWithFiles, type Membership } from '../../../actors/membership/membership.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import { skippedBefore } from '../writing/log-sequences.ts'
import { HintAnnouncer } from './hint-announcer.ts'
import { backlogRecordsMin, type Spool } from './spool.ts'
import { pollEveryMs, replyMs, requestDeadlineMs } from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'
import { missingRecordsRequest } from '../peers/questions.ts'

export type HintSenderDependencies = Readonly<{
  spool: Pick<Spool, 'isApplied' | 'unapplied' | 'unappliedRange'>
  hiveLog: Pick<HiveLog, 'writer' | 'status'>
  workers: Pick<StorageWorkers, 'requestOwner'>
  peers: Readonly<{ request: SendToPeer }>
  membership: Membership
  clock: Clock
  logger: Logger
}>

/** Limits the attempts of one delivery, which are `quickRetryMs` apart. */
const triesMax = 4
const quickRetryMs = 100
/** After a full request that takes longer than this, sending pauses. */
const slowRequestMs = 250
const requestBytesMax = 4 << 20
const warnEveryMs = 60_000
/** Spool offsets begin at 1. */
const beforeFirstOffset = 0

/** The last record of a shard that a node has received, with its offset in the spool. */
type Delivered = SpooledId & Readonly<{ offset: Offset }>
/**
 * The state of sending to one node. A delivery is a series of requests that sends the node all spooled records that it
 * lacks. Only one delivery runs at a time.
 */
type Recipient = {
  readonly delivered: Map<ShardId, Delivered>
  /** For the shards whose replica is behind the log. */
  readonly announcers: Map<ShardId, HintAnnouncer>
  /** Resolves after the next delivery. All callers that arrive during the present delivery share it. */
  nextDelivery: PromiseWithResolvers<void> | null
  isSending: boolean
  /** `send` waits only for a `current` node: not after a failed attempt, nor while the node gets a backlog. */
  state: 'current' | 'unresponsive' | 'catchingUp'
  /** The monotonic time of the last warning. A recovery does not reset it, or a flapping node would flood the log. */
  warnedMs: number
  /** Whether a failure was logged, and no delivery has succeeded since. */
  isFailureLogged: boolean
}

/** What the refusals of a node have shown during one delivery. */
type Refusals = Readonly<{
  /** The shards whose replica is not open or must catch up. Their records must not fill the following requests. */
  postponed: Set<ShardId>
  /** The shards whose replica may lack earlier records of the log, and thus their announcements. */
  behindLog: Set<ShardId>
}>

/** The content of one request, with what is needed to interpret its response. */
type HintBatch = Readonly<{
  records: HintRequest['records']
  /** The records that the node must already have to accept the request. */
  after: readonly SpooledId[]
  /** The last record of each shard that the node has if it accepts the request. */
  lastByShard: ReadonlyMap<ShardId, Delivered>
  /** The shards whose replica is assumed to have a preceding record from the log. */
  assumedCaughtUp: ReadonlySet<ShardId>
  /** The request has reached its size limit. */
  isFull: boolean
  /** The spool may have records that the request leaves out. */
  hasMore: boolean
}>

export class HintSender {
  readonly #deps: HintSenderDependencies
  readonly #recipients = new Map<NodeId, Recipient>()
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: HintSenderDependencies) {
    this.#deps = deps
    this.#poll()
  }

  /**
   * Sends a shard's spooled records to its replicas, and resolves when they have them, or after `replyMs`. It does not
   * wait for nodes that are down or whose last attempt failed.
   */
  async send(shard: ShardId): Promise<void> {
    const { membership, clock } = this.#deps
    const deliveries: Promise<void>[] = []
    for (const node of this.#queriedNodes(shard)) {
      const delivery = this.#scheduleDelivery(node)
      const isWorthWaiting = membership.isAlive(node) && this.#recipients.get(node)!.state === 'current'
      if (isWorthWaiting) deliveries.push(delivery)
    }
    this.#pollLater()

    await within(clock, replyMs, Promise.all(deliveries))
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** The nodes that queries read: those with an in-sync or partial replica, or with any replica if these are down. */
  #queriedNodes(shard: ShardId): number[] {
    const { membership } = this.#deps
    const { ready, partial = [] } = membership.table.rows[shard]!
    const listedNodes = [...ready, ...partial]
    // A node is taken over when it is dead or unreachable
    const areAllDown = listedNodes.every((node) => membership.isTakenOver(node))
    if (!areAllDown) return listedNodes

    // Other nodes may have the files of a replica that the table does not list
    return [...new Set([...listedNodes, ...nodesWithFiles(membership, shard)])]
  }

  /** The shards with spooled records that replicas have yet to apply from the log. */
  #spooledShards(): number[] {
    const { membership, spool } = this.#deps
    return [...membership.table.rows.keys()].filter((shard) => !spool.isApplied(shard))
  }

  #spooledShardsOf(node: NodeId): number[] {
    return this.#spooledShards().filter((shard) => this.#queriedNodes(shard).includes(node))
  }

  /** Repeats the deliveries while spooled records are unapplied, to notice nodes that have lost their hints. */
  #poll(): void {
    const shards = this.#spooledShards()
    for (const { announcers } of this.#recipients.values())
      for (const shard of announcers.keys()) if (!shards.includes(shard)) announcers.delete(shard)

    const nodes = new Set(shards.flatMap((shard) => this.#queriedNodes(shard)))
    for (const node of nodes) void this.#scheduleDelivery(node)
    if (shards.length > 0) this.#pollLater()
  }

  #pollLater(): void {
    if (this.#isStopped) return
    this.#timer ??= this.#deps.clock.after(pollEveryMs, () => {
      this.#timer = null
      this.#poll()
    })
  }

  /** Resolves when the node has all records that are spooled now, or has failed to take them. */
  #scheduleDelivery(node: NodeId): Promise<void> {
    const recipient = this.#recipients.getOrInsertComputed(node, () => ({
      delivered: new Map(),
      announcers: new Map(),
      nextDelivery: null,
      isSending: false,
      state: 'current',
      warnedMs: -Infinity,
      isFailureLogged: false,
    }))

    recipient.nextDelivery ??= Promise.withResolvers()
    // Read the promise first, because `#runDeliveries` clears `nextDelivery` at once
    const { promise } = recipient.nextDelivery
    if (!recipient.isSending) void this.#runDeliveries(node, recipient)
    return promise
  }

  async #runDeliveries(node: NodeId, recipient: Recipient): Promise<void> {
    recipient.isSending = true
    while (recipient.nextDelivery !== null) {
      const { resolve } = recipient.nextDelivery
      recipient.nextDelivery = null
      await this.#deliverWithRetries(node, recipient)
      resolve()
    }
    recipient.isSending = false
  }

  /** Sends the node all spooled records that it lacks. Never rejects. */
  async #deliverWithRetries(node: NodeId, recipient: Recipient): Promise<void> {
    const { membership, clock } = this.#deps
    for (let tries = 1; tries <= triesMax && !this.#isStopped; tries++) {
      try {
        if (recipient.state === 'unresponsive') await this.#probe(node)

        const refusals: Refusals = { postponed: new Set(), behindLog: new Set() }
        while (!this.#isStopped) {
          const hasMore = await this.#sendBatch(node, recipient.delivered, refusals)
          if (!hasMore) break
          recipient.state = 'catchingUp'
        }

        recipient.state = 'current'
        return this.#logRecovery(node, recipient)
      } catch (thrown) {
        recipient.state = 'unresponsive'
        this.#logFailure(node, recipient, thrown)
        if (!membership.isAlive(node)) return
        await clock.sleep(quickRetryMs)
      }
    }
  }

  #logFailure(node: NodeId, recipient: Recipient, thrown: unknown): void {
    const { clock, logger } = this.#deps
    if (this.#isStopped || clock.monotonicMs() - recipient.warnedMs < warnEveryMs) return

    recipient.warnedMs = clock.monotonicMs()
    recipient.isFailureLogged = true
    logger.warn(
      { node, err: messageOf(thrown) },
      'Cannot send spooled samples to a node: its replicas lack them until a retry succeeds or NATS delivers them',
    )
  }

  #logRecovery(node: NodeId, recipient: Recipient): void {
    if (this.#isStopped || !recipient.isFailureLogged) return

    recipient.isFailureLogged = false
    this.#deps.logger.info({ node }, 'Spooled samples reach a node again')
  }

  /**
   * Throws unless the node's storage workers respond. Otherwise each attempt would read megabytes of the spool for a
   * dead node, or add them to the queue of a worker that is still busy with the last attempt.
   */
  async #probe(node: NodeId): Promise<void> {
    // A request reaches the worker of a shard only if it names a record of that shard. The record need not exist
    const dummyIds = this.#spooledShardsOf(node).map((shard) => ({ shard, publisher: 0, sequence: 0 }))
    await this.#request(node, missingRecordsRequest(dummyIds))
  }

  /** Sends a node one request with records that it lacks. Returns whether another request should follow at once. */
  async #sendBatch(node: NodeId, delivered: Map<ShardId, Delivered>, refusals: Refusals): Promise<boolean> {
    const { membership, clock } = this.#deps
    const shards = this.#spooledShardsOf(node).filter((shard) => !refusals.postponed.has(shard))
    if (shards.length === 0) return false
    const batch = await this.#readBatch(node, shards, delivered, refusals)

    const startMs = clock.monotonicMs()
    const refusedShards = await this.#request(node, { kind: 'early', records: batch.records, after: batch.after })
    // After a full and slow request, pause as long again: the node must also apply the log and evaluate rules
    const durationMs = clock.monotonicMs() - startMs
    const isRemote = node !== membership.number
    const wasSlow = durationMs > slowRequestMs
    if (batch.isFull && isRemote && wasSlow) await clock.sleep(durationMs)

    for (const [shard, last] of batch.lastByShard) if (!refusedShards.includes(shard)) delivered.set(shard, last)
    for (const { shard } of batch.records)
      if (!refusedShards.includes(shard)) this.#recipients.get(node)!.announcers.delete(shard)
    const mustRetry = noteRefusals(refusedShards, batch, delivered, refusals)
    return mustRetry || batch.hasMore
  }

  /**
   * Reads the next records for a node from the spool.
   *
   * A spooled record may use series that were announced in earlier records, which went through the log. The first
   * request assumes that the replica has those, to save a round trip. If it refuses, they may be announced first.
   */
  async #readBatch(
    node: NodeId,
    shards: readonly ShardId[],
    delivered: ReadonlyMap<ShardId, Delivered>,
    { behindLog, postponed }: Refusals,
  ): Promise<HintBatch> {
    const { spool } = this.#deps
    const records: HintRequest['records'][number][] = []
    const after: SpooledId[] = []
    const lastByShard = new Map<ShardId, Delivered>()
    const assumedCaughtUp = new Set<ShardId>()
    let bytes = 0
    let hasMore = false

    for (const shard of shards) {
      const last = delivered.get(shard) ?? (await this.#findResumePoint(node, shard))
      if (last !== undefined) {
        after.push(last)
        lastByShard.set(shard, last)
      }

      for await (const { offset, ...record } of spool.unapplied(shard, last?.offset ?? beforeFirstOffset)) {
        // The publisher's previous record, if that went through the log instead of the spool
        const previousInLog = skippedBefore(record, lastByShard.get(shard))
        if (previousInLog !== null) {
          const previous = { shard, ...previousInLog }
          if (!behindLog.has(shard)) {
            assumedCaughtUp.add(shard)
          } else if (lastByShard.get(shard) !== last) {
            // Announcements must follow the records that this request already has
            hasMore = true
            break
          } else if (!(await this.#prepareReplica(node, previous, record))) {
            postponed.add(shard)
            break
          }
          after.push(previous)
        }

        records.push({ shard, record })
        bytes += record.bytes.length
        lastByShard.set(shard, { shard, offset, publisher: record.publisher, sequence: record.sequence })
        if (bytes > requestBytesMax) break
      }
      if (bytes > requestBytesMax) break
    }

    const isFull = bytes > requestBytesMax
    return { records, after, lastByShard, assumedCaughtUp, isFull, hasMore: hasMore || isFull }
  }

  /** Whether a replica that was behind the log can take a record now. See `HintAnnouncer.prepare`. */
  async #prepareReplica(node: NodeId, previous: SpooledId, record: RecordId): Promise<boolean> {
    const { hiveLog, membership, clock } = this.#deps
    const { announcers } = this.#recipients.get(node)!
    const { shard } = previous
    const announcer = announcers.getOrInsertComputed(
      shard,
      () =>
        new HintAnnouncer({
          shard,
          build: (before) => hiveLog.writer(shard).buildAnnouncements(before),
          request: (request) => this.#request(node, request),
          isLogDelivering: () => !hiveLog.status.isDown && !membership.isPartitioned && membership.isAlive(node),
          clock,
        }),
    )
    return announcer.prepare(previous, record)
  }

  /**
   * Finds by bisection a record near the end of those that a node has, because sending days of records again would hold
   * up its rules. Undefined if sending must begin with the first unapplied record.
   */
  async #findResumePoint(node: NodeId, shard: ShardId): Promise<Delivered | undefined> {
    let { first, last } = this.#deps.spool.unappliedRange(shard)
    let resumePoint: Delivered | undefined
    while (last - first >= backlogRecordsMin) {
      const middleOffset = Math.floor((first + last) / 2)
      const middle = await this.#recordFrom(shard, middleOffset)
      if (middle === undefined) break

      const lackingShards = await this.#request(node, missingRecordsRequest([middle]))
      if (lackingShards.length > 0) last = middleOffset
      else {
        resumePoint = middle
        first = middle.offset
      }
    }
    return resumePoint
  }

  /** The first unapplied record from a spool offset on. */
  async #recordFrom(shard: ShardId, from: Offset): Promise<Delivered | undefined> {
    for await (const { offset, publisher, sequence } of this.#deps.spool.unapplied(shard, from - 1))
      return { shard, offset, publisher, sequence }
    return undefined
  }

  /** Resolves with the shards that the node refuses (see `addHints`). */
  #request(node: NodeId, request: HintRequest): Promise<readonly ShardId[]> {
    const { workers, peers, membership } = this.#deps
    return node === membership.number ? addHints(workers, request) : peers.request(node, request, requestDeadlineMs)
  }
}

/**
 * Prepares the next request after a node has refused the hints of some shards. A refusal names no reason, so the reason
 * is inferred from the records that the request has required the node to have.
 * @returns whether a retry can succeed at once.
 */
function noteRefusals(
  refusedShards: readonly ShardId[],
  { assumedCaughtUp }: HintBatch,
  delivered: Map<ShardId, Delivered>,
  { postponed, behindLog }: Refusals,
): boolean {
  let mustRetry = false
  for (const shard of refusedShards) {
    if (assumedCaughtUp.has(shard)) {
      // The replica may lack the preceding record from the log. The next attempt checks that first
      behindLog.add(shard)
      mustRetry = true
    } else if (delivered.has(shard)) {
      // The node has lost hints that it had accepted, so start over
      delivered.delete(shard)
      mustRetry = true
    } else {
      // The node has yet to open its replica, so skip the shard until the next delivery
      postponed.add(shard)
    }
  }
  return mustRetry
}

/**
 * The receiving side: passes the hints of a request to this node's storage workers.
 * @returns the shards whose hints were refused, because this node has no replica or lacks an earlier record that
 * `after` names.
 */
export async function addHints(
  workers: HintSenderDependencies['workers'],
  { records, after = [] }: HintRequest,
): Promise<number[]> {
  const shards = [...new Set([...records, ...after].map(({ shard }) => shard))]
  const areAccepted = await Promise.all(
    shards.map((shard) =>
      workers.requestOwner(shard, operations.addHints, {
        shard,
        after: after.filter((id) => id.shard === shard),
        records: records.filter((hint) => hint.shard === shard).map(({ record }) => record),
      }),
    ),
  )
  return shards.filter((_, i) => !areAccepted[i])
}
