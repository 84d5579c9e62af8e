import { expect, it } from 'vitest'
import { checkMetrics } from '../../../../protocols/http/checks.ts'
import { cronDeadline } from '../../../../src/ingest/checks/cron-deadline.ts'
import { CronJobs } from '../../../../src/ingest/checks/cron-jobs.ts'
import { parseCheck } from '../../../../src/ingest/checks/definition.ts'

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const nightly = (token = 'a') =>
  parseCheck('cron://backup', { every: '1d', grace: '2h', tokenHash: token.repeat(64) }).value
const job = nightly()

// prettier-ignore
it.each([
  ['no downtime', [], 26, false],
  ['a long downtime before it is expected', [[5, 21]], 26, false],
  ['a restart when it is due, which its retries outlast', [[24, 24.01]], 26, false],
  ['a restart at the deadline', [[25.99, 26.01]], 26.03 + 10 / 3_600, false],
  ['a downtime when it is due', [[23.5, 24.5]], 26, true],
  ['a week of downtime', [[5, 170]], 170.1, true],
  ['a second downtime during the extension', [[5, 170], [170.05, 171]], 171.1, true],
  ['a downtime after it was late', [[27, 170]], 26, false],
])('has the deadline of a nightly job that has reported at hour 0, after %s', (_, hours, hour, mayBeLost) => {
  const downtimes = hours.map(([start, end]) => ({ startMs: start * hourMs, endMs: end * hourMs }))
  const deadline = cronDeadline(job, { atMs: 0, isReport: true }, downtimes)
  expect(deadline).toEqual({ deadlineMs: expect.closeTo(hour * hourMs), mayBeLost })
})

it('gives a frequent job no more than its period', () => {
  const everyMinute = { timing: { kind: 'interval', everyMs: minuteMs, timezone: '' }, graceMs: minuteMs }
  const { deadlineMs } = cronDeadline(everyMinute, { atMs: 0, isReport: true }, [{ startMs: 0, endMs: hourMs }])
  expect(deadlineMs).toBe(62 * minuteMs)
})

it('expects a first report at any time', () => {
  const downtimes = [{ startMs: 5 * hourMs, endMs: 6 * hourMs }]
  expect(cronDeadline(job, { atMs: 0, isReport: false }, downtimes).mayBeLost).toBe(true)
})

function nodeOf() {
  const world = { nowMs: 0 }
  const state = { downtimes: [], partitionedSinceMs: null, published: [] }
  const jobs = new CronJobs({
    nowMs: () => world.nowMs,
    publish: (record) => state.published.push(record),
    downtimes: () => state.downtimes,
    partitionedSinceMs: () => state.partitionedSinceMs,
  })
  const at = (hour: number) => {
    world.nowMs = hour * hourMs
    return jobs
  }
  return Object.assign(state, { jobs, at })
}

it('goes from never reported through success, lateness and failure', () => {
  const { at } = nodeOf()
  expect(at(100).judge(job).state).toBe('up')
  expect(at(126).judge(job).state).toBe('up')
  expect(at(126.1).judge(job).cause).toBe('never reported')

  at(130).report(job, 0)
  expect(at(156).judge(job).state).toBe('up')
  expect(at(156.1).judge(job).cause).toBe('late')

  at(160).report(job, 2)
  expect(at(160).judge(job).cause).toBe('exit code 2')
  expect(at(999).judge(job).metrics).toContainEqual([checkMetrics.lastSuccess, 130 * 3_600])
  expect(at(999).judge(nightly('b')).state, 'the job was added again').toBe('up')
})

it('shows by how much a downtime has postponed the deadline, and then says that the report may be lost', () => {
  const node = nodeOf()
  node.at(0).report(job, 0)
  node.downtimes = [{ startMs: 23 * hourMs, endMs: 30 * hourMs }]
  expect(node.at(30.05).judge(job)).toMatchObject({
    state: 'up',
    metrics: expect.arrayContaining([[checkMetrics.postponed, 4 * 3_600 + 360]]),
  })
  expect(node.at(30.2).judge(job).cause).toBe('late, or reported while the server was down')
})

it('follows the order of reports when the clock is set back, and counts from the corrected time', () => {
  const { at } = nodeOf()
  at(9_000).report(job, 0)
  expect(at(10).judge(job).state).toBe('up')
  expect(at(37).judge(job).cause).toBe('late')

  at(38).report(job, 1)
  expect(at(38).judge(job).cause).toBe('exit code 1')
})

it('stays late when the clock reaches the time of a report from before it was set back', () => {
  const { at } = nodeOf()
  at(100).report(job, 0)
  at(10).judge(job)
  expect([37, 101].map((hour) => at(hour).judge(job).cause)).toEqual(['late', 'late'])
})

it('counts from each report of a node whose clock is ahead', () => {
  const [ahead, checking] = [nodeOf(), nodeOf()]
  for (const hour of [0, 24, 48]) {
    ahead.at(hour + 0.001).report(job, 0)
    checking.jobs.merge(ahead.published.at(-1))
    expect(checking.at(hour).judge(job).state).toBe('up')
  }
})

it('gives all nodes the same records, in whichever order they arrive', () => {
  const [a, b] = [nodeOf(), nodeOf()]
  a.at(1).judge(job)
  b.at(2).report(job, 0)
  a.at(3).report(job, 4)
  b.at(3).report(job, 5)

  for (const record of b.published) a.jobs.merge(record)
  for (const record of a.published.toReversed()) b.jobs.merge(record)
  expect(a.jobs.records).toEqual(b.jobs.records)
  expect(a.jobs.records).toMatchObject([{ sinceMs: hourMs, lastSuccess: { atMs: 2 * hourMs } }])
  expect(b.published.map((record) => a.jobs.merge(record))).not.toContain(true)
})

it('lets a partitioned node wait for six minutes, but not for the end of the partition', () => {
  const node = nodeOf()
  node.at(0).report(job, 0)
  node.partitionedSinceMs = 25.95 * hourMs

  expect(node.at(26.04).judge(job).state).toBe('up')
  expect(node.at(26.06).judge(job).state).toBe('down')
})

it.each([
  { sinceHour: 23, hour: 25.99, state: 'up' },
  { sinceHour: 23, hour: 26.01, state: 'down' },
  { sinceHour: 26.01, hour: 26.02, state: 'down' },
])('keeps a deadline outside the first minutes of a partition: %j', ({ sinceHour, hour, state }) => {
  const node = nodeOf()
  node.at(0).report(job, 0)
  node.partitionedSinceMs = sinceHour * hourMs
  expect(node.at(hour).judge(job).state).toBe(state)
})

const scheduled = (schedule: string, timezone = 'UTC') =>
  parseCheck('cron://backup', { schedule, timezone, grace: '1h', tokenHash: job.tokenHash }).value
const everyHour = parseCheck('cron://backup', { every: '1h', grace: '1h', tokenHash: job.tokenHash }).value

// prettier-ignore
it.each([
  ['an interval', job, [26, 27, 50, 51, 2_427], [undefined, 26, 26, 50, 2_426]],
  // Hour 0 is a Thursday
  ['working days', scheduled('0 4 * * 1-5'), [5, 6, 30, 100, 102, 8_742], [undefined, 5, 29, 29, 101, 8_741]],
  ['each minute', scheduled('* * * * *'), [1, 9_000.001], [undefined, 9_000]],
])('names the newest deadline that a silent job has missed, for %s', (_, check, hours, missedHours) => {
  const { at } = nodeOf()
  at(0).report(check, 0)
  const missed = hours.map((hour) => new Map(at(hour).judge(check).metrics).get(checkMetrics.missed))
  expect(missed).toEqual(missedHours.map((hour) => hour && hour * 3_600))
})

it.each([
  ['an interval', job, [26, 27, 49, 51], [undefined, 46, 46, 70]],
  ['working days', scheduled('0 4 * * 1-5'), [5, 6, 30], [undefined, 28 - 2 / 60, 100 - 2 / 60]],
])('says from when a report of a late job belongs to its next run, for %s', (_, check, hours, nextHours) => {
  const { at } = nodeOf()
  at(0).report(check, 0)
  const next = hours.map((hour) => new Map(at(hour).judge(check).metrics).get(checkMetrics.nextRun))
  expect(next).toEqual(nextHours.map((hour) => hour && Math.round(hour * 3_600)))
})

function deadlineHour(jobs: CronJobs, check): number {
  jobs.noteTiming(check)
  return new Map(jobs.judge(check).metrics).get(checkMetrics.deadline) / 3_600
}

// prettier-ignore
it.each([
  ['a shorter interval', job, everyHour, 20, 22],
  ['a schedule whose run has passed', job, scheduled('0 10 * * *'), 20, 35],
  ['another time zone', scheduled('0 4 * * *'), scheduled('0 4 * * *', 'America/New_York'), 20, 34],
  ['another grace', job, { ...job, graceMs: hourMs }, 20, 29],
  ['a time zone for its interval', job, { ...job, timing: { ...job.timing, timezone: 'UTC' } }, 20, 30],
  ['a schedule, while it is late', job, scheduled('0 10 * * *'), 31, 11],
])('has the deadline of a job that has reported at hour 4, and gets %s', (_, before, after, changeHour, hour) => {
  const [node, other] = [nodeOf(), nodeOf()]
  node.at(0).noteTiming(before)
  node.at(4).report(before, 0)
  expect(deadlineHour(node.at(changeHour), after)).toBe(hour)

  for (const record of node.published.toReversed()) other.jobs.merge(record)
  expect(deadlineHour(other.at(changeHour + 0.5), after), 'on another node, or after a restart').toBe(hour)
})

it('keeps its failure through a change of its times, and counts from the next report', () => {
  const { at } = nodeOf()
  at(0).noteTiming(job)
  at(4).report(job, 3)
  at(20).noteTiming(everyHour)
  expect(at(20).judge(everyHour).cause).toBe('exit code 3')

  at(21).report(everyHour, 0)
  expect(deadlineHour(at(21), everyHour)).toBe(23)
})
