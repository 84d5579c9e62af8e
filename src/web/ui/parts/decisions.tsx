// Describes the decisions of an Alertmanager in sentences: who was notified, who was not, and why.
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import { acknowledgementMarkOf } from '../../../../protocols/http/acknowledgements.ts'
import type { DecisionResponse } from '../../../../protocols/http/decision-responses.ts'
import type { SilencedPendingAlert } from '../../../../protocols/http/rules/pending-silences.ts'
import type { DeadReceiver, Muting, SentAlert } from '../alerts/alerts-of-alertmanager.ts'
import { clockText, countText, durationText, sinceText } from '../text.ts'
import { State } from '../design/state.tsx'
import { Notice } from '../design/notice.tsx'
import { nowMs } from '../server/clock.ts'

export type NamedSilence = Readonly<{
  id: string
  comment: string
  createdBy: string
  endsAt: string
  annotations?: Readonly<Record<string, string>>
}>

/** Silences and alerts whose names replace ids in the reasons. The lists may be empty. */
export type Known = Readonly<{
  silences: readonly NamedSilence[]
  alerts: readonly SentAlert[]
  /** Only a server with rules knows these. */
  silencedPending?: readonly SilencedPendingAlert[]
}>

export type ShownAcknowledgement = Readonly<{ name: string; note: string; endsAt: string }>

/** Null if the alert is not acknowledged. */
export function acknowledgementOfAlert(
  { status, fingerprint }: Muting,
  silences: readonly NamedSilence[],
): ShownAcknowledgement | null {
  for (const id of status.silencedBy) {
    const silence = silences.find((candidate) => candidate.id === id)
    if (silence === undefined) continue
    const mark = acknowledgementMarkOf(silence)
    if (mark?.fingerprint === fingerprint) return { name: silence.createdBy, note: mark.note, endsAt: silence.endsAt }
  }
  return null
}

/**
 * Removes the index if it is 0, because most receivers have only one integration of a kind.
 * @param receiver the name of one integration, which ends with its index in brackets.
 */
export const integrationText = (receiver: string): string => receiver.replace(/\[0\]$/, '')

export const byText = (name: string, note: string): string => `by ${name}${note === '' ? '' : `: ${note}`}`

export const nextCheckText = (ms: number): string =>
  `Next check ${ms - nowMs() < 1000 ? 'now' : `in ${durationText(ms - nowMs())}`}`

/** Reports a notification that has failed. */
export function Unreached({ decision: { receiver = '', why = '' } }: { decision: DecisionResponse }) {
  return (
    <State of="bad">
      Failed to notify {integrationText(receiver)}: {why}
    </State>
  )
}

/** Shows one line for each receiver that cannot be reached, instead of one for each notification. */
export function DeadReceivers({ receivers }: { receivers: readonly DeadReceiver[] }) {
  return receivers.map(({ receiver, why, since, alerts, isMore }) => (
    <Notice key={receiver} kind="bad" manual={manualTopics.nobodyNotified}>
      <b>{integrationText(receiver)} cannot be reached</b> since {sinceText(since)}: {why}.{' '}
      {alertsAreText(alerts, isMore)} not delivered.
    </Notice>
  ))
}

/** @param isMore whether there may be more alerts than `count`. */
function alertsAreText(count: number, isMore: boolean): string {
  if (isMore) return `More than ${countText(count)} alerts are`
  return count === 1 ? 'One alert is' : `${countText(count)} alerts are`
}

/** The reason why an alert is not notified now; '' if it is. */
export function quietText(alert: Muting, known: Known): string {
  const { silencedBy, inhibitedBy, mutedBy } = alert.status
  const acknowledgement = acknowledgementOfAlert(alert, known.silences)
  if (acknowledgement !== null) {
    const { name, note, endsAt } = acknowledgement
    return `Acknowledged until ${clockText(endsAt)} ${byText(name, note)}`
  }
  if (silencedBy.length > 0) {
    const silence = known.silences.find(({ id }) => id === silencedBy[0])
    return silence === undefined
      ? 'Silenced'
      : `Silenced until ${clockText(silence.endsAt)} by ${silence.createdBy}: ${silence.comment}`
  }
  if (inhibitedBy.length > 0) {
    const cause = known.alerts.find(({ fingerprint }) => fingerprint === inhibitedBy[0])
    return `Inhibited while ${cause?.labels['alertname'] ?? 'another alert'} fires`
  }
  return mutedBy.length > 0 ? `Muted by the time interval ${mutedBy.join(', ')}` : ''
}
