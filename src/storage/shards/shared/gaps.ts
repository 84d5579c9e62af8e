// Collects what is missing from a response, and turns it into warnings. A caller that passes a `Gaps` to a request gets
// the samples that can be read, rather than an error, when some replicas are down, behind or damaged.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { dateMsMax } from '../../../core/base/time/units.ts'
import type { Loss } from '../../../../protocols/bus/repair-messages.ts'
import { isGap, printSpan } from './losses.ts'

export type GapsOptions = Readonly<{
  /** The start of the range that is read: missing samples before it are not gaps. */
  startMs: number
  /**
   * Whether to omit a shard whose replica lacks part of the range, because values computed over the whole range would
   * be wrong.
   */
  needsWholeRange?: boolean
  /**
   * Whether a rule is reading. Rules accept an in-sync replica that may lack the samples of nodes that are gone
   * (src/replication/reading/hive-view.ts).
   */
  isOfRule?: boolean
}>

export class Gaps {
  readonly startMs: number
  readonly needsWholeRange: boolean
  readonly isOfRule: boolean
  /** The total number of shards. */
  shards = 0
  readonly #unread = new Set<number>()
  /** By shard: samples before this time may be missing. */
  readonly #missingBeforeMs = new Map<number, number>()
  /** By shard: samples that were written from this time on may be missing. */
  readonly #missingSinceMs = new Map<number, number>()
  // The shards with each other kind of gap. The method that adds to a set says what it means.
  readonly #logLost = new Set<number>()
  readonly #logMoving = new Set<number>()
  readonly #newestUnconfirmed = new Set<number>()
  readonly #spooled = new Set<number>()
  readonly #missedRecords = new Set<number>()
  readonly #unapplied = new Set<number>()
  readonly #losses: Loss[] = []
  readonly #unreachableReceivers = new Set<string>()

  constructor({ startMs, needsWholeRange = false, isOfRule = false }: GapsOptions) {
    this.startMs = startMs
    this.needsWholeRange = needsWholeRange
    this.isOfRule = isOfRule
  }

  /** Nothing of the shard can be read. */
  lacksAll(shard: number): void {
    this.#unread.add(shard)
  }

  isUnread(shard: number): boolean {
    return this.#unread.has(shard)
  }

  lacksBefore(shard: number, untilMs: number): void {
    if (untilMs > this.startMs) this.#missingBeforeMs.set(shard, untilMs)
  }

  /** Records written since this time may be missing. This affects any range, because writers may send old samples. */
  lacksSince(shard: number, fromMs: number): void {
    this.#missingSinceMs.set(shard, fromMs)
  }

  /** NATS has lost the shard's log, so any sample may be missing until a log is in use again. */
  lacksLog(shard: number): void {
    this.#logLost.add(shard)
  }

  /** Like `lacksLog`, while NATS moves to other servers as planned. */
  awaitsMovedLog(shard: number): void {
    this.#logMoving.add(shard)
  }

  /**
   * The newest records may be missing: their writer and the node that acked them may both have crashed, and NATS has
   * not responded since.
   */
  lacksNewest(shard: number): void {
    this.#newestUnconfirmed.add(shard)
  }

  /** The replica has not yet received records that their writers have spooled: kept on disk while NATS is down. */
  lacksSpooled(shard: number): void {
    this.#spooled.add(shard)
  }

  /** The replica has not yet received records that their writers have acknowledged, whether spooled or not. */
  lacksUnapplied(shard: number): void {
    this.#unapplied.add(shard)
  }

  /** This member does not respond, and may have acknowledged writes. No sample is known to be missing. */
  mayLackWritesOf(member: string): void {
    this.#unreachableReceivers.add(member)
  }

  /** The shard was read from a replica that has missed a part of the log. */
  lacksMissed(shard: number): void {
    this.#missedRecords.add(shard)
  }

  /** No responding replica has all samples in the time range of this loss. */
  lacksSpan(loss: Loss): void {
    this.#losses.push(loss)
  }

  get isEmpty(): boolean {
    const shardsByReason = [
      this.#unread,
      this.#missingBeforeMs,
      this.#missingSinceMs,
      this.#logLost,
      this.#logMoving,
      this.#newestUnconfirmed,
      this.#missedRecords,
      this.#unapplied,
      this.#spooled,
    ]
    return this.#losses.length === 0 && shardsByReason.every(({ size }) => size === 0)
  }

  /** Whether no sample is known to be missing, and only the ends of logs could not be confirmed. */
  get isOnlyUnconfirmed(): boolean {
    // Each of these two reasons gives one warning, so the numbers are equal if there is no other reason
    const reasons = [this.#missingSinceMs, this.#newestUnconfirmed].filter(({ size }) => size > 0)
    return this.warnings().length === reasons.length
  }

  /** Whether some samples are known to be missing. The other gaps mean that the end of a log cannot be confirmed. */
  get isKnownIncomplete(): boolean {
    const shardsByReason = [this.#unread, this.#missingBeforeMs, this.#missedRecords, this.#unapplied, this.#spooled]
    return this.#losses.length > 0 || shardsByReason.some(({ size }) => size > 0)
  }

  /** Describes what is missing, with one warning for each reason. */
  warnings(): string[] {
    const ofAllShards = (size: number): string => `${size} of ${this.shards} shards`
    const warnings: string[] = []
    if (this.#unread.size > 0)
      warnings.push(
        `partial response: the series of ${ofAllShards(this.#unread.size)} are missing, because no node that has them answers`,
      )
    if (this.#missingBeforeMs.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#missingBeforeMs.size)}, samples from before ${printTimeOrNow(largest(this.#missingBeforeMs.values()))} may be missing, because no node that has them answers`,
      )
    if (this.#missingSinceMs.size > 0) {
      const fromMs = smallest(this.#missingSinceMs.values())
      const samples = fromMs > 0 ? `samples written since ${printTimeOrNow(fromMs)}` : 'samples'
      warnings.push(
        `partial response: in ${ofAllShards(this.#missingSinceMs.size)}, ${samples} may be missing, because this part of the hive is cut off`,
      )
    }
    if (this.#logLost.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#logLost.size)}, samples may be missing until their log continues, because the NATS servers have lost it`,
      )
    if (this.#logMoving.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#logMoving.size)}, samples may be missing until NATS has moved to its new servers`,
      )
    if (this.#newestUnconfirmed.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#newestUnconfirmed.size)}, the last samples before a crash may be missing, because the NATS servers have not answered since`,
      )
    if (this.#spooled.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#spooled.size)}, samples are missing that wait on the disk of a node for the NATS servers`,
      )
    if (this.#unapplied.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#unapplied.size)}, the newest samples are missing, because they have not reached a replica yet`,
      )
    if (this.#missedRecords.size > 0)
      warnings.push(
        `partial response: in ${ofAllShards(this.#missedRecords.size)}, samples may be missing, because the only node that answers has not caught up since it was down`,
      )
    for (const [reason, losses] of Map.groupBy(this.#losses, describeLoss)) {
      const span = {
        startMs: smallest(losses.map(({ startMs }) => startMs)),
        endMs: largest(losses.map(({ endMs }) => endMs)),
      }
      warnings.push(`partial response: samples ${printSpan(span)} may be missing, because ${reason}`)
    }
    return warnings
  }

  /** Describes what may be missing, although the response does not count as partial. */
  infos(): string[] {
    return Array.from(
      this.#unreachableReceivers,
      (member) =>
        `node ${member} receives writes and does not respond: if it is still running, samples that it has acknowledged meanwhile may be missing`,
    )
  }
}

function describeLoss(loss: Loss): string {
  if (loss.isImport === true) return 'blocks have yet to be imported'
  return isGap(loss) ? 'the replicas that had them are gone' : 'files are damaged, and no intact copy is available'
}

function printTimeOrNow(ms: number): string {
  return Number.isFinite(ms) && Math.abs(ms) < dateMsMax ? new Date(ms).toISOString() : 'now'
}
