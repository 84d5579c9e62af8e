// Planned maintenance: nodes that are down for long, return, and are left alone before they have caught up.
import { afterEach, describe, expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { StorageVerification } from '../../src/replication/repair/verification.ts'
import { hosts } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { liveHive } from '../../src/simulation/hive-life.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { honest } from '../../src/simulation/mistakes.ts'
import { rebootsPlan, withReplaceAfter } from '../../src/simulation/plan.ts'
import { watchReplicaRemovals } from '../../src/simulation/replica-removals.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { isLong } from '../support/long-tests.ts'

let world
let workload
let removals

/** Logs are trimmed within seconds, so that 90 s of absence are like a week. Returns the samples so far. */
async function start(names, options = {}) {
  const rng = seededRng(7)
  world = new HiveWorld(rng.fork(), {
    shards: 4,
    chunkRangeMs: 40_000,
    snapshotEveryMs: 15_000,
    work: 'rules',
    ...options,
  })
  calm(world)
  workload = new Workload(world, rng.fork(), [])
  removals = watchReplicaRemovals(world)
  for (const name of names) await boot(name)
  await advance(80)
  const untilMs = world.clock.nowMs() - 20_000
  return { untilMs, samples: (await read('a', untilMs)).samples }
}

afterEach(() => {
  if (world === undefined) return
  const problems = [...workload.violations, ...removals, ...logged('BUG')]
  world.end()
  world = undefined
  expect(problems).toEqual([])
})

const advance = (seconds) => world.clock.advance(seconds * 1000)
const logged = (text) => world.log.filter((line) => line.includes(text))
const inSync = (name) =>
  world.node(name).membership.table.rows.map(({ ready }) => ready.toSorted((a, b) => a - b).join())
const everyShard = (nodes) => Array.from({ length: world.shards }, () => nodes)
const lossesOf = (name) => world.node(name).storage.workers.losses.uncovered
const stop = (name) => world.run(world.stopNode(name))

async function boot(name) {
  world.startNode(name)
  while (world.node(name) === null) await world.clock.step()
}

async function read(name, endMs = world.clock.nowMs()) {
  const gaps = new Gaps({ startMs: 0 })
  const request = {
    matchers: [{ name: '__name__', kind: '=~', value: 'up|mark|written' }],
    startMs: 0,
    endMs,
    samplesMax: 1e6,
  }
  const series = await world.run(
    world.node(name).storage.holders.requestAll(operations.samples, request, undefined, gaps),
  )
  return { samples: series.flat().reduce((sum, { times }) => sum + times.length, 0), warnings: gaps.warnings().join() }
}

/** Rules must get current samples of all targets, also for a range that includes the gap. */
async function expectRulesToWork(name) {
  const query = 'count(last_over_time(up[10s]) and count_over_time(up[1h]))'
  const origin = { ruleGroup: { file: 'rules.yml', name: 'test' } }
  const { values, lacks } = await world.run(
    world.node(name).roles.queries.ruleQuery(query, world.clock.nowMs(), new Cancel(), origin),
  )
  expect([[...values], lacks]).toEqual([[hosts.length], undefined])
}

/** b returns after a long absence, and a stops before b has downloaded anything. */
async function leaveAlone({ hasNats }) {
  await stop('b')
  await advance(90)
  world.network.setPartitioned('b', 'a', true)
  await boot('b')
  await advance(3)
  await stop('a')
  world.network.setPartitioned('b', 'a', false)
  world.nats.setDown(!hasNats)
  await advance(45)
}

function wipe(name) {
  world.crash(name)
  world.replaceDisk(name, simulatedDisk(seededRng(1)))
}

async function acceptLosses() {
  for (const { storage, member } of world.nodes)
    new StorageVerification(storage.workers, member.repair).handle('acceptLosses')
  await advance(10)
}

describe('a lost node that cannot be replaced', () => {
  it('stays listed, but neither leads nor holds back the log or queries', async () => {
    await start(['a', 'b'])
    world.machine('b').pause()
    const ends = [0, 1, 2, 3].map((shard) => world.node('a').storage.workers.appliedTo(shard))
    await advance(80)

    expect(world.node('a').membership.table.rows.map(({ ready }) => ready)).toEqual(everyShard([1, 2]))
    for (const [shard, end] of ends.entries()) expect(world.nats.stream(shard).first).toBeGreaterThan(end + 1)
    const startMs = world.clock.monotonicMs()
    expect((await read('a')).warnings).toBe('')
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(100)
  })

  it('is not waited for after NATS has lost its logs', async () => {
    await start(['a', 'b'], { shards: 1 })
    await stop('b')
    await advance(65)
    world.nats.setDown(true)
    world.nats.loseAll()
    await advance(10)
    world.nats.setDown(false)
    await advance(60)
    expect((await read('a')).warnings).toBe('')
  })

  it('leads again only when it returns, and not after an outage of NATS', async () => {
    const leaders = () => new Set(world.node('a').membership.table.rows.map(({ ready }) => ready[0]))
    await start(['a', 'b'], { snapshotEveryMs: 600_000, chunkRangeMs: 240_000 })
    await stop('b')
    await advance(65)
    for (const isDown of [true, false]) {
      world.nats.setDown(isDown)
      await advance(10)
    }
    expect(leaders()).toEqual(new Set([1]))
    await boot('b')
    await advance(5)
    expect(leaders()).toEqual(new Set([1, 2]))
  })

  it('holds up no drain of another node', async () => {
    await start(['a', 'b', 'c'], { replicas: 3, shards: 1 })
    await stop('b')
    await advance(65)
    await world.run(world.node('c').membership.leave(), 30_000)
    expect(inSync('a')).toEqual(['1,2'])
  })
})

it('a replaced node gets its own replicas back, without a download', async () => {
  await start(['a', 'b', 'c'], { shards: 8, snapshotEveryMs: 600_000, chunkRangeMs: 240_000 })
  await stop('c')
  await advance(80)
  expect(inSync('a')).toEqual(everyShard('1,2'))

  const downloads = []
  world.beforeRemoval((name, path) => name === 'c' && /incoming\/\d+$/.test(path) && downloads.push(path))
  await boot('c')
  await advance(30)
  const listed = [...inSync('c').keys()].filter((shard) => inSync('c')[shard].includes('3'))
  expect([listed.length, downloads]).toEqual([5, []])
  expect(world.disk('c').list('/data/promhive/shards').map(Number)).toEqual(listed)
})

describe.each([{ hasNats: false }, { hasNats: true }])(
  'a node that is left alone with outdated replicas, %j',
  (options) => {
    it(`serves its history and rules with a warning, until the other returns`, async () => {
      const { untilMs, samples } = await start(['a', 'b'])
      await leaveAlone(options)
      expect(await read('b', untilMs)).toEqual({ samples, warnings: expect.stringContaining('may be missing') })
      await expectRulesToWork('b')
      await acceptLosses()
      await expectRulesToWork('b')

      await stop('b')
      await boot('b')
      await advance(45)
      await expectRulesToWork('b')

      world.nats.setDown(false)
      await boot('a')
      await advance(40)
      expect([inSync('b'), lossesOf('b')]).toEqual([everyShard('1,2'), []])
      const nowMs = world.clock.nowMs() - 5_000
      const whole = await read('a', nowMs)
      await stop('a')
      await advance(10)
      expect(await read('b', nowMs)).toEqual({ ...whole, warnings: '' })
    })

    it(`keeps its history, and reports its gap, if the other is given up`, async () => {
      const { untilMs, samples } = await start(['a', 'b'])
      await leaveAlone(options)
      if (!options.hasNats) world.nats.loseAll()
      world.nats.setDown(false)
      await advance(40)
      await world.run(world.node('b').membership.drain(1))
      await advance(90)

      expect(inSync('b')).toEqual(everyShard('2'))
      expect((await read('b', untilMs)).samples).toBe(samples)
      expect((await read('b')).warnings).toContain('the replicas that had them are gone')
      expect(world.node('b').member.unsettled()).toEqual([])
      await expectRulesToWork('b')
    })

    it('keeps its samples if the other returns with an empty disk', async () => {
      const { untilMs, samples } = await start(['a', 'b'])
      await leaveAlone(options)
      world.nats.setDown(false)
      wipe('a')
      await boot('a')
      await advance(60)
      expect(inSync('a')).toEqual(everyShard('1,2'))
      await stop('b')
      await advance(10)
      expect((await read('a', untilMs)).samples).toBe(samples)
    })
  },
)

it.each(['in turn', 'at once'])('new disks %s are a loss, until it is accepted', async (when) => {
  await start(['a', 'b'])
  wipe('b')
  if (when === 'in turn') {
    world.network.setPartitioned('b', 'a', true)
    await boot('b')
    await advance(2)
  }
  wipe('a')
  world.network.setPartitioned('b', 'a', false)
  for (const name of ['b', 'a']) world.startNode(name)
  await advance(40)

  expect(inSync('a')).toEqual(everyShard('1,2'))
  expect(logged('records that NATS no longer has')).toEqual([])
  for (const name of ['a', 'b']) expect(lossesOf(name)).toHaveLength(4)
  expect(world.node('a').member.warnings().join()).toMatch(/On a, 4 of 4 shards may lack.*On b, 4 of 4/)
  expect((await read('b')).warnings).toContain('the replicas that had them are gone')
  await expectRulesToWork('a')

  workload.stop()
  await acceptLosses()
  expect([(await read('b')).warnings, world.node('a').member.warnings()]).toEqual(['', []])
})

it('the death of the only replica together with its log is a loss', async () => {
  await start(['a'], { shards: 2 })
  world.network.setPartitioned('b', 'a', true)
  await boot('b')
  await advance(3)
  world.crash('a')
  world.nats.loseAll()
  await advance(45)
  await world.run(world.node('b').membership.drain(1))
  await advance(90)

  expect(inSync('b')).toEqual(everyShard('2'))
  expect(lossesOf('b')).toHaveLength(2)
  expect((await read('b')).warnings).toContain('the replicas that had them are gone')
  await expectRulesToWork('b')
})

it.each([{ hasDeletion: false }, { hasDeletion: true }])(
  'a replaced node brings back the history that the others have lost, %j',
  async ({ hasDeletion }) => {
    const { untilMs, samples } = await start(['a', 'b'], { shards: 1 })
    const deletion = { matchers: [{ name: '__name__', kind: '=', value: 'other' }], startMs: 0, endMs: untilMs }
    if (hasDeletion) await world.run(world.node('a').storage.appender.appendDeletion(deletion))
    await boot('c')
    await advance(5)
    await stop('b')
    await advance(100)
    expect(inSync('a')).toEqual(['1,3'])

    for (const name of ['a', 'c']) wipe(name)
    for (const name of ['a', 'c']) world.startNode(name)
    await advance(80)
    await expectRulesToWork('a')
    expect((await read('a', untilMs)).samples).toBe(0)

    await boot('b')
    await advance(60)
    expect(world.node('a').membership.table.rows[0].ready).toHaveLength(2)
    await stop('b')
    await advance(10)
    expect((await read('a', untilMs)).samples).toBe(samples)
  },
)

it.each([true, false])('giving up the other node and NATS is a loss if this one was down: %s', async (wasDown) => {
  await start(['a', 'b'], { shards: 1 })
  if (wasDown) await stop('b')
  await advance(20)
  world.crash('a')
  world.nats.setDown(true)
  world.nats.loseAll()
  await boot('b')
  await advance(20)

  workload.stop()
  world.nats.setDown(false)
  while (world.node('b').membership.isPartitioned) await advance(1)
  await world.run(world.node('b').membership.drain(1))
  await advance(90)
  expect(lossesOf('b')).toHaveLength(Number(wasDown))
  expect((await read('b')).warnings).toMatch(wasDown ? /replicas that had them are gone/ : /^$/)
})

it('queries warn of the spool of a node that has stopped before it could send it', async () => {
  // Hints get lost, as if the spool were too large to be sent in time
  const withoutHints = (client) => ({
    close: () => client.close(),
    request: (request) =>
      Buffer.from(request.body ?? []).includes('early')
        ? Promise.reject(new Error('too slow'))
        : client.request(request),
  })
  const http = (real) => ({ client: (options) => withoutHints(real.client(options)) })
  await start(['a', 'b'], { shards: 1, mistake: { ...honest, http } })
  await stop('a')
  world.nats.setDown(true)
  await advance(30)
  world.nats.setCutOff('b', true)
  world.nats.setDown(false)
  await boot('a')
  await advance(1)
  await stop('b')
  await advance(20)
  expect((await read('a')).warnings).toContain('wait on the disk of a node')

  world.nats.setCutOff('b', false)
  await boot('b')
  await advance(20)
  expect((await read('a')).warnings).toBe('')
})

it.each(Array.from({ length: isLong ? 20 : 1 }, (_, i) => i + 1))('machines reboot in turn, seed %i', async (seed) => {
  expect((await liveHive(withReplaceAfter(rebootsPlan(seed)))).violations).toEqual([])
})
