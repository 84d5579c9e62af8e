// Finds the alert for a target's outage.
//
// Several targets may have the same job and instance. An alert is then about the one whose labels its series had. The
// labels that its rule sets, such as a team to notify, say nothing about that.
import type { AlertStatus, RuleGroupStatus, RuleStatus } from '../../../protocols/bus/status.ts'
import { targetDownAnnotation } from '../../core/model/alerts/outage.ts'
import { labelPairs, labelValue, mergeLabels, withoutLabels, type Labels } from '../../core/model/labels.ts'
import { outageAlertNames } from '../availability/maintenance/coverage.ts'
import type { ExporterSignal } from '../availability/source.ts'
import { teamOf } from '../availability/targets.ts'
import { isAbout } from './chosen-checks.ts'
import type { CheckName } from './records.ts'

/** `ambiguous` is an alert that fires, but lacks the label that tells the target from others of its name. */
export type AlertState = 'pending' | 'firing' | 'ambiguous'

export type AlertSearch = Readonly<{
  name: CheckName
  /** The labels of all targets that have its job and instance, including its own. */
  namesakes: readonly Labels[]
  /** The built-in alerts that report its outage. */
  alertNames: readonly string[]
  /** If given, a built-in alert counts only if it began on a target with these labels. */
  targetLabels?: Labels | undefined
}>

/** Whether a result of the query lacks the label only if its series does. */
export type KeepsLabel = (query: string, label: string) => boolean

type AlertingRule = Extract<RuleStatus, { kind: 'alerting' }>
type OutageAlert = Readonly<{ rule: AlertingRule; alert: AlertStatus; labels: Labels; seriesLabels: Labels }>

export function outageAlerts(
  groups: readonly RuleGroupStatus[],
  signals: readonly ExporterSignal[],
  keepsLabel: KeepsLabel,
): (search: AlertSearch) => AlertState | undefined {
  const builtInNames = new Set([...Object.values(outageAlertNames).flat(), ...signals.map(({ alert }) => alert)])
  // The alerts of a paused group no longer change, and a tenant's rule must not speak for others
  const trustedGroups = groups.filter(({ pausedUntilMs, owner = [] }) => !pausedUntilMs && owner.length === 0)
  const alerts = trustedGroups
    .flatMap((group) => group.rules)
    .filter((rule) => rule.kind === 'alerting')
    .filter(
      ({ name, annotations }) => builtInNames.has(name) || labelValue(annotations, targetDownAnnotation) === 'true',
    )
    .flatMap(alertsOf)
  const byInstance = Map.groupBy(alerts, ({ labels }) => labelValue(labels, 'instance'))

  return (search) => {
    const { name, alertNames, targetLabels } = search
    const candidates = (byInstance.get(name.instance) ?? []).filter(({ rule, labels, seriesLabels }) => {
      if (labelValue(labels, 'job') !== name.job) return false
      if (!builtInNames.has(rule.name)) return true
      // TargetDown for a probe says that the blackbox exporter is down, and nothing about the site
      return alertNames.includes(rule.name) && (targetLabels === undefined || !contradict(seriesLabels, targetLabels))
    })
    const { own = [], ambiguous = [] } = Object.groupBy(candidates, (candidate) =>
      ownerOf(candidate, search, keepsLabel),
    )
    if (own.some(isFiring)) return 'firing'
    if (ambiguous.some(isFiring)) return 'ambiguous'
    // The alert of a rule that fails would stay pending for ever
    return own.some(({ rule, alert }) => alert.state === 'pending' && rule.health !== 'err') ? 'pending' : undefined
  }
}

const isFiring = ({ alert }: OutageAlert): boolean => alert.state === 'firing'

function alertsOf(rule: AlertingRule): OutageAlert[] {
  const ofRule = new Set(labelPairs(rule.labels).map(([name]) => name))
  return rule.alerts.map((alert) => {
    const labels = alert.presentLabels ?? alert.labels
    const seriesLabels = mergeLabels(withoutLabels(labels, ofRule), alert.overriddenLabels ?? [])
    return { rule, alert, labels, seriesLabels }
  })
}

/** The alert's own job and instance name the target, whose severity may change. */
const uncomparedLabels = new Set(['job', 'instance', 'severity'])

/** A series may lack a label of its target. */
const contradict = (seriesLabels: Labels, targetLabels: Labels): boolean =>
  (teamOf(targetLabels) === '' && teamOf(seriesLabels) !== '') ||
  labelPairs(withoutLabels(targetLabels, uncomparedLabels)).some(
    ([name, value]) => ![value, ''].includes(labelValue(seriesLabels, name)),
  )

function ownerOf(
  { rule, seriesLabels }: OutageAlert,
  { name, namesakes }: AlertSearch,
  keepsLabel: KeepsLabel,
): 'own' | 'other' | 'ambiguous' {
  const { lacking = [], present = [] } = Object.groupBy(name.distinctions, (distinction) =>
    labelValue(seriesLabels, distinction.name) === '' ? 'lacking' : 'present',
  )
  if (present.some(({ name: label, value }) => labelValue(seriesLabels, label) !== value)) return 'other'
  if (lacking.length === 0) return 'own'

  const fitting = namesakes.filter((labels) => isAbout({ ...name, distinctions: present }, labels))
  const isDropped = lacking.some((distinction) => !keepsLabel(rule.query, distinction.name))
  if (isDropped) return fitting.every((labels) => isAbout(name, labels)) ? 'own' : 'ambiguous'

  if (lacking.every(({ value }) => value === '')) return 'own'
  // Without a target that lacks them too, the series comes from a recording rule, a sender or a removed target
  const hasTarget = fitting.some((labels) => lacking.every((distinction) => !labelValue(labels, distinction.name)))
  return hasTarget ? 'other' : 'ambiguous'
}
