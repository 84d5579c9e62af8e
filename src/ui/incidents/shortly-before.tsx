// Events in the half hour before an incident: restarts, deployments, failed targets, reloaded configurations, and other alerts.
import type { ListedIncident } from '../../../protocols/http/incidents.ts'
import { EventList } from './event-list.tsx'
import { rangeBefore, useNearby } from './nearby-events.ts'

export function ShortlyBefore({ incident: { id, labels, startMs }, now }: { incident: ListedIncident; now: number }) {
  const { state, answer } = useNearby({ id, labels }, [rangeBefore(startMs)], now)
  if (answer === null) return null
  // Those of the same machine come first, and the latest of them first
  const events = [...answer.related.toReversed(), ...answer.elsewhere.toReversed()].filter(
    ({ atMs, level }) => atMs <= startMs || level === 'bad',
  )
  return (
    <>
      {events.length === 0 && state === 'current' && answer.gaps.length === 0 && (
        <p class="quiet">No restarts, configuration changes, failed targets or other alerts in the half hour before.</p>
      )}
      <EventList events={events} shownMax={8} />
      {answer.notes.length > 0 && <p class="quiet">{answer.notes.join(' ')}</p>}
    </>
  )
}
