// Counts what the nodes of a simulated hive send in one round of the chart's rules, while each scrapes 20 targets.
// NODES=3,10,30 prints a table of the traffic.
import { readdirSync, readFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { honest } from '../../src/simulation/mistakes.ts'
import { root } from '../support/server.ts'
import { channels } from '../../protocols/bus/control.ts'
import { decodePeerRequest, encodePeerMessage } from '../../protocols/bus/peer-message.ts'

const { NODES } = process.env
const folder = `${root}/charts/promhive/rules`
const roundMs = 30_000

async function hiveOf(count, shards, options) {
  const world = new HiveWorld(seededRng(1), {
    shards,
    chunkRangeMs: 7_200_000,
    storage: { sliceMs: 5, samplesPerChunk: 120 },
    ...options,
  })
  onTestFinished(() => world.end())
  calm(world)
  for (let i = 0; i < count; i++) {
    world.startNode(`n${i}`)
    await world.clock.advance(i === 0 ? 2_000 : 100)
  }
  await world.clock.advance(45_000)
  return world
}

/** Calls `before` ahead of each request to another node. */
const watched = (before) => (http) => ({
  client(options) {
    const client = http.client(options)
    const request = async (sent) => (sent.url.endsWith('/peer') && (await before(sent)), client.request(sent))
    return { request, close: () => client.close() }
  },
})

it.each((NODES ?? '3').split(',').map(Number))(
  '%i nodes share the rules and send few requests',
  { timeout: 900_000 },
  async (count) => {
    const names = readdirSync(folder).filter((name) => name.endsWith('.yaml'))
    const files = Object.fromEntries(names.map((name) => [`/${name}`, readFileSync(`${folder}/${name}`, 'utf8')]))
    const targets = Array.from({ length: 20 * count }, (_, i) => ({
      targets: ['exporter'],
      labels: { instance: `${i}` },
    }))
    const global = { scrape_interval: '15s', evaluation_interval: '30s' }
    const main = {
      global,
      rule_files: Object.keys(files),
      scrape_configs: [{ job_name: 'node-exporter', static_configs: targets }],
    }
    const versions = [{}, main].map((one) => configurationOf({ ...files, '/prometheus.yml': JSON.stringify(one) }))
    const sent = { peerRequests: 0, busRequests: 0, published: 0, received: 0, records: 0 }
    const counting =
      (name, call) =>
      (...given) => (sent[name]++, call(...given))
    const connection = ({ bus, log, ...rest }) => ({
      ...rest,
      log: { ...log, append: counting('records', log.append) },
      bus: {
        ...bus,
        request: counting('busRequests', bus.request),
        publish: counting('published', bus.publish),
        subscribe: (subject, handler, queue) => bus.subscribe(subject, counting('received', handler), queue),
      },
    })
    const shards = count > 16 ? 32 : 16
    const mistake = { ...honest, connection, http: watched(() => sent.peerRequests++) }
    const world = await hiveOf(count, shards, { configuration: (version) => versions[version], mistake })
    const body = Buffer.from(
      Array.from({ length: 40 }, (_, cpu) => `node_cpu_seconds_total{cpu="${cpu}",mode="idle"} 1\n`).join(''),
    )
    world.network.serve('exporter', () => ({ status: 200, headers: { 'content-type': 'text/plain' }, body }))
    for (const name of world.names) world.reload(name, 1)
    await world.clock.advance(7 * roundMs)

    const { work } = world.nodes[0].membership.table
    for (const name of Object.keys(sent)) sent[name] = 0
    await world.clock.advance(roundMs)
    const groups = await world.run(
      Promise.all(world.nodes.map(({ roles }) => roles.control.request(channels.ruleGroups, null))),
    )
    const rules = groups.map((own) => own.flatMap((group) => group.rules))
    const perNode = Object.entries(sent).map(([name, total]) => `${Math.round(total / count)} ${name}`)
    if (NODES)
      console.log(
        `${count} nodes, ${shards} shards; each: ${perNode.join(', ')}; rules: ${rules.map(({ length }) => length)}`,
      )
    expect(sent.peerRequests).toBeLessThanOrEqual(30 * count + (count > 3 ? 200 : 0))
    expect(Math.max(...rules.map(({ length }) => length))).toBeLessThanOrEqual(rules.flat().length / 2)
    expect(rules.flat().filter(({ health }) => health === 'err')).toEqual([])
    expect(world.nodes[0].membership.table.work).toEqual(work)
  },
)

it.each([[200, 1], [100, 5]])('a peer with %i ms of delay gets %i of five queries', { timeout: 60_000 }, async (delayMs, wanted) => {
  let asked = null
  const delay = ({ url }) => asked?.push(url) && url === asked[0] && world.clock.sleep(delayMs)
  const world = await hiveOf(3, 4, { work: 'writes', mistake: { ...honest, http: watched(delay) } })
  const query = () => world.run(world.nodes[0].roles.queries.ruleQuery('up', world.clock.nowMs(), new Cancel()))
  await query()
  asked = []
  for (let i = 0; i < 5; i++) await query()
  expect([asked.length, asked.filter((url) => url === asked[0]).length]).toEqual([5, wanted])
}) // prettier-ignore

/**
 * A hive without scrapes and rules. `sent` collects the requests to peers, the reports of unfinished appends, and the
 * records.
 */
async function quietHive(count, shards, replicas = 2) {
  const sent = { peers: [], reports: [], records: [] }
  const connection = ({ bus, log, ...rest }) => ({
    ...rest,
    log: { ...log, append: (...given) => (sent.records.push(given), log.append(...given)) },
    bus: {
      ...bus,
      request: (...given) =>
        bus.request(...given).then((reply) => (/appends/.test(given[0]) && sent.reports.push(reply), reply)),
    },
  })
  const mistake = {
    ...honest,
    connection,
    http: watched(({ body }) => sent.peers.push(decodePeerRequest(Buffer.from(body)))),
  }
  const world = await hiveOf(count, shards, { work: 'writes', replicas, mistake })
  const clear = () => Object.values(sent).forEach((list) => list.splice(0))
  const write = (node, name, value) => {
    const appender = node.storage.appender.receiving()
    const handles = Uint32Array.from({ length: 40 }, (_, i) => appender.open(['__name__', name, 'i', `${i}`]))
    return appender.append({
      length: 40,
      handles,
      values: new Float64Array(40).fill(value),
      times: null,
      timeMs: Math.floor(world.clock.nowMs()),
    })
  }
  const query = async (node, text) =>
    (
      await world.run(
        node.roles.queries.ruleQuery(text, Math.ceil(world.clock.nowMs()), new Cancel(), { httpRequest: {} }),
      )
    ).values[0]
  return { world, sent, clear, write, query, reads: () => sent.peers.filter(({ kind }) => kind === 'ask') }
}

it.each((NODES ?? '3').split(',').map(Number))(
  'a query on %i nodes sends each sequence once',
  { timeout: 900_000 },
  async (count) => {
    const shards = count > 16 ? 64 : 16
    const { world, sent, clear, write, query, reads } = await quietHive(count, shards)
    await world.run(write(world.nodes[1], 'x', 1))
    clear()
    expect(await query(world.nodes[0], 'sum(x)')).toBe(40)
    const lists = reads().flatMap(({ shardIsolation }) => shardIsolation)
    const size = (list) => `${list.length} (${encodePeerMessage(list).length} bytes)`
    if (NODES)
      console.log(
        `${count} nodes, ${shards} shards: reports ${size(sent.reports)}, reads ${size(reads())}, their lists ${size(lists)}`,
      )
    expect(reads().length).toBeGreaterThan(1)
    expect(lists.flatMap(({ sequences }) => sequences).length).toBeLessThan(count * shards)
  },
)

it.each([
  [2, 4],
  [3, 1],
])(
  '%i nodes with all %i shards read alone, and see each acknowledged write',
  { timeout: 60_000 },
  async (count, shards) => {
    const { world, clear, write, query, reads } = await quietHive(count, shards, count)
    // A new leader first has to look up the ends of its logs
    await query(world.nodes[0], 'x')
    clear()
    for (let turn = 0; turn < 18; turn++) {
      await world.run(write(world.nodes[turn % count], 'x', turn))
      expect(await query(world.nodes[Math.floor(turn / count) % count], 'sum(x)')).toBe(40 * turn)
    }
    expect(reads()).toEqual([])

    // Its own replicas now miss a write
    world.nats.setCutOff(world.names[1], true)
    await world.clock.advance(8_000)
    await world.run(write(world.nodes[0], 'x', 100))
    expect(await query(world.nodes[1], 'sum(x)')).toBe(4_000)
  },
)

it('concurrent writes share their records', { timeout: 60_000 }, async () => {
  const { world, sent, clear, write, query } = await quietHive(3, 4)
  clear()
  const sender = async (_, i) => {
    await world.clock.sleep(i)
    for (let turn = 1; turn <= 10; turn++) await write(world.nodes[0], `x${i}`, turn).then(() => world.clock.sleep(i))
  }
  await world.run(Promise.all(Array.from({ length: 16 }, sender)))
  expect(await query(world.nodes[1], 'sum({i!=""})')).toBe(16 * 40 * 10)
  // Without the group commit, each shard gets 43
  expect(sent.records.length / 4).toBeLessThan(38)
})
