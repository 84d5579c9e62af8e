// Gathers what the page shows. This is the only place where private data becomes a `PublicStatus`, so it copies each
// field by name.
import type { RuleGroupStatus } from '../../../protocols/bus/status.ts'
import type { ReportedKind } from '../../../protocols/http/availability/reports.ts'
import { statusPageLimits } from '../../../protocols/http/availability/status-page.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { messageOf } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { labelValue, metricName, metricNameLabel, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import { isScraped } from '../availability/kinds.ts'
import { covers, outageAlertNames } from '../availability/maintenance/coverage.ts'
import type { MaintenanceWindow, MaintenanceWindows } from '../availability/maintenance/window.ts'
import { availabilityMetrics } from '../availability/series.ts'
import type { ExporterSignal } from '../availability/source.ts'
import { isAbout, keyOf, presentNameOf, targetOf, targetsNamed } from './chosen-checks.ts'
import type { Histories } from './histories.ts'
import { printable } from './input.ts'
import { isOfOther, namesakesOf } from './namesakes.ts'
import type { Notes } from './notes.ts'
import { outageAlerts, type LabelEffect } from './outage-alerts.ts'
import { currentMs, type PublicMaintenance, type PublicStatus } from './public-status.ts'
import type { CheckName, ChosenCheck } from './records.ts'
import type { Services } from './services.ts'
import type { PageSettings } from './settings.ts'
import { checkStatus, resultsRangeMs, serviceState, type CheckStatus, type Results } from './states.ts'

export type Sources = Readonly<{
  targets: () => TargetLookup
  kindOf: (target: KnownTarget) => ReportedKind
  exporterSignals: readonly ExporterSignal[]
  /** Those of all nodes. */
  ruleGroups: () => Promise<readonly RuleGroupStatus[]>
  labelEffect: LabelEffect
  samples: (
    matchers: readonly Matcher[],
    startMs: number,
    endMs: number,
  ) => Promise<readonly (Results & Readonly<{ labels: Labels }>)[]>
  maintenance: Pick<MaintenanceWindows, 'list'>
}>

export type Choices = Readonly<{ settings: PageSettings; services: Services; notes: Notes }>

/** `live` is null if the target is gone. */
type Check = Readonly<{ name: CheckName; live: LiveTarget | null }>
type LiveTarget = KnownTarget &
  Readonly<{ name: CheckName; chosenKey: string; kind: ReportedKind; alertNames?: readonly string[] | undefined }>
type CheckedService = Readonly<{ id: string; name: string; checks: readonly Check[] }>

const readMsMax = 10_000
const shownMs = statusPageLimits.shownDays * dayMs
/** A nightly schedule must not bury the notes. */
const windowsShown = { ended: 3, others: 10 }
const noStatus: CheckStatus = { state: 'unknown', checkedMs: null }

export class Observer {
  /** Why the last states could not be read; null if they could. */
  problem: string | null = null
  readonly #choices: Choices
  readonly #sources: Sources
  readonly #histories: Histories
  readonly #clock: Clock
  readonly #observedSinceMs: number
  /** By `chosenKey`, which stays the same when a target gets another name or team. */
  #downKeys: ReadonlySet<string> = new Set()
  /** By key, the outage alerts of the exporters that have a signal. Maintenance of any of them covers the exporter. */
  readonly #alertNames = new Map<string, readonly string[]>()

  constructor(choices: Choices, sources: Sources, histories: Histories, clock: Clock) {
    this.#choices = choices
    this.#sources = sources
    this.#histories = histories
    this.#clock = clock
    this.#observedSinceMs = clock.nowMs()
  }

  /** States that cannot be read are unknown. */
  async observe(): Promise<PublicStatus> {
    const { title, link, logo, timezone, feedId } = this.#choices.settings.current
    const services = this.#choices.services
      .list()
      .map(({ id, name, checks }) => ({ id, name, checks: checks.map((check) => this.#resolve(check)) }))
    const targets = services.flatMap(({ checks }) => checks.flatMap(({ live }) => live ?? []))
    const groups = services.map(({ checks }) => checks.map(({ name }) => name))
    const statuses = await this.#tryToRead(targets)
    const histories = await this.#histories.of(groups, timezone, this.#downKeys)

    const nowMs = Math.floor(this.#clock.nowMs())
    const windows = this.#sources.maintenance
      .list(nowMs - shownMs, nowMs + shownMs)
      .filter(({ publicText }) => publicText !== null)
    const ended = windows.filter(({ endMs }) => endMs <= nowMs)
    const unended = windows.filter(({ endMs }) => endMs > nowMs)
    const shownOf = (some: readonly MaintenanceWindow[]) =>
      some.flatMap((window) => publicWindow(window, services) ?? [])
    const statusOf = (name: CheckName): CheckStatus => statuses.get(keyOf(name)) ?? noStatus
    const stateOf = (check: Check) => ({
      state: statusOf(check.name).state,
      isInMaintenance: unended.some((window) => window.startMs <= nowMs && isCovered(check, window)),
    })

    const results = targets.flatMap((target) => {
      const { checkedMs } = statusOf(target.name)
      return checkedMs === null ? [] : { checkedMs, nextMs: checkedMs + target.intervalMs }
    })
    // Without the interval, a page whose checks are rare would expire between two of them
    const currentUntilMs = results.length === 0 ? nowMs : Math.min(nowMs, largest(results.map(({ nextMs }) => nextMs)))
    return {
      title,
      link,
      logo,
      timezone,
      feedId,
      publishedMs: nowMs,
      checkedMs: results.length === 0 ? null : largest(results.map(({ checkedMs }) => checkedMs)),
      expiresMs: currentUntilMs + currentMs,
      services: services.map(({ id, name, checks }, index) => ({
        id,
        name,
        state: serviceState(checks.map(stateOf)),
        history: histories[index] ?? null,
      })),
      notes: this.#choices.notes.list(),
      maintenance: [...shownOf(ended).slice(-windowsShown.ended), ...shownOf(unended).slice(0, windowsShown.others)],
    }
  }

  #resolve(check: ChosenCheck): Check {
    const target = targetOf(check, this.#sources.targets())
    if (target === undefined) return { name: check, live: null }
    const name = presentNameOf(check, this.#sources.targets())
    const alertNames = this.#alertNames.get(keyOf(name))
    return {
      name,
      live: {
        ...target,
        name,
        chosenKey: `${keyOf(check)} ${check.chosenMs}`,
        kind: this.#sources.kindOf(target),
        alertNames,
      },
    }
  }

  async #tryToRead(targets: readonly LiveTarget[]): Promise<Map<string, CheckStatus>> {
    try {
      const statuses = targets.length === 0 ? new Map() : await within(this.#clock, readMsMax, this.#read(targets))
      this.problem = statuses === undefined ? `reading them takes more than ${readMsMax / 1000} s` : null
      return statuses ?? new Map()
    } catch (thrown) {
      this.problem = messageOf(thrown)
      return new Map()
    }
  }

  async #read(targets: readonly LiveTarget[]): Promise<Map<string, CheckStatus>> {
    const nowMs = Math.floor(this.#clock.nowMs())
    const startMs = nowMs - largest(targets.map(resultsRangeMs))
    const { exporterSignals, labelEffect } = this.#sources
    const known = this.#sources.targets()
    const [groups, allSeries] = await Promise.all([
      this.#sources.ruleGroups(),
      this.#sources.samples(resultMatchers(targets, exporterSignals), startMs, nowMs),
    ])
    const alertOf = outageAlerts(groups, exporterSignals, labelEffect)
    const seriesByInstance = Map.groupBy(allSeries, ({ labels }) => labelValue(labels, 'instance'))

    const statuses = new Map<string, CheckStatus>()
    for (const target of targets) {
      const { name } = target
      const key = keyOf(name)
      const ofName = (seriesByInstance.get(name.instance) ?? []).filter(
        ({ labels }) => labelValue(labels, 'job') === name.job,
      )
      const namesakes = namesakesOf(name, targetsNamed(name.job, name.instance, known), ofName)
      const own = ofName.filter(({ labels }) => isAbout(name, labels) && !isOfOther(labels, namesakes))
      const byMetric = Map.groupBy(own, ({ labels }) => metricName(labels))
      const wasDown = this.#downKeys.has(target.chosenKey)
      const statusBy = (metric: string, alertNames: readonly string[]): CheckStatus => {
        const series = byMetric.get(metric) ?? []
        const alert = alertOf({ name, namesakes, metric, alertNames })
        const past = { wasDown, observedSinceMs: this.#observedSinceMs }
        return checkStatus({ target, alert, series, ...past }, nowMs)
      }

      const kind = kindBySeries(target.kind, byMetric)
      const status = statusBy(availabilityMetrics[isScraped(kind) ? 'up' : 'probe'], outageAlertNames[kind])
      // So does the scrape of an exporter whose program is down
      const ofProgram = exporterSignals
        .map(({ metric, alert }) => statusBy(metric, [alert]))
        .find(({ state, checkedMs }) => state === 'down' || (state === 'unknown' && checkedMs !== null))
      const signalAlerts = exporterSignals.filter(({ metric }) => byMetric.has(metric)).map(({ alert }) => alert)
      if (signalAlerts.length > 0) this.#alertNames.set(key, [...outageAlertNames[kind], ...signalAlerts])
      statuses.set(key, status.state === 'down' ? status : (ofProgram ?? status))
    }
    const down = targets.filter(({ name }) => statuses.get(keyOf(name))?.state === 'down')
    this.#downKeys = new Set(down.map(({ chosenKey }) => chosenKey))
    return statuses
  }
}

/** A scrape that returns the result of a probe succeeds even if the probe fails. Other exporters have `/probe` too. */
function kindBySeries(kind: ReportedKind, byMetric: ReadonlyMap<string, readonly Results[]>): ReportedKind {
  if (byMetric.has(availabilityMetrics.probe)) return isScraped(kind) ? 'probe' : kind
  const hasResponded = byMetric.get(availabilityMetrics.up)?.some(({ values }) => values.includes(1)) === true
  return kind === 'probe' && hasResponded ? 'exporter' : kind
}

/** They may select a few more series than the targets have, but need only one read. */
function resultMatchers(targets: readonly LiveTarget[], signals: readonly ExporterSignal[]): Matcher[] {
  const anyOf = (label: string, valueOf: (target: LiveTarget) => string): Matcher =>
    matcherOfValues(label, [...new Set(targets.map(valueOf))])
  return [
    matcherOfValues(metricNameLabel, [
      availabilityMetrics.probe,
      availabilityMetrics.up,
      ...signals.map(({ metric }) => metric),
    ]),
    anyOf('job', (target) => target.name.job),
    anyOf('instance', (target) => target.name.instance),
  ]
}

const isCovered = ({ live }: Check, window: MaintenanceWindow): boolean => live !== null && covers(window, live)

/** Null if it concerns none of the services. */
function publicWindow(window: MaintenanceWindow, services: readonly CheckedService[]): PublicMaintenance | null {
  const covered = services.filter(({ checks }) => checks.some((check) => isCovered(check, window)))
  if (covered.length === 0) return null
  return {
    // The id of a silence opens it in the Alertmanager
    id: sha256Hex(window.id).slice(0, 16),
    text: printable(window.publicText ?? ''),
    startMs: window.startMs,
    endMs: window.endMs,
    updatedMs: window.updatedMs,
    services: covered.map(({ id }) => id),
  }
}
