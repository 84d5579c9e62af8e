// The servers of an HA pair send a backlog in a drawn order, as parallel queues do. Every request gets status 204, so
// the model is plain: each sample is stored, or a stored one of the partner is near it.
import { describe, expect, it } from 'vitest'
import { seededRng, type Rng } from '../../src/core/base/rng.ts'
import { isLong } from '../support/long-tests.ts'
import { stored } from '../support/storage/pair-receivers.ts'

const inOrder = 4
const scrapes = 36
const names = ['up p0', 'depth p0', 'latency p0']

/** When the scrapes of a backlog arrive, in intervals. */
const orders = {
  'swapped neighbours': () => (i: number) => i ^ 1,
  'even ones first': () => (i: number) => (i % 2) * scrapes + i,
  'newest first': () => (i: number) => scrapes - i,
  jitter: (rng: Rng) => {
    const queues = 2 + rng.below(8)
    return (i: number) => i + rng.below(100 * queues) / 100
  },
  shuffled: (rng: Rng) => () => rng.below(100 * scrapes) / 100,
}

/** A request for each scrape. Both servers send the first ones in time. A sample's value is its server. */
function requests(rng: Rng, stepMs: number, order: keyof typeof orders, withBacklog: readonly number[]) {
  const backlogAtMs = scrapes * stepMs
  return [1, 2].flatMap((replica) => {
    const phaseMs = rng.below(stepMs)
    const arrivalOf = orders[order](rng)
    return Array.from({ length: withBacklog.includes(replica) ? scrapes : inOrder }, (_, i) => {
      const timeMs = phaseMs + i * stepMs + rng.below(5)
      const atMs = i < inOrder ? timeMs : backlogAtMs + Math.round(arrivalOf(i) * 20) + rng.below(10)
      return { atMs, replica, samples: names.map((series) => ({ series, timeMs, value: replica })) }
    })
  })
}

const seeds = Array.from({ length: isLong ? 60 : 2 }, (_, seed) => seed)

describe.each(Object.keys(orders))('%s', (order) => {
  const stepOf = (seed: number) => [15_000, 2_000, 60_000][seed % 3]

  it.each(seeds)('all scrapes are stored while the partner is down; seed %i', async (seed) => {
    const stepMs = stepOf(seed)
    const sent = requests(seededRng(seed), stepMs, order, [1 + (seed % 2)])
    const isAfterPartner = ({ timeMs }) => timeMs > (inOrder + 1) * stepMs
    const expected = sent.flatMap(({ samples }) => samples).filter(isAfterPartner)
    const found = (await stored(sent)).filter(isAfterPartner)
    expect(Object.groupBy(found, ({ series }) => series)).toEqual(Object.groupBy(expected, ({ series }) => series))
  })

  it.each(seeds)('each scrape of both servers is stored or covered, also after a replay; seed %i', async (seed) => {
    const stepMs = stepOf(seed)
    const sent = requests(seededRng(seed), stepMs, order, [1, 2])
    const found = await stored([...sent, { atMs: scrapes * stepMs + 10_000, restart: 'crash' }])

    for (const [name, samples] of Map.groupBy(found, ({ series }) => series)) {
      const isKept = ({ replica, samples: [{ timeMs }] }) =>
        samples.some((one) => Math.abs(one.timeMs - timeMs) <= (one.value === replica ? 0 : 1.1 * stepMs))
      expect(
        sent.filter((one) => !isKept(one)).map(({ samples: [first] }) => first),
        name,
      ).toEqual([])

      // Of a new pair, the first scrape of both servers may be stored
      const isDoubled = ({ timeMs }, i: number) => i > 1 && timeMs - samples[i - 1].timeMs < 0.44 * stepMs
      expect(samples.filter(isDoubled), name).toEqual([])
    }
    expect(new Set(found.map(({ series }) => series))).toEqual(new Set(names))
  })
})
