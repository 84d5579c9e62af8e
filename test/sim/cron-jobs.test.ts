// What reaches the pager about a cron job, with the shipped rule and the times of `promhive init`.
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { checkRules } from '../../src/config/built-in-rules/checks.ts'
import { ruleFileText } from '../../src/config/built-in-rules/rule-file.ts'
import { checksJob, cronGroup } from '../support/checks/check-files.ts'
import { isLong } from '../support/long-tests.ts'
import { setCut } from '../support/paging/partitions.ts'
import { Site } from '../support/paging/site.ts'

const settings = { downAfterMs: 300_000, diskPercent: 90, scrapeIntervalMs: 15_000, jobs: new Set(['checks']) }
const { groups } = parse(ruleFileText(checkRules(settings).filter(({ name }) => name === 'CronJobFailed')))

/** Seconds by which a report is shifted against the scrapes and the Alertmanager's flushes. */
const shiftsS = (usual: number[]) => (isLong ? Array.from({ length: 8 }, (_, i) => 6 * i) : usual)

async function start({ every = '1m', grace = '1m', names = ['a'], groupIntervalMs = 45_000, seed = 1 }) {
  const site = new Site({
    isHive: names.length > 1,
    names,
    seed,
    groupIntervalMs,
    hosts: {},
    scrapeConfigs: [checksJob([cronGroup('backup', every, grace)])],
    rules: { '/rules.yml': groups },
  })
  onTestFinished(() => site.world.end())
  site.start()
  await site.pagesWithin(names.length > 1 ? 60 : 30)

  const report = (exitCode: number, node = 'a') =>
    site.world.run(site.world.server(node).roles.cron.report('backup', 'token-of-backup', exitCode))
  /** The statuses of the notifications in the next seconds, in order. */
  const pagesWithin = async (seconds: number) => {
    const { length } = await site.pagesWithin(seconds)
    return site.pages.slice(site.pages.length - length).map(({ status }) => status)
  }
  const partition = (isCut: boolean) => {
    setCut(site, names.slice(1), isCut)
    site.world.nats.setCutOff('a', isCut)
  }
  return { report, pagesWithin, partition }
}

it.each(
  shiftsS([8]).flatMap((shiftS) => [
    ...(isLong ? [{ shiftS, grace: '1m' }] : []),
    { shiftS, grace: '0s' },
    { shiftS, grace: '20s' },
    { shiftS, grace: '1m', groupIntervalMs: 300_000 },
  ]),
)('pages once more for a job that fails, succeeds and then stops: %j', async ({ shiftS, ...options }) => {
  const { report, pagesWithin } = await start(options)
  await report(3)
  expect(await pagesWithin(45 + shiftS)).toEqual(['firing'])

  await report(0)
  expect(await pagesWithin(59)).toEqual([])
  expect([['firing'], ['resolved', 'firing']]).toContainEqual(await pagesWithin(300))
  expect(await pagesWithin(600)).toEqual([])
})

it('pages once for a job that fails every other minute, with changing exit codes', async () => {
  const { report, pagesWithin } = await start({})
  const pages = []
  for (const exitCode of [1, 0, 2, 0, 3, 4, 0, 5]) {
    await report(exitCode)
    pages.push(...(await pagesWithin(60)))
  }
  expect(pages).toEqual(['firing'])
})

it.each(
  shiftsS([20]).flatMap((shiftS) => [
    { shiftS, node: 'a', names: ['a', 'b'] },
    ...(isLong
      ? [
          { shiftS, node: 'b', names: ['a', 'b'] },
          { shiftS, node: 'b', names: ['a', 'b', 'c'] },
        ]
      : []),
  ]),
)('does not page again for a job that was repaired during a partition: %j', async ({ shiftS, node, names }) => {
  const { report, pagesWithin, partition } = await start({ every: '1d', names, seed: shiftS + 1 })
  await report(1)
  expect(await pagesWithin(60)).toEqual(['firing'])

  partition(true)
  await pagesWithin(60)
  await report(0, node)
  expect(await pagesWithin(180 + shiftS)).toEqual(['resolved'])
  partition(false)
  expect(await pagesWithin(240)).toEqual([])
})

it.each(shiftsS([20]).map((shiftS) => ({ shiftS, afterS: 2 * shiftS })))(
  'pages for a repaired job that fails again after the partition: %j',
  async ({ shiftS, afterS }) => {
    const { report, pagesWithin, partition } = await start({ every: '1d', names: ['a', 'b'], seed: shiftS + 1 })
    await report(1)
    await pagesWithin(60)
    partition(true)
    await pagesWithin(60)
    await report(0)
    expect(await pagesWithin(180 + shiftS)).toEqual(['resolved'])

    partition(false)
    expect(await pagesWithin(afterS)).toEqual([])
    await report(2)
    expect(await pagesWithin(180 - afterS)).toEqual(['firing'])
  },
)
