// Reports this node's disk space to the hive, and keeps the node from taking a replica that does not fit. The planner
// uses the same reports, but they may be outdated. So the node checks twice: before a copy, with the size that the
// source reports, and afterwards, with the real size. Retention does not count a replica until it has passed the second
// check and become in-sync. The source is the node from which a replica is copied.
import { PromhiveError } from '../../core/base/errors.ts'
import { Serial } from '../../core/base/serial.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { untilSecond, type Clock, type Timer } from '../../core/ports/clock.ts'
import { keptBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { diskSpaceOf, type Membership } from '../../../actors/membership/membership.ts'
import { housekeepingEveryMs, pollEveryMs } from '../../../actors/membership/timers.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { filesBelow } from '../../core/ports/files-below.ts'
import type { BlockImports } from '../repair/block-imports.ts'
import type { DiskReport } from '../../../protocols/bus/heartbeat.ts'

export type DiskRoomDependencies = Readonly<{
  workers: Pick<StorageWorkers, 'requestAll' | 'holds'>
  membership: Membership
  disk: Disk
  clock: Clock
  dataDirectory: string
  /** The retention's size limit; 0 if there is none. */
  limitBytes: () => number
  /** What the replicas have yet to import from blocks with series of all shards, such as those of a backup. */
  imports: Pick<BlockImports, 'pendingSizes'>
}>

/** How long the size of a copy that did not fit is remembered, so that it is not downloaded again and again. */
const rememberMs = 600_000

export class DiskRoom {
  readonly #deps: DiskRoomDependencies
  readonly #measuring = new Serial()
  /**
   * `replicas`: pairs of shard and bytes. `shards`: the number of shards when they were measured. `pending`: the bytes
   * that they have yet to import. Null until the first measurement.
   */
  #sizes: Pick<DiskReport, 'replicas' | 'shards' | 'pending'> | null = null
  /** `inputs` describes the table, replicas and imports at that time; a change causes a new measurement. */
  #lastMeasurement: Readonly<{ inputs: string; atMs: number }> | null = null
  /** The real sizes of the copies that have failed the second check. */
  readonly #oversized = new Map<ShardId, Readonly<{ bytes: number; atMs: number }>>()
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: DiskRoomDependencies) {
    this.#deps = deps
    // A node without replicas has nothing to measure, and can report at once
    if (this.#heldShards().length === 0) this.#sizes = { replicas: [], shards: deps.membership.table.rows.length }
    void this.#poll()
  }

  #heldShards(): ShardId[] {
    const { membership, workers } = this.#deps
    return [...membership.table.rows.keys()].filter((shard) => workers.holds(shard))
  }

  async #poll(): Promise<void> {
    const { membership, clock, imports } = this.#deps
    const inputs = [membership.table.revision, ...this.#heldShards(), ...imports.pendingSizes()].join()
    const last = this.#lastMeasurement
    if (last === null || inputs !== last.inputs || clock.monotonicMs() - last.atMs >= housekeepingEveryMs) {
      this.#lastMeasurement = { inputs, atMs: clock.monotonicMs() }
      // While a worker restarts, the last sizes stay in use.
      await this.#measure().catch(() => {})
    }
    if (!this.#isStopped) this.#timer = clock.after(untilSecond(clock, pollEveryMs), () => void this.#poll())
  }

  #measure(): Promise<void> {
    const { membership, workers, imports } = this.#deps
    return this.#measuring.run(async () => {
      const shards = membership.table.rows.length
      const pending = imports.pendingSizes()
      const sizesByWorker = await workers.requestAll(operations.replicaSizes, null)
      this.#sizes = { shards, pending, replicas: sizesByWorker.flat() }
    })
  }

  /** For this node's heartbeats; undefined until the replicas have been measured. */
  report(): DiskReport | undefined {
    const { disk, dataDirectory, limitBytes } = this.#deps
    if (this.#sizes === null) return undefined
    try {
      const stagedBytes = this.#stagedBytes()
      const space = disk.space(dataDirectory)
      const sizes = { ...this.#sizes, limitBytes: limitBytes() }
      // The file system reports no sizes
      if (space === null) return { ...sizes, freeBytes: Number.MAX_SAFE_INTEGER, isSizeUnknown: true }

      // Downloads count as free space, because the full size of their replicas is counted anyway. `reservedBytes` is
      // the free space that new replicas must leave for new samples.
      const freeBytes = space.freeBytes + stagedBytes
      return { ...sizes, freeBytes, reservedBytes: keptBytes({ ...space, freeBytes }, 'addition') }
    } catch (thrown) {
      // A failing disk must not stop the heartbeats.
      if (thrown instanceof PromhiveError) return { ...this.#sizes, limitBytes: 0, freeBytes: 0 }
      throw thrown
    }
  }

  /** The size of the unfinished downloads of replicas. Their directories are named by the shard's number. */
  #stagedBytes(): number {
    const { disk, dataDirectory } = this.#deps
    const incoming = `${dataDirectory}/promhive/incoming`
    const names = disk.exists(incoming) ? disk.list(incoming) : []
    const files = names.filter((name) => /^\d+$/.test(name)).flatMap((name) => filesBelow(disk, `${incoming}/${name}`))
    return files.reduce((sum, path) => sum + disk.stat(path).sizeBytes, 0)
  }

  /** The first check: whether replicas of these shards fit beside this node's present replicas. */
  admits(added: readonly ShardId[]): boolean {
    const { membership, clock } = this.#deps
    const space = diskSpaceOf(membership)
    const sizeOf = (shard: ShardId): number => {
      const oversized = this.#oversized.get(shard)
      const isRecent = oversized !== undefined && clock.monotonicMs() - oversized.atMs < rememberMs
      return isRecent ? oversized.bytes : space.sizeOf(membership.number, shard)
    }
    const shards = new Set([...this.#heldShards(), ...added])
    const bytes = shards.values().reduce((sum, shard) => sum + sizeOf(shard), 0)
    return space.fits(membership.number, bytes)
  }

  /**
   * The second check: measures a replica that was just copied, and returns whether the node stays within its retention
   * limit. If not, remembers the replica's size for `admits`.
   */
  async fitsAfterCopy(shard: ShardId): Promise<boolean> {
    const { limitBytes, clock } = this.#deps
    if (limitBytes() === 0) return true
    await this.#measure()
    const { replicas } = this.#sizes!
    const totalBytes = replicas.reduce((sum, [, bytes]) => sum + bytes, 0)
    if (totalBytes <= limitBytes()) return true

    const [, copiedBytes = 0] = replicas.find(([id]) => id === shard) ?? []
    this.#oversized.set(shard, { bytes: copiedBytes, atMs: clock.monotonicMs() })
    return false
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }
}
