// A starting node asks for the state of each stream before it first reads or writes it.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { Streams } from '../../../cluster/nats/streams.ts'

async function startWith(config, update) {
  const manager = { streams: { info: async () => ({ config, state: { bytes: 0 } }), update } }
  const options = { clock: simulatedClock(1.7e12), logger: silentLogger, replicas: 3 }
  const streams = new Streams({
    options,
    manager,
    request: (request) => request(manager),
    fullStorage: { noteRejection: () => {} },
  })
  await streams.state('log')
  await streams.ensure('log', { subjects: ['log'], max_bytes: 2_000 })
}

it('gives an existing stream its new size limit and replicas', async () => {
  const config = { name: 'log', max_bytes: 1_000, num_replicas: 1 }
  await startWith(config, async (_, change) => Object.assign(config, change))
  expect(config).toEqual({ name: 'log', max_bytes: 2_000, num_replicas: 3 })
})

it('keeps using a stream that NATS refuses to change', async () => {
  const starting = startWith({ name: 'log', max_bytes: 1_000, num_replicas: 1 }, () =>
    Promise.reject(new Error('insufficient resources')),
  )
  await expect(starting).resolves.toBeUndefined()
})
