// What a node knows of the ends of shared logs.
import { expect, it } from 'vitest'
import { SharedEnds } from '../../../cluster/shared-ends.ts'

it('accepts the offsets of a log that begins before the one that the table named earlier', () => {
  const ends = new SharedEnds()
  ends.begins(0, 9_000)
  expect(ends.acknowledged(0, 5_000, ends.heard(0)).kind).toBe('ambiguous')
  ends.begins(0, 5_000)
  ends.refreshed(0, { first: 5_000, end: 5_000 })
  expect(ends.isLost(0)).toBe(false)
  expect(ends.acknowledged(0, 5_001, ends.heard(0))).toEqual({ kind: 'ok', offset: 5_001 })
})
