// Reports of a real server about months of generated history, beside a plain loop over the checks.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { generateHistory, timezone, writeBlocks } from '../support/availability/generated-history.ts'
import { expectedFigures, expectReport, getData, markMaintenance } from '../support/availability/plain-loop.ts'
import { until } from '../support/processes.ts'
import { node, program, ServerHome, type Server } from '../support/server.ts'
import { restoreInPlace } from '../support/storage/backups.ts'

const day = 86_400
const history = generateHistory(Number(process.env['SEED'] ?? 1))
const expected = expectedFigures(history)
const flags = ['--web.enable-admin-api', '--storage.tsdb.retention.time=2y', '--storage.tsdb.block-reload-interval=1s']
const [home, restored] = [1, 2].map(() => new ServerHome({ config: '', flags }))
let server: Server

beforeAll(async () => {
  writeBlocks(home.dataDirectory, history)
  server = await home.start()
  await markMaintenance(server.url, history)
}, 120_000)
afterAll(async () => {
  await server.stop('SIGKILL')
  for (const each of [home, restored]) each.remove()
})

const run = (...words: string[]) => promisify(execFile)(node, [program, ...words, `--url=${server.url}`])
const wholePeriod = { since: String(history.start), until: String(history.end), timezone }

it('gives the figures of a plain loop, for the whole history and for a part', async () => {
  const hoursOfDays = expected.days.map(({ startMs, endMs }) => (endMs - startMs) / 3_600_000)
  expect(hoursOfDays).toEqual(expect.arrayContaining([23, 25]))
  expect(expected.targets.filter(({ figures }) => figures.total.maintenanceMs > 0)).toHaveLength(4)

  await expectReport(server.url, expected)
  // It begins in an outage, and ends before the rename
  await expectReport(server.url, expectedFigures(history, history.start + 45 * day, history.start + 49 * day))
})

it('selects by team, and names causes', async () => {
  const { targets } = await getData(server.url, 'availability', { ...wholePeriod, team: 'platform' })
  expect(targets).toMatchObject([{ ...expected.targets[1].figures, team: 'platform', isRemoved: true }])
  expect((await getData(server.url, 'availability', { ...wholePeriod, team: 'core' })).targets).toEqual([])

  const { outages } = await getData(server.url, 'availability/outages', { ...wholePeriod, target: 'api' })
  expect(new Set(outages.map(({ causes }) => causes.join()))).toEqual(new Set(['timeout']))
})

it('prints a month that the data covers in part, and keeps a name text in CSV', async () => {
  const month = expected.days[0].date.slice(0, 'YYYY-MM'.length)
  const { stdout: table } = await run('report', `--month=${month}`, `--timezone=${timezone}`)
  expect(table).toContain(`Availability from ${month}-01 00:00 to `)
  expect(table).toContain(`The data begins on ${expected.days[0].date} `)

  const { stdout: csv } = await run('report', `--since=${history.start}`, `--until=${history.end}`, '--output=csv')
  const { upMs, downMs } = expected.targets[0].figures.total
  const percent = Math.floor((100_000 * upMs) / (upMs + downMs)) / 1000
  expect(csv.split('\r\n')[1]).toMatch(new RegExp(`^"'=shop, ""new""","checks","site","sales",.*,"${percent}",`))
})

it.each([
  [{ month: '2999-01' }, '400 the month 2999-01 is in the future: today is '],
  [{ timezone: 'Berlin' }, '400 unknown time zone "Berlin": use Europe/Berlin'],
  [{ target: 'nothing' }, '400 no target is called "nothing"'],
  [{ kind: 'http' }, 'is not one of site, '],
])('refuses %o', async (parameters, message) => {
  await expect(getData(server.url, 'availability', parameters)).rejects.toThrow(message)
})

it('gives the same figures after a backup and a restore', async () => {
  await run('cluster', 'backup', restored.dataDirectory)
  await restoreInPlace(restored.dataDirectory)
  await server.stop('SIGKILL')
  server = await restored.start()
  await expectReport(server.url, expected)
})

it('follows a deletion and a backfill at once', async () => {
  const [start, end] = [history.start + 30 * day, history.start + 32 * day]
  const deletion = new URLSearchParams({ 'match[]': '{instance="api"}', start: String(start), end: String(end) })
  await fetch(`${server.url}/api/v1/admin/tsdb/delete_series?${deletion}`, { method: 'POST' })
  const api = history.targets.find(({ name }) => name === 'api')!
  const rest = { ...api, checks: api.checks.filter(({ at }) => at < start || at > end) }
  const range = [start - day, end + day] as const
  const targets = history.targets.map((target) => (target === api ? rest : target))
  await expectReport(server.url, expectedFigures({ ...history, targets }, ...range))

  // The new block overlaps the old one
  const countChecks = () => server.value('count_over_time(probe_success{instance="api"}[1d])', end * 1000)
  writeBlocks(restored.dataDirectory, { start: range[0], end: range[1], targets: [api] })
  await until('the block is loaded', async () => (await countChecks()) !== null, 60_000)
  await expectReport(server.url, expectedFigures(history, ...range))
})
