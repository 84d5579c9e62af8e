// The reserve of a disk, and work that must not use it.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../src/base/steps.ts'
import { keepingReserve, spareBytes } from '../../../src/ports/disk-reserve.ts'

it.each([
  [{ totalBytes: 1_000, freeBytes: 400 }, 300],
  [{ totalBytes: 1_000, freeBytes: 40 }, -60],
  [{ totalBytes: 2 ** 40, freeBytes: 3 * 2 ** 30 }, 2 * 2 ** 30],
  [{ totalBytes: 0, freeBytes: 0 }, Infinity],
])('a disk with %j can spare %d bytes', (space, bytes) => {
  expect(spareBytes({ space: () => space }, '/')).toBe(bytes)
})

it.each([
  { estimate: 300, bytes: 300, outcome: ['wrote 300', 'done'] },
  { estimate: 301, bytes: 301, outcome: ['STORAGE_FULL'] },
  { estimate: 1, bytes: 400, outcome: ['wrote 304', 'STORAGE_FULL'] },
])('with 300 spare bytes, work of $bytes that is estimated at $estimate: $outcome', ({ estimate, bytes, outcome }) => {
  const events = []
  let written = 0
  function* write() {
    try {
      while (written < bytes) yield void written++
      return 'done'
    } finally {
      events.push(`wrote ${written}`)
    }
  }

  const disk = { space: () => ({ totalBytes: 1_000, freeBytes: 400 - written }) }
  try {
    events.push(finishSteps(keepingReserve(disk, '/', estimate, write())))
  } catch (thrown) {
    events.push(thrown.code)
  }
  expect(events).toEqual(outcome)
})
