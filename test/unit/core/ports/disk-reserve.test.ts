// The reserve of a disk, and how much of the free space each kind of work may take.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { freeBytesOf, lackingBytes, Room, spareBytes, withinRoom } from '../../../../src/core/ports/disk-reserve.ts'

const gib = 2 ** 30

it.each([
  [{ totalBytes: 1_000, freeBytes: 400 }, 300],
  [{ totalBytes: 1_000, freeBytes: 40 }, -60],
  [{ totalBytes: 2 ** 40, freeBytes: 3 * gib }, 2 * gib],
  [null, Infinity],
])('a disk with %j can spare %d bytes', (space, bytes) => {
  expect(spareBytes({ space: () => space }, '/')).toBe(bytes)
})

it.each([
  { freeBytes: 100 * gib, kind: 'rewrite', roomBytes: 99 * gib },
  { freeBytes: 100 * gib, kind: 'addition', roomBytes: 99 * gib },
  { freeBytes: 2e9, kind: 'rewrite', roomBytes: 1.8e9 },
  { freeBytes: 2e9, kind: 'addition', roomBytes: 2e9 - gib },
  { freeBytes: 1e6, kind: 'rewrite', roomBytes: 900_000 },
  { freeBytes: 1e6, kind: 'transfer', roomBytes: 900_000 },
  { freeBytes: 1e6, kind: 'order', roomBytes: 900_000 },
  { freeBytes: 1e6, kind: 'addition', roomBytes: 50_000 },
  { freeBytes: 0, kind: 'rewrite', roomBytes: 0 },
] as const)('of $freeBytes free bytes, $kind may take $roomBytes', ({ freeBytes, kind, roomBytes }) => {
  const lacking = (bytes: number, freedBytes = 0): number =>
    lackingBytes({ space: () => ({ totalBytes: 2 ** 40, freeBytes: freeBytes + freedBytes }) }, '/', { kind, bytes })
  expect(lacking(roomBytes)).toBe(0)
  expect(lacking(roomBytes + 1)).toBeGreaterThan(0)

  // Freeing what a message asks for is enough
  const bytes = 2 * roomBytes + 1
  expect(lacking(bytes, lacking(bytes))).toBe(0)
})

it('a disk without sizes has room for all work', () => {
  const disk = { space: () => null }
  expect([lackingBytes(disk, '/', { kind: 'addition', bytes: 1e15 }), freeBytesOf(disk, '/')]).toEqual([0, Infinity])
  expect(() => new Room(disk, '/', 'addition').check(1e15)).not.toThrow()
})

it('many small parts of one copy do not use up the reserve', () => {
  const space = { totalBytes: 10_000, freeBytes: 1_500 }
  const room = new Room({ space: () => space }, '/', 'addition')
  const copyAll = (): void => {
    for (; space.freeBytes > 0; space.freeBytes--) room.check(1)
  }
  expect(copyAll).toThrow('more free space')
  expect(space.freeBytes).toBe(1_000)
})

it.each([
  { kind: 'addition', estimate: 300, bytes: 300, outcome: ['wrote 300', 'done'] },
  { kind: 'addition', estimate: 301, bytes: 301, outcome: ['STORAGE_FULL'] },
  { kind: 'addition', estimate: 1, bytes: 400, outcome: ['wrote 304', 'STORAGE_FULL'] },
  { kind: 'rewrite', estimate: 360, bytes: 360, outcome: ['wrote 360', 'done'] },
  { kind: 'rewrite', estimate: 0, bytes: 400, outcome: ['wrote 368', 'STORAGE_FULL'] },
] as const)('with 400 free bytes, $kind of $bytes that is estimated at $estimate: $outcome', (row) => {
  const events = []
  let written = 0
  function* write() {
    try {
      while (written < row.bytes) yield void written++
      return 'done'
    } finally {
      events.push(`wrote ${written}`)
    }
  }

  const disk = { space: () => ({ totalBytes: 1_000, freeBytes: 400 - written }) }
  try {
    events.push(finishSteps(withinRoom(disk, '/', { kind: row.kind, bytes: row.estimate }, write())))
  } catch (thrown) {
    events.push(thrown.code)
  }
  expect(events).toEqual(row.outcome)
})
