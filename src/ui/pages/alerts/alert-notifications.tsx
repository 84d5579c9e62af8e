// The notifications of an alert's latest incident, from the record. All decisions of the Alertmanager open on a click.
import { useState } from 'preact/hooks'
import type { DecisionsResponse } from '../../../../protocols/http/decision-responses.ts'
import type { Incident } from '../../../../protocols/http/incidents.ts'
import { finderOf } from '../../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../../alerts/use-known.ts'
import { nowMs } from '../../server/clock.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { EventList, recordedEvents } from '../../incidents/event-list.tsx'
import { smallest } from '../../graphs/extremes.ts'
import { hasAlertmanager, showsAlertmanager, useFlags } from '../../server/flags.ts'
import { isReliable, useApi } from '../../server/load.ts'
import { equalMatchers, matcherText } from '../../alerts/matchers.ts'
import { AcknowledgeButton } from '../../parts/acknowledge-button.tsx'
import { DecisionList, quietText } from '../../parts/decisions.tsx'
import { Button } from '../../design/button.tsx'
import { State } from '../../design/state.tsx'
import { durationText, type LabelSet } from '../../text.ts'
import { useAlertmanagers } from '../../server/where-alertmanagers-are.ts'

type Props = Readonly<{ labels: LabelSet; isFiring: boolean; incidentId: string | undefined }>

export function AlertNotifications({ labels, isFiring, incidentId }: Props) {
  const filter = equalMatchers(labels).map(matcherText)
  const flags = useFlags()
  const isShown = showsAlertmanager(flags)
  const decided = useApi<DecisionsResponse>(isShown ? 'alertmanager/api/promhive/decisions' : '', { filter }, 10_000)
  const { known, hasAlerts, isAcknowledged, reload } = useKnown()
  const alertmanagers = useAlertmanagers()
  const own = finderOf(known.alerts)(labels)
  const groups = decided.answer?.data.groups ?? []
  const decisions = groups.flatMap((group) => group.decisions).sort((a, b) => Date.parse(b.lastAt ?? b.at) - Date.parse(a.lastAt ?? a.at))
  const [isWhole, setWhole] = useState(false)
  const incident = useApi<Incident>(hasAlertmanager(flags) && incidentId !== undefined ? `${incidentsApi}/${incidentId}` : '', {}, 10_000)
  const recorded = incident.answer?.data
  const events = recorded === undefined ? [] : recordedEvents(recorded, isShown).filter(({ isChange }) => isChange !== true)
  const list = <EventList events={events.toReversed()} shownMax={10} />
  const quiet = own === undefined ? '' : quietText(own, known)
  const next = groups.flatMap(({ nextLookAt }) => (nextLookAt === null ? [] : [Date.parse(nextLookAt)]))
  if (flags !== null && !isShown) {
    return (
      <>
        {list}
        {alertmanagers === null ? null : alertmanagers.length === 0 ? (
          <p>Nobody: this server knows no Alertmanager.</p>
        ) : (
          <p>
            An Alertmanager elsewhere decides:{' '}
            {alertmanagers.map((url) => (
              <a
                key={url}
                href={`${url}/#/alerts?${new URLSearchParams({ filter: `{${filter.join(', ')}}` }).toString()}`}
                rel="noopener noreferrer"
              >
                {url}
              </a>
            ))}
          </p>
        )}
      </>
    )
  }
  return (
    <>
      {own !== undefined && (
        <div class="bar">
          <span>
            {quiet === '' ? (
              <>
                Goes to <b class="name">{[...new Set(own.receivers.map((one) => one.name))].join(', ')}</b>.
              </>
            ) : (
              <State of="off">{quiet}</State>
            )}
            {next.length > 0 && <span class="quiet"> Next check {nextText(smallest(next))}.</span>}
          </span>
          <AcknowledgeButton alert={own} isAcknowledged={isAcknowledged(own)} changed={reload} />
        </div>
      )}
      {own === undefined && isFiring && hasAlerts && <p>The Alertmanager has not heard of it yet.</p>}
      {events.length === 0 && !isFiring && isReliable(incident) && (
        <p class="quiet">{recorded?.source === 'samples' ? 'Unknown: it is older than the record.' : 'Nobody.'}</p>
      )}
      {list}
      {decisions.length > 0 && (
        <Button kind="link" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
          All decisions of the Alertmanager
        </Button>
      )}
      {isWhole && <DecisionList decisions={decisions.slice(0, 100)} known={known} names={false} />}
      {incidentId === undefined && decisions.length === 0 && isReliable(decided) && !isFiring && (
        <p class="quiet">Nobody: nothing was decided about it.</p>
      )}
    </>
  )
}

const nextText = (ms: number): string => (ms - nowMs() < 1000 ? 'now' : `in ${durationText(ms - nowMs())}`)
