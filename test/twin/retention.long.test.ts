// Promhive and a real Prometheus get the same three days of samples under the same size limit, with and without remote
// write. Promhive must never keep less history, apart from one block.
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { encodeSnappy } from '../../protocols/remote/snappy.ts'
import { seededRng } from '../../src/base/rng.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { program, Server, ServerHome } from '../support/server.ts'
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

async function startBoth(config: string, flags: readonly string[]): Promise<[ours: Server, theirs: Server]> {
  const home = new ServerHome({ config, flags, launcher: process.env['TWIN_LAUNCHER'] ?? program })
  onTestFinished(() => home.remove())
  const ours = await home.start('--storage.tsdb.block-reload-interval=1s')
  onTestFinished(async () => void (await ours.stop('SIGKILL')))

  const address = `127.0.0.1:${await freePort()}`
  const paths = [`--config.file=${home.path}/prometheus.yml`, `--storage.tsdb.path=${home.path}/reference`]
  const child = new Process(referenceProgram, [...paths, `--web.listen-address=${address}`, ...flags])
  const theirs = new Server(child, `http://${address}`)
  onTestFinished(async () => void (await theirs.stop('SIGKILL')))
  await until('Prometheus is ready', async () => (await fetch(`${theirs.url}/-/ready`)).ok, 60_000)
  return [ours, theirs]
}

async function write({ url }: Server, body: Uint8Array): Promise<void> {
  const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' }
  const response = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })
  expect(response.status, await response.text()).toBe(204)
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
