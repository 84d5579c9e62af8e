// Reads the form for deleting samples.
import type { Parameters } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { timeText } from '../../text.ts'
import { readTime } from '../../time/read-time.ts'

/** The request parameters of a deletion and a description of what it deletes, or the reason why the form is invalid. */
export function deletionOf(
  selector: string,
  from: string,
  until: string,
): Readonly<{ parameters: Parameters; what: string } | { problem: string }> {
  const start = from.trim() === '' ? null : readTime(from)
  const end = until.trim() === '' ? null : readTime(until)
  for (const [text, ms] of [
    [from, start],
    [until, end],
  ] as const)
    if (text.trim() !== '' && ms === null) return { problem: `“${text}” is not a time such as ${timeText(nowMs())}.` }
  if (start !== null && end !== null && start > end) return { problem: 'The end is before the beginning.' }
  const parameters = {
    'match[]': selector.trim(),
    ...(start !== null && { start: String(start / 1000) }),
    ...(end !== null && { end: String(end / 1000) }),
  }
  const begins = start === null ? '' : ` from ${timeText(start)}`
  const ends = end === null ? '' : ` until ${timeText(end)}`
  return { parameters, what: `${begins + ends === '' ? 'all ' : ''}samples${begins}${ends}` }
}
