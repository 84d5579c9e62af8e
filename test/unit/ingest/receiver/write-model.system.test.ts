// From the builders of remote-write requests to the receiver,
// with requests on both sides of the sizes at which their tables and buffers change.
import { expect, it } from 'vitest'
import { encodeSnappy } from '../../../../protocols/remote/snappy.ts'
import { WriteReceiver, writeMessages } from '../../../../src/ingest/receiver/remote-write.ts'
import { WriteRequestV1, WriteRequestV2 } from '../../../../protocols/remote/write-request.ts'
import { viewOf } from '../../../../src/core/base/byte-ranges.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { printSeries } from '../../../../src/core/model/labels.ts'
import { MemoryAppender } from '../../../support/memory-appender.ts'
import { halves } from '../../../support/tsdb/floats.ts'
import { expectSameLines, modelSeed, numberedLabels } from '../../../support/tsdb/series-model.ts'

function receiverOf(appender: MemoryAppender): WriteReceiver {
  const options = {
    accepted: writeMessages,
    typeAndUnitLabels: false,
    startTimestampZeros: false,
    seed: 1,
    cacheEntriesMax: 3000,
  }
  return new WriteReceiver({
    appender,
    nowMs: () => 1.7e12,
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    ...options,
  })
}

// 1,024: symbols; 4,096: samples; 1 MiB: a request of version 1 that is decoded in parts; 3,000: the cache of this
// receiver
it.each([
  [writeMessages[0], new WriteRequestV1()],
  [writeMessages[1], new WriteRequestV2()],
])('%s: every sample arrives with its labels', async (message, builder) => {
  const rng = seededRng(modelSeed)
  const appender = new MemoryAppender()
  const receiver = receiverOf(appender)
  for (const count of [1, 700, 4097, 9000, 900]) {
    const first = rng.below(1000)
    const wanted = Array.from({ length: count }, (_, i) => {
      const labels = numberedLabels(first + i)
      const value = rng.next()
      const timeMs = rng.chance(0.9) ? 1.7e12 : rng.below(1e6)
      const bytes = builder.form(labels)
      const [high, low] = halves(value)
      builder.sample({ bytes, view: viewOf(bytes), start: 0, end: bytes.length }, timeMs, low, high)
      return `${printSeries(labels)} ${value} ${timeMs}`
    })
    expect(await receiver.receive(message, builder.finish().body)).toMatchObject({ status: 204 })
    expectSameLines(
      appender.batches
        .splice(0)
        .flatMap((batch) => batch.map(({ series, value, timeMs }) => `${series} ${value} ${timeMs}`)),
      wanted,
    )
  }
  await receiver.close()
  expect(appender.open_.size).toBe(0)
})

it('a label whose tag is padded to two bytes is a bad request, and does not overflow the stack', async () => {
  const body = encodeSnappy(Uint8Array.of(0x0a, 3, 0x8a, 0, 0))
  expect(await receiverOf(new MemoryAppender()).receive(writeMessages[0], body)).toMatchObject({ status: 400 })
})
