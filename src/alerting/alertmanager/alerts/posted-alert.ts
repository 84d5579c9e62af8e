// An alert as a sender posts it: missing fields are filled in, and the alert is checked.
// Source: alertmanager api/v2/api.go postAlertsHandler, alert/alert.go Validate.
import type { AlertOrigin } from '../../../core/model/alerts/origin.ts'
import { quote, type Labels } from '../../../core/model/labels.ts'
import { isZeroMoment, momentOf, type Moment } from '../../../core/model/moment.ts'
import { isLabelName, type MatcherMode } from '../matching/matchers.ts'
import type { Alert, AlertIdentity } from './alert.ts'

export type PostedAlert = Readonly<{
  /** Sorted, without empty labels. */
  labels: Labels
  annotations: Labels
  /** Null or the zero time: not given. */
  startsAt: Moment | null
  endsAt: Moment | null
  generatorUrl: string
  /** The state of the alert in its rule. Only for alerts of the server's own rules. */
  origin?: AlertOrigin | undefined
}>

/**
 * An alert without a start begins at its end, or now if it has no end either. An alert without an end lasts until
 * `resolve_timeout` has passed without an update.
 */
export function completeAlert(
  { labels, annotations, startsAt, endsAt, generatorUrl, origin }: PostedAlert,
  options: Readonly<{ nowMs: number; resolveTimeoutMs: number; identityOf: (labels: Labels) => AlertIdentity }>,
): Alert {
  const { nowMs, resolveTimeoutMs, identityOf } = options
  const start = nullIfZero(startsAt)
  const end = nullIfZero(endsAt)
  return {
    identity: identityOf(labels),
    annotations,
    startsAt: start ?? end ?? momentOf(nowMs),
    ...(start !== null && { latestStartMs: start.ms }),
    endsAt: end ?? momentOf(nowMs + resolveTimeoutMs),
    endsByTimeout: end === null,
    updatedAtMs: nowMs,
    generatorUrl,
    ...(origin !== undefined && { origin }),
  }
}

function nullIfZero(moment: Moment | null): Moment | null {
  return moment === null || isZeroMoment(moment) ? null : moment
}

/**
 * Returns why an alert is invalid, or null if it is valid.
 * @param mode decides whether names may be any UTF-8, or only of the legacy alphabet
 */
export function checkAlert(
  { identity: { labels }, annotations, startsAt, endsAt }: Alert,
  mode: MatcherMode,
): string | null {
  const endsBeforeStart = endsAt.ms === startsAt.ms ? endsAt.nanos < startsAt.nanos : endsAt.ms < startsAt.ms
  if (endsBeforeStart) return 'start time must be before end time'
  if (labels.length === 0) return 'at least one label pair required'
  const labelsProblem = pairsProblem(labels, mode)
  if (labelsProblem !== null) return `invalid label set: ${labelsProblem}`
  const annotationsProblem = pairsProblem(annotations, mode)
  return annotationsProblem === null ? null : `invalid annotations: ${annotationsProblem}`
}

function pairsProblem(pairs: Labels, mode: MatcherMode): string | null {
  for (let i = 0; i < pairs.length; i += 2) {
    if (!isLabelName(pairs[i]!, mode)) return `invalid name ${quote(pairs[i]!)}`
    if (!pairs[i + 1]!.isWellFormed()) return `invalid value ${quote(pairs[i + 1]!)}`
  }
  return null
}
