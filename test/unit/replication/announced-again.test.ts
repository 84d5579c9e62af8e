// A replica of a shard that begins in the middle of the log has missed which series the refs of writers stand for.
// Whoever writes hears of that, and announces them again.
import { expect, it } from 'vitest'
import { LogAppender } from '../../../src/storage/shards/main/appender.ts'
import { giveBackRefs, newOutbox, takeRef } from '../../../src/storage/shards/main/shard-outbox.ts'
import { countsLength } from '../../../src/storage/shards/shared/counts.ts'
import { Shard } from '../../../src/storage/shards/worker/shard.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { openHiveLog } from '../../support/hive/writer.ts'

it('series that a new replica does not know are announced again', async () => {
  const clock = simulatedClock(1_000_000)
  const newReplica = () => {
    const chunks = new ChunkStore(simulatedDisk(seededRng(1)), () => '/chunks', 1 << 20)
    return new Shard(0, new Head(chunks, { samplesPerChunk: 10, chunkRangeMs: 1e8 }), new ExemplarRing(0), silentLogger)
  }
  let replica = newReplica()
  let offset = 0
  const append = async (_, bytes, { publisher, sequence }) => {
    const refusals = []
    const at = ++offset
    replica.apply(at, publisher, sequence, bytes, new Float64Array(countsLength), refusals)
    log.writer(0).ack(at)
    clock.after(1, () => appender.applied(0, at, refusals.length === 0 ? null : Uint32Array.from(refusals)))
    return { kind: 'ok', offset: at }
  }
  const { hiveLog: log } = await openHiveLog({ log: { append, expect() {} }, clock })
  const appender = new LogAppender({
    log,
    clock,
    shards: 1,
    publisher: 1,
    lingerMs: 1,
    appliedWaitMs: () => 1_000,
    outstandingBytesMax: 1 << 20,
    resendsFrom: () => Infinity,
    announceAgain: (shard) => log.writer(shard).announceAgain(),
  })
  log.attachAppender(appender)
  const handles = Uint32Array.of(appender.open(['a', '1']), appender.open(['a', '2']))
  const write = async () => {
    const batch = { length: 2, handles, values: Float64Array.of(1, 2), times: null, timeMs: clock.nowMs() }
    const outcome = appender.append(batch).then(
      ({ appended }) => appended,
      ({ code }) => code,
    )
    await clock.advance(20_000)
    return outcome
  }
  expect(await write()).toBe(2)
  expect(replica.lacksUntilMs).toBe(-Infinity)
  replica = newReplica()
  replica.skip(offset)
  // whoever can send samples again does so
  expect([await write(), await write(), await write()]).toEqual(['UNAVAILABLE', 2, 2])
  expect(replica.totals[0]).toBe(4)
  expect(replica.lacksUntilMs).toBe(1_020_001)
})

it('a ref that was released gets no other series while records of the first one may still arrive', () => {
  const outbox = newOutbox(0, { keepsSeries: true })
  const takeAt = (nowMs) => takeRef(outbox, { monotonicMs: () => nowMs })
  expect([takeAt(0), takeAt(0)]).toEqual([0, 1])
  giveBackRefs(outbox, [0, 1], 1_000)
  expect(takeAt(900_000)).toBe(2)
  expect([0, 1]).toContain(takeAt(902_000))
})
