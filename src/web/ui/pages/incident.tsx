// /incident?id=…: the permanent page of an incident, as it was recorded. `from` and `to` are the range of its graph.
import { History, MailX } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import { endedText } from '../../../../protocols/http/incident-text.ts'
import type { Incident } from '../../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { Suppression } from '../alerts/alert-row.tsx'
import { finderOf, pendingMutingFinder, selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../alerts/use-known.ts'
import { LinkButton } from '../design/button.tsx'
import { Empty } from '../design/empty.tsx'
import { Labels } from '../design/labels.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { WebLink } from '../design/web-link.tsx'
import { useUnit } from '../graphs/use-unit.ts'
import { valueText } from '../graphs/values.ts'
import { datedFigure, type Figure } from '../incidents/figures.tsx'
import { GraphCard } from '../incidents/graph-card.tsx'
import { incidentsApi, lengthOf, listLink, stateOf } from '../incidents/incident-text.ts'
import { Timeline } from '../incidents/timeline.tsx'
import { useAddress } from '../navigation/address.ts'
import { useLater } from '../navigation/later.ts'
import { AlertDashboards } from '../parts/alert-dashboards.tsx'
import { nowMs, useNow } from '../server/clock.ts'
import { useApi } from '../server/load.ts'
import { webLink } from '../text.ts'
import { AlertActions } from './alerts/alert-actions.tsx'
import { Card, DetailsLayout, SummaryCard } from './alerts/alert-details.tsx'
import { alertValue } from './alerts/alert-rows.ts'
import { ScrapeError } from './alerts/alert-where.tsx'

/** Polling continues this long after an incident ends: its last notification may come a `group_interval` later. */
const settledAfterMs = 60 * 60_000
const pollEveryMs = 5_000
const clockTickMs = 15_000
const parent = { link: 'incidents', name: 'All incidents' }

export default function IncidentPage() {
  const id = useAddress().parameters.get('id') ?? ''
  const [isSettled, setSettled] = useState(false)
  const loaded = useApi<Incident>(`${incidentsApi}/${encodeURIComponent(id)}`, {
    everyMs: isSettled ? 0 : pollEveryMs,
    isEnabled: id !== '',
  })
  const incident = loaded.answer?.data
  useEffect(() => setSettled(nowMs() > (incident?.endMs ?? Infinity) + settledAfterMs), [incident])

  if (incident !== undefined) return <Details key={incident.id} incident={incident} reload={loaded.again} />
  if (id !== '' && loaded.state === 'loading') return null
  return (
    <>
      <PageHeader title="Incident" parent={parent} />
      <Empty icon={History}>
        Choose an incident in <a href="incidents">the list</a>.
      </Empty>
    </>
  )
}

function Details({ incident, reload }: { incident: Incident; reload: () => void }) {
  const { labels, addedLabels, annotations, state, source, generatorUrl, startMs, endMs } = incident
  // The clock advances in steps, and may lag behind the newest event. The graph must not end before that event
  const now = Math.max(useNow(clockTickMs), incident.timeline.at(-1)?.atMs ?? 0)
  const rule = useRule(incident)
  const unit = useUnit(rule === null ? [] : [rule.expr])
  const Changes = useLater(async () => (await import('../changes/incident-changes.tsx')).IncidentChanges)

  // The labels in the Alertmanager: with external labels, and after relabelling
  const sentLabels = { ...labels, ...addedLabels }
  // The Alertmanager's alerts and silences are loaded only while the incident is active. `sentAlert` is its alert there
  const isFiring = state === 'firing'
  const { known: alertmanagerState, isAcknowledged, reload: reloadAlertmanagerState } = useKnown(useApi, endMs === null)
  const sentAlert = isFiring ? finderOf(alertmanagerState.alerts)(sentLabels) : undefined
  const muting = state === 'pending' ? pendingMutingFinder(alertmanagerState.silencedPending)(labels) : sentAlert

  const { of: stateKind, word: stateText } = stateOf(incident)
  const badge = (
    <State of={stateKind} isBadge>
      {stateText} {lengthPreposition(incident)} {lengthOf(incident, now)}
    </State>
  )
  const queriesTargetHealth = /\bup\b/.test(rule?.expr ?? '')
  const timeline = (
    <Card title="Timeline">
      <Timeline incident={incident} now={now} />
    </Card>
  )
  const otherIncidentsLink = (
    <LinkButton icon={History} href={listLink({ search: selectorOf(labels), last: '90d' })}>
      All incidents of this alert
    </LinkButton>
  )
  return (
    <>
      <PageHeader title={labels['alertname'] ?? 'Without a name'} parent={parent} aside={badge}>
        <AlertActions
          labels={sentLabels}
          {...{ annotations, sent: sentAlert, isAcknowledged }}
          changed={() => (reloadAlertmanagerState(), reload())}
        />
      </PageHeader>
      {incident.dataEnd !== undefined && (
        <Notice kind="warning">The problem may still exist. This alert {endedText(incident.dataEnd)}.</Notice>
      )}
      <DetailsLayout side={timeline} below={otherIncidentsLink}>
        <SummaryCard state={stateKind} labels={labels} annotations={annotations} figures={figuresOf(incident, unit)}>
          {Object.keys(addedLabels).length > 0 && (
            <p class="hint small">
              Sent with <Labels labels={addedLabels} />
            </p>
          )}
          {source === 'posted' && (
            <p class="hint small">
              Sent by{' '}
              {webLink(generatorUrl) === null ? 'another server' : <WebLink to={generatorUrl}>another server</WebLink>}
            </p>
          )}
          {muting !== undefined && <Suppression alert={muting} known={alertmanagerState} />}
          {endMs === null && queriesTargetHealth && <ScrapeError labels={labels} />}
        </SummaryCard>
        {rule !== null && (
          <GraphCard page="incident" expr={rule.expr} forMs={rule.forMs} around={incident} {...{ labels, unit, now }}>
            <AlertDashboards expr={rule.expr} labels={labels} sinceMs={startMs} untilMs={endMs} />
            {source === 'samples' && <span class="hint small">The graph shows the rule as it is now.</span>}
          </GraphCard>
        )}
        {Changes !== null && <Changes incident={incident} now={now} />}
      </DetailsLayout>
    </>
  )
}

/** Gives "firing for 5 min", "never fired in 5 min" or "resolved after 5 min". */
function lengthPreposition({ state, endMs }: Incident): string {
  if (endMs === null) return 'for'
  return state === 'cleared' ? 'in' : 'after'
}

/**
 * The rule that was recorded with the incident. An incident that was rebuilt from old samples has none, so it gets the
 * current rule of the same name, if there is exactly one.
 */
function useRule({ rule, source, labels }: Incident): Readonly<{ expr: string; forMs: number }> | null {
  const parameters = { type: 'alert', exclude_alerts: 'true', 'rule_name[]': labels['alertname'] ?? '' }
  const { answer } = useApi<RulesData>('api/v1/rules', { parameters, isEnabled: source === 'samples' })
  if (rule) return rule

  const currentRules = (answer?.data.groups ?? []).flatMap((group) => group.rules)
  const [current] = currentRules
  if (currentRules.length !== 1 || current?.type !== 'alerting') return null
  return { expr: current.query, forMs: current.duration * 1000 }
}

function endTitle(incident: Incident): string {
  if (stateOf(incident).word === 'resolved') return 'Resolved'
  // If nobody saw the end, its time is an estimate
  return incident.endReason === 'unknown' ? 'Ended at about' : 'Ended'
}

/** The titles, values and notes for the summary card, which skips entries that are false. */
function figuresOf(incident: Incident, unit: string): (Figure | false)[] {
  const { startMs, firedMs, endMs, value, receivers, failedReceivers, acknowledgedBy } = incident
  return [
    startMs !== firedMs && datedFigure('Pending', startMs),
    firedMs !== null && datedFigure('Fired', firedMs),
    endMs !== null && datedFigure(endTitle(incident), endMs),
    value !== null && [
      'Value',
      <span title={value}>{valueText(alertValue(value), unit)}</span>,
      firedMs === null ? 'at the start' : 'when it fired',
    ],
    receivers.length > 0 && ['Notified', receivers.join(', ')],
    failedReceivers !== undefined && [
      'Not delivered',
      <State of="bad" icon={MailX}>
        {failedReceivers.join(', ')}
      </State>,
    ],
    acknowledgedBy !== null && acknowledgedBy !== '' && ['Acknowledged', acknowledgedBy],
  ]
}
