// A node's HiveLog on a simulated disk, and a NATS whose responses a test controls.
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { announcementBytesOf, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { encodeLabels } from '../../../src/core/model/label-bytes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { SpooledSeries } from '../../../src/replication/spooling/spooled-series.ts'
import { HiveLog } from '../../../src/replication/writing/hive-log.ts'
import { LogStatus } from '../../../src/replication/writing/log-status.ts'
import { ReceivedRecords } from '../../../src/replication/writing/received-records.ts'
import { OpenSeries } from '../../../src/storage/shards/main/open-series.ts'
import { assert } from '../../../src/core/base/assert.ts'

/** Fails the test where a node would only report the bug. */
export const strictInvariants = {
  check(condition, why) {
    assert(condition, why)
    return true
  },
}

export async function openHiveLog({
  log,
  clock,
  publisher = 1,
  shards = 1,
  logger = silentLogger,
  disk = simulatedDisk(seededRng(1)),
  appliedHere = () => null,
}) {
  /** Tests set these to make writes to the spool, or to the file of its series, slow or fail. */
  const faults = { spoolMs: 0, seriesMs: 0, isFull: false }
  const open = async (directory, delay) => {
    const file = await openEmbeddedLog({ disk, directory, pause: () => Promise.resolve() })
    const append = file.append.bind(file)
    file.append = async (...record) => {
      const { isFull } = faults
      if (faults[delay] > 0) await clock.sleep(faults[delay])
      return isFull ? { kind: 'full', why: 'no space' } : append(...record)
    }
    return file
  }
  const spoolLog = await open('/kept', 'spoolMs')
  const series = new SpooledSeries(await open('/announced', 'seriesMs'))
  const logStarts = Array(shards).fill(1)
  await series.load([...logStarts.keys()], logger)
  const received = await ReceivedRecords.open({ disk, directory: '/received', clock, logger })
  const spool = { log: spoolLog, bytes: () => 0, bytesMax: 1e9, show: async () => {}, appliedHere }
  const hiveLog = new HiveLog({
    log,
    status: new LogStatus(log, clock),
    logStarts,
    spool,
    series,
    received,
    clock,
    logger,
    invariants: strictInvariants,
  })
  const openSeries = []
  const announcer = {
    publisher,
    replacements: [],
    openSeries: (shard) => (openSeries[shard] ??= new OpenSeries()),
    limitsOf: () => undefined,
    replaced: (shard, first) => announcer.replacements.push([shard, first]),
  }
  hiveLog.attachAppender(announcer)
  return { hiveLog, announcer, received, spoolLog, faults, disk }
}

/**
 * `records` has what the current log of each shard has accepted. `outcomes` are the responses to the next appends,
 * instead of `ok`.
 */
export function controlledNats(clock) {
  const nats = {
    recordBytesMax: 1_000,
    isDown: false,
    delayMs: 0,
    outcomes: [],
    attempts: 0,
    records: [[], [], [], []],
    starts: [1, 1, 1, 1],
    expected: [],
    expect: (shard, first) => (nats.expected[shard] = first),
    end: (shard) => nats.starts[shard] + nats.records[shard].length - 1,
    async append(shard, bytes, id) {
      nats.attempts++
      const failure = nats.outcomes.shift() ?? (nats.isDown ? { kind: 'unavailable', why: 'NATS is down' } : null)
      if (failure === null) nats.records[shard].push({ ...id, bytes })
      const outcome = failure ?? { kind: 'ok', offset: nats.end(shard) }
      if (nats.delayMs > 0) await clock.sleep(nats.delayMs)
      return outcome
    },
  }
  return nats
}

/** A writer whose records are numbered from 1 on. A record's last byte is its number. */
export async function numberedWriter({
  clock = simulatedClock(1.7e12),
  nats = controlledNats(clock),
  ...options
} = {}) {
  const node = await openHiveLog({ log: nats, clock, ...options })
  const { hiveLog, announcer } = node
  let sequence = 0
  const append = (shard = 0) => {
    const bytes = new Uint8Array(100).fill(++sequence, 99)
    return hiveLog.append(shard, bytes, { publisher: announcer.publisher, sequence }).then(({ kind }) => kind)
  }
  return {
    ...node,
    clock,
    nats,
    writer: hiveLog.writer(0),
    append,
    /** Appends, and lets time pass until the outcome is known. */
    async write(shard = 0) {
      let kind
      void append(shard).then((outcome) => (kind = outcome))
      for (await clock.advance(0); kind === undefined;) await clock.advance(50)
      return kind
    },
    /** Notes that the next record announces a series. */
    announce(ref, shard = 0) {
      const labels = new ByteWriter(100)
      const builder = new WriteBatchBuilder()
      encodeLabels(['a', String(ref).repeat(200)], labels)
      builder.announce(ref, labels.written())
      announcer.openSeries(shard).note({ sequence: sequence + 1, announced: builder.announced(), released: [] })
    },
    ack: (shard = 0) => hiveLog.writer(shard).ack(nats.end(shard)),
    loseLog(shard = 0) {
      nats.records[shard] = []
      hiveLog.writer(shard).setLogStart((nats.starts[shard] += 1_000))
    },
    /** What a replica applies of the current log: the numbers of records, and 'series' for a repeated announcement. */
    applied(shard = 0) {
      const last = new Map()
      const applied = []
      for (const { publisher, sequence, bytes } of nats.records[shard]) {
        if (sequence <= (last.get(publisher) ?? 0)) continue
        last.set(publisher, sequence)
        applied.push(announcementBytesOf(bytes) > 0 ? 'series' : bytes[99])
      }
      return applied
    },
  }
}
