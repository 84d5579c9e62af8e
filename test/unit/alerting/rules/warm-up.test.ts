// The length of the warm-up after a downtime.
import { expect, it } from 'vitest'
import { GroupWarmUp } from '../../../../src/alerting/rules/group-warm-up.ts'
import { warmUpAt } from '../../../../src/alerting/rules/warm-up.ts'

const ms = (seconds) => seconds * 1000

function until(time, { down = [[1_000, 2_000]], repeated = [], received = -Infinity, global = 15, jobs = [15] } = {}) {
  const uptime = {
    downtimes: () => [[-Infinity, 0], ...down].map(([start, end]) => ({ startMs: ms(start), endMs: ms(end) })),
    repeated: repeated.map((period) => period.map(ms)),
    receivedMs: ms(received),
  }
  const warmUp = warmUpAt(ms(time), uptime, () => ({ globalMs: ms(global), ofJobsMs: jobs.map(ms) }))
  return warmUp && warmUp.untilMs / 1000
}

it.each([
  ['one job', {}, 40],
  ['a faster and a slower job beside it', { jobs: [1, 15, 60, 3_600] }, 40],
  ['a global interval that no job uses', { global: 60, jobs: [5, 15, 300] }, 40],
  ['only slower jobs', { jobs: [60, 300] }, 130],
  ['a slow global interval', { global: 300, jobs: [300] }, 130],
  ['no jobs', { jobs: [] }, 40],
  ['remote write', { received: 401 }, 130],
  ['remote write that had ended long before', { received: 400 }, 40],
])('with %s', (_, options, seconds) => {
  expect([1_999 + seconds, 2_000 + seconds].map((time) => until(time, options))).toEqual([2_000 + seconds, null])
})

it('follows neither the first start, nor concerns a query of the time before the downtime', () => {
  expect([1, 1_000, 1_001].map((time) => until(time))).toEqual([null, null, 2_040])
})

it('does not end before scraping resumes', () => {
  expect(until(5_000, { down: [[1_000, Infinity]] })).toBe(Infinity)
})

it('follows the later of a downtime and a time that came again', () => {
  expect([1_990, 2_010].map((end) => until(2_020, { repeated: [[1_500, end]] }))).toEqual([2_040, 2_050])
})

const mayBeOutdated = (timeMs, intervalMs, environment) =>
  new GroupWarmUp({ intervalMs, queryOffsetMs: () => 0 }, environment).effectOn({}, timeMs).mayBeOutdated

it.each([
  { name: 'once the lookback has passed', lookbackMs: 5_000, intervalMs: 60_000, fromMs: 6_000 },
  { name: 'after two intervals', lookbackMs: 60_000, intervalMs: 3_000, fromMs: 8_000 },
  { name: "when the warm-up's margin begins", lookbackMs: 60_000, intervalMs: 60_000, fromMs: 20_000 },
])('results confirm alerts $name', ({ lookbackMs, intervalMs, fromMs }) => {
  const environment = {
    warmUpAt: () => ({ downtime: { startMs: 1_000, endMs: 2_000 }, untilMs: 30_000 }),
    lookbackMs,
    ownAlertmanager: {},
  }
  expect([fromMs - 1, fromMs].map((timeMs) => mayBeOutdated(timeMs, intervalMs, environment))).toEqual([true, false])
  for (const lacking of ['warmUpAt', 'ownAlertmanager'])
    expect(mayBeOutdated(fromMs - 1, intervalMs, { ...environment, [lacking]: undefined })).toBe(false)
})
