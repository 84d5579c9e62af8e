import { expect, it } from 'vitest'
import { RunningQueries } from '../../../../src/storage/query/running-queries.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'

const range = { startMs: 0, endMs: 0, stepMs: 0 }
const started = (query: string, startedMs: number) => ({ query, range, startedMs, client: '::1', user: 'ann' })

it('knows what runs, stops it, and remembers the slowest of an hour, each text once', () => {
  const queries = new RunningQueries()
  const cancel = new Cancel()
  const id = queries.enter(started('up', 1_000), cancel)
  expect(queries.list(3_000).running).toEqual([{ id, ...started('up', 1_000), tookMs: 2_000 }])
  expect([queries.stop(id), cancel.aborted, queries.stop(id + 1)]).toEqual([true, true, false])
  queries.leave(id, 4_000)
  expect(queries.stop(id)).toBe(false)
  for (let i = 0; i < 30; i++) queries.leave(queries.enter(started(`q${i % 25}`, 10_000), new Cancel()), 10_000 + i)
  const { running, slowest } = queries.list(20_000)
  expect([running.length, slowest.length, slowest[0]!.query, slowest[1]!.query]).toEqual([0, 20, 'up', 'q4'])
  expect(new Set(slowest.map(({ query }) => query)).size).toBe(20)
  expect(queries.list(3_700_000).slowest).toEqual([])
})

it('lists new queries when slower ones have expired, although the fastest listed one has not', () => {
  const queries = new RunningQueries()
  const run = (query: string, startedMs: number, tookMs: number): void =>
    queries.leave(queries.enter(started(query, startedMs), new Cancel()), startedMs + tookMs)
  for (let i = 0; i < 19; i++) run(`old${i}`, 0, 30_000)
  run('recent', 3_500_000, 10_000)
  run('new', 3_700_000, 9_000)
  expect(queries.list(3_800_000).slowest.map(({ query }) => query)).toEqual(['recent', 'new'])
})
