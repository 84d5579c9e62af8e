// Checks on real servers, from their targets to alerts. test/peers/blackbox.test.ts has the verdicts of single checks,
// and test/unit/ingest/checks/ the deadlines of cron jobs.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { hashSync } from 'bcryptjs'
import { expect, it, onTestFinished } from 'vitest'
import { checkMetrics } from '../../protocols/http/checks.ts'
import { cronReportCommand } from '../../src/ingest/checks/cron-token.ts'
import { checkGroup, checksJob, cronGroup, reportCron } from '../support/checks/check-files.ts'
import { realHive } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { ServerHome, type Server, type ServerOptions } from '../support/server.ts'

const waitMs = 90_000
const global = { scrape_interval: '1s', evaluation_interval: '1s' }
const configOf = (groups: object[], more = {}) =>
  JSON.stringify({ global, scrape_configs: [checksJob(groups), { job_name: 'without targets' }], ...more })

/** Returns a function that starts the server, also again. */
function homeOf(options: ServerOptions): () => Promise<Server> {
  const home = new ServerHome(options)
  const servers: Server[] = []
  onTestFinished(async () => {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')))
    home.remove()
  })
  return async () => servers[servers.push(await home.start()) - 1]!
}

const untilValue = (server: Server, query: string, expected: number | null) =>
  until(`${query} is ${expected}`, async () => (await server.value(query)) === expected, waitMs, 200)
const untilCause = (server: Server, instance: string, cause: string) =>
  untilValue(server, `${checkMetrics.cause}{instance="${instance}", cause="${cause}"}`, 1)

it('names each new cause in an alert that stays the same', async () => {
  let status = 200
  const site = createServer((_, response) => response.writeHead(status).end('Sold out'))
  await once(site.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void site.close())
  const url = `http://127.0.0.1:${(site.address() as AddressInfo).port}`

  const causeTemplate =
    `{{ range printf "topk(1, timestamp(${checkMetrics.cause}{job=%q, instance=%q}))" $labels.job $labels.instance | query }}` +
    ': {{ .Labels.cause }}{{ end }}'
  const rule = { alert: 'Down', expr: 'probe_success == 0', annotations: { summary: `down${causeTemplate}` } }
  const invalid = { targets: ['tcp://db1'], labels: { __promhive_check__: 'true' } }
  const server = await homeOf({
    config: configOf([checkGroup(url, { keyword: 'Add to cart' }), invalid], { rule_files: ['rules.yml'] }),
    files: { 'rules.yml': JSON.stringify({ groups: [{ name: 'checks', rules: [rule] }] }) },
  })()
  const untilAlert = (summary: string) =>
    until(
      summary,
      async () => (await server.api('alerts')).alerts.find(({ annotations }) => annotations.summary === summary),
      waitMs,
    )

  const first = await untilAlert('down: text missing')
  status = 503
  expect(await untilAlert('down: status 503')).toMatchObject({ activeAt: first.activeAt, labels: first.labels })
  site.close()
  expect(await untilAlert('down: connection refused')).toMatchObject({ activeAt: first.activeAt })

  await untilCause(server, 'tcp://db1', 'invalid check')
  expect(await server.value('probe_success{instance="tcp://db1"}')).toBe(null)
  expect(await server.value('min(min_over_time(up[5m]))')).toBe(1)
  expect((await server.api('targets')).activeTargets).toMatchObject([
    { scrapeUrl: url, health: 'up' },
    {
      scrapeUrl: 'tcp://db1',
      health: 'up',
      lastError: expect.stringContaining('invalid check: give a host and a port'),
    },
  ])
}, 300_000)

it.skipIf(missingPrograms('curl'))(
  'takes the reports of a cron job by its token alone, which opens nothing else',
  async () => {
    const server = await homeOf({
      config: configOf([cronGroup('backup', '1d', '1h'), cronGroup('other', '1d', '1h')]),
      web: JSON.stringify({ basic_auth_users: { admin: hashSync('secret', 4) } }),
      flags: ['--web.route-prefix=/monitoring', '--web.external-url=http://localhost/monitoring'],
    })()
    const url = `${server.url}/monitoring`
    const causes = async () => {
      const headers = { Authorization: `Basic ${btoa('admin:secret')}` }
      const { data } = await (await fetch(`${url}/api/v1/query?query=${checkMetrics.cause}`, { headers })).json()
      return data.result.map(({ metric }) => `${metric.instance} ${metric.cause}`).join()
    }

    const job = new Process('sh', ['-c', `(exit 3); ${cronReportCommand(url, 'backup', 'token-of-backup')}`])
    expect(await job.exited).toBe(0)
    await until('the job has failed', async () => (await causes()) === 'cron://backup exit code 3', waitMs)

    const refused = [reportCron(url, 'backup', 0, 'token-of-other'), reportCron(url, 'unknown', 0, 'token-of-backup')]
    expect(await Promise.all(refused)).toEqual([403, 403])
    expect(await reportCron(url, 'backup', '')).toBe(400)
    expect(await reportCron(url, 'backup', 0, 'x'.repeat(5_000))).toBe(413)
    for (const path of ['query?query=up&token=token-of-backup', 'cron/backup', 'cron/%2e%2e%2fquery', 'cron/%'])
      expect((await fetch(`${url}/api/v1/${path}`)).status, path).toBe(401)

    expect(await reportCron(url, 'backup', 0)).toBe(204)
    await until('the job has recovered', async () => (await causes()) === '', waitMs)
  },
  300_000,
)

it('keeps the deadlines and results of cron jobs through kill -9', async () => {
  const groups = [
    cronGroup('monthly', '31d', '1h'),
    cronGroup('failed', '1d', '1h'),
    cronGroup('failed-again', '1d', '1h'),
    cronGroup('silent', '1s', '0s'),
  ]
  const start = homeOf({ config: configOf(groups), listen: `127.0.0.1:${await freePort()}` })
  let server = await start()
  await untilCause(server, 'cron://silent', 'never reported')
  expect(await reportCron(server.url, 'monthly', 0)).toBe(204)
  await until('the report is seen', () => server.value(checkMetrics.lastSuccess), waitMs)
  const deadline = `${checkMetrics.deadline}{instance="cron://monthly"}`
  const before = await server.value(deadline)
  expect(before).toBeCloseTo((await server.value(checkMetrics.lastSuccess)) + 31 * 86_400 + 3_600)

  expect(await reportCron(server.url, 'failed', 2)).toBe(204)
  await server.stop('SIGKILL')
  // While the server starts, a report may be put off, but must not be refused for good
  const statuses = new Set()
  const reportUntilTaken = async () => statuses.add(await reportCron(server.url, 'failed-again', 1)).has(204)
  ;[server] = await Promise.all([start(), until('a report is taken', reportUntilTaken, waitMs, 5)])
  expect([...statuses.difference(new Set([204, 503]))]).toEqual([])
  await untilValue(server, `count(timestamp(probe_success) > ${Date.now() / 1000})`, 4)

  expect(await server.value(deadline)).toBe(before)
  await untilCause(server, 'cron://failed', 'exit code 2')
  await untilValue(server, 'probe_success{instance="cron://silent"}', 0)
  expect(await reportCron(server.url, 'silent', 0)).toBe(204)
  await untilCause(server, 'cron://silent', 'late')
}, 300_000)

it.skipIf(natsMissing)(
  'takes a report on any node of a hive, and keeps it when that node dies',
  async () => {
    const names = Array.from({ length: 8 }, (_, i) => `job-${i}`)
    const hive = await realHive(['--cluster.shards=1', '--cluster.replicas=2'], {
      config: configOf(names.map((name) => cronGroup(name, '1d', '1h'))),
    })
    const a = await hive.start('a')
    const b = await hive.start('b')
    await hive.settled()

    for (const name of names) await until('it is taken', async () => (await reportCron(b.url, name, 7)) === 204, waitMs)
    const failed = `${checkMetrics.cause}{cause="exit code 7"}`
    await untilValue(a, `count(${failed})`, names.length)

    await b.stop('SIGKILL')
    await untilValue(a, `count(timestamp(${failed}) > ${Date.now() / 1000 + 1})`, names.length)
  },
  400_000,
)
