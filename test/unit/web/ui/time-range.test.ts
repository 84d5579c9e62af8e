// Time ranges: their names, how they are typed and moved, and how the query page has them in its address.
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { rangeText, readEnd } from '../../../../src/web/ui/time/range-text.ts'

// The module of addresses reads the document when it is loaded
vi.stubGlobal('document', { documentElement: { dataset: {} } })
const { queriedTimes, rangeValues, readRange } = await import('../../../../src/web/ui/pages/query/query-range.ts')
const { movedRange, resolveRange } = await import('../../../../src/web/ui/time/range.ts')
vi.unstubAllGlobals()

/** Noon in Berlin, on the day after its clocks were set forward. */
const now = Date.parse('2026-03-30T10:00:00Z')
beforeAll(() => {
  vi.stubGlobal('location', { search: '?timezone=Europe/Berlin' })
  vi.useFakeTimers({ now, toFake: ['Date'] })
})
afterAll(() => {
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

/** Absolute ends are in UTC, and without the year. */
const end = (text) => (text.startsWith('now') ? text : String(Date.parse(`2026-${text}Z`)))
const range = (from, to) => ({ from: end(from), to: end(to) })

it.each([
  ['now-1h', 'now', 'Last hour', '03-30T09:00', '03-30T10:00'],
  ['now-90m', 'now', 'Last 90 minutes', '03-30T08:30', '03-30T10:00'],
  ['now/d', 'now', 'Today', '03-29T22:00', '03-30T10:00'],
  ['now-1d/d', 'now-1d/d', 'Yesterday', '03-28T23:00', '03-29T21:59:59.999'],
  ['now/w', 'now', 'This week', '03-29T22:00', '03-30T10:00'],
  ['now-2h', 'now-1h', 'now-2h – now-1h', '03-30T08:00', '03-30T09:00'],
  ['03-30T07:00', 'now', '09:00 – now', '03-30T07:00', '03-30T10:00'],
  ['03-30T07:00:10', '03-30T07:02', '09:00:10 – 09:02:00', '03-30T07:00:10', '03-30T07:02'],
  ['03-02T07:00', '03-02T08:00', '2026-03-02 08:00 – 09:00', '03-02T07:00', '03-02T08:00'],
  ['03-02T07:00', '03-30T08:00', '2026-03-02 08:00 – 2026-03-30 10:00', '03-02T07:00', '03-30T08:00'],
])('%s to %s is called "%s"', (from, to, text, start, last) => {
  expect(rangeText(range(from, to), now)).toBe(text)
  expect(resolveRange(range(from, to), now)).toMatchObject({ startMs: Number(end(start)), endMs: Number(end(last)) })
})

it('shows an address with a time that no calendar has', () => {
  const huge = { from: '9'.repeat(20), to: 'now' }
  expect([rangeText(huge, now), resolveRange(huge, now).startMs]).toEqual([`${huge.from} – now`, now - 6 * 3_600_000])
})

it.each([
  [' now-6h ', 'start', 'now-6h'],
  ['9:30', 'start', '03-30T07:30'],
  ['2026-03-02 9:30', 'start', '03-02T08:30'],
  ['2026-03-02', 'start', '03-01T23:00'],
  ['2026-03-02', 'end', '03-02T22:59:59'],
  ['2026-03-02T09:30:00Z', 'start', '03-02T09:30'],
])('reads "%s" as the %s', (text, edge, expected) => expect(readEnd(text, edge)).toBe(end(expected)))

it.each(['', 'soon', 'now-6x', 'May 3', '2026-02-30', '25:00', '9'.repeat(20), 'now+999999999d'])(
  'refuses "%s"',
  (text) => expect(readEnd(text, 'start')).toBeNull(),
)

it.each([
  ['earlier', range('now-1h', 'now'), -0.5, -0.5, range('03-30T08:30', '03-30T09:30')],
  ['later', range('03-30T07:00', '03-30T08:00'), 0.5, 0.5, range('03-30T07:30', '03-30T08:30')],
  ['later, to a few seconds ago', range('03-30T08:29:55', '03-30T09:29:55'), 0.5, 0.5, range('now-1h', 'now')],
  ['out, at the present', range('now-1h', 'now'), -0.5, 0.5, range('now-2h', 'now')],
  ['out, to whole minutes', range('03-30T09:49:43', '03-30T09:59:50'), -0.5, 0.5, range('now-20m', 'now')],
])('moves a range %s', (_, before, startBy, endBy, after) =>
  expect(movedRange(before, startBy, endBy, now)).toEqual(after),
)

const read = (address) => readRange((name) => new URLSearchParams(address).get(name) ?? '')

it.each([
  ['', null],
  ['range_input=1h30m', range('now-90m', 'now')],
  ['range_input=3600s', range('now-1h', 'now')],
  ['range_input=1y', range('now-365d', 'now')],
  ['range_input=long&end_input=never', range('now-1h', 'now')],
  ['moment_input=2026-03-02 08:00:00', range('03-02T07:00', '03-02T08:00')],
  ['range_input=5m&end_input=2026-03-02T08:00:00Z', range('03-02T07:55', '03-02T08:00')],
])('reads the range of the query "%s"', (address, expected) => expect(read(address)).toEqual(expected))

it.each([
  [range('now-24h', 'now'), 'range_input=24h'],
  [range('03-02T06:30', '03-02T08:00'), 'range_input=1h30m&end_input=2026-03-02 08:00:00'],
  [range('now/d', 'now'), 'range_input=12h&from=now/d&to=now'],
  [range('now-1d/d', 'now-1d/d'), 'range_input=22h59m59s&end_input=2026-03-29 21:59:59&from=now-1d/d&to=now-1d/d'],
])('writes %j so that Prometheus can read it', (chosen, address) => {
  const values = Object.entries(rangeValues(chosen, now)).filter(([, value]) => value !== null)
  expect([values.map((pair) => pair.join('=')).join('&'), read(address)]).toEqual([address, chosen])
})

it('evaluates a table at the end of the range', () => {
  expect(queriedTimes(range('now/d', 'now'), false, now).endMs).toBeNull()
  expect(queriedTimes(range('now-2h', 'now-1h'), false, now).endMs).toBe(now - 3_600_000)
})

it.each([
  ['a short day', '03-29T22:30', '03-28T23:00', '03-29T21:59:59.999'],
  ['a long day', '10-25T22:30', '10-23T22:00', '10-24T21:59:59.999'],
])('finds yesterday near the midnight that ends %s', (_, at, start, last) => {
  const { startMs, endMs } = resolveRange(range('now-1d/d', 'now-1d/d'), Number(end(at)))
  expect([startMs, endMs]).toEqual([Number(end(start)), Number(end(last))])
  expect(resolveRange(range('now-1d', 'now'), Number(end(at))).startMs).toBe(Number(end(at)) - 86_400_000)
})
