// One of two machines is dead for days, together with NATS. The survivor has 512 MiB, and gets those days by remote
// write, as quickly as it takes them. Then it scrapes and pages, is killed, starts again, and the other machine
// returns.
//
//   BENCH=1 npx vitest run test/bench/long-outage     # HOURS, SERIES and SHARDS change the sizes
import { execFileSync } from 'node:child_process'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { hourMs, realHive } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const isFull = process.env['BENCH'] === '1'
const hours = Number(process.env['HOURS'] ?? (isFull ? 72 : 9))
const seriesCount = Number(process.env['SERIES'] ?? (isFull ? 20_000 : 1_000))
const limitMiB = 512
const intervalMs = 15_000
const seriesPerRequest = 1_000
const samplesPerRequest = 20
const stepTimeoutMs = 1_200_000

/**
 * The encoded samples of a series end its message. Each has three bytes of tags and length, its value, a tag, and its
 * time.
 */
const sampleLayout = { bytes: 18, valueAt: 3 }
const encodedSeries = new Map()

const encodeSeries = (labels, samples) => Buffer.from(encodeV1([{ labels: Object.entries(labels), samples }]))

/**
 * Half of the series are constant, and the others count. A twentieth belong to pods that are replaced every hour.
 * Only the samples are written anew, because encoding everything would take as long as the server does to store it.
 */
function requestOf(firstSeries, firstStep, startMs) {
  const samples = Array.from({ length: samplesPerRequest }, (_, i) => [1, startMs + (firstStep + i) * intervalMs])
  const encodedSamples = encodeSeries({}, samples).subarray(-samplesPerRequest * sampleLayout.bytes)
  const messages = []
  for (let index = firstSeries; index < firstSeries + seriesPerRequest; index++) {
    const pod = `pod-${index}-${index % 20 === 0 ? Math.floor((firstStep * intervalMs) / hourMs) : 0}`
    if (!encodedSeries.has(pod))
      encodedSeries.set(pod, encodeSeries({ __name__: `load_${index % 199}`, job: 'load', pod }, samples))
    const message = encodedSeries.get(pod)
    const samplesAt = message.length - encodedSamples.length
    message.set(encodedSamples, samplesAt)
    for (let i = 0, step = firstStep; i < samplesPerRequest; i++, step++) {
      const value = index % 2 === 0 ? index : step * 100 + ((step * index) % 97)
      message.writeDoubleLE(value, samplesAt + i * sampleLayout.bytes + sampleLayout.valueAt)
    }
    messages.push(message)
  }
  return compressed(Buffer.concat(messages))
}

async function writeSteps({ url }, firstStep, startMs) {
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  const requests = Array.from({ length: seriesCount / seriesPerRequest }, async (_, i) => {
    const response = await fetch(`${url}/api/v1/write`, {
      method: 'POST',
      headers,
      body: requestOf(i * seriesPerRequest, firstStep, startMs),
    })
    expect(response.status, await response.text()).toBe(204)
  })
  await Promise.all(requests)
}

/** A target whose outages never end, and the pager. */
async function startSite() {
  const site = { outages: 0, pages: [], port: await freePort() }
  const respond = async (request, response) => {
    if (request.method === 'POST')
      for (const { labels, status } of JSON.parse(await text(request)).alerts)
        site.pages.push(`${labels.outage} ${status}`)
    response.setHeader('Content-Type', 'text/plain')
    response.end(Array.from({ length: site.outages }, (_, i) => `errors{outage="${i + 1}"} 1\n`).join(''))
  }
  const server = createServer((request, response) => void respond(request, response)).listen(site.port, '127.0.0.1')
  onTestFinished(() => void server.close())
  return site
}

it.skipIf(natsMissing !== '')(
  'a survivor pages and keeps all samples within its memory',
  { timeout: 3 * stepTimeoutMs },
  async () => {
    const site = await startSite()
    const rules = [
      { record: 'outage:errors', expr: 'sum by (outage) (errors)' },
      { alert: 'Errors', expr: 'outage:errors > 0' },
    ]
    const files = {
      'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules }] }),
      'alertmanager.yml': JSON.stringify({
        route: { receiver: 'pager', group_by: ['...'], group_wait: '1s', group_interval: '5s' },
        receivers: [{ name: 'pager', webhook_configs: [{ url: `http://127.0.0.1:${site.port}` }] }],
      }),
    }
    const wrap = () => ['env', `GOMEMLIMIT=${limitMiB}MiB`]
    const hive = await realHive(
      [`--cluster.shards=${process.env['SHARDS'] ?? 1}`],
      { files, wrap },
      { hasDefaultStorage: true },
    )
    const { servers, homes, nats } = hive
    const start = async (name) => {
      const home = await hive.prepare(name)
      servers[name] = await home.start(
        `--alertmanager.config.file=${home.path}/alertmanager.yml`,
        '--alertmanager.web.listen-address=127.0.0.1:0',
      )
    }

    const steps = (hours * hourMs) / intervalMs
    const endMs = Date.now()
    const startMs = endMs - hours * hourMs
    /** The counts of two metrics stand for all. */
    const expectAllSamples = async (server) => {
      for (const metric of [0, 7])
        expect(await server.value(`sum(count_over_time(load_${metric}[${hours + 1}h]))`, endMs)).toBe(
          Math.ceil((seriesCount - metric) / 199) * steps,
        )
    }
    const secondsToPage = async () => {
      const beganMs = Date.now()
      const page = `${++site.outages} firing`
      await until('the page arrives', () => site.pages.includes(page), stepTimeoutMs)
      return Math.round((Date.now() - beganMs) / 1000)
    }
    const report = (phase, name, more) => {
      const { pid } = servers[name].process
      const peakMiB = Math.round(mebibytesOf(pid, 'VmHWM'))
      const diskMiB = Number.parseInt(
        execFileSync('sh', ['-c', 'du -sm "$0" || true', homes[name].dataDirectory], { encoding: 'utf8' }),
      )
      console.log(`${phase}, node ${name}: ${JSON.stringify({ peakMiB, diskMiB, cpu: cpuOf(pid), ...more })}`)
      expect.soft(peakMiB).toBeLessThan(limitMiB)
    }

    await start('a')
    await start('b')
    await hive.settled()
    await writeSteps(servers.b, 0, startMs)
    await Promise.all([servers.a.stop('SIGKILL'), nats.kill(0)])
    for (let step = samplesPerRequest; step < steps; step += samplesPerRequest)
      await writeSteps(servers.b, step, startMs)

    const config = JSON.stringify({
      global: { scrape_interval: '5s', evaluation_interval: '5s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'site', static_configs: [{ targets: [`127.0.0.1:${site.port}`] }] }],
    })
    homes.a.write('prometheus.yml', config)
    await hive.configure(config, ['b'])
    await expectAllSamples(servers.b)
    report(`after ${hours} hours`, 'b', { pageSeconds: await secondsToPage() })

    await servers.b.stop('SIGKILL')
    const [pageSeconds] = await Promise.all([secondsToPage(), start('b')])
    await expectAllSamples(servers.b)
    report('after a kill', 'b', { pageSeconds })

    const returnedMs = Date.now()
    await nats.restart(0)
    await start('a')
    const pagesSeconds = []
    do {
      // Counting days of samples after every page would slow the replay down
      if (pagesSeconds.length % 10 === 0) await expectAllSamples(servers.a)
      pagesSeconds.push(await secondsToPage())
    } while ((await servers.b.metric('promhive_cluster_records_kept')) > 0)
    await hive.settled()
    const seconds = Math.round((Date.now() - returnedMs) / 1000)
    for (const name of ['a', 'b'])
      report('after the return', name, { seconds, slowestPageSeconds: Math.max(...pagesSeconds) })

    await servers.b.stop('SIGKILL')
    await expectAllSamples(servers.a)
    expect(site.pages.filter((page) => page.endsWith('resolved'))).toEqual([])
  },
)
