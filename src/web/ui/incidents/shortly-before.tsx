// Events in the half hour before an incident: restarts, deployments, failed targets, reloaded configurations, and other
// alerts.
import type { ListedIncident } from '../../../../protocols/http/incidents.ts'
import { rangeBefore, type NearbyEvent } from '../../../../protocols/http/target-events.ts'
import { EventList } from './event-list.tsx'
import { useNearby } from './nearby-events.ts'
import styles from './incident-timeline.module.css'

export function ShortlyBefore({ incident: { id, labels, startMs }, now }: { incident: ListedIncident; now: number }) {
  const { state, answer } = useNearby({ id, labels }, [rangeBefore(startMs)], now)
  if (answer === null) return null

  // Of the events after the incident's start, only failures and alerts are kept
  const latestFirst = (events: readonly NearbyEvent[]) =>
    events.filter(({ atMs, level }) => atMs <= startMs || level === 'bad').reverse()
  const related = latestFirst(answer.related)
  const elsewhere = latestFirst(answer.elsewhere)

  return (
    <>
      {related.length + elsewhere.length === 0 && state === 'current' && answer.gaps.length === 0 && (
        <p class="quiet">No restarts, configuration changes, failed targets or other alerts in the half hour before.</p>
      )}
      <EventList events={related} shownMax={6} />
      {elsewhere.length > 0 && <h3 class={styles.phase}>Elsewhere</h3>}
      <EventList events={elsewhere} shownMax={4} />
      {answer.notes.length > 0 && <p class="quiet">{answer.notes.join(' ')}</p>}
    </>
  )
}
