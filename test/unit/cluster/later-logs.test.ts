// What is gone for good where a log begins behind the best replica that is left.
import { expect, it } from 'vitest'
import {
  goneBehind,
  goneOf,
  owedUntilMs,
  divergenceOf,
  withBase,
  withBrought,
  withNewLog,
  withReturned,
} from '../../../cluster/placement/later-logs.ts'

const first = { ready: [1, 2], learning: [] }
const later = { ...first, logs: [{ first: 1_000, base: 40 }] }
const twice = { ...first, logs: [...later.logs, { first: 2_000, base: 1_009 }] }

it.each([
  ['nobody knows of more', first, 50, [50, 49], false, undefined],
  ['another node had heard of more', first, 50, [60, 0], false, 10],
  ['nothing is left', first, 0, [60], true, 60],
  ['a copy comes from a snapshot, and nobody knows of more', first, 50, [40], true, 0],
  ['the second log is lost, and a copy has some of it', later, 1_004, [1_009, 60], false, 5],
  ['the second log is lost, and a copy has only what it began with', later, 40, [1_009], false, 10],
  ['and one that had never come to it', later, 30, [1_009], false, 20],
  ['and one that has what the second log never had', later, 55, [1_009], false, 10],
  // it was counted when the second log began
  ['somebody knows of what was gone before', later, 999, [60], false, undefined],
  ['the second log is lost before its first record', later, 999, [1_000], false, 1],
  ['the third one', twice, 2_004, [2_009], false, 5],
  ['the third one, with a copy of the first', twice, 40, [2_009], false, 20],
])('counts what is gone: %s', (_, row, offset, applied, isTorn, records) => {
  const gone = goneBehind(row, { offset, applied, isTorn, newestMs: 5_000.5, nowMs: 9_000 })
  expect(gone).toEqual(records === undefined ? undefined : { records, fromMs: 5_000, toMs: 9_000 })
})

it('says that all there was is gone where a replica has no samples', () => {
  expect(goneBehind(first, { offset: 0, applied: [3], isTorn: true, newestMs: -Infinity, nowMs: 9_000 }).fromMs).toBe(0)
})

it('keeps it in the table until a node comes back that has it', () => {
  const gone = { records: 10, fromMs: 5_000, toMs: 9_000 }
  const row = withNewLog(first, 2, 1, { first: 1_000, base: 50, gone })
  expect(row).toEqual({ ready: [2], learning: [1], logs: [{ first: 1_000, base: 50, gone }] })
  expect(withNewLog(row, 1, 1, { first: 1_500, base: 50 })).toBe(null)
  expect(goneOf({ rows: [first, row, row] })).toEqual({ records: 20, fromMs: 5_000, toMs: 9_000, shards: 2 })
  const after = (offset, isTorn) => withReturned(row, 1, { offset, newestMs: 6_000, isTorn })?.logs[0].gone
  expect(withReturned(row, 1, { offset: 50, newestMs: 6_000, isTorn: false })).toBe(null)
  expect(withReturned(row, 1_000, { offset: 1_005, newestMs: 6_000, isTorn: false })).toBe(null)
  expect(after(54, false)).toEqual({ records: 6, fromMs: 6_000, toMs: 9_000 })
  expect(after(60, false)).toBe(undefined)
  expect(after(60, true)).toEqual({ records: 0, fromMs: 6_000, toMs: 9_000 })
  const less = withBase(row, 1, { first: 1_000, base: 45, gone: { records: 5, fromMs: 4_000, toMs: 9_500 } })
  expect(less.logs).toMatchObject([{ first: 1_000, base: 45, gone: { records: 15, fromMs: 4_000, toMs: 9_500 } }])
})

it('waits for what nodes have yet to give to a new log, until they have or have left', () => {
  const owed = (nodes, toMs) => ({ owed: { nodes, toMs } })
  const row = withNewLog({ ...first, partial: [3] }, 1, 1, { first: 1_000, base: 50, ...owed([2, 3], 9_000) })
  expect(row.partial).toBe(undefined)
  const untilMs = (one, left = [], alive = []) => {
    const nodes = [1, 2, 3].map((number) => ({ number, state: left.includes(number) ? 'left' : 'member' }))
    return owedUntilMs({ table: { rows: [one], nodes }, isAlive: (node) => alive.includes(node) }, 0)
  }
  expect(untilMs(row, [2, 3], [3])).toBe(9_000)
  expect([untilMs(first), untilMs(row), untilMs(row, [2]), untilMs(row, [2, 3])]).toEqual([
    -Infinity,
    9_000,
    9_000,
    -Infinity,
  ])
  const less = withBase(row, 1, { first: 1_000, base: 45, ...owed([3], 9_500) })
  expect(less.logs[0].owed).toEqual({ nodes: [2, 3], toMs: 9_500 })
  const one = withBrought(less, 2)
  expect([one.logs[0].owed.nodes, untilMs(withBrought(one, 3)), withBrought(one, 2)]).toEqual([[3], -Infinity, null])
})

it('remembers replicas that began a log with more records than the replica from which it is continued', () => {
  const row = withBase(withNewLog(first, 2, 1, { first: 1_000, base: 50 }), 1, { first: 1_000, base: 45 })
  expect([divergenceOf(row, 1), divergenceOf(row, 2)]).toEqual([null, { log: 1, from: 45, to: 50 }])
  expect(divergenceOf(withBrought(row, 2), 2)).toBe(null)
})

it('changes the base only of the newest log, and keeps what else its entry says', () => {
  const gone = { records: 1, fromMs: 0, toMs: 9 }
  const rebased = (before, change) =>
    withBase({ ready: [1], logs: [{ first: 1_000, base: 50, ...before }] }, 1, { first: 1_000, base: 45, ...change })
      .logs[0]
  expect(withBase(twice, 1, { first: 1_000, base: 30 })).toBe(null)
  expect(rebased({ gone, splitMs: 7 }, {})).toEqual({ first: 1_000, base: 45, gone, splitMs: 7 })
  expect(rebased({}, { gone })).toEqual({ first: 1_000, base: 45, gone })
})

it('names the log in which a replica has diverged, until it has written its samples', () => {
  const row = withBase(twice, 1, { first: 2_000, base: 1_005 })
  expect(divergenceOf(row, 2)).toEqual({ log: 1_000, from: 1_005, to: 1_009 })
  expect(withBrought(row, 2).logs).toEqual([later.logs[0], { first: 2_000, base: 1_005 }])
})

it.each([
  [1, 44, [6, 10, 10]],
  [1_000, 1_012, [10, 7, 10]],
  [2_000, 2_001, [10, 10, 9]],
  [1_500, 1_600, undefined],
])('a returning replica of the log %i with offset %i leaves these records lost: %j', (log, offset, expected) => {
  const logs = [...twice.logs, { first: 3_000, base: 2_000 }].map((one) => ({
    ...one,
    gone: { records: 10, fromMs: 0, toMs: 9 },
  }))
  expect(
    withReturned({ logs }, log, { offset, newestMs: 5, isTorn: false })?.logs.map(({ gone }) => gone.records),
  ).toEqual(expected)
})

it('reports no loss for logs that lack nothing', () => expect(goneOf({ rows: [first, twice] })).toBe(null))
