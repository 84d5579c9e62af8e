import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'
import { channels } from '../../../protocols/bus/control.ts'
import { countTargets, countTargetsOnce } from '../../../src/web/api/prometheus/target-selection.ts'
import { requestEveryone } from '../../../src/replication/peers/request-everyone.ts'

it('status pages show the targets and groups of all nodes, each once, and go on without an unresponsive one', async () => {
  const clock = simulatedClock(1e12)
  const nats = simulatedNats(clock, seededRng(1))
  const warnings = []
  const replies = []
  const logger = { ...silentLogger, warn: (fields) => void warnings.push(fields.node) }
  const target = (url, lastScrapeMs) => ({ scrapePool: 'p', scrapeUrl: url, labels: ['instance', url], lastScrapeMs })
  const nodes = [1, 2, 3].map((number) => ({ number, name: `n${number}`, state: 'member' }))
  const open = (number) => {
    const answers = {
      [channels.activeTargets.name]: [
        target(`http://${number}`, 1),
        target('http://moving', number),
        ...(number === 2 ? many : []),
      ],
      [channels.ruleGroups.name]: [
        { file: `/home${number}/f`, name: `g${4 - number}`, lastEvaluationMs: 1 },
        { file: `/home${number}/a/f`, name: 'moving', lastEvaluationMs: number },
        { file: `/home${number}/b/f`, name: 'moving', lastEvaluationMs: 4 - number },
      ],
      [channels.targetCounts.name]: [
        { count: 10 },
        { count: 1, health: `of ${number}`, moving: { key: 'k', lastScrapeMs: number % 3 } },
      ],
      [channels.metadata.name]: Array.from({ length: 60 }, () => ({
        target: [],
        entries: [{ help: 'x'.repeat(30_000) }],
      })),
      [channels.scrapePools.name]: ['p'],
    }
    const membership = { number, table: { nodes }, isAlive: () => true }
    const { bus } = nats.connect(`n${number}`)
    const measured = (reply) => (vi.spyOn(reply, 'send'), replies.push(reply), reply)
    const subscribe = (subject, handler) =>
      bus.subscribe(subject, (message, reply) => handler(message, measured(reply)))
    return requestEveryone({
      bus: { ...bus, subscribe },
      membership,
      request: async ({ name }) => answers[name],
      logger,
    })
  }
  const many = Array.from({ length: 1000 }, (_, i) => target(`http://many/${i}`, 1))
  const [one, , three] = [open(1), open(2), open(3)]
  const asked = async (question) => {
    const answer = one.request(question, null)
    await clock.advance(20_000)
    return answer
  }
  const targets = await asked(channels.activeTargets)
  expect(targets).toHaveLength(1004)
  expect(targets.find(({ scrapeUrl }) => scrapeUrl === 'http://moving').lastScrapeMs).toBe(3)
  // of two nodes that have a group for a moment, the one that has evaluated it last is believed, wherever its files lie
  const groups = (await asked(channels.ruleGroups)).map(({ file, name }) => `${file} ${name}`)
  expect(groups).toEqual(['/home1/b/f moving', '/home1/f g3', '/home2/f g2', '/home3/a/f moving', '/home3/f g1'])
  expect(await asked(channels.scrapePools)).toEqual(['p'])
  expect((await asked(channels.targetCounts)).map(({ count, health }) => health ?? count)).toEqual([10, 10, 10, 'of 2'])
  expect(await asked(channels.metadata)).toHaveLength(180)
  // NATS refuses messages of more than a megabyte
  for (const [message] of replies.flatMap(({ send }) => send.mock.calls))
    expect(JSON.stringify(message).length).toBeLessThan(1 << 20)
  three.close()
  expect(await asked(channels.ruleGroups)).toHaveLength(4)
  expect(warnings).toEqual(['n3'])
})

it.each([0, 1, 3000])(
  'counts each target once while a node stands in for %i targets of one that does not know it',
  async (moving) => {
    const clock = simulatedClock(1e12)
    const nats = simulatedNats(clock, seededRng(1))
    const nodes = [1, 2].map((number) => ({ number, name: `n${number}`, state: 'member' }))
    const targets = (job, length, more) =>
      Array.from({ length }, (_, i) => ({
        scrapePool: 'p',
        scrapeUrl: `http://${job}/${i}`,
        labels: [],
        lastError: '',
        ...more,
      }))
    const scraped = [
      targets('slow', 3000, { health: 'unknown', lastScrapeMs: 1 }),
      [
        ...targets('own', 500, { health: 'up' }),
        ...targets('slow', moving, { health: 'up', lastScrapeMs: 2, isMoving: true }),
      ],
    ]
    const [one] = nodes.map(({ number, name }) =>
      requestEveryone({
        bus: nats.connect(name).bus,
        membership: { number, table: { nodes }, isAlive: () => true },
        request: async (_, counting) => countTargets(scraped[number - 1], counting),
        logger: silentLogger,
      }),
    )
    const request = vi.fn((counting) => one.request(channels.targetCounts, counting))
    const counting = countTargetsOnce(request, {})
    await clock.advance(1_000)
    const sums = { up: 0, unknown: 0 }
    for (const { health, count } of await counting) sums[health] += count
    expect(sums).toEqual({ up: 500 + moving, unknown: 3000 - moving })
    expect(request).toHaveBeenCalledTimes(moving === 0 ? 1 : 2)
  },
)

it('adds up the costs of queries, and says why the part of a node is missing', async () => {
  const clock = simulatedClock(1e12)
  const nats = simulatedNats(clock, seededRng(1))
  const nodes = [1, 2, 3, 4, 5].map((number) => ({
    number,
    name: `n${number}`,
    state: 'member',
  }))
  const entry = { key: 'k', title: '', queries: 1, ms: 2, samples: 3, missedMs: 0 }
  const [one] = [1, 2].map((number) =>
    requestEveryone({
      bus: nats.connect(`n${number}`).bus,
      membership: { number, table: { nodes }, isAlive: (other) => other !== 4 },
      request: async () => [entry],
      logger: silentLogger,
    }),
  )

  const missing = {}
  const request = { table: 'query', range: '1h' }
  const response = one.request(channels.queryCosts, request, (node, absence) => (missing[node] = absence))
  await clock.advance(20_000)
  expect(await response).toEqual([{ ...entry, queries: 2, ms: 4, samples: 6 }])
  expect(missing).toEqual({ n3: 'unresponsive', n4: 'down', n5: 'unresponsive' })
})
