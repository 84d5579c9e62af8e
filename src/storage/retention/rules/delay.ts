// Changed retention rules act only after a delay, so that the operator can notice a mistake before samples are removed.
// This counts the delay, and records it in ‹data›/promhive/retention-rules.json. A, B and C are sets of rules:
//
//   in the file   A ──────────── B ───── C ───────────────────────▶
//   acting        A ──────────── A, B ── A, B, C ─── (delay) ─── C ▶
//
// A sample is removed only if all acting sets remove it.
//
// The delay counts only the time in which the server runs, by the monotonic clock. An end date would not do: after a
// start, a clock that is ahead looks the same as a long stop, and nobody has seen a warning during a stop. Without a
// usable record, as after a restore, the earlier rules are taken to have kept everything.
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { failure, type Result } from '../../../core/base/result.ts'
import { count, list, object, text, textOf, type Shape } from '../../../core/base/shape.ts'
import type { MatchKind } from '../../../core/model/matcher.ts'
import { keepEverything, rulesKey, type RetentionRule } from '../../../core/model/retention-rules.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { readState, writeState, type StateFormat } from '../../../core/ports/state-file.ts'

type RuleSet = readonly RetentionRule[]

type DelayRecord = Readonly<{
  /**
   * The hive's id; '' on a single server. The record of another hive is ignored, because the operator has not been
   * warned of what its rules remove from this hive's samples.
   */
  hive: string
  current: RuleSet
  /** The last rules whose delay has passed, and all since then. Empty if the delay of `current` has passed. */
  earlier: readonly RuleSet[]
  /** How much of the delay of `current` has passed. */
  waitedMs: number
}>

export type RuleDelayDependencies = Readonly<{
  disk: Disk
  clock: Pick<Clock, 'monotonicMs'>
  logger: Logger
  dataDirectory: string
  hive: string
  /** The record's file, if it is not that of the retention rules. */
  path?: string
}>

/** If the rules are changed more often than this within one delay, nothing is removed until the delay ends. */
const earlierSetsMax = 16

const matchKind = textOf((operator) => ['=', '!=', '=~', '!~'].includes(operator), 'an operator') as Shape<MatchKind>
const ruleSet = list(
  object({ match: text, matchers: list(object({ name: text, kind: matchKind, value: text })), timeMs: count }),
)
const format: StateFormat<DelayRecord> = {
  shape: object({ hive: text, current: ruleSet, earlier: list(ruleSet), waitedMs: count }),
}

export const delayRecordPath = (dataDirectory: string): string => `${dataDirectory}/promhive/retention-rules.json`

export class RuleDelay {
  readonly #deps: RuleDelayDependencies
  readonly #path: string
  #record: DelayRecord
  #isSaved = true
  /** The monotonic time up to which `waitedMs` is counted; null while the delay pauses. */
  #countedUntilMs: number | null = null

  constructor(deps: RuleDelayDependencies) {
    this.#deps = deps
    this.#path = deps.path ?? delayRecordPath(deps.dataDirectory)
    this.#record = this.#read() ?? { hive: deps.hive, current: [], earlier: [], waitedMs: 0 }
  }

  /** The sets of rules that must all remove a sample. The first has passed its delay, and the last is the newest. */
  get sets(): readonly RuleSet[] {
    return [...this.#record.earlier, this.#record.current]
  }

  get isWaiting(): boolean {
    return this.#record.earlier.length > 0
  }

  /** Whether the waiting rules are those that were in force before the change. */
  get isCancelled(): boolean {
    return this.isWaiting && rulesKey(this.#record.earlier[0]!) === rulesKey(this.#record.current)
  }

  get isPaused(): boolean {
    return this.#countedUntilMs === null
  }

  remainingMs(delayMs: number): number {
    const uncountedMs = this.#countedUntilMs === null ? 0 : this.#deps.clock.monotonicMs() - this.#countedUntilMs
    return this.isWaiting ? Math.max(0, delayMs - this.#record.waitedMs - uncountedMs) : 0
  }

  /** Sets the rules of the file as the current ones. Returns whether they are new, so that the delay begins again. */
  adopt(rules: RuleSet): boolean {
    if (rulesKey(rules) === rulesKey(this.#record.current)) return false

    const setsByKey = new Map(this.sets.map((set) => [rulesKey(set), set]))
    const distinct = [...setsByKey.values()]
    const earlier = distinct.length > earlierSetsMax ? keepEverything : distinct
    this.#countedUntilMs = null
    // Without rules, there is nothing to wait for
    this.#updateRecord({ current: rules, earlier: rules.length === 0 ? [] : earlier, waitedMs: 0 })
    return true
  }

  /** Counts the time since the last call towards the delay, and returns that time. After a pause, it is 0. */
  advance(): number {
    const nowMs = this.#deps.clock.monotonicMs()
    const passedMs = Math.floor(nowMs - (this.#countedUntilMs ?? nowMs))
    this.#countedUntilMs = nowMs

    if (this.isWaiting && passedMs > 0) this.#updateRecord({ waitedMs: this.#record.waitedMs + passedMs })
    else if (!this.#isSaved) this.#save()
    return passedMs
  }

  pause(): void {
    this.#countedUntilMs = null
  }

  end(): void {
    this.#updateRecord({ earlier: [], waitedMs: 0 })
  }

  #updateRecord(change: Partial<DelayRecord>): void {
    this.#record = { ...this.#record, ...change }
    this.#save()
  }

  /** Never throws, because the rules may be what frees a full disk. */
  #save(): void {
    const { disk, logger } = this.#deps
    try {
      if (this.#record.current.length > 0) writeState(disk, this.#path, format, this.#record)
      else {
        disk.remove(this.#path)
        disk.syncDirectory(`${this.#deps.dataDirectory}/promhive`)
      }
      this.#isSaved = true
    } catch (thrown) {
      if (this.#isSaved)
        logger.warn({ err: messageOf(thrown) }, 'cannot record the delay of retention rules: a restart may repeat it')
      this.#isSaved = false
    }
  }

  #read(): DelayRecord | null {
    const { disk, logger, hive } = this.#deps
    let result: Result<DelayRecord | null>
    try {
      result = readState(disk, this.#path, format)
    } catch (thrown) {
      result = failure(messageOf(thrown))
    }
    const { value: record, problem } = result
    if (problem === null) return record?.hive === hive ? record : null

    logger.warn(
      { path: this.#path, err: problem },
      'cannot read the record of retention rules: their delay begins again',
    )
    return null
  }
}
