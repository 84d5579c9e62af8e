// What is gone for good where a log begins behind the best replica that is left.
import { expect, it } from 'vitest'
import {
  lossAfter,
  totalLossOf,
  owedUntilMs,
  divergenceOf,
  withRebasedLog,
  withNothingOwedBy,
  withNewLog,
  withReducedLoss,
} from '../../../cluster/placement/later-logs.ts'

const first = { ready: [1, 2], learning: [] }
const later = { ...first, logs: [{ first: 1_000, base: 40 }] }
const twice = { ...first, logs: [...later.logs, { first: 2_000, base: 1_009 }] }

it.each([
  { name: 'nobody knows of more', row: first, offset: 50, applied: [50, 49], isTorn: false, records: undefined },
  { name: 'another node had heard of more', row: first, offset: 50, applied: [60, 0], isTorn: false, records: 10 },
  { name: 'nothing is left', row: first, offset: 0, applied: [60], isTorn: true, records: 60 },
  {
    name: 'a copy comes from a snapshot, and nobody knows of more',
    row: first,
    offset: 50,
    applied: [40],
    isTorn: true,
    records: 0,
  },
  {
    name: 'the second log is lost, and a copy has some of it',
    row: later,
    offset: 1_004,
    applied: [1_009, 60],
    isTorn: false,
    records: 5,
  },
  {
    name: 'the second log is lost, and a copy has only what it began with',
    row: later,
    offset: 40,
    applied: [1_009],
    isTorn: false,
    records: 10,
  },
  { name: 'and one that had never come to it', row: later, offset: 30, applied: [1_009], isTorn: false, records: 20 },
  {
    name: 'and one that has what the second log never had',
    row: later,
    offset: 55,
    applied: [1_009],
    isTorn: false,
    records: 10,
  },
  // it was counted when the second log began
  {
    name: 'somebody knows of what was gone before',
    row: later,
    offset: 999,
    applied: [60],
    isTorn: false,
    records: undefined,
  },
  {
    name: 'the second log is lost before its first record',
    row: later,
    offset: 999,
    applied: [1_000],
    isTorn: false,
    records: 1,
  },
  { name: 'the third one', row: twice, offset: 2_004, applied: [2_009], isTorn: false, records: 5 },
  {
    name: 'the third one, with a copy of the first',
    row: twice,
    offset: 40,
    applied: [2_009],
    isTorn: false,
    records: 20,
  },
])('counts what is gone: $name', ({ row, offset, applied, isTorn, records }) => {
  const gone = lossAfter(row, { offset, applied, isTorn, newestMs: 5_000.5, nowMs: 9_000 })
  expect(gone).toEqual(records === undefined ? undefined : { records, fromMs: 5_000, toMs: 9_000 })
})

it('says that all there was is gone where a replica has no samples', () => {
  expect(lossAfter(first, { offset: 0, applied: [3], isTorn: true, newestMs: -Infinity, nowMs: 9_000 }).fromMs).toBe(0)
})

it('keeps it in the table until a node comes back that has it', () => {
  const gone = { records: 10, fromMs: 5_000, toMs: 9_000 }
  const row = withNewLog(first, 2, 1, { first: 1_000, base: 50, gone })
  expect(row).toEqual({ ready: [2], learning: [1], logs: [{ first: 1_000, base: 50, gone }] })
  expect(withNewLog(row, 1, 1, { first: 1_500, base: 50 })).toBe(null)
  expect(totalLossOf({ rows: [first, row, row] })).toEqual({ records: 20, fromMs: 5_000, toMs: 9_000, shards: 2 })
  const after = (offset, isTorn) => withReducedLoss(row, 1, { offset, newestMs: 6_000, isTorn })?.logs[0].gone
  expect(withReducedLoss(row, 1, { offset: 50, newestMs: 6_000, isTorn: false })).toBe(null)
  expect(withReducedLoss(row, 1_000, { offset: 1_005, newestMs: 6_000, isTorn: false })).toBe(null)
  expect(after(54, false)).toEqual({ records: 6, fromMs: 6_000, toMs: 9_000 })
  expect(after(60, false)).toBe(undefined)
  expect(after(60, true)).toEqual({ records: 0, fromMs: 6_000, toMs: 9_000 })
  const less = withRebasedLog(row, 1, { first: 1_000, base: 45, gone: { records: 5, fromMs: 4_000, toMs: 9_500 } })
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
  const less = withRebasedLog(row, 1, { first: 1_000, base: 45, ...owed([3], 9_500) })
  expect(less.logs[0].owed).toEqual({ nodes: [2, 3], toMs: 9_500 })
  const one = withNothingOwedBy(less, 2)
  expect([one.logs[0].owed.nodes, untilMs(withNothingOwedBy(one, 3)), withNothingOwedBy(one, 2)]).toEqual([
    [3],
    -Infinity,
    null,
  ])
})

it('remembers replicas that began a log with more records than the replica from which it is continued', () => {
  const row = withRebasedLog(withNewLog(first, 2, 1, { first: 1_000, base: 50 }), 1, { first: 1_000, base: 45 })
  expect([divergenceOf(row, 1), divergenceOf(row, 2)]).toEqual([null, { log: 1, from: 45, to: 50 }])
  expect(divergenceOf(withNothingOwedBy(row, 2), 2)).toBe(null)
})

it('changes the base only of the newest log, and keeps what else its entry says', () => {
  const gone = { records: 1, fromMs: 0, toMs: 9 }
  const rebased = (before, change) =>
    withRebasedLog({ ready: [1], logs: [{ first: 1_000, base: 50, ...before }] }, 1, {
      first: 1_000,
      base: 45,
      ...change,
    }).logs[0]
  expect(withRebasedLog(twice, 1, { first: 1_000, base: 30 })).toBe(null)
  expect(rebased({ gone, splitMs: 7 }, {})).toEqual({ first: 1_000, base: 45, gone, splitMs: 7 })
  expect(rebased({}, { gone })).toEqual({ first: 1_000, base: 45, gone })
})

it('names the log in which a replica has diverged, until it has written its samples', () => {
  const row = withRebasedLog(twice, 1, { first: 2_000, base: 1_005 })
  expect(divergenceOf(row, 2)).toEqual({ log: 1_000, from: 1_005, to: 1_009 })
  expect(withNothingOwedBy(row, 2).logs).toEqual([later.logs[0], { first: 2_000, base: 1_005 }])
})

it.each([
  { name: 'reduces the loss of the first log', log: 1, offset: 44, lost: [6, 10, 10] },
  { name: 'reduces the loss of the second log', log: 1_000, offset: 1_012, lost: [10, 7, 10] },
  { name: 'reduces the loss of the third log', log: 2_000, offset: 2_001, lost: [10, 10, 9] },
  { name: 'of an unknown log changes nothing', log: 1_500, offset: 1_600, lost: undefined },
])('a returning replica $name', ({ log, offset, lost }) => {
  const logs = [...twice.logs, { first: 3_000, base: 2_000 }].map((one) => ({
    ...one,
    gone: { records: 10, fromMs: 0, toMs: 9 },
  }))
  expect(
    withReducedLoss({ logs }, log, { offset, newestMs: 5, isTorn: false })?.logs.map(({ gone }) => gone.records),
  ).toEqual(lost)
})

it('reports no loss for logs that lack nothing', () => expect(totalLossOf({ rows: [first, twice] })).toBe(null))
