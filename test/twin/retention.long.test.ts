// Promhive and a real Prometheus get the same three days of samples under the same size limit, with and without remote
// write. Promhive must never keep less history, apart from one block. On a nearly full disk, it must store samples for
// at least as long as Prometheus, and as the last release without a reserve.
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { encodeSnappy } from '../../protocols/remote/snappy.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { onDiskOf } from '../support/hive/real-hive.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { compressed, encodeV1, type WireSeries } from '../support/remote-write.ts'
import { program, Server, ServerHome, type ServerOptions } from '../support/server.ts'
import { referenceMissing, referenceProgram } from './reference.ts'

const hourMs = 3_600_000
const hours = 72
const intervalMs = 15_000
const samplesPerRequest = 20
/** The largest blocks that a retention time of four days allows. */
const blockHours = 6

const varint = (n: number): number[] => (n < 128 ? [n] : [(n % 128) + 128, ...varint(Math.floor(n / 128))])
const field = (tag: number, bytes: readonly number[]): number[] => [tag * 8 + 2, ...varint(bytes.length), ...bytes]
const text = (tag: number, value: string): number[] => field(tag, [...Buffer.from(value)])

/** Makes requests with noisy values. It fills in a template, because an encoder would be slower than the servers. */
function requestMaker(series: number): (fromMs: number) => Uint8Array {
  const rng = seededRng(1)
  const sample = field(2, [9, ...new Uint8Array(8), 16, ...varint(Date.now())])
  const samples = Array.from({ length: samplesPerRequest }, () => sample).flat()
  const name = (i: number): number[] => field(1, [...text(1, '__name__'), ...text(2, `m${10_000 + i}`)])
  const message = Buffer.concat(
    Array.from({ length: series }, (_, i) => Buffer.from(field(1, [...name(i), ...samples]))),
  )
  const seriesBytes = message.length / series
  return (fromMs) => {
    for (let n = 0; n < samplesPerRequest; n++) {
      const time = Uint8Array.from(varint(fromMs + n * intervalMs))
      for (let at = seriesBytes - samples.length + n * sample.length; at < message.length; at += seriesBytes) {
        message.writeDoubleLE(rng.next() / 3, at + 3)
        message.set(time, at + 12)
      }
    }
    return encodeSnappy(message).slice()
  }
}

/** An entry of `remote_write` whose receiver responds with this status. One series is enough to hold the whole log. */
async function endpoint(status: number): Promise<object> {
  const receiver = createServer((request, response) =>
    request.resume().on('end', () => response.writeHead(status).end()),
  )
  const port = await freePort()
  await new Promise<void>((resolve) => receiver.listen(port, '127.0.0.1', resolve))
  onTestFinished(() => receiver.close().closeAllConnections())
  return {
    url: `http://127.0.0.1:${port}/`,
    write_relabel_configs: [{ source_labels: ['__name__'], regex: 'm10000', action: 'keep' }],
    queue_config: { batch_send_deadline: '100ms' },
  }
}

const ownLauncher = process.env['TWIN_LAUNCHER'] ?? program

function homeOf(options: ServerOptions): ServerHome {
  const home = new ServerHome(options)
  onTestFinished(() => home.remove())
  return home
}

async function startPromhive(options: ServerOptions): Promise<Server> {
  const server = await homeOf(options).start('--storage.tsdb.block-reload-interval=1s')
  onTestFinished(async () => void (await server.stop('SIGKILL')))
  return server
}

async function startPrometheus(options: ServerOptions): Promise<Server> {
  const { path, dataDirectory, wrap } = homeOf(options)
  const address = `127.0.0.1:${await freePort()}`
  const paths = [`--config.file=${path}/prometheus.yml`, `--storage.tsdb.path=${dataDirectory}`]
  const [command, ...words] = [...wrap, referenceProgram, ...paths, `--web.listen-address=${address}`]
  const server = new Server(new Process(command!, [...words, ...(options.flags ?? [])]), `http://${address}`)
  onTestFinished(async () => void (await server.stop('SIGKILL')))
  await until('Prometheus is ready', async () => (await fetch(`${server.url}/-/ready`)).ok, 60_000)
  return server
}

async function startBoth(config: string, flags: readonly string[]): Promise<[ours: Server, theirs: Server]> {
  return [await startPromhive({ config, flags, launcher: ownLauncher }), await startPrometheus({ config, flags })]
}

async function post({ url }: Server, body: Uint8Array): Promise<Readonly<{ status: number; text: string }>> {
  const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' }
  const response = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })
  return { status: response.status, text: await response.text() }
}

async function write(server: Server, body: Uint8Array): Promise<void> {
  const { status, text } = await post(server, body)
  expect(status, text).toBe(204)
}

const keptHours = async (server: Server): Promise<number> =>
  ((await server.value('count_over_time(m10000[7d])'))! * intervalMs) / hourMs

describe.skipIf(referenceMissing).each([
  { limit: '30MB', series: 300 },
  { limit: '256MB', series: 2500 },
  { limit: 'none', series: 300 },
])(`size limit $limit ${referenceMissing}`, ({ limit, series }) => {
  it.each([
    ['no', null],
    ['a healthy', 204],
    ['a dead', 503],
  ])('with %s endpoint', { timeout: 1_200_000 }, async (kind, status) => {
    const hasLimit = limit !== 'none'
    const [ours, theirs] = await startBoth(
      JSON.stringify({ remote_write: status === null ? [] : [await endpoint(status)] }),
      [
        '--web.enable-remote-write-receiver',
        '--storage.tsdb.retention.time=4d',
        ...(hasLimit ? [`--storage.tsdb.retention.size=${limit}`] : []),
      ],
    )

    const requestFrom = requestMaker(series)
    const startMs = (Math.floor(Date.now() / hourMs) - hours) * hourMs
    const leads: number[] = []
    for (let hour = 0; hour < hours; hour++) {
      // Retention runs about once for each hour of samples
      const pace = sleep(1_000)
      for (let ms = 0; ms < hourMs; ms += samplesPerRequest * intervalMs) {
        const body = requestFrom(startMs + hour * hourMs + ms)
        await Promise.all([write(ours, body), write(theirs, body)])
      }
      await pace
      leads.push((await keptHours(ours)) - (await keptHours(theirs)))
    }

    const kept = [await keptHours(ours), await keptHours(theirs)]
    console.log(
      `${limit}, ${kind} endpoint: ${kept.join(' and ')} hours; lead ${Math.min(...leads)} to ${Math.max(...leads)}`,
    )
    expect(Math.min(...leads)).toBeGreaterThanOrEqual(-blockHours)
    expect(kept.map((some) => some < hours)).toEqual([hasLimit, hasLimit])

    const notices = JSON.stringify(await ours.api('notifications'))
    const dropsBacklog = hasLimit && status === 503
    for (const said of [notices, ours.log])
      expect([/before their retention time/.test(said), /given up/.test(said)]).toEqual([hasLimit, dropsBacklog])
  })
})

const diskMiB = 100
const fullDiskHours = 10 * 24
const releaseWithoutReserve = '6b3aa632'

/** An hour of 400 series of containers, with a sample a minute. Labels take most of an unmerged block. */
function containerRequest(startMs: number, hour: number): Uint8Array {
  const series = Array.from({ length: 400 }, (_, i): WireSeries => {
    const pod = Math.floor(i / 20)
    const labels = {
      __name__: `container_metric_${i % 20}`,
      container: 'app',
      id: `/kubepods/burstable/pod${pod}`,
      instance: `node${pod % 3}:10250`,
      job: 'kubelet',
      namespace: `team${pod % 7}`,
      pod: `web-${pod}`,
    }
    const minutes = Array.from({ length: 60 }, (_, minute) => hour * 60 + minute)
    return {
      labels: Object.entries(labels),
      samples: minutes.map((minute) => [i % 3 === 0 ? minute : 1, startMs + minute * 60_000]),
    }
  })
  return new Uint8Array(compressed(encodeV1(series)))
}

/** Time runs much faster here than merges expect, so a server gets some seconds to free space. */
async function stores(server: Server, body: Uint8Array): Promise<boolean> {
  for (let attempt = 0; attempt < 5; attempt++) {
    // Prometheus may end on a full disk
    const response = await post(server, body).catch(() => null)
    if (response?.status === 204) return true
    await sleep(1_000)
  }
  return false
}

describe.skipIf(referenceMissing || !canMount())(`a nearly full disk ${referenceMissing}`, () => {
  it.for([90, 95, 99])('starts %i percent full', { timeout: 1_200_000 }, async (percent, { skip }) => {
    const directory = temporaryDirectory()
    onTestFinished(() => directory.remove())
    const olderLauncher = launcherOf(releaseWithoutReserve, directory.path)
    if (olderLauncher === '') skip()

    const fill = `fallocate -l ${(diskMiB * percent) / 100}MiB "$0/other-files" && exec "$@"`
    const wrap = (data: string): string[] => [...onDiskOf(`${diskMiB}m`)(data), 'sh', '-c', fill, data]
    const flags = ['--web.enable-remote-write-receiver', '--storage.tsdb.retention.time=8d']
    const options = { config: '{}', flags, wrap }
    // By default, Prometheus allocates 512 MiB for each new block, and so could not write any on this disk
    const smallSegments = '--storage.tsdb.max-block-chunk-segment-size=1MB'
    const servers = {
      ours: await startPromhive({ ...options, launcher: ownLauncher }),
      older: await startPromhive({ ...options, launcher: olderLauncher }),
      prometheus: await startPrometheus({ ...options, flags: [...flags, smallSegments] }),
    }

    const stored = { ours: 0, older: 0, prometheus: 0 }
    const startMs = (Math.floor(Date.now() / (2 * hourMs)) * 2 - fullDiskHours) * hourMs
    for (let hour = 0; hour < fullDiskHours; hour++) {
      const names = (['ours', 'older', 'prometheus'] as const).filter((name) => stored[name] === hour)
      if (names.length === 0) break

      const pace = sleep(500)
      const body = containerRequest(startMs, hour)
      await Promise.all(
        names.map(async (name) => {
          if (await stores(servers[name], body)) stored[name]++
        }),
      )
      await pace
    }

    console.log(`${percent} % full, hours stored of ${fullDiskHours}: ${JSON.stringify(stored)}`)
    expect(stored.ours).toBeGreaterThanOrEqual(Math.max(stored.older, stored.prometheus))
    const hoursInWeek = Math.min(stored.ours, 7 * 24)
    const lastMs = startMs + stored.ours * hourMs - 1
    expect(await servers.ours.value('sum(count_over_time(container_metric_0[7d]))', lastMs)).toBe(20 * 60 * hoursInWeek)
  })
})
