// A bucket that is away, slow, or refuses: what can be read is given, the rest is named, and nobody waits long.
import { expect, it } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { ConfiguredBucket } from '../../../../src/storage/bucket/clients/configured.ts'
import { History } from '../../../../src/storage/bucket/history.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { simulatedClock, type SimulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { HistoryWorld, readSamples } from '../../../support/buckets/history.ts'
import { s3Yaml, testPorts } from '../../../support/buckets/objstore.ts'
import { s3Host } from '../../../support/buckets/s3-host.ts'

const external = { cluster: 'eu' }

/** A bucket with one block, whose samples are from 0 to 99. */
async function world(key = 'key') {
  const clock = simulatedClock()
  const network = simulatedNetwork(clock, seededRng(1))
  const host = s3Host('blocks')
  network.serve('s3:9000', host.handler)
  const source = new HistoryWorld()
  await source.put([{ labels: { __name__: 'up' }, samples: [[5, 1]] }], external, { minTime: 0, maxTime: 100 })
  for await (const page of source.bucket.list(''))
    for (const { key } of page) host.objects.set(key, await source.bucket.get(key))
  const disk = simulatedDisk(seededRng(1))
  const config = { text: s3Yaml('s3:9000', key) }
  const bucket = new ConfiguredBucket(() => config.text, 'bucket.yml', testPorts(clock, disk, network.http('here')))
  const identity = { externalLabels: labelsFromObject(external), replicaLabels: [] }
  const history = new History(
    { directory: '/history', cacheBytes: 1e9, listEveryMs: 300_000, identity },
    { bucket, disk, clock, logger: silentLogger },
  )
  const selector = { matchers: [{ name: '__name__', kind: '=', value: 'up' }], endMs: 1_000 }
  const read = () => history.read({ ownUntilMs: 500 }, new Cancel(), (reading) => readSamples(reading, selector))
  return { clock, network, host, history, read, config }
}

/** Lets time pass until it is there; how long that took, and what is missing. */
async function answered(
  clock: SimulatedClock,
  reading: ReturnType<typeof readSamples>,
): Promise<{ tookMs: number; samples: number; missing: string[] }> {
  const startedMs = clock.monotonicMs()
  let answer = null
  void reading.then((one) => (answer = one))
  for (let i = 0; i < 1_000 && answer === null; i++) await clock.advance(100)
  const { series, missing } = answer!
  return {
    tookMs: clock.monotonicMs() - startedMs,
    samples: Object.keys(series).length,
    missing,
  }
}

it('reads what is there', async () => {
  const { clock, read } = await world()
  expect(await answered(clock, read())).toMatchObject({ samples: 1, missing: [] })
})

it('away from the start: all that is not here is missing, at once', async () => {
  const { clock, read, network, host, history } = await world()
  network.serve('s3:9000', () => ({ status: 500 }))
  const first = await answered(clock, read())
  expect(first).toMatchObject({ samples: 0, missing: ['0-499 cannot list s3://blocks: status 500'] })
  expect((await answered(clock, read())).tookMs).toBeLessThan(1_000)
  network.serve('s3:9000', host.handler)
  await clock.advance(60_000)
  expect(await answered(clock, read())).toMatchObject({ samples: 1, missing: [] })
  expect(history.status().trouble).toBeNull()
})

it('away later: the blocks that it has are missing, and further queries do not wait', async () => {
  const { clock, read, network, history } = await world()
  await Promise.all([history.list(), clock.advance(1_000)])
  network.setPartitioned('here', 's3:9000', true)
  const first = await answered(clock, read())
  expect(first.missing).toEqual([expect.stringMatching(/^0-99 cannot read s3:\/\/blocks\/.*\/index: /)])
  expect(first.tookMs).toBeLessThan(20_000)
  expect((await answered(clock, read())).tookMs).toBeLessThan(1_000)
})

it('slow: the query waits as long as responses keep coming', async () => {
  const { clock, read, network, history, host } = await world()
  await Promise.all([history.list(), clock.advance(1_000)])
  network.serve('s3:9000', (request) => clock.sleep(14_000).then(() => host.handler(request)))
  const slow = await answered(clock, read())
  expect(slow).toMatchObject({ samples: 1, missing: [] })
  expect(slow.tookMs).toBeGreaterThanOrEqual(28_000)
})

it('wrong credentials: the file is read again when it has changed', async () => {
  const { clock, read, config } = await world('other')
  expect(await answered(clock, read())).toMatchObject({
    samples: 0,
    missing: [expect.stringContaining('the credentials are refused (InvalidAccessKeyId)')],
  })
  config.text = s3Yaml('s3:9000')
  await clock.advance(20_000)
  expect(await answered(clock, read())).toMatchObject({ samples: 1, missing: [] })
})
