// Reads the form for deleting samples.
import type { Parameters } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { timeText } from '../../text.ts'
import { readTime } from '../../time/read-time.ts'

/** The parameters of a deletion and what it deletes in words, or what is wrong. */
export function deletionOf(
  selector: string,
  from: string,
  until: string,
): Readonly<{ parameters: Parameters; what: string }> | string {
  const start = from.trim() === '' ? null : readTime(from)
  const end = until.trim() === '' ? null : readTime(until)
  for (const [text, ms] of [
    [from, start],
    [until, end],
  ] as const)
    if (text.trim() !== '' && ms === null) return `“${text}” is not a time such as ${timeText(nowMs())}.`
  if (start !== null && end !== null && start > end) return 'The end is before the beginning.'
  const parameters = {
    'match[]': selector.trim(),
    ...(start !== null && { start: String(start / 1000) }),
    ...(end !== null && { end: String(end / 1000) }),
  }
  const begins = start === null ? '' : ` from ${timeText(start)}`
  const ends = end === null ? '' : ` until ${timeText(end)}`
  return { parameters, what: `${begins + ends === '' ? 'all ' : ''}samples${begins}${ends}` }
}
