import { expect, it } from 'vitest'
import { logDataLoss } from '../../../src/replication/replicas/data-loss-logger.ts'
import { logAfterMs, unresponsiveMs } from '../../../actors/membership/timers.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

/**
 * The nodes that log a loss, when node 1, the planner, dies `diesAfterMs` after it. The nodes' timers are `offsetMs`
 * apart.
 */
async function nodesThatLog(diesAfterMs, offsetMs) {
  const clock = simulatedClock()
  const table = { nodes: [1, 2, 3].map((number) => ({ number, state: 'member' })), rows: [{ logs: [] }] }
  const logged = []
  let diedMs = Infinity
  const isAlive = (node) => node !== 1 || clock.monotonicMs() < diedMs + unresponsiveMs
  const stops = []
  for (const number of [1, 2, 3]) {
    stops.push(
      logDataLoss({ membership: { number, table, isAlive }, clock, logger: { error: () => logged.push(number) } }),
    )
    await clock.advance(offsetMs)
  }
  table.rows[0].logs.push({ gone: { records: 7, fromMs: 1_000, toMs: 2_000 } })
  await clock.advance(diesAfterMs)
  stops[0]()
  diedMs = clock.monotonicMs()
  await clock.advance(10 * logAfterMs)
  return logged
}

it('logs a loss once, also if the planner is replaced later', async () => {
  expect(await nodesThatLog(5 * logAfterMs, 3_000)).toEqual([1])
})

it('logs a loss whenever the planner dies', async () => {
  for (const offsetMs of [0, 1_000, 3_000, 4_900, 7_000, 9_000])
    for (let diesAfterMs = 0; diesAfterMs < 4 * logAfterMs; diesAfterMs += 1_000)
      expect([[1], [2], [1, 2]], `${diesAfterMs} ms, timers ${offsetMs} ms apart`).toContainEqual(
        await nodesThatLog(diesAfterMs, offsetMs),
      )
})
