// Behaviour of Prometheus and Pushgateway that needs their whole process: a bare path as the external URL,
// and statuses of OTLP with a real storage.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { cumulative, nanos, requestOf } from '../support/otlp.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, Server, ServerHome } from '../support/server.ts'

let home: ServerHome
let server: Server
beforeAll(async () => {
  home = new ServerHome({
    config: '{}',
    flags: ['--storage.workers=1', '--web.enable-otlp-receiver', '--web.external-url=prom'],
  })
  const started = await home.start()
  server = new Server(started.process, `${started.url}/prom`)
})
afterAll(async () => {
  await server?.stop()
  home.remove()
})

it('the server and the Pushgateway serve below a bare path', async () => {
  expect((await fetch(`${server.url}/-/ready`)).status).toBe(200)
  const address = `127.0.0.1:${await freePort()}`
  const pushgateway = new Process(node, [
    program,
    'pushgateway',
    `--web.listen-address=${address}`,
    '--web.external-url=push',
  ])
  onTestFinished(() => pushgateway.stop())
  const push = () => fetch(`http://${address}/push/metrics/job/a`, { method: 'POST', body: 'm 1\n' })
  expect((await until('the Pushgateway listens', push, 30_000)).status).toBe(200)
})

const send = async (resource: Record<string, string>, ...metrics: unknown[]) => {
  const init = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: requestOf(resource, metrics) }
  const response = await fetch(`${server.url}/api/v1/otlp/v1/metrics`, init)
  return [response.status, Number((await response.json()).partialSuccess?.rejectedDataPoints ?? 0)]
}
const nowMs = Date.now()
const gauge = (name: string, agoMs: number) => ({
  name,
  gauge: { dataPoints: [{ timeUnixNano: nanos(nowMs - agoMs), asDouble: 1 }] },
})

it('OTLP: a late sample of target_info does not reject a stored batch', async () => {
  const resource = { 'service.name': 'shop', 'host.name': 'h' }
  expect(await send(resource, gauge('a', 1_000))).toEqual([200, 0])
  expect(await send(resource, gauge('b', 2_000))).toEqual([200, 0])
  expect([await server.value('b'), await server.value('target_info')]).toEqual([1, 1])
  expect((await send(resource, gauge('a', 3_000)))[0]).toBe(400)
})

it('OTLP: the many samples of a late histogram do not reject a stored data point', async () => {
  const histogram = (agoMs: number) => {
    const point = {
      timeUnixNano: nanos(nowMs - agoMs),
      count: '3',
      sum: 4,
      explicitBounds: [1, 2],
      bucketCounts: ['1', '1', '1'],
    }
    return { name: 'h', histogram: { aggregationTemporality: cumulative, dataPoints: [point] } }
  }
  expect(await send({}, histogram(1_000))).toEqual([200, 0])
  expect(await send({}, histogram(2_000), gauge('c', 2_000))).toEqual([200, 1])
  expect(await server.value('c')).toBe(1)
})
