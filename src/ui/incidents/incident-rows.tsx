// A list of incidents, each with its state, time, length and who knew about it.
import type { ListedIncident } from '../../../protocols/http/incidents.ts'
import { Labels } from '../design/labels.tsx'
import { State } from '../design/state.tsx'
import { shortened } from '../text.ts'
import { exactClock, incidentLink, lengthOf, stateOf } from './incident-text.ts'
import './incidents.css'

/** @param without labels that the page has already shown. */
type Props = Readonly<{ incidents: readonly ListedIncident[]; now: number; without?: readonly string[] }>

export function IncidentRows({ incidents, now, without = [] }: Props) {
  if (incidents.length === 0) return null
  return (
    <ol class="incident-rows">
      {incidents.map((incident) => {
        const { id, labels, annotations, startMs, firedMs, endMs } = incident
        const { of, word } = stateOf(incident)
        const fromMs = firedMs ?? startMs
        return (
          <li key={id}>
            <div>
              <a href={incidentLink(id)}>{(labels['alertname'] ?? 'Without a name').slice(0, 200)}</a>{' '}
              <Labels labels={labels} without={['alertname', ...without]} />
              <p>{shortened(annotations['summary'] ?? '').slice(0, 300)}</p>
              <p class="quiet">{handlingOf(incident)}</p>
            </div>
            <div>
              <span>{endMs === null ? `since ${exactClock(fromMs)}` : `${exactClock(fromMs)} – ${exactClock(endMs, fromMs)}`}</span>
              <span>
                <State of={of}>{word}</State> {endMs === null ? 'for' : incident.state === 'cleared' ? 'in' : 'after'}{' '}
                {lengthOf(incident, now)}
              </span>
            </div>
          </li>
        )
      })}
    </ol>
  )
}

function handlingOf({ receivers, acknowledgedBy, wasSilenced }: ListedIncident): string {
  return [
    ...(receivers.length > 0 ? [`paged ${receivers.join(', ')}`] : []),
    ...(acknowledgedBy === null ? [] : [`acknowledged${acknowledgedBy === '' ? '' : ` by ${acknowledgedBy}`}`]),
    ...(wasSilenced ? ['silenced'] : []),
  ].join(' · ')
}
