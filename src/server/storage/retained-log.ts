// Wraps the write-ahead log of a single server, which remote write reads as well as the shards. The shards call `trim`,
// and remote write calls `keepFrom`. A record is removed only when neither needs it.
import type { EmbeddedLog } from '../../../cluster/embedded/log.ts'
import type { Backlog } from '../../storage/shards/shared/backlog.ts'
import type { OwnLog } from '../../storage/retention/log-retention.ts'
import type { ReadableLog } from '../../storage/shards/main/workers.ts'

export class RetainedLog implements ReadableLog, OwnLog {
  readonly #log: EmbeddedLog
  readonly #shards: number
  /**
   * The last offset of each shard when the server started. Later records can be read without the earlier ones, because
   * a new run writes the labels of each series again.
   */
  readonly endsAtOpen: readonly number[]
  /** By shard: the first offset that its snapshots need, as given to `trim`. */
  readonly #snapshotsNeedFrom: number[]
  /** By shard: the first offset that remote write needs, as given to `keepFrom`. */
  readonly #remoteWriteNeedsFrom: number[]
  #backlog: Backlog | null = null

  /**
   * @param isHeld if true, nothing is trimmed before the first call of `keepFrom`. That protects the records of remote
   * write, which opens later than the shards.
   */
  constructor(log: EmbeddedLog, shards: number, isHeld: boolean) {
    this.#log = log
    this.#shards = shards
    this.endsAtOpen = Array.from({ length: shards }, (_, shard) => log.end(shard))
    this.#snapshotsNeedFrom = this.endsAtOpen.map(() => 0)
    this.#remoteWriteNeedsFrom = this.endsAtOpen.map(() => (isHeld ? 0 : Infinity))
  }

  /** Size on the disk. */
  get bytes(): number {
    return this.#log.size().bytes
  }
  /** The number of the file that is being written. */
  get segment(): number {
    return this.#log.size().lastSegment
  }

  /** The part of the log that remote write has yet to send; null until remote write has called `attachBacklog`. */
  get backlog(): Backlog | null {
    return this.#backlog
  }

  attachBacklog(backlog: Backlog): void {
    this.#backlog = backlog
  }

  /** The size that would remain if each shard released its records up to and including its offset. */
  bytesAfter(offsets: readonly number[]): number {
    return this.#log.bytesAfter(offsets)
  }

  beginSegment(): Promise<void> {
    return this.#log.beginSegment()
  }

  /** The shards whose snapshots need older records than remote write does. A new snapshot would release these. */
  heldBySnapshots(): number[] {
    const neededFrom = (shard: number): number => Math.max(this.#snapshotsNeedFrom[shard]!, this.first(shard))
    return [...this.#remoteWriteNeedsFrom.keys()].filter(
      (shard) => neededFrom(shard) < this.#remoteWriteNeedsFrom[shard]!,
    )
  }

  /** Resolves when the files that nobody needs are removed. */
  async whenTrimmed(): Promise<void> {
    // A trim to the first record releases no further records, so it only completes the earlier trims
    for (let shard = 0; shard < this.#shards; shard++) await this.#log.trim(shard, this.first(shard))
  }

  /** Keeps the records of a shard from `offset` on; Infinity: none have to be kept. */
  async keepFrom(shard: number, offset: number): Promise<void> {
    this.#remoteWriteNeedsFrom[shard] = offset
    await this.#trimUnneeded(shard)
  }

  /** Notes that the snapshots of a shard no longer need the records before an offset. */
  async trim(shard: number, before: number): Promise<void> {
    this.#snapshotsNeedFrom[shard] = Math.max(this.#snapshotsNeedFrom[shard] ?? 0, before)
    await this.#trimUnneeded(shard)
  }

  async #trimUnneeded(shard: number): Promise<void> {
    const before = Math.min(this.#snapshotsNeedFrom[shard]!, this.#remoteWriteNeedsFrom[shard]!)
    if (shard < this.#shards && before > this.#log.first(shard)) await this.#log.trim(shard, before)
  }

  read: ReadableLog['read'] = (shard, from) => this.#log.read(shard, from)
  follow: ReadableLog['follow'] = (...follower) => this.#log.follow(...follower)
  end(shard: number): number {
    return this.#log.end(shard)
  }
  first(shard: number): number {
    return this.#log.first(shard)
  }
  close(): Promise<void> {
    return this.#log.close()
  }
}
