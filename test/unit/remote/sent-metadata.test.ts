// Version 2 of remote write sends metadata with each series. `metadata_config.send` concerns only the separate requests of version 1.
import { expect, it } from 'vitest'
import { sending, url } from '../../support/storage/sending.ts'

it.each([true, false])('a stateless endpoint knows the types of series, with metadata_config.send: %s', async (send) => {
  const world = sending()
  await world.apply({ url, protobuf_message: 'io.prometheus.write.v2.Request', mode: 'stateless', metadata_config: { send } })
  await world.append(1)
  await world.stop()
  expect(world.values()).toEqual([1])
})
