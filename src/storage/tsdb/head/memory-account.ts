// Keeps the series of one shard within their memory. Below nine tenths of it, all new series are admitted. The last
// tenth is a reserve, of which each job may take only a part of what is left, so the job that grows fastest is refused
// first, and others can still add a target. Before a series is admitted to the reserve or refused, the series that have
// ended are retired to make room.
//
// An exact figure takes a pass over the head. So new series are added with their highest possible cost, and the pass is
// made only when this upper bound reaches the reserve. All replicas must make it at the same record, so the account
// depends on the log alone, and is kept in snapshots.
//
// Kept series are those that count for the memory: a writer still has a ref to them, or their newest sample is recent
// (series-usage.ts). To retire series means to write them to blocks early, so that they cease to count.
import { seriesCost, type Retirement, type SeriesUsage } from './series-usage.ts'

/** What a snapshot keeps. The fields are explained in `MemoryAccount`. */
export type MemoryState = Readonly<{
  bytes: number
  unsureBytes: number
  leavingBytes: number
  releasedBytes: number
  retiredBytes: number
  bytesMax: number
  growth: readonly (readonly [job: string | null, growth: Growth])[]
}>
/** What a job has taken of the reserve, and whether it was refused since the last `age`. */
type Growth = Readonly<{ bytes: number; wasRefused: boolean }>

/** The fraction of the memory at which the reserve begins. */
export const reserveFrom = 0.9
/** Within the reserve, the memory is counted again if the upper bound may be too high by more than this share. */
const unsureShareMax = 0.01
/** Series are retired only if that frees this part of the memory, because each retirement writes blocks. */
const retiredShareMin = 0.02
/**
 * Limits the rate of retirements, in multiples of the memory limit: they may free `burst` at once, and then `perAge`
 * for each call of `age`. Without this bound, a target that replaces its series every few scrapes would never be
 * refused, and would fill the disk with blocks that no query can read.
 */
const retiredMax = { burst: 10, perAge: 0.5 }

export class MemoryAccount {
  readonly #usage: SeriesUsage
  /** An upper bound for the memory of the kept series. */
  #bytes: number
  /** By how much that bound may be too high. */
  #unsureBytes: number
  /** The memory of series that have just ceased to count, and stay in the head until their block is written. */
  #leavingBytes: number
  /**
   * The estimated memory of series that may have ended since a retirement was last considered. Infinity: unknown.
   */
  #releasedBytes: number
  /** What recent retirements have freed. */
  #retiredBytes: number
  /**
   * What each job has taken of the reserve. Jobs with hardly any series share the key null, so inventing jobs gains
   * nothing.
   */
  readonly #growth: Map<string | null, Growth>
  /** The memory limit that came with the newest record. */
  bytesMax: number

  constructor(usage: SeriesUsage, state?: MemoryState) {
    this.#usage = usage
    this.#bytes = state?.bytes ?? usage.keptBytes()
    this.#unsureBytes = state?.unsureBytes ?? 0
    this.#leavingBytes = state?.leavingBytes ?? 0
    this.#releasedBytes = state?.releasedBytes ?? Infinity
    this.#retiredBytes = state?.retiredBytes ?? 0
    this.#growth = new Map(state?.growth)
    this.bytesMax = state?.bytesMax ?? Infinity
  }

  state(): MemoryState {
    const { bytesMax } = this
    return {
      bytes: this.#bytes,
      unsureBytes: this.#unsureBytes,
      leavingBytes: this.#leavingBytes,
      releasedBytes: this.#releasedBytes,
      retiredBytes: this.#retiredBytes,
      bytesMax,
      growth: [...this.#growth],
    }
  }

  /** A lower bound for the memory in use. */
  get bytesAtLeast(): number {
    return Math.max(0, this.#bytes - this.#unsureBytes)
  }

  /** Whether memory is so short that the head's oldest window of time should be cut into a block as early as it can. */
  get awaitsCut(): boolean {
    return this.freeBytes < this.bytesMax / 2
  }

  get freeBytes(): number {
    return this.bytesMax - this.#bytes - this.#leavingBytes
  }

  /** Whether the reserve is reached, so that `admits` must be asked. It may count the memory again, to be sure. */
  reachesReserve(): boolean {
    const reserveBytes = this.bytesMax * (1 - reserveFrom)
    const mayBeReached = this.freeBytes < reserveBytes
    if (!mayBeReached) return false
    if (this.#unsureBytes > this.bytesMax * unsureShareMax) this.#recount()
    return this.freeBytes < reserveBytes
  }

  /** Whether `retiredMax` allows another retirement. Version 1 of the accounting rules never retires series. */
  get mayRetire(): boolean {
    return this.#usage.accounting > 1 && this.#retiredBytes < this.bytesMax * retiredMax.burst
  }

  /**
   * Decides whether to retire series, and updates the account if so. Returns the memory that this frees; null if they
   * are not to be retired.
   */
  retire(retirement: Retirement): number | null {
    // The pass over the head is worthwhile only if enough series may have ended since the last one
    const haveFewEnded = this.#releasedBytes < this.bytesMax * unsureShareMax
    if (!this.mayRetire || haveFewEnded) return null

    this.#releasedBytes = 0
    const remainingBytes = this.#usage.keptBytes(retirement)
    const freedBytes = this.#bytes + this.#leavingBytes - remainingBytes
    if (freedBytes < this.bytesMax * retiredShareMin) return null
    // In a flood, most series have ended after a single sample, and making room would only admit more of them
    if (this.#usage.isFlood(retirement)) return null

    this.#retiredBytes += freedBytes
    this.#leavingBytes = 0
    this.#recount(remainingBytes)
    return freedBytes
  }

  /** Whether any job has taken some of the reserve. */
  get hasGrowth(): boolean {
    return this.#growth.size > 0
  }

  /** Takes a retired series off its job's growth: a job that only replaces its series does not grow. */
  refund(job: string, bytes: number): void {
    const growth = this.#growth.get(job)
    if (growth === undefined) return
    if (growth.bytes <= bytes) this.#growth.delete(job)
    else this.#growth.set(job, { ...growth, bytes: growth.bytes - bytes })
  }

  /** Notes that a series has lost its last ref. */
  noteReleased(bytes: number): void {
    this.#releasedBytes += bytes
  }

  /** Decides whether a job may take more of the reserve, and records the outcome in the job's growth. */
  admits(job: string | null, bytes: number): boolean {
    const growth = this.#growth.get(job) ?? { bytes: 0, wasRefused: false }
    // Growth is the sum of highest possible costs, about twice the real ones, so a job gets about half of what was left
    const isAdmitted = growth.bytes + bytes <= 2 * this.freeBytes
    if (isAdmitted) this.#growth.set(job, { ...growth, bytes: growth.bytes + bytes })
    else if (!growth.wasRefused && growth.bytes > 0) this.#growth.set(job, { ...growth, wasRefused: true })
    return isAdmitted
  }

  /** Charges a new series with its highest possible cost. */
  add(bytesAtMost: number): void {
    this.#bytes += bytesAtMost
    this.#unsureBytes += bytesAtMost
  }

  /**
   * Notes that about `bytes` no longer count; by default, an unknown amount. The upper bound stays as it is until the
   * memory is counted again, so it only becomes less exact.
   */
  remove(bytes = Infinity): void {
    this.#unsureBytes += bytes
  }

  /** Called every few minutes. A job's growth fades, unless the job still brings series that are refused. */
  age(): void {
    this.#releasedBytes = Infinity
    this.#retiredBytes = Math.max(0, this.#retiredBytes - this.bytesMax * retiredMax.perAge)
    this.#leavingBytes = 0
    for (const [job, { bytes, wasRefused }] of this.#growth) {
      if (bytes < seriesCost.series) this.#growth.delete(job)
      else this.#growth.set(job, { bytes: wasRefused ? bytes : bytes / 2, wasRefused: false })
    }
  }

  /**
   * Runs `advance`, after which the series of the oldest window no longer count. Their memory stays taken until the
   * next `age`.
   * @param isAfterOutage whether the shard has had no samples since that window. The same series are then about to be
   * added again, so they must not also count as leaving.
   */
  passWindow(advance: () => void, isAfterOutage: boolean): void {
    const bytesBefore = isAfterOutage ? 0 : this.#usage.keptBytes()
    advance()
    this.#recount()
    this.#leavingBytes = Math.max(0, bytesBefore - this.#bytes)
    this.#releasedBytes = Infinity
  }

  #recount(bytes = this.#usage.keptBytes()): void {
    this.#bytes = bytes
    this.#unsureBytes = 0
    if (this.#bytes < this.bytesMax / 2) this.#growth.clear()
  }
}
