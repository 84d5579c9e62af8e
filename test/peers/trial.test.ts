// `promhive try` beside a real Prometheus, which is behind a proxy with a path prefix and a password.
import { mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { decodeFrames } from '../../protocols/remote/read-chunks.ts'
import { encodeReadRequest } from '../../protocols/remote/read-client.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { grafanaResponse, grafanaToken } from '../support/dashboards/grafana-mock.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const skipped = missingPrograms('prometheus')
const data = async (url) => (await (await fetch(url)).json()).data
const rules = (threshold) => [
  { alert: 'Always', expr: 'vector(1)' },
  { alert: 'Waiting', expr: 'vector(1)', for: '1d' },
  { alert: 'Changed', expr: `stock > ${threshold}` },
  { alert: 'Typo', expr: 'stok > 0' },
  { record: 'own:label', expr: 'stock{site="a"}' },
  { record: 'falsified:sum', expr: 'sum(falsified)' },
  { record: 'by:agent', expr: 'max_over_time(agent[1h])' },
  { record: 'lowest:agent', expr: 'min_over_time(agent[1h])' },
]
const panels = [
  { type: 'timeseries', title: 'Stock', targets: [{ expr: 'stock{job="$job"}' }] },
  { type: 'timeseries', title: 'Steps', targets: [{ expr: 'count_over_time(vector(1)[8s:4s])' }] },
  { type: 'geomap', title: 'Map' },
]
const dashboard = {
  uid: 'shop',
  title: 'Shop',
  panels,
  templating: { list: [{ type: 'query', name: 'job', query: 'label_values(stock, job)' }] },
}

describe.skipIf(skipped !== '')(`a trial ${skipped}`, { timeout: 120_000 }, () => {
  let home, prometheus, peers, theirUrl
  const write = (name, value) => (writeFileSync(`${home.path}/${name}`, JSON.stringify(value)), `${home.path}/${name}`)
  const job = (name, path) => ({ job_name: name, metrics_path: path, static_configs: [{ targets: [peers.address] }] })
  const global = { scrape_interval: '1s', evaluation_interval: '1s', external_labels: { site: 'a', replica: 'one' } }

  /**
   * Exporter, Grafana and proxy. The exporter gives the trial another value, which no comparison of engines may see.
   */
  async function respond(request, response) {
    const [, prefix, path] = /^\/([^/]*)(.*)/.exec(request.url)
    if (prefix === 'metrics')
      return response
        .setHeader('content-type', 'text/plain')
        .end(`stock{site="a"} 3\nstock{shelf="b"} 4\nfalsified 41\nagent ${path === '' ? 1 : 2}\n`)
    if (prefix === 'grafana') {
      const [status, json] = grafanaResponse({ dashboards: [dashboard] }, path, request.headers.authorization)
      return response.writeHead(status).end(JSON.stringify(json))
    }
    if (request.headers.authorization !== `Basic ${btoa('me:hunter2')}`) return response.writeHead(401).end()
    if (prefix === 'no-read' && path === '/api/v1/read') return response.writeHead(404).end()
    const answer = await fetch(
      theirUrl + path,
      request.method === 'POST' ? { method: 'POST', body: await buffer(request) } : {},
    )
    response.writeHead(answer.status, { 'content-type': answer.headers.get('content-type') ?? '' })
    response.end(path.includes('falsified') ? (await answer.text()).replace(/"(41|82)"/, '"40"') : await answer.bytes())
  }

  beforeAll(async () => {
    home = temporaryDirectory()
    peers = await Exporter.start((request, response) => respond(request, response).catch(() => response.destroy()))
    const config = write('theirs.yml', {
      global,
      rule_files: [write('their-rules.yml', { groups: [{ name: 'g', rules: rules(10) }] })],
      scrape_configs: [job('shop', '/metrics'), job('dropped', '/metrics')],
    })
    const address = `127.0.0.1:${await freePort()}`
    theirUrl = `http://${address}`
    const flags = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${home.path}/theirs`,
      `--web.listen-address=${address}`,
    ]
    prometheus = new Process('prometheus', flags)
    await until(
      'it has samples',
      async () => (await data(`${theirUrl}/api/v1/query?query=agent offset 6s`)).result.length === 2,
      60_000,
      300,
    )
  }, 70_000)
  afterAll(async () => {
    await Promise.all([prometheus.stop(), peers.stop()])
    home.remove()
  })

  function launch(url, flags = []) {
    const temporary = mkdtempSync(`${home.path}/tmp`)
    const child = new Process(node, [program, 'try', url, ...flags], { TMPDIR: temporary, GRAFANA_TOKEN: grafanaToken })
    onTestFinished(() => child.stop('SIGKILL'))
    return { child, leftovers: () => readdirSync(temporary).filter((name) => name.startsWith('promhive')) }
  }

  async function start(flags) {
    const started = launch(`http://me:hunter2@${peers.address}/prefix/`, flags)
    await expect.poll(() => started.child.log, { timeout: 90_000 }).toContain('Next step')
    const url = /Open (http:\/\/127.0.0.1:\d+\/[\da-f]{32})\/trial/.exec(started.child.log)[1]
    return { ...started, url, report: () => data(`${url}/api/promhive/trial`) }
  }
  const verdictsOf = ({ comparisons }) =>
    Object.fromEntries(comparisons.map(({ subject, name, verdict }) => [`${subject} ${name}`, verdict]))

  it('shows and compares the data of Prometheus with only its URL', async () => {
    const { url, child, report } = await start([`--grafana=http://${peers.address}/grafana`])
    const found = await report()
    expect(verdictsOf(found)).toMatchObject({
      'rule g › Changed': 'equal',
      'rule g › own:label': 'equal',
      'rule g › Typo': 'unknown',
      'rule g › falsified:sum': 'different',
      'panel Shop › Stock': 'equal',
      'panel Shop › Steps': found.prometheus.version.startsWith('2.') ? 'version' : 'equal',
      'panel Shop › Map': 'unknown',
    })
    const { links } = found.comparisons.find(({ verdict }) => verdict === 'different')
    expect((await data(`${url}/${links.ours}`)).result[0].value[1]).toMatch(/41|82/)
    expect(found).toMatchObject({ problems: [], cannotFire: [{ name: 'g › Typo' }], cost: { figures: null } })
    expect(found.obstacles.map(({ name }) => name)).toEqual(['shop › Checkout is slow', 'Shop › Map'])
    for (const path of ['label/job/values', 'labels', 'series?match[]=up', 'scrape_pools'])
      expect(await data(`${url}/api/v1/${path}`)).toEqual(await data(`${theirUrl}/api/v1/${path}`))
    expect(await (await fetch(`${url}/targets`)).text()).toContain('data-trial')

    const { origin, pathname: secret } = new URL(url)
    for (const path of ['/', '//', '/api/v1/labels', '/metrics', '/alertmanager/api/v2/alerts', secret.slice(0, -1)]) {
      const response = await fetch(origin + path, { redirect: 'manual' })
      expect([response.status, await response.text()]).toEqual([404, expect.stringContaining('open the whole address')])
    }
    const { incidents } = await data(`${url}/api/promhive/incidents`)
    expect(incidents.find(({ labels }) => labels.alertname === 'Always').state).toBe('firing')
    expect((await data(`${url}/api/v1/rules?rule_name[]=Typo`)).groups[0].rules[0].emptySelectors).toHaveLength(1)
    const foreign = await fetch(`${url}/api/v1/labels`, { headers: { origin: 'http://localhost:1' } })
    expect(foreign.headers.get('access-control-allow-origin')).toBeNull()
    const commandLine = await (await fetch(`${url}/debug/pprof/cmdline`)).text()
    expect(child.log + commandLine + JSON.stringify(found)).not.toMatch(/hunter2|glsa_/)
  })

  it('with the outputs of production, reports differences and changes nothing', async () => {
    let connections = 0
    const recorder = createServer((socket) => (connections++, socket.destroy()))
    await new Promise((resolve) => recorder.listen(0, '127.0.0.1', resolve))
    onTestFinished(() => void recorder.close())
    const sink = `127.0.0.1:${recorder.address().port}`
    const production = `${home.path}/production`
    mkdirSync(production)
    const tracing = { endpoint: sink, client_type: 'http', insecure: true, sampling_fraction: 1 }
    const config = write('ours.yml', {
      global: { ...global, query_log_file: `${production}/queries`, scrape_failure_log_file: `${production}/failures` },
      rule_files: [write('our-rules.yml', { groups: [{ name: 'g', rules: rules(20) }] })],
      scrape_configs: [job('shop', '/metrics/trial')],
      alerting: { alertmanagers: [{ static_configs: [{ targets: [sink] }] }] },
      remote_write: [{ url: `http://${sink}` }],
      tracing,
    })
    const routes = write('alertmanager.yml', {
      route: { receiver: 'pager', group_wait: '0s' },
      receivers: [
        {
          name: 'pager',
          webhook_configs: [{ url: `http://${sink}` }],
          email_configs: [{ to: 'a@localhost', from: 'b@localhost', smarthost: sink }],
        },
      ],
      tracing,
    })
    const paths = [
      'storage.tsdb.path',
      'storage.whole-blocks.path',
      'config.fallback-path',
      'alertmanager.storage.path',
      'pushgateway.persistence.file',
    ]
    const { url, child, report, leftovers } = await start([
      `--config.file=${config}`,
      `--alertmanager.config.file=${routes}`,
      ...paths.map((name) => `--${name}=${production}/${name}`),
      `--objstore.config={type: FILESYSTEM, config: {directory: ${production}/bucket}}`,
      `--web.listen-address=${new URL(theirUrl).host}`,
      `--cluster.nats=nats://${sink}`,
      `--alertmanager.cluster.peer=${sink}`,
      '--alertmanager.cluster.listen-address=127.0.0.1:0',
      '--web.enable-lifecycle',
    ])
    expect((await fetch(`${url}/-/reload`, { method: 'POST' })).status).toBe(200)
    child.signal('SIGHUP')
    const eventually = (read) => expect.poll(read, { timeout: 60_000, interval: 300 })
    await eventually(async () => verdictsOf(await report())).toMatchObject({
      'definition g › Changed': 'different',
      'definition g › Always': 'equal',
      [`target dropped › ${peers.address}`]: 'different',
      [`series shop › ${peers.address}`]: 'equal',
      'alert Always {}': 'equal',
    })
    await eventually(async () => (await report()).notified.map(({ name }) => name).sort()).toEqual([
      'pager › email',
      'pager › webhook',
    ])
    const valueOf = async (path, query) =>
      (await data(`${url}/api/${path}?time=${Date.now() / 1000}&query=${query}{job="shop"}`)).result[0].value[1]
    await eventually(() => valueOf('v1/query', 'by:agent')).toBe('2')
    expect([await valueOf('v1/query', 'lowest:agent'), await valueOf('promhive/trial/query', 'agent')]).toEqual([
      '1',
      '1',
    ])
    // Remote read has each series once, from before the trial until now
    const startMs = Date.parse((await data(`${url}/api/v1/status/runtimeinfo`)).startTime)
    const matchers = [equals('__name__', 'agent'), equals('job', 'shop')]
    const body = encodeReadRequest([{ matchers, startMs: 0, endMs: Date.now(), stepMs: 0 }])
    const frames = await (await fetch(`${url}/api/v1/read`, { method: 'POST', body })).bytes()
    const [[{ chunks }, ...others]] = decodeFrames(frames, 1, 1 << 20)
    expect([chunks[0].minTime < startMs, chunks.at(-1).maxTime > startMs, others]).toEqual([true, true, []])

    const waiting = (await data(`${url}/api/v1/alerts`)).alerts.find(({ labels }) => labels.alertname === 'Waiting')
    expect(Date.parse(waiting.activeAt)).toBeLessThan(
      Date.parse((await data(`${url}/api/v1/status/runtimeinfo`)).startTime),
    )
    expect(leftovers()).toHaveLength(1)
    expect(await child.stop('SIGINT')).toBe(0)
    expect([connections, readdirSync(production), leftovers()]).toEqual([0, [], []])
  })

  it.each([
    ['me:hunter2', 'no-read', 'this server has no remote read'],
    ['me:wrong', 'prefix', 'status 401. Give valid credentials'],
  ])('as %s at /%s, says that %s', async (user, prefix, message) => {
    const { child } = launch(`http://${user}@${peers.address}/${prefix}`)
    expect([await child.exited, child.log]).toEqual([1, expect.stringContaining(message)])
  })
})
