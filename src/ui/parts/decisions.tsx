// Describes the decisions of an Alertmanager in sentences: who was notified, who was not, and why.
import { parseAcknowledgementComment } from '../../../protocols/http/acknowledgements.ts'
import type { DecisionResponse, HistoryResponse } from '../../../protocols/http/decision-responses.ts'
import { deadReceivers, type SentAlert } from '../alerts/alerts-of-alertmanager.ts'
import { clockText, countText, seriesText, sinceText } from '../text.ts'
import { State } from '../design/state.tsx'

export type NamedSilence = Readonly<{ id: string; comment: string; createdBy: string; endsAt: string }>

/** Silences and alerts whose names replace ids in the reasons. Both lists may be empty. */
export type Known = Readonly<{ silences: readonly NamedSilence[]; alerts: readonly SentAlert[] }>

export type ShownAcknowledgement = Readonly<{ name: string; note: string; endsAt: string }>

/** Null if the alert is not acknowledged. */
export function acknowledgementOfAlert({ status, fingerprint }: SentAlert, silences: readonly NamedSilence[]): ShownAcknowledgement | null {
  for (const id of status.silencedBy) {
    const silence = silences.find((one) => one.id === id)
    if (silence === undefined) continue
    const comment = parseAcknowledgementComment(silence.comment)
    if (comment?.fingerprint === fingerprint) return { name: silence.createdBy, note: comment.note, endsAt: silence.endsAt }
  }
  return null
}

const states: Readonly<Record<string, 'good' | 'bad' | 'waiting' | 'off'>> = { sent: 'good', failed: 'bad', waiting: 'waiting' }
const words: Readonly<Record<string, string>> = {
  sent: 'notified',
  failed: 'not reached',
  silenced: 'silenced',
  inhibited: 'inhibited',
  muted: 'muted',
  deduplicated: 'already notified',
  waiting: 'waiting',
  joined: 'new alert',
}
export const wordOf = (decision: string): string => words[decision] ?? decision

/** Removes the index if it is 0, because most receivers have only one integration of a kind. */
export const integrationText = (receiver: string): string => receiver.replace(/\[0\]$/, '')

/** A list of decisions, newest first. @param names whether each line names its alerts. */
export function DecisionList({ decisions, known, names }: { decisions: readonly DecisionResponse[]; known: Known; names: boolean }) {
  return (
    <ol class="story">
      {decisions.map((one, i) => (
        <li key={i}>
          <time dateTime={one.lastAt ?? one.at} title={one.lastAt ?? one.at}>
            {clockText(one.lastAt ?? one.at)}
          </time>
          <State of={states[one.decision] ?? 'off'}>{wordOf(one.decision)}</State>
          <span>
            {one.receiver !== undefined && <b class="name">{integrationText(one.receiver)} </b>}
            <Reason decision={one} known={known} />
            {one.times !== undefined && one.decision !== 'joined' && (
              <span class="quiet">
                {' · '}
                {one.times} times since {clockText(one.at)}
              </span>
            )}
            {names && <AlertNames decision={one} />}
          </span>
        </li>
      ))}
    </ol>
  )
}

function Reason({ decision: { decision, why = '' }, known }: { decision: DecisionResponse; known: Known }) {
  if (decision === 'silenced') {
    return why.split(', ').map((id) => {
      const silence = known.silences.find((one) => one.id === id)
      const text = silence === undefined ? `silence ${id.slice(0, 8)}` : silenceText(silence)
      return (
        <a key={id} href={`silences?id=${id}`}>
          {text}
        </a>
      )
    })
  }
  if (decision === 'inhibited') {
    const cause = known.alerts.find(({ fingerprint }) => fingerprint === why)
    return <>while another alert fires: {cause === undefined ? why : <b class="name">{seriesText(cause.labels)}</b>}</>
  }
  if (decision === 'muted') return <>by the time interval {why}</>
  if (decision === 'joined') return <>came to this group</>
  return <>{why}</>
}

function silenceText({ createdBy, comment }: NamedSilence): string {
  const note = parseAcknowledgementComment(comment)?.note
  return note === undefined ? `by ${createdBy}: ${comment}` : `acknowledged ${byText(createdBy, note)}`
}

const byText = (name: string, note: string): string => `by ${name}${note === '' ? '' : `: ${note}`}`

function AlertNames({ decision: { alerts, alertsLeftOut = 0 } }: { decision: DecisionResponse }) {
  const count = alerts.length + alertsLeftOut
  const names = [...new Set(alerts.map(({ labels }) => labels['alertname'] ?? '?'))]
  return (
    <span class="quiet" title={alerts.map(({ labels }) => seriesText(labels)).join('\n')}>
      {' · '}
      {count === 1 ? seriesText(alerts[0]!.labels) : `${count} × ${names.slice(0, 3).join(', ')}${names.length > 3 ? ' …' : ''}`}
    </span>
  )
}

/** Reports a notification that has failed. */
export function Unreached({ decision: { receiver = '', why = '' } }: { decision: DecisionResponse }) {
  return (
    <State of="bad">
      {integrationText(receiver)} not reached: {why}
    </State>
  )
}

/** Shows one line for each receiver that cannot be reached, instead of one for each notification. */
export function DeadReceivers({ history }: { history: HistoryResponse | undefined }) {
  return deadReceivers(history).map(({ receiver, why, since, alerts, isMore }) => (
    <p key={receiver} class="problem" role="alert">
      <b>{integrationText(receiver)} cannot be reached</b> since {sinceText(since)}: {why}.{' '}
      {alerts === 1 && !isMore ? 'One alert is' : `${isMore ? 'More than ' : ''}${countText(alerts)} alerts are`} not delivered.
    </p>
  ))
}

/** The reason why an alert is not notified now; '' if it is. */
export function quietText(alert: SentAlert, known: Known): string {
  const { silencedBy, inhibitedBy, mutedBy } = alert.status
  const acknowledgement = acknowledgementOfAlert(alert, known.silences)
  if (acknowledgement !== null) {
    const { name, note, endsAt } = acknowledgement
    return `acknowledged until ${clockText(endsAt)} ${byText(name, note)}`
  }
  if (silencedBy.length > 0) {
    const silence = known.silences.find(({ id }) => id === silencedBy[0])
    return silence === undefined ? 'silenced' : `silenced until ${clockText(silence.endsAt)} by ${silence.createdBy}: ${silence.comment}`
  }
  if (inhibitedBy.length > 0) {
    const cause = known.alerts.find(({ fingerprint }) => fingerprint === inhibitedBy[0])
    return `inhibited while ${cause?.labels['alertname'] ?? 'another alert'} fires`
  }
  return mutedBy.length > 0 ? `muted by the time interval ${mutedBy.join(', ')}` : ''
}
