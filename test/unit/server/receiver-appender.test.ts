// The appender of remote write and OTLP, before and after the storage is open.
import { expect, it } from 'vitest'
import { ReceiverAppender } from '../../../src/server/prometheus/receiving/receiver-appender.ts'

it('refuses samples until it is connected, and reports only the batches that it passes on', async () => {
  const appender = new ReceiverAppender()
  const events = []
  appender.onSamples = () => events.push('reported')
  expect(() => appender.append('early')).toThrow(expect.objectContaining({ code: 'UNAVAILABLE' }))

  appender.connect({ append: async (batch) => events.push(batch) })
  await appender.append('batch')
  expect(events).toEqual(['reported', 'batch'])
})
