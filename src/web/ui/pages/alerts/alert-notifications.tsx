// The notifications that were recorded for an alert's latest incident. A button also shows all decisions of the
// Alertmanager about the alert, including those not to notify.
import { useState } from 'preact/hooks'
import type { DecisionsResponse } from '../../../../../protocols/http/decision-responses.ts'
import type { Incident } from '../../../../../protocols/http/incidents.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { EventList, recordedEvents } from '../../incidents/event-list.tsx'
import { smallest } from '../../graphs/extremes.ts'
import { hasAlertmanager, showsAlertmanager, useFlags } from '../../server/flags.ts'
import { isReliable, useApi } from '../../server/load.ts'
import { equalMatchers, matcherText } from '../../alerts/matchers.ts'
import { DecisionList, newestFirst } from '../../alerts/decision-list.tsx'
import { nextCheckText, type Known } from '../../parts/decisions.tsx'
import { Button } from '../../design/button.tsx'
import type { LabelSet } from '../../text.ts'
import { useAlertmanagers } from '../../server/where-alertmanagers-are.ts'

type Props = Readonly<{
  labels: LabelSet
  /** The Alertmanager's alerts and silences, by which reasons show names instead of ids. */
  known: Known
  isFiring: boolean
  /** The Alertmanager is known not to have the alert. */
  isMissing: boolean
  /** The alert's latest recorded occurrence, if it has one. */
  incidentId: string | undefined
}>

export function AlertNotifications({ labels, known, isFiring, isMissing, incidentId }: Props) {
  const filter = equalMatchers(labels).map(matcherText)
  const flags = useFlags()
  const isShown = showsAlertmanager(flags)
  const decided = useApi<DecisionsResponse>('alertmanager/api/promhive/decisions', {
    parameters: { filter },
    everyMs: 10_000,
    isEnabled: isShown,
  })
  const alertmanagers = useAlertmanagers()
  const groups = decided.answer?.data.groups ?? []
  const decisions = newestFirst(groups.flatMap((group) => group.decisions))
  const [isWhole, setWhole] = useState(false)
  const incident = useApi<Incident>(`${incidentsApi}/${incidentId}`, {
    everyMs: 10_000,
    isEnabled: hasAlertmanager(flags) && incidentId !== undefined,
  })
  const recorded = incident.answer?.data
  // Leaves out the changes of the alert's state, so that notifications, silences and the like remain
  const events =
    recorded === undefined ? [] : recordedEvents(recorded, isShown).filter(({ isChange }) => isChange !== true)
  const list = <EventList events={events} shownMax={10} keeps="last" />
  // The times at which the alert's groups are next flushed
  const next = groups.flatMap(({ nextLookAt }) => (nextLookAt === null ? [] : [Date.parse(nextLookAt)]))
  if (flags !== null && !isShown) {
    return (
      <>
        {list}
        {alertmanagers === null ? null : alertmanagers.length === 0 ? (
          <p>Nobody: no Alertmanager is configured.</p>
        ) : (
          <p class="name">
            See the external Alertmanager:{' '}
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
      {isMissing && isFiring && <p>The Alertmanager has not received this alert yet.</p>}
      {!isMissing && isFiring && events.length === 0 && isReliable(incident) && <p class="quiet">Nobody yet.</p>}
      {events.length === 0 && !isFiring && isReliable(incident) && (
        <p class="quiet">
          {recorded?.source === 'samples' ? 'Unknown: it began before incidents were recorded.' : 'Nobody.'}
        </p>
      )}
      {list}
      {(decisions.length > 0 || next.length > 0) && (
        <div class="bar small">
          {decisions.length > 0 && (
            <Button kind="link" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
              All decisions of the Alertmanager
            </Button>
          )}
          {next.length > 0 && <span class="quiet push">{nextCheckText(smallest(next))}</span>}
        </div>
      )}
      {isWhole && <DecisionList decisions={decisions.slice(0, 100)} known={known} names={false} />}
      {incidentId === undefined && decisions.length === 0 && isReliable(decided) && !isFiring && (
        <p class="quiet">Nobody.</p>
      )}
    </>
  )
}
