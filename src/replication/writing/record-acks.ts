// Sends and receives acks. After applying a record, the shard leader sends its writer an ack that lists the rejected
// samples. Only then is the append complete, so a later query to the leader sees the samples.
//
// Two rules cover a change of leader:
// - The old leader keeps sending acks for a while. The new leader may still have many records to apply, which would
//   delay writers.
// - The new leader holds its acks while the old one may still believe that it leads. An old leader that was just
//   partitioned still serves queries but gets no new records, so its responses would lack acknowledged samples without
//   a warning.
//
// A node *claims* the shards that it leads in its heartbeats. An ack passes three queues, which are normally empty:
//
//   1. `#awaitingDisk`         until the record is on this node's disk, if the caller requires that
//   2. `#awaitingHeartbeats`   briefly while this node is partitioned, so that heartbeats can show who leads
//   3. `#awaitingOldLeader`    until no old leader claims the shard
//
// Two processes can run as the same node, for example on a cloned disk, and both receive that node's acks. So an ack
// has the epoch of the node's newest process that the replica has seen. An older process learns from the epoch that it
// is superseded, and ignores the ack.
//
// A publisher id names the run that wrote a record: its node's number times `publisherEpochs`, plus the run's epoch.
import type { Bus } from '../../../cluster/ports.ts'
import { subjects, type AckBatch } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { acknowledgerOf, type Membership } from '../../../actors/membership/membership.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import { supersededBy } from '../../storage/shards/shared/refusals.ts'
import type { LogStatus } from './log-status.ts'
import {
  ackGraceMs,
  busyPollMs,
  claimedMsMax,
  heartbeatDueMs,
  unresponsiveMs,
} from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'

/** Gets the ack of one of this node's records. The parameters are the fields of `Ack`. */
export type OnApplied = (
  shard: ShardId,
  offset: Offset,
  refusals: Uint32Array | null,
  isPartial: boolean,
  modulus: number,
) => void
/** A replica has refused a record of this node, because it knows the newer `epoch`. */
export type OnSuperseded = (shard: ShardId, epoch: number) => void
type Ack = Readonly<{
  shard: ShardId
  offset: Offset
  /** The samples that the replica has rejected; null if none. */
  refusals: Uint32Array | null
  publisher: number
  /** The replica lacks older samples, so it may have accepted samples that in-sync replicas reject. */
  isPartial: boolean
  /**
   * The replica has the series with `hash % modulus === shard`. If the shard was split after the record was written,
   * the ack covers only those series (split-writer.ts).
   */
  modulus: number
}>

/** The modulus in the acks of a shard that has never split. Such an ack covers the whole record. */
export const unsplitModulus = 1
/** What `supersededBy` returns for a record that no newer process has superseded. */
const notSuperseded = 0
/** `AckBatch.offsets` has a shard and an offset for each ack. */
const numbersPerAck = 2

/**
 * Acks are sent together only up to this size of their rejections, so that the message stays below the limit of NATS.
 */
const batchBytesMax = 256 << 10
/** The node number in the publisher id of a server that is in no hive. Nobody waits for its acks. */
const nodeOutsideHive = 0

export class RecordAcks {
  readonly #bus: Bus
  readonly #membership: Membership
  readonly #clock: Clock
  readonly #logStatus: Pick<LogStatus, 'sinceFailureMs' | 'sureMs'>
  /** By shard: when this node last sent an ack as its leader. */
  readonly #lastLedMs: number[] = []
  readonly #unsubscribe: () => void
  /** By writer: the acks for its next message. */
  readonly #batches = new Map<NodeId, AckBatch>()
  /**
   * Acks of records that were applied while this node was partitioned. They wait until heartbeats can show who leads.
   */
  readonly #awaitingHeartbeats: Ack[] = []
  /**
   * By shard: acks that wait for an old leader to step down. They stay in order, because an ack also completes all
   * earlier records.
   */
  readonly #awaitingOldLeader = new Map<number, Readonly<{ ack: Ack; sinceMs: number }>[]>()
  /**
   * By shard: the last ack that waits for a disk write. Acks are cumulative, so sending a later one first would hide
   * its rejections.
   */
  readonly #awaitingDisk = new Map<number, Promise<void>>()
  #onApplied: OnApplied = () => {}
  /**
   * By shard: the epoch that has superseded a record of this node. It is remembered for `onSuperseded`, because the
   * spool begins to send before the handler is set.
   */
  readonly #supersedingEpochs = new Map<ShardId, number>()
  #onSuperseded: OnSuperseded = () => {}

  constructor(bus: Bus, membership: Membership, clock: Clock, log: Pick<LogStatus, 'sinceFailureMs' | 'sureMs'>) {
    this.#logStatus = log
    this.#clock = clock
    this.#bus = bus
    this.#membership = membership
    this.#unsubscribe = subscribe(bus, subjects.acks(membership.number), (batch) => this.#receive(batch))
  }

  /** Handles another node's acks of this node's records. `#addToBatch` describes the layout. */
  #receive({ epoch = 0, offsets, refusals, partial = [], moduli }: AckBatch): void {
    for (const [index, recordRefusals] of refusals) {
      const shard = offsets[index]!
      this.#noteIfSuperseded(shard, recordRefusals)
    }
    // A newer epoch of this node fences this process.
    this.#membership.noteEpoch(epoch)
    if (this.#membership.fence !== null) return

    const refusalsByIndex = new Map(refusals)
    const partialIndexes = new Set(partial)
    for (let index = 0; index < offsets.length; index += numbersPerAck) {
      const shard = offsets[index]!
      const offset = offsets[index + 1]!
      const modulus = moduli?.[index / numbersPerAck] ?? unsplitModulus
      this.#onApplied(shard, offset, refusalsByIndex.get(index) ?? null, partialIndexes.has(index), modulus)
    }
  }

  /** Sets the handler for acks of this node's own records. */
  onAck(onApplied: OnApplied): void {
    this.#onApplied = onApplied
  }

  /**
   * Sets the handler for superseded records. It is called before the `onAck` handler gets the record's ack, and at once
   * for the records that were superseded earlier.
   */
  onSuperseded(handler: OnSuperseded): void {
    this.#onSuperseded = handler
    for (const [shard, epoch] of this.#supersedingEpochs) handler(shard, epoch)
  }

  #noteIfSuperseded(shard: ShardId, refusals: Uint32Array | null): void {
    const epoch = supersededBy(refusals)
    if (epoch === notSuperseded) return
    this.#supersedingEpochs.set(shard, epoch)
    this.#onSuperseded(shard, epoch)
  }

  /** Whether this node currently sends acks for a shard. */
  acknowledges(shard: ShardId): boolean {
    return this.#isActingLeader(shard) || this.#hasLedRecently(shard)
  }

  /**
   * Called when a local replica has applied a record. Sends the ack if this node is responsible for it.
   * @param diskWrite the write of the record to this node's disk, if the ack must wait for it.
   */
  applied(
    shard: ShardId,
    offset: Offset,
    refusals: Uint32Array | null,
    publisher: number,
    modulus = unsplitModulus,
    diskWrite?: Promise<void>,
  ): void {
    const record = { shard, offset, refusals, publisher, modulus }
    const previous = this.#awaitingDisk.get(shard)
    if (diskWrite === undefined && previous === undefined) return this.#queueForHeartbeats(record)

    const dequeued: Promise<void> = Promise.all([previous, diskWrite]).then(() => {
      if (this.#awaitingDisk.get(shard) === dequeued) this.#awaitingDisk.delete(shard)
      this.#queueForHeartbeats(record)
    })
    this.#awaitingDisk.set(shard, dequeued)
  }

  #queueForHeartbeats({ shard, offset, refusals, publisher, modulus }: Omit<Ack, 'isPartial'>): void {
    const { table, number } = this.#membership
    // `ready` lists the nodes with in-sync replicas
    const isPartial = !table.rows[shard]!.ready.includes(number)
    const ack = { shard, offset, refusals, publisher, isPartial, modulus }
    if (!this.#membership.isPartitioned && this.#awaitingHeartbeats.length === 0) return this.#queueForOldLeader(ack)

    // Without heartbeats, this node cannot know whether it is the leader. After a reconnect, they arrive within a
    // second.
    this.#awaitingHeartbeats.push(ack)
    const isTimerRunning = this.#awaitingHeartbeats.length > 1
    if (isTimerRunning) return

    this.#clock.after(heartbeatDueMs, () => {
      for (const waitingAck of this.#awaitingHeartbeats.splice(0)) this.#queueForOldLeader(waitingAck)
    })
  }

  #queueForOldLeader(ack: Ack): void {
    const { shard } = ack
    const heldAcks = this.#awaitingOldLeader.get(shard)
    if (heldAcks === undefined && !this.#mustWaitForOldLeader(shard)) return this.#deliverIfResponsible(ack)

    const heldAck = { ack, sinceMs: this.#clock.monotonicMs() }
    if (heldAcks === undefined) {
      this.#awaitingOldLeader.set(shard, [heldAck])
      this.#releaseLater(shard)
    } else {
      heldAcks.push(heldAck)
    }
  }

  /** Delivers the held acks once no old leader claims the shard, and each at the latest after `claimedMsMax`. */
  #releaseLater(shard: ShardId): void {
    this.#clock.after(busyPollMs, () => {
      const heldAcks = this.#awaitingOldLeader.get(shard)!
      const overdueUntilMs = this.#clock.monotonicMs() - claimedMsMax
      const overdueCount = heldAcks.findLastIndex(({ sinceMs }) => sinceMs <= overdueUntilMs) + 1
      const releaseCount = this.#mustWaitForOldLeader(shard) ? overdueCount : heldAcks.length
      const released = heldAcks.splice(0, releaseCount)

      if (heldAcks.length > 0) this.#releaseLater(shard)
      else this.#awaitingOldLeader.delete(shard)
      for (const { ack } of released) this.#deliverIfResponsible(ack)
    })
  }

  #mustWaitForOldLeader(shard: ShardId): boolean {
    return this.#isActingLeader(shard) && this.#mayBeClaimed(shard)
  }

  /**
   * Whether another node may still act as leader. Normally that node's heartbeats claim the shard. But just after a
   * NATS failure, missing claims prove nothing: this node and its NATS server may have been the ones that were cut off,
   * while a peer that looked dead led the shard.
   */
  #mayBeClaimed(shard: ShardId): boolean {
    const { table, number } = this.#membership
    if (this.#membership.isClaimed(shard)) return true
    const hasNatsJustFailed = this.#logStatus.sinceFailureMs < unresponsiveMs
    if (!hasNatsJustFailed) return false

    const { ready } = table.rows[shard]!
    // The first in-sync replica leads whenever it is alive, so it may have led while it looked dead from here.
    const isPreferredLeader = ready[0] === number
    if (!isPreferredLeader) return true

    // A peer has replaced the preferred leader only if the outage was long, and then it still looks dead from here.
    // `sureMs` is the time since the last long outage ended.
    const wasOutageLong = this.#logStatus.sureMs < unresponsiveMs
    return wasOutageLong && ready.some((node) => node !== number && !this.#membership.isAlive(node))
  }

  #deliverIfResponsible(ack: Ack): void {
    const { shard, offset, refusals, publisher, isPartial, modulus } = ack
    const { number, fence } = this.#membership
    // A fenced process leaves the hive with its replicas. Without an ack, writers keep their records for the next
    // leader.
    if (fence !== null) return

    if (this.#isActingLeader(shard)) this.#lastLedMs[shard] = this.#clock.monotonicMs()
    else if (!this.#hasLedRecently(shard)) return

    const writerNode = Math.floor(publisher / publisherEpochs)
    // If the replica has refused the record because of a newer process, the ack has that process's epoch.
    const newerEpoch = supersededBy(refusals)
    const epoch = newerEpoch === notSuperseded ? publisher % publisherEpochs : newerEpoch
    if (writerNode === number) {
      this.#noteIfSuperseded(shard, refusals)
      // As in `#receive`, a newer epoch fences this process, which must then ignore the ack.
      this.#membership.noteEpoch(epoch)
      if (this.#membership.fence === null) this.#onApplied(shard, offset, refusals, isPartial, modulus)
    } else if (writerNode !== nodeOutsideHive) {
      this.#addToBatch(writerNode, epoch, ack)
    }
  }

  /** Whether this node is the shard's leader, or the partial replica that sends acks while the leader is down. */
  #isActingLeader(shard: ShardId): boolean {
    return acknowledgerOf(this.#membership, shard) === this.#membership.number
  }

  #hasLedRecently(shard: ShardId): boolean {
    return this.#clock.monotonicMs() - (this.#lastLedMs[shard] ?? -Infinity) < ackGraceMs
  }

  /** Acks for the same writer share a message, which is sent in a microtask. */
  #addToBatch(writerNode: NodeId, epoch: number, { shard, offset, refusals, isPartial, modulus }: Ack): void {
    const batchedBytes = refusalBytesOf(this.#batches.get(writerNode))
    const addedBytes = refusals?.byteLength ?? 0
    if (batchedBytes > 0 && batchedBytes + addedBytes > batchBytesMax) this.#sendBatches()
    if (this.#batches.size === 0) queueMicrotask(() => this.#sendBatches())

    const batch = this.#batches.getOrInsertComputed(writerNode, () => ({ offsets: [], refusals: [] }))
    batch.epoch = Math.max(batch.epoch ?? 0, epoch)

    // `refusals` and `partial` name an ack by its index in `offsets`. `moduli` has one position for each ack.
    const index = batch.offsets.length
    batch.offsets.push(shard, offset)
    if (refusals !== null) batch.refusals.push([index, refusals])
    if (isPartial) {
      batch.partial ??= []
      batch.partial.push(index)
    }
    if (modulus > unsplitModulus) {
      batch.moduli ??= []
      batch.moduli[index / numbersPerAck] = modulus
    }
  }

  #sendBatches(): void {
    for (const [writerNode, acks] of this.#batches) publish(this.#bus, subjects.acks(writerNode), acks)
    this.#batches.clear()
  }

  stop(): void {
    this.#unsubscribe()
  }
}

function refusalBytesOf(batch: AckBatch | undefined): number {
  if (batch === undefined) return 0
  return batch.refusals.reduce((sum, [, refusals]) => sum + refusals.byteLength, 0)
}
