// The state of a series of an HA pair, under drawn samples: in order and late, from either role, with markers.
import { createHash } from 'node:crypto'
import { expect, it } from 'vitest'
import { decodeWriteBatch, WriteBatchBuilder } from '../../../../protocols/bus/write-batch.ts'
import { unpackList } from '../../../../protocols/bus/batch-parts.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { origin } from '../../../../src/core/model/senders/sample-origin.ts'
import { judgeOlderSample } from '../../../../src/ingest/ha-pairs/older-elected-rule.ts'
import { judgeWithElection } from '../../../../src/ingest/ha-pairs/series-rule.ts'
import { PairRows } from '../../../../src/ingest/ha-pairs/series-state.ts'
import { judgeSteadySample } from '../../../../src/ingest/ha-pairs/steady-samples.ts'

/** 100 samples for each of 60 series. The higher a series' number, the more of its samples are unusual. */
function drawnSamples() {
  const rng = seededRng(1)
  return Array.from({ length: 60 }, (_, series) => {
    const stepMs = [1_000, 15_000, 120_000][series % 3]
    const isUnusual = () => rng.below(200) < series
    let nowMs = 1_800_000_000_000
    return Array.from({ length: 100 }, (_, i) => {
      nowMs += isUnusual() ? rng.below(6 * stepMs) : stepMs / 2 + rng.below(3)
      const replica = isUnusual() ? 1 + rng.below(3) : 1 + (i % 2)
      const timeMs = nowMs - (isUnusual() ? rng.below(12 * stepMs) : 0)
      const isElected = isUnusual() ? replica !== 1 : replica === 1
      return { series, replica, timeMs, isElected, isMarker: isUnusual() && rng.chance(0.3) }
    })
  }).flat()
}
const samples = drawnSamples()
const allSeries = Uint32Array.from(new Set(samples.map(({ series }) => series)))
const judgeAsOlder = (rows, sample) =>
  judgeOlderSample(rows, sample, sample.isElected ? origin.olderElected : origin.olderStandby)

it('the fast path gives the verdicts and rows of the rule', () => {
  const fast = new PairRows()
  const slow = new PairRows()
  let steady = 0
  for (const sample of samples) {
    const judged = judgeSteadySample(fast, sample)
    if (judged !== null) steady++
    expect([judged ?? judgeWithElection(fast, sample), fast.row(sample.series).join()]).toEqual([
      judgeWithElection(slow, sample),
      slow.row(sample.series).join(),
    ])
  }
  expect(steady).toBeGreaterThan(samples.length / 3)
})

it('records of release 0.8 get its verdicts and rows', () => {
  const rows = new PairRows()
  const hash = createHash('sha256')
  for (const sample of samples) hash.update(Uint8Array.of(judgeAsOlder(rows, sample))).update(rows.base(sample.series))
  // Computed with `judgeWithElection` and `row` of that release
  expect(hash.digest('hex').slice(0, 16)).toBe('cb12258305edb876')
})

it.each([
  ['this release', judgeWithElection, (saved) => saved],
  ['release 0.8', judgeAsOlder, ({ series, rows }) => ({ series, rows })],
])('a snapshot of %s restores the rows that its records give', (_, judge, asWritten) => {
  const applied = new PairRows()
  for (const sample of samples) judge(applied, sample)
  const restored = new PairRows()
  restored.restore(0, asWritten(applied.state(allSeries)))
  for (const series of allSeries) expect(restored.row(series)).toEqual(applied.row(series))
})

it('a record names its rule, and has only origins that release 0.8 knows', () => {
  const roles = [origin.elected, origin.standby, origin.olderElected, origin.olderStandby, origin.received]
  const builder = new WriteBatchBuilder()
  for (const role of roles) {
    builder.setOrigin(role)
    builder.add(0, role, 1)
  }
  const record = builder.encode(0)
  expect([...decodeWriteBatch(record).origins]).toEqual(roles)

  const exemplarBytes = new DataView(record.buffer).getUint32(32, true)
  const [{ origins }] = unpackList(record.subarray(-exemplarBytes))
  expect(origins.map((run) => run.slice(2))).toEqual([[2, 2], [3, 2], [2], [3], [1]])
})
