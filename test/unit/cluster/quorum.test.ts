// When a group of nodes is too small a part of its hive.
import { expect, it } from 'vitest'
import { countMembers, isMinority, lacksMajority } from '../../../cluster/placement/quorum.ts'

it.each([
  { reached: 1, total: 1, minority: false, noMajority: false },
  { reached: 1, total: 2, minority: false, noMajority: true },
  { reached: 1, total: 3, minority: true, noMajority: true },
  { reached: 2, total: 3, minority: false, noMajority: false },
  { reached: 2, total: 4, minority: false, noMajority: true },
  { reached: 2, total: 5, minority: true, noMajority: true },
])('$reached of $total nodes', ({ minority, noMajority, ...quorum }) => {
  expect(isMinority(quorum)).toBe(minority)
  expect(lacksMajority(quorum)).toBe(noMajority)
})

it('counts neither draining nodes nor those that have left', () => {
  const nodes = ['member', 'draining', 'left'].flatMap((state) => [true, false].map((isUp) => ({ state, isUp })))
  expect(countMembers(nodes, ({ isUp }) => isUp)).toEqual({ reached: 1, total: 2 })
})
