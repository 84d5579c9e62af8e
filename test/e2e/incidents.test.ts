// The record of incidents of a real server with two tenants: over a restart, a crash and a restore, and from samples
// once it is gone.
import { rmSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { bearer, tokenLine, tokenOf } from '../support/access/guarded.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, ServerHome, type Server } from '../support/server.ts'

const waitMs = 60_000

async function runTool(...words: string[]) {
  const tool = new Process(node, [program, ...words])
  expect(await tool.exited, tool.log).toBe(0)
  return tool.log
}

it('incidents keep their ids and times, and tenants see only their own', { timeout: 280_000 }, async () => {
  const broken = { shop: 0, bank: 0 }
  // Samples with their own time do not become stale when a scrape times out, which would end the incidents
  const lineOf = ([team, value]) => `broken{team="${team}"} ${value} ${Date.now()}\n`
  const exporter = await Exporter.text(() => Object.entries(broken).map(lineOf).join(''))
  const pager = await Exporter.text(() => '')
  const files = {
    'rules.yml':
      'groups: [{ name: g, rules: [{ alert: Broken, expr: broken > 0, for: 1s, annotations: { summary: "of {{ $labels.team }}" } }] }]',
    'alertmanager.yml': JSON.stringify({
      route: { receiver: 'pager', group_by: ['...'], group_wait: '0s', group_interval: '1s' },
      receivers: [{ name: 'pager', webhook_configs: [{ url: `http://${pager.address}/` }] }],
    }),
    'client.yml': `authorization: { credentials: ${tokenOf('admin')} }`,
    'access.yml': JSON.stringify({
      scope_label: 'team',
      tokens: ['admin', 'shop', 'bank'].map(tokenLine),
      grants: [
        { tokens: ['admin'], may: ['admin'] },
        ...['shop', 'bank'].map((team) => ({ tokens: [team], may: ['read', 'write', 'silence'], scope: [team] })),
      ],
    }),
  }
  const config = JSON.stringify({
    global: { scrape_interval: '1s', evaluation_interval: '1s', external_labels: { region: 'eu' } },
    alerting: { alert_relabel_configs: [{ target_label: 'alertname', replacement: 'Renamed' }] },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'app', static_configs: [{ targets: [exporter.address] }] }],
  })
  const home = new ServerHome({ config, files })
  const restored = new ServerHome({ config, files })
  const alertmanager = `127.0.0.1:${await freePort()}`
  const login = `--http.config.file=${home.path}/client.yml`
  let server: Server
  const start = async (at: ServerHome, ...flags: string[]) => {
    const ofAlertmanager = [
      `--alertmanager.config.file=${at.path}/alertmanager.yml`,
      `--alertmanager.web.listen-address=${alertmanager}`,
    ]
    server = await at.start(
      ...ofAlertmanager,
      `--web.access.file=${at.path}/access.yml`,
      '--web.enable-admin-api',
      '--storage.workers=1',
      ...flags,
    )
    // The first evaluation records the alerts that the rule has kept, so the results would depend on whether it has run
    const readyMs = Date.now()
    const hasEvaluated = async () => {
      const { data } = await (await fetch(`${server.url}/api/v1/rules`, { headers: bearer('admin') })).json()
      return Date.parse(data.groups[0]?.lastEvaluation) > readyMs + 1_000
    }
    await until('the rule has been evaluated', hasEvaluated, waitMs, 250)
  }
  onTestFinished(async () => {
    await Promise.all([server?.stop('SIGKILL'), exporter.stop(), pager.stop()])
    for (const one of [home, restored]) one.remove()
  })
  const request = (path: string, team = 'admin') =>
    fetch(`${server.url}/api/promhive/incidents${path}`, { headers: bearer(team) })
  const get = async (path: string, team = 'admin') => (await (await request(path, team)).json()).data
  const record = async (team = 'admin') =>
    Promise.all((await get('', team)).incidents.map(({ id }) => get(`/${id}`, team)))
  const kindsOf = ({ timeline }) => timeline.map(({ kind, status }) => (status ? `${kind} ${status}` : kind)).join()
  const untilLatest = (team: string, kinds: string) =>
    until(
      `${team}: ${kinds}`,
      async () => (await record(team)).slice(0, 1).find((one) => kindsOf(one) === kinds),
      waitMs,
      250,
    )
  const post = async (path: string, team: string, body: object) => {
    const headers = { ...bearer(team), 'Content-Type': 'application/json' }
    expect(
      (await fetch(`http://${alertmanager}/api/${path}`, { method: 'POST', headers, body: JSON.stringify(body) }))
        .status,
    ).toBe(200)
  }
  const paged = 'pending,fired,notified firing'
  const whole = 'pending,fired,notified firing,ended,notified resolved'

  await start(home)
  Object.assign(broken, { shop: 3, bank: 1 })
  const first = await untilLatest('shop', paged)
  expect(first).toMatchObject({
    labels: { alertname: 'Broken' },
    addedLabels: { alertname: 'Renamed', region: 'eu' },
    value: '3',
  })
  expect(first).toMatchObject({
    annotations: { summary: 'of shop' },
    rule: { expr: 'broken > 0', forMs: 1_000 },
    receivers: ['pager'],
  })
  await untilLatest('bank', paged)
  await server.stop()
  await start(home)
  // If the first evaluation resolved the alert, its samples would end in the downtime, before its incident
  const query = new URLSearchParams({ query: `timestamp(ALERTS{team="shop"}) > ${Date.now() / 1_000}` })
  const sampleAfterStart = async () =>
    (await (await fetch(`${server.url}/api/v1/query?${query}`, { headers: bearer('admin') })).json()).data.result[0]
  await until('the rule has seen the alert again', sampleAfterStart, waitMs, 250)
  broken.shop = 0
  expect(await untilLatest('shop', whole)).toMatchObject({
    id: first.id,
    firedMs: first.firedMs,
    endReason: 'resolved',
  })
  broken.shop = 1
  await untilLatest('shop', paged)
  const hour = { startsAt: new Date(), endsAt: new Date(Date.now() + 3_600_000) }
  await post('v2/silences', 'bank', {
    ...hour,
    matchers: [{ name: 'job', value: 'app', isRegex: false }],
    createdBy: 'bo',
    comment: 'known',
  })
  const ofBank = await untilLatest('bank', `${paged},silenced`)
  await post('v2/alerts', 'bank', [{ labels: { alertname: 'Posted' }, endsAt: new Date(Date.now() + 3_000) }])
  expect(await untilLatest('bank', 'fired,notified firing,ended,notified resolved')).toMatchObject({
    source: 'posted',
    endReason: 'expired',
  })
  const [{ fingerprint }] = await (
    await fetch(`http://${alertmanager}/api/v2/alerts`, { headers: bearer('shop') })
  ).json()
  await post(`promhive/alerts/${fingerprint}/acknowledgement`, 'shop', { note: 'on it' })
  expect(await untilLatest('shop', `${paged},acknowledged`)).toMatchObject({
    acknowledgedBy: 'shop',
    wasSilenced: false,
  })
  broken.shop = 0
  await untilLatest('shop', `${paged},acknowledged,ended,notified resolved`)
  await runTool('cluster', 'backup', restored.dataDirectory, `--url=${server.url}`, login)
  await restoreInPlace(restored.dataDirectory)
  const before = await record()
  expect(before).toHaveLength(4)

  await server.stop('SIGKILL')
  await start(home)
  expect(await record()).toEqual(before)
  expect(await record('shop')).toEqual(before.filter(({ labels }) => labels.team === 'shop'))
  expect((await get('/summary', 'shop')).rules).toMatchObject([{ name: 'Broken', incidents: 2, paged: 2, short: 2 }])
  for (const path of [`/${ofBank.id}`, `/${ofBank.id}/markdown`]) expect((await request(path, 'shop')).status).toBe(404)
  for (const query of ['limit=1001', 'state=x', 'match[]={', 'after=x', 'start=2&end=1'])
    expect((await request(`?${query}`)).status).toBe(400)
  const amtool = (...words: string[]) =>
    runTool('amtool', login, `--alertmanager.url=http://${alertmanager}`, 'incident', ...words)
  expect((await amtool('Broken', 'team=shop')).match(/Broken +resolved .* pager/g)).toHaveLength(2)
  expect(await amtool('summary')).toMatch(/Broken +3 +3/)
  expect(await amtool('show', ofBank.id)).toContain('Silenced by bank')

  await server.stop()
  await start(restored, '--incidents.max-size=2MB', '--incidents.retention=1d')
  const metrics = await (await fetch(`${server.url}/metrics`, { headers: bearer('admin') })).text()
  expect(metrics).toContain('promhive_incidents_size_limit_bytes 2.097152e+06')
  expect(await record()).toEqual(before)

  const timesOf = ({ id, startMs, firedMs, endMs, labels }) => ({ id, startMs, firedMs, endMs, labels })
  const ofShop = before.filter(({ labels }) => labels.team === 'shop').map(timesOf)
  const sourcesWithout = async (...folders: string[]) => {
    await server.stop()
    for (const folder of folders) rmSync(`${home.dataDirectory}/${folder}`, { recursive: true })
    await start(home)
    const incidents = await record('shop')
    expect(incidents.map(timesOf)).toEqual(ofShop)
    return incidents.map(({ source }) => source)
  }
  // The rule's own record still has its last resolved alert
  expect(await sourcesWithout('incidents')).toEqual(['rule', 'samples'])
  expect(await sourcesWithout('incidents', 'rule-state')).toEqual(['samples', 'samples'])
  expect((await request(`/${ofShop[0].id}`, 'bank')).status).toBe(404)
})

it('warns of alerts that only the bucket has', { timeout: 120_000 }, async () => {
  const daysAgo = (days) => Math.round(Date.now() / 1_000) - days * 86_400
  const files = {
    'bucket/.keep': '',
    'old.txt': `ALERTS{alertname="Old",alertstate="firing"} 1 ${daysAgo(20)}\n# EOF\n`,
  }
  const home = new ServerHome({ config: 'global: {external_labels: {site: a}}', files })
  const bucket = `--objstore.config={type: FILESYSTEM, config: {directory: ${home.path}/bucket}}`
  await runTool('tool', 'tsdb', 'create-blocks-from', 'openmetrics', `${home.path}/old.txt`, `${home.path}/blocks`)
  await runTool('tool', 'bucket', 'upload', bucket, '--label=site=a', `${home.path}/blocks`)
  const server = await home.start(bucket)
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const warningsOf = async (days, name) => {
    const parameters = new URLSearchParams({ start: String(daysAgo(days)), 'match[]': `{alertname="${name}"}` })
    return (await (await fetch(`${server.url}/api/promhive/incidents?${parameters}`)).json()).warnings ?? []
  }
  await expect
    .poll(() => warningsOf(30, 'Old'), { timeout: waitMs })
    .toEqual([expect.stringContaining('only the bucket')])
  expect([await warningsOf(10, 'Old'), await warningsOf(30, 'Other')]).toEqual([[], []])
})
