// A user acknowledges an alert to stop its repeated notifications for the current incident: one period in which the
// alert fires, identified by its start. This file creates acknowledgements, and finds those that apply to an alert.
//
// An acknowledgement is stored as a silence. Its matchers are the alert's labels, and an annotation names the alert
// and the start of the incident (protocols/http/acknowledgements.ts). Other programs see an ordinary silence.
//
// The pipeline expires the silence when the incident is over. Even if a partition or a backup has kept it active, it
// does not mute an incident with a later start. A restarted sender also reports a later start. That looks the same as a
// new outage after a lost resolution, so repeats resume: a needless page is safer than a missing one.
//
// The `ACK!` silences of karma and kthxbye remain ordinary ones, because they name no incident and often cover many
// alerts.
//
// Four starts occur below:
// - `incidentStartMs(alert)` and `latestStartMs(alert)`: the earliest and the latest that senders have reported since
//   the alert's last resolution;
// - an acknowledgement's `firingSinceMs`: the alert's latest start when it was acknowledged;
// - an acknowledgement's `startsAtMs`: when the user acknowledged it.
import {
  acknowledgementAnnotation,
  acknowledgementMarkOf,
  parseAcknowledgementComment,
  printAcknowledgementAnnotation,
  printAcknowledgementComment,
} from '../../../../protocols/http/acknowledgements.ts'
import { labelPairs, labelsFrom } from '../../../core/model/labels.ts'
import { AlertIdentity, incidentStartMs, isResolved, latestStartMs, type Alert } from '../alerts/alert.ts'
import { silenceState, type Silence, type SilenceDraft, type Silences } from '../shared-state.ts'
import { matchingSilences } from './renamed-alerts.ts'

export type Acknowledgement = Readonly<{
  silenceId: string
  /** That of the alert. */
  fingerprint: string
  /** The start of the incident, by the sender's clock. */
  firingSinceMs: number
  /** Who has acknowledged the alert. */
  name: string
  /** May be empty. */
  note: string
  startsAtMs: number
  /** The time limit, or the time at which it was withdrawn or expired with its incident. */
  endsAtMs: number
}>

/** The silence that acknowledges the current incident of an alert. */
export function acknowledgementDraft(
  alert: Alert,
  { name, note, endsAtMs }: Pick<Acknowledgement, 'name' | 'note' | 'endsAtMs'>,
): SilenceDraft {
  const { labels, fingerprint } = alert.identity
  const mark = { note, fingerprint, firingSinceMs: latestStartMs(alert) }
  return {
    // The empty id makes it a new silence, and the null start means now
    id: '',
    matcherSets: [Array.from(labelPairs(labels), ([label, value]) => ({ name: label, kind: '=', value }))],
    startsAtMs: null,
    endsAtMs,
    createdBy: name,
    comment: printAcknowledgementComment(mark),
    annotations: { [acknowledgementAnnotation]: printAcknowledgementAnnotation(mark) },
  }
}

/** Reads a silence as an acknowledgement; null for an ordinary silence. */
export function acknowledgementOf(silence: Silence): Acknowledgement | null {
  const { id: silenceId, createdBy: name, startsAtMs, endsAtMs, annotations } = silence
  const mark = acknowledgementMarkOf(silence)
  if (mark === null) return null
  // A comment alone may have been copied to a silence of other alerts
  if (!(acknowledgementAnnotation in annotations) && !listsLabelsOf(mark.fingerprint, silence)) return null
  return { ...mark, silenceId, name, startsAtMs, endsAtMs }
}

function listsLabelsOf(fingerprint: string, { matcherSets }: Pick<Silence, 'matcherSets'>): boolean {
  if (matcherSets.length !== 1) return false
  const pairs = matcherSets[0]!.filter(({ kind }) => kind === '=').map(({ name, value }) => [name, value] as const)
  return new AlertIdentity(labelsFrom(pairs)).fingerprint === fingerprint
}

/** Adds the annotation of an acknowledgement to those of its edited version. */
export function withMarkOf(
  acknowledgement: Acknowledgement,
  annotations: Silence['annotations'],
): Silence['annotations'] {
  return { ...annotations, [acknowledgementAnnotation]: printAcknowledgementAnnotation(acknowledgement) }
}

/**
 * The annotations to store for a draft. An acknowledgement stays one, whatever is edited. Clients copy annotations to
 * new silences, so a copy is one only if it has the same labels and comment, as after an undo.
 */
export function annotationsToStore(
  draft: SilenceDraft,
  silences: Pick<Silences, 'get' | 'all'>,
  nowMs: number,
): Silence['annotations'] {
  const edited = draft.id === '' ? null : silences.get(draft.id)
  const acknowledgement = edited && acknowledgementOf(edited)
  // An expired silence is only the model for a new one
  if (
    acknowledgement !== null &&
    (acknowledgement.endsAtMs > nowMs || listsLabelsOf(acknowledgement.fingerprint, draft))
  )
    return withMarkOf(acknowledgement, draft.annotations)

  const { [acknowledgementAnnotation]: annotation, ...others } = draft.annotations
  const mark = annotation === undefined ? null : acknowledgementMarkOf(draft)
  if (mark === null || !listsLabelsOf(mark.fingerprint, draft)) return others

  const isOriginal = ({ comment, annotations }: Silence): boolean =>
    comment === draft.comment && annotations[acknowledgementAnnotation] === annotation
  const isMarked = parseAcknowledgementComment(draft.comment) !== null || [...silences.all()].some(isOriginal)
  return isMarked ? draft.annotations : others
}

export type AlertSilences = Readonly<{
  /** Sorted ids of the active silences that apply to the alert, including acknowledgements. */
  ids: readonly string[]
  /** For a resolved alert: whether it was acknowledged until its end. */
  isAcknowledged: boolean
  /** Ids of the alert's acknowledgements that are still active, although their incident has ended. */
  ended: readonly string[]
  /**
   * The time at which the alert fired again after an acknowledged incident; 0 if it has not. Receivers whose last
   * notification is older than this are paged.
   */
  refiredAtMs: number
}>
const noSilences: AlertSilences = { ids: [], isAcknowledged: false, ended: [], refiredAtMs: 0 }

/** How silences and acknowledgements affect an alert now. */
export function silencesOf(alert: Alert, silences: Pick<Silences, 'matching'>, nowMs: number): AlertSilences {
  // Includes expired silences. The first route that sees the end of an incident expires its acknowledgement, but slower
  // routes and retries must still know that the alert was acknowledged.
  const matching = matchingSilences(alert, silences, { withExpired: true })
  if (matching.length === 0) return noSilences

  const ids: string[] = []
  const ended: string[] = []
  let isAcknowledged = false
  let refiredAtMs = 0
  for (const silence of matching) {
    const state = silenceState(silence, nowMs)
    if (state === 'pending') continue

    const acknowledgement = acknowledgementOf(silence)
    if (acknowledgement !== null) {
      // The matchers also match alerts with more labels
      if (acknowledgement.fingerprint !== alert.identity.fingerprint) continue
      if (state === 'active' && hasIncidentEnded(acknowledgement, alert, nowMs)) ended.push(silence.id)

      if (!covers(acknowledgement, alert)) {
        // The acknowledgement is for an earlier start. Either the alert has fired again, or its sender has merely
        // restarted, in which case the start of its incident has not advanced.
        const hasFiredAgain = incidentStartMs(alert) > acknowledgement.firingSinceMs
        const unacknowledgedSinceMs = Math.min(incidentStartMs(alert), acknowledgement.endsAtMs)
        if (hasFiredAgain) refiredAtMs = Math.max(refiredAtMs, unacknowledgedSinceMs)
        continue
      }

      // An expired acknowledgement still counts if the alert had resolved by its end
      const hasResolvedInTime = isResolved(alert, Math.min(acknowledgement.endsAtMs, nowMs))
      if (state === 'active' || hasResolvedInTime) isAcknowledged = true
    }
    if (state === 'active') ids.push(silence.id)
  }
  return { ids: ids.sort(), isAcknowledged, ended, refiredAtMs }
}

/**
 * Whether the alert is still in the acknowledged incident. An earlier start does not mean a new incident: the other
 * server of an HA pair has only seen it first.
 */
export function covers(acknowledgement: Acknowledgement, alert: Alert): boolean {
  return (
    acknowledgement.fingerprint === alert.identity.fingerprint && latestStartMs(alert) <= acknowledgement.firingSinceMs
  )
}

/**
 * Whether the alert shows that the acknowledged incident has ended. This is stricter than `!covers`, because the
 * acknowledgement is then expired on all peers.
 */
function hasIncidentEnded({ firingSinceMs, startsAtMs }: Acknowledgement, alert: Alert, nowMs: number): boolean {
  // An earlier end does not count: a peer that is behind may still have the resolution of the previous incident
  if (isResolved(alert, nowMs)) return alert.endsAt.ms >= Math.min(firingSinceMs, startsAtMs)
  // A new start counts only if it is after the user acknowledged. An earlier one may be the same incident, reported by
  // a sender that the acknowledging peer has not heard.
  return latestStartMs(alert) > Math.max(firingSinceMs, startsAtMs)
}
