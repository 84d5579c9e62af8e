// Decides whether the gap that a downtime has left in the samples can explain the result of a rule. If so, the rule's alerts are unknown:
// they neither resolve nor age, and those that a gap can cause do not begin.
//
//   samples  ● ● ● ● ●           ● ● ● ● ● ● ● ● ● ●
//                    └─downtime─┘
//   up == 0                      ?                     only if the last sample has left the lookback
//   rate(x[…])                   ? ?       ? ? ?       until two scrapes, and while the start of the range is in the gap
//   count_over_time(x[…])        ? ? ? ? ? ? ? ?       while the range overlaps the gap
//
// Holding all alerts for a fixed time after each start would be simpler, but would hide a recovery and the outage that follows it.
import type { Expr, PromqlFeatures } from '../promql/ast.ts'
import { readExpression } from './expression.ts'
import { bias, biasOf, inputsOf, type Input } from './inputs.ts'
import type { RuleOptions } from './options.ts'
import { slotBefore } from './slots.ts'
import type { Downtime, Uptime } from './uptime.ts'

export type ScheduledRule = Readonly<{ options: RuleOptions; intervalMs: number; phaseMs: number; queryOffsetMs: number }>

/** A downtime, or a time that came twice because the clock was set back. At the end of such a time, counters jump. */
type Gap = Downtime & Readonly<{ isRepeated?: boolean }>

export type GapDependencies = Readonly<{
  uptime: Pick<Uptime, 'downtimes' | 'repeated' | 'receivedMs'>
  /** The interval of the scrape job with this name. If there is no such job, the longest interval, and `isKnown` is false. */
  scrapeInterval: (job: string) => Readonly<{ intervalMs: number; isKnown: boolean }>
  /** How long a node may need to begin scraping, after the first node of its hive has. */
  takeoverMs: number
  lookbackMs: number
  /** A gap has no effect for longer than this. */
  toleranceMs: number
  features: PromqlFeatures
}>

/** Until senders of remote write have retried. They wait up to half a minute, and may have a backlog. */
const sendersMs = 90_000
/** If samples came this shortly before a downtime, their senders are expected back. */
const sendersExpectedMs = 600_000
/** The default timeout of a scrape. */
const scrapeMsMax = 10_000
/** The last samples before a downtime may not have been written. */
const unwrittenMs = 2_000
/** Few jobs are slower, because their series would vanish after one failed scrape. */
const usualIntervalMsMax = 120_000
/** A gap in less of its range changes the result of a function only slightly. */
const gapShareMin = 0.1
/** Leaves time for two scrapes of the slowest job, whatever the tolerance. */
const effectMsMin = 600_000

export class GapEffects {
  readonly #deps: GapDependencies
  #recorded: ReadonlyMap<string, readonly ScheduledRule[]> = new Map()
  readonly #inputs = new WeakMap<RuleOptions, readonly Input[]>()
  #biases = new WeakMap<RuleOptions, number>()

  constructor(deps: GapDependencies) {
    this.#deps = deps
  }

  /** Sets the recording rules of all groups, including those of other nodes. */
  configure(recording: readonly ScheduledRule[]): void {
    this.#recorded = Map.groupBy(recording, ({ options }) => options.name)
    this.#biases = new WeakMap()
  }

  /**
   * An alert may be missing from this slot's result because of a gap, unless it was seen after the returned time, when no sample from
   * before the gap could have caused it. −Infinity if no gap affects the result.
   */
  unknownUnlessSeenAfterMs(rule: Omit<ScheduledRule, 'phaseMs'>, slotMs: number): number {
    const seenAfterMs = (gap: Gap, reachMs: number): number => Math.max(gap.endMs, (gap.isRepeated ? gap.endMs : gap.startMs) + reachMs)
    return this.#affecting(rule, slotMs).reduce((seenMs, { gap, reachMs }) => Math.max(seenMs, seenAfterMs(gap, reachMs)), -Infinity)
  }

  /** Whether this slot's result may have an alert only because of a gap. */
  mayCauseAlerts(rule: Omit<ScheduledRule, 'phaseMs'>, slotMs: number): boolean {
    return this.#affecting(rule, slotMs).some(({ gap }) => gap.isRepeated === true || (this.#biasOf(rule.options) & bias.moreSeries) !== 0)
  }

  #affecting(rule: Omit<ScheduledRule, 'phaseMs'>, slotMs: number): Readonly<{ gap: Gap; reachMs: number }>[] {
    const { uptime, toleranceMs } = this.#deps
    const gaps: Gap[] = [...uptime.downtimes(), ...uptime.repeated.map(([startMs, endMs]) => ({ startMs, endMs, isRepeated: true }))]
    return gaps
      .filter(({ endMs }) => slotMs <= endMs + Math.max(toleranceMs, effectMsMin))
      .map((gap) => ({ gap, reachMs: this.#affectedReachMs(rule, slotMs, gap, new Map()) }))
      .filter(({ reachMs }) => reachMs >= 0)
  }

  /** How far back the inputs reach that the gap affects, also through recording rules; −Infinity if it affects none. */
  #affectedReachMs(rule: Omit<ScheduledRule, 'phaseMs'>, slotMs: number, gap: Gap, known: Map<RuleOptions, number>): number {
    let reachMs = -Infinity
    for (const input of this.#inputsOf(rule.options)) {
      const timeMs = slotMs - rule.queryOffsetMs - input.offsetMs
      const ownMs = slotMs - timeMs + (input.rangeMs ?? this.#deps.lookbackMs)
      const recorded = this.#recorded.get(input.metric) ?? []
      const isRaw = recorded.length === 0 || input.rangeMs !== null
      if (isRaw && this.#lacksSamples(input, timeMs, gap, rule.intervalMs, recorded[0]?.intervalMs ?? 0)) reachMs = Math.max(reachMs, ownMs)
      for (const source of recorded) {
        // The result of the latest slot may not have been written yet
        const writtenMs = Math.min(timeMs + source.queryOffsetMs, slotMs - Math.min(unwrittenMs, source.intervalMs))
        const sourceMs = slotBefore(writtenMs, source.intervalMs, source.phaseMs)
        const wasMissed = sourceMs > gap.startMs - unwrittenMs && sourceMs <= gap.endMs
        if (!known.has(source.options)) {
          // A rule may read its own results
          known.set(source.options, -Infinity)
          known.set(source.options, this.#affectedReachMs(source, sourceMs, gap, known))
        }
        reachMs = Math.max(reachMs, ownMs + Math.max(wasMissed ? 0 : -Infinity, known.get(source.options)!))
      }
    }
    return reachMs
  }

  /** @param timeMs the end of the input's window. @param recordedEveryMs 0 unless a rule records the input. */
  #lacksSamples({ job, rangeMs, need }: Input, timeMs: number, gap: Gap, intervalMs: number, recordedEveryMs: number): boolean {
    const { uptime, scrapeInterval, lookbackMs, takeoverMs } = this.#deps
    const windowMs = rangeMs ?? lookbackMs
    const scrape = scrapeInterval(job)
    const hasSenders = !scrape.isKnown && uptime.receivedMs > gap.startMs - sendersExpectedMs
    const everyMs = Math.min(Math.max(scrape.intervalMs, recordedEveryMs), windowMs)
    const resumedMs = gap.endMs + (hasSenders ? sendersMs : 0) + Math.max(takeoverMs, Math.min(scrapeMsMax, intervalMs))
    if (timeMs <= gap.startMs) return false
    const windowStartMs = timeMs - windowMs
    if (need === 'any') {
      const usualMs = scrape.isKnown ? everyMs : Math.min(everyMs, usualIntervalMsMax)
      return (gap.isRepeated === true || windowStartMs >= gap.startMs - usualMs - unwrittenMs) && timeMs < resumedMs + everyMs
    }
    if (timeMs < resumedMs + Math.min(windowMs, (rangeMs === null ? 1 : 2) * everyMs)) return true
    // Before the first start, there may never have been samples
    const lengthMs = gap.startMs === -Infinity ? 0 : gap.endMs - gap.startMs
    if (need === 'newest' || lengthMs < gapShareMin * windowMs || windowStartMs >= gap.endMs) return false
    return need === 'all' || gap.isRepeated === true || (lengthMs >= everyMs && windowStartMs > gap.startMs)
  }

  #inputsOf(rule: RuleOptions): readonly Input[] {
    if (!this.#inputs.has(rule)) this.#inputs.set(rule, inputsOf(this.#parse(rule)))
    return this.#inputs.get(rule)!
  }

  #biasOf(rule: RuleOptions): number {
    if (!this.#biases.has(rule)) {
      // A rule may read its own results
      this.#biases.set(rule, 0)
      const recorded = (metric: string): number =>
        (this.#recorded.get(metric) ?? []).reduce((bits, one) => bits | this.#biasOf(one.options), 0)
      this.#biases.set(rule, biasOf(this.#parse(rule), recorded))
    }
    return this.#biases.get(rule)!
  }

  #parse({ expr }: RuleOptions): Expr {
    return readExpression(expr, this.#deps.features).expr
  }
}
