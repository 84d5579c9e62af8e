// Acknowledgements in the API: their request and response, and the comment that marks a silence as one:
//
//   Acknowledged: new disks are ordered (alert 5ef77f1f8a3ecaa4, firing since 2026-01-02T03:04:05.000Z)
//
// An acknowledgement says that someone is working on an alert. It is a silence of that alert, for a limited time.
// The marker is in the comment because all versions of Alertmanager and of the dashboard karma show and keep comments,
// but not annotations. It does not begin with karma's `ACK!`, because the tool kthxbye would then extend the silence
// past its time limit.

/** POST acknowledges the alert, and DELETE withdraws the acknowledgement. Relative to the Alertmanager's URL. */
export const acknowledgementPath = (fingerprint: string): string => `api/promhive/alerts/${fingerprint}/acknowledgement`

export type AcknowledgementRequest = Readonly<{
  /** With an access file, the caller's name replaces it. */
  name: string
  note?: string
  /** The time limit, such as `4h`. Default: a day. */
  duration?: string
  /** The `startsAt` of the alert that the user has seen. If the alert has begun anew since, it is not acknowledged. */
  alertStartsAt?: string
}>

export type AcknowledgementResponse = Readonly<{ silenceID: string; name: string; note: string; endsAt: string }>

export const acknowledgementLimits = { nameLengthMax: 200, noteLengthMax: 2_000 } as const

export type AcknowledgementComment = Readonly<{
  /** May be empty. */
  note: string
  fingerprint: string
  /** The start of the incident. */
  firingSinceMs: number
}>

export function printAcknowledgementComment({ note, fingerprint, firingSinceMs }: AcknowledgementComment): string {
  const noteText = note === '' ? '' : `: ${note}`
  return `Acknowledged${noteText} (alert ${fingerprint}, firing since ${new Date(firingSinceMs).toISOString()})`
}

/** Matches the comment at the head of this file. Its groups are the note, the fingerprint and the time. */
const commentPattern = /^Acknowledged(?:: (.*))? \(alert ([0-9a-f]{16}), firing since ([-+\d:.T]{23,26}Z)\)$/s

/** Null for any other comment. */
export function parseAcknowledgementComment(comment: string): AcknowledgementComment | null {
  const [, note = '', fingerprint, time = ''] = commentPattern.exec(comment) ?? []
  const firingSinceMs = Date.parse(time)
  return fingerprint === undefined || Number.isNaN(firingSinceMs) ? null : { note, fingerprint, firingSinceMs }
}
