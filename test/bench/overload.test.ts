// A target and a remote-write sender invent series without end, while twenty clients send the heaviest queries, and
// careless rules make alerts. A watchdog kills every process that exceeds the memory limit. Needs Linux, and a build.
//
//   BENCH=1 OVERLOAD_SHAPE=node|hive|prometheus OVERLOAD_MIB=500 OVERLOAD_SECONDS=600 \
//     npx vitest run test/bench/overload.test.ts
//
// OVERLOAD_PROMETHEUS names the program of the shape `prometheus`, whose figures are printed but not checked.
// OVERLOAD_WORKERS sets --storage.workers.
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { carelessRules } from '../support/careless-rules.ts'
import { Exporter } from '../support/exporter.ts'
import { startNats } from '../support/nats/server.ts'
import { alertLists, lines, ordinary, sendNewSeries, sendQueries, Tally } from '../support/overload/load.ts'
import { residentMib, Watchdog } from '../support/overload/watchdog.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, Server } from '../support/server.ts'

const {
  OVERLOAD_SHAPE: shape = 'node',
  OVERLOAD_PROMETHEUS: prometheus = 'prometheus',
  OVERLOAD_WORKERS: workers,
} = process.env
const limitMib = Number(process.env['OVERLOAD_MIB'] ?? 500)
const loadMs = Number(process.env['OVERLOAD_SECONDS'] ?? 120) * 1000
const intervalMs = 5_000
const holdMs = 10_000
/**
 * A scrape sees the fault, an evaluation sees the sample, and the hold ends at a later evaluation. One more interval is
 * for the work.
 */
const alertMsMax = holdMs + 4 * intervalMs

async function startPeers() {
  const state = { isFlooding: false, isBroken: false, hasGrown: false, users: 0, alertedMs: null }
  const wide = lines(20_000, (i) => `wide_total{item="${i >> 2}",kind="k${i & 3}"} ${i}`)
  const peers = {
    healthy: await Exporter.text(
      () => `broken ${Number(state.isBroken)}\n${lines(state.hasGrown ? 200 : 100, (i) => `steady{n="${i}"} 1`)}`,
    ),
    wide: await Exporter.text(() => wide),
    flood: await Exporter.text(() =>
      lines(
        state.isFlooding ? 50_000 : 5,
        (i) => `requests_total{code="${200 + (i % 3)}",user_id="${state.isFlooding ? state.users++ : i}"} 1`,
      ),
    ),
    alertmanager: await Exporter.start((request, response) => {
      const chunks = []
      request.on('data', (chunk) => chunks.push(chunk))
      request.on('end', () => {
        if (Buffer.concat(chunks).includes('"Broken"')) state.alertedMs ??= Date.now()
        response.end()
      })
    }),
  }
  onTestFinished(async () => void (await Promise.all(Object.values(peers).map((peer) => peer.stop()))))
  return { state, peers }
}

/** Returns a function for each node that starts it, also again after a kill. */
async function prepareNodes({ alertmanager, ...jobs }) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const config = {
    global: {
      scrape_interval: `${intervalMs}ms`,
      scrape_timeout: `${intervalMs}ms`,
      evaluation_interval: `${intervalMs}ms`,
    },
    rule_files: ['rules.yml'],
    alerting: { alertmanagers: [{ static_configs: [{ targets: [alertmanager.address] }] }] },
    scrape_configs: Object.entries(jobs).map(([name, { address }]) => ({
      job_name: name,
      static_configs: [{ targets: [address] }],
    })),
  }
  const rule = { alert: 'Broken', expr: 'broken{job="healthy"} == 1', for: `${holdMs}ms` }
  const careless = carelessRules('wide_total{kind="k0",item=~".{1,3}"}').map((one) => ({
    name: one.alert,
    rules: [one],
  }))
  writeFileSync(`${path}/prometheus.yml`, JSON.stringify(config))
  writeFileSync(`${path}/rules.yml`, JSON.stringify({ groups: [{ name: 'healthy', rules: [rule] }, ...careless] }))
  const nats = shape === 'hive' ? await startNats() : null
  onTestFinished(() => nats?.close())
  const ports = await Promise.all(Array.from({ length: nats === null ? 1 : 3 }, freePort))
  return ports.map((port, i) => async () => {
    const flags = [
      `--config.file=${path}/prometheus.yml`,
      `--storage.tsdb.path=${path}/data${i}`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--web.enable-remote-write-receiver',
      ...(workers === undefined ? [] : [`--storage.workers=${workers}`]),
      ...(nats === null ? [] : [`--cluster.nats=${nats.addresses.join(',')}`, `--cluster.name=n${i}`]),
    ]
    // What both programs would derive from a container's limit
    const env = { GOMEMLIMIT: `${Math.floor(limitMib * 0.9)}MiB` }
    const child =
      shape === 'prometheus'
        ? new Process(prometheus, flags, env)
        : new Process(node, [program, 'serve', ...flags], env)
    onTestFinished(async () => void (child.ended || (await child.stop('SIGKILL'))))
    const server = Object.assign(new Server(child, `http://127.0.0.1:${port}`), {
      watchdog: new Watchdog(child, limitMib),
    })
    await until(
      'the server is ready',
      async () => child.ended || (await fetch(`${server.url}/-/ready`)).ok,
      300_000,
      200,
    )
    return server
  })
}

/** The scrapes of the healthy job between two times, and how many of them failed or are missing. */
async function healthyScrapes(server, fromMs, toMs) {
  const [{ values }] = await server.samples(`up{job="healthy"}[${toMs - fromMs}ms]`, toMs)
  const good = values.filter(([, value]) => value === 1).map(([timeMs]) => timeMs)
  const gaps = [...good, toMs + intervalMs / 2].map((timeMs, i) => timeMs - (good[i - 1] ?? fromMs - intervalMs / 2))
  const isEdge = (i) => i === 0 || i === good.length
  const missed = gaps.map((ms, i) => (isEdge(i) ? Math.floor(ms / intervalMs - 0.6) : Math.round(ms / intervalMs) - 1))
  return { good: good.length, lost: missed.reduce((sum, count) => sum + Math.max(0, count), 0) }
}

/** What the cardinality page shows: the two metrics that grew most, each with the label that has the most values. */
async function causes(server) {
  const growth = async (selector) => {
    const response = await fetch(
      `${server.url}/api/promhive/cardinality/growth?${new URLSearchParams({ 'match[]': selector })}`,
    )
    const { data, error } = await response.json()
    if (error !== undefined) throw new Error(error)
    return data
  }
  const metrics = (await growth('')).seriesByMetricName.slice(0, 2).map(({ name }) => name)
  return (await Promise.all(metrics.map(async (name) => `${name}{${(await growth(name)).cause.label}}`))).sort((a, b) =>
    a.localeCompare(b),
  )
}

it.runIf(process.env['BENCH'] === '1')(
  `${shape} with ${limitMib} MiB under overload`,
  { timeout: loadMs + 900_000 },
  async () => {
    const report = (what, value) => console.log(`${what}: ${String(value)}`)
    const check = (what, value, expected) => {
      report(what, typeof value === 'object' ? JSON.stringify(value) : value)
      if (shape !== 'prometheus') expect.soft(value, what).toEqual(expected)
    }
    const orFailure = (asked) => asked.catch(({ message }) => `failed: ${message}`)
    const checkMemory = (when, servers) => {
      const peaks = servers.map(({ watchdog }) => watchdog.peakMib)
      check(
        `peak memory ${when}, MiB`,
        peaks,
        expect.toSatisfy(() => peaks.every((mib) => mib < 0.92 * limitMib)),
      )
      check(`processes that ended ${when}`, servers.filter(({ process }) => process.ended).length, 0)
      for (const { process, log } of servers) if (process.ended) console.log(log.slice(-3_000))
    }
    const { state, peers } = await startPeers()
    const starts = await prepareNodes(peers)
    let servers = []
    for (const start of starts) servers.push(await start())
    const urls = servers.map(({ url }) => url)
    await until(
      'all jobs are scraped',
      async () => (await servers[0].value('count(count_over_time(up[1m]) >= 4)')) === 3,
      120_000,
      1_000,
    )

    const stop = new AbortController()
    onTestFinished(() => stop.abort())
    const writes = new Tally()
    const queries = new Tally()
    const writeMessages = new Map()
    const queryMessages = new Map()
    const panels = new Tally()
    const lists = new Tally()
    const startMs = Date.now()
    state.isFlooding = true
    const load = [
      sendNewSeries(urls, stop.signal, writes, writeMessages),
      ...Array.from({ length: 20 }, (_, client) =>
        sendQueries(urls[client % urls.length], client, stop.signal, queries, queryMessages),
      ),
      sendQueries(urls[0], 0, stop.signal, panels, new Map(), ordinary),
      sendQueries(urls[0], 0, stop.signal, lists, new Map(), alertLists, intervalMs),
    ]
    const timeline = []
    let brokenMs = null
    while (Date.now() < startMs + loadMs && !servers.some(({ process }) => process.ended)) {
      if (Date.now() >= startMs + (timeline.length * loadMs) / 12)
        timeline.push(Math.max(...servers.map(({ process }) => residentMib(process.pid))))
      // Near the end, when the limits have been reached
      if (Date.now() > startMs + loadMs - alertMsMax - 10_000) {
        state.isBroken = state.hasGrown = true
        brokenMs ??= Date.now()
      }
      await sleep(200)
    }
    const endMs = Date.now()
    const pageStartMs = Date.now()
    const named = shape === 'prometheus' ? null : await orFailure(causes(servers.at(-1)))
    const pageMs = Date.now() - pageStartMs
    stop.abort()
    await Promise.all(load)
    const series = await orFailure(servers[0].api('status/tsdb').then(({ headStats }) => headStats.numSeries))

    check(
      'seconds under load',
      Math.floor((endMs - startMs) / 1000),
      expect.toSatisfy((seconds) => seconds >= loadMs / 1000),
    )
    checkMemory('under load', servers)
    report('memory of the largest process over time, MiB', timeline.join(' '))
    report('series in the head', series)
    report('responses to remote write', writes)
    report('responses to queries (0: broken off)', queries)
    for (const [status, text] of [...writeMessages, ...queryMessages])
      report(`  the last ${status}`, text.trim().slice(0, 400))
    check(
      'queries that succeeded',
      queries.get('200') ?? 0,
      expect.toSatisfy((count) => count > 0),
    )
    check('responses to an ordinary dashboard', String(panels), expect.stringMatching(/^\d+ × 200$/))
    check('lists of alerts', String(lists), expect.stringMatching(/^\d+ × 200$/))
    const rulesOf = ({ groups }) =>
      groups.map(({ name, rules: [rule] }) => `\n  ${name}: ${rule.alerts.length} alerts ${rule.lastError ?? ''}`)
    report('rules', await orFailure(servers[0].api('rules').then(rulesOf)))
    const scrapes = await orFailure(healthyScrapes(servers[0], startMs, endMs))
    check('scrapes of the healthy job', scrapes, { good: expect.any(Number), lost: 0 })
    check('series of the healthy job after it doubled', await orFailure(servers[0].value('count(steady)')), 200)
    const alertMs = state.alertedMs === null ? null : state.alertedMs - brokenMs
    check(
      `ms until its alert with for: 10s, at most ${alertMsMax}`,
      alertMs,
      expect.toSatisfy((ms) => ms >= holdMs && ms <= alertMsMax),
    )
    if (named !== null)
      check(`the page names, after ${pageMs} ms`, named, ['requests_total{user_id}', 'session_seconds{session_id}'])

    // The target goes on inventing series during the start
    await Promise.all(servers.map(async ({ process }) => process.ended || process.stop('SIGKILL')))
    const killedMs = Date.now()
    servers = await Promise.all(starts.map((start) => start()))
    report('seconds until ready after kill -9', Math.round((Date.now() - killedMs) / 1000))
    await sleep(4 * intervalMs)
    check(
      'scrapes of the healthy job after kill -9',
      await orFailure(healthyScrapes(servers[0], startMs, endMs)),
      scrapes,
    )
    checkMemory('after kill -9', servers)
  },
)
