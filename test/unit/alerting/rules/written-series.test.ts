import { expect, it } from 'vitest'
import { WrittenSeriesSet } from '../../../../src/alerting/rules/written-series.ts'
import { RecordingAppender } from '../../../support/remote-write.ts'

const samples = (...names: string[]) => ({
  labels: names.map((name) => ['__name__', name]),
  values: new Float64Array(names.length),
  histograms: null,
})

it('a failed write releases the series that it has opened, and keeps the earlier ones', async () => {
  const appender = new RecordingAppender()
  const written = new WrittenSeriesSet()
  await written.write(samples('old'), 1000, appender)
  appender.result = new Error('disk full')
  await expect(written.write(samples('old', 'new'), 2000, appender)).rejects.toThrow('disk full')
  expect([appender.released, written.takeAll()]).toEqual([[1], [{ labels: ['__name__', 'old'], handle: 0 }]])
})
