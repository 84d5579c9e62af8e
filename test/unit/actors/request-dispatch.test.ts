import { expect, it } from 'vitest'
import { RequestDispatcher } from '../../../actors/storage-shard/request-dispatch.ts'
import { memoryBudget } from '../../../src/core/base/memory/memory-budget.ts'
import { ThreadMemory } from '../../../src/core/base/query-memory/account.ts'
import { MemoryPool, newPoolSetup, priorities } from '../../../src/core/base/query-memory/pool.ts'

it.each([
  [8, 'first second status third rule'],
  [9, 'first rule second status third'],
])('lets a rule pass the waiting requests of clients that take %i ms each: %s', (requestMs, wanted) => {
  const pool = new MemoryPool(newPoolSetup(memoryBudget(Infinity), 1))
  pool.open(1, priorities.client, 0)
  pool.open(2, priorities.rule, 0)
  const reservations = { first: 1, second: 1, status: 0, third: 1, rule: 2 }
  const port = Object.entries(reservations).map(([body, reservation], id) => ({
    id,
    op: 'work',
    body,
    reservation,
    shards: null,
    slot: 0,
  }))
  const turns = []
  const order = []
  let nowMs = 0
  const work = (name) => ((nowMs += requestMs), { body: order.push(name) })
  const dispatcher = new RequestDispatcher({
    handlers: { work },
    setup: { sliceMs: 8, cancelFlags: new SharedArrayBuffer(4) },
    ports: { clock: { monotonicMs: () => nowMs }, nextTurn: (turn) => turns.push(turn) },
    memory: new ThreadMemory(pool),
    send: () => {},
    damage: { found: 0 },
    takeMessages: () => port.splice(0).forEach((request) => dispatcher.take(request, 'busy')),
  })
  while (port.length > 0) dispatcher.take(port.shift(), 'idle')
  while (turns.length > 0) turns.shift()()
  expect(order.join(' ')).toBe(wanted)
})
