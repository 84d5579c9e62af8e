// Size limits of services, and the search for the most that fits into one.
import { utf8Length } from '../../../core/base/bytes.ts'

export type SizeLimit = Readonly<{
  max: number
  /** The size of a text as the service counts it. */
  sizeOf: (text: string) => number
  /** Adds the note about omitted alerts to a text. By default it becomes the last paragraph. */
  addNote?: (text: string, note: string) => string
}>

export const characters = (max: number): SizeLimit => ({ max, sizeOf: (text) => Array.from(text).length })
export const bytes = (max: number): SizeLimit => ({ max, sizeOf: utf8Length })
/** For services in Java or JavaScript, which count an emoji as two characters. */
export const codeUnits = (max: number): SizeLimit => ({ max, sizeOf: (text) => text.length })

/** The longest title, in characters, where titles share a limit with the text. */
export const titleMax = 1024

/** The note about omitted alerts. It has no punctuation, which would need escaping in Telegram's MarkdownV2. */
export const moreAlerts = (count: number): string => `and ${count} more ${count === 1 ? 'alert' : 'alerts'}`

export const addParagraph = (text: string, note: string): string => `${text.trimEnd()}\n\n${note}`

/**
 * The largest count from 1 to `max` that fits; 0 if none does.
 * Starts with small counts, so that the cost depends on the result and not on `max`.
 */
export function mostThatFit(max: number, fits: (count: number) => boolean): number {
  let fitting = 0
  let tooMany = max + 1
  while (fitting + 1 < tooMany) {
    // The count doubles until one does not fit. Then the search bisects.
    const doubled = fitting * 2 + 1
    const middle = (fitting + tooMany) >>> 1
    const count = Math.min(doubled, middle)
    if (fits(count)) fitting = count
    else tooMany = count
  }
  return fitting
}

const htmlTag = /<[^<>]*>/g
/** What a cut leaves of a character reference such as `&amp;`. */
const unfinishedReference = /&#?\w*$/

/**
 * Cuts the end of a text, so that it fits together with the note.
 * @param note '' for none
 * @param format HTML loses all its tags, because a cut would leave some open
 */
export function cutToFit(
  text: string,
  limit: SizeLimit,
  { note = '', format = 'text' }: Readonly<{ note?: string; format?: 'text' | 'html' }> = {},
): string {
  const isHtml = format === 'html'
  const codePoints = Array.from(isHtml ? text.replace(htmlTag, '') : text)
  const cutAfter = (count: number): string => {
    let start = codePoints.slice(0, count).join('')
    if (count < codePoints.length) {
      if (isHtml) start = start.replace(unfinishedReference, '')
      start += '…'
    }
    return note === '' ? start : addParagraph(start, note)
  }

  const keptCount = mostThatFit(codePoints.length, (count) => limit.sizeOf(cutAfter(count)) <= limit.max)
  return cutAfter(keptCount)
}

/** Truncates a text to `charactersMax`, with an ellipsis as the last character. */
export function truncate(text: string, charactersMax: number): string {
  if (text.length <= charactersMax) return text
  const codePoints = Array.from(text)
  if (codePoints.length <= charactersMax) return text

  const hasRoomForEllipsis = charactersMax > 3
  if (!hasRoomForEllipsis) return codePoints.slice(0, charactersMax).join('')
  return `${codePoints.slice(0, charactersMax - 1).join('')}…`
}
