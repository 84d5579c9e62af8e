// What a shard does with the records of its log, and with gaps between them.
import { describe, expect, it } from 'vitest'
import { hashOfLabelBytes } from '../../../../../protocols/bus/shard-numbers.ts'
import { markClockCheck, markModulus, WriteBatchBuilder } from '../../../../../protocols/bus/write-batch.ts'
import { ByteWriter } from '../../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { labelBytes } from '../../../../../src/core/model/label-bytes.ts'
import { writeReplicaTag } from '../../../../../src/core/model/senders/replica-tag.ts'
import { staleNaN } from '../../../../../src/core/model/staleness.ts'
import { counted } from '../../../../../src/storage/shards/shared/counts.ts'
import { decision, decodeDecisions } from '../../../../../src/storage/shards/shared/decisions.ts'
import { repeatOf } from '../../../../../src/storage/shards/shared/ledger.ts'
import { publisherEpochs } from '../../../../../src/storage/shards/shared/publishers.ts'
import { setBackMsMax } from '../../../../../src/storage/shards/shared/record-bounds.ts'
import { superseded } from '../../../../../src/storage/shards/shared/refusals.ts'
import { RecentSamples } from '../../../../../src/storage/shards/worker/recent-samples.ts'
import { Shard } from '../../../../../src/storage/shards/worker/shard.ts'
import { seriesCost, SeriesUsage } from '../../../../../src/storage/tsdb/head/series-usage.ts'
import { applyNext, deletionOf, recordOf, startParts, timesOf } from '../../../../support/storage/worker-parts.ts'
import { counterOf } from '../../../../support/tsdb/histograms.ts'

const publisherOf = (node, epoch) => node * publisherEpochs + epoch
const first = { names: ['a'], samples: [[0, 1]] }
const next = { samples: [[0, 2]] }
const restarted = ({ shard, snapshots, disk }) => (snapshots.now(shard), startParts(disk))
const holdersOf = (shard) => shard.members().map((series) => shard.head.holders[series])
function lastDecisions({ decisions, applied }) {
  return decisions.read(applied, applied).records.flatMap(([, runs]) => [...decodeDecisions(runs)])
}

/** The series `a` of one server of an HA pair. */
function tagged(replica) {
  const bytes = new ByteWriter(32)
  writeReplicaTag(replica, bytes)
  bytes.raw(labelBytes(['__name__', 'a']))
  return bytes.written()
}

describe('publishers', () => {
  it('a newer epoch ends the refs of the older one, whose records are then refused', () => {
    const { shard } = startParts()
    const old = publisherOf(1, 4)
    const newer = publisherOf(1, 5)
    const ofOtherNode = publisherOf(2, 1)
    applyNext(shard, first, old)
    applyNext(shard, { names: ['b'] }, ofOtherNode)
    expect([shard.hasPassed(old, 1), shard.hasPassed(old, 2), shard.hasPassed(newer, 1)]).toEqual([true, false, false])
    applyNext(shard, {}, newer)
    expect([holdersOf(shard), shard.hasPassed(old, 2)]).toEqual([[0, 1], true])
    expect(applyNext(shard, { ...first, ...next }, old).refusals).toEqual([5, superseded])
    expect(applyNext(shard, next, ofOtherNode).refusals).toEqual([])
    expect([timesOf(shard), shard.applied]).toEqual([{ a: [1], b: [2] }, 5])
  })

  it('a ref holds one series, until it is announced again or released', () => {
    const { shard } = startParts()
    applyNext(shard, { names: ['a', 'b'] })
    applyNext(shard, { names: ['c'], released: [1, 1, 7] })
    expect([holdersOf(shard), shard.limiter.unusedBytes]).toEqual([[0, 0, 1], 2 * seriesCost.series])
    expect(
      applyNext(shard, {
        samples: [
          [0, 1],
          [1, 1],
        ],
      }).counts[counted.unknownRef],
    ).toBe(1)
    expect(timesOf(shard)).toEqual({ a: [], b: [], c: [1] })
  })

  it.each([1024, 5000])('may use ref %i', (ref) => {
    const { shard } = startParts()
    applyNext(shard, { names: Object.assign([], { [ref]: 'a' }), samples: [[ref, 1]] })
    expect(timesOf(shard)).toEqual({ a: [1] })
  })

  it('a query does not see the samples of an unfinished append', () => {
    const { shard, head, clock } = startParts()
    shard.recent = new RecentSamples(head, clock, { isInHive: false })
    for (const record of [first, next]) applyNext(shard, record)
    expect(shard.recent.capsOf([{ publisher: 1, sequences: [1], unfinished: [] }]).get(0)).toBe(1)
  })
})

it('counts and skips a record that is no batch', () => {
  const { shard, logged } = startParts()
  for (const record of [first, new Uint8Array(70), next]) applyNext(shard, record)
  expect([shard.undecodable, logged.length, timesOf(shard)]).toEqual([1, 1, { a: [1, 2] }])
})

it('reports each record that was not stored whole, and adds only its own counts to the totals', () => {
  const parts = startParts()
  const { counts, isAllStored } = applyNext(parts.shard, first)
  expect([isAllStored, lastDecisions(parts.shard)]).toEqual([true, []])
  expect(parts.shard.apply(2, 1, 2, recordOf({ samples: [[0, 2], [0, 1]] }), counts, [])).toBe(false) // prettier-ignore
  expect(lastDecisions(parts.shard)).toEqual([decision.stored, decision.dropped])
  expect([counts[counted.appended], counts[counted.outOfOrder]]).toEqual([2, 1])
  expect(restarted(parts).shard.totals).toEqual(counts)
})

it('a record without samples changes only offset and sequence in a snapshot, which leaves out defaults', () => {
  const { shard } = startParts()
  applyNext(shard, first)
  const { state } = shard.state()
  applyNext(shard, {})
  expect(shard.state().state).toEqual({
    ...state,
    applied: 2,
    publishers: [{ ...state.publishers[0], lastSequence: 2 }],
  })
  expect(['lacksUntilMs', 'rewoundAt', 'modulus', 'limiter'].filter((key) => key in state)).toEqual([])
})

describe('records that the log has lost', () => {
  const histories = {
    'a record': (parts) => parts,
    'a restart': restarted,
    'a new log': (parts) => (parts.shard.follow(100), parts),
    'a lost tail': (parts) => (applyNext(parts.shard, {}), parts.shard.regress(1), parts),
  }
  it.each(Object.keys(histories))('after %s, refs outlive one lost record, but not two', (history) => {
    const parts = startParts()
    applyNext(parts.shard, { names: ['a'] })
    const { shard } = histories[history](parts)
    const last = shard.applied
    shard.skip(last + 1)
    expect(holdersOf(shard)).toEqual([1])
    shard.skip(last + 2)
    applyNext(shard, next)
    expect([holdersOf(shard), timesOf(shard), shard.applied]).toEqual([[0], { a: [] }, last + 3])
  })

  it('samples of unknown refs are logged once after the start, and once after each gap', () => {
    const { shard, logged } = startParts()
    const { counts } = applyNext(shard, first)
    for (const gap of [2, 6]) {
      if (gap > 2) shard.skip(gap)
      for (const [i, ref] of [0, 7, 7].entries())
        shard.apply(gap + i + 1, 1, gap + i, recordOf({ samples: [[ref, gap]] }), counts, [])
    }
    expect(logged.map(({ offset, samples }) => [offset, samples])).toEqual([
      [4, 1],
      [8, 1],
    ])
  })

  it('after a lost tail, the shard lacks samples until the next record, and forgets the decisions on the tail', () => {
    const parts = startParts()
    const { shard } = parts
    for (const record of [first, first]) applyNext(shard, record)
    expect(restarted(parts).shard.lacksUntilMs).toBe(-Infinity)
    shard.regress(1)
    expect([shard.applied, shard.lacksUntilMs, shard.decisions.read(2, 2).records]).toEqual([1, Infinity, null])
    for (const appendedMs of [50, 60]) applyNext(shard, { appendedMs })
    expect(restarted(parts).shard.lacksUntilMs).toBe(50)
  })

  it('a replica knows how far back to read for a new log, also after a restart', () => {
    const parts = startParts()
    for (const record of [first, { samples: [[0, 50_000]] }, {}]) applyNext(parts.shard, record)
    parts.shard.follow(100)
    const { shard } = restarted(parts)
    expect([0, 1, 2].map((offset) => shard.oldestSince(offset))).toEqual([0, 50_000, Infinity])
    expect([shard.log, shard.applied]).toEqual([100, 99])
  })
})

it('applies deletions to the head and passes them on, except repeats of those in the ledger', () => {
  const { shard } = startParts()
  const passedOn = []
  shard.onDeletions = (offset, deletions) => passedOn.push([offset, deletions.length])
  const requested = deletionOf('a', 2, 2, { request: { id: '1', startMs: 2, endMs: 2, ofAllServers: false } })
  shard.ledger = () => [{ ...requested, offset: 0 }]
  applyNext(shard, { names: ['a'], samples: [1, 2, 3, 4].map((timeMs) => [0, timeMs]) })
  applyNext(shard, { deletions: [repeatOf(requested)] })
  applyNext(shard, { deletions: [deletionOf('a', 1, 1), deletionOf('a', 4, 9)] })
  expect([timesOf(shard), passedOn, shard.deletions]).toEqual([{ a: [2, 3] }, [[3, 2]], 2])
})

describe('exemplars', () => {
  const { stored, dropped } = decision
  it.each([
    {
      name: 'neither repeated nor late ones, nor those without a series',
      exemplarsMax: 10,
      size: 1,
      late: 1,
      decisions: [stored, stored, dropped, dropped, dropped],
    },
    {
      name: 'all that have a series if none are stored',
      exemplarsMax: 0,
      size: 0,
      late: 0,
      decisions: [stored, stored, stored, stored, dropped],
    },
  ])('remote write gets $name', ({ exemplarsMax, size, late, decisions }) => {
    const { shard, exemplars } = startParts(undefined, { exemplarsMax })
    const { counts } = applyNext(shard, { ...first, exemplars: [[0, 5], [0, 5], [0, 4], [7, 6]] }) // prettier-ignore
    expect([exemplars.size, counts[counted.exemplarsOutOfOrder], lastDecisions(shard)]).toEqual([size, late, decisions])
  })

  it('of an HA pair come only from the server whose samples are stored', () => {
    const { shard, exemplars } = startParts()
    applyNext(shard, {
      names: [tagged(11), tagged(12), 'a'],
      samples: [
        [0, 1],
        [1, 2],
      ],
      exemplars: [
        [0, 1],
        [1, 2],
        [2, 3],
      ],
    })
    expect([timesOf(shard), [...exemplars.entries()].map(({ exemplar }) => exemplar.timeMs)]).toEqual([
      { a: [1] },
      [1, 3],
    ])
  })

  it('follow the histograms in the decisions on their record', () => {
    const { shard } = startParts()
    applyNext(shard, first)
    const builder = new WriteBatchBuilder()
    builder.addHistogram({ ref: 0, timeMs: 2, startTimeMs: 0, histogram: counterOf(Float64Array.of(1)) })
    builder.addExemplar({ ref: 7, labels: [], value: 1, timeMs: 2, hasTime: true })
    applyNext(shard, builder.encode(2))
    expect(lastDecisions(shard)).toEqual([stored, dropped])
  })

  it('are saved with their own shard', () => {
    const { head, exemplars } = startParts()
    const shards = [0, 1].map((id) => new Shard(id, head, exemplars, silentLogger))
    applyNext(shards[1], { ...first, exemplars: [[0, 1]] })
    expect(shards.map((shard) => shard.state().state.exemplars.length)).toEqual([0, 1])
  })
})

describe('a clock check', () => {
  const nowMs = 1_000_000
  function checked(aheadMs, { isMarked = true, cutUntil = -Infinity } = {}) {
    const parts = startParts()
    const { shard } = parts
    applyNext(shard, { names: ['a'], samples: [[0, nowMs + aheadMs]], exemplars: [[0, nowMs + aheadMs]] })
    applyNext(shard, { cutsStaleSeries: true })
    shard.cutUntil = cutUntil
    const cancelledAt = []
    shard.beforeRewind = () => cancelledAt.push(shard.maxTime)
    const record = recordOf({ appendedMs: nowMs })
    if (isMarked) markClockCheck(record)
    applyNext(shard, record)
    return { ...parts, cancelledAt }
  }

  it.each([
    { name: 'that is slightly ahead does not rewind it', aheadMs: setBackMsMax - 1, given: {}, rewoundAt: 0 },
    { name: 'does not rewind it without a mark', aheadMs: setBackMsMax, given: { isMarked: false }, rewoundAt: 0 },
    { name: 'that is far ahead rewinds it', aheadMs: setBackMsMax, given: {}, rewoundAt: 3 },
    {
      name: 'whose blocks are far ahead rewinds it',
      aheadMs: 0,
      given: { cutUntil: nowMs + setBackMsMax },
      rewoundAt: 3,
    },
  ])('of a shard $name', ({ aheadMs, given, rewoundAt }) => {
    expect(restarted(checked(aheadMs, given)).shard.rewoundAt).toBe(rewoundAt)
  })

  it('cancels cuts, keeps the samples of the future, and takes those of the present in order', () => {
    const { shard, exemplars, cancelledAt, logged } = checked(setBackMsMax)
    expect([cancelledAt, shard.removals, exemplars.size]).toEqual([[nowMs + setBackMsMax], 1, 0])
    expect([shard.minTime, shard.minValidMs, logged.map(({ aheadHours }) => aheadHours)]).toEqual([
      Infinity,
      -Infinity,
      [24],
    ])
    expect(applyNext(shard, { samples: [[0, nowMs]] }).isAllStored).toBe(true)
    expect(timesOf(shard)).toEqual({ a: [nowMs, nowMs + setBackMsMax] })
    // The cut of stale series in the future must not retire those that end now
    applyNext(shard, { samples: [[0, nowMs + 1, staleNaN]] })
    applyNext(shard, { released: [0] })
    expect(shard.limiter.usage.isRetired(0)).toBe(false)
  })
})

it.each([
  ['damage', 1],
  ['partialReplica', 0],
])(
  'after a skip for %s, samples of unknown series are logged %i times, and not again after a restart',
  (cause, errors) => {
    const parts = startParts()
    parts.shard.skip(5, cause)
    for (const timeMs of [1, 2])
      expect(applyNext(parts.shard, { samples: [[0, timeMs]] }).counts[counted.unknownRef]).toBe(1)
    expect(parts.logged).toHaveLength(errors)
    const { shard, logged } = restarted(parts)
    expect([applyNext(shard, { samples: [[0, 3]] }).counts[counted.unknownRef], logged]).toEqual([1, []])
  },
)

it.each([
  ['the log is replaced', 2, true],
  ['the gap is hours old', 3 * 3_600_000, false],
])('after a gap and a restart, dropped samples are logged again if %s', (_, newestMs, isReplaced) => {
  const parts = startParts()
  parts.shard.skip(5, 'damage')
  applyNext(parts.shard, { ...first, appendedMs: 1 })
  applyNext(parts.shard, { samples: [[0, newestMs]], appendedMs: newestMs })
  const { shard, logged } = restarted(parts)
  if (isReplaced) shard.follow(100)
  for (const ms of [1, 2]) applyNext(shard, { samples: [[1, newestMs + ms]] })
  expect(logged).toHaveLength(1)
})

describe('announcements', () => {
  const names = 'abcdefghijkl'.split('')
  it('beyond a limit are refused unless they are exempt, also after a restart', () => {
    const parts = startParts()
    applyNext(parts.shard, { names, limits: { seriesMax: 1, exempt: Uint8Array.of(0b100, 0b10) } })
    const { shard } = restarted(parts)
    expect(Object.keys(timesOf(shard))).toEqual(['a', 'c', 'j'])
    expect(applyNext(shard, { samples: [[1, 1]] }).counts[counted.unknownRef]).toBe(0)
  })

  it('date a series by its writer, or else by its record', () => {
    const { shard, head } = startParts()
    const builder = new WriteBatchBuilder()
    builder.announce(0, labelBytes(['__name__', 'a']), 1_234)
    builder.announce(1, labelBytes(['__name__', 'b']))
    applyNext(shard, builder.encode(5))
    expect([head.created[0], head.created[1]]).toEqual([1_234, 5_000])
  })

  it('take memory for their labels without the tag of an HA pair, under a limit that outlasts their record', () => {
    const { shard } = startParts()
    applyNext(shard, { names: [tagged(11)], limits: { headBytesMax: 10_000 } })
    applyNext(shard, {})
    expect(shard.limiter.spareBytes).toBe(10_000 - SeriesUsage.bytesAtMost(1, labelBytes(['__name__', 'a']).length))
  })

  it('of the other half of a split shard are ignored, and do not count as refused', () => {
    const { shard, logged } = startParts()
    const isOwn = (name) => (hashOfLabelBytes(labelBytes(['__name__', name]), 0, 11) & 1) === 0
    const own = names.filter(isOwn)
    shard.modulus = 2
    const samples = names.map((_, ref) => [ref, 1])
    const ordered = [...own, ...names.filter((name) => !isOwn(name))]
    expect(applyNext(shard, { names: ordered, samples, limits: { seriesMax: own.length } }).refusals).toEqual([])
    expect([Object.keys(timesOf(shard)), logged]).toEqual([own, []])
    // A record that was made after the split has no such series
    expect(applyNext(shard, markModulus(recordOf({ samples: [[11, 2]] }), 2)).counts[counted.unknownRef]).toBe(1)
  })
})
