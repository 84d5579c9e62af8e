// The simulator accepts different values on two replicas only where one of them has that of a second hive.
import { expect, it } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { findDifference, readSampleValues } from '../../../src/simulation/series-difference.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

const disk = simulatedDisk(seededRng(1))
disk.makeDirectory('/sealed')
writeBlock(disk, '/sealed', [{ labels: { __name__: 'up' }, samples: [[20, 7]] }])
const secondHive = readSampleValues(disk, '/sealed')

/** One series with these values by time. */
const replica = (name, samples) => [
  {
    labels: ['__name__', name],
    times: Float64Array.from(Object.keys(samples), Number),
    values: Float64Array.from(Object.values(samples)),
    histograms: null,
  },
]

// prettier-ignore
it.each([
  ['accepts equal samples',                         'up',    { 10: 1, 20: 1 }, { 10: 1, 20: 1 }, true],
  ['accepts the value of the second hive',          'up',    { 10: 1, 20: 1 }, { 10: 1, 20: 7 }, true],
  ['reports a value that is from neither hive',     'up',    { 10: 1, 20: 1 }, { 10: 1, 20: 2 }, false],
  ['reports a missing sample of the second hive',   'up',    { 10: 1 },        { 10: 1, 20: 7 }, false],
  ['reports its value at another time',             'up',    { 10: 1, 20: 7 }, { 10: 7, 20: 7 }, false],
  ['reports its value in another series',           'other', { 20: 1 },        { 20: 7 },        false],
])('%s', (_, name, samplesA, samplesB, isAccepted) => {
  const [a, b] = [replica(name, samplesA), replica(name, samplesB)]
  expect(findDifference(a, b, secondHive) === null).toBe(isAccepted)
  expect(findDifference(b, a, secondHive) === null).toBe(isAccepted)
})

it('quotes the difference if there was no second hive', () => {
  expect(findDifference(replica('up', { 20: 1 }), replica('up', { 20: 7 }), new Map())).toBe(
    '__name__,up: …__name__,up 20=1 and …__name__,up 20=7',
  )
})
