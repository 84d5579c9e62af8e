// In a hive, remote write sends late samples in requests of their own. The settings of an endpoint apply to them as to
// all others.
import { expect, it } from 'vitest'
import { RemoteWrite } from '../../../../src/storage/remote-write/manager.ts'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { WriteReceiver } from '../../../../src/ingest/receiver/remote-write.ts'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { loadConfig } from '../../../../src/config/prometheus-config.ts'
import { customBucketsSchema } from '../../../../src/core/model/histogram.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { staleHistogram } from '../../../../src/storage/tsdb/chunks/histogram.ts'
import { memoryFiles } from '../../../support/config-files.ts'
import { RecordingAppender } from '../../../support/remote-write.ts'

const nowMs = 1_700_000_000_000
const exponential = {
  ...staleHistogram,
  count: 1,
  sum: 1,
  positiveSpans: [{ offset: 0, length: 1 }],
  positiveBuckets: [1],
}
const custom = { ...exponential, schema: customBucketsSchema, customBounds: [5] }

/**
 * Logs a current sample, then two late ones. Returns the series that the receiver gets for the one that is ten minutes
 * old.
 */
async function sentLate(entry: string, current, late = current): Promise<string[]> {
  const clock = simulatedClock(nowMs)
  const records = []
  const appender = new RecordingAppender()
  const receiver = new WriteReceiver({
    appender,
    accepted: [],
    metrics: new MetricsRegistry(),
    nowMs: () => nowMs,
    logger,
    seed: 1,
  })
  const network = simulatedNetwork(clock, seededRng(1))
  network.serve('receiver', async ({ body }) => ({
    status: (await receiver.receive('prometheus.WriteRequest', body)).status,
  }))
  const log = {
    isShared: true,
    endsAtOpen: [Infinity],
    bytes: 0,
    segment: 0,
    first: () => 1,
    end: () => records.length,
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
  const files = memoryFiles({ '/p.yml': `remote_write: [{url: 'http://receiver/', ${entry}}]` })
  const { config, problems } = loadConfig('/p.yml', { ...files, env: () => undefined })
  expect(problems).toEqual([])
  await Promise.all([remote.apply(config.remoteWrite, []), clock.advance(1_000)])
  const builder = new WriteBatchBuilder()
  builder.announce(0, labelBytes(['__name__', 'm']))
  for (const [timeMs, sample] of [[nowMs, current], [nowMs - 600_000, late], [nowMs - 1, late]]) {
    if (typeof sample === 'number') builder.add(0, timeMs, sample)
    else builder.addHistogram({ ref: 0, timeMs, startTimeMs: 0, histogram: sample })
    records.push({ offset: records.length + 1, publisher: 1, sequence: 2 * records.length + 2, bytes: builder.encode(nowMs, 3_600_000) })
  } // prettier-ignore
  await clock.advance(20_000)
  await Promise.all([remote.stop(), clock.advance(1_000)])
  const histograms = appender.batches
    .flatMap((batch) => batch.histograms ?? [])
    .filter(({ timeMs }) => timeMs === nowMs - 600_000)
  const floats = appender.samples.filter((line) => line.endsWith(`@${nowMs - 600_000}`))
  return [...floats.map((line) => /"(\w+)"/.exec(line)[1]), ...histograms.map(() => 'histogram')]
}

const classic = ['m_bucket', 'm_bucket', 'm_count', 'm_sum']

it.each([
  {
    name: 'sends a sample within the age limit',
    entry: 'queue_config: {sample_age_limit: 11m}',
    current: 1,
    late: 1,
    expected: ['m'],
  },
  { name: 'drops an older sample', entry: 'queue_config: {sample_age_limit: 9m}', current: 1, late: 1, expected: [] },
  {
    name: 'sends a native histogram',
    entry: 'send_native_histograms: true',
    current: exponential,
    late: exponential,
    expected: ['histogram'],
  },
  {
    name: 'drops an older histogram',
    entry: 'send_native_histograms: true, queue_config: {sample_age_limit: 9m}',
    current: exponential,
    late: exponential,
    expected: [],
  },
  { name: 'drops custom buckets', entry: 'send_native_histograms: true', current: custom, late: custom, expected: [] },
  {
    name: 'drops histograms if they are off',
    entry: 'send_native_histograms: false',
    current: exponential,
    late: exponential,
    expected: [],
  },
  {
    name: 'does not convert exponential buckets',
    entry: 'convert_nhcb_to_classic: true',
    current: exponential,
    late: exponential,
    expected: [],
  },
  {
    name: 'converts custom buckets',
    entry: 'convert_nhcb_to_classic: true',
    current: custom,
    late: custom,
    expected: classic,
  },
  {
    name: 'converts their staleness marker',
    entry: 'convert_nhcb_to_classic: true',
    current: custom,
    late: staleNaN,
    expected: classic,
  },
])('$name', async ({ entry, current, late, expected }) =>
  expect(await sentLate(entry, current, late)).toEqual(expected),
)
