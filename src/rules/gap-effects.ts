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
import { labelsEqual, labelValue, type Labels } from '../model/labels.ts'
import type { Expr, PromqlFeatures } from '../promql/ast.ts'
import { readExpression } from './expression.ts'
import { bias, biasOf, inputsOf, type Input } from './inputs.ts'
import type { RuleOptions, RulePairs } from './options.ts'
import { slotBefore } from './slots.ts'
import type { Downtime, Uptime } from './uptime.ts'

/** `owner` is empty for an unrestricted rule. */
export type ScheduledRule = Readonly<{ options: RuleOptions; owner: Labels; intervalMs: number; queryOffsetMs: number }>
/** `labels` are those that the rule gives all its series. */
export type RecordingSource = ScheduledRule & Readonly<{ phaseMs: number; labels: RulePairs }>

/** A downtime, or a time that came twice because the clock was set back. At the end of such a time, counters jump. */
type Gap = Downtime & Readonly<{ isRepeated?: boolean; previous?: Gap | undefined }>

/** How a gap affects a rule. `reachMs` is how far back the affected inputs reach, also through recording rules. Null if it does not. */
type Effect = Readonly<{ reachMs: number; bias: () => number }> | null

/**
 * `jobIntervalsMs` are those of the jobs that a selector may read if it names none. `known` has the effects on recording rules by slot, and
 * `path` the rules whose effects are being determined.
 */
type Search = Readonly<{
  gap: Gap
  jobIntervalsMs: readonly number[]
  known: Map<RuleOptions, Map<number, Effect>>
  path: Set<RuleOptions>
}>

export type GapDependencies = Readonly<{
  uptime: Pick<Uptime, 'downtimes' | 'repeated' | 'receivedMs'>
  /** By the name of the job. */
  scrapeIntervals: () => ReadonlyMap<string, number>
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
/** A gap in less of a range changes the result of a function only slightly, and one in less of an interval rarely skips a scrape. */
const gapShareMin = 0.1
/** Leaves time for two scrapes of the slowest job, whatever the tolerance. */
const effectMsMin = 600_000

/** Before the first start, there may never have been samples. */
const lengthMsOf = ({ startMs, endMs }: Downtime): number => (startMs === -Infinity ? 0 : endMs - startMs)

export class GapEffects {
  readonly #deps: GapDependencies
  #recorded: ReadonlyMap<string, readonly RecordingSource[]> = new Map()
  readonly #inputs = new WeakMap<RuleOptions, readonly Input[]>()
  #sources = new WeakMap<Input, readonly RecordingSource[]>()

  constructor(deps: GapDependencies) {
    this.#deps = deps
  }

  /** Sets the recording rules of all groups, including those of other nodes. */
  configure(recording: readonly RecordingSource[]): void {
    this.#recorded = Map.groupBy(recording, ({ options }) => options.name)
    this.#sources = new WeakMap()
  }

  /**
   * An alert may be missing from this slot's result because of a gap, unless it was seen after the returned time, when no sample from
   * before the gap could have caused it. −Infinity if no gap affects the result.
   */
  unknownUnlessSeenAfterMs(rule: ScheduledRule, slotMs: number): number {
    return this.#gaps(slotMs).reduce((seenMs, gap) => {
      const effect = this.#effectOf(rule, slotMs, { gap, jobIntervalsMs: this.#intervalsMs(), known: new Map(), path: new Set() })
      return effect === null ? seenMs : Math.max(seenMs, gap.endMs, (gap.isRepeated ? gap.endMs : gap.startMs) + effect.reachMs)
    }, -Infinity)
  }

  /** Whether this slot's result may have an alert only because of a gap. */
  mayCauseAlerts(rule: ScheduledRule, slotMs: number): boolean {
    return this.#gaps(slotMs).some((gap) => {
      // A late resolution does less harm than a late page, so slow jobs that have probably missed no scrape do not count here
      const jobIntervalsMs = this.#intervalsMs().filter((ms, i) => i === 0 || gapShareMin * ms <= lengthMsOf(gap))
      const effect = this.#effectOf(rule, slotMs, { gap, jobIntervalsMs, known: new Map(), path: new Set() })
      return effect !== null && (gap.isRepeated === true || (effect.bias() & bias.moreSeries) !== 0)
    })
  }

  /** The different intervals of all jobs, the shortest first. */
  #intervalsMs(): number[] {
    return [...new Set(this.#deps.scrapeIntervals().values())].sort((a, b) => a - b)
  }

  #gaps(slotMs: number): Gap[] {
    const { uptime, toleranceMs } = this.#deps
    const gaps: Gap[] = []
    for (const downtime of uptime.downtimes()) gaps.push({ ...downtime, previous: gaps.at(-1) })
    for (const [startMs, endMs] of uptime.repeated) gaps.push({ startMs, endMs, isRepeated: true })
    return gaps.filter(({ endMs }) => slotMs <= endMs + Math.max(toleranceMs, effectMsMin))
  }

  #effectOf(rule: ScheduledRule, slotMs: number, search: Search): Effect {
    const { gap } = search
    /** By the position of the input: the effects on the rules that record it. */
    const affected = new Map<number, Effect[]>()
    let reachMs = -Infinity
    for (const input of this.#inputsOf(rule.options)) {
      const timeMs = slotMs - rule.queryOffsetMs - input.offsetMs
      const sources = this.#sourcesOf(input, rule.owner)
      const isRaw = sources.length === 0 || input.rangeMs !== null
      let lacksSamples = isRaw && this.#lacksSamples(input, timeMs, search, rule.intervalMs, sources[0]?.intervalMs ?? 0)
      const windowMs = input.rangeMs ?? this.#deps.lookbackMs
      const effects = sources.map((source) => {
        // If no slot of a slow rule falls into the window, the window is empty without a gap too
        const endMs = timeMs + source.queryOffsetMs
        if (slotBefore(endMs, source.intervalMs, source.phaseMs) < endMs - windowMs) return null
        // The result of the latest slot may not have been written yet
        const writtenMs = Math.min(endMs, slotMs - Math.min(unwrittenMs, source.intervalMs))
        const sourceMs = slotBefore(writtenMs, source.intervalMs, source.phaseMs)
        lacksSamples ||= sourceMs > gap.startMs - unwrittenMs && sourceMs <= gap.endMs
        return this.#effectOnSource(source, sourceMs, search)
      })
      const innerMs = effects.reduce((ms, effect) => Math.max(ms, effect?.reachMs ?? ms), lacksSamples ? 0 : -Infinity)
      if (innerMs === -Infinity) continue
      affected.set(input.position, effects)
      reachMs = Math.max(reachMs, slotMs - timeMs + windowMs + innerMs)
    }
    if (affected.size === 0) return null
    const ofInput = (position: number): number =>
      affected.get(position)?.reduce<number>((all, effect) => all | (effect?.bias() ?? 0), bias.affected) ?? 0
    let bits: number | undefined
    return { reachMs, bias: () => (bits ??= biasOf(this.#parse(rule.options), ofInput)) }
  }

  #effectOnSource(source: RecordingSource, slotMs: number, search: Search): Effect {
    const { known, path } = search
    const bySlot = known.get(source.options) ?? new Map<number, Effect>()
    known.set(source.options, bySlot)
    // A rule may read its own results
    if (!bySlot.has(slotMs) && !path.has(source.options)) {
      path.add(source.options)
      bySlot.set(slotMs, this.#effectOf(source, slotMs, search))
      path.delete(source.options)
    }
    return bySlot.get(slotMs) ?? null
  }

  /** @param timeMs the end of the input's window. @param recordedEveryMs 0 unless a rule records the input. */
  #lacksSamples({ equal, rangeMs, need }: Input, timeMs: number, search: Search, intervalMs: number, recordedEveryMs: number): boolean {
    const { uptime, scrapeIntervals, lookbackMs, takeoverMs } = this.#deps
    const windowMs = rangeMs ?? lookbackMs
    const jobMs = scrapeIntervals().get(equal.get('job') ?? '')
    const everyMs = Math.min(Math.max(jobMs ?? search.jobIntervalsMs.at(-1) ?? 0, recordedEveryMs), windowMs)
    const usualMs = jobMs === undefined ? Math.min(everyMs, usualIntervalMsMax) : everyMs
    // A server that has run for less than an interval between two downtimes may have scraped nothing
    let first = search.gap
    while (first.previous !== undefined && first.previous.startMs > -Infinity && first.startMs - first.previous.endMs < usualMs)
      first = first.previous
    const gap = { ...search.gap, startMs: first.startMs }
    const hasSenders = jobMs === undefined && uptime.receivedMs > gap.startMs - sendersExpectedMs
    const resumedMs = gap.endMs + (hasSenders ? sendersMs : 0) + Math.max(takeoverMs, Math.min(scrapeMsMax, intervalMs))
    if (timeMs <= gap.startMs) return false
    const windowStartMs = timeMs - windowMs
    if (need === 'any')
      return (gap.isRepeated === true || windowStartMs >= gap.startMs - usualMs - unwrittenMs) && timeMs < resumedMs + everyMs
    if (timeMs < resumedMs + Math.min(windowMs, (rangeMs === null ? 1 : 2) * everyMs)) return true
    if (need === 'newest' || lengthMsOf(gap) < gapShareMin * windowMs || windowStartMs >= gap.endMs) return false
    return need === 'all' || gap.isRepeated === true || (lengthMsOf(gap) >= everyMs && windowStartMs > gap.startMs)
  }

  /** The rules that may record an input. Those of a tenant are left out for everybody else, whose alerts it could otherwise hold. */
  #sourcesOf(input: Input, owner: Labels): readonly RecordingSource[] {
    const isSource = (source: RecordingSource): boolean =>
      (source.owner.length === 0 || labelsEqual(source.owner, owner)) &&
      input.equal.entries().every(([name, value]) => ['', value].includes(labelValue(source.labels, name)))
    if (!this.#sources.has(input)) this.#sources.set(input, this.#recorded.get(input.metric)?.filter(isSource) ?? [])
    return this.#sources.get(input)!
  }

  #inputsOf(rule: RuleOptions): readonly Input[] {
    if (!this.#inputs.has(rule)) this.#inputs.set(rule, inputsOf(this.#parse(rule)))
    return this.#inputs.get(rule)!
  }

  #parse({ expr }: RuleOptions): Expr {
    return readExpression(expr, this.#deps.features).expr
  }
}
