// A record whose answer is overdue is spooled, and acknowledged. The first copy of it may still arrive, after newer
// samples of others: then its samples are late, and are taken from the copy that was spooled.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { encodeLabels } from '../../../src/core/model/label-bytes.ts'
import { ByteWriter } from '../../../src/core/base/bytes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { countsLength } from '../../../src/storage/shards/shared/counts.ts'
import { publisherEpochs } from '../../../src/storage/shards/shared/publishers.ts'
import { Shard } from '../../../src/storage/shards/worker/shard.ts'
import { openHiveLog } from '../../support/hive/writer.ts'

it('has the samples of a record that was sent, spooled and came late', async () => {
  const startMs = 1.7e12
  const clock = simulatedClock(startMs)
  const disk = simulatedDisk(seededRng(1))
  const head = new Head(new ChunkStore(disk, (n) => `/chunks-${n}`), { samplesPerChunk: 10, chunkRangeMs: 7_200_000 })
  const shard = new Shard(0, head, new ExemplarRing(0), silentLogger)
  let offset = 0
  const apply = ({ publisher, sequence }, bytes) =>
    shard.apply(++offset, publisher, sequence, bytes, new Float64Array(countsLength), [])
  const record = (timeMs) => {
    const labels = new ByteWriter(100)
    encodeLabels(['__name__', 'm'], labels)
    const builder = new WriteBatchBuilder()
    builder.announce(0, labels.written())
    builder.add(0, timeMs, 1)
    return builder.encode(clock.nowMs())
  }
  let isAway = true
  const onItsWay = []
  const log = {
    expect() {},
    async append(_, bytes, id) {
      if (isAway) {
        onItsWay.push([id, bytes.slice()])
        await clock.sleep(2_000)
        return { kind: 'ambiguous', why: 'no answer' }
      }
      apply(id, bytes)
      return { kind: 'ok', offset }
    },
  }
  const { hiveLog } = await openHiveLog({ log, clock, publisher: publisherEpochs })

  const outcome = hiveLog.append(0, record(startMs), { publisher: publisherEpochs, sequence: 1 })
  await clock.advance(3_000)
  expect(await outcome).toEqual({ kind: 'spooled' })
  // another node writes on, then the link is mended
  apply({ publisher: 2 * publisherEpochs, sequence: 1 }, record(startMs + 1_000))
  apply(...onItsWay[0])
  isAway = false
  await clock.advance(5_000)
  expect(shard.totals.slice(0, 1)).toEqual(Float64Array.of(2))
})
