// The badge of a service: an SVG image with its name and state, for other pages to embed.
//
// In an `img` it runs no script and has no clock, so it cannot notice that it is old. So it is gray there, and gives
// its state in the past tense with the time. Only its script, in an `object` or its own tab, shows a present state.
import { serviceStateTexts, type ServiceState } from '../../../../protocols/http/availability/status-page.ts'
import { currentMs, type PublicService, type PublicStatus } from '../public-status.ts'
import { markup, Markup } from './markup.ts'
import { badgeScript } from './page-script.ts'
import { printTime } from './wording.ts'

/** All are dark enough for white text. */
const colors: Readonly<Record<ServiceState, string>> = {
  up: '#13734a',
  partial: '#955300',
  down: '#b62424',
  maintenance: '#215ab8',
  unknown: '#59626f',
}
const pastTexts: Readonly<Record<Exclude<ServiceState, 'unknown'>, string>> = {
  up: 'was operational',
  partial: 'had a partial outage',
  down: 'had an outage',
  maintenance: 'was in maintenance',
}
const nameColor = '#2b313a'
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

type Segment = Readonly<{ text: string; color: string }>

const stateSegment = (state: ServiceState): Segment => ({
  text: serviceStateTexts[state].toLowerCase(),
  color: colors[state],
})

const expiryScript = new Markup(badgeScript)

function drawing(segments: readonly Segment[]): Readonly<{ shapes: Markup[]; width: number; title: string }> {
  const shapes: Markup[] = []
  let width = 0
  for (const { text, color } of segments) {
    const textWidth = widthOf(text)
    shapes.push(markup`<rect x="${width}" width="${textWidth + 2 * padding}" height="22" fill="${color}"/>
      <text x="${width + padding}" y="15" textLength="${textWidth}" lengthAdjust="spacingAndGlyphs">${text}</text>`)
    width += textWidth + 2 * padding
  }
  return { shapes, width, title: segments.map(({ text }) => text).join(', ') }
}

export function badgeSvg({ name, state }: PublicService, status: PublicStatus): string {
  const { publishedMs, checkedMs, expiresMs, timezone } = status
  const nameSegment = { text: name, color: nameColor }
  // The times are rounded, so that a bucket does not get every badge again each minute
  const roundDown = (ms: number): number => ms - (ms % currentMs)
  const hasState = state !== 'unknown'
  const time = printTime(roundDown(checkedMs ?? publishedMs), timezone)

  const current = drawing([nameSegment, stateSegment(state)])
  const expired = drawing([nameSegment, stateSegment('unknown')])
  const initial = hasState
    ? drawing([nameSegment, { text: `${pastTexts[state]} on ${time}`, color: colors.unknown }])
    : expired
  const width = Math.max(initial.width, current.width, expired.width)
  const expiry = hasState && markup` data-expires="${roundDown(expiresMs) + currentMs}"`
  const hidden = (id: string, { title, shapes }: typeof current): Markup =>
    markup`<g id="${id}" display="none" data-title="${title}">${shapes}</g>`
  return markup`<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="22" role="img"${expiry}>
    <title>${initial.title}</title>
    <clipPath id="corners"><rect width="${width}" height="22" rx="5"/></clipPath>
    <g clip-path="url(#corners)" fill="#fff" font-family="Helvetica, Arial, sans-serif" font-size="12">
    <g id="initial">${initial.shapes}</g>
    ${hasState && [hidden('current', current), hidden('expired', expired)]}
    </g>
    ${hasState && markup`<script>${expiryScript}</script>`}
    </svg>
  `.text
}
