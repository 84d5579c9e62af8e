// Remote write sends what the shard has accepted, and a sample that the receiver may refuse costs no other one.
import { expect, it } from 'vitest'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { resumed, sending, url } from '../../../support/storage/sending.ts'

const hourMs = 3_600_000
const unknown = { decisions: async () => ({ until: Infinity, records: null }) }

/**
 * Logs three records with a current sample of `m`. The second also has samples of `other` with these ages, which are
 * their values.
 */
async function withOther(world, agesMs: number[]) {
  await world.apply({ url })
  const nowMs = world.clock.nowMs()
  await world.append(1)
  world.builder.announce(1, labelBytes(['__name__', 'other']))
  for (const ageMs of agesMs) world.builder.add(1, nowMs - ageMs, ageMs)
  await world.append(2)
  await world.append(3)
  await world.stop()
  expect(world.values('"m"')).toEqual([1, 2, 3])
  return world.values('other')
}

it.each([
  [{}, [hourMs + 1, hourMs, 5, 5, 6], [hourMs, 5]],
  [{ windowMs: 2 * hourMs }, [5, 2 * hourMs + 1, 2 * hourMs, 6, 6], [5, 2 * hourMs, 6]],
  [{ isAgent: true }, [9 * hourMs], [9 * hourMs]],
  // A backlog arrives in order, although only its first part is late for the storage.
  [{ windowMs: 3 * hourMs }, [2 * hourMs, hourMs + 1, hourMs, 5], [2 * hourMs, hourMs + 1, hourMs, 5]],
  [{ isAgent: true }, [2 * hourMs, 5], [2 * hourMs, 5]],
  [{ isAgent: true }, [5, 5, 6], [5]],
  [{ isAgent: true }, [8 * hourMs, 8 * hourMs, 9 * hourMs, 7 * hourMs], [8 * hourMs, 7 * hourMs]],
  [{ isAgent: true, windowMs: 10 }, [100, 110, 109], [100, 109]],
])('a storage with %j and samples of the ages %j', async (storage, agesMs, expected) => {
  expect(await withOther(sending({}, storage), agesMs)).toEqual(expected)
})

it.each([
  ['is late', {}, { windowMs: 3 * hourMs }, 2 * hourMs],
  ['is old, but in order', {}, {}, hourMs],
  ['was logged by release 0.3', unknown, {}, 0],
])('a receiver refuses a sample that %s', async (_, more, storage, ageMs) => {
  expect(await withOther(Object.assign(sending(more, storage), { refused: 'other' }), [ageMs])).toEqual([])
})

it.each([
  ['current samples are not sent again', {}, 100, 1],
  ['a backlog of release 0.3 is split', unknown, 100, 199],
])('if the receiver refuses everything, %s', async (_, more, samples, requests) => {
  const world = Object.assign(sending(more), { refused: '__name__' })
  await world.apply({ url })
  for (let i = samples - 1; i > 0; i--) world.builder.add(0, world.clock.nowMs() - i, i)
  await world.append(0)
  await world.stop()
  expect(world.requests).toBe(requests)
})

it('a series that falls behind by more than an hour stays in order', async () => {
  const world = sending({}, { isAgent: true })
  await world.apply({ url, queue_config: { batch_send_deadline: '1m' } })
  const oldMs = world.clock.nowMs() - hourMs
  world.builder.announce(1, labelBytes(['__name__', 'other']))
  for (const value of [1, 2, 3, 4]) {
    world.builder.add(1, oldMs + value, value)
    await world.append(0)
  }
  await world.stop()
  expect(world.values('other')).toEqual([1, 2, 3, 4])
})

it('a refused backlog does not cost the late samples of other series', async () => {
  const world = Object.assign(sending({}, { windowMs: 3 * hourMs }), { refused: 'other' })
  await world.apply({ url })
  await world.append(1)
  world.builder.announce(1, labelBytes(['__name__', 'other']))
  world.builder.add(1, world.clock.nowMs() - 2 * hourMs, 0)
  world.builder.add(0, world.clock.nowMs() - 60_000, 2)
  await world.append(3)
  await world.stop()
  expect(world.values()).toEqual([1, 3, 2])
})

it.each([
  ['late', 60_000],
  ['old', 2 * hourMs],
])(
  'a refused %s sample costs no other one, but a receiver that takes none is not asked for each',
  async (timing, ageMs) => {
    const world = sending({}, { windowMs: 3 * hourMs })
    await world.apply({ url, queue_config: { max_shards: 1 }, metadata_config: { send: false } })
    for (const [ref, name] of [[1, 'bad'], [2, 'good']]) {
    world.builder.announce(ref, labelBytes(['__name__', name]))
    if (timing === 'late') world.builder.add(ref, world.clock.nowMs(), 0)
  } // prettier-ignore
    await world.append(0)
    world.refused = 'bad'
    const requestsFor = async (refs: number[]): Promise<number> => {
      world.requests = 0
      refs.forEach((ref, i) => world.builder.add(ref, startMs++, i + 1))
      await world.append(0)
      return world.requests - 1
    }
    let startMs = world.clock.nowMs() - ageMs
    await requestsFor([2, 2, 1, 2, 2])
    expect(world.values('good').filter(Boolean)).toEqual([1, 2, 4, 5])
    expect(await requestsFor(Array(100).fill(1))).toBeLessThan(80)
    expect(await requestsFor(Array(100).fill(1))).toBe(1)
    await world.stop()
  },
)

it('splits are limited while the receiver refuses everything, and resume when it accepts samples', async () => {
  const world = Object.assign(sending(unknown), { refused: 'other' })
  await world.apply({
    url,
    queue_config: { max_samples_per_send: 10_000, max_shards: 1 },
    metadata_config: { send: false },
  })
  world.builder.announce(1, labelBytes(['__name__', 'other']))
  const requestsFor = async (ref: number, samples: number): Promise<number> => {
    world.requests = 0
    for (let i = samples; i > 0; i--) world.builder.add(ref, world.clock.nowMs() - i, i)
    await world.append(0)
    await world.clock.advance(600_000)
    return world.requests
  }
  expect(await requestsFor(1, 9_000)).toBe(1 + 2 * 8_192)
  expect(await requestsFor(1, 100)).toBe(1 + 2 * 8)
  expect(await requestsFor(0, 100)).toBe(1)
  expect(await requestsFor(1, 100)).toBe(1 + 2 * 100)
  await world.stop()
}, 60_000)

it('stores and sends a histogram before a newer float that has another ref in the same record', async () => {
  const world = sending()
  await world.apply({ url, send_native_histograms: true, queue_config: { max_samples_per_send: 1 } })
  world.builder.announce(1, labelBytes(['__name__', 'm']))
  world.builder.addHistogram({
    ref: 1,
    timeMs: world.clock.nowMs() - 1,
    startTimeMs: 0,
    histogram: { ...staleHistogram, sum: 0 },
  })
  await world.append(1)
  await world.stop()
  expect(world.received.batches.map(({ length }) => (length === 0 ? 'histogram' : 'float'))).toEqual([
    'histogram',
    'float',
  ])
})

it('keeps the exemplars of a series with two refs in order, and sends those after its last sample', async () => {
  const world = sending()
  await world.apply({ url, send_exemplars: true })
  const nowMs = world.clock.nowMs()
  world.builder.announce(1, labelBytes(['__name__', 'm']))
  world.builder.add(0, nowMs - 2, 0)
  world.builder.add(1, nowMs - 1, 0)
  for (const [value, ref] of [0, 1, 0, 0].entries())
    world.builder.addExemplar({ ref, labels: ['a', 'b'], value, timeMs: nowMs - 2 + value, hasTime: true })
  await world.append(1)
  await world.stop()
  expect(world.received.batches.flatMap(({ exemplars = [] }) => exemplars.map(({ value }) => value))).toEqual([
    0, 1, 2, 3,
  ])
})

it('sends neither a rejected histogram nor a repeated exemplar', async () => {
  const world = sending()
  await world.apply({ url, send_exemplars: true, send_native_histograms: true })
  const nowMs = world.clock.nowMs()
  world.builder.announce(1, labelBytes(['__name__', 'h']))
  for (const [ageMs, value] of [[5, 1], [6, 1], [4, 2]]) {
    world.builder.addHistogram({ ref: 1, timeMs: nowMs - ageMs, startTimeMs: 0, histogram: { ...staleHistogram, sum: 1 } })
    world.builder.addExemplar({ ref: 0, labels: ['id', 'a'], value, timeMs: 0, hasTime: false })
    await world.append(0)
  } // prettier-ignore
  await world.stop()
  const all = (kind: string) => world.received.batches.flatMap((batch) => batch[kind] ?? [])
  expect(all('histograms').map(({ timeMs }) => nowMs - timeMs)).toEqual([5, 4])
  expect(all('exemplars').map(({ value }) => value)).toEqual([1, 2])
})

it('an endpoint keeps the position that release 0.3 stored under its unredacted URL', async () => {
  const secret = 'http://me@corp:pw@receiver/'
  const positions = resumed([[2, 0]])
  const world = sending({ positions: { ...positions, read: () => new Map([[secret, positions.read().get(url)]]) } })
  for (const value of [1, 2, 3]) await world.append(value)
  await world.apply({ url: secret })
  await world.stop()
  expect(world.values()).toEqual([2, 3])
})
