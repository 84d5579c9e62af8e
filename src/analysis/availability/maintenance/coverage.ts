// Decides which targets a maintenance window covers: those for which its silence would mute the alert that the target
// is down. That alert need not have fired, so a reboot that is too short to page counts as maintenance too.
//
//   instance="db-1", machine="db-1", team="shop"       all targets with that label
//   alertname="SiteDown"                               all sites
//   alertname="DiskAlmostFull", instance="db-1"        nothing, because an outage of db-1 would page
//   severity="warning"                                 nothing, because outages count as critical
import type { ReportedKind } from '../../../../protocols/http/availability/reports.ts'
import { labelValue, mergeLabels, type Labels } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../../core/model/matching.ts'
import { isScraped } from '../kinds.ts'
import type { MaintenanceWindow } from './window.ts'

export type CoverableTarget = Readonly<{
  kind: ReportedKind
  /** The labels that it had during the window. A metric name among them does no harm. */
  labels: Labels
  /** Its newest labels, if they differ. Users name it by these when they mark a past outage. */
  newestLabels?: Labels
  /** The built-in alerts for the downtime in question. Default: those of its kind. */
  alertNames?: readonly string[] | undefined
}>

/** The built-in alerts for an outage of each kind. */
export const outageAlertNames: Readonly<Record<ReportedKind, readonly string[]>> = {
  site: ['SiteDown'],
  tcp: ['PortDown'],
  tls: ['PortDown'],
  ping: ['PingFailed'],
  probe: ['SiteDown', 'ProbeFailed'],
  cron: ['CronJobFailed'],
  machine: ['TargetDown'],
  exporter: ['TargetDown'],
}

/** Whether the target's downtime counts as maintenance between the window's start and end. */
export function covers(window: MaintenanceWindow, target: CoverableTarget): boolean {
  const labelSets =
    window.origin === 'mark' ? [target.labels, target.newestLabels ?? target.labels] : outageAlerts(window, target)
  const matches = (set: readonly CompiledMatcher[], labels: Labels): boolean =>
    set.every((matcher) => matcher.matches(labelValue(labels, matcher.name)))
  return compiledSetsOf(window).some((set) => labelSets.some((labels) => matches(set, labels)))
}

/** The labels of the alerts that may say that the target is down. */
export function outageAlerts(
  { externalLabels, outageRules }: Pick<MaintenanceWindow, 'externalLabels' | 'outageRules'>,
  { kind, labels, alertNames = outageAlertNames[kind] }: CoverableTarget,
): Labels[] {
  const metric = isScraped(kind) ? 'up' : 'probe_success'
  const ruleLabels = [
    ...alertNames.map((name) => ['alertname', name, 'severity', 'critical']),
    ...outageRules.filter((rule) => rule.metric === metric).map((rule) => rule.labels),
  ]
  const withExternal = mergeLabels(externalLabels, labels)
  return ruleLabels.map((overrides) => mergeLabels(withExternal, overrides))
}

const compiledSets = new WeakMap<MaintenanceWindow, readonly (readonly CompiledMatcher[])[]>()

function compiledSetsOf(window: MaintenanceWindow): readonly (readonly CompiledMatcher[])[] {
  return compiledSets.getOrInsertComputed(window, ({ matcherSets }) =>
    matcherSets.flatMap((set) => {
      try {
        return [compileMatchers(withoutSeverityOfOneAlert(set))]
      } catch {
        // A peer of the Alertmanager may send a pattern that is invalid here. It has muted nothing
        return []
      }
    }),
  )
}

/** A silence that was made from an alert has its severity, which the target may have set to anything. */
function withoutSeverityOfOneAlert(set: readonly Matcher[]): readonly Matcher[] {
  const hasEqual = (label: string): boolean => set.some(({ name, kind }) => name === label && kind === '=')
  if (!hasEqual('alertname') || !hasEqual('instance')) return set
  return set.filter(({ name, kind }) => name !== 'severity' || kind !== '=')
}
