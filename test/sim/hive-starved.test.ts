// A node with too little CPU acknowledges writes that replicas get late, and reads the responses of targets late. A
// response must still have every acknowledged sample or say what it lacks, and no counter may go backwards.
import { expect, it, onTestFinished, vi } from 'vitest'
import { decodePeerMessage } from '../../protocols/bus/peer-message.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { Read } from '../../src/storage/query/queryable.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { honest } from '../../src/simulation/mistakes.ts'

vi.setConfig({ testTimeout: 120_000 })
const names = ['a', 'b', 'c']
const defaults = { timeoutMs: null, limit: 0, lookbackMs: null, stats: 'none', useStartTimestamps: null, cost: null }
const complete = (samples) => ({ samples, warnings: [], infos: [] })
const partial = [expect.stringMatching(/^partial response: .* have not reached a replica yet/)]

async function startedWorld(options) {
  const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 7_200_000, ...options })
  onTestFinished(() => world.end())
  calm(world)
  for (const name of names) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(30_000)
  return world
}

/** A hive with one shard. Its `writer` has no replica, and has received one write. */
async function hiveWithWriter() {
  /** By node: the records of the log that it has yet to get. */
  const heldRecords = new Map()
  const connection = (inner, name) => {
    const follow = (shard, from, handler, ...rest) => {
      const deliver = (record) => heldRecords.get(name)?.push(() => handler(record)) ?? handler(record)
      return inner.log.follow(shard, from, deliver, ...rest)
    }
    return { ...inner, log: { ...inner.log, follow } }
  }
  const world = await startedWorld({ work: 'writes', mistake: { ...honest, connection } })
  const { clock } = world
  const { nodes, rows } = world.node('a').membership.table
  const [leader, follower] = rows[0].ready.map((node) => nodes.find(({ number }) => number === node).name)
  const writer = names.find((name) => name !== leader && name !== follower)

  const appender = world.node(writer).storage.appender.receiving()
  const handles = Uint32Array.of(appender.open(['__name__', 'written']))
  const write = async () => {
    const batch = { length: 1, handles, values: Float64Array.of(1), times: null, timeMs: Math.floor(clock.nowMs()) }
    expect(await world.run(appender.append(batch))).toMatchObject({ appended: 1 })
    await clock.advance(10)
  }
  const query = 'count_over_time(written[1h])'
  const read = async (name) => {
    const input = { ...defaults, query, timeMs: clock.nowMs(), origin: {} }
    const { data, warnings, infos } = await world.run(world.node(name).roles.queries.instant(input, new Cancel()))
    return { samples: Number(JSON.parse(Buffer.concat(data).toString()).result[0].value[1]), warnings, infos }
  }
  const evaluate = (name) =>
    world.run(
      world
        .node(name)
        .roles.queries.ruleQuery(query, clock.nowMs(), new Cancel(), { ruleGroup: { file: 'rules.yml', name: 'g' } }),
    )

  /** The node gets neither the log nor the writer's hints, but sends heartbeats and answers queries. */
  const fallBehind = (name) => {
    heldRecords.set(name, [])
    const { member } = world.node(name)
    const respond = member.respond.bind(member)
    const isHeld = (body) => heldRecords.has(name) && hasHints(body)
    vi.spyOn(member, 'respond').mockImplementation((secret, body, signal) =>
      isHeld(body) ? new Promise(() => {}) : respond(secret, body, signal),
    )
  }
  const catchUp = async () => {
    const held = [...heldRecords.values()].flat()
    heldRecords.clear()
    for (const deliver of held) deliver()
    await clock.advance(10_000)
  }

  await write()
  // The leader's first read confirms the end of the log. From then on, it answers without asking NATS
  await clock.advance(2_000)
  expect(await read(leader)).toEqual(complete(1))
  return { world, leader, follower, writer, write, read, evaluate, fallBehind, catchUp }
}

function hasHints(body) {
  const { kind, records } = decodePeerMessage(body)
  return kind === 'early' && records.length > 0
}

it('every node returns the writes that NATS has accepted, and that the leader has yet to apply', async () => {
  const { leader, write, read, fallBehind } = await hiveWithWriter()
  fallBehind(leader)
  // The first write waits for an ack in vain, and is spooled meanwhile. The second one does neither
  await write()
  await write()
  for (const name of names) expect(await read(name), name).toEqual(complete(3))
})

it('every node returns spooled writes from a replica that has them, and warns if none has', async () => {
  const { world, leader, follower, write, read, evaluate, fallBehind, catchUp } = await hiveWithWriter()
  world.nats.limit(0, 0)
  fallBehind(leader)
  await write()
  for (const name of names) expect(await read(name), name).toEqual(complete(2))

  fallBehind(follower)
  await write()
  for (const name of names) expect((await read(name)).warnings, name).toEqual([expect.stringMatching(/^partial/)])
  expect((await evaluate(follower)).lacks).toBeUndefined()

  world.nats.limit(0, Infinity)
  await catchUp()
  for (const name of names) expect(await read(name), name).toEqual(complete(3))
})

it('the heartbeats of a writer that responds too slowly reveal what the replicas lack', async () => {
  const { world, leader, follower, writer, write, read, fallBehind } = await hiveWithWriter()
  world.machine(writer).distanceMs = 400
  world.nats.limit(0, 0)
  for (const name of [leader, follower]) fallBehind(name)
  await write()
  await world.clock.advance(2_000)
  expect(await read(leader)).toMatchObject({ samples: 1, warnings: partial })

  // Federation and remote read ask no writer
  const raw = new Read(new Cancel())
  await world.run(world.node(leader).roles.queries.queryable.samples(selection('written'), raw))
  expect(raw.lacks).toEqual(partial)
})

it('a response names a partitioned member that receives writes, and rules go on', async () => {
  const { world, leader, follower, writer, write, read, evaluate } = await hiveWithWriter()
  const cut = (isCut) => {
    world.nats.setCutOff(writer, isCut)
    for (const name of [leader, follower]) {
      world.network.setPartitioned(name, writer, isCut)
      world.network.setPartitioned(writer, name, isCut)
    }
  }
  const lacking = { samples: 1, warnings: [], infos: [expect.stringMatching(`^node ${writer} receives writes`)] }
  cut(true)
  await write()
  expect(await read(leader)).toEqual(lacking)

  // A node that has restarted knows it from the table
  await world.run(world.restartNode(follower, () => {}))
  await world.clock.advance(20_000)
  expect(await read(follower)).toEqual(lacking)
  expect(await evaluate(follower)).toMatchObject({ values: Float64Array.of(1), warnings: [] })

  cut(false)
  await world.clock.advance(10_000)
  expect(await read(leader)).toEqual(complete(2))

  // This member has never received a write
  world.crash(follower)
  await world.clock.advance(10_000)
  expect(await read(leader)).toEqual(complete(2))
})

const selection = (name) => ({
  matchers: [{ name: '__name__', kind: '=', value: name }],
  startMs: 0,
  endMs: Infinity,
  samplesMax: 1e6,
})

it('a counter does not go backwards when a node stalls in a scrape, and another one takes over', async () => {
  let beforeScrape = async () => {}
  const http = (inner) => ({
    client(options) {
      const client = inner.client(options)
      const request = async (one) => {
        if (one.url.includes('//h0')) await beforeScrape()
        return client.request(one)
      }
      return { ...client, request }
    },
  })
  const world = await startedWorld({ mistake: { ...honest, http } })
  const { clock } = world
  let scraper = ''
  world.network.serve('h0', ({ from }) => {
    scraper = from
    return { status: 200, headers: { 'content-type': 'text/plain' }, body: utf8Bytes(`counter ${clock.nowMs()}\n`) }
  })
  await clock.advance(10_000)

  // The node has chosen its slot, and stands still before it sends the request
  const stalled = scraper
  const machine = world.machine(stalled)
  beforeScrape = () => {
    beforeScrape = async () => {}
    machine.pause()
    return machine.clock.sleep(0)
  }
  await clock.advance(25_000)
  expect(scraper).not.toBe(stalled)

  // It has to spool its samples, and shards accept those out of order
  world.nats.setCutOff(stalled, true)
  machine.resume()
  await clock.advance(5_000)
  world.nats.setCutOff(stalled, false)
  await clock.advance(20_000)

  const { queryable } = world.node(stalled).roles.queries
  const [{ values }] = (await world.run(queryable.samples(selection('counter'), new Read(new Cancel())))).flat()
  expect(values.length).toBeGreaterThan(8)
  expect(values).toEqual(values.toSorted())
  expect(world.log.filter((line) => line.includes('Dropped a scrape'))).toHaveLength(1)
})
