// Finds the alert for a target's outage.
//
// Several targets may have the same job and instance. An alert is then about the one whose labels its series had. The
// labels that its rule sets, such as a team to notify, say nothing about that.
import type { AlertStatus, RuleGroupStatus, RuleStatus } from '../../../protocols/bus/status.ts'
import { targetDownAnnotation } from '../../core/model/alerts/outage.ts'
import { labelPairs, labelsKey, labelValue, mergeLabels, withoutLabels, type Labels } from '../../core/model/labels.ts'
import { outageAlertNames } from '../availability/maintenance/coverage.ts'
import { plainOutageMetric } from '../availability/maintenance/outage-rules.ts'
import { availabilityMetrics } from '../availability/series.ts'
import type { ExporterSignal } from '../availability/source.ts'
import { isOfOther, type Namesakes } from './namesakes.ts'
import type { CheckName } from './records.ts'
import type { AlertState } from './states.ts'

export type AlertSearch = Readonly<{
  name: CheckName
  namesakes: Namesakes
  /** The metric that is 0 while it fails. */
  metric: string
  /** The built-in alerts that report that. */
  alertNames: readonly string[]
}>

/** What a query may do to a label of the series that it selects. */
export type LabelEffect = (query: string, label: string) => 'keeps' | 'drops' | 'sets'

type AlertingRule = Extract<RuleStatus, { kind: 'alerting' }>
type OutageAlert = Readonly<{ rule: AlertingRule; alert: AlertStatus; labels: Labels; seriesLabels: Labels }>

export function outageAlerts(
  groups: readonly RuleGroupStatus[],
  signals: readonly ExporterSignal[],
  effectOf: LabelEffect,
): (search: AlertSearch) => AlertState | undefined {
  const builtInNames = new Set([...Object.values(outageAlertNames).flat(), ...signals.map(({ alert }) => alert)])
  const resultMetrics = new Set([
    availabilityMetrics.up,
    availabilityMetrics.probe,
    ...signals.map(({ metric }) => metric),
  ])
  // The alerts of a paused group no longer change, and a tenant's rule must not speak for others
  const trustedGroups = groups.filter(({ pausedUntilMs, owner = [] }) => !pausedUntilMs && owner.length === 0)
  const alerts = trustedGroups
    .flatMap((group) => group.rules)
    .filter((rule) => rule.kind === 'alerting')
    .filter(
      (rule) =>
        builtInNames.has(rule.name) || isAnnotated(rule) || resultMetrics.has(plainOutageMetric(rule.query) ?? ''),
    )
    .flatMap(alertsOf)
  const byName = Map.groupBy(alerts, ({ labels }) =>
    labelsKey([labelValue(labels, 'job'), labelValue(labels, 'instance')]),
  )

  return (search) => {
    const { name, metric, alertNames } = search
    // TargetDown or `up == 0` for a probe says that the blackbox exporter is down, and nothing about the site
    const reportsOutage = (rule: AlertingRule): boolean => {
      const plainMetric = plainOutageMetric(rule.query) ?? ''
      if (resultMetrics.has(plainMetric)) return plainMetric === metric
      return builtInNames.has(rule.name) ? alertNames.includes(rule.name) : isAnnotated(rule)
    }
    const ofName = byName.get(labelsKey([name.job, name.instance])) ?? []
    const candidates = ofName.filter(({ rule }) => reportsOutage(rule))
    const { own = [], ambiguous = [] } = Object.groupBy(candidates, (candidate) => ownerOf(candidate, search, effectOf))
    if (own.some(isFiring)) return 'firing'
    if (ambiguous.some(isFiring)) return 'ambiguous'
    // The alert of a rule that fails would stay pending for ever
    return own.some(({ rule, alert }) => alert.state === 'pending' && rule.health !== 'err') ? 'pending' : undefined
  }
}

const isAnnotated = ({ annotations }: AlertingRule): boolean => labelValue(annotations, targetDownAnnotation) === 'true'
const isFiring = ({ alert }: OutageAlert): boolean => alert.state === 'firing'

function alertsOf(rule: AlertingRule): OutageAlert[] {
  const ofRule = new Set(labelPairs(rule.labels).map(([name]) => name))
  return rule.alerts.map((alert) => {
    const labels = alert.presentLabels ?? alert.labels
    const seriesLabels = mergeLabels(withoutLabels(labels, ofRule), alert.overriddenLabels ?? [])
    return { rule, alert, labels, seriesLabels }
  })
}

function ownerOf(
  { rule, alert, seriesLabels }: OutageAlert,
  { name: { distinctions }, namesakes }: AlertSearch,
  labelEffect: LabelEffect,
): 'own' | 'other' | 'ambiguous' {
  const effectOn = (label: string): ReturnType<LabelEffect> => {
    if (alert.changedLabels?.includes(label) === true) return 'sets'
    return rule.isBuiltIn === true ? 'keeps' : labelEffect(rule.query, label)
  }
  const unreliable = labelPairs(seriesLabels).flatMap(([name]) => (effectOn(name) === 'sets' ? [name] : []))
  const labels = withoutLabels(seriesLabels, new Set(unreliable))
  if (distinctions.some(({ name, value }) => ![value, ''].includes(labelValue(labels, name)))) return 'other'
  if (namesakes.others.length === 0) return 'own'
  // A namesake that came later, or that this server does not scrape, has left no distinction
  if (isOfOther(labels, namesakes)) return 'other'

  const lacking = distinctions.filter(({ name }) => labelValue(labels, name) === '')
  if (lacking.some(({ name }) => effectOn(name) !== 'keeps')) return 'ambiguous'
  if (lacking.every(({ value }) => value === '')) return 'own'
  // Without a target that lacks them too, the series comes from a recording rule or a sender
  const hasTarget = namesakes.others.some((target) =>
    distinctions.every(({ name }) => labelValue(target, name) === labelValue(labels, name)),
  )
  return hasTarget ? 'other' : 'ambiguous'
}
