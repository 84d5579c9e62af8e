import { expect, it } from 'vitest'
import { scalesOfLines } from '../../../../../src/web/ui/dashboard/panels/lines.ts'

it.each([
  { name: 'a filled line', display: { fillOpacity: 10 }, startsAtZero: false },
  { name: 'a line with a soft minimum', display: { axisMin: 0 }, startsAtZero: true },
  { name: 'bars', display: { drawStyle: 'bars' }, startsAtZero: true },
  { name: 'a stack', display: {}, below: 0, startsAtZero: true },
])('the axis of $name starts at zero: $startsAtZero', ({ display, below = -1, startsAtZero }) => {
  const { y } = scalesOfLines({ lines: [{ scale: 'y', item: { display }, below }], scales: new Map([['y', display]]) })
  const [low] = y.range(null, 66_600, 67_000)

  expect(low === 0).toBe(startsAtZero)
})
