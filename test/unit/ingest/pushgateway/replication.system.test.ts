// Three replicated Pushgateways, compared with a single one that gets all requests.
import { expect, it } from 'vitest'
import { readPushedText, writePushedText } from '../../../../protocols/exposition/families.ts'
import { utf8Bytes, utf8Text } from '../../../../src/core/base/bytes.ts'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { DrainRecord } from '../../../../src/ingest/pushgateway/drains.ts'
import { Persistence } from '../../../../src/ingest/pushgateway/persistence.ts'
import { PushReplication } from '../../../../src/ingest/pushgateway/replication.ts'
import { PushStore } from '../../../../src/ingest/pushgateway/store.ts'
import { repetitions } from '../../../support/long-tests.ts'

const numbers = [0, 1, 2]
const hourMs = 3_600_000
const newStore = () => new PushStore(() => null, true)
const exposition = (store) => utf8Text(writePushedText(store.gather()))

function apply(store, labels, kind, name, nowMs) {
  // a timestamp makes a push invalid
  const families = readPushedText(utf8Bytes(`${name} ${nowMs}${kind === 'refused' ? ' 1' : ''}\n`))
  const push = () => store.push(labels, families, kind === 'replaced', nowMs)
  if (kind === 'deleted') store.delete(labels)
  else if (kind === 'refused') expect(push).toThrow('timestamps')
  else push()
}

async function startHive(skewsMs = [0, 0, 0]) {
  const clock = simulatedClock(1.8e12, promisesOnly())
  const disks = numbers.map((number) => simulatedDisk(seededRng(number + 1)))
  const nodes = []
  const partitioned = new Set()
  const frozen = new Set()
  const logged = []
  const ownLogger = {
    ...logger,
    warn: (_, message) => logged.push(message),
    error: (_, message) => logged.push(message),
  }
  let table = { revision: 1, nodes: numbers.map((number) => ({ number, name: String(number), state: 'member' })) }
  /** The tables of nodes that receive no new ones. */
  const staleTables = new Map()
  const setState = (number, state) =>
    void (table = { revision: table.revision + 1, nodes: table.nodes.with(number, { ...table.nodes[number], state }) })
  const single = newStore()
  async function restart(number, { withNats = true } = {}) {
    nodes[number]?.replication.stop()
    disks[number].crash()
    const wasDrained = withNats && table.nodes[number].state === 'left'
    if (wasDrained) setState(number, 'member')
    if (withNats) staleTables.delete(number)
    const store = newStore()
    const persistence = new Persistence(store, { disk: disks[number], path: '/d/f', logger, isReplicated: true })
    const membership = {
      number,
      wasDrained,
      get table() {
        return staleTables.get(number) ?? table
      },
    }
    const peers = {
      membership,
      async request(other, request) {
        if ([number, other].some((one) => partitioned.has(one) || frozen.has(one))) throw new Error('unreachable')
        return nodes[other].replication.respond(request)
      },
    }
    await persistence.open()
    const record = new DrainRecord({ membership, disk: disks[number], path: '/d/drains', logger })
    const ownClock = { ...clock, nowMs: () => clock.nowMs() + skewsMs[number] }
    const replication = new PushReplication({ store, persistence, record, peers, clock: ownClock, logger: ownLogger })
    nodes[number] = { store, persistence, replication }
    await replication.start()
  }
  /** The node keeps its table when it wakes, until it is taken out of `staleTables`. */
  function freeze(number) {
    frozen.add(number)
    staleTables.set(number, table)
  }
  async function request(number, kind, job, name = 'a') {
    await clock.advance(1)
    const { store, persistence, replication } = nodes[number]
    const labels = new Map([['job', job]])
    const nowMs = clock.nowMs() + skewsMs[number]
    replication.checkMember()
    apply(store, labels, kind, name, nowMs)
    const change = kind === 'added' || kind === 'replaced' ? { kind, names: [name] } : { kind }
    await Promise.all([replication.changed([labels], change), persistence.changed(labels, store.find(labels))])
    apply(single, labels, kind, name, nowMs)
  }
  for (const number of numbers) await restart(number)
  const expectEqual = (on = numbers) =>
    expect(on.map((number) => exposition(nodes[number].store))).toEqual(on.map(() => exposition(single)))
  return { clock, nodes, partitioned, frozen, staleTables, logged, freeze, setState, restart, request, expectEqual }
}

const pickerOf = (rng) => (items) => items[Math.floor(rng.next() * items.length)]
const kinds = ['added', 'added', 'added', 'replaced', 'deleted', 'refused']

it('all nodes have a change when it is acknowledged, whatever their clocks say', async () => {
  const pick = pickerOf(seededRng(1))
  const { request, restart, expectEqual } = await startHive([0, 500, -24 * hourMs])
  for (let step = 0; step < 100; step++) {
    await request(pick(numbers), pick(kinds), pick('xy'), pick('abc'))
    if (step % 10 === 0) await restart(pick(numbers))
    expectEqual()
  }
})

it.each(Array.from({ length: repetitions(45) }, (_, i) => i + 1))(
  'the last change wins after partitions and crashes: seed %i',
  async (seed) => {
    const pick = pickerOf(seededRng(seed))
    const { clock, nodes, partitioned, request, restart, expectEqual } = await startHive()
    const events = [
      (node) => partitioned.add(node),
      (node) => partitioned.delete(node),
      (node) => nodes[node].persistence.save(),
      () => clock.advance(3_000),
      restart,
    ]
    for (let step = 0; step < 30; step++) {
      await request(pick(numbers), pick(kinds), pick('xyz'), pick('abc'))
      await pick(events)(pick(numbers))
    }
    partitioned.clear()
    await clock.advance(10_000)
    expectEqual()
  },
)

it('a tombstone is kept until every member has seen it, and for an hour', async () => {
  const { clock, nodes, partitioned, request, restart, expectEqual } = await startHive()
  const tombstonesAfter = async (ms) => {
    clock.jumpWall(ms)
    await clock.advance(20_000)
    return nodes.map(({ store, persistence }) => persistence.versions.size - store.groups.length)
  }
  await request(0, 'added', 'x')
  partitioned.add(2)
  await request(1, 'deleted', 'x')
  expect(await tombstonesAfter(1000 * hourMs)).toEqual([1, 1, 0])
  partitioned.clear()
  await restart(2)
  expectEqual()
  expect(await tombstonesAfter(0)).toEqual([0, 0, 0])
  await request(1, 'deleted', 'y')
  expect(await tombstonesAfter(hourMs - 30_000)).toEqual([1, 1, 1])
  expect(await tombstonesAfter(0)).toEqual([0, 0, 0])
  expectEqual()
})

it('a node that returns fetches more groups than one transfer holds', async () => {
  const { partitioned, request, restart, expectEqual } = await startHive()
  partitioned.add(2)
  for (let job = 0; job < 101; job++) await request(0, 'added', String(job))
  partitioned.clear()
  await restart(2)
  expectEqual()
})

it.each([true, false])(
  'a drained node brings nothing deleted back; it reaches the others at its start: %s',
  async (reachesOthers) => {
    const { clock, nodes, partitioned, setState, request, restart, expectEqual } = await startHive()
    for (const job of ['deleted', 'reused', 'kept']) await request(0, 'added', job)
    setState(2, 'left')
    nodes[2].replication.stop()
    for (const job of ['deleted', 'reused']) await request(0, 'deleted', job)
    clock.jumpWall(hourMs)
    await clock.advance(20_000)
    await request(0, 'added', 'reused', 'b')
    if (!reachesOthers) partitioned.add(2)
    await restart(2)
    await request(2, 'added', 'new')
    partitioned.clear()
    await clock.advance(10_000)
    expectEqual()
    await restart(2)
    expectEqual()
  },
)

/** Node 2 is frozen and drained. Then the others delete groups, and drop the tombstones. */
async function withFrozenNode(skewsMs?) {
  const hive = await startHive(skewsMs)
  const { clock, nodes, request } = hive
  for (const [number, job] of [
    [0, 'deleted'],
    [2, 'own'],
    [2, 'reused'],
    [2, 'kept'],
  ])
    await request(number, 'added', job)
  hive.freeze(2)
  hive.setState(2, 'left')
  for (const job of ['deleted', 'own', 'reused']) await request(0, 'deleted', job)
  clock.jumpWall(2 * hourMs)
  await clock.advance(20_000)
  expect(nodes[0].persistence.versions.size).toBe(1)
  await request(0, 'added', 'reused', 'b')
  return hive
}

const returns = {
  wakes: ({ frozen }) => frozen.clear(),
  'receives the table': ({ staleTables }) => staleTables.clear(),
  'is restored': ({ setState }) => setState(2, 'member'),
  'restarts without NATS': ({ restart }) => restart(2, { withNats: false }),
  'sees the members restart': ({ restart }) => restart(0).then(() => restart(1)),
}

it.each([
  ['wakes', 'receives the table', 'is restored'],
  ['wakes', 'is restored', 'receives the table'],
  ['is restored', 'wakes', 'receives the table'],
  ['is restored', 'sees the members restart', 'receives the table', 'wakes'],
  ['restarts without NATS', 'wakes', 'restarts without NATS', 'is restored', 'receives the table'],
  ['receives the table', 'is restored', 'restarts without NATS', 'wakes'],
].map((steps) => [steps.join(', '), steps]))('a node that was drained while frozen brings nothing deleted back: it %s', async (_, steps) => {
  const skewsMs = [0, 0, 0]
  const hive = await withFrozenNode(skewsMs)
  // By its clock, hardly any time has passed
  skewsMs[2] = -2 * hourMs
  for (const step of steps) {
    await returns[step](hive)
    await hive.clock.advance(11_000)
    hive.expectEqual([0, 1])
  }
  hive.expectEqual()
  await hive.request(2, 'added', 'later')
  await hive.restart(2)
  hive.expectEqual()
}) // prettier-ignore

it('a drained node refuses a push, also before its table shows the drain', async () => {
  const { clock, nodes, frozen, staleTables, setState, request, expectEqual } = await withFrozenNode()
  // Requests of the members make the node try them again
  for (const from of [0, 1]) await nodes[2].replication.respond({ step: 'digests', from, total: 0 })
  frozen.clear()
  for (const job of ['first', 'second']) await expect(request(2, 'added', job)).rejects.toThrow('this node was drained')
  setState(2, 'member')
  staleTables.clear()
  await clock.advance(10_000)
  expectEqual()
})

it('a push that a partitioned node has acknowledged after its drain is reported, and survives until its return', async () => {
  const { clock, frozen, logged, request, restart, expectEqual } = await withFrozenNode()
  await request(2, 'added', 'reused', 'c')
  await request(2, 'added', 'new')
  clock.jumpWall(24 * hourMs)
  frozen.clear()
  await clock.advance(10_000)
  expect(logged).toContainEqual(expect.stringContaining('acknowledged pushes that no member has'))
  await restart(2)
  await clock.advance(10_000)
  expectEqual()
})

it('a push that was handed over after a partition does not outlive its deletion', async () => {
  const { clock, partitioned, freeze, frozen, setState, request, restart, expectEqual } = await startHive()
  partitioned.add(2)
  await request(2, 'added', 'x')
  partitioned.clear()
  await clock.advance(10_000)
  freeze(2)
  setState(2, 'left')
  await request(0, 'deleted', 'x')
  clock.jumpWall(2 * hourMs)
  await clock.advance(20_000)
  frozen.clear()
  await restart(2)
  expectEqual()
})

it('members refuse the groups of a drained node', async () => {
  const { nodes, frozen, expectEqual } = await withFrozenNode()
  frozen.clear()
  const keys = [...nodes[2].persistence.versions.keys()]
  const read = await nodes[2].replication.respond({ step: 'read', keys })
  nodes[2].replication.respond = async () => read
  expect(await nodes[0].replication.respond({ step: 'pull', from: 2, keys })).toMatchObject({ groups: null })
  expectEqual([0, 1])
})

it('a drained node keeps its groups if no other node runs a Pushgateway', async () => {
  const { clock, nodes, setState, request, restart, expectEqual } = await startHive()
  for (const { replication } of nodes.slice(1)) {
    replication.stop()
    replication.respond = async () => ({ groups: null })
  }
  await request(0, 'added', 'x')
  setState(0, 'left')
  clock.jumpWall(2 * hourMs)
  for (const number of numbers) await restart(number)
  expectEqual()
})

it('replicates a group whose label begins with a byte order mark', async () => {
  const { request, expectEqual } = await startHive()
  await request(0, 'added', '\uFEFFx')
  expectEqual()
})
