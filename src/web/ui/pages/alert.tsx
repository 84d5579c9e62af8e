// /alert?alertname=…&label=…: one alert as it is now, its latest incident, and its incidents in the last thirty days.
// The URL contains its labels. With `__at`, a time in ms or as RFC 3339, it leads to the incident that was active
// then: a notification knows that time, but not the id. `__from` and `__to` are the range of the graph.
import { Bell, History } from 'lucide'
import { useEffect } from 'preact/hooks'
import { endedText } from '../../../../protocols/http/incident-text.ts'
import type { IncidentList, ListedIncident } from '../../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { ruleAnnotations } from '../../../../protocols/http/rules/annotations.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import { alertForMs, forAnnotation } from '../alerts/hold-duration.ts'
import { finderOf, pendingMutingFinder, selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { useUnit } from '../graphs/use-unit.ts'
import { valueText } from '../graphs/values.ts'
import {
  incidentsApi,
  areSameLabels,
  exactClock,
  hasLabels,
  incidentLink,
  inSeconds,
} from '../incidents/incident-text.ts'
import { useLaterIf } from '../navigation/later.ts'
import { go, goTo, useAddress } from '../navigation/address.ts'
import { AlertDashboards } from '../parts/alert-dashboards.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { Section } from '../parts/load-boundary.tsx'
import { useNow } from '../server/clock.ts'
import { isReliable, useApi, useApiState } from '../server/load.ts'
import { agoText, type LabelSet } from '../text.ts'
import { AlertActions } from './alerts/alert-actions.tsx'
import { AlertNotifications } from './alerts/alert-notifications.tsx'
import { Occurrences, occurrenceDays } from './alerts/alert-occurrences.tsx'
import { useStoredLabels } from './alerts/stored-labels.ts'
import { ScrapeError, Where } from './alerts/alert-where.tsx'
import { Suppression } from '../alerts/alert-row.tsx'
import { levelOf } from '../alerts/severity.ts'
import { useKnown } from '../alerts/use-known.ts'
import { LinkButton } from '../design/button.tsx'
import { Empty } from '../design/empty.tsx'
import { PageHeader } from '../design/page-header.tsx'
import type { Figure } from '../incidents/figures.tsx'
import { GraphCard } from '../incidents/graph-card.tsx'
import { Card, DetailsLayout, SummaryCard } from './alerts/alert-details.tsx'
import { alertValue, receiversOf } from './alerts/alert-rows.ts'

const hourSeconds = 3_600
const daySeconds = 86_400
const clockTickMs = 30_000
const parent = { link: 'alerts', name: 'All alerts' }

const labelCount = ({ labels }: Readonly<{ labels: LabelSet }>): number => Object.keys(labels).length

export default function AlertPage() {
  const { __at: at = '', __from: _from, __to: _to, ...labels } = Object.fromEntries(useAddress().parameters)
  /** The labels without external ones, as incidents and series have them. Null while they load. */
  const storedLabels = useStoredLabels(labels)

  const atMs = /^\d+$/.test(at) ? Number(at) : Date.parse(at)
  const linksToIncident = !Number.isNaN(atMs)
  const filter = { 'match[]': selectorOf(storedLabels ?? {}), ...inSeconds({ startMs: atMs, endMs: atMs }) }
  const linkedIncidents = useApi<IncidentList>(incidentsApi, {
    parameters: filter,
    isEnabled: linksToIncident && storedLabels !== null,
  })
  // The selector also matches alerts with further labels, so the incident with the fewest labels is meant
  const fewestLabelsFirst = linkedIncidents.answer?.data.incidents.toSorted((a, b) => labelCount(a) - labelCount(b))
  const incidentId = fewestLabelsFirst?.[0]?.id
  useEffect(() => {
    if (incidentId !== undefined) goTo(incidentLink(incidentId), { replace: true })
  }, [incidentId])

  if ((labels['alertname'] ?? '') === '')
    return (
      <>
        <PageHeader title="Alert" parent={parent} />
        <Empty icon={Bell}>
          Choose an alert in <a href="alerts">the list</a>.
        </Empty>
      </>
    )
  // Shows nothing while the redirect to the incident may still happen
  if (linksToIncident && (linkedIncidents.state === 'loading' || incidentId !== undefined)) return null

  return (
    <>
      {linksToIncident && isReliable(linkedIncidents) && (
        <Notice kind="info">The incident of this link is no longer kept. This is the alert as it is now.</Notice>
      )}
      <Alert labels={labels} storedLabels={storedLabels} />
    </>
  )
}

/**
 * Combines three sources, each of which may lack the alert: its rule (`alert`), the recorded incidents
 * (`latestIncident`), and the Alertmanager (`sentAlert`). `labels` are those of the URL. `storedLabels` are the same
 * without external labels, and null while they load.
 */
function Alert({ labels, storedLabels }: { labels: LabelSet; storedLabels: LabelSet | null }) {
  const name = labels['alertname']!
  const rules = useApi<RulesData>('api/v1/rules', {
    parameters: { type: 'alert', 'rule_name[]': name },
    everyMs: 10_000,
  })
  const alertingRules = (rules.answer?.data.groups ?? [])
    .flatMap((group) => group.rules)
    .filter((rule) => rule.type === 'alerting')
  /** All active alerts of this name. */
  const siblings = alertingRules.flatMap(({ alerts }) => alerts ?? [])

  // A link from an Alertmanager also has external labels. So this takes the alert with the most labels that are all in
  // the URL, and then removes the other labels from the URL
  const matchingAlerts = siblings.filter((candidate) => hasLabels(labels, candidate.labels))
  const [alert] = matchingAlerts.sort((a, b) => labelCount(b) - labelCount(a))
  const hasExtraLabels = alert !== undefined && labelCount(alert) < labelCount({ labels })
  useEffect(() => {
    if (hasExtraLabels) go('alert', new URLSearchParams(alert.labels), { replace: true })
  }, [hasExtraLabels])

  const now = useNow(clockTickMs)
  // In seconds, rounded to the hour so that the request rarely changes
  const start = String(Math.floor(now / hourMs) * hourSeconds - occurrenceDays * daySeconds)
  const filter = { 'match[]': selectorOf(storedLabels ?? {}), limit: '200' }
  const incidentList = useApiState<IncidentList>(incidentsApi, {
    parameters: filter,
    liveParameters: { start },
    everyMs: 10_000,
    isEnabled: storedLabels !== null,
  })
  const incidents = incidentList.answer?.data.incidents ?? []
  /** The open incident of the rule's alert. If no rule has the alert: an open incident, or else the newest. */
  const latestIncident =
    alert === undefined
      ? (incidents.find(({ endMs }) => endMs === null) ?? incidents[0])
      : incidents.find((candidate) => candidate.endMs === null && areSameLabels(candidate.labels, alert.labels))

  // Several rules may have this name. Prefers the one that has the alert, then one whose labels fit
  const rule =
    alertingRules.find(({ alerts }) => alerts?.some((candidate) => candidate === alert)) ??
    alertingRules.find((candidate) => hasLabels(latestIncident?.labels ?? labels, candidate.labels)) ??
    alertingRules[0]
  const annotations = alert?.annotations ?? latestIncident?.annotations ?? {}
  const activeIncident = latestIncident?.endMs === null ? latestIncident : undefined
  /** `pending` or `firing`; null if the alert is not active. */
  const state = alert?.state ?? activeIncident?.state ?? null
  /** The period that the graph is to include. */
  const graphPeriod = latestIncident ?? (alert && { startMs: Date.parse(alert.activeAt), endMs: null })
  const graphed = annotations[ruleAnnotations.graph] || rule?.query
  const unit = useUnit(graphed === undefined ? [] : [graphed])

  // The Alertmanager's alerts and silences. `hasAlerts` says that its list of alerts has been loaded
  const { known: alertmanagerState, hasAlerts, isAcknowledged, reload } = useKnown()
  const sentAlert = finderOf(alertmanagerState.alerts)(labels)
  const muting = sentAlert ?? pendingMutingFinder(alertmanagerState.silencedPending)(labels)

  /** Set if the last incident ended only because its data did, so that the problem may still exist. */
  const dataEnd = state === null ? latestIncident?.dataEnd : undefined
  const badgeKind = dataEnd === undefined ? stateKind(state, labels, rule?.health) : 'off'
  // "Not firing" may be shown only once the sources have loaded. `isReliable` means current and complete
  const isStateKnown = state !== null || (isReliable(rules) && incidentList.state !== 'loading')
  /** No source knows the alert, so the side cards would be empty. */
  const isUnknownEverywhere =
    isStateKnown && isReliable(incidentList) && (alert ?? latestIncident ?? sentAlert) === undefined
  const figures = [
    ...timeFigures(latestIncident),
    alert !== undefined && (['Value', valueText(alertValue(alert.value), unit), 'now'] as const),
    sentAlert !== undefined && (['Receiver', receiversOf(sentAlert)] as const),
  ]

  const ShortlyBefore = useLaterIf(
    latestIncident !== undefined,
    async () => (await import('../incidents/shortly-before.tsx')).ShortlyBefore,
  )
  const Changes = useLaterIf(
    activeIncident !== undefined,
    async () => (await import('../changes/incident-changes.tsx')).IncidentChanges,
  )

  const queriesTargetHealth = rule !== undefined && /\bup\b/.test(rule.query)
  const sideCards = (
    <>
      <Card title="Who was notified">
        <AlertNotifications
          {...{ labels, known: alertmanagerState }}
          isFiring={alert?.state === 'firing'}
          isMissing={hasAlerts && sentAlert === undefined}
          incidentId={latestIncident?.id}
        />
      </Card>
      {latestIncident !== undefined && ShortlyBefore && (
        <Card title="Shortly before">
          <ShortlyBefore incident={latestIncident} now={now} />
        </Card>
      )}
    </>
  )
  const lowerSections = (
    <>
      {activeIncident !== undefined && Changes && (
        <Changes key={activeIncident.id} incident={activeIncident} now={now} />
      )}
      <Section title={`The last ${occurrenceDays} days`} of={[incidentList]}>
        <Occurrences list={incidentList} labels={storedLabels ?? labels} now={now} />
      </Section>
    </>
  )

  return (
    <>
      <PageHeader
        title={name}
        parent={parent}
        aside={isStateKnown && <State of={badgeKind} isBadge children={state ?? 'not firing'} />}
      >
        <AlertActions {...{ labels, annotations, sent: sentAlert, isAcknowledged }} changed={reload} />
      </PageHeader>
      {rule?.health === 'err' && <Problem text={`Its rule is failing: ${rule.lastError}`} />}
      {isReliable(rules) && rule === undefined && <Notice kind="info">No rule of this server has this name.</Notice>}
      {dataEnd !== undefined && <Notice kind="warning">Its last incident {endedText(dataEnd)}.</Notice>}
      <DetailsLayout side={isUnknownEverywhere ? null : sideCards} below={lowerSections}>
        <SummaryCard state={badgeKind} {...{ labels, annotations, figures }}>
          {muting !== undefined && <Suppression alert={muting} known={alertmanagerState} />}
          {alert !== undefined && queriesTargetHealth && <ScrapeError labels={alert.labels} />}
          {alert !== undefined && <Where labels={alert.labels} siblings={siblings} />}
        </SummaryCard>
        {rule !== undefined && storedLabels !== null && (
          <GraphCard
            page="alert"
            expr={graphed ?? rule.query}
            forMs={alertForMs(annotations[forAnnotation], rule.duration * 1000)}
            labels={storedLabels}
            {...{ around: graphPeriod, unit, now }}
          >
            <AlertDashboards
              expr={graphed ?? rule.query}
              labels={alert?.labels ?? labels}
              sinceMs={graphPeriod?.startMs ?? now - hourMs}
              untilMs={graphPeriod?.endMs ?? null}
            />
            {latestIncident !== undefined && (
              <LinkButton icon={History} isSmall href={incidentLink(latestIncident.id)}>
                {latestIncident.endMs === null ? 'This incident' : 'Last incident'}
              </LinkButton>
            )}
          </GraphCard>
        )}
      </DetailsLayout>
    </>
  )
}

/**
 * Chooses the colour of the alert's badge.
 * @param state null if the alert is not active, which is good news only if its rule works.
 */
function stateKind(state: string | null, labels: LabelSet, ruleHealth: string | undefined) {
  if (state === 'firing') return levelOf(labels)
  if (state !== null) return 'waiting'
  return ruleHealth === 'ok' ? 'good' : 'off'
}

/** The times of an incident for the summary card, which skips entries that are false. */
function timeFigures(incident: ListedIncident | undefined): (Figure | false)[] {
  if (incident === undefined) return []
  const { startMs, firedMs, endMs } = incident
  const figure = (title: string, ms: number): Figure => [title, exactClock(ms), agoText(ms)]
  if (endMs !== null) return [firedMs !== null && figure('Last fired', firedMs), figure('Ended', endMs)]
  return [firedMs !== null && figure('Firing since', firedMs), startMs !== firedMs && figure('Active since', startMs)]
}
