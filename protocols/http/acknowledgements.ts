// Acknowledgements in the API: their request and response, and how a silence is marked as one.
//
// An acknowledgement says that someone is working on an alert. It is a silence of that alert, for a limited time. An
// annotation records the alert and its incident. The first comment names them too, for programs that show no
// annotations, and it is the only mark of those that releases up to 0.11 have stored:
//
//   Acknowledged: new disks are ordered (alert 5ef77f1f8a3ecaa4, firing since 2026-01-02T03:04:05.000Z)
//
// It does not begin with karma's `ACK!`, because the tool kthxbye would then extend the silence past its time limit.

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

/** Its value is the fingerprint of the alert, a space, and the start of the incident in ms. */
export const acknowledgementAnnotation = 'promhive_acknowledgement'

export const printAcknowledgementAnnotation = ({
  fingerprint,
  firingSinceMs,
}: Omit<AcknowledgementComment, 'note'>): string => `${fingerprint} ${firingSinceMs}`

/** The parts of the first comment that are no note. A user may have added text around them. */
const commentFrame = /^Acknowledged(?:: |(?= \(alert )|$)| ?\(alert [0-9a-f]{16}, firing since [^)]*\)/g

/** What a silence says about the incident that it acknowledges; null for an ordinary silence. */
export function acknowledgementMarkOf({
  comment,
  annotations,
}: Readonly<{
  comment: string
  annotations?: Readonly<Record<string, string>> | undefined
}>): AcknowledgementComment | null {
  const fromComment = parseAcknowledgementComment(comment)
  const [, fingerprint, time] = /^([0-9a-f]{16}) (-?[\d.]+)$/.exec(annotations?.[acknowledgementAnnotation] ?? '') ?? []
  if (fingerprint === undefined) return fromComment
  const note = fromComment?.note ?? comment.replace(commentFrame, '').trim()
  return { note, fingerprint, firingSinceMs: Number(time) }
}
