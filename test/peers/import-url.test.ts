// `tsdb create-blocks-from url` reads a real Prometheus through a proxy that cuts responses, and is killed meanwhile.
// PROMETHEUS names the program.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { wholeFramesLength } from '../../protocols/remote/read-chunks.ts'
import { readRequestHeaders } from '../../protocols/remote/read-client.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { compressed, encodeV1, type WireSeries } from '../support/remote-write.ts'
import { node, program, Server, ServerHome } from '../support/server.ts'
import { samplesInBlocks, storedSamples } from '../support/tsdb/stored-samples.ts'

const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const disk = nodeDisk()
const nowMs = Date.now()
/** Prometheus accepts samples of the last hour. */
const times = Array.from({ length: 330 }, (_, i) => nowMs - (330 - i) * 10_000)

const series: WireSeries[] = [
  ...['a', 'b\n"', 'ü😀'].map((name) => ({
    labels: Object.entries({ __name__: 'm', name }),
    samples: times.map((ms, i) => [i % 100 === 50 ? staleNaN : i === 7 ? NaN : Math.sin(i), ms] as const),
  })),
  {
    labels: [['__name__', 'h']],
    histograms: times.map((timeMs, i) => {
      const count = 1 + (i % 200)
      return { timeMs, countInt: count, sum: i, positiveSpans: [[0, 1]], positiveDeltas: [count] }
    }),
  },
]

async function startSource(): Promise<Server> {
  const data = temporaryDirectory()
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=/dev/null', `--storage.tsdb.path=${data.path}`, `--web.listen-address=${address}`]
  const features = ['--web.enable-remote-write-receiver', '--enable-feature=native-histograms']
  const source = new Server(new Process(prometheus, [...flags, ...features]), `http://${address}`)
  onTestFinished(() => source.process.stop('SIGKILL').then(() => data.remove()))
  await until('Prometheus is ready', async () => (await fetch(`${source.url}/-/ready`)).ok)

  // JavaScript may have set the quiet bit of the staleness markers, with which Prometheus would not recognize them
  const hex = Buffer.from(encodeV1(series)).toString('hex').replaceAll('020000000000f87f', '020000000000f07f')
  const body = Buffer.from(compressed(Buffer.from(hex, 'hex')))
  const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
  const response = await fetch(`${source.url}/api/v1/write`, { method: 'POST', headers, body })
  expect(response.status, await response.text()).toBe(204)
  return source
}

/** `change` gets each response with samples. */
async function startProxy(target: string, change: (body: Buffer) => Buffer): Promise<string> {
  const forward = async (request, response) => {
    if (request.method !== 'POST') return response.writeHead(404).end()
    const sent = { method: 'POST', headers: readRequestHeaders, body: await buffer(request) }
    const original = await fetch(target + request.url, sent)
    const body = Buffer.from(await original.arrayBuffer())
    response.writeHead(original.status, { 'content-type': original.headers.get('content-type')! })
    return response.end(body.length > 0 ? change(body) : body)
  }
  const proxy = createServer((request, response) => void forward(request, response))
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => proxy.close().closeAllConnections())
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
}

it.skipIf(missingPrograms(prometheus))('imports each sample of a Prometheus once', async () => {
  const source = await startSource()
  const home = new ServerHome({ config: '' })
  onTestFinished(() => home.remove())

  let command: Process
  const withoutLastFrames = (body: Buffer) =>
    body.subarray(0, wholeFramesLength(body.subarray(0, body.length / 2), 1e6))
  const kill = (body: Buffer) => (command.signal('SIGKILL'), body)
  const whole = (body: Buffer) => body
  // The first response of a run, and that after a cut, only serves to find the sample that marks the end of others
  const changes = [
    whole,
    withoutLastFrames,
    whole,
    whole,
    kill,
    whole,
    (body: Buffer) => body.subarray(0, -3),
    whole,
    kill,
  ]
  const url = await startProxy(source.url, (body) => (changes.shift() ?? whole)(body))

  const logs: string[] = []
  for (const exit of ['SIGKILL', 'SIGKILL', 0]) {
    const words = [
      'tool',
      'tsdb',
      'create-blocks-from',
      'url',
      url,
      home.dataDirectory,
      `--start=${times[0] / 1000 - 1}`,
    ]
    command = new Process(node, [program, ...words])
    expect(await command.exited, command.log).toBe(exit)
    logs.push(command.log)
  }
  expect(logs[0]).toContain('the response is cut off')
  expect(logs[1]).toContain('the response ends within a frame')

  const stored = await storedSamples(disk, home.dataDirectory)
  const valueAt = (i: number) => (i % 100 === 50 ? 'stale' : i === 7 ? NaN : Math.sin(i))
  expect(stored['{__name__="m", name="ü😀"}']).toEqual(times.map((ms, i) => `${ms}=${valueAt(i)}`))
  expect(samplesInBlocks(disk, home.dataDirectory)).toBe(series.length * times.length)

  const server = await home.start()
  onTestFinished(async () => void (await server.stop('SIGKILL')))
  for (const query of ['m[2h]', 'h[2h]']) {
    const resultOf = async ({ url }: Server) => {
      const { data } = await (await fetch(`${url}/api/v1/query?query=${query}&time=${nowMs / 1000}`)).json()
      return new Set(data.result)
    }
    expect(await resultOf(server)).toEqual(await resultOf(source))
  }
})
