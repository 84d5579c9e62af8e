// A node of a hive combines its own list of the bucket with the record of the node that uploads.
import { expect, it } from 'vitest'
import { knownLosses, noCoverage, uncoveredBy } from '../../../../src/storage/bucket/coverage.ts'

const window = { startMs: 100, endMs: 199 }
const block = (state) => ({
  ulid: 'old',
  minTime: 100,
  maxTime: 200,
  resolutionMs: 0,
  sources: Float64Array.of(1),
  state,
})
const record = {
  ...noCoverage,
  uploadedUntilMs: 200,
  bucketSources: [2],
  expected: [{ ...window, ulid: 'new', sources: [2] }],
}

it('does not read a damaged block that was replaced after the list', () => {
  expect(uncoveredBy(record, [], [block('damaged')])).toEqual([])
  expect(uncoveredBy(record, [], [block('intact')])).toEqual([window])
  expect(uncoveredBy({ ...record, expected: [] }, [], [block('damaged')])).toEqual([window])
})

it('counts a marked block as lost if it was merged into a damaged one', () => {
  const merged = { ...block('damaged'), ulid: 'merged', sources: Float64Array.of(1, 2) }
  const before = { ...record, expected: [{ ...window, ulid: 'old', sources: [1] }] }
  expect(knownLosses(before, [block('marked')])).toEqual([])
  expect(knownLosses(before, [block('marked'), merged])).toMatchObject([window])
})

it('does not report the time before the first block as lost while release 0.3 uploads', () => {
  expect(knownLosses({ ...record, expected: undefined }, [block('intact')])).toEqual([])
  expect(knownLosses(record, [block('intact')])).toMatchObject([window])
})
