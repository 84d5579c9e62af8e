// Incidents of a real server do not say that all is well when their data has ended, or when nobody was notified.
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const waitMs = 60_000

it('tells an end of data from a recovery, and shows failed notifications', { timeout: 240_000 }, async () => {
  // Null fails the scrape
  const bodies: Record<string, string | null> = {
    dies: 'used 9\n',
    recovers: 'used 9\n',
    hides: 'used 9\n',
    removed: 'used 9\n',
  }
  const exporter = await Exporter.start((request, response) => {
    const body = bodies[request.url!.slice(1)]
    return body === null ? response.writeHead(500).end() : response.setHeader('Content-Type', 'text/plain').end(body)
  })
  let pagerStatus = 500
  const pager = await Exporter.start((_, response) => response.writeHead(pagerStatus).end())

  const configWith = (names: string[]) =>
    JSON.stringify({
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: names.map((name) => ({
        job_name: name,
        metrics_path: `/${name}`,
        static_configs: [{ targets: [exporter.address], labels: { instance: `${name}:9100` } }],
      })),
    })
  // A scrape that times out on a busy machine must not end an alert
  const rule = { alert: 'Full', expr: 'used > 5', keep_firing_for: '5s', labels: { severity: 'critical' } }
  const files = {
    'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [rule] }] }),
    'alertmanager.yml': JSON.stringify({
      route: { receiver: 'pager', group_wait: '0s', group_interval: '1s' },
      receivers: [{ name: 'pager', webhook_configs: [{ url: `http://${pager.address}/` }] }],
    }),
  }
  const home = new ServerHome({ config: configWith(Object.keys(bodies)), files })
  const flags = [
    `--alertmanager.config.file=${home.path}/alertmanager.yml`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
    '--storage.workers=1',
  ]
  let server = await home.start(...flags)
  onTestFinished(async () => {
    await Promise.all([server.stop('SIGKILL'), exporter.stop(), pager.stop()])
    home.remove()
  })

  const get = async (path: string) => (await (await fetch(`${server.url}/api/promhive/incidents${path}`)).json()).data
  const byJob = async (query = '') =>
    Object.fromEntries((await get(query)).incidents.toReversed().map((one) => [one.labels.job, one]))
  const count = async (query: string) => Object.keys(await byJob(query)).length
  const amtool = async (...words: string[]) => {
    const tool = new Process(node, [program, 'amtool', `--alertmanager.url=${server.url}`, 'incident', ...words])
    expect(await tool.exited, tool.log).toBe(0)
    return tool.log
  }

  await until('all notifications have failed', async () => (await count('?undelivered=true')) === 4, waitMs, 250)
  expect((await byJob()).dies).toMatchObject({ receivers: [], failedReceivers: ['pager'] })
  expect((await get('/summary')).total).toMatchObject({ paged: 0, undelivered: 4 })
  expect(await amtool('query', '--undelivered')).toMatch(/firing .* FAILED:pager [^]*Not delivered: .* 4 incidents/)

  pagerStatus = 200
  await until('they are delivered', async () => (await count('?undelivered=true')) === 0, waitMs, 250)

  Object.assign(bodies, { dies: null, recovers: 'used 1\n', hides: 'other 1\n' })
  home.write('prometheus.yml', configWith(['dies', 'recovers', 'hides']))
  server.process.signal('SIGHUP')
  const haveEnded = async () => {
    const { dies, removed } = await byJob()
    return (await count('?state=firing')) === 0 && dies.dataEnd !== undefined && removed.dataEnd !== undefined
  }
  await until('all have ended', haveEnded, waitMs, 250)

  await server.stop()
  server = await home.start(...flags)
  const { dies, recovers, hides, removed } = await byJob()
  expect(dies).toMatchObject({
    state: 'resolved',
    endReason: 'resolved',
    dataEnd: { cause: 'down', target: { instance: 'dies:9100', job: 'dies' }, hasOtherTargets: false },
  })
  expect(removed.dataEnd).toMatchObject({ cause: 'gone', target: { job: 'removed' } })
  expect([recovers.dataEnd, hides.dataEnd]).toEqual([undefined, undefined])
  expect(await get(`/${dies.id}/markdown`)).toContain('| Data ended: dies:9100 (dies) went down. The problem may still')
  expect(await amtool('query', 'job=dies')).toMatch(/ data-ended [^]*dies:9100 \(dies\) went down/)
})
