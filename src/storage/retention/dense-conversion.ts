// Decides which block is converted to a dense one next (--storage.dense-after), and keeps the progress for metrics and
// pages. Only one block of the node is converted at a time, which bounds the memory, disk space and CPU that it takes.
//
//   old enough ─▶ no hold ─▶ older releases are locked out ─▶ its worker writes, compares and replaces it
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { lacksRoom } from '../../core/ports/disk-reserve.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import type { ConversionHold, ConversionState } from '../shards/shared/conversion.ts'
import { operations } from '../shards/shared/operations.ts'
import type { BlockSize } from '../shards/shared/worker-protocol.ts'
import { isDense } from '../tsdb/block/meta.ts'

type Amount = Readonly<{ blocks: number; bytes: number }>

export type ConversionStatus = Readonly<{
  /** 0 if no blocks are converted. */
  afterMs: number
  /** False in about the first minute after a start, in which the amounts are 0. */
  knowsBlocks: boolean
  dense: Amount
  /** The plain blocks that are old enough, including those that are held. */
  pending: Amount
  /** The block that is being converted. */
  current: string | null
  /** One entry for each reason. */
  holds: readonly (ConversionHold & Readonly<{ blocks: number }>)[]
  /** These three count from the start of the process. */
  converted: number
  failures: number
  savedBytes: number
}>

export type DenseConversionDependencies = Readonly<{
  options: Readonly<{ denseAfterMs?: number; sidecarSign?: string | undefined }>
  clock: Clock
  logger: Logger
  workers: Pick<StorageWorkers, 'requestAll'>
  layout: Readonly<{ markDense(): void }>
  hive: Readonly<{ allowDenseBlocks(): Promise<string | null> }> | undefined
}>

const pollMsMin = 10
const pollMsMax = 500
/** A failure is likely to recur, and each attempt may write the whole block. */
const retryFailureMs = 3_600_000

export class DenseConversion {
  readonly #deps: DenseConversionDependencies
  readonly #afterMs: number
  #blocks = new Map<string, BlockSize>()
  /** The blocks that are yet to be tried in this round; the next one is last. */
  #queue: BlockSize[] = []
  readonly #held = new Map<string, Readonly<{ hold: ConversionHold; retryMs: number }>>()
  readonly #totals = { converted: 0, failures: 0, savedBytes: 0 }
  #current: string | null = null
  #knowsBlocks = false
  #isRunning = false
  #isStopped = false

  constructor(deps: DenseConversionDependencies) {
    this.#deps = deps
    this.#afterMs = deps.options.denseAfterMs ?? 0
  }

  status(): ConversionStatus {
    const pending = this.#pending()
    const holds = pending.flatMap(({ meta }) => this.#held.get(meta.ulid)?.hold ?? [])
    const byReason = Map.groupBy(holds, ({ reason }) => reason)
    return {
      afterMs: this.#afterMs,
      knowsBlocks: this.#knowsBlocks,
      dense: amountOf(this.#dense()),
      pending: amountOf(pending),
      current: this.#current,
      holds: Array.from(byReason.values(), (same) => ({ ...same[0]!, blocks: same.length })),
      ...this.#totals,
    }
  }

  /** Takes the blocks of all workers. */
  observe(blocks: readonly BlockSize[]): void {
    this.#knowsBlocks = true
    this.#blocks = new Map(blocks.map((block) => [block.meta.ulid, block]))
    this.forget([...this.#held.keys()].filter((ulid) => !this.#blocks.has(ulid)))
  }

  forget(removed: Iterable<string>): void {
    for (const ulid of removed) {
      this.#blocks.delete(ulid)
      this.#held.delete(ulid)
    }
  }

  /** Begins a round in which each pending block is tried once. The newest come first, because they stay longest. */
  start(): void {
    this.#queue = this.#pending().sort((a, b) => a.meta.maxTime - b.meta.maxTime)
    if (!this.#isRunning) void this.#run()
  }

  /** A running conversion is cancelled when its worker closes. */
  stop(): void {
    this.#isStopped = true
  }

  /** Closes the hive and the data directory to releases that cannot read dense blocks, or returns what prevents it. */
  async lockOutOlderReleases(): Promise<ConversionHold | null> {
    const { hive, layout } = this.#deps
    try {
      const why = (await hive?.allowDenseBlocks()) ?? null
      // Dense blocks that a node has brought along need the mark, whatever the other members run
      if (!this.#isStopped && (why === null || this.#dense().length > 0)) layout.markDense()
      return why === null ? null : { reason: 'members', why }
    } catch (thrown) {
      return { reason: lacksRoom(thrown) ? 'space' : 'busy', why: messageOf(thrown) }
    }
  }

  #dense(): BlockSize[] {
    return [...this.#blocks.values()].filter(({ meta }) => isDense(meta))
  }

  #pending(): BlockSize[] {
    if (this.#afterMs === 0) return []
    const untilMs = this.#deps.clock.nowMs() - this.#afterMs
    return [...this.#blocks.values()].filter(({ meta }) => !isDense(meta) && meta.maxTime <= untilMs)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    try {
      // Even without the flag, dense blocks come from other nodes and from backups
      if (this.#dense().length > 0) await this.lockOutOlderReleases()
      // The last round may have ended with an error while a worker was converting
      if (this.#queue.length > 0) await this.#outcome()
      while (this.#queue.length > 0 && !this.#isStopped) await this.#convert(this.#queue.pop()!)
    } catch (thrown) {
      if (!this.#isStopped)
        this.#deps.logger.warn({ err: messageOf(thrown) }, 'The conversion to dense blocks is interrupted')
    } finally {
      this.#isRunning = false
      this.#current = null
    }
  }

  async #convert({ meta: { ulid }, sizeBytes }: BlockSize): Promise<void> {
    const { clock, workers } = this.#deps
    if (!this.#blocks.has(ulid) || clock.monotonicMs() < (this.#held.get(ulid)?.retryMs ?? 0)) return
    const hold = (await this.#holdOf(ulid)) ?? (await this.lockOutOlderReleases())
    if (hold !== null) return this.#hold(ulid, hold)
    if (this.#isStopped) return

    this.#held.delete(ulid)
    this.#current = ulid
    await workers.requestAll(operations.startConversion, { ulid })
    const outcome = await this.#outcome()
    this.#current = null
    if (outcome.kind === 'held') this.#hold(ulid, outcome.hold)
    if (outcome.kind !== 'converted') return

    this.#blocks.delete(ulid)
    if (outcome.block !== null) this.#blocks.set(outcome.block.meta.ulid, outcome.block)
    this.#totals.converted++
    this.#totals.savedBytes += sizeBytes - (outcome.block?.sizeBytes ?? 0)
  }

  async #holdOf(ulid: string): Promise<ConversionHold | null> {
    const { options, workers } = this.#deps
    if (options.sidecarSign !== undefined) return sidecarHold(options.sidecarSign)
    return (await workers.requestAll(operations.conversionHold, { ulid })).find((hold) => hold !== null) ?? null
  }

  /** Waits until no worker converts a block. It polls, because a long request would keep the workers from scaling. */
  async #outcome(): Promise<ConversionState> {
    const { clock, workers } = this.#deps
    for (let waitMs = pollMsMin; !this.#isStopped; waitMs = Math.min(2 * waitMs, pollMsMax)) {
      const states = await workers.requestAll(operations.conversionState, null)
      if (states.every(({ kind }) => kind !== 'running'))
        return states.find(({ kind }) => kind !== 'idle') ?? { kind: 'idle' }
      await clock.sleep(waitMs)
    }
    return { kind: 'idle' }
  }

  #hold(ulid: string, hold: ConversionHold): void {
    const { clock, logger } = this.#deps
    const hasFailed = hold.reason === 'failure'
    if (hasFailed) {
      this.#totals.failures++
      logger.error({ block: ulid, err: hold.why }, 'cannot convert a block to a dense one: it stays as it is')
    } else if (!this.#held.values().some((other) => other.hold.reason === hold.reason))
      logger[hold.reason === 'busy' ? 'info' : 'warn']({ block: ulid, ...hold }, 'A conversion to a dense block waits')
    this.#held.set(ulid, { hold, retryMs: hasFailed ? clock.monotonicMs() + retryFailureMs : 0 })
  }
}

function sidecarHold(sign: string): ConversionHold {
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
