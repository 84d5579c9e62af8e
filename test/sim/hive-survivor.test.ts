// A node that is left without NATS and the other machines pages like the survivor of a pair. Flags have their defaults,
// intervals are 15 s.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { Peers } from '../../src/replication/peers/peers.ts'
import { HiveLog } from '../../src/replication/writing/hive-log.ts'
import { ShardWriter } from '../../src/replication/writing/shard-writer.ts'
import { clusterBackend } from '../../src/server/hive/cluster-backend.ts'
import { notifiedWithin, started } from '../support/paging/cases.ts'
import { heartbeatRepeatMs, heartbeatRule, instantQuery } from '../support/paging/site.ts'

const hostNames = ['h0', 'h1', 'h2', 'h3', 'h4', 'h5']
const groups = [
  { name: 'plain', rules: [{ alert: 'Plain', expr: 'errors > 0' }] },
  { name: 'summed', rules: [{ alert: 'Summed', expr: 'sum by (instance) (last_over_time(errors[1m])) > 0' }] },
  {
    name: 'recorded',
    rules: [
      { record: 'host:errors', expr: 'errors' },
      { alert: 'Recorded', expr: 'host:errors > 0' },
    ],
  },
  { name: 'down', rules: [{ alert: 'Down', expr: 'up == 0' }] },
  { name: 'heartbeat', rules: [heartbeatRule] },
]
const pagesOf = (...events) =>
  events.flatMap((event) => ['Plain', 'Recorded', 'Summed'].map((name) => `${name} ${event}`)).sort()

/** A hive with all series on every node, in which h0 has paged. */
async function pagingHive(names, world = {}) {
  const failing = new Set(['h0'])
  const hosts = Object.fromEntries(hostNames.map((host) => [host, () => `errors ${Number(failing.has(host))}`]))
  const site = started({
    isHive: true,
    names,
    hosts,
    rules: { '/rules.yml': groups },
    world: { replicas: names.length, ...world },
  })
  expect(await site.pagesWithin(90)).toEqual(pagesOf('h0 firing'))

  /** Begins one outage and ends the previous one. */
  const expectPaging = async (host, seconds = notifiedWithin) => {
    const [previous] = failing
    failing.add(host).delete(previous)
    expect(await site.pagesWithin(seconds)).toEqual(pagesOf(`${host} firing`, `${previous} resolved`))
  }
  return { site, failing, expectPaging }
}

function cut({ world }, name, others, isCut) {
  for (const other of others.filter((one) => one !== name)) {
    world.network.setPartitioned(name, other, isCut)
    world.network.setPartitioned(other, name, isCut)
  }
}

/** Unlike a dead process, a dead machine does not refuse connections. */
function powerOff(site, names) {
  site.kill(names)
  for (const name of names) cut(site, name, site.names, true)
}

function powerOn(site, names) {
  for (const name of names) cut(site, name, site.names, false)
  site.start(names)
}

async function queryAt({ world }, name, text, timeMs = world.clock.nowMs()) {
  const startMs = world.clock.monotonicMs()
  const { data, warnings } = await world.run(
    world.node(name).roles.queries.instant(instantQuery(text, Math.floor(timeMs)), new Cancel()),
  )
  const { result } = JSON.parse(Buffer.concat(data).toString())
  return { value: Number(result[0]?.value[1]), warnings, durationMs: world.clock.monotonicMs() - startMs }
}

describe.each([
  { name: 'of two machines', names: ['a', 'b'], loseNats: (nats, isLost) => nats.setDown(isLost) },
  { name: 'of three machines', names: ['a', 'b', 'c'], loseNats: (nats, isLost) => nats.setDown(isLost) },
  {
    name: 'whose NATS server has no quorum',
    names: ['a', 'b', 'c'],
    loseNats: (nats, isLost) => nats.setServerCutOff('b', isLost),
  },
])('the survivor $name', ({ names, loseNats }) => {
  const dead = names.filter((name) => name !== 'b')

  it('pages, resolves, sends heartbeats and answers quickly, also after a restart', async () => {
    const { site, failing, expectPaging } = await pagingHive(names)
    powerOff(site, dead)
    loseNats(site.world.nats, true)
    failing.add('h5')
    expect(await site.pagesWithin(notifiedWithin + 15)).toEqual(pagesOf('h5 firing'))
    failing.delete('h5')
    expect(await site.pagesWithin(notifiedWithin)).toEqual(pagesOf('h5 resolved'))
    await expectPaging('h1')

    for (let i = 0; i < 30; i++) {
      expect(await site.pagesWithin(11)).toEqual([])
      const { value, warnings, durationMs } = await queryAt(site, 'b', 'sum(up)')
      expect({ value, warnings }).toEqual({
        value: hostNames.length,
        warnings: [expect.stringContaining('partial response')],
      })
      expect(durationMs).toBeLessThan(600)
      expect(site.nowMs - site.heartbeatsMs.at(-1)).toBeLessThan(1.5 * heartbeatRepeatMs)
    }

    site.kill(['b'])
    site.start(['b'])
    expect(await site.pagesWithin(60)).toEqual([])
    await expectPaging('h2')

    loseNats(site.world.nats, false)
    powerOn(site, dead)
    expect(await site.pagesWithin(120)).toEqual([])
    await expectPaging('h3')
  })
})

it.each([
  { name: 'has caught up', lastOffset: () => Infinity },
  { name: 'is replaying the log', lastOffset: (endAtStart) => endAtStart - 3 },
  { name: 'lacks the announcements of its own series', lastOffset: (endAtStart) => endAtStart },
])('pages if the other machine dies when the restarted replica $name', async ({ lastOffset }) => {
  const { site, expectPaging } = await pagingHive(['a', 'b'], { shards: 1 })
  site.kill(['b'])
  expect(await site.pagesWithin(30)).toEqual([])

  // The delivery of later records is delayed
  const delayed = []
  const { follow } = HiveLog.prototype
  const lagging = vi.spyOn(HiveLog.prototype, 'follow').mockImplementationOnce(function (shard, from, handler, failed) {
    const last = lastOffset(this.end(shard))
    let cancel
    const take = (record) => {
      handler(record)
      if (record.offset !== last) return
      cancel()
      delayed.push(() => (cancel = follow.call(this, shard, last + 1, handler, failed)))
    }
    cancel = follow.call(this, shard, from, take, failed)
    return () => {
      delayed.length = 0
      cancel()
    }
  })
  onTestFinished(() => lagging.mockRestore())
  site.start(['b'])
  expect(await site.pagesWithin(30)).toEqual([])

  powerOff(site, ['a'])
  site.world.nats.setDown(true)
  expect(await site.pagesWithin(45)).toEqual([])
  const { value, warnings } = await queryAt(site, 'b', 'count(timestamp(up) > time() - 20)')
  expect({ value, warnings }).toEqual({
    value: hostNames.length,
    warnings: [expect.stringContaining('partial response')],
  })
  await expectPaging('h1')

  site.world.nats.setDown(false)
  for (const resume of delayed) resume()
  powerOn(site, ['a'])
  expect(await site.pagesWithin(45)).toEqual([])
  await expectPaging('h2')
})

it('resolves nothing on a minority that lacks a shard', async () => {
  const { site, failing } = await pagingHive(['a', 'b', 'c'], { replicas: 2, shards: 4 })
  powerOff(site, ['a', 'c'])
  site.world.nats.setDown(true)
  failing.clear()
  expect(await site.pagesWithin(360)).toEqual([])
  expect(site.nowMs - site.heartbeatsMs.at(-1)).toBeGreaterThan(2 * heartbeatRepeatMs)
})

it.each([
  { name: 'all nodes are up', dead: [] },
  { name: 'the other node stays dead', dead: ['a'] },
])('pages in time when NATS returns empty and $name', async ({ dead }) => {
  const { site, expectPaging } = await pagingHive(['a', 'b'])
  powerOff(site, dead)
  site.world.nats.setDown(true)
  expect(await site.pagesWithin(60)).toEqual([])
  site.world.nats.loseAll()
  site.world.nats.setDown(false)
  for (const host of ['h1', 'h2', 'h3']) await expectPaging(host)
})

it.each([40, 100, 400])(
  'leaves only the real alerts at the pager after a cable was pulled for %i s',
  async (seconds) => {
    const { site } = await pagingHive(['a', 'b'])
    cut(site, 'b', ['a', ...hostNames], true)
    site.world.nats.setCutOff('b', true)
    expect(await site.pagesWithin(seconds)).toContain('Down h3 firing')

    // The rules stop on one side before the nodes can exchange their records
    site.world.nats.setCutOff('b', false)
    cut(site, 'b', hostNames, false)
    await site.pagesWithin(20)
    cut(site, 'b', ['a'], false)
    await site.pagesWithin(90)

    const last = new Map(site.pages.map(({ alert, status }) => [alert, `${alert} ${status}`]))
    expect([...last.values()].filter((page) => page.endsWith('firing')).sort()).toEqual(pagesOf('h0 firing'))
  },
)

it('pages while a node sends the spool of a long partition, and then gives that node its work back', async () => {
  const { site, failing } = await pagingHive(['a', 'b'], { shards: 1 })
  const { world } = site
  const warnings = () => clusterBackend('h', world.node('a').membership, async () => []).status().warnings
  cut(site, 'b', ['a'], true)
  world.nats.setCutOff('b', true)
  await site.pagesWithin(600)

  // As with a spool of days, the records are slow to reach the log, and neither hints nor a new replica arrive
  const { request } = Peers.prototype
  const { send } = ShardWriter.prototype
  const faults = [
    vi.spyOn(Peers.prototype, 'request').mockImplementation(function (node, message, ...rest) {
      return node === 1 && message.records?.length > 0
        ? Promise.reject(new Error('lost'))
        : request.call(this, node, message, ...rest)
    }),
    vi.spyOn(ShardWriter.prototype, 'send').mockImplementation(async function (record) {
      if (this.hasHints) await world.clock.sleep(1_000)
      return send.call(this, record)
    }),
    vi.spyOn(world.node('b').membership, 'promote').mockImplementation(() => Promise.reject(new Error('not yet'))),
  ]
  const endFaults = () => faults.forEach((fault) => fault.mockRestore())
  onTestFinished(endFaults)
  cut(site, 'b', ['a'], false)
  world.nats.setCutOff('b', false)
  await site.pagesWithin(30)

  const others = hostNames.slice(1)
  for (const host of others) failing.add(host)
  expect(await site.pagesWithin(notifiedWithin)).toEqual(pagesOf(...others.map((host) => `${host} firing`)))
  expect(warnings()).toEqual([expect.stringContaining('The node b is sending a large spool')])

  endFaults()
  expect(await site.pagesWithin(45)).toEqual([])
  expect(warnings()).toEqual([])
  expect(world.log.filter((line) => line.includes('it scrapes and evaluates rules again'))).toHaveLength(1)
})

it('keeps paging and all samples when its hints have moved to blocks, through a restart and the return of the other machine', async () => {
  const { site, expectPaging } = await pagingHive(['a', 'b'], { shards: 1, chunkRangeMs: 120_000 })
  const { world } = site
  powerOff(site, ['a'])
  world.nats.setDown(true)
  expect(await site.pagesWithin(900)).toEqual([])
  const endMs = world.clock.nowMs() - 30_000
  const expectAllScrapes = async (name) =>
    expect((await queryAt(site, name, 'sum(count_over_time(errors[15m]))', endMs)).value).toBe(60 * hostNames.length)
  await expectAllScrapes('b')
  expect(world.disk('b').list('/data/promhive/shards/0/hints')).toContain('checkpoint-1')

  site.kill(['b'])
  site.start(['b'])
  expect(await site.pagesWithin(60)).toEqual([])
  await expectAllScrapes('b')
  await expectPaging('h1')

  // The returning node gets no hints, and its log takes no records yet: it must read the survivor's replica
  const { request } = Peers.prototype
  const withoutHints = vi.spyOn(Peers.prototype, 'request').mockImplementation(function (node, message, ...rest) {
    return node === 1 && message.records?.length > 0
      ? Promise.reject(new Error('lost'))
      : request.call(this, node, message, ...rest)
  })
  onTestFinished(() => withoutHints.mockRestore())
  world.nats.limit(0, 1)
  world.nats.setDown(false)
  powerOn(site, ['a'])
  await world.run(world.clock.sleep(5_000))
  await expectAllScrapes('a')

  withoutHints.mockRestore()
  world.nats.limit(0, Infinity)
  expect(await site.pagesWithin(120)).toEqual([])
  await expectPaging('h2')
  for (const name of site.names) await expectAllScrapes(name)
  expect(world.disk('b').list('/data/promhive/shards/0/hints')).toEqual([])
  expect(world.log.filter((line) => /a large backlog|leaves its targets/.test(line))).toEqual([])
})
