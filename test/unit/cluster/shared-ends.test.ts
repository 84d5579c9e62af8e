// What a node knows of the ends of shared logs.
import { expect, it } from 'vitest'
import { SharedEnds } from '../../../cluster/shared-ends.ts'

it('accepts the offsets of a log that begins before the one that the table named earlier', () => {
  const ends = new SharedEnds()
  ends.setLogStart(0, 9_000)
  expect(ends.noteAppend(0, 5_000, ends.highestDurable(0)).kind).toBe('ambiguous')
  ends.setLogStart(0, 5_000)
  ends.update(0, { first: 5_000, end: 5_000 })
  expect(ends.isLost(0)).toBe(false)
  expect(ends.noteAppend(0, 5_001, ends.highestDurable(0))).toEqual({ kind: 'ok', offset: 5_001 })
})
