// Makes the storage workers rewrite blocks: to dense ones (dense-conversion.ts), and without the samples that retention
// rules no longer keep (rules/block-expiry.ts). Each of these plans chooses its blocks, and the two take turns. Only
// one block of the node is rewritten at a time, which bounds the memory, disk space and CPU that it takes.
//
//   pending ─▶ no hold of the plan or the worker ─▶ the plan prepares it ─▶ the worker writes, compares and replaces it
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { StorageWorkers } from '../shards/main/workers.ts'
import { operations } from '../shards/shared/operations.ts'
import type { RewriteHold, RewriteKind, RewriteOutcome } from '../shards/shared/rewrites.ts'
import type { BlockMeta } from '../tsdb/block/meta.ts'

export interface RewritePlan {
  readonly kind: RewriteKind
  /** Begins a round. Returns its blocks, in the order in which each is tried once. */
  beginRound(): Promise<readonly BlockMeta[]>
  /** False once a block is gone, or needs no rewrite any more. */
  isPending(ulid: string): boolean
  /** A reason to wait that the workers do not know. */
  findHold(meta: BlockMeta): RewriteHold | null
  /** Called last before each rewrite, to do what must precede it. Returns a hold if that is not possible. */
  prepare(): Promise<RewriteHold | null>
  /** Called after each attempt of a worker, whatever its outcome. */
  noteOutcome(meta: BlockMeta, outcome: RewriteOutcome): Promise<void> | void
}

export type RewriteDriverDependencies = Readonly<{
  clock: Clock
  logger: Logger
  workers: Pick<StorageWorkers, 'requestAll'>
}>

type Progress = {
  /** Whether another round follows the present one. */
  wantsRound: boolean
  /** The blocks that are yet to be tried in this round; the next one is last. */
  queue: BlockMeta[]
  /** By block: its last hold, and the monotonic time before which it is not tried again (0: in the next round). */
  readonly held: Map<string, Readonly<{ hold: RewriteHold; retryAtMs: number }>>
}

const pollMsMin = 10
const pollMsMax = 500
/** A failure is likely to recur, and each attempt may write the whole block. */
const retryFailureMs = hourMs

const messages = {
  dense: {
    held: 'A conversion to a dense block waits',
    failed: 'cannot convert a block to a dense one: it stays as it is',
    interrupted: 'The conversion to dense blocks is interrupted',
  },
  expiry: {
    held: 'Blocks keep their expired samples for now',
    failed: 'cannot apply retention rules to a block: it stays as it is',
    interrupted: 'Retention rules are interrupted: retrying',
  },
} as const

export class RewriteDriver {
  readonly #deps: RewriteDriverDependencies
  readonly #plans = new Map<RewritePlan, Progress>()
  #isRunning = false
  #isStopped = false

  constructor(deps: RewriteDriverDependencies) {
    this.#deps = deps
  }

  /** One hold for each pending block whose last attempt has met one. */
  holds(plan: RewritePlan): RewriteHold[] {
    const held = this.#plans.get(plan)?.held ?? []
    return [...held].filter(([ulid]) => plan.isPending(ulid)).map(([, { hold }]) => hold)
  }

  /** Begins a round of a plan in the background, after the one that is running. */
  start(plan: RewritePlan): void {
    const progress = this.#plans.get(plan) ?? { wantsRound: true, queue: [], held: new Map() }
    progress.wantsRound = true
    this.#plans.set(plan, progress)
    if (!this.#isRunning) void this.#run()
  }

  /** A running rewrite is cancelled when its worker closes. */
  stop(): void {
    this.#isStopped = true
  }

  /**
   * Waits until no worker is busy with a rewrite or a check, and returns the outcome of the last. It polls, because a
   * long request would keep the workers from scaling.
   */
  async untilIdle(): Promise<RewriteOutcome> {
    const { clock, workers } = this.#deps
    for (let waitMs = pollMsMin; !this.#isStopped; waitMs = Math.min(2 * waitMs, pollMsMax)) {
      const states = await workers.requestAll(operations.rewriteState, null)
      const outcomes = states.filter((state) => state.kind !== 'running')
      const areAllDone = outcomes.length === states.length
      if (areAllDone) return outcomes.find(({ kind }) => kind !== 'idle') ?? { kind: 'idle' }
      await clock.sleep(waitMs)
    }
    return { kind: 'idle' }
  }

  async #run(): Promise<void> {
    const hasWork = ({ wantsRound, queue }: Progress): boolean => wantsRound || queue.length > 0
    this.#isRunning = true
    while (!this.#isStopped && this.#plans.values().some(hasWork))
      for (const [plan, progress] of this.#plans) if (hasWork(progress)) await this.#takeTurn(plan, progress)
    this.#isRunning = false
  }

  /** Tries the plan's next block. An error ends its round. */
  async #takeTurn(plan: RewritePlan, progress: Progress): Promise<void> {
    try {
      if (progress.queue.length === 0) {
        progress.wantsRound = false
        progress.queue = (await plan.beginRound()).toReversed()
        for (const ulid of progress.held.keys()) if (!plan.isPending(ulid)) progress.held.delete(ulid)
      }
      const meta = progress.queue.pop()
      if (meta !== undefined) await this.#rewrite(plan, progress, meta)
    } catch (thrown) {
      progress.queue = []
      if (!this.#isStopped) this.#deps.logger.warn({ err: messageOf(thrown) }, messages[plan.kind].interrupted)
    }
  }

  async #rewrite(plan: RewritePlan, progress: Progress, meta: BlockMeta): Promise<void> {
    const { clock, workers } = this.#deps
    const { ulid } = meta
    if (this.#isStopped || !plan.isPending(ulid)) return
    const retryAtMs = progress.held.get(ulid)?.retryAtMs ?? 0
    if (clock.monotonicMs() < retryAtMs) return

    // The last turn may have ended with an error while a worker was busy
    await this.untilIdle()
    const rewrite = { kind: plan.kind, ulid }
    let hold = plan.findHold(meta)
    if (hold === null) {
      const workerHolds = await workers.requestAll(operations.rewriteHold, rewrite)
      hold = workerHolds.find((workerHold) => workerHold !== null) ?? null
    }
    hold ??= await plan.prepare()
    if (hold !== null) return this.#recordHold(plan, progress, ulid, hold)
    if (this.#isStopped || !plan.isPending(ulid)) return

    await workers.requestAll(operations.startRewrite, rewrite)
    const outcome = await this.untilIdle()
    if (outcome.kind === 'held') this.#recordHold(plan, progress, ulid, outcome.hold)
    else progress.held.delete(ulid)
    await plan.noteOutcome(meta, outcome)
  }

  #recordHold({ kind }: RewritePlan, { held }: Progress, ulid: string, hold: RewriteHold): void {
    const { clock, logger } = this.#deps
    const hasFailed = hold.reason === 'failure'
    const isNewReason = !held.values().some((other) => other.hold.reason === hold.reason)
    if (hasFailed) {
      logger.error({ block: ulid, err: hold.why }, messages[kind].failed)
    } else if (isNewReason) {
      const level = hold.reason === 'busy' ? 'info' : 'warn'
      logger[level]({ block: ulid, ...hold }, messages[kind].held)
    }
    held.set(ulid, { hold, retryAtMs: hasFailed ? clock.monotonicMs() + retryFailureMs : 0 })
  }
}

/** One entry for each reason, with the number of its blocks. */
export function countHolds<Hold extends Readonly<{ reason: string }>>(
  holds: readonly Hold[],
): (Hold & Readonly<{ blocks: number }>)[] {
  const byReason = Map.groupBy(holds, ({ reason }) => reason)
  return Array.from(byReason.values(), (sameReason) => ({ ...sameReason[0]!, blocks: sameReason.length }))
}
