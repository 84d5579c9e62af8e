import { expect, it } from 'vitest'
import { targetsOverview } from '../../../../src/web/api/prometheus/targets/target-overview.ts'
import { probeProblems } from '../../../../src/web/api/prometheus/targets/probe-health.ts'
import { countTargets, metadataOfJobs, selectTargets } from '../../../../src/web/api/prometheus/target-selection.ts'

const target = (scrapePool, i, health, lastError = '') => ({
  scrapePool,
  scrapeUrl: `http://10.0.0.${i % 250}:${i}/metrics`,
  labels: ['instance', `host-${i}`, 'job', scrapePool],
  discoveredLabels: [],
  health,
  lastError,
  lastScrapeMs: 0,
  lastScrapeDurationMs: 5,
  scrapeInterval: '15s',
  scrapeTimeout: '10s',
})
const refused = (i) => `Get "http://10.0.0.${i}:${i}/metrics": dial tcp 10.0.0.${i}:${i}: connect: connection refused`
const all = { pool: '', health: [], search: '' }
const overviewOf = (targets, selection) =>
  targetsOverview(
    { active: async (one) => selectTargets(targets, one), counts: async (one) => countTargets(targets, one) },
    selection,
  )

it('groups failures by reason, and begins with the pool that has the most', async () => {
  const targets = [
    target('a', 1, 'up'),
    target('b', 2, 'up'),
    target('b', 3, 'down', refused(3)),
    target('b', 4, 'down', refused(4)),
  ]
  const { counts, reasons, pools } = await overviewOf(targets, all)
  expect(counts).toEqual({ up: 2, down: 2, unknown: 0 })
  expect(reasons).toEqual([{ reason: 'dial tcp …: connect: connection refused', count: 2 }])
  expect(pools.map(({ name, up, down }) => [name, up, down])).toEqual([
    ['b', 1, 2],
    ['a', 1, 0],
  ])
  expect(pools[0].targets.map(({ labels }) => labels.instance)).toEqual(['host-3', 'host-4', 'host-2'])
})

it('filters by pool, health and words; counts stay those of all states', async () => {
  const targets = [target('a', 1, 'up'), target('a', 12, 'down', 'Timeout'), target('b', 13, 'up')]
  const found = await overviewOf(targets, { pool: 'a', health: ['down'], search: 'HOST-1 time' })
  expect(found.counts).toEqual({ up: 0, down: 1, unknown: 0 })
  expect((await overviewOf(targets, { ...all, health: ['down'] })).counts).toEqual({ up: 2, down: 1, unknown: 0 })
  expect(found.pools.map(({ targets: shown }) => shown.length)).toEqual([1])
})

it('counts, filters and lists targets by the results of their probes', async () => {
  const targets = [
    target('checks', 1, 'up'),
    target('checks', 2, 'up', 'status 503'),
    target('checks', 3, 'up', 'ping is not installed'),
    target('blackbox', 2, 'up'),
    target('blackbox', 4, 'up'),
    target('blackbox', 5, 'down', 'timeout'),
  ]
  const samples = { probe_success: [1, 0, NaN, 1, 0, 0], promhive_check_error: [0, 0, 1] }
  const latest = async ({ matchers: [[{ value: name }]] }) => ({
    labels: targets.map(({ labels }) => ['__name__', name, ...labels]),
    values: samples[name],
  })
  const probes = await probeProblems({ series: { latest }, queries: { lookbackMs: 1 } }, 0, null)
  const rowsWith = async (health) =>
    (await overviewOf(targets, { ...all, health: [health], probes })).pools.flatMap((pool) =>
      pool.targets.map(({ labels, probe = 'scrape' }) => `${labels.job} ${labels.instance} ${probe}`),
    )

  const { counts, reasons } = await overviewOf(targets, { ...all, probes })
  expect(counts).toEqual({ up: 2, down: 3, unknown: 1 })
  expect(reasons.map(({ reason }) => reason)).toEqual(['timeout'])
  expect(await rowsWith('up')).toEqual(['blackbox host-2 scrape', 'checks host-1 scrape'])
  expect(await rowsWith('down')).toEqual(['blackbox host-4 failed', 'blackbox host-5 scrape', 'checks host-2 failed'])
  expect(await rowsWith('unknown')).toEqual(['checks host-3 notRun'])
})

it('answers for 100,000 targets with a thousand of them', async () => {
  const targets = Array.from({ length: 100_000 }, (_, i) => target(`pool-${i % 20}`, i, i === 99_999 ? 'down' : 'up'))
  const { counts, pools } = await overviewOf(targets, { ...all, search: 'host' })
  expect(counts).toEqual({ up: 99_999, down: 1, unknown: 0 })
  expect(pools[0].targets[0].labels.instance).toBe('host-99999')
  expect(pools.flatMap((pool) => pool.targets)).toHaveLength(1000)
})

it("counts and lists only the targets in a tenant's scope", async () => {
  const scope = [{ name: 'job', kind: '=', value: 'b' }]
  const { counts, pools } = await overviewOf([target('a', 1, 'up'), target('b', 2, 'up')], { scope })
  expect([counts.up, pools.map(({ name, targets }) => [name, targets.length])]).toEqual([1, [['b', 1]]])
})

it('keeps each entry of metadata once for each job', () => {
  const entry = (metric, help) => ({ metric, help, type: 'gauge', unit: '' })
  const of = (job, i, ...entries) => ({ target: ['instance', String(i), 'job', job], entries })
  const found = metadataOfJobs([
    of('a', 1, entry('x', 'X'), entry('y', 'Y')),
    of('a', 2, entry('x', 'X'), entry('y', 'Why')),
    of('b', 3, entry('x', 'X')),
  ])
  expect(found.map(({ target: labels, entries }) => `${labels.join('=')} ${entries[0].help}`)).toEqual([
    'job=a X',
    'job=a Y',
    'job=a Why',
    'job=b X',
  ])
})

it('counts pools separately whose names contain U+00FF', () => {
  expect(countTargets([target('aÿdownÿb', 1, 'down', 'c'), target('a', 2, 'down', 'bÿdownÿc')], {})).toHaveLength(2)
})
