// Staleness markers leave the process with exactly the bits that Prometheus looks for.
import { expect, it } from 'vitest'
import { readResponseSteps } from '../../../../protocols/remote/read.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { unsnappy } from '../../../../protocols/remote/snappy.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'

it.each([0x7ff00000, 0x7ff80000])(
  'remote read of a float and a histogram from another thread, with upper bits %d',
  (high) => {
    const series = structuredClone({
      labels: ['__name__', 'm'],
      times: Float64Array.of(1, 2),
      values: new Float64Array(Uint32Array.of(2, high, 2, high).buffer),
      histograms: [null, { ...staleHistogram, isFloat: false, sum: staleNaN }],
    })
    const bytes = Buffer.from(unsnappy(finishSteps(readResponseSteps([[series]], [])), 1 << 20))
    expect(bytes.toString('hex').match(/020000000000f07f/g)).toHaveLength(2)
  },
)
