// Remote write from a log in memory, which a shard applies, to a receiver that records what it accepts, in virtual
// time.
import { RemoteWrite } from '../../../src/storage/remote-write/manager.ts'
import { countsLength } from '../../../src/storage/shards/shared/counts.ts'
import { DecisionJournal } from '../../../src/storage/shards/worker/ingest/decision-journal.ts'
import { Shard } from '../../../src/storage/shards/worker/shard.ts'
import { markClockCheck, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { unsnappy } from '../../../protocols/remote/snappy.ts'
import { WriteReceiver } from '../../../src/ingest/receiver/remote-write.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { labelBytes } from '../../../src/core/model/label-bytes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { memoryFiles } from '../config-files.ts'
import { RecordingAppender } from '../remote-write.ts'

export const url = 'http://receiver/'

/** The log has one series, `m`, with ref 0. `more` replaces dependencies of the sender. */
export function sending(more = {}, { isAgent = false, windowMs = 0 } = {}) {
  const clock = simulatedClock(1.7e12)
  const records = []
  const received = new RecordingAppender()
  const accepted = ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request']
  const receiver = new WriteReceiver({
    appender: received,
    accepted,
    metrics: new MetricsRegistry(),
    nowMs: () => clock.nowMs(),
    logger,
    seed: 1,
  })
  const network = simulatedNetwork(clock, seededRng(1))
  const metrics = new MetricsRegistry()
  const log = {
    // Stored positions may refer to records that a test appends later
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
  const disk = simulatedDisk(seededRng(1))
  const head = new Head(new ChunkStore(disk, () => '', Infinity), {
    samplesPerChunk: 120,
    chunkRangeMs: 7_200_000,
    forgetsChunks: isAgent,
  })
  const shard = new Shard(0, head, new ExemplarRing(10), logger)
  shard.decisions = new DecisionJournal(disk, '/shard', logger)
  const deps = {
    log,
    announced: async () => ({ offset: 0, publishers: [] }),
    metadata: async () => [{ family: 'm', type: 'gauge' }],
    clock,
    logger,
    dataDirectory: '/data',
    disk,
    http: network.http('sender'),
    metrics,
    userAgent: 'test',
    flushDeadlineMs: 1000,
    decisions: async (_, from) => shard.decisions.read(from, shard.applied),
    ...more,
  }
  let remote = new RemoteWrite(deps)
  const builder = new WriteBatchBuilder()
  builder.announce(0, labelBytes(['__name__', 'm']))
  const world = {
    clock,
    builder,
    received,
    metrics,
    isDown: (_headers) => false,
    /** The receiver refuses a whole request that has this text. */
    refused: null,
    /** The receiver responds with 503 to a request that has this text. */
    unavailableFor: null,
    requests: 0,
    /** The samples of each accepted request. */
    accepted: [],
    /** Loads a configuration with these entries of `remote_write`. */
    async apply(...entries) {
      const files = memoryFiles({ '/p.yml': JSON.stringify({ remote_write: entries }) })
      const { config, problems } = loadConfig('/p.yml', { ...files, env: () => undefined })
      if (config === null) throw new Error(JSON.stringify(problems))
      await Promise.all([remote.apply(config.remoteWrite, []), clock.advance(2_000)])
    },
    /** Logs a sample that was taken and written at `timeMs`, and leaves time to send it. */
    async append(value: number, timeMs = clock.nowMs()) {
      builder.add(0, timeMs, value)
      const offset = records.length + 1
      const bytes = builder.encode(timeMs, windowMs)
      markClockCheck(bytes)
      records.push({ offset, publisher: 1, sequence: 2 * offset, bytes })
      shard.apply(offset, 1, 2 * offset, bytes, new Float64Array(countsLength), [])
      await clock.advance(10_000)
    },
    /** The values that the receiver has accepted for the series whose labels contain `text`. */
    values: (text = '') =>
      received.samples.filter((line) => line.includes(text)).map((line) => Number(/\} (\S+)/.exec(line)[1])),
    stop: () => Promise.all([remote.stop(), clock.advance(2_000)]),
    /** Replaces a stopped sender by a new one on the same disk. */
    restart: () => void (remote = new RemoteWrite({ ...deps, metrics: new MetricsRegistry() })),
  }
  let samplesSeen = 0
  network.serve('receiver', async ({ headers, body }) => {
    const has = (text) => text !== null && Buffer.from(unsnappy(body, 1 << 24)).includes(text)
    if (world.isDown(headers) || has(world.unavailableFor)) return { status: 503 }
    world.requests++
    if (has(world.refused)) return { status: 400 }
    const { status, written } = await receiver.receive(
      receiver.accept(headers['content-type'], headers['content-encoding']),
      body,
    )
    world.accepted.push(received.samples.slice(samplesSeen))
    samplesSeen = received.samples.length
    return { status, headers: { 'x-prometheus-remote-write-samples-written': String(written?.samples ?? 0) } }
  })
  return world
}

/**
 * A store of positions in which the endpoint of `url` has this progress. `notes` collects its progress before each
 * request.
 */
export function resumed(done, to = done) {
  const rows = (all) => all.map((row) => Float64Array.from(row))
  const notes = []
  return {
    notes,
    read: () => new Map([[url, { done: rows(done), sending: rows(to) }]]),
    note: (_key, positions) => void notes.push(positions),
    write: async (all) => all,
    forget() {},
    bases: () => [],
    readBase: (_shard, offset) => ({ offset, publishers: [] }),
    writeBase: async () => {},
    baseTakenMs: () => 0,
    removeBase() {},
    clear() {},
    close() {},
  }
}
