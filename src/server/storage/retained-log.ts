// Wraps the write-ahead log of a single server, which remote write reads as well as the shards. The shards call `trim`,
// and remote write calls `keepFrom`. A record is removed only when neither needs it.
import type { EmbeddedLog } from '../../../cluster/embedded/log.ts'
import type { Backlog } from '../../storage/shards/shared/backlog.ts'
import type { OwnLog } from '../../storage/retention/log-retention.ts'
import type { ReadableLog } from '../../storage/shards/main/workers.ts'

export class RetainedLog implements ReadableLog, OwnLog {
  readonly #log: EmbeddedLog
  readonly #shards: number
  /** The end of each shard's log at the start. Later records do not depend on series labels from before it. */
  readonly endsAtOpen: readonly number[]
  /** By shard: the first offset that its snapshots need, as given to `trim`. */
  readonly #wanted: number[]
  /** By shard: the first offset that remote write needs, as given to `keepFrom`. */
  readonly #retained: number[]
  #backlog: Backlog | null = null

  /**
   * @param isHeld if true, nothing is trimmed before the first call of `keepFrom`. That protects the records of remote
   * write, which opens later than the shards.
   */
  constructor(log: EmbeddedLog, shards: number, isHeld: boolean) {
    this.#log = log
    this.#shards = shards
    this.endsAtOpen = Array.from({ length: shards }, (_, shard) => log.end(shard))
    this.#wanted = this.endsAtOpen.map(() => 0)
    this.#retained = this.endsAtOpen.map(() => (isHeld ? 0 : Infinity))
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

  /** The shards whose snapshots need older records than remote write does. */
  heldBySnapshots(): number[] {
    const neededFrom = (shard: number): number => Math.max(this.#wanted[shard]!, this.first(shard))
    return [...this.#retained.keys()].filter((shard) => neededFrom(shard) < this.#retained[shard]!)
  }

  /** Resolves when the files that nobody needs are removed. Trimming to the first record releases nothing new. */
  async whenTrimmed(): Promise<void> {
    for (let shard = 0; shard < this.#shards; shard++) await this.#log.trim(shard, this.first(shard))
  }

  /** Keeps the records of a shard from `offset` on; Infinity: none have to be kept. */
  async keepFrom(shard: number, offset: number): Promise<void> {
    this.#retained[shard] = offset
    await this.#trim(shard)
  }

  async trim(shard: number, before: number): Promise<void> {
    this.#wanted[shard] = Math.max(this.#wanted[shard] ?? 0, before)
    await this.#trim(shard)
  }

  async #trim(shard: number): Promise<void> {
    const before = Math.min(this.#wanted[shard]!, this.#retained[shard]!)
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
