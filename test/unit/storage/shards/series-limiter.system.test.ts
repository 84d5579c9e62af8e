// Replicas of one shard get the same records, but cut their heads and restart at different moments.
import { describe, expect, it } from 'vitest'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { writeReplicaTag } from '../../../../src/core/model/senders/replica-tag.ts'
import { origin } from '../../../../src/core/model/senders/sample-origin.ts'
import { shardShare, sourceOf } from '../../../../src/core/model/series-limits.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { countsLength } from '../../../../src/storage/shards/shared/counts.ts'
import { overLimit, readRefusals } from '../../../../src/storage/shards/shared/refusals.ts'
import { FileBuffer, loadSnapshot, writeSnapshot } from '../../../../src/storage/shards/shared/shard-files.ts'
import { TemporaryHead } from '../../../../src/storage/shards/worker/hints/temporary-head.ts'
import { Shard } from '../../../../src/storage/shards/worker/shard.ts'
import { WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { counterOf } from '../../../support/tsdb/histograms.ts'

const chunkRangeMs = 7_200_000
const minute = 60_000

class Replica {
  disk = simulatedDisk(seededRng(1))
  shard = this.#open()
  #open() {
    const head = new Head(new ChunkStore(this.disk, () => '/d/promhive/shards/0/chunks', Infinity), {
      samplesPerChunk: 8,
      chunkRangeMs,
    })
    const shard = new Shard(0, head, new ExemplarRing(0), silentLogger)
    const found = loadSnapshot(this.disk, '/d', {
      shard: 0,
      head,
      log: silentLogger,
      buffer: new FileBuffer(),
      onDamaged: expect.unreachable,
    })
    head.index()
    if (found !== null) shard.restore(found.state)
    return shard
  }
  restart() {
    finishSteps(writeSnapshot(this.disk, '/d', { ...this.shard.state(), packs: false }))
    this.shard = this.#open()
  }
  cut() {
    while (this.shard.windowPassed) finishSteps(this.shard.dropUntil(this.shard.windowStart + chunkRangeMs))
    this.shard.head.outOfOrder.drop(this.shard.head.outOfOrder.freeze(0))
    this.shard.dropUnused()
    this.shard.retiring = new Set(this.shard.members().filter((series) => this.shard.limiter.usage.isRetired(series)))
    finishSteps(this.shard.dropRetiring())
  }
  /** Returns the refs of the refused samples. */
  apply(record, publisher = 1) {
    const refusals = []
    const refs = []
    const offset = this.shard.applied + 1
    this.shard.apply(offset, publisher, offset, record, new Float64Array(countsLength), refusals)
    readRefusals(Uint32Array.from(refusals), (_, reason, why) =>
      refs.push(reason === overLimit ? why().limited.ref : `outcome ${reason}`),
    )
    return refs
  }
}

const limitsOf = (more) => () => ({
  seriesMax: 0,
  labels: [],
  shards: 1,
  headBytesMax: Infinity,
  exempt: new Uint8Array(0),
  ...more,
})

/**
 * Six hours of records that open and release random series. Calls `each` with the record, its time, and what it opens
 * and releases.
 */
function history(rng, limits, each, addSample = (builder, ref, timeMs) => builder.add(ref, timeMs, 1)) {
  const open = new Map()
  const builder = new WriteBatchBuilder()
  let nextRef = 0
  for (let timeMs = 10 * chunkRangeMs + rng.below(chunkRangeMs), step = 0; step < 180; step++, timeMs += 2 * minute) {
    const opened = Array.from({ length: rng.below(12) }, () => [
      nextRef++,
      `j${rng.below(1 + rng.below(3))}`,
      `${rng.below(150)}`,
    ])
    for (const [ref, job, id] of opened) builder.announce(ref, labelBytes(['__name__', 'm', 'id', id, 'job', job]))
    // Some series are released without a sample, like those of a failed scrape
    for (const [ref] of opened) open.set(ref, rng.chance(0.85))
    const sampled = [...open].filter(([, hasSamples]) => hasSamples).map(([ref]) => ref)
    for (const ref of sampled) addSample(builder, ref, timeMs)
    each(builder.encode(timeMs, 0, limitsOf(limits)), { timeMs, opened, sampled, released: [] })
    const released = [...open.keys()].filter(() => rng.chance(0.3))
    for (const ref of released) builder.release(ref)
    for (const ref of released) open.delete(ref)
    each(builder.encode(timeMs), { timeMs, opened: [], sampled: [], released })
  }
}

it.each([1, 2, 3])('limits of labels refuse what a plain model does, seed %d', (seed) => {
  const rng = seededRng(seed)
  const replica = new Replica()
  const limits = {
    seriesMax: 70,
    labels: [
      {
        by: 'job',
        seriesMax: 12,
        except: [
          ['j0', 40],
          ['j1', 0],
        ],
        isEnforced: true,
      },
    ],
  }
  const refs = new Map()
  const lastMs = new Map()
  let newestMs = -Infinity
  let refused = 0
  history(rng, limits, (record, { timeMs, opened, sampled, released }) => {
    const fromMs = Math.floor(newestMs / (5 * minute)) * 5 * minute - 60 * minute
    for (const [ref, job, id] of opened) {
      const active = new Set([...refs.values(), ...[...lastMs].filter(([, ms]) => ms >= fromMs).map(([key]) => key)])
      const ofJob = [...active].filter((key) => key.startsWith(job)).length
      if (active.has(`${job} ${id}`) || (active.size < 70 && ofJob < { j0: 40, j1: Infinity, j2: 12 }[job]))
        refs.set(ref, `${job} ${id}`)
    }
    for (const ref of sampled.filter((ref) => refs.has(ref))) lastMs.set(refs.get(ref), (newestMs = timeMs))
    const expected = sampled.filter((ref) => !refs.has(ref))
    expect(replica.apply(record)).toEqual(expected)
    refused += expected.length
    for (const ref of released) refs.delete(ref)
    if (rng.chance(0.1)) replica.cut()
    if (rng.chance(0.02)) replica.restart()
  })
  expect(refused).toBeGreaterThan(100)
})

describe('a classic histogram at a limit', () => {
  const bucket = (id, le) => ['__name__', 'h_bucket', 'id', id, 'job', 'j', 'le', `${le}`]
  const buckets = (id, count) => Array.from({ length: count }, (_, le) => bucket(id, le))
  /** Returns a function that announces series in one record, and counts those that are admitted. */
  function shardWith(limits) {
    const replica = new Replica()
    let nextRef = 0
    return (series) => {
      const builder = new WriteBatchBuilder()
      for (const labels of series) {
        builder.announce(nextRef, labelBytes(labels))
        builder.add(nextRef++, minute, 1)
      }
      const refused = replica.apply(builder.encode(minute, 0, limitsOf({ completesHistograms: true, ...limits })))
      replica.restart()
      return series.length - refused.length
    }
  }

  describe.each([
    { limit: 'all series', limits: { seriesMax: 15 } },
    { limit: 'a label', limits: { labels: [{ by: 'job', seriesMax: 15, except: [], isEnforced: true }] } },
  ])('on $limit', ({ limits }) => {
    it('is admitted whole or not at all', () => {
      const admit = shardWith(limits)
      expect(['a', 'b', 'c'].map((id) => admit(buckets(id, 12)))).toEqual([12, 12, 0])
    })

    it('is completed by buckets of later records, but not by other series', () => {
      const admit = shardWith(limits)
      expect(admit(buckets('a', 15))).toBe(15)
      const similar = [bucket('a', 1).slice(0, -2), [...bucket('a', 1), 'more', 'x'], bucket('a', 1).toSpliced(2, 2)]
      expect([admit(similar), admit([bucket('a', '+Inf')])]).toEqual([0, 1])
    })

    it('cannot grow without bound', () => expect(shardWith(limits)(buckets('a', 1_000))).toBe(15 + 128))

    it('is cut as before in the records of an older release', () =>
      expect(shardWith({ ...limits, completesHistograms: undefined })(buckets('a', 20))).toBe(15))
  })

  it('on memory is admitted whole or not at all', () => {
    const admit = shardWith({ headBytesMax: 2_000_000, accounting: 2 })
    const series = Array.from({ length: 50 }, (_, i) =>
      Array.from({ length: 10 }, (_, k) => buckets(`${i} ${k}`, 13)).flat(),
    )
    const admitted = series.map(admit)
    expect([admitted.at(-1), admitted.filter((count) => count % 13 !== 0)]).toEqual([0, []])
  })
})

it.each([1, 2, 3])('all replicas refuse the same series for lack of memory, seed %d', (seed) => {
  const rng = seededRng(seed)
  const uncut = new Replica()
  const prompt = new Replica()
  const restless = new Replica()
  let refused = 0
  history(rng, { headBytesMax: 50_000 }, (record) => {
    const expected = uncut.apply(record)
    expect([prompt.apply(record), restless.apply(record)]).toEqual([expected, expected])
    refused += expected.length
    expect(uncut.shard.limiter.usage.keptBytes()).toBeLessThan(51_000)
    prompt.cut()
    if (rng.chance(0.05)) restless.cut()
    if (rng.chance(0.05)) restless.restart()
  })
  expect(refused).toBeGreaterThan(100)
  expect(prompt.shard.head.live).toBeLessThan(uncut.shard.head.live)
})

it.each([1, 2, 3, 4])(
  'so they do with histograms of any size, and ended series that they retire at different moments, seed %d',
  (seed) => {
    const rng = seededRng(seed)
    const replicas = [new Replica(), new Replica(), new Replica()]
    const [uncut, prompt, restless] = replicas
    const addSample = (builder, ref, timeMs) => {
      const histogram = counterOf(new Float64Array(rng.below(60)).fill(timeMs))
      if (rng.chance(0.3)) builder.add(ref, timeMs, staleNaN)
      else if (ref % 3 === 0) builder.addHistogram({ ref, timeMs, startTimeMs: 0, histogram })
      else builder.add(ref, timeMs, 1)
    }
    let refused = 0
    const apply = (record) => {
      const [expected, ...others] = replicas.map((replica) => [
        replica.apply(record),
        replica.shard.limiter.state()?.memory,
      ])
      expect(others).toEqual([expected, expected])
      refused += expected[0].length
      prompt.cut()
      if (rng.chance(0.05)) restless.cut()
      if (rng.chance(0.05)) restless.restart()
    }
    history(rng, { headBytesMax: 18_000, accounting: 2 }, apply, addSample)
    expect(refused).toBeGreaterThan(20)
    expect(uncut.shard.limiter.state().memory.retiredBytes).toBeGreaterThan(0)
  },
)

it.each([1, 2])('so they do if series return with samples from before their retirement, seed %d', (seed) => {
  const rng = seededRng(seed)
  const replicas = [new Replica(), new Replica(), new Replica()]
  const [, prompt, restless] = replicas
  const builder = new WriteBatchBuilder()
  const open = new Map()
  const ended = []
  for (let step = 0, timeMs = chunkRangeMs; step < 150; step++, timeMs += 5_000) {
    const isOld = ended.length > 0 && rng.chance(0.4)
    const id = isOld ? ended.at(-1 - rng.below(Math.min(10, ended.length))) : step
    builder.announce(step, labelBytes(['__name__', 'm', 'id', `${id}`]))
    open.set(step, { id, isOld })
    for (const [ref, series] of open) {
      const atMs = timeMs - (series.isOld ? 5_000 * rng.below(30) : 0)
      const ends = step > ref + 2 && rng.chance(0.3)
      if (ends && (!series.isOld || rng.chance(0.3))) builder.add(ref, atMs, staleNaN)
      else if (series.id % 5 > 0) builder.add(ref, atMs, rng.below(2))
      else
        builder.addHistogram({
          ref,
          timeMs: atMs,
          startTimeMs: 0,
          histogram: counterOf(new Float64Array(rng.below(20)).fill(1)),
        })
      if (!ends) continue
      builder.release(ref)
      open.delete(ref)
      ended.push(series.id)
    }
    const record = builder.encode(timeMs, 0, limitsOf({ headBytesMax: 18_000, accounting: 2 }))
    const releases = builder.encode(timeMs)
    // Whether a repeated timestamp is reported may differ. Its first value counts either way.
    const refusals = (replica) =>
      [record, releases].flatMap((one) => replica.apply(one)).filter((refusal) => refusal !== 'outcome 1')
    const [expected, ...others] = replicas.map((replica) => [refusals(replica), replica.shard.limiter.state().memory])
    expect(others).toEqual([expected, expected])
    prompt.cut()
    if (rng.chance(0.1)) restless.cut()
    if (rng.chance(0.03)) restless.restart()
  }
  expect(prompt.shard.head.seriesRemoved).toBeGreaterThan(20)
})

it.each([
  ['an older sample', 0, origin.plain, 30],
  ['an older sample of the other server of its pair', 1, origin.elected, 30],
  ['a sample of the standby', 1, origin.standby, 3000],
])('a retired series returns with %s alike, whether it has left the head or not', (_, firstReplica, role, seconds) => {
  const replicas = [new Replica(), new Replica()]
  const builder = new WriteBatchBuilder()
  const announce = (replica) => {
    const labels = new ByteWriter(64)
    if (firstReplica !== 0) writeReplicaTag(replica, labels)
    labels.raw(labelBytes(['__name__', 'm']))
    builder.announce(0, labels.written())
  }
  const apply = () => {
    const record = builder.encode(3_000_000, 0, limitsOf({ headBytesMax: 8_000, accounting: 2 }))
    return replicas.map((replica) => [replica.apply(record), ...replica.shard.totals.slice(0, 1)])
  }
  announce(1)
  if (firstReplica !== 0) builder.setOrigin(origin.elected)
  for (const timeMs of [5_000, 20_000, 35_000]) builder.add(0, timeMs, 1)
  apply()
  builder.release(0)
  apply()
  for (let ref = 1; ref < 24; ref++) {
    builder.announce(ref, labelBytes(['__name__', `m${ref}`]))
    builder.add(ref, 1_000_000, staleNaN)
    apply()
    builder.release(ref)
    apply()
  }
  expect(replicas[0].shard.limiter.usage.isRetired(0)).toBe(true)
  replicas[1].cut()
  announce(2)
  builder.setOrigin(role)
  builder.add(0, seconds * 1000, 1)
  const [kept, left] = apply()
  expect(kept).toEqual(left)
})

it.each([10, 160, 2000])('histograms of %d buckets are admitted as far as their memory fits', (buckets) => {
  const replica = new Replica()
  const builder = new WriteBatchBuilder()
  for (let ref = 0; ref < 300; ref++) {
    builder.announce(ref, labelBytes(['__name__', 'm', 'id', `${ref}`]))
    builder.addHistogram({ ref, timeMs: 1, startTimeMs: 0, histogram: counterOf(new Float64Array(buckets).fill(1)) })
    if (replica.apply(builder.encode(1, 0, limitsOf({ headBytesMax: 300_000, accounting: 2 }))).length > 0) break
  }
  const { histograms, live } = replica.shard.head
  expect(histograms.byteLength + live * 1100).toSatisfy((bytes) => bytes > 270_000 && bytes < 310_000)
})

it.each([
  ['one job', (i) => ['id', `${i}`, 'job', 'flood']],
  ['no job', (i) => ['id', `${i}`]],
  ['a job for each series', (i) => ['job', `flood ${i}`]],
  ['long labels', (i) => ['id', `${i}`.padEnd(2000), 'job', 'flood']],
])('after a flood with %s, another job can still add series', (_, labelsOf) => {
  const replica = new Replica()
  let ref = 0
  const write = (count, labels) => {
    const builder = new WriteBatchBuilder()
    for (let i = 0; i < count; i++, ref++) {
      builder.announce(ref, labelBytes(['__name__', 'm', ...labels(ref)]))
      builder.add(ref, 1000, 1)
    }
    return replica.apply(builder.encode(1000, 0, limitsOf({ headBytesMax: 1e6 }))).length
  }
  const healthy = (i) => ['id', `${i}`, 'job', 'healthy']
  expect(write(100, healthy)).toBe(0)
  expect(write(3000, labelsOf)).toBeGreaterThan(0)
  expect(replica.shard.limiter.usage.keptBytes()).toBeGreaterThan(0.89e6)
  expect(write(30, healthy)).toBe(0)
  expect(write(100, labelsOf)).toBe(100)
  expect(write(1000, healthy)).toBeGreaterThan(0)
  expect(replica.shard.limiter.usage.keptBytes()).toBeLessThan(1e6)
})

it.each([10, 70, 130, 600])('all series of a nearly full head return after an outage of %d minutes', (minutes) => {
  const replica = new Replica()
  const write = (publisher, timeMs) =>
    [0, 600, 1200].flatMap((from) => {
      const builder = new WriteBatchBuilder()
      for (let ref = from; ref < from + 600; ref++) {
        builder.announce(ref, labelBytes(['__name__', 'm', 'id', `${ref}`, 'job', 'a']))
        builder.add(ref, timeMs, 1)
      }
      return replica.apply(builder.encode(timeMs, 0, limitsOf({ headBytesMax: 0.9e6 })), publisher)
    })
  const lastMs = 11 * chunkRangeMs - minute
  expect(write(1, lastMs)).toEqual([])
  expect(replica.shard.limiter.usage.keptBytes()).toBeGreaterThan(0.7e6)
  replica.restart()
  expect(write(2, lastMs + minutes * minute)).toHaveLength(0)
})

it('hinted records add only the new series for which the main head leaves room, and all known ones', () => {
  const replica = new Replica()
  const recordOf = (from, count) => {
    const builder = new WriteBatchBuilder()
    for (let ref = from; ref < from + count; ref++) {
      builder.announce(ref, labelBytes(['__name__', 'm', 'id', `${ref}`, 'job', 'a']))
      builder.add(ref, 1000, 1)
    }
    return builder.encode(1000, 0, limitsOf({ headBytesMax: 1e6 }))
  }
  const stored = 3000 - replica.apply(recordOf(0, 3000)).length
  const newHead = () =>
    new TemporaryHead(0, replica.shard, new ChunkStore(replica.disk, () => ''), replica.shard.head.options)
  const hinted = newHead()
  hinted.apply({ publisher: 2, sequence: 1, bytes: recordOf(5000, 3000) })
  const { head } = hinted.shard
  const added = head.live
  expect(added).toSatisfy((count) => count > 0 && count < stored / 10)
  hinted.apply({ publisher: 2, sequence: 2, bytes: recordOf(0, 1000) })
  expect(head.live).toBe(added + 1000)

  const next = newHead()
  next.continueFrom(hinted.announcements(), hinted)
  next.apply({ publisher: 2, sequence: 3, bytes: recordOf(9000, 1000) })
  expect(next.shard.head.live).toBe(added + 1000)
})

it('the shares of the shards allow for uneven hashing', () => {
  expect([shardShare(100, 1), shardShare(100_000, 16) * 16, shardShare(0, 16)]).toEqual([100, 105_072, Infinity])
})

it('names the metric and the label of a flood, not the buckets of a histogram', () => {
  const flood = Array.from({ length: 9 }, (_, i) => [
    '__name__',
    'took_bucket',
    'job',
    'a',
    'le',
    `${i}`,
    'user',
    `${i % 3}`,
  ])
  expect(sourceOf([['__name__', 'other'], ...flood])).toEqual({ metric: 'took_bucket', share: 0.9, label: 'user' })
})
