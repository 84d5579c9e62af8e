// Events with their exact times and icons, along a vertical line.
import {
  ArrowDown,
  ArrowUp,
  Bell,
  BellOff,
  Check,
  Clock,
  CloudOff,
  Dot,
  FileCog,
  MailX,
  Rocket,
  RotateCw,
  Send,
  TriangleAlert,
  UserCheck,
} from 'lucide'
import { useState } from 'preact/hooks'
import { eventText, type TimelineRow } from '../../../../protocols/http/incident-text.ts'
import type { Incident, IncidentEvent } from '../../../../protocols/http/incidents.ts'
import { levelOf as severityOf } from '../alerts/severity.ts'
import { Button } from '../design/button.tsx'
import { Icon } from '../design/icon.tsx'
import { Long } from '../design/labels.tsx'
import type { StateKind } from '../design/state.tsx'
import { integrationText } from '../parts/decisions.tsx'
import type { LabelSet } from '../text.ts'
import styles from './incident-events.module.css'
import { exactClock, formatWith } from './incident-text.ts'

const icons = {
  pending: Clock,
  fired: TriangleAlert,
  ended: Check,
  dataEnded: CloudOff,
  notified: Send,
  failed: MailX,
  acknowledged: UserCheck,
  silenced: BellOff,
  inhibited: BellOff,
  muted: BellOff,
  unsilenced: Bell,
  down: ArrowDown,
  up: ArrowUp,
  started: RotateCw,
  deployed: Rocket,
  reloaded: FileCog,
}

/** A time and a text. `level` chooses the colour, and `kind` the icon. */
export type ShownEvent = TimelineRow &
  Readonly<{ level: StateKind; kind?: keyof typeof icons; link?: string; isChange?: boolean }>

/** `dataEnd` marks an alert that ended only because its data did, so the problem may still exist. */
function levelOf(event: IncidentEvent, labels: LabelSet): ShownEvent['level'] {
  if (event.kind === 'notified') return event.outcome === 'sent' ? 'off' : 'bad'
  if (event.kind === 'ended' && event.dataEnd !== undefined) return 'warning'
  if (event.kind === 'ended') return event.reason === 'resolved' ? 'good' : 'off'
  if (event.kind === 'fired') return severityOf(labels)
  return event.kind === 'pending' ? 'waiting' : 'off'
}

function iconOf(event: IncidentEvent): keyof typeof icons {
  if (event.kind === 'notified' && event.outcome === 'failed') return 'failed'
  return event.kind === 'ended' && event.dataEnd !== undefined ? 'dataEnded' : event.kind
}

/**
 * The events in the record of an incident. `isChange` marks the changes of its state. An incident is one occurrence of
 * an alert. Its `firedMs` is null if it has only been pending.
 * @param linksSilences whether the event of a silence links to the page of that silence.
 */
export function recordedEvents({ timeline, firedMs, labels }: Incident, linksSilences: boolean): ShownEvent[] {
  const hasFired = firedMs !== null
  return timeline.map((event) => ({
    atMs: event.atMs,
    text: eventText(
      event.kind === 'notified' ? { ...event, integration: integrationText(event.integration) } : event,
      hasFired,
      formatWith((ms) => exactClock(ms, event.atMs)),
    ),
    level: levelOf(event, labels),
    kind: iconOf(event),
    isChange: ['pending', 'fired', 'ended'].includes(event.kind),
    ...(linksSilences && event.kind === 'silenced' && { link: `silences?id=${event.silenceId}` }),
  }))
}

type Props = Readonly<{
  events: readonly ShownEvent[]
  /** Times of this day are shown without their date. Default: today. */
  dayMs?: number
  /** The number of events that are shown at first. A button shows the rest. */
  shownMax?: number
  /** Which events are shown while the list is shortened. Default: the first. */
  keeps?: 'first' | 'last' | Readonly<{ nearestToMs: number }>
}>

/** Hiding this many events would save nothing, because the button takes as much room. */
const eventsInPlaceOfButton = 2
const linkLengthMax = 500

/** Selects `count` events for the shortened list, in their original order. */
function selectEvents(events: readonly ShownEvent[], count: number, keeps: NonNullable<Props['keeps']>): ShownEvent[] {
  if (keeps === 'first') return events.slice(0, count)
  if (keeps === 'last') return events.slice(-count)
  const distanceOf = ({ atMs }: ShownEvent): number => Math.abs(atMs - keeps.nearestToMs)
  const nearest = new Set(events.toSorted((a, b) => distanceOf(a) - distanceOf(b)).slice(0, count))
  return events.filter((event) => nearest.has(event))
}

export function EventList({ events, dayMs, shownMax = Infinity, keeps = 'first' }: Props) {
  const [isExpanded, setExpanded] = useState(false)
  if (events.length === 0) return null

  const isLong = events.length > shownMax + eventsInPlaceOfButton
  const shownEvents = isLong && !isExpanded ? selectEvents(events, shownMax, keeps) : events
  return (
    <>
      <ol class={styles.events}>
        {shownEvents.map(({ atMs, text, level, kind, link, isChange = false }, i) => (
          <li key={i} data-level={kind === 'pending' ? 'waiting' : level} data-change={isChange || undefined}>
            <time dateTime={new Date(atMs).toISOString()}>{exactClock(atMs, dayMs)}</time>
            <span class={styles.mark}>
              <Icon of={kind === undefined ? Dot : icons[kind]} />
            </span>
            <span class={styles.text}>
              {link === undefined ? <Long text={text} /> : <a href={link}>{text.slice(0, linkLengthMax)}</a>}
            </span>
          </li>
        ))}
      </ol>
      {isLong && (
        <Button kind="link" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'Show fewer' : `Show all ${events.length}`}
        </Button>
      )}
    </>
  )
}
