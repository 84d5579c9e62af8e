// The delay of new retention rules, and its record ‹data›/promhive/retention-rules.json.
//
//   file     A ──────────── B ───── C ───────────────────────▶
//   acting   A ──────────── A, B ── A, B, C ─── (delay) ─── C ▶     a sample goes only if all of these remove it
//
// The delay counts the time in which the server runs, by the monotonic clock. A date would not do: after a start,
// nothing tells a clock that is ahead from a long stop, and nobody has seen a notice during that stop. Without a usable
// record, as after a restore, the earlier rules are taken to have kept everything.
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
  /** '' outside a hive. Rules that were in force elsewhere have not been announced for this hive's samples. */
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
}>

/** After more edits within one delay, nothing is removed until it ends. */
const earlierMax = 16

const kind = textOf((one) => ['=', '!=', '=~', '!~'].includes(one), 'an operator') as Shape<MatchKind>
const ruleSet = list(object({ match: text, matchers: list(object({ name: text, kind, value: text })), timeMs: count }))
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
  #countedMs: number | null = null

  constructor(deps: RuleDelayDependencies) {
    this.#deps = deps
    this.#path = delayRecordPath(deps.dataDirectory)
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
    return this.#countedMs === null
  }

  remainingMs(delayMs: number): number {
    const uncountedMs = this.#countedMs === null ? 0 : this.#deps.clock.monotonicMs() - this.#countedMs
    return this.isWaiting ? Math.max(0, delayMs - this.#record.waitedMs - uncountedMs) : 0
  }

  /** Takes the rules of the file. Returns whether they are new, so that the delay begins again. */
  adopt(rules: RuleSet): boolean {
    if (rulesKey(rules) === rulesKey(this.#record.current)) return false

    const distinct = [...new Map(this.sets.map((set) => [rulesKey(set), set])).values()]
    const earlier = distinct.length > earlierMax ? keepEverything : distinct
    this.#countedMs = null
    // Without rules, there is nothing to wait for
    this.#change({ current: rules, earlier: rules.length === 0 ? [] : earlier, waitedMs: 0 })
    return true
  }

  /** Counts the time since the last call, unless the delay has paused since, and returns that time. */
  count(): number {
    const nowMs = this.#deps.clock.monotonicMs()
    const passedMs = Math.floor(nowMs - (this.#countedMs ?? nowMs))
    this.#countedMs = nowMs
    if (this.isWaiting && passedMs > 0) this.#change({ waitedMs: this.#record.waitedMs + passedMs })
    else if (!this.#isSaved) this.#change({})
    return passedMs
  }

  pause(): void {
    this.#countedMs = null
  }

  end(): void {
    this.#change({ earlier: [], waitedMs: 0 })
  }

  /** Never throws, because the rules may be what frees a full disk. */
  #change(change: Partial<DelayRecord>): void {
    const { disk, logger } = this.#deps
    this.#record = { ...this.#record, ...change }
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
    let found: Result<DelayRecord | null>
    try {
      found = readState(disk, this.#path, format)
    } catch (thrown) {
      found = failure(messageOf(thrown))
    }
    const { value: record, problem } = found
    if (problem === null) return record?.hive === hive ? record : null

    logger.warn(
      { path: this.#path, err: problem },
      'cannot read the record of retention rules: their delay begins again',
    )
    return null
  }
}
