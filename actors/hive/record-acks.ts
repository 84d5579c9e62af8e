// The leader of a shard reports to the writer of each record that it was applied, and which samples were rejected. Only then is an append complete.
// A node that returns and is the leader again may have a large backlog, so the node that replaced it continues to send acks for a while.
// A new leader waits until the previous one has given up leadership, or has been unresponsive for seconds: if that one has just lost contact, it still answers
// queries, without the newest records and without a warning.
import type { Bus } from '../../cluster/ports.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { unresponsiveMs } from '../membership/liveness.ts'
import { acknowledgerOf, type Membership } from '../membership/membership.ts'
import { publisherEpochs } from '../storage-shard/shared/publishers.ts'
import type { HiveLog } from './hive-log.ts'

/** `isPartial`: the replica lacks older records, so that it may have taken samples that in-sync replicas refuse. */
export type OnApplied = (shard: number, offset: number, refusals: Uint32Array | null, isPartial: boolean) => void
type Applied = [shard: number, offset: number, refusals: Uint32Array | null, publisher: number, isPartial: boolean]
/** `offsets`: shard and offset of each record of one writer, in turn. `refusals` and `partial` name records by their index in `offsets`. */
type AckBatch = { offsets: number[]; refusals: [at: number, refused: Uint32Array][]; partial?: number[] }

/** How long a former leader continues to send acks: less than the time after which readers trust the new one (hive-holders.ts). */
const ackGraceMs = 8_000

const unsureMs = 1_100
const claimedPollMs = 20
/** How long a record waits for the previous leader at most. A node that still claims the shard then has contact, and receives the records too. */
const claimedMsMax = unresponsiveMs + 1_000

const subjectOf = (node: number): string => `hive.applied.${node}`

export class RecordAcks {
  readonly #bus: Bus
  readonly #membership: Membership
  readonly #clock: Clock
  readonly #log: Pick<HiveLog, 'sinceFailureMs' | 'sureMs'>
  /** By shard: when this node was last the leader. */
  readonly #leaderMs: number[] = []
  readonly #unsubscribe: () => void
  readonly #waiting = new Map<number, AckBatch>()
  /** Records that were applied while this node was partitioned. */
  readonly #unsure: Applied[] = []
  /** By shard: records that wait for the previous leader, in order. A writer takes an ack for one of all earlier records, and would miss their refusals. */
  readonly #held = new Map<number, Readonly<{ record: Applied; sinceMs: number }>[]>()
  #onApplied: OnApplied = () => {}

  constructor(bus: Bus, membership: Membership, clock: Clock, log: Pick<HiveLog, 'sinceFailureMs' | 'sureMs'>) {
    this.#log = log
    this.#clock = clock
    this.#bus = bus
    this.#membership = membership
    this.#unsubscribe = bus.subscribe(subjectOf(membership.number), ({ body }) => {
      const { offsets, refusals, partial = [] } = body as AckBatch
      const refused = new Map(refusals)
      const unsure = new Set(partial)
      for (let i = 0; i < offsets.length; i += 2) this.#onApplied(offsets[i]!, offsets[i + 1]!, refused.get(i) ?? null, unsure.has(i))
    })
  }

  /** Sets the function that is called for this node's own records. */
  onAck(onApplied: OnApplied): void {
    this.#onApplied = onApplied
  }

  /** Whether this node reports to writers which records of a shard are applied. */
  acknowledges(shard: number): boolean {
    return (
      acknowledgerOf(this.#membership, shard) === this.#membership.number || this.#clock.monotonicMs() - this.#leaderMs[shard]! < ackGraceMs
    )
  }

  /** A replica on this node has applied a record. */
  applied(shard: number, offset: number, refusals: Uint32Array | null, publisher: number): void {
    const { table, number } = this.#membership
    const record: Applied = [shard, offset, refusals, publisher, !table.rows[shard]!.ready.includes(number)]
    if (!this.#membership.isPartitioned && this.#unsure.length === 0) return this.#whenUnclaimed(record)
    // While this node does not hear the others, it cannot know whether it is the leader: after a reconnection, it hears them within a second
    if (this.#unsure.push(record) === 1)
      this.#clock.after(unsureMs, () => this.#unsure.splice(0).forEach((one) => this.#whenUnclaimed(one)))
  }

  #whenUnclaimed(record: Applied): void {
    const [shard] = record
    const held = this.#held.get(shard)
    if (held === undefined && !this.#mustWait(shard)) return this.#appliedNow(...record)
    const one = { record, sinceMs: this.#clock.monotonicMs() }
    if (held !== undefined) return void held.push(one)
    this.#held.set(shard, [one])
    this.#releaseLater(shard)
  }

  #releaseLater(shard: number): void {
    this.#clock.after(claimedPollMs, () => {
      const held = this.#held.get(shard)!
      const untilMs = this.#mustWait(shard) ? this.#clock.monotonicMs() - claimedMsMax : Infinity
      const due = held.splice(0, held.findLastIndex(({ sinceMs }) => sinceMs <= untilMs) + 1)
      if (held.length > 0) this.#releaseLater(shard)
      else this.#held.delete(shard)
      for (const { record } of due) this.#appliedNow(...record)
    })
  }

  #mustWait(shard: number): boolean {
    return acknowledgerOf(this.#membership, shard) === this.#membership.number && this.#mayBeClaimed(shard)
  }

  /** A node that was partitioned together with its server has heard its own heartbeats all the time. So another node may have seemed unresponsive, and have been the leader until just now. */
  #mayBeClaimed(shard: number): boolean {
    const { table, number } = this.#membership
    if (this.#membership.isClaimed(shard)) return true
    if (this.#log.sinceFailureMs >= unresponsiveMs) return false
    const { ready } = table.rows[shard]!
    if (ready[0] !== number) return true
    // no node stands in for the first one of the table because of a single lost response
    return this.#log.sureMs < unresponsiveMs && ready.some((node) => node !== number && !this.#membership.isAlive(node))
  }

  #appliedNow(...[shard, offset, refusals, publisher, isPartial]: Applied): void {
    const { number } = this.#membership
    const nowMs = this.#clock.monotonicMs()
    if (acknowledgerOf(this.#membership, shard) === number) this.#leaderMs[shard] = nowMs
    else if (!(nowMs - this.#leaderMs[shard]! < ackGraceMs)) return
    const writer = Math.floor(publisher / publisherEpochs)
    if (writer === number) return this.#onApplied(shard, offset, refusals, isPartial)
    if (writer === 0) return
    if (this.#waiting.size === 0) queueMicrotask(() => this.#send())
    let acks = this.#waiting.get(writer)
    if (acks === undefined) this.#waiting.set(writer, (acks = { offsets: [], refusals: [] }))
    if (refusals !== null) acks.refusals.push([acks.offsets.length, refusals])
    if (isPartial) (acks.partial ??= []).push(acks.offsets.length)
    acks.offsets.push(shard, offset)
  }

  #send(): void {
    for (const [writer, acks] of this.#waiting) this.#bus.publish(subjectOf(writer), { body: acks })
    this.#waiting.clear()
  }

  stop(): void {
    this.#unsubscribe()
  }
}
