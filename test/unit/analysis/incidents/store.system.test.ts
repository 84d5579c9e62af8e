// The store of incidents against a plain Map, its limits, and its exchange between nodes.
import { expect, it } from 'vitest'
import { encodeFrame, type IncidentRecord } from '../../../../protocols/bus/incident-records.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng, type Rng } from '../../../../src/core/base/rng.ts'
import { eventsMax, mergeIncidents } from '../../../../src/analysis/incidents/incident.ts'
import { IncidentStore } from '../../../../src/analysis/incidents/store.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { IncidentExchange } from '../../../../src/analysis/incidents/exchange.ts'
import { incidentRecord, pageEvent } from '../../../support/paging/incident-records.ts'
import { repetitions } from '../../../support/long-tests.ts'

const path = '/data/incidents/records'
const dayMs = 86_400_000
const newDisk = () => simulatedDisk(seededRng(1))

async function open(clock, disk, options = {}) {
  const store = new IncidentStore({
    clock,
    disk,
    logger: silentLogger,
    path,
    retentionMs: 90 * dayMs,
    sizeMax: 1 << 30,
    ...options,
  })
  await store.load()
  return store
}

const keyOf = ({ labels, startMs }: IncidentRecord) => `${labels.join()} ${startMs}`
const contentOf = (store: IncidentStore) =>
  new Map(store.index.entries().map((entry) => [keyOf(store.read(entry)), store.read(entry)]))
const countOf = (store: IncidentStore, name: string) =>
  store.index.entries().filter(({ traits }) => traits.name === name).length

function drawFacts(rng: Rng, incidents: number): IncidentRecord {
  const which = rng.below(incidents)
  const reason = [null, 'resolved', 'expired', 'unknown', 'duplicate'][rng.below(5)]
  return incidentRecord({ alertname: `A${which % 3}` }, which, null, {
    source: rng.chance(0.5) ? 'rule' : 'posted',
    firedMs: rng.chance(0.3) ? null : rng.below(50),
    status: { version: rng.below(3), ruleKey: ['', 'x'][rng.below(2)], end: reason && { reason, atMs: rng.below(3) } },
    details: {
      rank: rng.below(3),
      annotations: ['summary', 'ü'.repeat(rng.below(4) * 2_000)],
      generatorUrl: '',
      rule: null,
    },
    addedLabels: rng.chance(0.5) ? [] : ['region', `r${rng.below(2)}`],
    deployments: Array.from({ length: rng.below(4) }, () => ({
      atMs: rng.below(40),
      text: `v${rng.below(2)}`,
      labels: ['job', 'a'],
    })),
    events: Array.from({ length: rng.below(30) }, () => pageEvent(rng.below(150), { receiver: `r${rng.below(2)}` })),
  })
}

it('facts give the same bytes in any order and grouping, however often they come', () => {
  let shortened = 0
  for (let seed = 0; seed < 40; seed++) {
    const rng = seededRng(seed)
    const facts = Array.from({ length: 2 + rng.below(14) }, () => drawFacts(rng, 1))
    const expected = facts.reduce(mergeIncidents)
    const pool = [...facts, ...facts.filter(() => rng.chance(0.5))]
    const take = () => pool.splice(rng.below(pool.length), 1)[0]
    while (pool.length > 1) pool.push(mergeIncidents(take(), take()))
    expect(encodeFrame({ kind: 'incident', record: pool[0] })).toEqual(
      encodeFrame({ kind: 'incident', record: expected }),
    )
    const times = [...new Set(facts.flatMap(({ events }) => events.map((one) => JSON.stringify(one))))].map(
      (one) => JSON.parse(one).atMs,
    )
    times.sort((a, b) => a - b)
    const kept = times.length > eventsMax ? [...times.slice(0, eventsMax / 2), ...times.slice(-eventsMax / 2)] : times
    expect([expected.events.map(({ atMs }) => atMs), expected.isShortened]).toEqual([kept, times.length > eventsMax])
    shortened += Number(expected.isShortened)
  }
  expect(shortened).toBeGreaterThan(3)
})

it.each(Array.from({ length: repetitions(9) }, (_, i) => i))(
  'holds what a Map does, over crashes and a full disk, seed %i',
  async (seed) => {
    const rng = seededRng(seed)
    const clock = simulatedClock(1_000)
    const disk = simulatedDisk(seededRng(seed))
    const model = new Map<string, IncidentRecord>()
    let store = await open(clock, disk)
    let rewrites = 0
    disk.onOperation = (operation) => void (rewrites += Number(operation === 'rename'))
    for (let step = 0; step < 400; step++) {
      const facts = drawFacts(rng, 30)
      model.set(keyOf(facts), mergeIncidents(model.get(keyOf(facts)) ?? facts, facts))
      store.put(facts, 'peer')
      if (rng.chance(0.05)) disk.setFree(rng.chance(0.5) ? rng.below(20_000) : 2 ** 40)
      if (rng.chance(0.5)) await clock.advance(rng.below(3_000))
      if (!rng.chance(0.02)) continue
      expect(contentOf(store)).toEqual(model)
      disk.setFree(2 ** 40)
      await clock.advance(601_000)
      if (rng.chance(0.5)) await store.close()
      disk.crash()
      store = await open(clock, disk)
    }
    expect(contentOf(store)).toEqual(model)
    expect(rewrites).toBeGreaterThan(0)
  },
)

it('reads the files of several nodes one after the other, each with a torn end, and loses only the incident with a changed byte', async () => {
  const clock = simulatedClock(1_000)
  const fileWith = async (receiver: string) => {
    const disk = newDisk()
    const store = await open(clock, disk)
    for (const alertname of ['Both', receiver])
      store.put(incidentRecord({ alertname }, 1, 2, { events: [pageEvent(1, { receiver })] }), 'local')
    await store.close()
    return Buffer.concat([disk.read(path), disk.read(path).subarray(0, 30)])
  }
  const disk = newDisk()
  const bytes = Buffer.concat([await fileWith('a'), await fileWith('b')])
  bytes[bytes.indexOf('"alertname","b"')] ^= 1
  disk.makeDirectory('/data/incidents')
  disk.write(path, bytes)
  for (const damaged of [1, 0]) {
    const store = await open(clock, disk)
    expect(
      store.index
        .entries()
        .map(({ traits }) => `${traits.name}: ${traits.receivers}`)
        .sort(),
    ).toEqual(['Both: a,b', 'a: a'])
    expect(store.counts.damaged).toBe(damaged)
    await clock.advance(1)
    await store.close()
  }
})

it('does not replace a file that it cannot read for a while', async () => {
  const clock = simulatedClock(1_000)
  const disk = newDisk()
  const first = await open(clock, disk)
  first.put(incidentRecord({ alertname: 'A' }, 1, 2), 'local')
  await first.close()
  disk.failing = () => 'too many open files'
  const opening = open(clock, disk)
  await clock.advance(20_000)
  disk.failing = null
  await clock.advance(5_000)
  expect((await opening).index.count).toBe(1)
})

it('a flapping rule loses its oldest incidents and no other rule any, also after a restart', async () => {
  const clock = simulatedClock(100_000)
  const disk = newDisk()
  const sizeMax = 100_000
  const store = await open(clock, disk, { sizeMax })
  for (let i = 0; i < 30; i++) store.put(incidentRecord({ alertname: 'Rare' }, i, i + 1), 'local')
  store.put(incidentRecord({ alertname: 'Flapping', disk: 'still' }, 0, null), 'local')
  for (let i = 100; i < 2_000; i++) store.put(incidentRecord({ alertname: 'Flapping' }, i, i + 1), 'local')
  await store.close()
  for (const { index } of [store, await open(clock, disk, { sizeMax })]) {
    const starts = index
      .entries()
      .filter(({ traits, endMs }) => traits.name === 'Flapping' && endMs !== null)
      .map(({ startMs }) => startMs)
    expect(starts).toEqual(Array.from(starts, (_, i) => 2_000 - starts.length + i))
    expect([index.count - starts.length, index.size <= sizeMax, index.size > 0.9 * sizeMax]).toEqual([31, true, true])
  }
})

it('neither ever new names nor active alerts of one tenant push out another', async () => {
  const store = await open(simulatedClock(100_000), newDisk(), { sizeMax: 100_000 })
  for (let i = 0; i < 30; i++) store.put(incidentRecord({ alertname: 'Rare', team: 'a' }, i, i + 1), 'local')
  for (let i = 100; i < 1_000; i++) {
    store.put(incidentRecord({ alertname: `Name${i}`, team: 'b' }, i, i + 1), 'local')
    store.put(incidentRecord({ alertname: `Flood${i % 3}`, team: 'b', id: String(i) }, i, null), 'local')
  }
  store.put(incidentRecord({ alertname: 'Rare', team: 'a' }, 2_000, null), 'local')
  expect([
    countOf(store, 'Rare'),
    store.index.size <= 100_000,
    store.floors.size,
    [...store.incompleteTenants],
  ]).toEqual([31, true, 1, ['b']])
})

it('keeps its size with incidents that have expired and are yet to be deleted', async () => {
  const clock = simulatedClock(1_000)
  const store = await open(clock, newDisk(), { sizeMax: 100_000 })
  for (let i = 0; i < 200; i++) store.put(incidentRecord({ alertname: 'A' }, i, i + 1), 'local')
  clock.jumpWall(91 * dayMs)
  for (let i = 0; i < 100; i++)
    store.put(incidentRecord({ alertname: 'A' }, 91 * dayMs + i, 91 * dayMs + i + 1), 'local')
  expect([store.index.size <= 100_000, store.counts.evicted > 0]).toEqual([true, true])
})

it('removes what has ended before the retention, and does not take it back', async () => {
  const clock = simulatedClock(0)
  const store = await open(clock, newDisk())
  const records = [dayMs, 3 * dayMs, null].map((endMs, i) => incidentRecord({ alertname: 'A' }, i, endMs))
  for (const record of records) store.put(record, 'local')
  clock.jumpWall(92 * dayMs)
  store.removeExpired()
  store.put(records[0], 'peer')
  expect(store.index.entries().map(({ startMs }) => startMs)).toEqual([1, 2])
})

it('a new node gets everything, and equal nodes exchange only digests', async () => {
  const clock = simulatedClock(100_000)
  const nodes = [0, 1].map((number) => ({ number, state: 'member', address: `http://${number}` }))
  const handlers = []
  const traffic = { bytes: 0 }
  const join = (store: IncidentStore, number: number) => {
    const membership = {
      number,
      table: { nodes, revision: 1 },
      fence: null,
      isAlive: () => true,
      sinceHeartbeatMs: () => 0,
    }
    const request = async (node: number, message) => {
      const response = handlers[node](message)
      for (const { data } of [...message.parts, ...response.parts]) traffic.bytes += data.length
      return response
    }
    return new IncidentExchange(store, {
      membership,
      request,
      serve: (handler) => (handlers[number] = handler),
    } as never)
  }
  const stores = [
    await open(clock, newDisk(), { sizeMax: 3 << 20 }),
    await open(clock, newDisk(), { sizeMax: 3 << 20 }),
  ]
  const details = { rank: 0, annotations: ['text', 'x'.repeat(3_000)], generatorUrl: '', rule: null }
  // More than one response holds, and more than the store keeps
  for (let i = 0; i < 1_200; i++)
    stores[0].put(incidentRecord({ alertname: 'Flapping' }, i, i + 1, { details }), 'local')
  for (let i = 0; i < 300; i++)
    stores[i % 2].put(
      incidentRecord({ alertname: 'Other', id: String(i % 75) }, 1, 2, { events: [pageEvent(i)] }),
      'local',
    )
  stores[1].put(incidentRecord({ alertname: 'Flapping' }, 0, 1), 'local')
  const exchanges = stores.map(join)
  const run = async (seconds: number) => {
    for (let i = 0; i < seconds; i++)
      await clock.advance(1_000).then(() => exchanges.forEach(({ peer }) => peer.poll()))
  }
  await run(3)
  expect(contentOf(stores[1])).toEqual(contentOf(stores[0]))
  expect([countOf(stores[1], 'Other'), countOf(stores[1], 'Flapping') > 700]).toEqual([75, true])
  traffic.bytes = 0
  await run(120)
  expect([traffic.bytes > 0, traffic.bytes < 20_000]).toEqual([true, true])
})

it('the repeated notifications of a storm push out no other rule', async () => {
  const store = await open(simulatedClock(100_000), newDisk(), { sizeMax: 100_000 })
  for (let i = 0; i < 30; i++) store.put(incidentRecord({ alertname: 'Rare' }, i, i + 1), 'local')
  store.put(incidentRecord({ alertname: 'Rare' }, 50, null), 'local')
  for (let atMs = 100; atMs < 130; atMs++) {
    const events = [pageEvent(atMs)]
    for (let i = 0; i < 100; i++)
      store.put(incidentRecord({ alertname: 'Storm', id: String(i) }, 100, null, { events }), 'local')
    store.put(incidentRecord({ alertname: 'Rare' }, 50, null, { events }), 'local')
  }
  const records = [...contentOf(store).values()].filter(({ status }) => status.end === null)
  expect([countOf(store, 'Rare'), store.index.size <= 100_000]).toEqual([31, true])
  expect(new Set(records.map(({ labels, events }) => `${labels[1]} ${events.length}`))).toEqual(
    new Set(['Rare 30', 'Storm 3']),
  )
})

it('an eviction while the clock was ahead removes no later incidents, also after a restart', async () => {
  const clock = simulatedClock(3_650 * dayMs)
  const disk = newDisk()
  const sizeMax = 100_000
  const store = await open(clock, disk, { sizeMax })
  for (let i = 400; i > 0; i--)
    store.put(incidentRecord({ alertname: 'A' }, clock.nowMs() - i, clock.nowMs() - i), 'local')
  expect(store.counts.evicted).toBeGreaterThan(0)
  clock.jumpWall(-3_649 * dayMs)
  store.put(incidentRecord({ alertname: 'A' }, 1, 2), 'local')
  await store.close()
  for (const { index } of [store, await open(clock, disk, { sizeMax })])
    expect(index.entries().map(({ endMs }) => endMs)).toContain(2)
})

it.each([
  ['have deleted the expired incidents at different times', 90, 0],
  ['have different retentions', 7, 256],
])('nodes that %s do not transfer them again and again', async (_, retentionDays, pullsPerDigestMax) => {
  const clock = simulatedClock(80 * dayMs)
  const stores = [await open(clock, newDisk()), await open(clock, newDisk(), { retentionMs: retentionDays * dayMs })]
  for (const store of stores)
    for (let i = 0; i < 800; i++)
      store.put(incidentRecord({ alertname: 'A', id: String(i) }, 0, (i % 80) * dayMs + 1), 'local')
  clock.jumpWall(15.5 * dayMs)
  stores[1].removeExpired()
  const nodes = [0, 1].map((number) => ({ number, state: 'member', address: `http://${number}` }))
  const handlers = []
  const traffic = { pulls: 0, pulledBytes: 0 }
  const exchanges = stores.map((store, number) => {
    const membership = {
      number,
      table: { nodes, revision: 1 },
      fence: null,
      isAlive: () => true,
      sinceHeartbeatMs: () => 0,
    }
    const request = async (node: number, message) => {
      const response = handlers[node](message)
      if (message.parts[0]?.key !== 'pull') return response
      traffic.pulls++
      traffic.pulledBytes += response.parts[0].data.length
      return response
    }
    return new IncidentExchange(store, {
      membership,
      request,
      serve: (handler) => (handlers[number] = handler),
    } as never)
  })
  for (let i = 0; i < 65; i++) await clock.advance(1_000).then(() => exchanges.forEach(({ peer }) => peer.poll()))
  expect(traffic.pulledBytes).toBe(0)
  expect(traffic.pulls).toBeLessThanOrEqual(4 * pullsPerDigestMax)
})
