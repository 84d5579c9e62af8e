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
  // An empty field leaves that end of the range open
  const hasStart = from.trim() !== ''
  const hasEnd = until.trim() !== ''
  const startMs = hasStart ? readTime(from) : null
  const endMs = hasEnd ? readTime(until) : null
  if (hasStart && startMs === null) return { problem: notATimeText(from) }
  if (hasEnd && endMs === null) return { problem: notATimeText(until) }
  if (startMs !== null && endMs !== null && startMs > endMs) return { problem: 'The end is before the beginning.' }

  const parameters = {
    'match[]': selector.trim(),
    ...(startMs !== null && { start: String(startMs / 1000) }),
    ...(endMs !== null && { end: String(endMs / 1000) }),
  }
  const fromText = startMs === null ? '' : ` from ${timeText(startMs)}`
  const untilText = endMs === null ? '' : ` until ${timeText(endMs)}`
  return { parameters, what: hasStart || hasEnd ? `samples${fromText}${untilText}` : 'all samples' }
}

const notATimeText = (text: string): string => `“${text}” is not a time such as ${timeText(nowMs())}.`
