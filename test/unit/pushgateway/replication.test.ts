// Three replicated Pushgateways, compared with a single one that gets all requests.
import { expect, it } from 'vitest'
import { readPushedText, writePushedText } from '../../../protocols/exposition/families.ts'
import { utf8Bytes, utf8Text } from '../../../src/base/bytes.ts'
import { silentLogger as logger } from '../../../src/base/logger.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { Persistence } from '../../../src/pushgateway/persistence.ts'
import { PushReplication } from '../../../src/pushgateway/replication.ts'
import { PushStore } from '../../../src/pushgateway/store.ts'
import { repetitions } from '../../support/long-tests.ts'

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
  const drained = new Set()
  const single = newStore()
  async function restart(number) {
    nodes[number]?.replication.stop()
    disks[number].crash()
    const store = newStore()
    const persistence = new Persistence(store, { disk: disks[number], path: '/d/f', logger, isReplicated: true })
    const peers = {
      number,
      wasDrained: drained.delete(number),
      others: () =>
        numbers.filter((other) => other !== number && !drained.has(other)).map((other) => ({ number: other, name: String(other) })),
      async request(other, request) {
        if (partitioned.has(number) || partitioned.has(other)) throw new Error('unreachable')
        return nodes[other].replication.respond(request)
      },
    }
    const ownClock = { ...clock, nowMs: () => clock.nowMs() + skewsMs[number] }
    nodes[number] = { store, persistence, replication: new PushReplication({ store, persistence, peers, clock: ownClock, logger }) }
    await persistence.open()
    await nodes[number].replication.start()
  }
  async function request(number, kind, job, name = 'a') {
    await clock.advance(1)
    const { store, persistence, replication } = nodes[number]
    const labels = new Map([['job', job]])
    for (const one of [store, single]) apply(one, labels, kind, name, clock.nowMs() + skewsMs[number])
    const change = kind === 'added' || kind === 'replaced' ? { kind, names: [name] } : { kind }
    await Promise.all([replication.changed([labels], change), persistence.changed(labels, store.find(labels))])
  }
  for (const number of numbers) await restart(number)
  const expectEqual = () => expect(nodes.map(({ store }) => exposition(store))).toEqual(nodes.map(() => exposition(single)))
  return { clock, nodes, partitioned, drained, restart, request, expectEqual }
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

it.each([true, false])('a drained node brings nothing deleted back; it reaches the others at its start: %s', async (reachesOthers) => {
  const { clock, nodes, partitioned, drained, request, restart, expectEqual } = await startHive()
  for (const job of ['deleted', 'reused', 'kept']) await request(0, 'added', job)
  drained.add(2)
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
})

it('a drained node keeps its groups if no other node runs a Pushgateway', async () => {
  const { clock, nodes, drained, request, restart, expectEqual } = await startHive()
  for (const { replication } of nodes.slice(1)) {
    replication.stop()
    replication.respond = async () => ({ groups: null })
  }
  await request(0, 'added', 'x')
  drained.add(0)
  clock.jumpWall(2 * hourMs)
  for (const number of numbers) await restart(number)
  expectEqual()
})

it('replicates a group whose label begins with a byte order mark', async () => {
  const { request, expectEqual } = await startHive()
  await request(0, 'added', '\uFEFFx')
  expectEqual()
})
