// What the form gets from a stored silence, to edit it or to set it again.
import { acknowledgementAnnotation, acknowledgementMarkOf } from '../../../../../protocols/http/acknowledgements.ts'
import { scheduleMarkerLabel } from '../../../../../protocols/http/schedules.ts'
import type { Draft } from './silence-form.tsx'

export const draftOf = ({ matchers, startsAt, endsAt, createdBy, comment, annotations = {} }: Draft): Draft => ({
  matchers: matchers.map(({ name, value, isRegex, isEqual }) => ({ name, value, isRegex, isEqual })),
  startsAt,
  endsAt,
  createdBy,
  comment,
  annotations,
})

/** Whether this was a future window of a schedule that has ended. It has never muted, and has lost its matchers. */
export const isCancelledWindow = ({ matchers }: Draft): boolean =>
  matchers.some(({ name }) => name === scheduleMarkerLabel)

/**
 * The draft of a new silence like an expired one. An acknowledgement becomes an ordinary silence: the server would
 * expire it at once, because it belongs to one incident.
 */
export function recreatedDraft(silence: Draft): Draft {
  const draft = draftOf(silence)
  const mark = acknowledgementMarkOf(silence)
  if (mark === null) return draft

  const { [acknowledgementAnnotation]: _mark, ...annotations } = silence.annotations ?? {}
  return { ...draft, comment: mark.note, annotations }
}
