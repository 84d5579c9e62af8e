// The badge of a service: an SVG image with its name and state, for other pages to embed.
//
// An image runs no script, so it cannot notice that it is old. Instead it shows the time of its state.
import { serviceStateTexts, type ServiceState } from '../../../../protocols/http/availability/status-page.ts'
import { currentMs, type PublicService, type PublicStatus } from '../public-status.ts'
import { markup, type Markup } from './markup.ts'
import { printTime } from './wording.ts'

/** All are dark enough for white text. */
const colors: Readonly<Record<ServiceState, string>> = {
  up: '#13734a',
  partial: '#955300',
  down: '#b62424',
  maintenance: '#215ab8',
  unknown: '#59626f',
}
const nameColor = '#2b313a'
const timeColor = '#454d59'
const padding = 8

/** An estimate, to which `textLength` fits the text in whichever font the browser has. */
function widthOf(text: string): number {
  const widths = Array.from(text, (char) => {
    if (/[ .,:;'!|fijlrtI]/.test(char)) return 3.6
    if (char >= '\u2e80') return 11
    return /[A-Zmw]/.test(char) ? 8.2 : 6.3
  })
  return Math.ceil(widths.reduce((sum, width) => sum + width, 0))
}

export function badgeSvg({ name, state }: PublicService, { checkedMs, timezone }: PublicStatus): string {
  const segments = [
    { text: name, color: nameColor },
    { text: serviceStateTexts[state].toLowerCase(), color: colors[state] },
  ]
  // The time is rounded down, so that a bucket does not get every badge again each minute
  if (state !== 'unknown' && checkedMs !== null)
    segments.push({ text: printTime(checkedMs - (checkedMs % currentMs), timezone), color: timeColor })

  const shapes: Markup[] = []
  let width = 0
  for (const { text, color } of segments) {
    const textWidth = widthOf(text)
    shapes.push(markup`<rect x="${width}" width="${textWidth + 2 * padding}" height="22" fill="${color}"/>
      <text x="${width + padding}" y="15" textLength="${textWidth}" lengthAdjust="spacingAndGlyphs">${text}</text>`)
    width += textWidth + 2 * padding
  }
  return markup`<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="22" role="img">
    <title>${segments.map(({ text }) => text).join(', ')}</title>
    <clipPath id="corners"><rect width="${width}" height="22" rx="5"/></clipPath>
    <g clip-path="url(#corners)" fill="#fff" font-family="Helvetica, Arial, sans-serif" font-size="12">${shapes}</g>
    </svg>
  `.text
}
