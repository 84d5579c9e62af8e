// A list of incidents, each with its state, time, duration, and who was notified or acknowledged it.
import { BellOff, MailX, Send, UserCheck, type IconNode } from 'lucide'
import { dataEndText } from '../../../../protocols/http/incident-text.ts'
import type { ListedIncident } from '../../../../protocols/http/incidents.ts'
import { clamp, largest, smallest } from '../../../core/base/extremes.ts'
import { levelOf } from '../alerts/severity.ts'
import { Icon } from '../design/icon.tsx'
import { Labels } from '../design/labels.tsx'
import { List } from '../design/list.tsx'
import { State } from '../design/state.tsx'
import { clockText } from '../text.ts'
import styles from './incident-rows.module.css'
import {
  acknowledgedText,
  activeFirst,
  exactClock,
  incidentLink,
  lengthOf,
  silencedText,
  stateOf,
  type Range,
} from './incident-text.ts'
import { nowMs } from '../server/clock.ts'
import { shortened } from '../alerts/annotation-text.ts'

type Props = Readonly<{
  incidents: readonly ListedIncident[]
  now: number
  /** Labels that the page has already shown. */
  without?: readonly string[]
  /** Each row shows where its incident lies on an axis, which covers the part of this range that has incidents. */
  range?: Range
}>

const nameLengthMax = 200
const summaryLengthMax = 300

export function IncidentRows({ incidents, now, without = [], range }: Props) {
  if (incidents.length === 0) return null
  const axis = range && {
    startMs: Math.max(range.startMs, smallest(incidents.map(({ startMs }) => startMs))),
    endMs: Math.min(range.endMs, largest(incidents.map(({ endMs }) => endMs ?? now))),
  }
  return (
    <div class={styles.container} role="group" aria-label="Incidents">
      {axis !== undefined && (
        <div class={styles.axis} aria-hidden>
          {[axis.startMs, (axis.startMs + axis.endMs) / 2, axis.endMs].map((ms, i) => (
            <span key={i}>{clockText(ms)}</span>
          ))}
        </div>
      )}
      <List>
        {activeFirst(incidents).map((incident) => {
          const { id, labels, annotations, startMs, firedMs, endMs, dataEnd, failedReceivers } = incident
          const { of: stateKind, word: stateText } = stateOf(incident)
          const fromMs = firedMs ?? startMs
          return (
            <li key={id} class={styles.row} data-state={stateKind}>
              <div class={styles.state}>
                <State of={stateKind} isBadge>
                  {stateText}
                </State>
              </div>
              <div class={styles.subject}>
                <a href={incidentLink(id)}>{(labels['alertname'] ?? 'Without a name').slice(0, nameLengthMax)}</a>{' '}
                {shortened(annotations['summary'] ?? '').slice(0, summaryLengthMax)}
                <div class={styles.details}>
                  <Labels labels={labels} without={['alertname', ...without]} />
                  {failedReceivers !== undefined && (
                    <State of="bad" icon={MailX}>
                      Not delivered to {failedReceivers.join(', ')}
                    </State>
                  )}
                  {dataEnd !== undefined && <State of="warning">{dataEndText(dataEnd)}</State>}
                  {handlingOf(incident).map(({ icon, text }) => (
                    <span key={text}>
                      <Icon of={icon} /> {text}
                    </span>
                  ))}
                </div>
              </div>
              <div class={styles.time}>
                <span>
                  {endMs === null
                    ? `since ${exactClock(fromMs)}`
                    : `${exactClock(fromMs)} – ${exactClock(endMs, fromMs)}`}
                </span>
                <b>{lengthOf(incident, Math.max(now, nowMs()))}</b>
                {axis !== undefined && <Track incident={incident} range={axis} now={now} />}
              </div>
            </li>
          )
        })}
      </List>
    </div>
  )
}

/** Bars for the pending and the firing period of an incident. All rows share one time axis, so overlaps are visible. */
function Track({
  incident: { startMs, firedMs, endMs, labels },
  range,
  now,
}: Readonly<{ incident: ListedIncident; range: Range; now: number }>) {
  const percentOf = (ms: number): number => 100 * clamp((ms - range.startMs) / (range.endMs - range.startMs || 1), 0, 1)
  const bar = (phase: 'pending' | 'firing', fromMs: number, toMs: number) => {
    const isOnAxis = fromMs <= range.endMs && toMs >= range.startMs
    if (!isOnAxis) return null
    return (
      <i
        data-phase={phase}
        style={{ left: `min(${percentOf(fromMs)}%, 100% - 3px)`, width: `${percentOf(toMs) - percentOf(fromMs)}%` }}
      />
    )
  }

  const lastMs = endMs ?? now
  return (
    <span class={styles.track} data-level={levelOf(labels)}>
      {startMs !== firedMs && bar('pending', startMs, firedMs ?? lastMs)}
      {firedMs !== null && bar('firing', firedMs, lastMs)}
    </span>
  )
}

type Action = Readonly<{ icon: IconNode; text: string }>

/** What was done about an incident. */
function handlingOf(incident: ListedIncident): Action[] {
  const { receivers } = incident
  const actions = [
    { icon: Send, text: receivers.length === 0 ? '' : `Notified ${receivers.join(', ')}` },
    { icon: UserCheck, text: acknowledgedText(incident, nowMs()) },
    { icon: BellOff, text: silencedText(incident, nowMs()) },
  ]
  return actions.filter(({ text }) => text !== '')
}
