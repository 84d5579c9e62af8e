// Reports of cron jobs that the server does not know yet, or whose configuration changes.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { hashCronToken } from '../../../src/ingest/checks/cron-token.ts'
import { cronJobsByName, parseCheck } from '../../../src/ingest/checks/definition.ts'
import { CronStore } from '../../../src/server/cron-store.ts'

const job = parseCheck('cron://backup', { every: '1d', tokenHash: hashCronToken('token') }).value

function setUp({ isInHive = false } = {}) {
  const clock = simulatedClock(1_000_000, promisesOnly())
  const server = { jobs: [], knowsJobs: true }
  const store = new CronStore({
    clock,
    disk: simulatedDisk(seededRng(1)),
    logger: silentLogger,
    dataDirectory: '/data',
    isInHive,
    ruleStore: () => ({
      isWorking: true,
      uptime: { downtimes: () => [] },
      whenCurrent() {},
    }),
    registry: { isMember: true, minoritySinceMs: null },
    jobsNamed: (name) => cronJobsByName(server.jobs).get(name) ?? [],
    knowsJobs: () => server.knowsJobs,
  })
  const outcomes: string[] = []
  const report = (token = 'token'): void =>
    void store.report('backup', token, 3).then(
      () => outcomes.push('stored'),
      ({ code }) => outcomes.push(code),
    )
  return { clock, server, store, outcomes, report }
}

it.each([
  { token: 'token', change: { jobs: [job] }, outcome: 'stored', exitCodes: [3] },
  { token: 'wrong', change: { jobs: [job] }, outcome: 'FORBIDDEN', exitCodes: [] },
  { token: 'token', change: { knowsJobs: false }, outcome: 'UNAVAILABLE', exitCodes: [] },
])('a report that comes before its job is $outcome before curl gives up', async ({ token, change, ...expected }) => {
  const { clock, server, store, outcomes, report } = setUp()
  report(token)
  await clock.advance(7_000)
  Object.assign(server, change)
  await clock.advance(2_000)
  expect(outcomes).toEqual([expected.outcome])
  expect(store.jobs.records.map(({ lastReport }) => lastReport.exitCode)).toEqual(expected.exitCodes)
})

it('lets only a few reports wait at a time, and never one of a known job', async () => {
  const { clock, server, outcomes, report } = setUp()
  server.jobs = [job]
  for (let i = 0; i < 33; i++) report('wrong')
  report()
  await clock.advance(1_000)
  expect(outcomes).toEqual(['UNAVAILABLE', 'stored'])

  await clock.advance(10_000)
  report('wrong')
  await clock.advance(1_000)
  expect(outcomes).toHaveLength(34)
})

it.each([
  { known: [], arrivesS: 25, last: ['stored'] },
  { known: [{ ...job, tokenHash: hashCronToken('old') }], arrivesS: 25, last: ['stored'] },
  { known: [], arrivesS: 600, last: ['UNAVAILABLE', 'FORBIDDEN'] },
])(
  'a node of a hive asks for retries until a new job or token must have arrived: %#',
  async ({ known, arrivesS, last }) => {
    const { clock, server, outcomes, report } = setUp({ isInHive: true })
    server.jobs = known
    clock.after(arrivesS * 1_000, () => (server.jobs = [job]))
    // The pauses of curl double
    for (let pauseMs = 1_000; (outcomes.at(-1) ?? 'UNAVAILABLE') === 'UNAVAILABLE'; pauseMs *= 2) {
      report()
      await clock.advance(8_000 + pauseMs)
    }
    expect(outcomes).toEqual(['UNAVAILABLE', 'UNAVAILABLE', ...last])
  },
)

it('keeps the failure of a renamed job, and takes reports to its old name', async () => {
  const { clock, server, store, report } = setUp()
  server.jobs = [job]
  report()
  await clock.advance(1_000)

  const renamed = parseCheck('cron://nightly', { every: '1d', tokenHash: job.tokenHash, formerNames: 'backup' }).value
  server.jobs = [renamed]
  expect(await store.judge(renamed)).toMatchObject({ cause: 'exit code 3' })
  await Promise.all([store.report('backup', 'token', 0), clock.advance(1_000)])
  expect(await store.judge(renamed)).toMatchObject({ state: 'up' })
})

it('finds a job late that is listed twice with different times', async () => {
  const { clock, server, store } = setUp()
  server.jobs = ['1m', '2m'].map((every) => parseCheck('cron://backup', { every, tokenHash: job.tokenHash }).value)
  let results
  for (let scrapes = 0; scrapes < 16; scrapes++) {
    results = await Promise.all(server.jobs.map((listed) => store.judge(listed)))
    await clock.advance(15_000)
  }
  expect(results).toMatchObject([{ state: 'down' }, { state: 'down' }])
})
