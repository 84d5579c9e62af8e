// Sending by remote write: CPU a sample from the records of the log to compressed requests, to a receiver that takes
// everything at once. Small by default; BENCH=1 for steadier figures.
import { expect, it } from 'vitest'
import { Endpoint } from '../../src/storage/remote-write/endpoint.ts'
import { RemoteWriteMetrics } from '../../src/storage/remote-write/metrics.ts'
import { EndpointMetrics } from '../../src/storage/remote-write/endpoint-metrics.ts'
import { WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { loadConfig } from '../../src/config/prometheus-config.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { memoryFiles } from '../support/config-files.ts'

const large = process.env['BENCH'] === '1'
const seriesCount = large ? 50_000 : 5_000
const rounds = large ? 20 : 8

it.each(['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'])(
  'sending %s: within the time allowed',
  async (message) => {
    const yaml = `remote_write: [{url: 'http://x', protobuf_message: ${message}, queue_config: {max_shards: 1}}]`
    const { config } = loadConfig('/p.yml', { ...memoryFiles({ '/p.yml': yaml }), env: () => undefined })
    const builder = new WriteBatchBuilder()
    for (let i = 0; i < seriesCount; i++) {
      const labels = [
        '__name__',
        `http_requests_total_${i % 97}`,
        'code',
        String(200 + (i % 4)),
        'handler',
        `/api/v1/resource_${i % 53}/items`,
        'instance',
        `node-${Math.floor(i / 500)}:9100`,
        'job',
        'bench',
        'series',
        `s${i}`,
      ]
      builder.announce(i, labelBytes(labels))
    }
    const records = [builder.encode(0)]
    for (let round = 0; round < rounds; round++) {
      for (let from = 0; from < seriesCount; from += 5_000) {
        for (let i = from; i < from + 5_000; i++) builder.add(i, 1.7e12 + round * 15_000, round * i)
        records.push(builder.encode(1.7e12 + round * 15_000))
      }
    }
    const log = {
      end: () => records.length,
      async *read(_: number, from: number) {
        for (let offset = from; offset <= records.length; offset++)
          yield { offset, publisher: 1, sequence: offset, bytes: records[offset - 1]! }
      },
    }
    let bytes = 0
    const position = Float64Array.of(1, 0)
    const metrics = new EndpointMetrics(new RemoteWriteMetrics(new MetricsRegistry()), 'x', 'http://x')
    const before = process.cpuUsage()
    const endpoint = new Endpoint({
      options: config!.remoteWrite[0]!,
      relabel: (labels) => labels,
      shardingSettings: null,
      log,
      decisions: async () => ({ until: Infinity, records: [] }),
      shards: 1,
      bases: [{ offset: 0, publishers: [] }],
      positions: { done: [position], sending: [position] },
      client: {
        request: async ({ body }) => {
          bytes += body!.length
          return {
            status: 204,
            headers: { 'x-prometheus-remote-write-samples-written': '1' },
            body: new Uint8Array(0),
            wireBytes: 0,
          }
        },
        close: async () => {},
      },
      clock: nodeClock(),
      logger: silentLogger,
      metrics,
      userAgent: 'bench',
      onSend: () => {},
    })
    const samples = seriesCount * rounds
    while (metrics.series(metrics.families.total.samples).value < samples)
      await new Promise((resolve) => setTimeout(resolve, 2))
    const { user, system } = process.cpuUsage(before)
    await endpoint.stop(1000)
    const micros = (user + system) / samples
    if (large) console.log(`${message}: ${micros.toFixed(2)} µs and ${(bytes / samples).toFixed(0)} B a sample`)
    expect(micros).toBeLessThan(20) // far above the figure, so that a busy machine does not fail it
  },
)
