// Applies retention rules (--storage.retention.file) on one node: decides whether they may act, and gives the storage
// workers their cutoffs. docs/internals/retention-rules.md has the whole mechanism.
//
//   all members have the rules ─▶ their delay has passed ─▶ the clock is trusted ─▶ cutoffs ─▶ block-expiry.ts
import type { RetentionHold, RetentionRulesStatus } from '../../../../protocols/http/retention-rules.ts'
import { printDuration } from '../../../core/model/duration.ts'
import type { Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import { noRetentionRules, type RetentionRule, type RetentionRules } from '../../../core/model/retention-rules.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { StorageWorkers } from '../../shards/main/workers.ts'
import type { BlockOptions } from '../../shards/shared/worker-protocol.ts'
import { cutoffStepMs } from '../../tsdb/compact/plan.ts'
import { BlockExpiry, type BlockExpiryDependencies } from './block-expiry.ts'
import { RuleDelay } from './delay.ts'

/** What the members of a hive know of each other's rules. */
export interface RuleAgreement {
  publish(rules: RetentionRules, state: Readonly<{ isInForce: boolean }>): void
  /** Why the published rules must not act; null if all members have them. */
  obstacle(): string | null
  /** Whether their delay has passed on another live member. */
  isInForce(): boolean
  /** Throws UNAVAILABLE. */
  refresh(): Promise<void>
}

export type RuleSettings = Readonly<{
  blocks: BlockOptions
  /** Undefined without --storage.retention.file. */
  retentionRules?: (RetentionRules & Readonly<{ file: string }>) | undefined
}>

/** What a run of the general retention has found. */
export type RetentionRound = Readonly<{
  /** The time from which retention counts back; -Infinity without blocks. */
  newestMs: number
  isClockDoubted: boolean
  /** The blocks from which copies for another program have yet to be written. */
  uncopied: ReadonlySet<string>
}>

export type RuleRetentionDependencies = Omit<BlockExpiryDependencies, 'workers' | 'disagreement'> &
  Readonly<{
    options: Readonly<{ chunkRangeMs: number }>
    clock: Clock
    workers: Pick<StorageWorkers, 'requestAll' | 'setBlockOptions'>
    hive: Readonly<{ id: string; retentionRules: RuleAgreement }> | undefined
  }>

const clockHold = 'the clock has jumped ahead, or differs from the clocks of the hive'

export class RuleRetention {
  readonly #deps: RuleRetentionDependencies
  readonly #delay: RuleDelay
  readonly #expiry: BlockExpiry
  #settings: RuleSettings
  /** Null until the general retention has run. */
  #round: RetentionRound | null = null
  /** What keeps the rules from acting at all. */
  #hold: RetentionHold | null = null
  /** Those that the workers have been sent. */
  #cutoffs: Cutoffs | null = null

  /** @param settings those with which the workers were started. */
  constructor(deps: RuleRetentionDependencies, settings: RuleSettings) {
    this.#deps = deps
    this.#settings = settings
    this.#delay = new RuleDelay({ ...deps, dataDirectory: deps.options.dataDirectory, hive: deps.hive?.id ?? '' })
    this.#expiry = new BlockExpiry({ ...deps, disagreement: () => this.#disagreement() })
    this.#adopt()
  }

  /** Null without the flag. It has no warnings, because these need more than the storage. */
  status(): Omit<RetentionRulesStatus, 'warnings'> | null {
    const { retentionRules } = this.#settings
    if (retentionRules === undefined) return null

    const dataOf = (rules: readonly RetentionRule[]) => rules.map(({ match, timeMs }) => ({ match, timeMs }))
    const { rules, delayMs, file } = retentionRules
    const { isWaiting, sets } = this.#delay
    const { holds, ...progress } = this.#expiry.status()
    return {
      file,
      inForce: dataOf(isWaiting ? sets[0]! : rules),
      waiting: isWaiting
        ? { rules: dataOf(rules), untilMs: Math.round(this.#deps.clock.nowMs() + this.#delay.remainingMs(delayMs)) }
        : null,
      holds: this.#hold === null ? holds : [this.#hold],
      ...progress,
    }
  }

  /** The sets of rules that must all remove a sample before it goes. The last is that of the file. */
  get sets(): readonly (readonly RetentionRule[])[] {
    return this.#delay.sets
  }

  /** Also passes the options of blocks on to the workers. Once it resolves, no sample goes that the new rules keep. */
  async configure(settings: RuleSettings): Promise<void> {
    this.#settings = settings
    this.#adopt()
    await this.#send(this.#currentCutoffs())
  }

  /** To be called after each run of the general retention. The blocks are rewritten in the background. */
  async run(round: RetentionRound): Promise<void> {
    this.#round = round
    this.#advance()
    const cutoffs = this.#currentCutoffs()
    if (JSON.stringify(cutoffs) !== JSON.stringify(this.#cutoffs)) await this.#send(cutoffs)
    if (cutoffs !== null) this.#expiry.start(round.uncopied)
  }

  get #rules(): RetentionRules {
    return this.#settings.retentionRules ?? noRetentionRules
  }

  #adopt(): void {
    const { rules, delayMs } = this.#rules
    if (this.#delay.adopt(rules) && this.#delay.isWaiting && delayMs > 0)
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
    const { rules, delayMs } = this.#rules
    agreement?.publish(this.#rules, { isInForce: !this.#delay.isWaiting })
    const obstacle = rules.length === 0 ? null : (agreement?.obstacle() ?? null)

    if (obstacle === null) this.#delay.count()
    else this.#delay.pause()
    // A node that joins takes over the hive's delay. Otherwise its replicas would differ from the others for that long
    const hasPassed = this.#delay.remainingMs(delayMs) === 0 || agreement?.isInForce() === true
    if (obstacle === null && this.#delay.isWaiting && hasPassed) {
      this.#delay.end()
      agreement?.publish(this.#rules, { isInForce: true })
      logger.info({ rules: rules.length }, 'The delay of the retention rules has ended: they are in force')
    }

    const before = this.#hold
    const isClockDoubted = rules.length > 0 && this.#round?.isClockDoubted === true
    if (obstacle !== null) this.#hold = { reason: 'members', why: obstacle, blocks: null }
    else this.#hold = isClockDoubted ? { reason: 'clock', why: clockHold, blocks: null } : null
    if (this.#hold !== null && this.#hold.why !== before?.why)
      logger.warn({ reason: this.#hold.reason, why: this.#hold.why }, 'Retention rules remove nothing for now')
  }

  /** Null if the rules do not act. */
  #currentCutoffs(): Cutoffs | null {
    if (this.#round === null || this.#hold !== null || this.#rules.rules.length === 0) return null
    const { newestMs } = this.#round
    const { retentionMs } = this.#settings.blocks

    const cutoffOf = ({ matchers, timeMs }: RetentionRule) => {
      // The general retention removes such samples without a rewrite
      if (retentionMs > 0 && timeMs >= retentionMs) return { matchers, fromMs: -Infinity }
      const stepMs = cutoffStepMs(timeMs, this.#deps.options.chunkRangeMs)
      return { matchers, fromMs: Math.floor((newestMs - timeMs) / stepMs) * stepMs }
    }
    return this.#delay.sets.map((rules) => rules.map(cutoffOf))
  }

  #send(cutoffs: Cutoffs | null): Promise<void> {
    this.#cutoffs = cutoffs
    if (cutoffs === null) this.#expiry.forget()
    return this.#deps.workers.setBlockOptions({ ...withRuleTimes(this.#settings), cutoffs })
  }

  async #disagreement(): Promise<string | null> {
    const agreement = this.#deps.hive?.retentionRules
    await agreement?.refresh()
    return agreement?.obstacle() ?? null
  }
}

/** The options of blocks for workers that have no cutoffs yet. */
export function withRuleTimes({ blocks, retentionRules }: RuleSettings): BlockOptions {
  const times = (retentionRules?.rules ?? []).map(({ timeMs }) => timeMs)
  const shorter = times.filter((timeMs) => blocks.retentionMs === 0 || timeMs < blocks.retentionMs)
  return { ...blocks, ruleTimesMs: [...new Set(shorter)] }
}
