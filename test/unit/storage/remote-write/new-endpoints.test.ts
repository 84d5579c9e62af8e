// Where an endpoint without stored progress begins in a log whose progress was lost.
import { expect, it } from 'vitest'
import { RemoteWrite } from '../../../../src/storage/remote-write/manager.ts'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { loadConfig } from '../../../../src/config/prometheus-config.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { memoryFiles } from '../../../support/config-files.ts'

it('sends the old records to the first endpoints, but not to one that a reload adds', async () => {
  const clock = simulatedClock(1.7e12)
  const network = simulatedNetwork(clock, seededRng(1))
  const requests = []
  for (const host of ['first', 'added']) network.serve(host, async () => (requests.push(host), { status: 204 }))
  const builder = new WriteBatchBuilder()
  builder.announce(0, labelBytes(['__name__', 'm']))
  builder.add(0, clock.nowMs(), 1)
  const records = [{ offset: 1, publisher: 1, sequence: 2, bytes: builder.encode(clock.nowMs()) }]
  const log = {
    beginNew: 1,
    isShared: true,
    endsAtOpen: [Infinity],
    bytes: 0,
    segment: 0,
    first: () => 1,
    end: () => 1,
    keepFrom: async () => {},
    async *read(_, from) {
      yield* records.slice(from - 1)
    },
  }
  const remote = new RemoteWrite({
    decisions: async () => ({ until: Infinity, records: [] }),
    log,
    announced: async () => ({ offset: 0, publishers: [] }),
    metadata: async () => [],
    dataDirectory: '/data',
    clock,
    logger,
    disk: simulatedDisk(seededRng(1)),
    http: network.http('sender'),
    metrics: new MetricsRegistry(),
    userAgent: 'test',
    flushDeadlineMs: 1,
  })
  for (const hosts of [['first'], ['first', 'added']]) {
    const files = memoryFiles({
      '/p.yml': JSON.stringify({ remote_write: hosts.map((host) => ({ url: `http://${host}/` })) }),
    })
    const { config } = loadConfig('/p.yml', { ...files, env: () => undefined })
    await Promise.all([remote.apply(config.remoteWrite, []), clock.advance(20_000)])
  }
  await Promise.all([remote.stop(), clock.advance(1_000)])
  expect(requests).toEqual(['first'])
})
