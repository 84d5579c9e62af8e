// A list of incidents, each with its state, time, length and who knew about it.
import { BellOff, Send, UserCheck, type IconNode } from 'lucide'
import type { ListedIncident } from '../../../protocols/http/incidents.ts'
import { Icon } from '../design/icon.tsx'
import { Labels } from '../design/labels.tsx'
import { List } from '../design/list.tsx'
import { State } from '../design/state.tsx'
import { capitalized, shortened } from '../text.ts'
import styles from './incident-rows.module.css'
import { exactClock, incidentLink, lengthOf, stateOf, type Range } from './incident-text.ts'

type Props = Readonly<{
  incidents: readonly ListedIncident[]
  now: number
  /** Labels that the page has already shown. */
  without?: readonly string[]
  /** Each row shows where its incident lies within this range. */
  range?: Range
}>

export function IncidentRows({ incidents, now, without = [], range }: Props) {
  if (incidents.length === 0) return null
  return (
    <div class={styles.container} role="group" aria-label="Incidents">
      <List>
        {incidents.map((incident) => {
          const { id, labels, annotations, startMs, firedMs, endMs } = incident
          const { of, word } = stateOf(incident)
          const fromMs = firedMs ?? startMs
          return (
            <li key={id} class={styles.row} data-state={of}>
              <div class={styles.state}>
                <State of={of} isBadge>
                  {capitalized(word)}
                </State>
              </div>
              <div class={styles.subject}>
                <a href={incidentLink(id)}>{(labels['alertname'] ?? 'Without a name').slice(0, 200)}</a>{' '}
                {shortened(annotations['summary'] ?? '').slice(0, 300)}
                <div class={styles.details}>
                  <Labels labels={labels} without={['alertname', ...without]} />
                  {handlingOf(incident).map(([icon, text]) => (
                    <span key={text}>
                      <Icon of={icon} /> {text}
                    </span>
                  ))}
                </div>
              </div>
              <div class={styles.time}>
                <span>{endMs === null ? `since ${exactClock(fromMs)}` : `${exactClock(fromMs)} – ${exactClock(endMs, fromMs)}`}</span>
                <b>{lengthOf(incident, now)}</b>
                {range !== undefined && <Track startMs={fromMs} endMs={endMs ?? now} range={range} hasFired={firedMs !== null} />}
              </div>
            </li>
          )
        })}
      </List>
    </div>
  )
}

/** Incidents of the same time have their bars above each other. */
function Track({ startMs, endMs, range, hasFired }: Range & Readonly<{ range: Range; hasFired: boolean }>) {
  const percentOf = (ms: number): number => 100 * Math.max(0, Math.min(1, (ms - range.startMs) / (range.endMs - range.startMs)))
  return (
    <span class={styles.track} data-fired={hasFired || undefined}>
      <i style={{ left: `min(${percentOf(startMs)}%, 100% - 4px)`, width: `${percentOf(endMs) - percentOf(startMs)}%` }} />
    </span>
  )
}

function handlingOf({ receivers, acknowledgedBy, wasSilenced }: ListedIncident): (readonly [IconNode, string])[] {
  return [
    receivers.length > 0 && ([Send, `Notified ${receivers.join(', ')}`] as const),
    acknowledgedBy !== null && ([UserCheck, `Acknowledged${acknowledgedBy === '' ? '' : ` by ${acknowledgedBy}`}`] as const),
    wasSilenced && ([BellOff, 'Silenced'] as const),
  ].filter((one) => one !== false)
}
