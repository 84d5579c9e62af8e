import { expect, it } from 'vitest'
import { StartZeros } from '../../../../protocols/remote/start-zeros.ts'
import { WriteColumns } from '../../../../protocols/remote/write-columns.ts'

it.each([
  [2000, []],
  [2001, [2001]],
])('after a sample at 2000, a start at %d adds zeros at %j', (startMs, times) => {
  const zeros = new StartZeros()
  const columns = new WriteColumns()
  zeros.before(columns, 1, 1000, 2000)
  zeros.before(columns, 1, startMs, 3000)
  expect([...columns.times.subarray(0, columns.length)]).toEqual(times)
})
