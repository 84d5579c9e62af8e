// Applies retention rules (--storage.retention.file) on one node: decides whether they may act, counts the delays of
// new rules and of blocks that have arrived, and gives the storage workers their cutoffs.
// docs/internals/retention-rules.md has the whole mechanism.
//
//   all members have the rules ─▶ their delay has passed ─▶ the clock is trusted ─▶ cutoffs ─▶ block-expiry.ts
import type { StatedRules } from '../../../../protocols/bus/cluster-table.ts'
import type { RetentionHold, RetentionRulesStatus } from '../../../../protocols/http/retention-rules.ts'
import { printDuration } from '../../../core/model/duration.ts'
import type { Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import { blockRetentionMs, outlastsGeneral, withExtension } from '../../../core/model/retention/extension.ts'
import {
  keepEverything,
  noRetentionRules,
  rulesKey,
  type RetentionRule,
  type RetentionRules,
} from '../../../core/model/retention-rules.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { StorageWorkers } from '../../shards/main/workers.ts'
import type { BlockOptions } from '../../shards/shared/worker-protocol.ts'
import { cutoffStepMs } from '../../tsdb/compact/plan.ts'
import { ArrivalDelay } from './arrival-delay.ts'
import { BlockExpiry, type BlockExpiryDependencies } from './block-expiry.ts'
import { RuleDelay } from './delay.ts'

/** What the members of a hive know of each other's rules. */
export interface RuleAgreement {
  publish(rules: RetentionRules, state: Omit<StatedRules, 'digest'>): void
  /** Why the published rules must not act; null if all members have the same rules. */
  obstacle(): string | null
  /** Whether the delay of the published rules has passed on another live member. */
  isInForce(): boolean
  /** Whether all other members have also cancelled a change and returned to these rules, or have them in force. */
  isCancelled(): boolean
  /** The names of the other members whose file differs from their loaded rules, which pauses the delay. */
  pausingNodes(): string[]
  /** Reads the members' latest states. Throws UNAVAILABLE. */
  refresh(): Promise<void>
}

export type RuleSettings = Readonly<{
  blocks: BlockOptions
  /** Undefined without --storage.retention.file. */
  retentionRules?: (RetentionRules & Readonly<{ file: string }>) | undefined
}>

/** The result of a run of the general retention: the limits of time and size that apply to all series. */
export type RetentionRound = Readonly<{
  /** The time from which retention counts back; -Infinity without blocks. */
  newestMs: number
  isClockDoubted: boolean
  /** Whether the general retention removes nothing yet, because it is shorter than that of a restored backup. */
  waitsAfterRestore: boolean
  /** The blocks from which copies for another program have yet to be written. */
  uncopied: ReadonlySet<string>
  /** Whether blocks wait for the delay, because they have arrived from elsewhere. */
  hasArrivals: boolean
}>

export type RuleRetentionDependencies = Omit<BlockExpiryDependencies, 'workers' | 'disagreement' | 'generalCutoffMs'> &
  Readonly<{
    options: Readonly<{ chunkRangeMs: number }>
    clock: Clock
    workers: Pick<StorageWorkers, 'requestAll' | 'setBlockOptions'>
    hive: Readonly<{ id: string; retentionRules: RuleAgreement }> | undefined
    /** What a file of rules says now; null if it is missing or invalid. By default, files count as unchanged. */
    readRules?: ((file: string) => RetentionRules | null) | undefined
  }>

const clockHold = 'the clock has jumped ahead, or differs from the clocks of the hive'

export class RuleRetention {
  readonly #deps: RuleRetentionDependencies
  readonly #delay: RuleDelay
  readonly #arrivals: ArrivalDelay
  readonly #expiry: BlockExpiry
  #settings: RuleSettings
  /** Null until the general retention has run. */
  #lastRound: RetentionRound | null = null
  /** What keeps the rules from acting at all. */
  #hold: RetentionHold | null = null
  /** Why a running delay pauses although the members have the same rules; null if none does. */
  #fileProblem: string | null = null
  /** What the workers have been sent, as JSON. */
  #sentOptionsJson: string
  /** Whether the workers may have cutoffs of the file's rules, and not only those of an extension. */
  #mayWorkersApplyRules = false

  /** @param settings the settings with which the workers were started. */
  constructor(deps: RuleRetentionDependencies, settings: RuleSettings) {
    this.#deps = deps
    this.#settings = settings
    this.#delay = new RuleDelay({ ...deps, dataDirectory: deps.options.dataDirectory, hive: deps.hive?.id ?? '' })
    this.#arrivals = new ArrivalDelay(deps)
    this.#expiry = new BlockExpiry({
      ...deps,
      disagreement: () => this.#disagreement(),
      generalCutoffMs: () => this.#generalCutoffMs(),
    })
    this.#sentOptionsJson = JSON.stringify(this.#blockOptions())
    this.#adoptRules()
  }

  /**
   * Null without --storage.retention.file or an extension. It has no warnings, because the storage alone cannot compute
   * these.
   */
  status(): Omit<RetentionRulesStatus, 'warnings'> | null {
    if (this.#settings.retentionRules === undefined && !outlastsGeneral(this.#settings.blocks)) return null
    const { retentionRules = { ...noRetentionRules, file: '' } } = this.#settings

    const describe = (rules: readonly RetentionRule[]) => rules.map(({ match, timeMs }) => ({ match, timeMs }))
    const { rules, delayMs, file } = retentionRules
    const { isWaiting, sets } = this.#delay
    const { holds, ...progress } = this.#expiry.status()
    const arrivals = this.#arrivals.status(retentionRules, this.#settings.blocks.retentionMs)
    const isAnyDelayRunning = isWaiting || arrivals.length > 0
    const fileProblem = isAnyDelayRunning ? this.#fileProblem : null
    const fileHolds = fileProblem === null ? [] : [{ reason: 'file', why: fileProblem, blocks: null } as const]
    // A hold of all rules hides the holds of single blocks
    const ruleHolds = this.#hold === null ? holds : [this.#hold]

    return {
      file,
      inForce: describe(isWaiting ? sets[0]! : rules),
      waiting: isWaiting
        ? { rules: describe(rules), untilMs: Math.round(this.#deps.clock.nowMs() + this.#delay.remainingMs(delayMs)) }
        : null,
      arrivals,
      isDelayPaused: this.#delay.isPaused,
      holds: [...ruleHolds, ...fileHolds],
      ...progress,
    }
  }

  /** The sets of rules that must all remove a sample before it goes. The last is that of the file. */
  get sets(): readonly (readonly RetentionRule[])[] {
    return this.#delay.sets
  }

  /**
   * Applies new settings, and passes their options of blocks on to the workers. Once this resolves, no sample is
   * removed that the new rules keep.
   */
  async configure(settings: RuleSettings): Promise<void> {
    this.#settings = settings
    this.#adoptRules()
    await this.#sendOptions(this.#blockOptions())
  }

  /** To be called after each run of the general retention. The blocks are rewritten in the background. */
  async run(round: RetentionRound): Promise<void> {
    this.#lastRound = round
    this.#advance()
    if (round.hasArrivals || this.#settings.retentionRules !== undefined)
      await this.#arrivals.run(this.#delay.isPaused ? null : this.#rules)

    const options = this.#blockOptions()
    if (JSON.stringify(options) !== this.#sentOptionsJson) await this.#sendOptions(options)
    if (options.cutoffs !== null) this.#expiry.start(round.uncopied)
  }

  get #rules(): RetentionRules {
    return this.#settings.retentionRules ?? noRetentionRules
  }

  #adoptRules(): void {
    const { rules, delayMs } = this.#rules
    const hasChanged = this.#delay.adopt(rules)
    const beginsDelay = hasChanged && this.#delay.isWaiting && !this.#delay.isCancelled
    if (beginsDelay && delayMs > 0)
      this.#deps.logger.warn(
        { rules: rules.length, delay: printDuration(delayMs) },
        'The retention rules have changed: until their delay ends, they remove only what the earlier ones did',
      )
    this.#advance()
  }

  /** Finds out whether the rules are held, and counts their delay. */
  #advance(): void {
    const { logger, hive } = this.#deps
    const agreement = hive?.retentionRules
    const { rules } = this.#rules
    const localProblem = this.#localFileProblem()
    const publish = (): void =>
      agreement?.publish(this.#rules, {
        isInForce: !this.#delay.isWaiting,
        // Flags that are not set are left out of the published state
        isCancelled: this.#delay.isCancelled ? true : undefined,
        hasOtherFile: localProblem !== null ? true : undefined,
      })
    publish()

    // Also for a node without rules, which must not end the delay of its imports while other members have rules
    const obstacle = agreement?.obstacle() ?? null
    const fileProblem = localProblem ?? othersFileProblem(agreement?.pausingNodes() ?? [])
    const isAnyDelayRunning = this.#delay.isWaiting || this.#lastRound?.hasArrivals === true
    this.#showFileProblem(isAnyDelayRunning ? fileProblem : null)

    if (obstacle !== null || fileProblem !== null) {
      this.#delay.pause()
    } else {
      const passedMs = this.#delay.advance()
      this.#arrivals.addPassedTime(passedMs)
      const hasEnded = this.#endDelayIfDue()
      if (hasEnded) publish()
    }

    const previousHold = this.#hold
    if (rules.length === 0) this.#hold = null
    else if (obstacle !== null) this.#hold = { reason: 'members', why: obstacle, blocks: null }
    else if (this.#lastRound?.isClockDoubted === true) this.#hold = { reason: 'clock', why: clockHold, blocks: null }
    else this.#hold = null
    if (this.#hold !== null && this.#hold.why !== previousHold?.why)
      logger.warn({ reason: this.#hold.reason, why: this.#hold.why }, 'Retention rules remove nothing for now')
  }

  #showFileProblem(why: string | null): void {
    if (why !== null && why !== this.#fileProblem)
      this.#deps.logger.warn({ why }, 'The delay of retention rules pauses')
    this.#fileProblem = why
  }

  /** Returns whether it has ended the delay. */
  #endDelayIfDue(): boolean {
    const { logger, hive } = this.#deps
    const agreement = hive?.retentionRules
    const { rules, delayMs } = this.#rules
    if (!this.#delay.isWaiting) return false

    // All members must have cancelled the change. While this node was down, the change may have come into force
    const isCancelled = this.#delay.isCancelled && (agreement?.isCancelled() ?? true)
    // A node that joins takes over the hive's delay. Otherwise its replicas would differ from the others for that long
    const hasPassed = this.#delay.remainingMs(delayMs) === 0 || agreement?.isInForce() === true
    if (!isCancelled && !hasPassed) return false

    const message = this.#delay.isCancelled
      ? 'The change of the retention rules is cancelled: the earlier ones stay in force'
      : 'The delay of the retention rules has ended: they are in force'
    this.#delay.end()
    logger.info({ rules: rules.length }, message)
    return true
  }

  /**
   * How the file differs from the loaded rules; null if it does not. An operator who has deleted or corrected the file
   * wants no removal, even if the reload has failed or was forgotten.
   */
  #localFileProblem(): string | null {
    const { readRules } = this.#deps
    const loaded = this.#settings.retentionRules
    if (readRules === undefined || loaded === undefined || loaded.rules.length === 0) return null

    const inFile = readRules(loaded.file)
    if (inFile === null)
      return `${loaded.file} is missing or invalid. Correct it, or write "rules: []" to cancel the rules, and reload`
    const isSame = rulesKey(inFile.rules) === rulesKey(loaded.rules) && inFile.delayMs === loaded.delayMs
    return isSame ? null : `${loaded.file} differs from the loaded rules. Reload, and check that the reload succeeds`
  }

  get #doRulesAct(): boolean {
    return this.#hold === null && this.#rules.rules.length > 0
  }

  /** Null if neither the rules nor an extension remove samples from blocks. */
  #currentCutoffs(): Cutoffs | null {
    const generalFromMs = this.#generalCutoffMs()
    if (this.#lastRound === null || (!this.#doRulesAct && generalFromMs === -Infinity)) return null
    const { blocks } = this.#settings

    const cutoffOf = ({ matchers, timeMs, isExtension }: RetentionRule) => {
      const shortens = blocks.retentionMs === 0 || timeMs < blocks.retentionMs
      if (shortens) return { matchers, fromMs: this.#cutoffMs(timeMs) }
      // The longest time needs no cutoff: whole blocks expire without a rewrite
      return { matchers, fromMs: isExtension ? -Infinity : generalFromMs }
    }
    // This does what the general retention would do, so it waits neither for a delay nor for other members
    const ofOthers = generalFromMs === -Infinity ? [] : [{ matchers: [], fromMs: generalFromMs }]
    const sets = this.#doRulesAct ? this.#delay.sets : keepEverything
    return sets.map((rules) => [...withExtension(rules, blocks).map(cutoffOf), ...ofOthers])
  }

  /** The cutoff that replaces the general retention while an extension keeps the blocks; otherwise -Infinity. */
  #generalCutoffMs(): number {
    const { blocks } = this.#settings
    const round = this.#lastRound
    if (round === null || round.isClockDoubted || round.waitsAfterRestore || !outlastsGeneral(blocks)) return -Infinity
    return this.#cutoffMs(blocks.retentionMs)
  }

  /** A cutoff advances in steps, so that blocks are not rewritten for every few samples. */
  #cutoffMs(timeMs: number): number {
    const stepMs = cutoffStepMs(timeMs, this.#deps.options.chunkRangeMs)
    return Math.floor((this.#lastRound!.newestMs - timeMs) / stepMs) * stepMs
  }

  #blockOptions(): BlockOptions {
    const cutoffs = this.#currentCutoffs()
    return { ...withRuleTimes(this.#settings), cutoffs, settledForeignBlocks: this.#arrivals.settledForeignBlocks }
  }

  async #sendOptions(options: BlockOptions): Promise<void> {
    const json = JSON.stringify(options)
    const hasRules = this.#doRulesAct
    this.#sentOptionsJson = json
    this.#mayWorkersApplyRules ||= hasRules
    if (options.cutoffs === null) this.#expiry.forget()
    await this.#deps.workers.setBlockOptions(options)
    if (this.#sentOptionsJson === json) this.#mayWorkersApplyRules = hasRules
  }

  async #disagreement(): Promise<string | null> {
    const isOnlyExtension = !this.#doRulesAct && !this.#mayWorkersApplyRules && outlastsGeneral(this.#settings.blocks)
    if (isOnlyExtension) return null
    const agreement = this.#deps.hive?.retentionRules
    await agreement?.refresh()
    return agreement?.obstacle() ?? null
  }
}

function othersFileProblem(nodes: readonly string[]): string | null {
  if (nodes.length === 0) return null
  return `the file of rules is missing or changed on these nodes: ${nodes.join(', ')}. Correct it there, and reload`
}

/** The options of blocks for workers that have no cutoffs yet, with the times of the rules that remove samples. */
export function withRuleTimes({ blocks, retentionRules }: RuleSettings): BlockOptions {
  const ruleTimes = withExtension(retentionRules?.rules ?? [], blocks).map(({ timeMs }) => timeMs)
  const times = outlastsGeneral(blocks) ? [...ruleTimes, blocks.retentionMs] : ruleTimes
  const blocksKeptMs = blockRetentionMs(blocks)
  const shorter = times.filter((timeMs) => blocksKeptMs === 0 || timeMs < blocksKeptMs)
  return { ...blocks, ruleTimesMs: [...new Set(shorter)] }
}
