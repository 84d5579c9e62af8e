// Retention rules in a hive: when they act, and that repairs, copies and splits agree with them. RUNS=… runs as many
// random lives as it says, from SEED=… on; LONG=1 two hundred.
import { expect, it, onTestFinished } from 'vitest'
import { decodeTable, encodeTable, nodeOf } from '../../protocols/bus/cluster-table.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { ruleFinder } from '../../src/core/model/retention-rules.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { isLong } from '../support/long-tests.ts'
import { rulesOf, timesInBlocks } from '../support/storage/retention-rules.ts'

const seeds = Number(process.env['RUNS'] ?? (isLong ? 200 : 2))
const first = Number(process.env['SEED'] ?? 1)
const short = rulesOf({ '{id=~"[0-3]"}': '8m' })

async function hiveOf(names: string, rules, { seed = 1, shards = 1, ...storage } = {}) {
  const hive = new StoredHive(seed, { shards, storage })
  onTestFinished(() => hive.world.end())
  for (const name of 'abcd') hive.world.retentionRules.set(name, rules)
  await hive.start(...names.split(''))
  await hive.write(6)
  await hive.wait(11)
  return hive
}

async function reload({ world }, name, retentionRules) {
  world.retentionRules.set(name, retentionRules)
  const storage = world.nodes.find((node) => node.name === name)?.storage
  if (storage !== undefined) await world.run(storage.configure({ ...storage.settings, retentionRules }))
}

async function maintain(hive, names = hive.world.nodes.map(({ name }) => name)) {
  for (const name of names) await hive.world.run(hive.world.node(name).storage.maintain())
  await hive.wait(3)
}

async function compare({ world }) {
  for (const { member } of world.nodes) await world.run(member.repair.runNow())
}

/** The samples in the blocks of a replica, also the hidden ones. */
function replicaOf({ world }, name, shard = 0) {
  const times = timesInBlocks(world.disk(name), '/data', (meta) => meta.shard?.shard === shard)
  return Object.fromEntries(Array.from(times, ([series, all]) => [series, [...new Set(all)].sort((a, b) => a - b)]))
}

const hasOldest = (hive, name) => replicaOf(hive, name)['{__name__="m", id="0"}'][0] === hive.startMs
const statusOf = (hive, name) => hive.world.node(name).storage.retentionRules.status()
const falseLosses = (hive) => hive.world.log.filter((line) => line.includes('lacks samples that another one has'))

it('waits until all members have the same rules, and names those that differ', async () => {
  const hive = await hiveOf('ab', undefined)
  await reload(hive, 'a', short)
  await maintain(hive)
  expect(hasOldest(hive, 'a')).toBe(true)
  expect(statusOf(hive, 'a').holds).toMatchObject([{ reason: 'members', why: expect.stringContaining('none: b.') }])

  await reload(hive, 'b', short)
  await hive.wait(1)
  await maintain(hive)
  expect([hasOldest(hive, 'a'), statusOf(hive, 'a').holds]).toEqual([false, []])
  expect(replicaOf(hive, 'a')).toEqual(replicaOf(hive, 'b'))
})

it('waits for a member of an older release', async () => {
  const hive = await hiveOf('ab', short)
  const { world } = hive
  world.crash('b')
  const { table } = world.nats.connect('operator')
  const { value, version } = await world.run(table.read())
  const known = decodeTable(value)
  const nodes = known.nodes.map((node) => (node.name === 'b' ? { ...node, reads: 6, retentionRules: undefined } : node))
  await world.run(table.write(encodeTable({ ...known, nodes, revision: known.revision + 1 }), version))
  await hive.wait(1)

  await maintain(hive)
  expect([hasOldest(hive, 'a'), statusOf(hive, 'a').holds]).toMatchObject([
    true,
    [{ why: expect.stringMatching(/other rules, or none: b\./) }],
  ])
})

it('goes on while a node is down, and takes the difference for no loss, also after a restart', async () => {
  const hive = await hiveOf('ab', short)
  hive.world.crash('b')
  await maintain(hive)
  hive.world.crash('a')
  await hive.start('a', 'b')
  await compare(hive)
  expect([hasOldest(hive, 'a'), hasOldest(hive, 'b'), falseLosses(hive)]).toEqual([false, true, []])

  await maintain(hive)
  expect(replicaOf(hive, 'a')).toEqual(replicaOf(hive, 'b'))
})

it('gets back what another replica still has when the rules are withdrawn', async () => {
  const hive = await hiveOf('ab', short)
  await maintain(hive, ['a'])
  for (const name of 'ab') await reload(hive, name, undefined)
  await hive.wait(1)
  await compare(hive)
  expect(await hive.readReplicas()).toMatchObject([0, 1].map(() => ({ missing: 0, wrong: 0 })))
})

it('removes again what a repair has brought back, and still finds a real loss', async () => {
  const hive = await hiveOf('ab', short)
  await maintain(hive, ['a'])
  const filtered = replicaOf(hive, 'a')
  // Without a manifest, only the comparison can notice the missing block
  hive.world.crash('a')
  hive.world.disk('a').remove(hive.blocks('a')[0])
  hive.world.disk('a').remove('/data/promhive/shards/0/manifest')
  await hive.start('a')
  await compare(hive)
  expect([falseLosses(hive).length > 0, hasOldest(hive, 'a')]).toEqual([true, true])

  await maintain(hive)
  await maintain(hive)
  expect([replicaOf(hive, 'a'), replicaOf(hive, 'b')]).toEqual([filtered, filtered])
})

it('does not make a new node wait for the delay again', async () => {
  const hive = await hiveOf('a', { ...short, delayMs: 40_000 })
  await maintain(hive)
  expect(hasOldest(hive, 'a')).toBe(true)
  await hive.wait(30)
  await maintain(hive)
  await hive.start('b')
  expect([hasOldest(hive, 'b'), statusOf(hive, 'b').waiting]).toEqual([false, null])
})

it('waits again for rules that only a dead node still has in force', async () => {
  const rules = { ...short, delayMs: 40_000 }
  const hive = await hiveOf('ab', rules)
  await hive.wait(40)
  await maintain(hive)
  expect(statusOf(hive, 'a').waiting).toBeNull()

  hive.world.crash('b')
  await reload(hive, 'a', undefined)
  await hive.wait(30)
  await reload(hive, 'a', rules)
  await maintain(hive)
  expect(statusOf(hive, 'a').waiting).not.toBeNull()
})

it('ends the delay when all members have cancelled a change, but not for one that has missed its end', async () => {
  const [rules, longer] = [short, rulesOf({ '': '1h' })].map((one) => ({ ...one, delayMs: 20_000 }))
  const hive = await hiveOf('ab', rules)
  const editAll = async (next) => {
    for (const name of 'ab') await reload(hive, name, next)
    await hive.wait(1)
    await maintain(hive)
  }
  const waiting = () => ['a', 'b'].map((name) => statusOf(hive, name).waiting !== null)
  await maintain(hive)
  await hive.wait(20)
  await maintain(hive)
  await editAll(longer)
  await editAll(rules)
  expect(waiting()).toEqual([false, false])

  await editAll(longer)
  hive.world.crash('b')
  await hive.wait(20)
  await maintain(hive)
  await editAll(rules)
  await hive.start('b')
  await maintain(hive)
  expect(waiting()).toEqual([true, true])
})

const delayMs = 60_000
const delayed = { ...short, delayMs }

/** A hive whose rules have passed their delay. */
async function inForce(names: string, options = {}) {
  const hive = await hiveOf(names, delayed, options)
  await maintain(hive)
  await hive.wait(delayMs / 1000)
  await maintain(hive)
  expect(statusOf(hive, 'a').waiting).toBeNull()
  return hive
}

it('gives the history of a joining node one delay, which a later copy does not repeat', async () => {
  const hive = await inForce('a')
  const hasHistory = (name) => replicaOf(hive, name)['{__name__="m", id="0"}'][0] < hive.startMs
  hive.world.startNode('b')
  hive.backfill('b')
  await hive.start()
  await maintain(hive)
  await hive.wait(30)
  await maintain(hive)
  expect(['a', 'b'].map((name) => [hasHistory(name), statusOf(hive, name).arrivals.length])).toEqual([
    [true, 1],
    [true, 1],
  ])

  await hive.world.run(hive.world.node('a').membership.drain(hive.world.node('b').membership.number))
  await hive.start('c')
  await maintain(hive, ['a', 'c'])
  expect(hasHistory('c')).toBe(true)
  await hive.wait(30)
  await maintain(hive, ['a', 'c'])
  expect([hasHistory('a'), hasHistory('c'), falseLosses(hive)]).toEqual([false, false, []])
})

async function liveWithArrivals(seed: number) {
  const rng = seededRng(seed)
  const pick = (list) => list[rng.below(list.length)]
  const hive = await inForce('ab', {
    seed,
    shards: 1 + rng.below(2),
    workers: 1 + rng.below(2),
    denseAfterMs: seed % 2,
  })
  const { world } = hive
  const table = () => world.nodes[0].membership.table
  const nowMs = () => world.clock.nowMs()
  const isShort = (id) => Number(id) <= 3
  const expire = (isMeant) => {
    for (const key of hive.samples.keys()) {
      const [id, timeMs] = key.split(',')
      if (isShort(id) && isMeant(Number(timeMs))) hive.samples.set(key, 'maybe')
    }
  }
  expire((timeMs) => timeMs < hive.nextMs - 8 * 60_000)

  /** `announcedMs` is the first time at which a node has shown the notice. */
  const arrivals = []
  const arrive = (name) => {
    const window = arrivals.length + 1
    hive.backfill(name, window)
    arrivals.push({ startMs: hive.startMs - window * windowMs, announcedMs: Infinity })
  }
  async function maintainAll() {
    for (const { name, storage } of world.nodes) {
      await world.run(storage.maintain())
      for (const arrival of arrivals)
        if (statusOf(hive, name).arrivals.some((one) => one.startMs <= arrival.startMs && arrival.startMs <= one.endMs))
          arrival.announcedMs = Math.min(arrival.announcedMs, nowMs())
    }
    await hive.wait(3)
  }

  const events = {
    async backfill() {
      arrive(pick(world.nodes).name)
      await maintainAll()
      await hive.settle()
    },
    async join() {
      const name = ['c', 'd'].find((one) => !world.names.includes(one))
      if (name === undefined) return
      world.startNode(name)
      arrive(name)
      await hive.start()
    },
    wait: () => hive.wait(25),
    async restart() {
      const { name } = pick(world.nodes)
      world.crash(name)
      await hive.start(name)
    },
    async damage() {
      const { name } = pick(world.nodes)
      const block = [...hive.blocks(name, 0), ...hive.blocks(name, 1)].sort()[0]
      if (block === undefined) return
      hive.flip(name, `${block}/chunks/000001`)
      await hive.scrub()
      await hive.settle()
    },
    compare: () => compare(hive).catch(() => {}),
    split: () =>
      world.run(world.nodes[0].membership.reshard(4)).then(
        () => hive.settle(),
        () => {},
      ),
  }
  for (let step = 0; step < 8; step++) {
    const event = step === 0 ? pick(['backfill', 'join']) : pick(Object.keys(events))
    world.addToLog(`---- ${event}`)
    await events[event]()
    await maintainAll()
    for (const { startMs, announcedMs } of arrivals)
      if (nowMs() - announcedMs >= delayMs) expire((timeMs) => timeMs >= startMs && timeMs < startMs + windowMs)
    expect(await hive.readReplicas(), `after ${event}`).toMatchObject([0, 1].map(() => ({ missing: 0, wrong: 0 })))
  }

  await maintainAll()
  await hive.wait(delayMs / 1000)
  for (let round = 0; round < 3; round++) await maintainAll()
  for (const [shard, { ready }] of table().rows.entries())
    for (const node of ready)
      for (const [series, times] of Object.entries(replicaOf(hive, nodeOf(table(), node).name, shard)))
        expect(times[0] > hive.startMs, series).toBe(isShort(/id="(\d)"/.exec(series)[1]))
  expect(falseLosses(hive)).toEqual([])
  expect(world.log.filter((line) => /BUG|Actor failed|worker ended|cannot apply/.test(line))).toEqual([])
}

async function live(seed: number) {
  const rng = seededRng(seed)
  const pick = (list) => list[rng.below(list.length)]
  const drawRules = () =>
    rulesOf(
      Object.fromEntries(
        ['{id="0"}', '{id=~"[0-3]"}', ''].filter(() => rng.chance(0.6)).map((one) => [one, pick(['8m', '16m', '1h'])]),
      ),
    )
  const hive = await hiveOf('abc', short, { seed, shards: 2, workers: 1 + rng.below(2), denseAfterMs: seed % 2 })
  const { world } = hive
  const table = () => world.nodes[0].membership.table
  const members = () => world.nodes.filter((node) => nodeOf(table(), node.membership.number)?.state === 'member')
  const timeMsOf = ({ rules }, id) => rules[ruleFinder(rules)(['id', id])]?.timeMs ?? Infinity

  /** Samples may go only by rules that all members have. */
  function expire() {
    const [rules, ...others] = members().map(({ name }) => world.retentionRules.get(name))
    if (others.some((other) => JSON.stringify(other) !== JSON.stringify(rules))) return
    for (const key of hive.samples.keys()) {
      const [id, timeMs] = key.split(',')
      if (Number(timeMs) < hive.nextMs - timeMsOf(rules, id)) hive.samples.set(key, 'maybe')
    }
  }

  async function edit(names, rules) {
    for (const name of names) {
      await reload(hive, name, rules)
      await hive.wait(0.5)
      expire()
    }
  }

  let hasEdits = false
  const events = {
    write: () => hive.write(1 + rng.below(3), pick(members())),
    maintain: () => maintain(hive, [pick(world.nodes).name]),
    editOne: () => ((hasEdits = true), edit([pick(members()).name], drawRules())),
    editAll: () => ((hasEdits = true), edit('abcd', drawRules())),
    async absence() {
      const { name } = pick(members())
      const others = () => members().filter((node) => node.name !== name)
      if (others().length === 0) return
      world.crash(name)
      await hive.write(3, pick(others()))
      await maintain(hive)
      await hive.start(name)
    },
    async damage() {
      const { name } = pick(members())
      const block = pick([...hive.blocks(name, 0), ...hive.blocks(name, 1)])
      if (block === undefined || table().rows.some(({ ready }) => ready.length < 2)) return
      hive.flip(name, `${block}/chunks/000001`)
      await hive.scrub()
      await hive.settle()
    },
    async backfill() {
      const { name } = pick(members())
      hive.backfill(name)
      await maintain(hive)
      await hive.settle()
    },
    compare: () => compare(hive).catch(() => {}),
    join: () => hive.start('d'),
    split: () => world.run(world.nodes[0].membership.reshard(4)).catch(() => {}),
  }
  for (let step = 0; step < 10; step++) {
    const event = pick([...Object.keys(events), 'write', 'maintain', 'maintain'])
    world.addToLog(`---- ${event}`)
    await events[event]()
    expire()
    const read = await hive.read(pick(members()).name)
    if (read.warnings.length === 0) expect(read).toMatchObject({ missing: 0, wrong: 0 })
  }

  const last = world.retentionRules.get('a')
  await edit('abcd', last)
  await hive.settle()
  await hive.wait(11)
  for (let round = 0; round < 3; round++) {
    await maintain(hive)
    await compare(hive)
    await hive.settle()
  }

  expect(await hive.readReplicas()).toMatchObject([0, 1].map(() => ({ missing: 0, wrong: 0 })))
  for (const [shard, { ready }] of table().rows.entries()) {
    const [one, ...others] = ready.map((node) => replicaOf(hive, nodeOf(table(), node).name, shard))
    for (const other of others) expect(other).toEqual(one)
    for (const [series, times] of Object.entries(one))
      expect(hive.nextMs - times[0]).toBeLessThanOrEqual(timeMsOf(last, /id="(\d)"/.exec(series)[1]) + 3 * windowMs)
  }
  // After an edit, a replica rightly fetches what the new rules keep
  if (!hasEdits) expect(falseLosses(hive)).toEqual([])
  expect(world.log.filter((line) => /BUG|Actor failed|worker ended|cannot apply/.test(line))).toEqual([])
}

it.each(Array.from({ length: seeds }, (_, i) => first + i))('ends a random life with equal replicas: seed %i', live)

it.each(Array.from({ length: seeds }, (_, i) => first + i))(
  'removes what joins and backfills bring only after its notice, and then all of it: seed %i',
  liveWithArrivals,
)

it('gives a joining node its own old samples, although it copies a replica during their import', () =>
  liveWithArrivals(111))
