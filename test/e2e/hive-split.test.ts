// A hive grows from 2 nodes and 4 shards to 8 nodes and 32 shards under writes, and nodes are killed while shards
// split. One real Prometheus gets the same writes, and two others the hive's remote write. They, and a server on the
// hive's backup, must agree. Without LONG=1, it grows to 4 nodes and 8 shards.
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { restoreInPlace } from '../support/storage/backups.ts'
import { isLong, variants } from '../support/long-tests.ts'
import { Writer } from '../support/hive/load.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node as runtime, program, ServerHome, type Server } from '../support/server.ts'
import { referenceMissing, startReference } from '../twin/reference.ts'

const missing = natsMissing || referenceMissing
const oldSeries = Number(process.env['SERIES'] ?? (isLong ? 20_000 : 5_000))
const [nodeCount, shardCount] = isLong ? [8, 32] : [4, 8]
/** One of the two replicas of a shard is killed as soon as it has begun to split; later both. */
const kills = variants([
  { shard: 2, child: 6, count: 1 },
  { shard: 3, child: 19, count: 2 },
])
const hour = 3_600_000
const waitMs = 600_000
const rules = 'groups: [{name: g, interval: 2s, rules: [{record: writers, expr: count(written)}]}]'

async function tool(server: Server, ...words: string[]) {
  const child = new Process(runtime, [program, 'cluster', ...words, `--url=${server.url}`])
  return { code: await child.exited, log: child.log }
}

async function writeHistory(servers: readonly Server[], endMs: number): Promise<void> {
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  for (let step = 16; step > 0; step--)
    for (let first = 0; first < oldSeries; first += 5_000) {
      const series = Array.from({ length: 5_000 }, (_, i) => ({
        labels: [['__name__', 'old'], ['group', String(i % 50)], ['i', String(first + i)]],
        samples: [[first + i + step, endMs - (step * hour) / 2]],
      })) // prettier-ignore
      const body = compressed(encodeV1(series))
      for (const { url } of servers)
        await until(
          'a write is accepted',
          async () => (await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body })).ok,
          waitMs,
        )
    }
}

/** The samples of a range selector, or the values of an expression, in a fixed order. */
async function answer(server: Server, query: string, timeMs: number) {
  const result = query.endsWith(']') ? await server.samples(query, timeMs) : await server.query(query, timeMs)
  return result
    .map(({ metric, ...samples }) => JSON.stringify(metric, Object.keys(metric).sort()) + JSON.stringify(samples))
    .sort()
}

it.skipIf(missing)(
  `a hive grows to ${nodeCount} nodes and ${shardCount} shards ${missing}`,
  { timeout: 3 * waitMs },
  async () => {
    const nats = await startNats()
    const reference = await startReference({ 'prometheus.yml': '' })
    const inOrder = await startReference({ 'prometheus.yml': '' })
    const receiver = await startReference({ 'prometheus.yml': 'storage: {tsdb: {out_of_order_time_window: 1h}}' })
    const nodes: { home: ServerHome; server: Server | null }[] = []
    const alone = new ServerHome({ config: '' })
    let logs = ''
    onTestFinished(async () => {
      for (const { home, server } of nodes) await server?.stop('SIGKILL').then(() => home.remove())
      await Promise.all([nats.close(), reference.stop(), receiver.stop(), inOrder.stop()])
      alone.remove()
    })
    const addNode = async (): Promise<void> => {
      const endpoints = [receiver, inOrder].map(
        ({ server }) =>
          `{url: '${server.url}/api/v1/write', write_relabel_configs: [{source_labels: [__name__], regex: written, action: keep}]}`,
      )
      const config = `rule_files: [rules.yml]\nremote_write: [${endpoints}]`
      const flags = [
        '--web.enable-admin-api',
        '--web.enable-remote-write-receiver',
        '--storage.workers=2',
        '--cluster.shards=4',
      ]
      flags.push(
        `--cluster.nats=${nats.url}`,
        `--cluster.name=n${nodes.length}`,
        '--storage.tsdb.block-reload-interval=5s',
      )
      const home = new ServerHome({
        config,
        files: { 'rules.yml': rules },
        flags,
        listen: `127.0.0.1:${await freePort()}`,
      })
      nodes.push({ home, server: await home.start() })
    }
    const running = (): Server[] => nodes.flatMap(({ server }) => server ?? [])
    const status = () => running()[0].api('cluster')
    const settled = () => until('the hive has settled', async () => (await status()).settled, waitMs, 500)
    const splitTo = (shards: number) =>
      until(`${shards} shards exist`, async () => (await status()).shards.length >= shards, waitMs, 20)
    const kill = async (killed: typeof nodes): Promise<void> => {
      const servers = killed.map(({ server }) => server)
      for (const one of killed) one.server = null
      for (const server of servers) logs += (await server.stop('SIGKILL'), server.log)
      await sleep(3_000)
      for (const one of killed) one.server = await one.home.start()
    }

    await addNode()
    await addNode()
    await settled()
    const startMs = Date.now()
    await writeHistory([running()[0], reference.server], startMs)
    const writers = ['a', 'b'].map((name) => new Writer(name, 200, running, () => reference.server))
    for (const writer of writers) writer.start()
    const oldQuery = 'sum by (group) (sum_over_time(old[9h]))'
    const old = await answer(reference.server, oldQuery, startMs)
    const reads = { right: 0, wrong: 0, failed: 0, isOver: false }
    const reading = (async () => {
      for (let turn = 0; !reads.isOver; turn++, await sleep(2_000)) {
        const parameters = {
          query: 'sum(count_over_time(old[9h]))',
          time: String(startMs / 1000),
          partial_response: 'false',
        }
        const data = await running()
          [turn % running().length].api('query', parameters)
          .catch(() => null)
        reads[data === null ? 'failed' : Number(data.result[0]?.value[1]) === 16 * oldSeries ? 'right' : 'wrong']++
      }
    })()

    while (nodes.length < nodeCount) await addNode()
    expect(await tool(running()[0], 'reshard', '24')).toMatchObject({
      code: 1,
      log: expect.stringContaining('a power of two'),
    })
    expect(await tool(running()[0], 'reshard', String(shardCount), '--no-wait')).toMatchObject({
      code: 0,
      log: expect.stringContaining(`of ${shardCount} exist`),
    })
    const splitMs = Date.now()
    for (const { shard, child, count } of kills) {
      await splitTo(child)
      const replicas = (await status()).shards[shard].ready.map((name) => nodes[Number(name.slice(1))])
      await until(
        'the split has begun',
        () => replicas.some(({ home }) => existsSync(`${home.dataDirectory}/promhive/shards/${child}`)),
        waitMs,
        2,
      )
      await kill(replicas.slice(0, count))
    }
    await splitTo(shardCount)
    await settled()
    const seconds = (Date.now() - splitMs) / 1000
    reads.isOver = true
    await Promise.all([reading, ...writers.map((writer) => writer.stop())])
    const acknowledged = writers[0].acknowledged
    const slowestMs = Math.round(writers[0].slowestMs)
    console.log({ seconds, reads, acknowledged, slowestMs, statuses: writers[0].statuses })
    expect(reads.wrong).toBe(0)
    expect((await status()).nodes.map(({ shards }) => shards)).toEqual(
      Array.from({ length: nodeCount }, () => (2 * shardCount) / nodeCount),
    )

    const endMs = Date.now()
    const written = await answer(reference.server, 'written[1h]', endMs)
    const expectAll = async (server: Server): Promise<void> => {
      expect(await answer(server, oldQuery, startMs)).toEqual(old)
      expect(await answer(server, 'written[1h]', endMs)).toEqual(written)
    }
    for (const server of running()) await expectAll(server)
    expect(await running()[0].value(`min_over_time(writers[${endMs - splitMs}ms])`, endMs)).toBe(400)
    expect(await running()[0].value(`max_over_time(writers[${endMs - splitMs}ms])`, endMs)).toBe(400)
    const counts = (server: Server) =>
      answer(server, 'count_values by (writer) ("samples", count_over_time(written[1h]))', endMs)
    await expect
      .poll(() => counts(receiver.server), { timeout: 60_000, interval: 1_000 })
      .toEqual(await counts(reference.server))
    expect(await answer(receiver.server, 'written[1h]', endMs)).toEqual(written)
    // A sample that was spooled while a replica was down may follow a newer one from another node, and this receiver
    // refuses it then. While a spool has records, further writes join it without a wait, so quick writes near a delayed
    // one may be spooled too
    const delayedMs = writers.flatMap(({ delayed }) => [...delayed])
    const undelayed = async (server: Server) =>
      (await server.samples('written[1h]', endMs))
        .flatMap(({ metric, values }) => values.map(([timeMs]) => [metric.writer, metric.n, timeMs]))
        .filter(([, , timeMs]) => delayedMs.every((ms) => timeMs < ms - 2_000 || timeMs > ms + 10_000))
        .map(String)
        .sort()
    await expect
      .poll(() => undelayed(inOrder.server), { timeout: 30_000, interval: 2_000 })
      .toEqual(await undelayed(reference.server))
    expect(await tool(running()[0], 'backup', alone.dataDirectory)).toMatchObject({ code: 0 })
    await restoreInPlace(alone.dataDirectory)
    nodes.push({ home: alone, server: await alone.start() })
    await expectAll(running().at(-1))
    expect([logs, ...running().map(({ log }) => log)].join('').match(/^.*BUG.*$/gm)).toBeNull()
  },
)
