// The lines of /alerts. Each is an alert, or all alerts with the same name, and opens on a click.
import { useMemo, useState } from 'preact/hooks'
import type { DecisionResponse } from '../../../../protocols/http/decision-responses.ts'
import { smallest } from '../../graphs/extremes.ts'
import { AcknowledgeButton } from '../../parts/acknowledge-button.tsx'
import { quietText, Unreached, type Known } from '../../parts/decisions.tsx'
import { Button } from '../../design/button.tsx'
import { Labels, Long } from '../../design/labels.tsx'
import { State } from '../../design/state.tsx'
import { WebLink } from '../../design/web-link.tsx'
import { levelOf } from '../../alerts/severity.ts'
import { isOn, shownMax } from '../../browser/settings.ts'
import { agoText, alertLink, countText, shortened } from '../../text.ts'
import { useUnit } from '../../graphs/use-unit.ts'
import { valueText } from '../../graphs/values.ts'
import { linesOf, receiversOf, spreadOf, type Row } from './alert-rows.ts'

type Shared = Readonly<{ lost: ReadonlyMap<string, DecisionResponse>; known: Known; reload: () => void }>

export function AlertLines({ rows, isGrouped, ...shared }: Shared & Readonly<{ rows: readonly Row[]; isGrouped: boolean }>) {
  const lines = useMemo(() => linesOf(rows, isGrouped), [rows, isGrouped])
  const linesMax = shownMax()
  return (
    <>
      <ul class="alerts">
        {lines.slice(0, linesMax).map((line) => {
          const key = JSON.stringify(line[0]!.alert.labels)
          return line.length === 1 ? <OneAlert key={key} row={line[0]!} {...shared} /> : <ManyAlerts key={key} rows={line} {...shared} />
        })}
      </ul>
      {lines.length > linesMax && <p class="hint">{countText(lines.length - linesMax)} more: filter to see them.</p>}
    </>
  )
}

/** The colour depends on the severity; alerts without notifications are grey. */
const classOf = ({ alert, fate }: Row): string =>
  fate !== 'active' ? 'quieted' : alert.state === 'pending' ? 'pending' : { bad: 'firing', warning: 'pending', off: 'quieted' }[levelOf(alert.labels)] // prettier-ignore

function StateOf({ row: { alert, fate } }: { row: Row }) {
  // The column is too narrow for this word, which the line has further right
  if (fate === 'acknowledged') return <State of="off">{alert.state}</State>
  if (fate !== 'active') return <State of="off">{fate}</State>
  return <State of={alert.state === 'pending' ? 'waiting' : levelOf(alert.labels)}>{alert.state}</State>
}

function ManyAlerts({ rows, lost, known, reload }: Shared & Readonly<{ rows: readonly Row[] }>) {
  const [isOpen, setOpen] = useState(false)
  const linesMax = shownMax()
  const first = rows[0]!
  const { common, differing } = useMemo(() => spreadOf(rows.map(({ alert }) => alert.labels)), [rows])
  const unreached = rows.map(({ sent }) => lost.get(sent?.fingerprint ?? '')).find((one) => one !== undefined)
  const receivers = [...new Set(rows.map(({ sent }) => receiversOf(sent)))]
  return (
    <>
      <li class={classOf(first)}>
        <StateOf row={first} />
        <div>
          <Button class="link title" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? '▾' : '▸'} {first.alert.labels['alertname']}
          </Button>{' '}
          <b>{countText(rows.length)} alerts</b>{' '}
          <span class="quiet">{differing.map(([name, count]) => `${countText(count)} × ${name}`).join(', ')}</span>
          <div class="small">
            <Labels labels={common} without={['alertname']} />
          </div>
        </div>
        <div class="fate small">
          {first.fate === 'active' ? (
            <span>→ {receivers.length > 2 ? `${receivers.length} receivers` : receivers.join(', ')}</span>
          ) : (
            first.sent !== undefined && <span class="quiet">{quietText(first.sent, known)}</span>
          )}
          {first.fate === 'active' && unreached !== undefined && <Unreached decision={unreached} />}
        </div>
        <div class="figures">{agoText(smallest(rows.map(({ sinceMs }) => sinceMs)))}</div>
      </li>
      {isOpen &&
        rows
          .slice(0, linesMax)
          .map((row) => (
            <OneAlert
              key={JSON.stringify(row.alert.labels)}
              row={row}
              lost={lost}
              known={known}
              reload={reload}
              without={Object.keys(common)}
            />
          ))}
      {isOpen && rows.length > linesMax && <li class="hint">{countText(rows.length - linesMax)} more: filter to see them.</li>}
    </>
  )
}

type AlertProps = Shared & Readonly<{ row: Row; without?: readonly string[] }>

function OneAlert({ row, lost, known, reload, without = [] }: AlertProps) {
  const { alert, expr, sent, fate, sinceMs } = row
  const { labels, annotations, value } = alert
  const unit = useUnit([expr])
  const unreached = lost.get(sent?.fingerprint ?? '')
  return (
    <li class={classOf(row)}>
      <StateOf row={row} />
      <div>
        <a class="name title" href={alertLink(labels)}>
          {labels['alertname']}
        </a>{' '}
        <span class="name">
          <Long text={shortened(annotations['summary'] ?? annotations['description'] ?? '')} />
        </span>
        <div class="small">
          <Labels labels={labels} without={['alertname', ...without]} />
        </div>
        {isOn('annotations') && (
          <div class="small">
            <Labels labels={annotations} without={['summary', 'runbook_url']} />
          </div>
        )}
      </div>
      <div class="fate small">
        {sent !== undefined &&
          (fate === 'active' ? <span>→ {receiversOf(sent)}</span> : <span class="quiet">{quietText(sent, known)}</span>)}
        {fate === 'active' && unreached !== undefined && <Unreached decision={unreached} />}
        {sent !== undefined && alert.state === 'firing' && (
          <AcknowledgeButton alert={sent} isAcknowledged={fate === 'acknowledged'} changed={reload} />
        )}
        <WebLink to={annotations['runbook_url']}>Runbook</WebLink>
      </div>
      <div class="figures">
        {agoText(sinceMs)}
        <div class="small quiet">value {valueText(Number(value), unit)}</div>
      </div>
    </li>
  )
}
