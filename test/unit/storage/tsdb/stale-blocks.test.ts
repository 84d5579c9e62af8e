// Blocks with the series that left the head early, beside those with the rest of their time.
import { expect, it } from 'vitest'
import { byPrecedence, newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { planRetention } from '../../../../src/storage/tsdb/compact/plan.ts'

const meta = (ulid, minTime, maxTime, ...hints) => ({
  ulid,
  minTime,
  maxTime,
  shard: null,
  compaction: newCompaction(ulid, hints),
})
const stale = 'from-stale-series'

it('retention removes them together', () => {
  const metas = [meta('a', 0, 1, stale), meta('b', 0, 6), meta('c', 6, 7, stale), meta('d', 6, 12)]
  const blocks = metas.map((one) => ({ meta: one, sizeBytes: 10 }))
  const plan = (limits) => planRetention(blocks, { retentionMs: 0, nowMs: 12, maxBytes: 0, headBytes: 0, ...limits })
  expect(plan({ maxBytes: 35 }).beyondSize).toEqual(['a', 'b'])
  expect(plan({ retentionMs: 8 }).beyondTime).toEqual([])
  expect(plan({ retentionMs: 4 }).beyondTime).toEqual(['a', 'b'])
})

it('the samples that arrived first have precedence', () => {
  const metas = [
    meta('a', 0, 1, stale),
    meta('b', 0, 2, stale),
    meta('c', 0, 6),
    meta('0'.repeat(26), 0, 6, 'from-out-of-order'),
  ]
  expect(metas.toReversed().sort(byPrecedence)).toEqual(metas)
})
