// When a group of nodes is too small a part of its hive.
import { expect, it } from 'vitest'
import { countMembers, isMinority } from '../../../cluster/placement/quorum.ts'

it.each([
  { reached: 1, total: 1, minority: false },
  { reached: 1, total: 2, minority: false },
  { reached: 1, total: 3, minority: true },
  { reached: 2, total: 3, minority: false },
  { reached: 2, total: 4, minority: false },
  { reached: 2, total: 5, minority: true },
])('$reached of $total nodes', ({ minority, ...quorum }) => {
  expect(isMinority(quorum)).toBe(minority)
})

it('counts neither draining nodes nor those that have left', () => {
  const nodes = ['member', 'draining', 'left'].flatMap((state) => [true, false].map((isUp) => ({ state, isUp })))
  expect(countMembers(nodes, ({ isUp }) => isUp)).toEqual({ reached: 1, total: 2 })
})
