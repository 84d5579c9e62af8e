import { Packr } from 'msgpackr'
import { expect, it } from 'vitest'
import { decodePeerMessage, encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { decodeWriteBatch, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { staleHistogram } from '../../../src/storage/tsdb/chunks/histogram.ts'

it('a message to another node keeps −0 wherever it is, also for the decoder of earlier releases', () => {
  const messageOf = () => ({
    histograms: [{ sum: -0, count: 0, buckets: Float64Array.of(-0) }],
    list: [1, [-0], null, 'a'],
  })
  const message = messageOf()
  const bytes = encodePeerMessage(message)
  expect(decodePeerMessage(bytes)).toEqual(messageOf())
  expect(message).toEqual(messageOf())
  expect(encodePeerMessage(-0)).toEqual(Buffer.from('cb8000000000000000', 'hex'))
  expect(new Packr({ useRecords: false, moreTypes: true }).unpack(bytes)).toEqual(messageOf())
})

it('a record of the log keeps −0 in histograms and exemplars', () => {
  const histogram = { ...staleHistogram, isFloat: true, sum: -0, count: -0, zeroCount: -0 }
  const sample = { ref: 0, timeMs: 1, startTimeMs: 0, histogram }
  const exemplar = { ref: 0, labels: [], value: -0, timeMs: 1, hasTime: true }
  const builder = new WriteBatchBuilder()
  builder.addHistogram(sample)
  builder.addExemplar(exemplar)
  const { histograms, exemplars } = decodeWriteBatch(builder.encode(1))
  expect([histograms, exemplars]).toEqual([[sample], [exemplar]])
})
