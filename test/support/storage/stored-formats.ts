// Fixed data in each format that Promhive stores for itself.
// Prometheus' own formats are compared with Prometheus elsewhere, and caches need no version.
import { createHash } from 'node:crypto'
import { ReceivedRecords } from '../../../src/replication/writing/received-records.ts'
import { encodeSent } from '../../../src/replication/sending/sent-positions.ts'
import { PositionsFile } from '../../../src/storage/remote-write/positions-file.ts'
import { BlockDeletions } from '../../../src/storage/shards/worker/block-deletions.ts'
import { shardDirectory, writeSnapshot } from '../../../src/storage/shards/shared/shard-files.ts'
import { countsLength } from '../../../src/storage/shards/shared/counts.ts'
import { Shard } from '../../../src/storage/shards/worker/shard.ts'
import { segmentVersion } from '../../../cluster/embedded/log-format.ts'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { encodeRecord } from '../../../cluster/nats/record.ts'
import { denseTableFormat, encodeTable } from '../../../protocols/bus/cluster-table.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { ByteWriter, utf8Text } from '../../../src/core/base/bytes.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { encodeLabels } from '../../../src/core/model/label-bytes.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { layoutStub, openLayout, writeLayout } from '../../../src/storage/data-directory/layout.ts'
import {
  layoutVersion,
  neededVersion,
  placesVersion,
  takeoverVersion,
} from '../../../src/storage/data-directory/newer-formats.ts'
import { RuleDelay } from '../../../src/storage/retention/rules/delay.ts'
import { encodeMeta, newCompaction, noStats } from '../../../src/storage/tsdb/block/meta.ts'
import { blockUlid } from '../../../src/storage/tsdb/block/ulid.ts'
import { staleHistogram } from '../../../src/storage/tsdb/chunks/histogram.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { snapshotVersion } from '../../../src/storage/tsdb/head/snapshot.ts'
import { Manifests } from '../../../src/storage/shards/worker/repair/manifests.ts'
import { storedRecords } from './stored-records.ts'

const startMs = 1_700_000_000_000
const digest = (bytes) => createHash('sha256').update(bytes).digest('hex').slice(0, 16)

/**
 * A record with every part: series, floats, start times, a late sample, a histogram, an exemplar, a deletion and a
 * released ref.
 */
function writeBatch() {
  const builder = new WriteBatchBuilder()
  for (let ref = 0; ref < 3; ref++) {
    const labels = new ByteWriter(64)
    encodeLabels(['__name__', 'm', 'i', `${ref}`], labels)
    builder.announce(ref, labels.written(), startMs * 1000 + ref)
  }
  for (let step = 0; step < 30; step++)
    for (const ref of [0, 1]) builder.add(ref, startMs + step * 15_000, ref + step / 3)
  builder.startedAt(startMs - 1)
  builder.add(0, startMs + 1, 7)
  const buckets = { count: 3, sum: 4.5, positiveSpans: [{ offset: 1, length: 2 }], positiveBuckets: [1, 2] }
  builder.addHistogram({
    ref: 2,
    timeMs: startMs,
    startTimeMs: 0,
    histogram: { ...staleHistogram, isFloat: true, ...buckets },
  })
  builder.addExemplar({ ref: 0, labels: ['trace_id', 'a'], value: 1.5, timeMs: startMs, hasTime: true })
  builder.addDeletion({ matchers: [{ name: 'i', kind: '=', value: '1' }], startMs, endMs: startMs + 15_000 })
  builder.release(1)
  return builder.encode(startMs + 450_000, 3_600_000).slice()
}

/** Writes each kind of file below /data/promhive. */
async function writeFiles(disk, record) {
  const own = '/data/promhive'
  disk.makeDirectory(`${shardDirectory('/data', 0)}/chunks`)
  const log = await openEmbeddedLog({ disk, directory: `${own}/log` })
  writeLayout(disk, own, { ...openLayout(disk, '/new', 1, logger).layout })
  await log.append(0, record, { publisher: 1, sequence: 1 })
  await log.close()

  const chunks = new ChunkStore(disk, (shard) => `${shardDirectory('/data', shard)}/chunks`, 1 << 20)
  const shard = new Shard(
    0,
    new Head(chunks, { samplesPerChunk: 10, chunkRangeMs: 7_200_000 }),
    new ExemplarRing(4),
    logger,
  )
  shard.apply(1, 1, 1, record, new Float64Array(countsLength), [])
  // Not compressed, because the output of Zstandard may differ between versions of Node
  finishSteps(writeSnapshot(disk, '/data', { ...shard.state(), packs: false }))
  const blocks = { of: () => [], foreign: () => [], hide() {} }
  const manifests = new Manifests({ disk, setup: { dataDirectory: '/data' }, log: logger, onLosses() {} })
  manifests.open(0)
  manifests.addLoss(0, { id: 'a', startMs, endMs: startMs, cause: 'b' })
  const clock = simulatedClock(startMs)
  new BlockDeletions({
    disk,
    clock,
    dataDirectory: '/data',
    log: logger,
    blocks,
    manifests,
    hasCutsAhead: () => false,
  }).apply(0, 1, [], 0)

  const delay = new RuleDelay({ disk, clock, logger, dataDirectory: '/data', hive: 'h' })
  delay.adopt([{ match: '{i="1"}', matchers: [equals('i', '1')], timeMs: 3_600_000 }])

  const places = new PositionsFile(disk, '/data', logger)
  await places.write(endpoints)
  await places.writeBase(0, { offset: 1, publishers: [{ publisher: 1, sequence: 1, records: [record] }] }, startMs)

  const received = await ReceivedRecords.open({ disk, directory: `${own}/received`, clock, logger })
  received.take(0, { offset: 1, publisher: 1, sequence: 1, bytes: record })
  await received.close()
}

const endpoints = new Map([['endpoint', { done: [[1, 2]], sending: [[3, 4]] }]])

/** `numbers`: the version number of each format that has one. `digests`: of the fixed data in each format. */
export async function storedFormats() {
  const disk = simulatedDisk(seededRng(1))
  const record = writeBatch()
  await writeFiles(disk, record)
  const filesBelow = (path) =>
    disk.stat(path).isDirectory ? disk.list(path).flatMap((name) => filesBelow(`${path}/${name}`)) : [path]
  // layout.json names the needed release, which is no part of its format
  const contentOf = (path) =>
    path.endsWith('layout.json') ? utf8Text(disk.read(path)).replace(neededVersion, '') : disk.read(path)
  const ulid = blockUlid(0, 0, 7_200_000, 'head', 0)
  const meta = {
    ulid,
    minTime: 0,
    maxTime: 7_200_000,
    stats: noStats,
    compaction: newCompaction(ulid),
    shard: { shard: 0, generation: 1 },
  }
  return {
    numbers: {
      layout: layoutVersion,
      log: segmentVersion,
      snapshot: snapshotVersion,
      takeover: takeoverVersion,
      'remote write positions': placesVersion,
      'table of a hive': JSON.parse(utf8Text(encodeTable({ rows: [{ logs: [] }] }))).format,
    },
    digests: {
      'write batch': digest(record),
      'record on NATS': digest(encodeRecord(record, 1, 1)),
      'remote write positions on NATS': digest(encodeSent({ owner: 1, endpoints })),
      'meta.json': digest(encodeMeta(meta)),
      'meta.json of a dense block': digest(encodeMeta({ ...meta, format: 'dense' })),
      'versions with dense blocks': digest(`${JSON.parse(layoutStub).version} ${denseTableFormat}`),
      ...Object.fromEntries(Object.entries(await storedRecords()).map(([name, bytes]) => [name, digest(bytes)])),
      ...Object.fromEntries(
        filesBelow('/data/promhive').map((path) => [path.slice('/data/'.length), digest(contentOf(path))]),
      ),
    },
  }
}
