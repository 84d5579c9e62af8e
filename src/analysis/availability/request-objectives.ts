// Says how the objectives for requests have done in a period, from the series that their rules record. Objectives that
// have been removed are known only by these series.
import type { ReportPeriod } from '../../../protocols/http/availability/reports.ts'
import {
  objectiveLabel,
  objectiveMetrics,
  objectiveWindowMs,
  percentOfRatio,
  recordedMinutes,
  remainingBudget,
  successPercent,
  type ObjectiveSource,
  type RequestObjective,
} from '../../../protocols/http/availability/objectives.ts'
import { clamp } from '../../core/base/extremes.ts'
import { dayMs, minuteMs } from '../../core/base/time/units.ts'
import { compareText, labelsKey, labelsToObject, labelValue, quote, type Labels } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'

/** An objective whose rules run now. `labels` are those of its series. */
export type RunningObjective = Readonly<{ labels: Labels; percent: number; source: ObjectiveSource | null }>

type Vector = Readonly<{ labels: readonly Labels[]; values: ArrayLike<number> }>

export type ObjectiveDependencies = Readonly<{
  running: readonly RunningObjective[]
  /** An instant query at the period's end. */
  query: (expr: string) => Promise<Vector>
  /** '' if there are no tenants. */
  tenantLabel: string
  nowMs: number
}>

type Requests = Readonly<{ good: number; bad: number }>
const noRequests: Requests = { good: 0, bad: 0 }

/** What the series of an objective say. `labels` and `percent` are the newest. */
type Recorded = Readonly<{ labels: Labels; percent: number; startMs: number }>

/** In longer periods, each step has a whole rate over five minutes, and so leaves no remainder. */
const stepMsFor = (rangeMs: number): number => (rangeMs <= 32 * dayMs ? minuteMs : recordedMinutes * minuteMs)

export async function listRequestObjectives(
  period: ReportPeriod,
  deps: ObjectiveDependencies,
): Promise<RequestObjective[]> {
  const reader = new ObjectiveReader(deps, period.endMs)
  const periodMs = Math.max(1, period.endMs - period.startMs)
  const running = new Map(deps.running.map((objective) => [reader.keyOf(objective.labels), objective]))
  const recorded = await reader.recorded(periodMs)
  if (running.size + recorded.size === 0) return []

  const inPeriod = await reader.requests(periodMs)
  const inWindow = await reader.requests(objectiveWindowMs)
  const recordedShares = await reader.recordedShares(objectiveWindowMs)
  const objectives = Array.from(new Set([...running.keys(), ...recorded.keys()]), (key): RequestObjective => {
    const now = running.get(key)
    const then = recorded.get(key)
    // A change shows at once, before the next evaluation records it
    const { labels, percent } = (period.endMs >= deps.nowMs ? (now ?? then) : (then ?? now))!
    const figure = successPercent(inPeriod.get(key) ?? noRequests)
    return {
      name: labelValue(labels, objectiveLabel),
      team: labelValue(labels, teamLabel),
      labels: labelsToObject(labels),
      percent,
      successPercent: figure,
      isMet: figure === null ? null : figure >= percent,
      remainingBudget: remainingBudget(percent, inWindow.get(key) ?? noRequests, recordedShares.get(key) ?? 1),
      dataStartMs: then === undefined ? null : dataStartOf(then, period),
      isRemoved: now === undefined,
      source: now?.source ?? null,
    }
  })
  return objectives.sort((a, b) => compareText(a.name, b.name))
}

/** Samples within the period's first step count as its start. */
function dataStartOf(recorded: Recorded, { startMs, endMs }: ReportPeriod): number {
  return recorded.startMs > startMs + stepMsFor(endMs - startMs) ? recorded.startMs : startMs
}

/** The value of a metric at a step of a subquery, or that long before it. */
type Select = (metric: string, agoMs?: number) => string

const offset = (ms: number): string => (ms === 0 ? '' : ` offset ${ms}ms`)

class ObjectiveReader {
  readonly #deps: ObjectiveDependencies
  readonly #endMs: number

  constructor(deps: ObjectiveDependencies, endMs: number) {
    this.#deps = deps
    this.#endMs = Math.floor(endMs)
  }

  /** An objective keeps its history when any other label changes, such as its team. */
  keyOf(labels: Labels): string {
    return labelsKey([labelValue(labels, objectiveLabel), labelValue(labels, this.#deps.tenantLabel)])
  }

  /** By key, the objectives that have samples in the range. */
  async recorded(rangeMs: number): Promise<Map<string, Recorded>> {
    const metric = objectiveMetrics.ofRequests
    const times = this.#inSteps(rangeMs, (select) => `timestamp(${select(metric)})`)
    const lastTimes = await this.#read(`max_over_time(${times})`)
    if (lastTimes.length === 0) return new Map()
    const firstTimes = new Map((await this.#read(`min_over_time(${times})`)).map((s) => [labelsKey(s.labels), s.value]))
    // The addition drops the metric's name
    const ratios = await this.#read(`last_over_time(${this.#inSteps(rangeMs, (select) => select(metric))}) + 0`)
    const ratioOf = new Map(ratios.map(({ labels, value }) => [labelsKey(labels), value]))

    const recorded = new Map<string, Recorded>()
    for (const { key, labels } of lastTimes.sort((a, b) => a.value - b.value)) {
      const firstTime = firstTimes.get(labelsKey(labels))
      const ratio = ratioOf.get(labelsKey(labels))
      // The series may have been deleted between the queries
      if (firstTime === undefined || ratio === undefined) continue
      const startMs = Math.min(Math.round(firstTime * 1000), recorded.get(key)?.startMs ?? Infinity)
      recorded.set(key, { labels, percent: percentOfRatio(ratio), startMs })
    }
    return recorded
  }

  /** By key, the share of the range in which an objective's rules have run, with or without requests. */
  async recordedShares(rangeMs: number): Promise<Map<string, number>> {
    const ratios = this.#inSteps(rangeMs, (select) => select(objectiveMetrics.ofRequests))
    const steps = await this.#sums(`count_over_time(${ratios})`)
    return new Map(Array.from(steps, ([key, count]) => [key, Math.min(1, (count * stepMsFor(rangeMs)) / rangeMs)]))
  }

  /** By key. */
  async requests(rangeMs: number): Promise<Map<string, Requests>> {
    const { failedRate, failedRemainder, totalRate, totalRemainder } = objectiveMetrics
    const failed = await this.#sums(this.#countQuery(failedRate, failedRemainder, rangeMs))
    const totals = await this.#sums(this.#countQuery(totalRate, totalRemainder, rangeMs))
    return new Map(
      Array.from(totals, ([key, total]) => {
        // Rates are estimates, so a count can be slightly negative or too high
        const all = Math.max(0, total)
        const bad = clamp(failed.get(key) ?? 0, 0, all)
        return [key, { good: all - bad, bad }]
      }),
    )
  }

  /** The number of requests in the range. Each step adds its part of the rate, and the change of the remainder. */
  #countQuery(rate: string, remainder: string, rangeMs: number): string {
    const stepMs = stepMsFor(rangeMs)
    const keyLabels = [objectiveLabel, this.#deps.tenantLabel].filter(Boolean).map(quote).join(', ')
    const counts = this.#inSteps(rangeMs, (select) => {
      // One value that is not a number would spoil the sum of a month
      const valueOf: Select = (metric, agoMs) => `sum by (${keyLabels}) (${select(metric, agoMs)} >= 0 < Inf)`
      const remainderAt = (agoMs: number): string => `(${valueOf(remainder, agoMs)} or 0 * ${valueOf(rate)})`
      const part = `${valueOf(rate)} * ${stepMs / 1000}`
      if (stepMs !== minuteMs) return part

      // After the server has stopped, the steps go on seeing its last rate, which would count those requests twice.
      // So a step counts only if it has a sample, or the next one follows soon
      const aheadMs = recordedMinutes * minuteMs
      const samples = `count_over_time(${select(`${rate}[${stepMs + aheadMs}ms]`, -aheadMs)})`
      return `(${part} + ${remainderAt(0)} - ${remainderAt(stepMs)}) and sum by (${keyLabels}) (${samples})`
    })
    return `sum_over_time(${counts})`
  }

  /** A subquery. Equal steps weigh the samples by time, even if the group's interval has changed. */
  #inSteps(rangeMs: number, exprOf: (select: Select) => string): string {
    const stepMs = stepMsFor(rangeMs)
    // Steps are at multiples of their length. The two offsets move them, so that the last is at the period's end
    const shiftMs = this.#endMs % stepMs
    const expr = exprOf((metric, agoMs = 0) => metric + offset(agoMs - shiftMs))
    return `(${expr})[${rangeMs}ms:${stepMs}ms]${offset(shiftMs)}`
  }

  async #sums(expr: string): Promise<Map<string, number>> {
    const sums = new Map<string, number>()
    for (const { key, value } of await this.#read(expr)) sums.set(key, (sums.get(key) ?? 0) + value)
    return sums
  }

  async #read(expr: string): Promise<Readonly<{ key: string; labels: Labels; value: number }>[]> {
    const { labels: allLabels, values } = await this.#deps.query(expr)
    return allLabels.map((labels, i) => ({ key: this.keyOf(labels), labels, value: values[i]! }))
  }
}
