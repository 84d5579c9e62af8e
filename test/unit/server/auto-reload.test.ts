// Detection of changed configuration files, with the real loader and real files.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { promqlFeatures } from '../../../src/promql/features.ts'
import { ConfigurationInUse } from '../../../src/server/prometheus/configuration-in-use.ts'
import {
  loadConfiguration,
  loadConfigurationSteps,
  sharedChecksumOf,
} from '../../../src/server/prometheus/configuration.ts'
import { manyJobs } from '../../support/bench/many-jobs.ts'
import { slicingClock } from '../../support/virtual-clock.ts'

const rules = (name) => `groups: [{ name: ${name}, rules: [] }]`

async function start(duringStart = (_write) => {}) {
  const directory = mkdtempSync(`${tmpdir()}/auto-reload-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const write = (name, text) => writeFileSync(`${directory}/${name}`, text)
  write('p.yml', "rule_files: ['*.rules']")
  write('a.rules', rules('a'))
  write('limits.yml', 'max_series: 5')
  const settings = {
    configFile: `${directory}/p.yml`,
    limitsFile: `${directory}/limits.yml`,
    features: new Set(),
    promql: promqlFeatures(new Set()),
  }
  const applied = []
  const clock = slicingClock()
  const duringApply = [duringStart]
  const inUse = new ConfigurationInUse({
    loaded: loadConfiguration(settings),
    read: (before) => loadConfigurationSteps(settings, before),
    async apply({ files }) {
      duringApply.shift()?.(write)
      applied.push(files.groups.map(({ name }) => name).join())
    },
    applyJobsAndRules: async ({ groups }) => void applied.push(`follow ${groups.map(({ name }) => name).join()}`),
    clock,
    metrics: new MetricsRegistry(),
    notifications: { add() {}, remove() {} },
    logger: silentLogger,
  })
  await inUse.apply()
  inUse.begin()
  const shared = () => sharedChecksumOf(inUse.effective, settings)
  return { inUse, clock, directory, write, applied, duringApply, shared, poll: inUse.reloaderOfChanges(() => {}) }
}

it('reloads once for each added, removed or edited file', async () => {
  const { inUse, directory, write, applied, poll } = await start()
  for (const edit of [
    () => write('0.rules', rules('b')),
    () => rmSync(`${directory}/a.rules`),
    () => write('limits.yml', 'max_series: 6'),
  ]) {
    await poll()
    edit()
    await poll()
  }
  expect(applied).toEqual(['a', 'b,a', 'b', 'b'])
  expect(inUse.effective.seriesLimits.seriesMax).toBe(6)
})

it('recovers from a typo in a newly listed file', async () => {
  const { inUse, write, applied, poll } = await start()
  write('p.yml', 'rule_files: [new.yml]')
  write('new.yml', 'gruops: []')
  await poll()
  expect(inUse.isReloaded).toBe(false)
  write('new.yml', rules('b'))
  await poll()
  await poll()
  expect(applied).toEqual(['a', 'b'])
})

it('clears the failure when the edit is undone', async () => {
  const { inUse, write, poll } = await start()
  write('a.rules', 'gruops: []')
  await poll()
  write('a.rules', rules('a'))
  await poll()
  expect(inUse.isReloaded).toBe(true)
})

it('applies an edit made during a reload', async () => {
  const { write, applied, duringApply, poll } = await start()
  write('a.rules', rules('b'))
  duringApply.push(() => write('a.rules', rules('c')))
  await poll()
  await poll()
  expect(applied).toEqual(['a', 'b', 'c'])
})

it('applies an edit made during the start', async () => {
  const { applied, poll } = await start((write) => write('a.rules', rules('b')))
  await poll()
  expect(applied).toEqual(['a', 'b'])
})

it('announces the loaded files to the hive, with the checksum that release 0.2.0 has for them', async () => {
  const { write, shared, poll } = await start()
  const released = '4f562390'
  expect(shared()).toBe(released)
  write('a.rules', rules('b'))
  expect(shared()).toBe(released)
  await poll()
  expect(shared()).not.toBe(released)
})

it('warns when the limits file becomes empty', async () => {
  const { inUse, write, poll } = await start()
  expect(inUse.effective.warnings).toEqual([])
  write('limits.yml', '')
  await poll()
  expect(inUse.effective.warnings).toEqual([expect.stringContaining('limits.yml is empty')])
})

const longConfig = `rule_files: ['*.rules']\n${manyJobs(20)}`

it('applies what comes during a reload after it: a save, another reload, and a poll', async () => {
  const { inUse, clock, write, applied, poll } = await start()
  write('p.yml', longConfig)
  write('a.rules', rules('b'))
  const first = inUse.reload()
  await clock.sleep()
  expect([applied, inUse.effective.config.scrapeJobs]).toEqual([['a'], []])
  await Promise.all([first, inUse.refresh(), inUse.reload(), poll()])
  expect(applied).toEqual(['a', 'b', 'follow b', 'b'])
})

it('abandons a reload at a shutdown, and reports no failure', async () => {
  const { inUse, clock, write, applied, poll } = await start()
  write('p.yml', longConfig)
  const ends = Promise.allSettled([inUse.reload(), inUse.refresh(), poll()])
  await clock.sleep()
  const { pauses } = clock
  inUse.end()
  expect(await ends).toMatchObject([
    { reason: { code: 'UNAVAILABLE' } },
    { status: 'fulfilled' },
    { status: 'fulfilled' },
  ])
  expect([applied, inUse.isReloaded, clock.pauses]).toEqual([['a'], true, pauses])
})
