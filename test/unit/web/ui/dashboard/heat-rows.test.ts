// The width of a heat map's cells.
import { expect, it } from 'vitest'
import { cellWidthSeconds } from '../../../../../src/web/ui/dashboard/panels/heat-rows.ts'

it.each([
  [[1_800_000_000, 1_800_000_015, 1_800_000_030], 15],
  [[1_800_000_000], 60],
  [[], 60],
])('the cells at the times %j are %d seconds wide', (times, seconds) => {
  expect(cellWidthSeconds(times)).toBe(seconds)
})
