import { parseXml } from '@rgrove/parse-xml'
import { expect, it } from 'vitest'
import { pageFiles } from '../../../../src/analysis/status-page/files/page-files.ts'
import { headline } from '../../../../src/analysis/status-page/files/wording.ts'
import { readNoteText } from '../../../../src/analysis/status-page/input.ts'
import { withoutStates } from '../../../../src/analysis/status-page/public-status.ts'
import { brokenStatus, healthyStatus, publicService } from '../../../support/availability/status-page.ts'

const nowMs = Date.UTC(2027, 0, 9, 16, 22)
const textsOf = (status) => Object.fromEntries(pageFiles(status).map(({ name, text }) => [name, text]))

it('names and notes stay text in every format', () => {
  const text = readNoteText(`Q&A <b id="x">'s </title></script>]]> \0\x1b\uffff\ud800 ü`)
  const broken = brokenStatus(nowMs)
  const files = textsOf({
    ...broken,
    title: text,
    services: [{ ...broken.services[0], name: text }],
    notes: [{ ...broken.notes[0], updates: [{ id: 'a', atMs: nowMs, text }] }],
    maintenance: [{ ...broken.maintenance[0], text }],
  })
  expect(files['index.html']).not.toContain('<b id')
  expect(files['index.html'].match(/<\/(script|title)>/g)).toHaveLength(2)
  expect(JSON.parse(files['status.json'])).toMatchObject({ title: text, notes: [{ updates: [{ text }] }] })
  for (const name of ['feed.atom', 'shop.svg']) expect(parseXml(files[name]).root!.text).toContain(text)
})

it('one failed check is neither 100 % nor plain green, and unknown time is beside the figure', () => {
  const service = publicService('Shop', 'up', nowMs, { 1: { downMs: 15_000 }, 2: { unknownMs: 7_200_000 } }, 10)
  const html = textsOf({ ...healthyStatus(nowMs), services: [service] })['index.html']
  expect(html).toContain('<b>99.998 % available</b> since 31 Dec 2026, not counting 2 h without data')
  expect(html).toContain('<i class="partial" title="8 Jan 2027: 99.982 % available, down for 15 s">')
  expect(html.match(/<i class="unknown" title/g)).toHaveLength(80)
})

it.each([
  [['up', 'up'], 'All services are operational'],
  [['up', 'unknown'], 'Some services have no current status'],
  [['maintenance', 'up'], 'Maintenance is in progress'],
  [['unknown', 'down'], 'Outage affecting S1'],
  [['partial', 'down', 'up'], 'Outage affecting 2 services'],
  [['partial', 'up'], 'Partial outage affecting S0'],
  [[], 'No current status'],
])('the headline for %j', (states, expected) => {
  const services = states.map((state, index) => ({ id: `s${index}`, name: `S${index}`, state, history: null }))
  expect(headline({ ...healthyStatus(nowMs), services })).toBe(expected)
})

it('a badge has the time of its state, and no file of a stopped server says operational', () => {
  expect(textsOf(healthyStatus(nowMs))['shop.svg']).toContain('Shop, was operational on 9 Jan 2027, 17:20 CET')
  expect(Object.values(textsOf(withoutStates(healthyStatus(nowMs)))).join()).not.toMatch(/operational|"state":"up"/i)
})
