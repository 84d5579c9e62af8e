// Matches one result of a rule to its live alerts, although users have changed their targets (target-changes.ts).
//
// Alertmanagers, silences, incidents and pagers know an alert by its labels. So a live alert keeps them until it ends,
// and notes in `renamed` under which labels the results have it now.
//
//   renamed ─────── settledMs ───────────── + the rule's range ──▶ time
//      an absent alert is unknown, until a result after `settledMs` has it under the new name. From then on,
//      a firing one is unknown only in its first minute of absence
//
// The old series stay in results for a while. They keep a firing alert until it is found under the new name. They bring
// no pending alert closer to firing, because their last value no longer changes.
import type { Alert } from '../../../protocols/bus/rule-records.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { removedAnnotation, type Removal } from '../../core/model/alerts/removal.ts'
import { labelsKey, labelValue, onlyLabels, printLabels, withLabel, type Labels } from '../../core/model/labels.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget } from '../../core/model/targets/lookup.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { discoveryMs, withNameOf, type Rename, type TargetChanges } from './target-changes.ts'

/** An element of a query's result: the labels of its alert, and its position in the result. */
export type ResultElement = Readonly<{ labels: Labels; index: number }> & Pick<Alert, 'renamed' | 'targetSeverity'>

export type ContinuityContext = Readonly<{
  targets: TargetChanges
  /** The group's interval and query offset, by which results lag behind samples. */
  lagMs: number
  lookbackMs: number
  /** How far the rule's ranges and offsets reach into the past. */
  reachMs: number
  /** How long its result can outlast its series, besides the lookback. */
  outlastMs: number
  /** Whether one failed scrape or check gives a result, so that ranges only bridge the pauses between failures. */
  seesSingleFailures: boolean
}>

/** Tells a new alert from a live one that had its labels before a rename. */
const reusedNameLabel = 'name_reused'
const renamedAnnotation = 'target_changed'
const describedLabels = new Set(['instance', 'job', machineLabel, teamLabel, 'severity'])

/** A rate has a result with the second scrape. */
const scrapesAfterRename = 2
/** Until its ranges have filled again, a rule may take a pause of a flapping target for a recovery. */
const briefAbsenceMs = minuteMs
/** Bounds the time in which a removed target's name begins no alerts, because a sender may continue its series. */
const removedSeriesMsMax = 2 * hourMs

/** The labels under which results have an alert. */
export const presentLabelsOf = ({ labels, renamed }: Pick<Alert, 'labels' | 'renamed'>): Labels =>
  renamed?.labels ?? labels

const severityOf = (labels: Labels): string => labelValue(labels, 'severity')

/** Leaves out the machine of a target, because it is unknown whether a rule would keep a machine that was added. */
const withoutMachine = (labels: Labels): Labels =>
  labelValue(labels, 'instance') === '' ? labels : withLabel(labels, machineLabel, '')

export class AlertContinuity {
  /** Whether `assign` has changed an alert. */
  hasChanged = false
  readonly #context: ContinuityContext
  readonly #timeMs: number
  readonly #live: ReadonlyMap<string, Alert>
  /** The alerts whose targets were removed, or may have been. */
  readonly #deleted = new Map<Alert, 'leaving' | 'removed'>()

  constructor(alerts: ReadonlyMap<string, Alert>, timeMs: number, context: ContinuityContext) {
    this.#context = context
    this.#timeMs = timeMs
    this.#live = new Map(alerts.entries().filter(([, { state }]) => state !== 'inactive'))
  }

  /** Returns the elements by the keys of the alerts that they continue or begin. */
  assign(elements: ReadonlyMap<string, ResultElement>): Map<string, ResultElement> {
    for (const alert of this.#live.values()) {
      this.#followRename(alert)
      this.#noteDeletion(alert)
    }
    this.#followSeverities(elements)

    const renamed = [...this.#live].filter(([, alert]) => alert.renamed !== undefined)
    const renamedByMatchKey = Map.groupBy(renamed, ([, alert]) => this.#matchKey(presentLabelsOf(alert)))
    const assigned = new Map<string, ResultElement>()
    const leftovers: (readonly [ResultElement, Rename])[] = []

    for (const [key, element] of elements) {
      const followers = renamed.length === 0 ? [] : (renamedByMatchKey.get(this.#matchKey(element.labels)) ?? [])
      for (const [alertKey, alert] of followers) {
        // The series from before and after a change of the machine or the team both match
        const isOutdated = assigned.has(alertKey) && this.#context.targets.renamesFrom(element.labels).length > 0
        if (!isOutdated) assigned.set(alertKey, { index: element.index, labels: alert.labels })
        this.#confirm(alert)
      }

      const own = this.#live.get(key)
      if (own !== undefined && own.renamed === undefined) {
        // It may have begun before this node knew of the rename. Unless it has fired, it gives way to the older alert
        if (followers.length === 0 || own.state === 'firing') assigned.set(key, element)
      } else if (followers.length === 0) {
        const rename = this.#context.targets.renamesFrom(element.labels).at(-1)
        const isLeftover = rename !== undefined && !this.#context.targets.isInUse(element.labels)
        if (isLeftover) leftovers.push([element, rename])
        else this.#begin(key, element, assigned)
      }
    }

    if (leftovers.length > 0) this.#assignLeftovers(leftovers, renamedByMatchKey, assigned)
    for (const [key, alert] of this.#live) if (this.#deleted.has(alert)) assigned.delete(key)
    return assigned
  }

  isRemoved(alert: Alert): boolean {
    return this.#deleted.get(alert) === 'removed'
  }

  /** Whether a change of its target may be why the result lacks a live alert. */
  isUnknown(alert: Alert): boolean {
    if (this.#deleted.get(alert) === 'leaving') return true
    const { renamed, keepFiringSinceMs } = alert
    // Within `keep_firing_for`, the problem had ended before the rename
    if (renamed === undefined || keepFiringSinceMs !== null) return false
    const { reachMs, lookbackMs, seesSingleFailures } = this.#context
    const sinceSettledMs = this.#timeMs - renamed.settledMs
    const lacksHistory = sinceSettledMs < Math.min(reachMs, lookbackMs)
    if (!renamed.isConfirmed) return lacksHistory && (!seesSingleFailures || sinceSettledMs < briefAbsenceMs)
    const isBriefAbsence = alert.state === 'firing' && this.#timeMs - alert.seenAtMs <= briefAbsenceMs
    return lacksHistory && isBriefAbsence
  }

  /** Leaves out a changed team for the same reason as the machine. Other teams come from the rule or the metric. */
  #matchKey(labels: Labels): string {
    const kept = withoutMachine(labels)
    return labelsKey(this.#context.targets.hasChangedTeam(kept) ? withLabel(kept, teamLabel, '') : kept)
  }

  /** How long it takes until results show the series of a target's new name. */
  #settleMs({ intervalMs, timeoutMs }: KnownTarget): number {
    return discoveryMs + scrapesAfterRename * intervalMs + timeoutMs + this.#context.lagMs
  }

  #followRename(alert: Alert): void {
    const { targets, lookbackMs } = this.#context
    const labels = presentLabelsOf(alert)
    const rename = targets.renamesFrom(labels).find(({ former, target }) => {
      if (alert.renamed !== undefined && former.untilMs <= alert.renamed.atMs) return false
      // The old series may begin an alert after the rename
      const isOfFormerTeam =
        former.team === labelValue(labels, teamLabel) &&
        labelValue(labels, 'instance') === labelValue(target.labels, 'instance')
      if (isOfFormerTeam || !targets.isInUse(labels))
        return alert.beganAtMs < former.untilMs + this.#settleMs(target) + lookbackMs
      // An alert about a whole machine or job stays with the targets that remain in it
      return alert.beganAtMs < former.untilMs && labelValue(labels, 'instance') !== ''
    })
    if (rename === undefined) return

    const { target } = rename
    this.#setRenamed(alert, {
      labels: withNameOf(target, labels),
      atMs: lastRenameMs(target),
      settledMs: this.#timeMs + this.#settleMs(target),
      isConfirmed: false,
    })
  }

  /** Follows a result that has another severity because the target's setting has changed, and for no other reason. */
  #followSeverities(elements: ReadonlyMap<string, ResultElement>): void {
    const keyWithoutSeverity = (labels: Labels): string => this.#matchKey(withLabel(labels, 'severity', ''))
    let resultKeys: ReadonlyMap<string, ResultElement[]> | undefined
    for (const alert of this.#live.values()) {
      const labels = presentLabelsOf(alert)
      const setting = this.#context.targets.severityOf(labels)
      const formerSetting = alert.targetSeverity ?? ''
      if (setting === formerSetting) continue

      resultKeys ??= Map.groupBy(elements.values(), (element) => keyWithoutSeverity(element.labels))
      const severities = (resultKeys.get(keyWithoutSeverity(labels)) ?? []).map((element) => severityOf(element.labels))
      const severity = severities.find((found) =>
        setting === '' ? severityOf(labels) === formerSetting && found !== formerSetting : found === setting,
      )
      if (severity === undefined) continue

      alert.targetSeverity = setting
      if (severity === severityOf(labels)) continue
      const renamed = alert.renamed ?? withoutGap(labels, alert.beganAtMs)
      this.#setRenamed(alert, { ...renamed, labels: withLabel(labels, 'severity', severity) })
    }
  }

  #setRenamed(alert: Alert, renamed: NonNullable<Alert['renamed']>): void {
    alert.renamed = renamed
    alert.annotations = withChangeNote(alert.annotations, alert)
    alert.lastSentAtMs = null
    this.hasChanged = true
  }

  /** Before `settledMs`, the element may come from the old series, if the alert lacks the label that has changed. */
  #confirm(alert: Alert): void {
    const renamed = alert.renamed!
    if (renamed.isConfirmed || this.#timeMs < renamed.settledMs) return
    alert.renamed = { ...renamed, isConfirmed: true }
    this.hasChanged = true
  }

  /** How long results may have the series of a removed target. */
  get #removedSeriesMs(): number {
    const { lookbackMs, outlastMs, lagMs } = this.#context
    return discoveryMs + Math.max(lookbackMs, Math.min(outlastMs, removedSeriesMsMax)) + lagMs
  }

  #noteDeletion(alert: Alert): void {
    const deletion = this.#context.targets.deletionOf(presentLabelsOf(alert), this.#timeMs)
    if (deletion !== null && alert.beganAtMs < deletion.atMs + this.#removedSeriesMs)
      this.#deleted.set(alert, deletion.state)
  }

  #begin(key: string, element: ResultElement, assigned: Map<string, ResultElement>): void {
    const { targets } = this.#context
    const deletion = targets.deletionOf(element.labels, this.#timeMs)
    if (deletion !== null && Math.abs(this.#timeMs - deletion.atMs) < this.#removedSeriesMs) return

    const targetSeverity = targets.severityOf(element.labels)
    const begun = targetSeverity === '' ? element : { ...element, targetSeverity }
    const holder = this.#live.get(key)
    if (holder === undefined) return void assigned.set(key, begun)

    // Another target has taken the name. Its outage must not hide behind the alert that still has these labels
    if (this.#timeMs < holder.renamed!.settledMs) return
    let labels = element.labels
    for (let count = 1; this.#live.has(labelsKey(labels)); count++)
      labels = withLabel(element.labels, reusedNameLabel, String(count))
    assigned.set(labelsKey(labels), { ...begun, labels, renamed: withoutGap(element.labels, this.#timeMs) })
  }

  /** Handles the elements with a name that no target has any longer. */
  #assignLeftovers(
    leftovers: readonly (readonly [ResultElement, Rename])[],
    renamedByMatchKey: ReadonlyMap<string, readonly (readonly [string, Alert])[]>,
    assigned: Map<string, ResultElement>,
  ): void {
    const { lookbackMs, outlastMs } = this.#context
    const assignedKeys = new Set(assigned.values().map(({ labels }) => this.#matchKey(labels)))
    for (const [element, { former, target }] of leftovers) {
      const presentKey = this.#matchKey(withNameOf(target, element.labels))
      const followers = renamedByMatchKey.get(presentKey) ?? []
      const unconfirmed = followers.filter(([, { state, renamed }]) => state === 'firing' && !renamed!.isConfirmed)
      for (const [key, { labels }] of unconfirmed) assigned.getOrInsert(key, { ...element, labels })
      if (unconfirmed.length > 0) continue

      // The last samples may show an event that nothing else reports. And an element that outlasts the old series does
      // not come from them, as with `absent`
      const sinceSettledMs = this.#timeMs - former.untilMs - this.#settleMs(target)
      const isUnreported = sinceSettledMs < 0 && followers.length === 0 && !assignedKeys.has(presentKey)
      if (isUnreported || sinceSettledMs > lookbackMs + outlastMs)
        this.#begin(labelsKey(element.labels), element, assigned)
    }
  }
}

const lastRenameMs = ({ allLabels }: KnownTarget): number =>
  formerNamesOf(allLabels).reduce((lastMs, { untilMs }) => Math.max(lastMs, untilMs), -Infinity)

const withoutGap = (labels: Labels, atMs: number): NonNullable<Alert['renamed']> => ({
  labels,
  atMs,
  settledMs: atMs,
  isConfirmed: true,
})

/** Explains why the labels of an alert differ from those of its target. */
export function withChangeNote(annotations: Labels, alert: Pick<Alert, 'labels' | 'renamed'>): Labels {
  if (alert.renamed === undefined) return annotations
  const present = printLabels(onlyLabels(alert.renamed.labels, describedLabels))
  const isSame = present === printLabels(onlyLabels(alert.labels, describedLabels))
  const note = isSame ? '' : `This alert keeps its labels until it ends. Its target now has ${present}.`
  return withLabel(annotations, renamedAnnotation, note)
}

/** The summary says what was removed, because every channel shows it, whatever its templates are. */
export function withRemovalNote(alert: Alert, removal: Removal): Labels {
  const labels = presentLabelsOf(alert)
  const alertName = labelValue(labels, 'alertname')
  const instance = labelValue(labels, 'instance')
  const lastSummary = labelValue(alert.annotations, 'summary') || `${alertName} ${instance}`.trim()
  const subject = removal === 'target' ? instance : `The rule ${alertName}`
  const summary = `${subject} was removed while this alert was firing: ${lastSummary}`
  return withLabel(withLabel(alert.annotations, 'summary', summary), removedAnnotation, removal)
}
