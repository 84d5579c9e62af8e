// The counter of samples that remote write has read belongs to the process, and outlives its endpoints.
import { expect, it } from 'vitest'
import { sending, url } from '../../../support/storage/sending.ts'

it('keeps counting after a reload has changed the endpoint', async () => {
  const world = sending()
  await world.apply({ url })
  for (const value of [1, 2, 3]) await world.append(value)
  await world.apply({ url, remote_timeout: '10s' })
  for (const value of [4, 5]) await world.append(value)
  const family = (await world.metrics.gather()).find(
    ({ name }) => name === 'prometheus_remote_storage_samples_in_total',
  )
  await world.stop()
  expect(family.samples[0].value).toBe(5)
})
