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
import type { CheckName } from './records.ts'

/** `ambiguous` is an alert that fires, but may be about another target of the same name. */
export type AlertState = 'pending' | 'firing' | 'ambiguous'

export type AlertSearch = Readonly<{
  name: CheckName
  /** The labels of the present and recent targets with its job and instance, including its own. */
  namesakes: readonly Labels[]
  /** The built-in alerts that report its outage. */
  alertNames: readonly string[]
  /** If given, an alert is its own only if it began on a target with these labels. */
  targetLabels?: Labels | undefined
}>

/** What a query may do to a label of the series that it selects. */
export type LabelEffect = (query: string, label: string) => 'keeps' | 'drops' | 'sets'

type AlertingRule = Extract<RuleStatus, { kind: 'alerting' }>
type OutageAlert = Readonly<{
  rule: AlertingRule
  alert: AlertStatus
  labels: Labels
  seriesLabels: Labels
  isBuiltIn: boolean
}>

export function outageAlerts(
  groups: readonly RuleGroupStatus[],
  signals: readonly ExporterSignal[],
  effectOf: LabelEffect,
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
    .flatMap((rule) => alertsOf(rule, builtInNames.has(rule.name)))
  const byInstance = Map.groupBy(alerts, ({ labels }) => labelValue(labels, 'instance'))

  return (search) => {
    const { name, alertNames } = search
    const candidates = (byInstance.get(name.instance) ?? []).filter(
      // TargetDown for a probe says that the blackbox exporter is down, and nothing about the site
      ({ rule, labels, isBuiltIn }) =>
        labelValue(labels, 'job') === name.job && (!isBuiltIn || alertNames.includes(rule.name)),
    )
    const { own = [], ambiguous = [] } = Object.groupBy(candidates, (candidate) => ownerOf(candidate, search, effectOf))
    if (own.some(isFiring)) return 'firing'
    if (ambiguous.some(isFiring)) return 'ambiguous'
    // The alert of a rule that fails would stay pending for ever
    return own.some(({ rule, alert }) => alert.state === 'pending' && rule.health !== 'err') ? 'pending' : undefined
  }
}

const isFiring = ({ alert }: OutageAlert): boolean => alert.state === 'firing'

function alertsOf(rule: AlertingRule, isBuiltIn: boolean): OutageAlert[] {
  const ofRule = new Set(labelPairs(rule.labels).map(([name]) => name))
  return rule.alerts.map((alert) => {
    const labels = alert.presentLabels ?? alert.labels
    const seriesLabels = mergeLabels(withoutLabels(labels, ofRule), alert.overriddenLabels ?? [])
    return { rule, alert, labels, seriesLabels, isBuiltIn }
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
  { rule, alert, seriesLabels, isBuiltIn }: OutageAlert,
  { name: { distinctions }, namesakes, targetLabels }: AlertSearch,
  effectOf: LabelEffect,
): 'own' | 'other' | 'ambiguous' {
  if (alert.hasChangedSeries === true && distinctions.length > 0) return 'ambiguous'
  const set = labelPairs(seriesLabels).flatMap(([name]) => (effectOf(rule.query, name) === 'sets' ? [name] : []))
  const labels = withoutLabels(seriesLabels, new Set(set))
  if (distinctions.some(({ name, value }) => ![value, ''].includes(labelValue(labels, name)))) return 'other'
  // A namesake that came later and was removed has left no distinction. The series of a user's rule may also have
  // other labels than any target, such as a team from a join
  const isOfRemoved =
    targetLabels !== undefined &&
    contradict(labels, targetLabels) &&
    (isBuiltIn || namesakes.some((other) => contradict(other, targetLabels) && !contradict(labels, other)))
  if (isOfRemoved) return 'other'

  const lacking = distinctions.filter(({ name }) => labelValue(labels, name) === '')
  if (lacking.some(({ name }) => effectOf(rule.query, name) !== 'keeps')) return 'ambiguous'
  if (lacking.every(({ value }) => value === '')) return 'own'
  // Without a target that lacks them too, the series comes from a recording rule, a sender or a removed target
  const isOfNamesake = namesakes.some((other) =>
    distinctions.every(({ name }) => labelValue(other, name) === labelValue(labels, name)),
  )
  return isOfNamesake ? 'other' : 'ambiguous'
}
