// A request that was refused for some of its samples is sent in parts.
import { expect, it } from 'vitest'
import { splitRequest } from '../../../../protocols/remote/split-request.ts'
import { compressed, encodeV1, encodeV2 } from '../../../support/remote-write.ts'
import { nowMs, openReceiver, v1, v2 } from '../../../support/write-receiver.ts'

const series = ['a', 'b', 'c'].map((name, i) => ({ labels: [['__name__', name]], samples: [[i, nowMs]] }))

it.each([
  ['0.1.0', v1, encodeV1],
  ['2.0.0', v2, encodeV2],
])('both parts of a request of version %s have what it had', async (version, message, encode) => {
  const { receiver, appender } = openReceiver()
  const parts = splitRequest(compressed(encode(series)), version)
  for (const part of parts) {
    await receiver.receive(message, part)
    appender.samples.push('')
  }
  expect(appender.samples).toEqual([
    `{__name__="a"} 0 @${nowMs}`,
    '',
    `{__name__="b"} 1 @${nowMs}`,
    `{__name__="c"} 2 @${nowMs}`,
    '',
  ])
  expect(splitRequest(parts[0], version)).toBeNull()
})
