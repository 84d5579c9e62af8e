// A single server whose remote write has a backlog gets the flags of a hive.
import { mkdirSync, readdirSync, rmdirSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { hourMs, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'
import type { Server } from '../support/server.ts'

const seriesCount = 20
const lostBacklogs = 'promhive_remote_write_dropped_backlogs_total{reason="lost"}'

/** Returns the status. */
function writeNow(server: Server, timeMs = Date.now(), name = 'm'): Promise<number> {
  const series = Array.from({ length: seriesCount }, (_, id) => ({
    labels: Object.entries({ __name__: name, id: String(id) }),
    samples: [[id, timeMs]],
  }))
  return write(server, series)
}

/** The server `a` has three samples of each series that its endpoint lacks, and one that it has rejected itself. */
async function serverWithBacklog({ ageMs = 0, metric = 'm' } = {}) {
  const hive = new ManagedHive({ flags: ['--storage.remote.flush-deadline=1s'] })
  const receiver = (hive.servers.receiver = await hive.home('receiver').start())
  const line = { failsWith: 503 as number | null, failsOnlyFor: '' }
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = await buffer(request)
    const headers = { 'content-type': request.headers['content-type']!, 'content-encoding': 'snappy' }
    const forward = () => fetch(`${receiver.url}/api/v1/write`, { method: 'POST', headers, body })
    const failure = body.includes(line.failsOnlyFor) ? line.failsWith : null
    response.writeHead(failure ?? (await forward()).status).end()
  }
  const proxy = createServer((request, response) => void respond(request, response).catch(() => response.destroy()))
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void proxy.close().closeAllConnections())

  const queue = '{batch_send_deadline: 100ms, max_backoff: 500ms}'
  const config = `remote_write: [{url: 'http://127.0.0.1:${proxy.address().port}', queue_config: ${queue}}]`
  for (const name of ['a', 'b']) hive.home(name).write('prometheus.yml', config)

  const alone = (hive.servers.a = await hive.home('a').start('--storage.shards=2'))
  const endMs = Date.now() - ageMs
  for (const agoMs of [3000, 2000, 1000]) expect(await writeNow(alone, endMs - agoMs, metric)).toBe(204)
  expect(await writeNow(alone, endMs - 60_000, metric)).toBe(400)
  await alone.stop()

  const isRemoved = () => readdirSync(join(hive.home('a').dataDirectory, 'promhive/unsent')).length === 0
  const expectArrival = async (node: Server, samplesPerSeries: number): Promise<void> => {
    const stored = await node.samples('m[1h]')
    expect(stored.flatMap(({ values }) => values)).toHaveLength(samplesPerSeries * seriesCount)
    line.failsWith = null
    await expect.poll(() => receiver.samples('m[1h]'), { timeout: 30_000 }).toEqual(stored)
    await until('the backlog is removed', isRemoved, waitMs)
    expect(await node.metric(lostBacklogs)).toBe(0)
  }
  return { hive, line, isRemoved, expectArrival }
}

describe.skipIf(natsMissing !== '')(`the backlog of remote write ${natsMissing}`, { timeout: 240_000 }, () => {
  it.each([2, 1])('is sent before new samples by a founder of %i shards, also after a crash', async (shards) => {
    const { hive, expectArrival } = await serverWithBacklog()
    expect(await writeNow(await hive.start('a', '--cluster.init', `--cluster.shards=${shards}`))).toBe(204)
    await hive.kill('a')

    const node = await hive.start('a')
    await hive.settled('a')
    await expectArrival(node, 4)
  })

  it('survives a failed attempt to found a hive, and is sent by a server that joins one', async () => {
    const { hive, expectArrival } = await serverWithBacklog()
    const obstacle = join(hive.home('a').dataDirectory, 'promhive/member.json.tmp')
    mkdirSync(obstacle)
    await expect(hive.start('a', '--cluster.init')).rejects.toThrow('member.json')
    rmdirSync(obstacle)
    const alone = (hive.servers.a = await hive.home('a').start())
    expect(await writeNow(alone)).toBe(204)
    await alone.stop()

    await hive.start('b', '--cluster.init', '--cluster.shards=1')
    const node = await hive.start('a', hive.joinFlag('b'))
    await until('blocks are imported', async () => (await node.samples('m[1h]')).length === seriesCount, waitMs)
    await expectArrival(node, 4)
  })

  it('keeps other nodes from running ahead of the samples that wait for it', async () => {
    const startMs = Date.now() - 4 * hourMs
    const { hive, line } = await serverWithBacklog({ ageMs: 4 * hourMs, metric: 'single_server' })
    // Samples of the present would come before those that stand for the hours of an outage
    const withoutOwnSamples = '--no-cluster.self-monitoring'
    const node = await hive.start('a', '--cluster.init', withoutOwnSamples)
    await hive.start('b', hive.joinFlag('a'), withoutOwnSamples)
    await hive.settled('a', 'b')
    for (let timeMs = startMs + hourMs; timeMs < Date.now(); timeMs += hourMs / 6)
      expect(await writeNow(node, timeMs, 'later')).toBe(204)

    // The hours have passed in less than a second, so the senders have yet to tell each other what they wait with
    const pending = 'prometheus_remote_storage_samples_pending.*'
    for (const name of ['a', 'b']) await expect.poll(() => hive.servers[name].metric(pending)).toBeGreaterThan(0)
    await sleep(3_000)

    // Prometheus refuses samples that are an hour behind its newest one
    line.failsOnlyFor = 'single_server'
    await sleep(10_000)
    const { receiver } = hive.servers
    const arrived = (await receiver.samples('later[5h]')).flatMap(({ values }) => values)
    expect(arrived.filter(([timeMs]) => timeMs >= startMs + 2 * hourMs)).toEqual([])

    line.failsWith = null
    const stored = await node.samples('later[5h]')
    await expect.poll(() => receiver.samples('later[5h]'), { timeout: 90_000 }).toEqual(stored)
  })

  it('counts as lost if the endpoint refuses it', async () => {
    const { hive, line, isRemoved } = await serverWithBacklog()
    const node = await hive.start('a', '--cluster.init')
    line.failsWith = 400
    await until('the backlog is removed', isRemoved, waitMs)
    expect(await node.metric(lostBacklogs)).toBe(1)
  })

  it('is given up with its endpoint', async () => {
    const { hive, isRemoved } = await serverWithBacklog()
    await (await hive.start('a', '--cluster.init')).stop()
    hive.home('a').write('prometheus.yml', '')
    const node = await hive.start('a')
    await until('the backlog is removed', isRemoved, waitMs)
    expect(node.log).toContain('their section of remote_write is gone')
    expect(await node.metric(lostBacklogs)).toBe(0)
  })
})
