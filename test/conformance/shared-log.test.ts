import { expect, it } from 'vitest'
import type { AppendOutcome, LogRecord } from '../../cluster/ports.ts'
import { simulatedNats, type SimulatedNats } from '../../cluster/simulated/nats.ts'
import { disturb } from '../support/hive/bus-faults.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { logConformance } from './log.ts'
import { sharedLogConformance } from './shared-log.ts'

const servers = (): SimulatedNats => simulatedNats(nodeClock(), seededRng(1))

logConformance('simulated servers', async () => {
  const nats = servers()
  const { log } = nats.connect('a')
  return { log, trimDrops: true, reopen: async () => (await log.close(), nats.connect('a').log) }
})

sharedLogConformance('simulated servers', async () => {
  const nats = servers()
  nats.faults.delayMs = [0, 2]
  const a = nats.connect('a').log
  const b = nats.connect('b').log
  return {
    a,
    b,
    loseEnd: async (shard, records) => nats.loseEnd(shard, records),
    close: async () => void (await Promise.all([a.close(), b.close()])),
  }
})

it('simulated servers: through cuts, lost leaders and full streams nothing acknowledged is lost, and a seed repeats', async () => {
  const play = async (seed: number): Promise<string[]> => {
    const clock = simulatedClock()
    const rng = seededRng(seed)
    const nats = simulatedNats(clock, rng.fork())
    Object.assign(nats.faults, { lostRequest: 0.05, lostReply: 0.05, delayMs: [1, 20] })
    const nodes = ['a', 'b', 'c'].map((name) => nats.connect(name).log)
    const followed = nodes.map((log) => {
      const seen: LogRecord[] = []
      log.follow(
        1,
        1,
        (record) => seen.push(record),
        (why) => expect.fail(JSON.stringify(why)),
      )
      return seen
    })
    const acknowledged: string[] = []
    const outcomes = new Set<AppendOutcome['kind']>()
    const publish = async (publisher: number): Promise<void> => {
      for (let sequence = 1; sequence <= 100; sequence++) {
        for (;;) {
          const outcome = await nodes[publisher]!.append(1, Uint8Array.of(publisher, sequence), { publisher, sequence })
          outcomes.add(outcome.kind)
          if (outcome.kind === 'ok') break
          await clock.sleep(50)
        }
        acknowledged.push(`${publisher}/${sequence}`)
      }
    }
    let done = false
    const work = Promise.all(nodes.map((_, publisher) => publish(publisher))).then(() => (done = true))
    const happened = new Set<string>()
    const calm = disturb({
      nats,
      clock,
      rng: rng.fork(),
      nodes: ['a', 'b', 'c'],
      shards: 2,
      quietMsMax: 5000,
      troubleMsMax: 20_000,
      onTrouble: (what) => happened.add(what.replace(/\d+ ms/, '')),
    })
    while (!done) await clock.advance(1000)
    calm()
    expect(happened.size).toBeGreaterThan(5)
    await work
    await clock.advance(20_000)
    const stored = nats.stream(1).records
    for (const seen of followed) expect(seen).toEqual(stored)
    const firsts = [...new Set(stored.map(({ publisher, sequence }) => `${publisher}/${sequence}`))]
    expect(firsts.toSorted()).toEqual(acknowledged.toSorted())
    expect(stored.length).toBeGreaterThan(300) // some were stored twice
    expect([...outcomes].sort()).toEqual(['ambiguous', 'full', 'ok', 'unavailable'])
    return stored.map(({ publisher, sequence }) => `${publisher}/${sequence}`)
  }
  expect(await play(7)).toEqual(await play(7))
})
