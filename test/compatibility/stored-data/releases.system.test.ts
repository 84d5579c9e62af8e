// What every release has stored opens whole. record.ts makes the archives; a release without one fails.
// Without LONG=1, only the backup of the last release is restored.
import { execFileSync } from 'node:child_process'
import { readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { cluster } from '../../support/buckets/processes.ts'
import { variants } from '../../support/long-tests.ts'
import { freePort } from '../../support/processes.ts'
import { releases } from '../../support/releases.ts'
import { program } from '../../support/server.ts'
import * as content from './content.ts'

const { request, steps, timeOf } = content
const json = async (token, url) => JSON.parse(await request(token, url))

function unpack(commit) {
  const home = content.homeOf(program)
  onTestFinished(() => home.remove())
  execFileSync('tar', ['-xzf', content.archiveOf(commit), '-C', home.path])
  return home
}

async function withServer(home, check) {
  const alertmanager = `127.0.0.1:${await freePort()}`
  const flags = [...content.alertmanagerFlags(home, alertmanager), ...content.selfServiceFlags(home)]
  const server = await home.start(...flags, '--web.enable-dashboard-editing')
  try {
    await check({ url: server.url, alertmanagerUrl: `http://${alertmanager}` })
    expect(server.log).not.toContain('level=ERROR')
    expect(readdirSync(home.dataDirectory, { recursive: true }).filter((name) => name.includes('damaged'))).toEqual([])
  } finally {
    await server.process.stop('SIGKILL')
  }
}

async function expectSamples({ url }, stepCount) {
  const allSteps = content.range(0, stepCount)
  const stored = async (name) =>
    (await json('admin', `${url}/api/v1/query?query=${name}[1d]&time=${timeOf(steps) / 1000}`)).data.result

  const floats = Object.fromEntries((await stored('orders')).map(({ metric, values }) => [metric.id, values]))
  const valuesOf = (id) =>
    allSteps
      .filter((step) => content.isPresent(id, step))
      .map((step) => [timeOf(step) / 1000, `${content.valueOf(id, step)}`])
  expect(floats).toEqual(Object.fromEntries(content.floatIds.map((id) => [id, valuesOf(id)])))

  const histograms = allSteps.map((step) => {
    const [low, high] = content.bucketsOf(step)
    const buckets = [
      [0, '0.5', '1', `${low}`],
      [0, '1', '2', `${high}`],
    ]
    return [timeOf(step) / 1000, { count: `${low + high}`, sum: `${step}`, buckets }]
  })
  expect(await stored('latency')).toEqual([{ metric: { __name__: 'latency' }, histograms }])
}

async function expectSaved({ url, alertmanagerUrl }, commit) {
  if (content.hasSilences(commit))
    expect(await json('admin', `${alertmanagerUrl}/api/v2/silences`)).toMatchObject([content.silence])
  for (const token of content.tokensOf(commit)) {
    const { dashboardPath, dashboard, rules, routes } = content.documentsOf(token)
    expect(await request(token, url + dashboardPath)).toBe(dashboard)
    if (!content.hasSelfService(commit)) continue
    expect(await request(token, `${url}/config/v1/rules/team/of-${token}`)).toBe(rules)
    expect(await request(token, `${url}/mimir/api/v1/alerts`)).toBe(routes)

    // They are also in force
    const runningGroups = async () => (await json(token, `${url}/api/v1/rules`)).data.groups.map(({ name }) => name)
    await expect.poll(runningGroups, { timeout: 30_000 }).toContain(`of-${token}`)
    const receivers = () => request(token, `${alertmanagerUrl}/api/v2/receivers`)
    await expect.poll(receivers, { timeout: 30_000 }).toContain(`of-${token}`)
  }
}

it.each(releases)('a data directory of %s opens whole', (commit) =>
  withServer(unpack(commit), async (server) => {
    await expectSamples(server, steps)
    await expectSaved(server, commit)
  }),
)

it.each(variants(releases.toReversed()))('a backup of %s is restored whole', async (commit) => {
  const home = unpack(commit)
  const backup = join(home.path, 'backup')
  rmSync(home.dataDirectory, { recursive: true })
  if (content.hasBackupCommand(commit)) await cluster('restore-backup', backup, home.dataDirectory)
  else renameSync(backup, home.dataDirectory)

  await withServer(home, async (server) => {
    await expectSamples(server, content.stepsInBackup)
    if (content.hasSelfService(commit)) await expectSaved(server, commit)
  })
})
