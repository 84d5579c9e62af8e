// Chooses the blocks that are converted to dense ones (--storage.dense-after), and keeps the progress for metrics and
// pages. rewrite-driver.ts has them rewritten. Before the first conversion, releases that cannot read dense blocks
// are locked out of the data directory and the hive.
import { messageOf } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { lacksRoom } from '../../core/ports/disk-reserve.ts'
import type { RewriteHold, RewriteOutcome } from '../shards/shared/rewrites.ts'
import type { BlockSize } from '../shards/shared/worker-protocol.ts'
import { isDense, type BlockMeta } from '../tsdb/block/meta.ts'
import { countHolds, type RewriteDriver, type RewritePlan } from './rewrite-driver.ts'

type Amount = Readonly<{ blocks: number; bytes: number }>

export type ConversionStatus = Readonly<{
  /** 0 if no blocks are converted. */
  afterMs: number
  /** False in about the first minute after a start, in which the amounts are 0. */
  knowsBlocks: boolean
  dense: Amount
  /** The plain blocks that are old enough, including those that cannot be converted now. */
  pending: Amount
  /** One entry for each reason. */
  holds: readonly (RewriteHold & Readonly<{ blocks: number }>)[]
  // These three count from the start of the process.
  converted: number
  failures: number
  savedBytes: number
}>

export type DenseConversionDependencies = Readonly<{
  /** `sidecarSign` describes what suggests that a Thanos sidecar uses the directory; undefined if nothing does. */
  options: Readonly<{ denseAfterMs?: number; sidecarSign?: string | undefined }>
  clock: Clock
  driver: RewriteDriver
  /** Undefined on a single server. */
  hive: Readonly<{ allowDenseBlocks(): Promise<void> }> | undefined
}>

export class DenseConversion implements RewritePlan {
  readonly kind = 'dense'
  readonly #deps: DenseConversionDependencies
  /** The age from which blocks are converted; 0 if none are. */
  readonly #afterMs: number
  #blocks = new Map<string, BlockSize>()
  readonly #totals = { converted: 0, failures: 0, savedBytes: 0 }
  #knowsBlocks = false

  constructor(deps: DenseConversionDependencies) {
    this.#deps = deps
    this.#afterMs = deps.options.denseAfterMs ?? 0
  }

  status(): ConversionStatus {
    const { driver } = this.#deps
    return {
      afterMs: this.#afterMs,
      knowsBlocks: this.#knowsBlocks,
      dense: amountOf(this.#denseBlocks()),
      pending: amountOf(this.#pendingBlocks()),
      holds: countHolds(driver.holds(this)),
      ...this.#totals,
    }
  }

  /** Updates the list of blocks from the reports of all storage workers. */
  observe(blocks: readonly BlockSize[]): void {
    this.#knowsBlocks = true
    this.#blocks = new Map(blocks.map((block) => [block.meta.ulid, block]))
  }

  forget(removed: Iterable<string>): void {
    for (const ulid of removed) this.#blocks.delete(ulid)
  }

  /** To be called after each `observe`. */
  start(): void {
    // Even without the flag, dense blocks come from other nodes and from backups
    if (this.#denseBlocks().length > 0) void this.lockOutOlderReleases()
    if (this.#pendingBlocks().length > 0) this.#deps.driver.start(this)
  }

  /** The newest blocks come first, because they stay longest. */
  beginRound(): Promise<BlockMeta[]> {
    const metas = this.#pendingBlocks().map(({ meta }) => meta)
    return Promise.resolve(metas.sort((a, b) => a.maxTime - b.maxTime).reverse())
  }

  isPending(ulid: string): boolean {
    return this.#blocks.has(ulid)
  }

  findHold(): RewriteHold | null {
    const { sidecarSign } = this.#deps.options
    return sidecarSign === undefined ? null : sidecarHold(sidecarSign)
  }

  prepare(): Promise<RewriteHold | null> {
    return this.lockOutOlderReleases()
  }

  noteOutcome({ ulid }: BlockMeta, outcome: RewriteOutcome): void {
    if (outcome.kind === 'held' && outcome.hold.reason === 'failure') this.#totals.failures++
    if (outcome.kind !== 'replaced') return

    this.#blocks.delete(ulid)
    if (outcome.block !== null) this.#blocks.set(outcome.block.meta.ulid, outcome.block)
    this.#totals.converted++
    this.#totals.savedBytes += outcome.freed.bytes
  }

  /** Closes the hive to releases that cannot read dense blocks, or returns what prevents it. */
  async lockOutOlderReleases(): Promise<RewriteHold | null> {
    try {
      await this.#deps.hive?.allowDenseBlocks()
      return null
    } catch (thrown) {
      return { reason: lacksRoom(thrown) ? 'space' : 'busy', why: messageOf(thrown) }
    }
  }

  #denseBlocks(): BlockSize[] {
    return [...this.#blocks.values()].filter(({ meta }) => isDense(meta))
  }

  #pendingBlocks(): BlockSize[] {
    if (this.#afterMs === 0) return []
    const oldEnoughMs = this.#deps.clock.nowMs() - this.#afterMs
    return [...this.#blocks.values()].filter(({ meta }) => !isDense(meta) && meta.maxTime <= oldEnoughMs)
  }
}

function sidecarHold(sign: string): RewriteHold {
  return {
    reason: 'sidecar',
    why:
      `a Thanos sidecar seems to upload from the data directory (${sign}), and cannot read dense blocks: ` +
      'use --objstore.config-file or --storage.whole-blocks.path',
  }
}

function amountOf(blocks: readonly BlockSize[]): Amount {
  return { blocks: blocks.length, bytes: blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) }
}
