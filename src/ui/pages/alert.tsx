// /alert?alertname=…&label=…: one alert as it is now, its latest incident, and its incidents in the last thirty days. The URL contains its
// labels. With `__at`, a time in ms, it leads to the incident that was active then: a notification knows that time, but not the id.
import { useEffect, useState } from 'preact/hooks'
import type { IncidentList } from '../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../protocols/http/prometheus-responses.ts'
import { selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { useUnit } from '../graphs/use-unit.ts'
import { valueText } from '../graphs/values.ts'
import { Annotations } from '../incidents/annotations.tsx'
import { incidentsApi, areSameLabels, exactClock, hasLabels, incidentLink, inSeconds, type Range } from '../incidents/incident-text.ts'
import { LaterGraph } from '../incidents/later-graph.tsx'
import { ShortlyBefore } from '../incidents/shortly-before.tsx'
import { go, goTo, useAddress } from '../navigation/address.ts'
import { AlertDashboards } from '../parts/alert-dashboards.tsx'
import { Labels } from '../design/labels.tsx'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { Section } from '../parts/load-boundary.tsx'
import { useNow } from '../server/clock.ts'
import { isReliable, useApi, useApiState } from '../server/load.ts'
import { agoText, type LabelSet } from '../text.ts'
import { AlertActions } from './alerts/alert-actions.tsx'
import { AlertNotifications } from './alerts/alert-notifications.tsx'
import { Occurrences, occurrenceDays } from './alerts/alert-occurrences.tsx'
import { useStoredLabels } from './alerts/alert-since.ts'
import { ScrapeError, Where } from './alerts/alert-where.tsx'

const hourMs = 3_600_000

export default function AlertPage() {
  const { __at: at = '', ...labels } = Object.fromEntries(useAddress().parameters)
  const stored = useStoredLabels(labels)
  const isLinked = /^\d+$/.test(at)
  const filter = { 'match[]': selectorOf(stored ?? {}), ...inSeconds({ startMs: Number(at), endMs: Number(at) }) }
  const linked = useApi<IncidentList>(isLinked && stored !== null ? incidentsApi : '', filter)
  // Other alerts may have the same labels and more
  const id = linked.answer?.data.incidents.toSorted((a, b) => Object.keys(a.labels).length - Object.keys(b.labels).length)[0]?.id
  useEffect(() => void (id !== undefined && goTo(incidentLink(id), true)), [id])
  if ((labels['alertname'] ?? '') === '') return <p class="empty">Choose an alert on the page Alerts.</p>
  if (isLinked && (linked.state === 'loading' || id !== undefined)) return null
  return (
    <>
      {isLinked && isReliable(linked) && <p class="notice">The incident of this link is no longer kept. This is the alert as it is now.</p>}
      <Alert labels={labels} stored={stored} />
    </>
  )
}

function Alert({ labels, stored }: { labels: LabelSet; stored: LabelSet | null }) {
  const name = labels['alertname']!
  const rules = useApi<RulesData>('api/v1/rules', { type: 'alert', 'rule_name[]': name }, 10_000)
  const all = (rules.answer?.data.groups ?? []).flatMap((group) => group.rules).filter((rule) => rule.type === 'alerting')
  const siblings = all.flatMap(({ alerts }) => alerts ?? [])
  // links of an Alertmanager also contain external labels
  const alert = siblings
    .filter((one) => hasLabels(labels, one.labels))
    .sort((a, b) => Object.keys(b.labels).length - Object.keys(a.labels).length)[0]
  const hasMore = alert !== undefined && Object.keys(alert.labels).length < Object.keys(labels).length
  useEffect(() => {
    if (hasMore) go('alert', new URLSearchParams(alert.labels), true)
  }, [hasMore])
  const now = useNow(30_000)
  const start = String(Math.floor(now / hourMs) * 3_600 - occurrenceDays * 86_400)
  const filter = { 'match[]': selectorOf(stored ?? {}), limit: '200' }
  const list = useApiState<IncidentList>(stored === null ? '' : incidentsApi, filter, 10_000, { start })
  const incidents = list.answer?.data.incidents ?? []
  const latest = alert === undefined ? (incidents.find(({ endMs }) => endMs === null) ?? incidents[0]) : incidents.find((one) => one.endMs === null && areSameLabels(one.labels, alert.labels)) // prettier-ignore
  const rule =
    all.find(({ alerts }) => alerts?.some((one) => one === alert)) ??
    all.find((one) => hasLabels(latest?.labels ?? labels, one.labels)) ??
    all[0]
  const annotations = alert?.annotations ?? latest?.annotations ?? {}
  const state = alert?.state ?? (latest?.endMs === null ? latest.state : null)
  const around = latest ?? { startMs: alert === undefined ? now - hourMs : Date.parse(alert.activeAt), endMs: null }
  const unit = useUnit(rule === undefined ? [] : [rule.query])
  const [chosen, choose] = useState<Range | null>(null)
  const timeOf = (ms: number): string => `${exactClock(ms)}, ${agoText(ms)}`
  return (
    <>
      <div class="bar">
        <h1 class="name">{name}</h1>
        {state !== null ? (
          <State of={state === 'firing' ? 'bad' : 'waiting'}>
            {state}
            {latest !== undefined && ` since ${timeOf(latest.firedMs ?? latest.startMs)}`}
          </State>
        ) : (
          isReliable(rules) && list.state !== 'loading' && <State of={rule?.health === 'ok' ? 'good' : 'off'}>not firing now</State>
        )}
        {alert !== undefined && <span>value {valueText(Number(alert.value), unit)}</span>}
        {latest !== undefined && (
          <a href={incidentLink(latest.id)}>
            {latest.endMs === null ? 'This incident' : `Its last incident ended at ${timeOf(latest.endMs)}`}
          </a>
        )}
        <AlertActions labels={labels} expr={rule?.query} runbook={annotations['runbook_url']} />
      </div>
      {rule?.health === 'err' && <Problem text={`Its rule is failing: ${rule.lastError}`} />}
      <p>
        <Labels labels={labels} without={['alertname']} />
      </p>
      <Annotations annotations={annotations} />
      {alert !== undefined && rule !== undefined && /\bup\b/.test(rule.query) && <ScrapeError labels={alert.labels} />}
      {isReliable(rules) && rule === undefined && <p class="empty">No rule of this server has this name.</p>}
      {rule !== undefined && stored !== null && (
        <LaterGraph expr={rule.query} forMs={rule.duration * 1000} labels={stored} {...{ around, unit, chosen, choose, now }} />
      )}
      {rule !== undefined && (
        <AlertDashboards expr={rule.query} labels={alert?.labels ?? labels} sinceMs={around.startMs} untilMs={around.endMs} />
      )}
      {alert !== undefined && <Where labels={alert.labels} siblings={siblings} />}
      <div class="columns">
        <Section title="Who was notified">
          <AlertNotifications labels={labels} isFiring={alert?.state === 'firing'} incidentId={latest?.id} />
        </Section>
        {latest !== undefined && (
          <Section title="Shortly before">
            <ShortlyBefore incident={latest} now={now} />
          </Section>
        )}
      </div>
      <Section title={`The last ${occurrenceDays} days`} of={[list]}>
        <Occurrences list={list} labels={stored ?? labels} now={now} />
      </Section>
    </>
  )
}
