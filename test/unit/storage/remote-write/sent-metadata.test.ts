// Version 2 of remote write sends metadata with each series, unless `metadata_config.send` is false. The stateless
// modes always need it.
import { expect, it } from 'vitest'
import { sending, url } from '../../../support/storage/sending.ts'

const entry = { url, protobuf_message: 'io.prometheus.write.v2.Request' }

it.each([
  { mode: 'none', send: true, isUsed: true },
  { mode: 'none', send: false, isUsed: false },
  { mode: 'stateless', send: true, isUsed: true },
  { mode: 'stateless', send: false, isUsed: true },
])(
  'mode: $mode with metadata_config.send: $send uses metadata: $isUsed, and never in separate requests',
  async ({ mode, send, isUsed }) => {
    let isAsked = false
    const world = sending({ metadata: async () => ((isAsked = true), [{ family: 'm', type: 'gauge' }]) })
    let requests = 0
    world.isDown = () => (requests++, false)
    await world.apply({ ...entry, mode, metadata_config: { send, send_interval: '1s' } })
    await world.append(1)
    await world.stop()
    expect([world.values(), requests, isAsked]).toEqual([[1], 1, isUsed])
  },
)
