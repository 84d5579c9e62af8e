import { expect, it } from 'vitest'
import {
  nextToSplit,
  splitLogOf,
  withChild,
  withShardsOf,
  withWantedShards,
} from '../../../cluster/placement/plan-splits.ts'
import { decodeTable, encodeTable, shardHeadBytes } from '../../../protocols/bus/cluster-table.ts'
import { assertChange } from '../../../protocols/bus/table-invariants.ts'
import { modulusOf, parentOf, shardOfHash } from '../../../protocols/bus/shard-numbers.ts'

const node = { number: 1, name: 'a', zone: '', address: '', state: 'member', headBytes: 800 }
const row = { ready: [1], learning: [] }
const table = {
  format: 1,
  revision: 1,
  hive: 'h',
  secret: '',
  copies: 1,
  nodes: [node],
  rows: [row, row, row, row],
  work: [],
}
const changed = (before, change) => (assertChange(before, { ...before, ...change }), { ...before, ...change })
const splitting = changed(table, withWantedShards(table, 8))
const five = changed(splitting, withChild(splitting, { first: 2 ** 32, base: 7, splitMs: 1 }))

it('gives every hash one shard, and moves it only from a parent to its child', () => {
  for (let total = 1; total <= 256; total++) {
    const hashes = Array.from({ length: 256 }, (_, hash) => hash)
    const shards = hashes.slice(0, total)
    const owners = hashes.map((hash) => shards.filter((shard) => hash % modulusOf(shard, total) === shard).join())
    expect(owners).toEqual(hashes.map((hash) => `${shardOfHash(hash, total)}`))
    const moved = hashes.filter((hash) => shardOfHash(hash, total + 1) !== shardOfHash(hash, total))
    expect(
      moved.filter((hash) => shardOfHash(hash, total) !== parentOf(total) || shardOfHash(hash, total + 1) !== total),
    ).toEqual([])
  }
})

it.each([
  [table, 2, 'has 4 shards, and shards cannot be merged'],
  [five, 4, 'has 5 shards'],
  ...[6, 0, -8, 8.5, 512, NaN].map((to) => [table, to, 'a power of two up to 256']),
])('refuses order %#', (before, to, message) => expect(() => withWantedShards(before, to)).toThrow(message))

it('takes back an order that has not begun', () => {
  expect(withWantedShards(table, 4)).toBeNull()
  expect([splitting, five, changed(splitting, withWantedShards(splitting, 4))].map(nextToSplit)).toEqual([0, 1, null])
})

it('is stored in a format that release 0.1 refuses', () => {
  expect(decodeTable(encodeTable(five))).toMatchObject({ ...five, format: 3 })
})

it('keeps the shards that a restored table lacks', () => {
  expect(withShardsOf({ ...table, revision: 1e6 }, five)).toEqual({ ...five, revision: 1e6 })
  expect(withShardsOf(five, table)).toBe(five)
  expect(withShardsOf(table, splitting)).toBe(table)
  expect(withShardsOf(table, { ...five, hive: 'another' })).toBe(table)
})

it('gives a shard that has not split twice the memory', () => {
  expect([0, 1, 4].map((shard) => shardHeadBytes(five, shard))).toEqual([100, 200, 100])
})

it.each([
  [4, 8],
  [256, 256],
])('after an order for %i shards, a split that has begun makes the hive grow to %i', (ordered, to) => {
  const before = changed(splitting, withWantedShards(splitting, ordered))
  expect(withChild(before, { first: 2 ** 32, base: 7, splitMs: 1 }).split).toEqual({ from: 4, to })
})

it('finds the log that the split of a shard began, among inherited and later ones', () => {
  const logs = [{ first: 10, splitMs: 1 }, { first: 20, splitMs: 2 }, { first: 30 }]
  expect([splitLogOf({ logs }), splitLogOf(row)]).toEqual([logs[1], undefined])
})
