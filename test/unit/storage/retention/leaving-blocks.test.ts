import { expect, it } from 'vitest'
import { LeavingBlocks } from '../../../../src/storage/retention/leaving-blocks.ts'
import type { BlockMeta } from '../../../../src/storage/tsdb/block/meta.ts'

const noticeMs = 100

it('removes only what is in the bucket, some time after queries have begun to read it there', () => {
  let nowMs = 0
  const leaving = new LeavingBlocks({ monotonicMs: () => nowMs })
  const blocks = [10, 20, 30, 40].map(
    (maxTime) => ({ ulid: `b${maxTime}`, maxTime, compaction: { sources: [] } }) as BlockMeta,
  )
  const allowed = (beyondTime: string[], beyondSize: string[], uploadedUntilMs: number): string =>
    Object.values(
      leaving.announce(
        { beyondTime, beyondSize },
        blocks.filter(({ maxTime }) => maxTime <= uploadedUntilMs),
        noticeMs,
      ),
    ).join(' ')
  expect(allowed(['b10'], ['b10', 'b20'], -Infinity)).toBe(' ')
  expect(leaving.untilMs).toBe(-Infinity)
  expect(allowed(['b10'], ['b10', 'b20'], 10)).toBe(' ')
  expect(leaving.untilMs).toBe(10)
  nowMs += noticeMs - 1
  expect(allowed(['b10'], ['b10', 'b20'], 30)).toBe(' ')
  nowMs += 1
  expect(allowed(['b10'], ['b10', 'b20', 'b30'], 30)).toBe('b10 b10')
  expect(leaving.untilMs).toBe(30)
  nowMs += noticeMs
  expect(allowed(['b10', 'b20'], ['b30', 'b40'], 30)).toBe('b10,b20 b30')
})

it('a merged block waits for the notice of its newest source', () => {
  let nowMs = 0
  const leaving = new LeavingBlocks({ monotonicMs: () => (nowMs += noticeMs) })
  const allowed = (...sources) =>
    leaving.announce(
      { beyondTime: ['b'], beyondSize: [] },
      [{ ulid: 'b', maxTime: 1, compaction: { sources } }],
      noticeMs,
    ).beyondTime
  expect([allowed('old'), allowed('old', 'late'), allowed('old', 'late')]).toEqual([[], [], ['b']])
})
