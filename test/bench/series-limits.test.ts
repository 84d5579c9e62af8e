// Real servers with a memory limit, against floods of series. Prints the peaks of anonymous memory, which must stay
// below the limit. LIMIT_MIB (500) is the limit, of which GOMEMLIMIT gets nine tenths, as in a container. FLOOD_SECONDS
// (40) is the length of a flood.
import { createServer } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, expect, it } from 'vitest'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'
import { mebibytesOf } from '../support/usage.ts'

const limitMib = Number(process.env['LIMIT_MIB'] ?? 500)
const floodMs = Number(process.env['FLOOD_SECONDS'] ?? 40) * 1000
const timeoutMs = 900_000 + floodMs
const cleanups = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

/** Serves `lines(scrape)` lines, each made by `line(i, scrape)`. */
async function target(lines, line) {
  let scrapes = 0
  const respond = async (response) => {
    const scrape = scrapes++
    const count = lines(scrape)
    response.setHeader('content-type', 'text/plain; version=0.0.4')
    for (let from = 0; from < count && !response.destroyed; from += 10_000) {
      const text = Array.from({ length: Math.min(10_000, count - from) }, (_, i) => line(from + i, scrape)).join('')
      await new Promise((resolve) => response.write(text, resolve))
    }
    response.end()
  }
  const server = createServer((_, response) => void respond(response))
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve))
  cleanups.push(() => server.close().closeAllConnections())
  return `127.0.0.1:${server.address().port}`
}

const configOf = (jobs) =>
  JSON.stringify({ global: { scrape_interval: '5s', scrape_timeout: '5s' }, scrape_configs: jobs })
const job = (job_name, targets, more = {}) => ({ job_name, static_configs: [{ targets }], ...more })
const healthyLine = (i) =>
  `app_requests_total{handler="/h${i % 50}",code="${200 + (i % 4)}",shard="${Math.floor(i / 100)}"} ${i}\n`

function homeOf(config, flags = []) {
  const limit = { mib: limitMib }
  const home = new ServerHome({
    config,
    flags: [
      '--web.enable-remote-write-receiver',
      '--web.enable-lifecycle',
      '--scrape.discovery-reload-interval=1s',
      ...flags,
    ],
  })
  cleanups.push(() => home.remove())
  const start = async () => {
    process.env['GOMEMLIMIT'] = limit.mib === Infinity ? 'off' : `${Math.floor(limit.mib * 0.9)}MiB`
    const child = home.spawn()
    delete process.env['GOMEMLIMIT']
    const node = { child, peakMib: 0, url: '' }
    const watch = setInterval(() => (node.peakMib = Math.max(node.peakMib, anonymousMib(child.pid))), 20)
    void child.exited.then(() => clearInterval(watch))
    cleanups.push(() => child.stop('SIGKILL'))
    await until('ready', () => child.ended || /msg="Server is ready/.test(child.log), 600_000)
    expect(child.ended, child.log).toBe(false)
    node.url = `http://${/msg="Server is ready.*? address="?([^\s,]+)/.exec(child.log)[1]}`
    return node
  }
  return { home, limit, start }
}

function anonymousMib(pid) {
  try {
    return Math.round(mebibytesOf(pid, 'RssAnon'))
  } catch {
    return 0
  }
}
const get = async ({ url }, path) => (await (await fetch(url + path)).json()).data
const value = async (node, query) =>
  Number((await get(node, `/api/v1/query?query=${encodeURIComponent(query)}`)).result[0]?.value[1])
const targetOf = async (node, name) => (await get(node, `/api/v1/targets?scrapePool=${name}`)).activeTargets[0]

async function report(what, nodes) {
  for (const node of nodes) {
    const { memory, limits, refusals } = await get(node, '/api/promhive/limits')
    const head = `${limits[0]?.used} series, estimated ${Math.round(memory?.headUsedBytes / 2 ** 20)} MiB`
    const refused = refusals.map(({ samples, message }) => `\n  ${samples} samples: ${message}`).join('')
    console.log(`${what}: peak ${node.peakMib} MiB, now ${anonymousMib(node.child.pid)} MiB; ${head}${refused}`)
  }
  for (const node of nodes) {
    expect(node.child.log).not.toContain('BUG')
    expect.soft(node.peakMib, what).toBeLessThan(limitMib)
  }
}

let invented = 0
/** Sends new series, 20,000 a second at most. Returns how often each status came. */
async function floodByRemoteWrite(nodes, forMs) {
  const statuses = {}
  for (const endMs = Date.now() + forMs; Date.now() < endMs;) {
    const series = Array.from({ length: 5000 }, () => ({
      labels: [['__name__', 'events_total'], ['job', 'sender'], ['request_id', `${(invented++ * 2654435761).toString(16)}-7f3a-4c1e-9b2d`]],
      samples: [[1, Date.now()]],
    })) // prettier-ignore
    const { url } = nodes[(invented / 5000) % nodes.length]
    const [response] = await Promise.all([
      fetch(`${url}/api/v1/write`, { method: 'POST', body: compressed(encodeV1(series)) }),
      sleep(250),
    ])
    await response.text()
    statuses[response.status] = (statuses[response.status] ?? 0) + 1
  }
  return statuses
}

async function flood(count, flagsOf = () => []) {
  const healthy = await target(() => 2000, healthyLine)
  const added = await target(() => 2000, healthyLine)
  const bad = await target(
    () => 100_000,
    (i, scrape) => `req_total{code="200",path="/u/${scrape * 100_000 + i}"} 1\n`,
  )
  const config = (targets) => configOf([job('healthy', targets), job('bad', [bad])])
  const homes = Array.from({ length: count }, (_, i) => homeOf(config([healthy]), flagsOf(i)))
  let nodes = []
  for (const { start } of homes) nodes.push(await start())
  console.log('remote write:', await floodByRemoteWrite(nodes, floodMs))
  for (const [i, { home }] of homes.entries()) {
    home.write('prometheus.yml', config([healthy, added]))
    await fetch(`${nodes[i].url}/-/reload`, { method: 'POST' })
  }
  const hasAll = () =>
    until('all healthy series', async () => (await value(nodes[0], 'count(app_requests_total)')) === 4000, 60_000, 1000)
  await hasAll()
  expect(await value(nodes[0], 'min(min_over_time(up{job="healthy"}[1h]))')).toBe(1)
  await until(
    'the cause',
    async () => /job="bad".*req_total, whose label path/.test((await targetOf(nodes[0], 'bad')).lastError),
    30_000,
    1000,
  )
  await report('flood', nodes)
  for (const { child } of nodes) await child.stop('SIGKILL')
  nodes = await Promise.all(homes.map(({ start }) => start()))
  const startMs = Date.now()
  console.log('remote write:', await floodByRemoteWrite(nodes, floodMs / 2))
  const fresh = `count(timestamp(app_requests_total) > ${startMs / 1000})`
  await until('new samples of all healthy series', async () => (await value(nodes[0], fresh)) === 4000, 60_000, 1000)
  await report('after kill -9', nodes)
}

it('a target and a sender invent series', () => flood(1), timeoutMs)

it.skipIf(natsMissing !== '')(
  'a hive of three gets the same flood',
  async () => {
    const nats = await startNats()
    cleanups.push(() => nats.close())
    const ports = [await freePort(), await freePort(), await freePort()]
    await flood(3, (i) => [
      `--cluster.nats=${nats.url}`,
      `--cluster.name=n${i}`,
      `--web.listen-address=127.0.0.1:${ports[i]}`,
      `--cluster.address=http://127.0.0.1:${ports[i]}`,
    ])
  },
  timeoutMs,
)

it(
  'targets expose five million series at once',
  async () => {
    const huge = await target(
      () => 5_000_000,
      (i) => `req_total{code="200",path="/u/${i}"} 1\n`,
    )
    const slow = { scrape_interval: '15s', scrape_timeout: '15s' }
    const node = await homeOf(
      configOf([job('huge', [huge], slow), job('limited', [huge], { ...slow, sample_limit: 10_000 })]),
    ).start()
    await sleep(35_000)
    const errors = [(await targetOf(node, 'huge')).lastError, (await targetOf(node, 'limited')).lastError]
    console.log(errors)
    expect(errors).toEqual([
      expect.stringMatching(/memory limit.*req_total, whose label path/),
      'sample limit exceeded',
    ])
    await report('five million', [node])
  },
  timeoutMs,
)

it(
  'one series for each KiB of GOMEMLIMIT fits',
  async () => {
    const targets = Math.floor((limitMib * 0.9 * 1024) / 5000)
    const addresses = await Promise.all(Array.from({ length: targets }, () => target(() => 5000, healthyLine)))
    const node = await homeOf(configOf([job('healthy', addresses, { scrape_interval: '15s' })])).start()
    await sleep(40_000)
    await report('healthy', [node])
    expect(await value(node, 'count(app_requests_total)')).toBe(targets * 5000)
  },
  timeoutMs,
)

it(
  'one target that takes most of the head continues after a restart',
  async () => {
    const series = limitMib * 800
    const { start } = homeOf(
      configOf([
        job('large', [await target(() => series, healthyLine)], { scrape_interval: '20s', scrape_timeout: '20s' }),
      ]),
    )
    for (const what of ['one large target', 'after kill -9']) {
      const node = await start()
      await until('a scrape', async () => (await targetOf(node, 'large')).health !== 'unknown', 120_000, 1000)
      expect((await targetOf(node, 'large')).lastError, what).toBe('')
      await until('all series', async () => (await value(node, 'count(app_requests_total)')) === series, 60_000, 1000)
      await report(what, [node])
      await node.child.stop('SIGKILL')
    }
  },
  timeoutMs,
)

it(
  'range queries over 100,000 series succeed or are refused within the limit',
  async () => {
    const node = await homeOf(
      configOf([job('healthy', [await target(() => 100_000, healthyLine)], { scrape_interval: '15s' })]),
    ).start()
    await until('two scrapes', async () => (await value(node, 'sum(count_over_time(up[1m]))')) >= 2, 120_000, 1000)
    await report('before the queries', [node])
    for (const steps of [60, 240, 1000, 240]) {
      const end = Math.floor(Date.now() / 1000)
      const range = new URLSearchParams({
        query: '{__name__=~".+"}',
        start: `${end - 12}`,
        end: `${end}`,
        step: `${12 / steps}`,
        nocache: '1',
      })
      const response = await fetch(`${node.url}/api/v1/query_range?${range}`)
      if (response.ok) await response.body.pipeTo(new WritableStream())
      else expect(await response.text()).toMatch(/it needs at least .* one query may use/)
      await report(`${response.status} for ${steps} steps`, [node])
    }
  },
  timeoutMs,
)

it(
  'a start fits the limit, although the heads do not',
  async () => {
    const scrapes = Math.ceil(limitMib / 50)
    const bad = await target(
      (scrape) => (scrape < scrapes ? 250_000 : 0),
      (i, scrape) => `req_total{code="200",path="/u/${scrape}/${i}"} 1\n`,
    )
    const { home, limit, start } = homeOf(configOf([job('bad', [bad])]))
    limit.mib = Infinity
    const before = await start()
    const stored = 'sum_over_time(scrape_samples_scraped[1h])'
    await until('the flood', async () => (await value(before, stored)) >= scrapes * 250_000, 600_000, 2000)
    await sleep(2000)
    await before.child.stop('SIGKILL')
    home.write('prometheus.yml', '')
    limit.mib = limitMib
    const node = await start()
    await report(`start with ${scrapes * 250_000} series, which took ${before.peakMib} MiB`, [node])
    expect(await value(node, 'count(count_over_time(req_total{path=~"/u/.*/777"}[1h]))')).toBe(scrapes)
  },
  timeoutMs,
)

it.skipIf(missingPrograms('prometheus') !== '')(
  'a Prometheus keeps its queue empty at a limit',
  async () => {
    const { home } = homeOf('')
    home.write('limits.yml', 'limits: [{ by: job, max_series: 5000 }]')
    const server = await home.start(`--storage.limits.file=${join(home.path, 'limits.yml')}`)
    cleanups.push(() => server.stop('SIGKILL'))
    const bad = await target(
      () => 10_000,
      (i, scrape) => `req_total{path="/u/${i < 1000 ? i : scrape * 10_000 + i}"} 1\n`,
    )
    const sending = JSON.parse(configOf([job('healthy', [await target(() => 2000, healthyLine)]), job('bad', [bad])]))
    home.write(
      'sender.yml',
      JSON.stringify({
        ...sending,
        remote_write: [{ url: `${server.url}/api/v1/write`, queue_config: { batch_send_deadline: '1s' } }],
      }),
    )
    const address = `127.0.0.1:${await freePort()}`
    const sender = new Process('prometheus', [
      `--config.file=${home.path}/sender.yml`,
      `--storage.tsdb.path=${home.path}/sender`,
      `--web.listen-address=${address}`,
    ])
    cleanups.push(() => sender.stop('SIGKILL'))
    await sleep(floodMs)
    const metric = async (name) =>
      Number(
        new RegExp(`^prometheus_remote_storage_${name}\\S* (\\S+)`, 'm').exec(
          await (await fetch(`http://${address}/metrics`)).text(),
        )[1],
      )
    await until('an empty queue', async () => (await metric('samples_pending')) === 0, 10_000)
    console.log(
      `sent ${await metric('samples_total')}, retried ${await metric('samples_retried_total')}:`,
      /series limit: .*/.exec(sender.log)?.[0],
    )
    expect(await metric('samples_retried_total')).toBe(0)
    expect(await server.value('count(timestamp(app_requests_total) > time() - 12)')).toBe(2000)
    expect(await server.value('count(count_over_time(req_total[1h]))')).toBeLessThan(5000 + 4 * Math.sqrt(5000 * 8) + 8)
  },
  timeoutMs,
)
