// Computes reports: selects the targets, reads their histories slice by slice, and adds them up.
import {
  outagesMax,
  type ReportDay,
  type ReportedTarget,
  type TargetAvailability,
} from '../../../protocols/http/availability/reports.ts'
import { objectiveWindowMs } from '../../../protocols/http/availability/objectives.ts'
import { suggestionOf } from '../../../protocols/http/similar-names.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { smallest } from '../../core/base/extremes.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { labelsToObject, printLabels, quote, withLabel, type Labels } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { RunCounts } from './cron-runs.ts'
import { readHistories, slicesOf, withMargins, type History } from './histories.ts'
import type { KeptHistory } from './kept-history.ts'
import type { MaintenanceWindows } from './maintenance/window.ts'
import { describeOutages } from './outages.ts'
import { resolvePeriod } from './period.ts'
import { narrowingAdvice, selectTargets, unknownTargetMessage } from './selection.ts'
import type {
  AvailabilityService,
  Caller,
  OutagesResult,
  PeriodRequest,
  ReportRequest,
  ReportResult,
} from './service.ts'
import type { ReportSource } from './source.ts'
import { worstOf, type Span } from './spans.ts'
import { NewestOutages, Tally } from './tally.ts'
import { objectiveOf, readObjectives } from './target-objectives.ts'
import { teamOf, type Target } from './targets.ts'

export type ReportsDependencies = Readonly<{
  nowMs: () => number
  openSource: (caller: Caller) => ReportSource
  maintenance: MaintenanceWindows
  keptHistory: KeptHistory
}>

/** Targets times days. Each takes about 70 bytes of a response. */
const cellsMax = 250_000

export class AvailabilityReports implements AvailabilityService {
  readonly #deps: ReportsDependencies

  constructor(deps: ReportsDependencies) {
    this.#deps = deps
  }

  async report(request: ReportRequest, caller: Caller): Promise<ReportResult> {
    const { maintenance, keptHistory } = this.#deps
    const nowMs = Math.floor(this.#deps.nowMs())
    const { period, days } = resolvePeriod(request.period, nowMs)
    const source = this.#deps.openSource(caller)

    // The budget of an objective has a window of its own, which may begin before the period
    const objectives = await readObjectives(source, period.endMs, nowMs)
    const window = { startMs: period.endMs - objectiveWindowMs, endMs: period.endMs }
    const earlier = {
      startMs: objectives.isEmpty ? period.startMs : Math.min(window.startMs, period.startMs),
      endMs: period.startMs,
    }

    const { targets, byName } = await selectTargets(
      source,
      request,
      withMargins({ ...earlier, endMs: period.endMs }),
      nowMs,
    )
    if (targets.length * days.length > cellsMax) {
      const size = `${targets.length} targets times ${days.length} days`
      throw new PromhiveError('TOO_LARGE', `a report of ${size} has more than ${cellsMax} figures: ${narrowingAdvice}`)
    }

    const rows = new Map(targets.map((target) => [target, new Row(target, days, objectives.percentOf(target), window)]))
    const groups = (request.groups ?? []).map(
      (names) =>
        new Group(
          names.flatMap((name) => byName.get(name) ?? []),
          days,
        ),
    )
    const withObjective = targets.filter((target) => objectives.percentOf(target) !== null)
    for (const slice of [...slicesOf(earlier), ...slicesOf(period)]) {
      const needed = slice.startMs < period.startMs ? withObjective : targets
      for await (const history of readHistories(source, maintenance, needed, slice)) {
        rows.get(history.target)!.add(history)
        for (const group of groups) group.add(history)
      }
      for (const group of groups) group.endSlice()
    }

    const namesOf = (target: Target): string[] =>
      (request.targets ?? []).filter((name) => byName.get(name)!.includes(target))
    const reported = Array.from(rows, ([target, row]) => row.figures(namesOf(target)))
      .filter(({ isRemoved, dataStartMs }) => !isRemoved || dataStartMs !== null)
      .filter(({ team }) => request.teams?.includes(team) ?? true)
    const startsMs = reported.flatMap(({ dataStartMs }) => dataStartMs ?? [])
    const unknownNames = [...byName.keys()].filter((name) => byName.get(name)!.length === 0)
    return {
      report: {
        period,
        days,
        dataStartMs: startsMs.length === 0 ? null : smallest(startsMs),
        historyCommand: keptHistory.command(),
        targets: reported,
      },
      groups: groups.map(({ tally }) => tally.durations()),
      unknownTargets: unknownNames.map((target) => ({ target, message: unknownTargetMessage(target, source) })),
      warnings: [...source.warnings(), ...maintenance.warnings(period.startMs)],
    }
  }

  async outages(name: string, request: PeriodRequest, caller: Caller): Promise<OutagesResult> {
    const { maintenance } = this.#deps
    const nowMs = Math.floor(this.#deps.nowMs())
    const { period } = resolvePeriod(request, nowMs)
    const source = this.#deps.openSource(caller)

    const { targets } = await selectTargets(source, { targets: [name] }, withMargins(period), nowMs)
    const target = onlyTarget(name, targets, source)
    const newest = new NewestOutages(outagesMax)
    for (const slice of slicesOf(period)) {
      for await (const { spans } of readHistories(source, maintenance, [target], slice)) newest.add(spans)
    }

    const outages = await describeOutages(source, target, newest.spans, nowMs)
    return {
      list: { period, target: reportedTarget(target, target.labels), outages, total: newest.total },
      warnings: [...source.warnings(), ...maintenance.warnings(period.startMs)],
    }
  }
}

function onlyTarget(name: string, targets: readonly Target[], source: ReportSource): Target {
  if (targets.length === 1) return targets[0]!
  if (targets.length === 0) throw new PromhiveError('BAD_REQUEST', unknownTargetMessage(name, source))

  // Only ids tell apart targets of the same name
  const names = targets.map((target) => target.name)
  if (new Set([name, ...names]).size > names.length)
    throw new PromhiveError('BAD_REQUEST', `${quote(name)} stands for ${targets.length} targets.${suggestionOf(names)}`)

  const examples = targets.slice(0, 5).map(({ id, labels }) => `${id} for ${printLabels(labels)}`)
  throw new PromhiveError(
    'BAD_REQUEST',
    `${quote(name)} stands for ${targets.length} targets. Give the id of one, such as ${examples.join(', ')}`,
  )
}

function reportedTarget({ id, name, kind, isRemoved }: Target, labels: Labels): ReportedTarget {
  return { id, name, kind, team: teamOf(labels), labels: labelsToObject(labels), isRemoved }
}

/** The figures of one target. */
class Row {
  readonly #target: Target
  readonly #startMs: number
  readonly #tally: Tally
  readonly #runs: RunCounts | null
  readonly #objective: Readonly<{ percent: number; inWindow: Tally }> | null
  #lastCheck: History['lastChecks'][number] | null = null

  constructor(target: Target, days: readonly ReportDay[], objectivePercent: number | null, window: HalfOpenRange) {
    this.#target = target
    this.#startMs = days[0]!.startMs
    this.#tally = new Tally(days)
    this.#runs = target.kind === 'cron' ? new RunCounts(days) : null
    this.#objective = objectivePercent === null ? null : { percent: objectivePercent, inWindow: new Tally([window]) }
  }

  add({ spans, cronRuns, lastChecks }: History): void {
    this.#tally.add(spans)
    this.#runs?.add(cronRuns)
    this.#objective?.inWindow.add(spans)
    for (const check of lastChecks) if (check.atMs >= (this.#lastCheck?.atMs ?? this.#startMs)) this.#lastCheck = check
  }

  figures(selectedBy: readonly string[]): TargetAvailability {
    const target = this.#target
    const lastCheck = this.#lastCheck
    const objective = this.#objective
    const { dataStartMs, outageCount, longestOutage } = this.#tally
    const { total, days } = this.#tally.durations()
    const labels =
      target.isRemoved && lastCheck !== null
        ? withLabel(target.labels, teamLabel, teamOf(lastCheck.labels))
        : target.labels
    return {
      ...reportedTarget(target, labels),
      selectedBy,
      dataStartMs,
      lastCheckMs: lastCheck?.atMs ?? null,
      total,
      days,
      outageCount,
      longestOutage,
      runs: this.#runs?.counts() ?? null,
      objective: objective && objectiveOf(objective.percent, total, objective.inWindow.durations().total),
    }
  }
}

/** The figures of several targets as a whole. */
class Group {
  readonly tally: Tally
  readonly #members: ReadonlySet<Target>
  /** Of the members that were read in the present slice. */
  #spans: readonly Span[] = []

  constructor(members: readonly Target[], days: readonly ReportDay[]) {
    this.tally = new Tally(days)
    this.#members = new Set(members)
  }

  add({ target, spans }: History): void {
    if (this.#members.has(target)) this.#spans = worstOf(this.#spans, spans)
  }

  endSlice(): void {
    this.tally.add(this.#spans)
    this.#spans = []
  }
}
