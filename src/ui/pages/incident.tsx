// /incident?id=…: the permanent page of an incident, as it was recorded. `from` and `to` are the range of its graph.
import { useEffect, useState } from 'preact/hooks'
import type { Incident } from '../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../protocols/http/prometheus-responses.ts'
import { finderOf, selectorOf } from '../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../alerts/use-known.ts'
import { useUnit } from '../graphs/use-unit.ts'
import { valueText } from '../graphs/values.ts'
import { Annotations } from '../incidents/annotations.tsx'
import { incidentsApi, lengthOf, listLink, stateOf, type Range } from '../incidents/incident-text.ts'
import { LaterGraph } from '../incidents/later-graph.tsx'
import { rangeParameters, timeIn } from '../incidents/ranges.ts'
import { Timeline } from '../incidents/timeline.tsx'
import { go, useAddress } from '../navigation/address.ts'
import { AcknowledgeButton } from '../parts/acknowledge-button.tsx'
import { AlertDashboards } from '../parts/alert-dashboards.tsx'
import { quietText } from '../parts/decisions.tsx'
import { Labels, Long } from '../design/labels.tsx'
import { State } from '../design/state.tsx'
import { WebLink } from '../design/web-link.tsx'
import { Section } from '../parts/load-boundary.tsx'
import { nowMs, useNow } from '../server/clock.ts'
import { useApi } from '../server/load.ts'
import { timeText, webLink, type LabelSet } from '../text.ts'
import { AlertActions } from './alerts/alert-actions.tsx'
import { ScrapeError } from './alerts/alert-where.tsx'
import '../incidents/incidents.css'

/** The notification of a resolution follows it by up to a `group_interval`. */
const settledAfterMs = 60 * 60_000

export default function IncidentPage() {
  const id = useAddress().parameters.get('id') ?? ''
  const [isSettled, setSettled] = useState(false)
  const loaded = useApi<Incident>(id === '' ? '' : `${incidentsApi}/${encodeURIComponent(id)}`, {}, isSettled ? 0 : 5_000)
  const incident = loaded.answer?.data
  useEffect(() => setSettled(nowMs() > (incident?.endMs ?? Infinity) + settledAfterMs), [incident])
  if (incident !== undefined) return <Details key={incident.id} incident={incident} reload={loaded.again} />
  return id !== '' && loaded.state === 'loading' ? null : (
    <p class="empty">
      Choose an incident in <a href="incidents">the list</a>.
    </p>
  )
}

function Details({ incident, reload }: { incident: Incident; reload: () => void }) {
  const { labels, annotations, state, startMs, endMs } = incident
  const name = labels['alertname'] ?? 'Without a name'
  const { parameters } = useAddress()
  // A change of the state needs a new time too, or the graph would end before it
  const now = Math.max(useNow(15_000), incident.timeline.at(-1)?.atMs ?? 0)
  const rule = useRule(incident)
  const unit = useUnit(rule === null ? [] : [rule.expr])
  const sentLabels = { ...labels, ...incident.addedLabels }
  const { of, word } = stateOf(incident)
  const [fromMs, toMs] = [timeIn(parameters, 'from'), timeIn(parameters, 'to')]
  const chosen = fromMs !== null && toMs !== null && fromMs < toMs ? { startMs: fromMs, endMs: toMs } : null
  const choose = (range: Range | null): void => {
    const others = [...parameters].filter(([one]) => one !== 'from' && one !== 'to')
    go('incident', new URLSearchParams([...others, ...Object.entries(range === null ? {} : rangeParameters(range))]), true)
  }
  return (
    <>
      <div class="bar">
        <h1 class="name">{name}</h1>
        <State of={of}>
          {word} {endMs === null ? 'for' : state === 'cleared' ? 'in' : 'after'} {lengthOf(incident, now)}
        </State>
        {state === 'firing' && <Acknowledgement labels={sentLabels} changed={reload} />}
        <AlertActions labels={sentLabels} expr={rule?.expr} runbook={annotations['runbook_url']} />
      </div>
      <p>
        <Labels labels={labels} without={['alertname']} />
      </p>
      <Annotations annotations={annotations} />
      {endMs === null && /\bup\b/.test(rule?.expr ?? '') && <ScrapeError labels={labels} />}
      <RecordedFacts incident={incident} unit={unit} />
      {incident.source === 'samples' && rule !== null && <p class="quiet">The graph shows the rule as it is now.</p>}
      {rule !== null && <LaterGraph expr={rule.expr} forMs={rule.forMs} around={incident} {...{ labels, unit, chosen, choose, now }} />}
      {rule !== null && <AlertDashboards expr={rule.expr} labels={labels} sinceMs={startMs} untilMs={endMs} />}
      <div class="incident-timeline">
        <Section title="Timeline">
          <Timeline incident={incident} now={now} />
        </Section>
      </div>
      <p>
        <a href={listLink({ search: selectorOf(labels), last: '90d' })}>All incidents of this alert</a>
      </p>
    </>
  )
}

/** An incident from samples has no rule of its own, so it gets the present one if only one has its name. */
function useRule({ rule, source, labels }: Incident): Readonly<{ expr: string; forMs: number }> | null {
  const wanted = { type: 'alert', exclude_alerts: 'true', 'rule_name[]': labels['alertname'] ?? '' }
  const groups = useApi<RulesData>(source === 'samples' ? 'api/v1/rules' : '', wanted).answer?.data.groups ?? []
  const [only, other] = groups.flatMap((group) => group.rules)
  return rule ?? (only?.type === 'alerting' && other === undefined ? { expr: only.query, forMs: only.duration * 1000 } : null)
}

function Acknowledgement({ labels, changed }: { labels: LabelSet; changed: () => void }) {
  const { known, isAcknowledged, reload } = useKnown()
  const alert = finderOf(known.alerts)(labels)
  if (alert === undefined) return null
  const quiet = quietText(alert, known)
  return (
    <>
      {quiet !== '' && (
        <span class="name">
          <Long text={quiet} />
        </span>
      )}
      <span class={isAcknowledged(alert) ? undefined : 'incident-acknowledge'}>
        <AcknowledgeButton alert={alert} isAcknowledged={isAcknowledged(alert)} changed={() => (reload(), changed())} />
      </span>
    </>
  )
}

function RecordedFacts({ incident, unit }: { incident: Incident; unit: string }) {
  const { startMs, firedMs, endMs, endReason, value, rule, addedLabels, source, generatorUrl } = incident
  const sender = webLink(generatorUrl) === null ? 'another server' : <WebLink to={generatorUrl}>another server</WebLink>
  const facts = {
    Pending: startMs !== firedMs && timeText(startMs),
    Fired: firedMs !== null && timeText(firedMs),
    [stateOf(incident).word === 'resolved' ? 'Resolved' : endReason === 'unknown' ? 'Ended at about' : 'Ended']:
      endMs !== null && timeText(endMs),
    Value: value !== null && <span title={value}>{valueText(Number(value.replace('Inf', 'Infinity')), unit)}</span>,
    Expression: rule !== null && (
      <code>
        <Long text={rule.expr} />
      </code>
    ),
    'Sent with': Object.keys(addedLabels).length > 0 && <Labels labels={addedLabels} />,
    'Sent by': source === 'posted' && sender,
  }
  return (
    <dl class="incident-facts">
      {Object.entries(facts).map(
        ([title, fact]) =>
          fact !== false && (
            <div key={title}>
              <dt>{title}</dt>
              <dd>{fact}</dd>
            </div>
          ),
      )}
    </dl>
  )
}
