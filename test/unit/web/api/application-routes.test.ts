// What the web application asks beyond Prometheus' API, and who may change things from a browser.
import { readdirSync } from 'node:fs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { pagesOfAlertmanager, pagesOfPrometheus, pagesOfTrial } from '../../../../protocols/http/pages.ts'
import { plain } from '../../../../src/web/api/edge/envelope.ts'
import { startRig, type Rig } from '../../../support/fake-api-backend.ts'

let rig: Rig
let locked: Rig
beforeAll(async () => {
  rig = await startRig({ enableAdminApi: true, corsOrigin: 'https://friend\\.example' })
  locked = await startRig()
})
afterAll(async () => {
  await rig.api.close(0)
  await locked.api.close(0)
})

it('lists queries and stops them where the admin API is on', async () => {
  const list = (await (await fetch(`${rig.url}/api/promhive/queries`)).json()) as {
    data: { running: unknown[]; canStop: boolean }
  }
  expect(list.data).toMatchObject({ running: [{ id: 7, query: 'up', tookMs: 1500, client: '::1' }], canStop: true })
  const stop = async (url: string, id: string): Promise<number> =>
    (await fetch(`${url}/api/promhive/queries/stop?id=${id}`, { method: 'POST' })).status
  expect([
    await stop(rig.url, '7'),
    await stop(rig.url, '8'),
    await stop(rig.url, 'x'),
    await stop(locked.url, '7'),
  ]).toEqual([200, 404, 400, 500])
})

it('has one target scraped and one rule group evaluated, where the admin API is on', async () => {
  const order = async (url, path) => {
    const answer = await fetch(`${url}/api/promhive/${path}`, { method: 'POST' })
    const { data, error } = await answer.json()
    return [answer.status, data?.activeTargets?.[0].scrapeUrl ?? data?.groups?.[0].name ?? error]
  }
  expect(await order(rig.url, 'targets/scrape?scrapePool=node')).toEqual([200, 'http://localhost:9100/metrics'])
  expect(await order(rig.url, 'rules/evaluate?group=one')).toEqual([200, 'one'])
  expect(await order(rig.url, 'targets/scrape')).toEqual([400, 'no scrapePool parameter provided'])
  expect(await order(rig.url, 'targets/scrape?scrapePool=x')).toEqual([404, 'no target of pool "x"'])

  expect((await order(locked.url, 'rules/evaluate?group=one'))[1]).toMatch('--web.enable-admin-api')
})

it('pauses targets and rule groups, always with an end', async () => {
  const order = async (path) => {
    const answer = await fetch(`${rig.url}/api/promhive/${path}`, { method: 'POST' })
    const { data, error } = await answer.json()
    return data === undefined ? error : ((data.activeTargets ?? data.groups)[0].pausedUntil ?? 'not paused')
  }
  expect(await order('targets/pause?scrapePool=node&duration=1h')).toBe('2026-01-02T14:36:40Z')
  expect(await order('targets/pause?scrapePool=node&duration=0')).toBe('not paused')
  expect(await order('rules/pause?group=one&duration=30m')).toBe('2026-01-02T14:06:40Z')
  expect(await order('rules/pause?group=none&duration=30m')).toBe('there is no rule group "none"')
  expect(await order('rules/pause?group=one')).toBe('no duration parameter provided')
  expect(await order('rules/pause?group=one&duration=8d')).toMatch('a pause lasts at most 1w')
  expect(await order('rules/pause?group=one&duration=long')).toMatch('duration')
})

it('finds the targets of a job by their pool and by their label', async () => {
  const mixed = await startRig({ enableAdminApi: true }, ({ targets }) => {
    const { active } = targets
    const target = (scrapePool, job, scrapeUrl) => ({ scrapePool, labels: ['job', job], scrapeUrl })
    const all = [
      target('node', 'node', 'http://a/'),
      target('machines', 'node', 'http://b/'),
      target('machines', 'node2', 'http://c/'),
    ]
    targets.active = async () => {
      const [first] = await active()
      return all.map((one) => ({ ...first, ...one }))
    }
  })
  const paused = async (search) => {
    const { data, error } = await (
      await fetch(`${mixed.url}/api/promhive/targets/pause?duration=1h&${search}`, { method: 'POST' })
    ).json()
    return error ?? data.activeTargets.map(({ scrapeUrl }) => scrapeUrl).join(' ')
  }
  expect(await paused('job=node')).toBe('http://a/ http://b/')
  expect(await paused('job=node&scrapeUrl=http://b/')).toBe('http://b/')
  expect(await paused('job=machines')).toBe('http://b/ http://c/')
  expect(await paused('scrapePool=node')).toBe('http://a/')
  expect(await paused('job=node&scrapeUrl=http://c/')).toBe('no target of job "node" has the URL http://c/')
  await mixed.api.close(0)
})

it('counts alerts and targets that are down', async () => {
  expect(await (await fetch(`${rig.url}/api/promhive/alert_counts`)).json()).toEqual({
    status: 'success',
    data: { firing: 1, pending: 0, severities: { '': 1 }, targetsDown: 1, sitesDown: 0, nodesSilent: 0 },
  })
})

it('counts the alerts that were posted to the Alertmanager', async () => {
  const posted = await startRig({}, (backend) => (backend.postedAlerts = () => [['severity', 'critical']]))
  const { data } = await (await fetch(`${posted.url}/api/promhive/alert_counts`)).json()
  expect(data).toMatchObject({ firing: 2, severities: { '': 1, critical: 1 } })
  await posted.api.close(0)
})

it('keeps the other counts if the samples of sites cannot be read', async () => {
  const broken = await startRig(
    {},
    ({ series }) => (series.latest = () => Promise.reject(new Error('a shard is missing'))),
  )
  expect((await (await fetch(`${broken.url}/api/promhive/alert_counts`)).json()).data).toMatchObject({
    firing: 1,
    sitesDown: null,
  })
  await broken.api.close(0)
})

it('sends a dashboard once, and its file with a harmless name', async () => {
  const first = await fetch(`${rig.url}/api/promhive/dashboard?uid=known`)
  expect(await first.json()).toMatchObject({ data: { uid: 'known', title: 'Known' } })
  const again = await fetch(`${rig.url}/api/promhive/dashboard?uid=known`, {
    headers: { 'If-None-Match': first.headers.get('etag') ?? '' },
  })
  expect([again.status, await again.text()]).toEqual([304, ''])
  const file = await fetch(
    `${rig.url}/api/promhive/dashboard?${new URLSearchParams({ uid: 'a/"b\r\nc', file: '1' }).toString()}`,
  )
  expect(file.headers.get('content-disposition')).toBe('attachment; filename="a-b-c.json"')
  expect((await fetch(`${rig.url}/api/promhive/dashboard?uid=../x`)).status).toBe(404)
  await fetch(`${rig.url}/api/promhive/dashboards?metric=a&metric=b`)
  expect(rig.backend.asked.at(-1)).toEqual({ what: 'dashboards', with: ['a', 'b'] })
  const moved = await fetch(`${rig.url}/d/known/any-title?from=now-1h`, { redirect: 'manual' })
  expect(moved.headers.get('location')).toBe('/dashboard?uid=known&from=now-1h')
})

it.each([
  ['cross-site', 'https://evil.example', 403],
  ['cross-site', 'https://friend.example', 200],
  ['same-origin', 'https://evil.example', 200],
  ['same-site', '', 403],
])('a change from a %s page of %s is answered by %i', async (site, origin, status) => {
  const headers = { 'Sec-Fetch-Site': site, ...(origin !== '' && { Origin: origin }) }
  // fetch may not set these headers itself
  const { request } = await import('node:http')
  const answered = await new Promise<number | undefined>((resolve, reject) => {
    request(`${rig.url}/api/promhive/queries/stop?id=7`, { method: 'POST', headers }, (response) => {
      response.resume()
      resolve(response.statusCode)
    })
      .on('error', reject)
      .end()
  })
  expect(answered).toBe(status)
})

it('passes questions on to the Alertmanager inside, where there is one', async () => {
  expect((await fetch(`${rig.url}/alertmanager/api/v2/alerts`)).status).toBe(404)
  const saved = await fetch(`${rig.url}/mimir/api/v1/alerts`, { method: 'POST', body: 'alertmanager_config: x' })
  expect([saved.status, await saved.text()]).toEqual([501, expect.stringContaining('create an AlertmanagerConfig')])
  const own = await startRig({}, (backend) => {
    backend.alertmanager = (path) =>
      path === 'read GET /api/v2/alerts' ? ({ form }) => plain(200, `alerts of ${form.first('receiver')}`) : null
  })
  expect(await (await fetch(`${own.url}/alertmanager/api/v2/alerts?receiver=a`)).text()).toBe('alerts of a')
  expect((await fetch(`${own.url}/alertmanager/api/v2/status`)).status).toBe(404)
  // sending, routing and silencing alerts take more than reading them
  expect(await (await fetch(`${own.url}/alertmanager/api/v2/alerts`, { method: 'POST' })).text()).toContain(
    '--web.enable-admin-api',
  )
  expect((await fetch(`${own.url}/mimir/api/v1/alerts`)).status).toBe(403)
  expect((await fetch(`${own.url}/alertmanager/api/v2/silences`, { method: 'POST', body: '{}' })).status).toBe(500)
  await own.api.close(0)
})

it('counts nodes of a hive that cannot be heard, but not those that left', async () => {
  const nodes = [{ state: 'member', alive: true }, { state: 'member', alive: false }, { state: 'left', alive: false }] // prettier-ignore
  const hive = await startRig(
    {},
    (backend) => (backend.cluster = { status: () => ({ nodes }), whyNotReady: () => null }),
  )
  const { data } = await (await fetch(`${hive.url}/api/promhive/alert_counts`)).json()
  expect(data.nodesSilent).toBe(1)
  await hive.api.close(0)
})

it('serves every page of the web application when it is loaded again', async () => {
  const names = Object.keys(pagesOfPrometheus)
  const files = readdirSync(new URL('../../../../src/web/ui/pages', import.meta.url)).filter((name) =>
    name.endsWith('.tsx'),
  )
  const shown = [
    ...Object.entries(pagesOfPrometheus),
    ...Object.entries(pagesOfAlertmanager),
    ...Object.entries(pagesOfTrial),
  ].map(([name, { file }]) => `${file ?? name}.tsx`)
  expect(files).toEqual([...new Set(shown)].sort())
  const missing = async (url, all) => {
    const answers = await Promise.all(
      all.map(async (name) => [name, (await fetch(`${url}/${name}`, { redirect: 'manual' })).status]),
    )
    return answers.filter(([, status]) => status === 404)
  }
  expect(await missing(rig.url, names)).toEqual([])
  const agent = await startRig({ agent: true })
  expect(
    await missing(agent.url, ['targets', 'monitors', 'cluster', 'service-discovery', 'status', 'flags', 'config']),
  ).toEqual([])
  await agent.api.close(0)
})

it('tells its pages where the consoles begin, if there are any', async () => {
  rig.backend.ui = {
    find: async () => ({ bytes: new TextEncoder().encode('<html lang="en">'), contentType: 'text/html' }),
  }
  const page = async () => (await fetch(`${rig.url}/query`)).text()
  expect(await page()).toBe('<html lang="en">')
  rig.backend.consoles = { indexPath: '/consoles/index.html', expand: async () => null }
  expect(await page()).toBe('<html data-consoles="consoles/index.html" lang="en">')
})
