import { Packr } from 'msgpackr'
import { expect, it } from 'vitest'
import { decodePeerMessage, encodePeerMessage } from '../../../protocols/bus/peer-message.ts'

it('a message to another node keeps −0 wherever it is, also for the decoder of earlier releases', () => {
  const messageOf = () => ({ histograms: [{ sum: -0, count: 0, buckets: Float64Array.of(-0) }], list: [1, [-0], null, 'a'] })
  const message = messageOf()
  const bytes = encodePeerMessage(message)
  expect(decodePeerMessage(bytes)).toEqual(messageOf())
  expect(message).toEqual(messageOf())
  expect(encodePeerMessage(-0)).toEqual(Buffer.from('cb8000000000000000', 'hex'))
  expect(new Packr({ useRecords: false, moreTypes: true }).unpack(bytes)).toEqual(messageOf())
})
