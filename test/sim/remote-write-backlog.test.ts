// A receiver that refuses what is an hour behind its newest sample gets a backlog of hours whole, from all senders in
// step (src/storage/remote-write/pace.ts). A sender that cannot keep step delays the others only for a while.
import { describe, expect, it, onTestFinished } from 'vitest'
import { scopeOf } from '../../protocols/bus/cluster-table.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { encodeLabels, placementHash } from '../../src/core/model/label-bytes.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm, scheduleFaults } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Receiver } from '../../src/simulation/receiver.ts'
import { parseScript } from '../../src/simulation/script.ts'
import { isLong, variants } from '../support/long-tests.ts'

const minuteMs = 60_000
const hourMs = 3_600_000
const seed = Number(process.env['SEED'] ?? 1)

function placementOf(id: number): number {
  const bytes = new ByteWriter(64)
  encodeLabels(['__name__', 'm', 'id', String(id)], bytes)
  return placementHash(bytes) >>> 0
}

async function start(nodes: string, { series = 24, queue = '' } = {}) {
  const isLone = nodes.length === 1
  const files = { '/prometheus.yml': `remote_write: [{url: 'http://receiver/', queue_config: {${queue}}}]` }
  const configuration = isLone ? configurationOf(files, []) : configurationOf(files)
  const world = new HiveWorld(seededRng(seed), {
    shards: 4,
    chunkRangeMs: 2 * hourMs,
    work: 'writes',
    isLone,
    configuration,
  })
  onTestFinished(() => world.end())
  const { clock } = world
  calm(world)
  const receiver = new Receiver(() => clock.nowMs())
  const rng = seededRng(seed)
  world.network.serve('receiver', async ({ body, from }) => {
    const isEmpty = body.length <= 1
    if (isEmpty && life.emptyStatus !== null) return { status: life.emptyStatus }
    if (life.isDown(from)) return { status: 503 }
    await clock.sleep(rng.below(life.latencyMsMax))
    return { status: await receiver.take(body, from) }
  })
  const life = {
    world,
    clock,
    receiver,
    isDown: (_from: string) => false,
    /** The response to requests without samples; null: as to the others. */
    emptyStatus: null,
    latencyMsMax: 300,
    written: 0,
    received: () => [...receiver.times.values()].reduce((sum, times) => sum + times.size, 0),
    /** Appends a sample to each series for which `timeOf` returns a time. */
    async write(timeOf: (id: number) => number | null, node = 'a') {
      const { appender } = world.server(node).storage
      const ids = Array.from({ length: series }, (_, id) => id).filter((id) => timeOf(id) !== null)
      const handles = Uint32Array.from(ids, (id) => appender.open(['__name__', 'm', 'id', String(id)]))
      const times = Float64Array.from(ids, (id) => Math.floor(timeOf(id)))
      const batch = { handles, values: new Float64Array(ids.length), times, timeMs: 0, length: ids.length }
      // Like a client, it retries if the hive cannot say whether old samples were stored.
      await world.run(appender.append(batch).catch(() => appender.append(batch)))
      life.written += ids.length
      for (const handle of handles) appender.release(handle)
    },
    /** Takes the receiver down, and writes a sample for each minute of the past six hours. */
    async writeBacklog(has = (_id: number, _minutesAgo: number) => true) {
      life.isDown = () => true
      const endMs = clock.nowMs()
      for (let ago = 360; ago > 0; ago--) {
        await life.write((id) => (has(id, ago) ? endMs - ago * minuteMs : null))
        await clock.advance(10)
      }
      await clock.advance(20_000)
    },
    async until(isDone: () => boolean, limitMs: number) {
      for (const endMs = clock.monotonicMs() + limitMs; !isDone() && clock.monotonicMs() < endMs;)
        await clock.advance(100)
    },
    /** Lets the receiver take a third of the backlog. */
    async beginCatchUp() {
      life.isDown = () => false
      await life.until(() => life.received() > life.written / 3, 2 * minuteMs)
      expect(life.received()).toBeLessThan(life.written)
    },
    async expectAll(withinMs = 2 * minuteMs) {
      life.isDown = () => false
      await life.until(() => life.received() === life.written, withinMs)
      expect(life.received()).toBe(life.written)
      expect(receiver.behindMsMax).toBeLessThanOrEqual(20 * minuteMs)
    },
    /** Makes the stored progress of these shards that of release 0.4. */
    async removeMarks(shards: number[]) {
      const { sent } = world.nats.connect('test').streamsOf(scope)
      for (const shard of shards) {
        const { value, version } = await world.run(sent(shard).read())
        const older = JSON.stringify(JSON.parse(Buffer.from(value).toString()), (key, one) =>
          key === 'unsent' ? undefined : one,
        )
        await world.run(sent(shard).write(Buffer.from(older), version))
      }
    },
    /** Plans the faults of a script (test/README.md#scripts) from now on. */
    plan(script: string) {
      const { faults } = parseScript(`start a b c; ${script}; advance 1s`)
      scheduleFaults(
        world,
        faults.map((fault) => ({ ...fault, atMs: fault.atMs - 15_000 })),
      )
    },
  }
  for (const node of nodes) {
    world.startNode(node)
    await clock.advance(1_500)
  }
  await clock.advance(20_000)
  const scope = isLone ? null : scopeOf(world.node('a').membership.table)
  return life
}

const shapes = [
  ['a hive', 'abc', ''],
  ['a lone server with several write shards', 'a', 'min_shards: 8'],
  ['a hive with several write shards for each shard', 'abc', 'min_shards: 12, max_samples_per_send: 20, capacity: 100'],
]

describe.each(variants(shapes, 2))('%s', { timeout: 300_000 }, (_, nodes, queue) => {
  it('delivers a backlog of six hours', async () => {
    const life = await start(nodes, { queue })
    await life.writeBacklog()
    await life.expectAll()
  })

  it('delivers it although all its processes are killed meanwhile', async () => {
    const life = await start(nodes, { queue })
    await life.writeBacklog()
    await life.beginCatchUp()
    for (const node of nodes) life.world.crash(node)
    for (const node of nodes) {
      life.world.startNode(node)
      await life.clock.advance(30_000)
    }
    await life.expectAll()
  })

  it('delivers it although its processes restart meanwhile', async () => {
    const life = await start(nodes, { queue })
    await life.writeBacklog()
    await life.beginCatchUp()
    for (const node of nodes) {
      await life.world.run(life.world.restartNode(node, () => {}))
      await life.clock.advance(3_000)
    }
    await life.expectAll()
  })

  it('keeps the newest sample back if it is the only one of its sender, however long the receiver is down', async () => {
    const life = await start(nodes, { queue, series: 2 })
    await life.writeBacklog((id, ago) => id === 0 || ago === 1)
    await life.clock.advance(7 * minuteMs)
    await life.expectAll()
  })
})

describe('a hive', { timeout: 300_000 }, () => {
  it.each([
    ['a node is down for good', 'crash b; advance 1h; start b'],
    ['two nodes are down for three minutes', 'crash b c; advance 3m; start b c'],
    ['a node freezes', 'suspend b; advance 20s; resume b'],
    ['NATS is down', 'stop NATS; advance 30s; start NATS'],
    ['a node joins and another is drained', 'add a node; advance 2s; drain b'],
    ['its shards split', 'split the shards'],
  ])('delivers a backlog although %s meanwhile', async (_, script) => {
    const life = await start('abc')
    await life.writeBacklog()
    await life.beginCatchUp()
    life.plan(script)
    await life.clock.advance(10_000)
    if (script.startsWith('split')) await life.write(() => life.clock.nowMs())
    await life.expectAll(5 * minuteMs)
  })

  it('delivers a backlog although the receiver fails again meanwhile', async () => {
    const life = await start('abc')
    await life.writeBacklog()
    await life.beginCatchUp()
    life.isDown = (from) => from === 'b'
    await life.clock.advance(20_000)
    life.isDown = () => true
    await life.clock.advance(7 * minuteMs)
    life.isDown = (from) => from === 'b'
    await life.clock.advance(20_000)
    await life.expectAll()
  })

  it('waits four minutes for a node that cannot reach the receiver, and then no more', async () => {
    const life = await start('abc')
    await life.writeBacklog()
    life.isDown = (from) => from === 'b'
    await life.clock.advance(3 * minuteMs)
    expect(life.receiver.newestMs).toBeLessThan(life.clock.nowMs() - 5 * hourMs)
    await life.clock.advance(2 * minuteMs)
    expect(life.world.log.join()).toContain('no longer waits for a shard')
    // What the node sends now is too old for the receiver, and must not delay new samples.
    life.isDown = () => false
    life.latencyMsMax = 2_000
    await life.clock.advance(10_000)
    const timeMs = Math.floor(life.clock.nowMs())
    await life.write(() => timeMs)
    await life.clock.advance(10_000)
    expect(life.receiver.newestMs).toBe(timeMs)
  })

  it('does not take the responses to empty requests for the end of an outage', async () => {
    const life = await start('abc')
    life.emptyStatus = 204
    const { appender } = life.world.server('a').storage
    const isRare = (id) => placementOf(id) % appender.shards === 0
    await life.writeBacklog((id, ago) => !isRare(id) || ago === 1)
    await life.clock.advance(10 * minuteMs)
    await life.expectAll()
    expect(life.world.log.join()).not.toContain('no longer waits')
  })

  it.each([null, 500])(
    'leaves only the shards without progress behind, also after a restart (empty requests: %s)',
    async (status) => {
      const life = await start('abc')
      life.emptyStatus = status
      await life.writeBacklog()
      life.isDown = (from) => from === 'b'
      await life.clock.advance(6 * minuteMs)
      const { table, number } = life.world.node('b').membership
      const stuck = [...table.rows.keys()].filter((shard) => table.rows[shard].ready[0] === number)
      const healthy = Array.from({ length: 24 }, (_, id) => id).filter((id) => !stuck.includes(placementOf(id) % 4))
      expect(healthy.map((id) => life.receiver.times.get(`__name__,m,id,${id}`)?.size)).toEqual(healthy.map(() => 360))
      for (const node of 'ac') await life.world.run(life.world.restartNode(node, () => {}))
      await life.clock.advance(30_000)
      const timeMs = Math.floor(life.clock.nowMs())
      await life.write(() => timeMs)
      await life.clock.advance(15_000)
      expect(life.receiver.newestMs).toBe(timeMs)
    },
  )

  it('delivers a backlog that release 0.4 has left with requests in flight', async () => {
    const life = await start('abc')
    await life.writeBacklog()
    for (const node of 'abc') life.world.crash(node)
    await life.removeMarks([0, 1, 2, 3])
    for (const node of 'abc') life.world.startNode(node)
    await life.clock.advance(minuteMs)
    life.isDown = (from) => from === 'b'
    await life.clock.advance(minuteMs)
    await life.expectAll()
  })

  it('does not wait for a shard that release 0.4 sends', async () => {
    const life = await start('abc')
    await life.writeBacklog()
    for (const node of 'bc') life.world.crash(node)
    const { table, number } = life.world.node('a').membership
    const down = [...table.rows.keys()].filter((shard) => !table.rows[shard].ready.includes(number))
    expect(down).not.toEqual([])
    await life.removeMarks(down)
    life.isDown = () => false
    await life.clock.advance(minuteMs)
    expect(life.receiver.newestMs).toBeGreaterThan(life.clock.nowMs() - 5 * minuteMs)
  })

  it.each([
    ['are idle', () => null],
    ['are two hours behind', (nowMs: number) => nowMs - 2 * hourMs],
    ['are half an hour behind', (nowMs: number) => nowMs - hourMs / 2],
    ['are half an hour ahead', (nowMs: number) => nowMs + hourMs / 2],
  ])('sends new samples at once while other shards %s', async (_, otherTimeOf) => {
    const life = await start('abc', { series: 2 })
    life.latencyMsMax = 1
    for (let i = 0; i < 12; i++) {
      await life.write((id) => (id === 1 ? otherTimeOf(life.clock.nowMs()) : null))
      await life.clock.advance(1_000)
      const timeMs = Math.floor(life.clock.nowMs())
      await life.write((id) => (id === 0 ? timeMs : null))
      // The default `batch_send_deadline`, and the poll of the log.
      await life.clock.advance(6_500)
      expect(life.receiver.times.get('__name__,m,id,0'), `sample ${i}`).toContain(timeMs)
    }
  })

  it('sends new samples at once while a node cannot reach the receiver', async () => {
    const life = await start('abc')
    life.isDown = (from) => from === 'b'
    for (let i = 0; i < 36; i++) {
      const timeMs = Math.floor(life.clock.nowMs())
      await life.write(() => timeMs)
      await life.clock.advance(7_000)
      expect(life.receiver.newestMs, `sample ${i}`).toBe(timeMs)
      await life.clock.advance(13_000)
    }
    expect(life.world.log.join()).toContain('no longer waits for a shard')
  })

  it.runIf(isLong)('delivers what it has collected during an outage of two hours', async () => {
    const life = await start('abc')
    life.isDown = () => true
    for (let minute = 0; minute < 120; minute++) {
      await life.write(() => life.clock.nowMs())
      await life.clock.advance(minuteMs)
    }
    await life.expectAll()
  })
})
