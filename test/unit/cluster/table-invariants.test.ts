import { expect, it } from 'vitest'
import { decodeTable, encodeTable, isOlder, scopeOf } from '../../../protocols/bus/cluster-table.ts'
import { assertChange, assertPlan } from '../../../protocols/bus/table-invariants.ts'

const node = (number, epoch = 5) => ({
  number,
  name: `n${number}`,
  zone: '',
  address: '',
  state: 'member',
  incarnation: { epoch, id: 'x' },
})
const row = { ready: [1], learning: [2], logs: [{ first: 100, base: 7 }] }
const table = {
  format: 3,
  revision: 1,
  hive: 'b',
  foundedMs: 10,
  secret: '',
  copies: 2,
  nodes: [node(1), node(2)],
  rows: [row],
  work: [],
}

it.each([
  [{ nodes: [node(1), node(1)] }, 'not distinct'],
  [{ nodes: [node(1), node(2, 4)] }, 'an older incarnation'],
  [{ nodes: [node(1)] }, 'was removed'],
  [{ secret: 'x' }, 'secret'],
  [{ work: [1] }, 'work slots'],
  [{ hive: 'c' }, 'identity'],
  [{ foundedMs: 11 }, 'identity'],
  [{ rows: [row, row] }, 'number of shards'],
  [{ rows: [] }, 'not a power of two'],
  [{ rows: [row, row, row] }, 'not a power of two'],
  [{ split: { from: 2, to: 4 } }, 'not between'],
  [{ rows: [row, row, row], split: { from: 1, to: 2 } }, 'not between'],
  [{ rows: [row, row, row], split: { from: 1, to: 4 } }, 'several were added at once'],
  [{ rows: [{ ...row, partial: [1, 1] }] }, 'listed twice'],
  [{ rows: [{ ...row, logs: [...row.logs, ...row.logs] }] }, 'does not begin after'],
  [{ rows: [{ ...row, learning: [1] }] }, 'listed twice'],
  [{ rows: [{ ...row, logs: undefined }] }, 'a log was forgotten'],
  [{ rows: [{ ...row, logs: [...row.logs, { first: 50, base: 0 }] }] }, 'does not begin after'],
])('refuses the change %j', (change, message) => {
  assertChange(table, { ...table, nodes: [node(1, 6), node(2), node(3)] })
  expect(() => assertChange(table, { ...table, ...change })).toThrow(message)
})

it.each([
  [{ learning: [3] }, 'not a member'],
  [{ ready: [] }, 'last in-sync replica'],
  [{ logs: [] }, 'changed the logs'],
  [{ ready: [1, 2], learning: [] }, 'without a replica'],
])('refuses the plan %j', (change, message) => {
  assertPlan({ ...table, nodes: [...table.nodes, node(3)] }, [{ ...row, learning: [3] }])
  expect(() => assertPlan(table, [{ ...row, ...change }])).toThrow(message)
})

it('lets a plan drop a replica only when the others are verified', () => {
  const drop = (verified) => () =>
    assertPlan({ nodes: [node(1)], rows: [{ ready: [1, 2], learning: [], verified }] }, [{ ready: [1], learning: [] }])
  expect(drop([2])).toThrow('not verified')
  expect(drop([1])).not.toThrow()
  expect(drop(undefined)).toThrow('not verified')
})

it('lets a plan keep a row without in-sync replicas, with a draining learner, or with unverified replicas', () => {
  const nodes = [node(1), { ...node(2), state: 'draining' }]
  for (const ready of [[], [1]])
    expect(() => assertPlan({ nodes, rows: [{ ...row, ready }] }, [{ ...row, ready }])).not.toThrow()
})

it('lets a plan promote a partial replica, which nothing is left to verify against', () => {
  const before = { nodes: [node(1)], rows: [{ ready: [2], learning: [], partial: [1] }] }
  expect(() => assertPlan(before, [{ ready: [1], learning: [] }])).not.toThrow()
})

it('orders hives by their founding, then by id, and those of release 0.1 first', () => {
  const ordered = [{ hive: 'z' }, { hive: 'y', foundedMs: 9 }, { hive: 'a', foundedMs: 10 }, table]
  for (const [i, one] of ordered.entries())
    expect(ordered.map((other) => isOlder(one, other))).toEqual(ordered.map((_, j) => i < j))
  expect(isOlder({ hive: 'a' }, { hive: 'z' })).toBe(false)
})

it('keeps the format and the stream names of a hive that release 0.1 founded', () => {
  const old = decodeTable(encodeTable({ ...table, format: 1, foundedMs: undefined }))
  expect([old.format, scopeOf(old)]).toEqual([2, ''])
  expect(JSON.parse(Buffer.from(encodeTable(table)).toString())).toMatchObject({ format: 3, needs: '0.2.0' })
  expect(scopeOf(decodeTable(encodeTable(table)))).toBe('b')
})
