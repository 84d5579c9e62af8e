// A shard splits within some milliseconds, which the faults of a seed rarely hit. Here they begin right then, while all
// nodes write and read many times a second. RUNS=… runs that many seeds, from SEED=… on.
import { writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { writeEveryMs } from '../../actors/membership/timers.ts'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm, drawFaults, printFault, scheduleFaults } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const runs = Number(process.env['RUNS'] ?? 300)
const first = Number(process.env['SEED'] ?? 1)
const names = ['a', 'b', 'c']
const seriesPerWriter = 6
const kinds = [
  'node crashes',
  'more nodes crash than there are copies',
  'node stands still',
  'node is cut off from NATS',
  'node is cut off from everyone',
  'NATS is away',
  'NATS loses its storage',
  'the table has no leader',
  'NATS loses questions and answers',
  'messages are lost, late and doubled',
  'disk is full',
  'a node is cloned',
  'a node is drained',
]
const everything = {
  matchers: [{ name: '__name__', kind: '=', value: 'm' }],
  startMs: 0,
  endMs: Infinity,
  samplesMax: Infinity,
}

/** Returns the broken promises. */
async function race(seed) {
  const rng = seededRng(seed)
  const world = new HiveWorld(rng.fork(), { shards: 1, chunkRangeMs: 7_200_000, work: 'writes' })
  const { clock } = world
  const broken = []
  calm(world)
  names.forEach((name, i) => clock.after(i * 500, () => world.startNode(name)))
  await clock.advance(15_000)
  /** By writer: the times of its acknowledged samples, and of those that queries must see. */
  const acked = new Map(names.map((name) => [name, { all: [], readable: [] }]))
  let pauseMs = 40

  const write = async (name) => {
    for (
      let node = null, handles = null;
      pauseMs < Infinity;
      await clock.sleep(1 + rng.below(Math.min(pauseMs, 5_000)))
    ) {
      if (world.node(name) === null) continue
      const open = (_, id) => node.storage.appender.open(['__name__', 'm', 'id', `${id}`, 'writer', name])
      if (node !== world.node(name))
        handles = ((node = world.node(name)), Uint32Array.from({ length: seriesPerWriter }, open))
      const batch = {
        length: handles.length,
        handles,
        values: new Float64Array(handles.length),
        times: null,
        timeMs: Math.floor(clock.nowMs()),
      }
      const noteAck = ({ appended, pending }) => {
        if (appended === handles.length) acked.get(name).all.push(batch.timeMs)
        if (appended === handles.length && !pending) acked.get(name).readable.push(batch.timeMs)
      }
      // A node that stands still takes no requests
      world.machine(name).pass(() => void node.storage.appender.append(batch).then(noteAck, () => {}))
    }
  }
  const check = (series, wanted, what) => {
    for (const [name, times] of wanted)
      for (let id = 0; id < seriesPerWriter; id++) {
        const found = series.filter(({ labels }) => labels[3] === `${id}` && labels[5] === name)
        const stored = new Set(found[0]?.times)
        const lacking = times.filter((timeMs) => !stored.has(timeMs))
        if (found.length > 1 || lacking.length > 0)
          broken.push(
            `${what} has ${name}${id} ${found.length} times, without ${lacking.length} samples from ${lacking[0] % 1e6}`,
          )
      }
  }
  const read = async (name) => {
    for (; pauseMs < Infinity; await clock.sleep(1 + rng.below(Math.min(5 * pauseMs, 5_000)))) {
      const wanted = Array.from(acked, ([writer, { readable }]) => [writer, readable.slice()])
      const gaps = new Gaps({ startMs: 0 })
      const atMs = clock.monotonicMs()
      const node = world.node(name)
      world.machine(name).pass(() => {
        const response = node?.storage.holders.requestAll(operations.samples, everything, undefined, gaps)
        void response?.then(
          (parts) => gaps.isEmpty && check(parts.flat(), wanted, `${name} at ${atMs}`),
          () => {},
        )
      })
    }
  }

  await world.run(world.node('a').membership.reshard(4))
  for (const name of names) void Promise.all([write(name), read(name)])
  // The child's stream is created just before the marker is appended
  const child = 1 + rng.below(2)
  while (world.nats.stream(child).isMissing) await clock.advance(2)
  const faults = drawFaults(rng, 1 + rng.below(2), 0, 20_000, 1, kinds).map((fault) => ({
    ...fault,
    atMs: rng.below(50),
  }))
  // See docs/internals/guarantees.md: the writer and both replicas lose power, and NATS loses its storage
  const crash = faults.find(({ kind }) => kind === 'more nodes crash than there are copies')
  if (crash !== undefined && faults.some(({ kind }) => kind === 'NATS loses its storage')) {
    const fromMs = clock.nowMs() + crash.atMs - writeEveryMs - 50
    const isDurable = (timeMs) => timeMs < fromMs
    clock.after(crash.atMs + 1, () => {
      for (const { all, readable } of [crash.who, crash.other].map((name) => acked.get(name)))
        for (const times of [all, readable]) times.length = times.findLastIndex(isDurable) + 1
    })
  }
  scheduleFaults(world, faults)
  await clock.advance(500)
  pauseMs = 1_500
  await clock.advance(25_000)
  pauseMs = Infinity
  const isSettled = () =>
    world.nodes.length === 3 &&
    world.nodes.every(
      ({ member, membership: { table } }) =>
        member.unsettled().length === 0 &&
        table.rows.length === 4 &&
        table.rows.every(({ ready, learning }) => ready.length <= 2 && learning.length === 0),
    )
  for (let polls = 0; polls === 0 || (polls < 20 && !isSettled()); polls++) await clock.advance(8_000)
  if (!isSettled()) broken.push(`the hive has not settled: ${JSON.stringify(world.nodes[0]?.membership.table.rows)}`)
  else {
    const { rows } = world.nodes[0].membership.table
    for (const replica of [0, -1]) {
      const parts = rows.map(({ ready }, shard) => {
        const { storage } = world.nodes.find(({ membership }) => membership.number === ready.at(replica))
        return storage.workers.requestAbout([shard], operations.samples, everything)
      })
      const wanted = Array.from(acked, ([writer, { all }]) => [writer, all])
      check((await world.run(Promise.all(parts))).flat(2), wanted, `replica ${replica}`)
    }
  }
  broken.push(...world.log.filter((line) => /BUG|Actor failed/.test(line)))
  if (process.env['EVENTS'] !== undefined) writeFileSync(process.env['EVENTS'], [...world.log, ...broken].join('\n'))
  world.end()
  return broken.length === 0
    ? []
    : [`seed ${seed}, ${faults.map(printFault).join(' and ')}: ${broken[0]} (${broken.length})`]
}

it('loses no sample and gives no wrong answer', { timeout: 60_000 * runs }, async () => {
  const broken = []
  for (let seed = first; seed < first + runs; seed++) broken.push(...(await race(seed)))
  expect(broken.join('\n')).toBe('')
})
