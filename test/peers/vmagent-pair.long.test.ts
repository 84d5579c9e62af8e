// Two real vmagents with their default queues replay a backlog over a jittering link, which reorders their requests.
// Each sample that got status 204 must be stored, or have a stored one of the partner within an interval. The last
// release gets the same requests, as a control. VMAGENT names the program.
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { WriteReceiver } from '../../src/ingest/receiver/remote-write.ts'
import { Exporter } from '../support/exporter.ts'
import { missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { RecordingAppender } from '../support/remote-write.ts'
import { program, ServerHome } from '../support/server.ts'

const vmagent = process.env['VMAGENT'] ?? 'vmagent'
const stepMs = 1_000
const backlogScrapes = 45
const jitterMs = 300

/** The samples of `scrapes_total` in a request. The value is unique to a scrape. */
async function scrapesIn(body: Uint8Array) {
  const appender = new RecordingAppender()
  const shared = { metrics: new MetricsRegistry(), nowMs: Date.now, logger: silentLogger, seed: 1 }
  await new WriteReceiver({ ...shared, appender }).receive('prometheus.WriteRequest', body)
  return appender.samples.flatMap((line) => {
    const match = /^{__name__="scrapes_total".*replica="(.)".*} (\d+) @(\d+)$/.exec(line)
    return match === null ? [] : [{ replica: match[1], value: Number(match[2]), timeMs: Number(match[3]) }]
  })
}

async function startStore(launcher: string, window: string) {
  const config = `storage: {tsdb: {out_of_order_time_window: ${window}}}`
  const flags = ['--web.enable-remote-write-receiver', '--web.remote-write-receiver.replica-label=replica']
  const home = new ServerHome({ config, flags, launcher })
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  return {
    name: `${launcher === program ? 'this checkout' : 'last release'}, window ${window}`,
    launcher,
    server,
    accepted: [],
  }
}

/** Passes each request on to all stores. While the link is down, requests wait. */
async function startLink(stores) {
  const rng = seededRng(1)
  const state = { up: Promise.resolve(), passed: Promise.resolve() }
  const pass = async (body: Uint8Array) => {
    const scrapes = await scrapesIn(body)
    const post = async ({ server, accepted }) => {
      // Delayed requests are still under way when the stores are stopped
      const response = await fetch(`${server.url}/api/v1/write`, { method: 'POST', body }).catch(() => null)
      if (response?.status === 204) accepted.push(...scrapes)
    }
    await Promise.all(stores.map(post))
  }
  const listener = await Exporter.start(async (request, response) => {
    const body = await buffer(request)
    await state.up
    await sleep(rng.below(jitterMs))
    // One at a time, so that all stores see the same order
    await (state.passed = state.passed.then(() => pass(body)))
    response.writeHead(204).end()
  })
  onTestFinished(() => listener.stop())
  return {
    url: `http://${listener.address}/api/v1/write`,
    downFor: (durationMs: number) => (state.up = sleep(durationMs)),
  }
}

function startAgent(replica: string, target: string, url: string): Process {
  const home = new ServerHome({
    config: `global: {scrape_interval: ${stepMs}ms, external_labels: {replica: ${replica}}}
scrape_configs: [{job_name: app, static_configs: [{targets: ['${target}']}]}]`,
  })
  const agent = new Process(vmagent, [
    '-httpListenAddr=127.0.0.1:0',
    `-promscrape.config=${home.path}/prometheus.yml`,
    `-promscrape.cluster.name=${replica}`,
    `-remoteWrite.tmpDataPath=${home.dataDirectory}`,
    `-remoteWrite.url=${url}`,
    '-remoteWrite.forcePromProto',
  ])
  onTestFinished(() => agent.stop('SIGKILL').then(() => home.remove()))
  return agent
}

it.skipIf(missingPrograms(vmagent)).each([
  ['both agents', ['a', 'b']],
  ['one agent', ['a']],
])('nothing is missing from the backlog of %s', { timeout: 600_000 }, async (_, survivors) => {
  const directory = temporaryDirectory()
  onTestFinished(directory.remove)
  const launchers = [program, launcherOf(releases.at(-1), directory.path)].filter((launcher) => launcher !== '')
  const stores = await Promise.all(
    launchers.flatMap((launcher) => ['0s', '1h'].map((window) => startStore(launcher, window))),
  )
  const link = await startLink(stores)
  const exporter = await Exporter.text(() => `scrapes_total ${exporter.scrapes}\n`)
  onTestFinished(() => exporter.stop())
  const agents = { a: startAgent('a', exporter.address, link.url), b: startAgent('b', exporter.address, link.url) }
  const sentSince = (replica: string, sinceMs: number) =>
    stores[0].accepted.filter((one) => one.replica === replica && one.timeMs > sinceMs).length

  await until('both agents send', () => sentSince('a', 0) > 5 && sentSince('b', 0) > 5, 120_000, 250)
  if (!survivors.includes('b')) await agents.b.stop('SIGKILL')
  const downMs = Date.now()
  await link.downFor(backlogScrapes * stepMs)
  const upMs = Date.now()
  const hasCaughtUp = () => survivors.every((replica) => sentSince(replica, upMs) > 25)
  await until('the backlog is sent', hasCaughtUp, 240_000, 250)

  for (const { name, launcher, server, accepted } of stores) {
    const [{ values }] = await server.samples('scrapes_total[1h]')
    const storedValues = new Set(values.map(([, value]) => value))
    const stored = accepted.filter(({ value }) => storedValues.has(value))
    const isKept = ({ replica, timeMs }) =>
      stored.some((one) => Math.abs(one.timeMs - timeMs) <= (one.replica === replica ? 0 : 1.1 * stepMs))
    const backlog = accepted.filter(({ timeMs }) => timeMs > downMs && timeMs < upMs)
    const overtaken = backlog.filter(({ replica, timeMs }, i) =>
      backlog.slice(0, i).some((one) => one.replica === replica && one.timeMs > timeMs),
    )
    const missing = backlog.filter((one) => !isKept(one))
    console.log(`${name}: ${backlog.length} accepted, ${overtaken.length} out of order, ${missing.length} missing`)
    if (launcher !== program) continue

    expect(overtaken.length).toBeGreaterThan(0)
    expect(missing).toEqual([])
    expect(await server.value('resets(scrapes_total[1h])')).toBe(0)
  }
})
