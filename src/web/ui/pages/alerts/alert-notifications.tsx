// The notifications that were recorded for an alert's latest incident. A button also shows all decisions of the
// Alertmanager about the alert, including those not to notify.
import { useState } from 'preact/hooks'
import type { DecisionsResponse } from '../../../../../protocols/http/decision-responses.ts'
import type { Incident } from '../../../../../protocols/http/incidents.ts'
import { smallest } from '../../../../core/base/extremes.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { EventList, recordedEvents } from '../../incidents/event-list.tsx'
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

const decisionsMax = 100

export function AlertNotifications({ labels, known, isFiring, isMissing, incidentId }: Props) {
  const filter = equalMatchers(labels).map(matcherText)
  const flags = useFlags()
  const showsEmbedded = showsAlertmanager(flags)
  const loadedDecisions = useApi<DecisionsResponse>('alertmanager/api/promhive/decisions', {
    parameters: { filter },
    everyMs: 10_000,
    isEnabled: showsEmbedded,
  })
  const alertmanagers = useAlertmanagers()

  const groups = loadedDecisions.answer?.data.groups ?? []
  const decisions = newestFirst(groups.flatMap((group) => group.decisions))
  const [showsDecisions, setShowsDecisions] = useState(false)

  const incident = useApi<Incident>(`${incidentsApi}/${incidentId}`, {
    everyMs: 10_000,
    isEnabled: hasAlertmanager(flags) && incidentId !== undefined,
  })
  const recorded = incident.answer?.data
  // Leaves out the changes of the alert's state, so that notifications, silences and the like remain
  const events =
    recorded === undefined ? [] : recordedEvents(recorded, showsEmbedded).filter(({ isChange }) => isChange !== true)
  const eventList = <EventList events={events} shownMax={10} keeps="last" />
  // The times at which the alert's groups are next flushed
  const nextFlushesMs = groups.flatMap(({ nextLookAt }) => (nextLookAt === null ? [] : [Date.parse(nextLookAt)]))

  if (flags !== null && !showsEmbedded) {
    return (
      <>
        {eventList}
        {alertmanagers !== null && <ExternalAlertmanagers urls={alertmanagers} matchers={filter} />}
      </>
    )
  }

  const isSurelyWithoutEvents = events.length === 0 && isReliable(incident)
  const isSurelyWithoutRecords = incidentId === undefined && decisions.length === 0 && isReliable(loadedDecisions)
  return (
    <>
      {isFiring && isMissing && <p>The Alertmanager has not received this alert yet.</p>}
      {isFiring && !isMissing && isSurelyWithoutEvents && <p class="quiet">Nobody yet.</p>}
      {!isFiring && isSurelyWithoutEvents && (
        <p class="quiet">
          {recorded?.source === 'samples' ? 'Unknown: it began before incidents were recorded.' : 'Nobody.'}
        </p>
      )}
      {eventList}
      {(decisions.length > 0 || nextFlushesMs.length > 0) && (
        <div class="bar small">
          {decisions.length > 0 && (
            <Button kind="link" aria-expanded={showsDecisions} onClick={() => setShowsDecisions(!showsDecisions)}>
              All decisions of the Alertmanager
            </Button>
          )}
          {nextFlushesMs.length > 0 && <span class="quiet push">{nextCheckText(smallest(nextFlushesMs))}</span>}
        </div>
      )}
      {showsDecisions && <DecisionList decisions={decisions.slice(0, decisionsMax)} known={known} names={false} />}
      {!isFiring && isSurelyWithoutRecords && <p class="quiet">Nobody.</p>}
    </>
  )
}

/** Links to the alert in each external Alertmanager. */
function ExternalAlertmanagers({ urls, matchers }: Readonly<{ urls: readonly string[]; matchers: readonly string[] }>) {
  if (urls.length === 0) return <p>Nobody: no Alertmanager is configured.</p>

  const search = new URLSearchParams({ filter: `{${matchers.join(', ')}}` }).toString()
  return (
    <p class="name">
      See the external Alertmanager:{' '}
      {urls.map((url) => (
        <a key={url} href={`${url}/#/alerts?${search}`} rel="noopener noreferrer">
          {url}
        </a>
      ))}
    </p>
  )
}
