// The contract of the SharedLog port beyond that of Log, run by every adapter.
import { describe, expect, it } from 'vitest'
import type { LogReadFailure, SharedLog } from '../../cluster/ports.ts'
import { until } from '../support/processes.ts'

const id = (sequence: number, publisher = 1): { publisher: number; sequence: number } => ({ publisher, sequence })
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (from: Uint8Array): string => new TextDecoder().decode(from)

export interface SharedLogWorld {
  /** Two nodes' views of one log. */
  a: SharedLog
  b: SharedLog
  /** Makes the servers lose the newest records of a shard, as after a power failure; null where that cannot be done. */
  loseEnd: ((shard: number, records: number) => Promise<void>) | null
  close(): Promise<void>
}

export function sharedLogConformance(name: string, open: () => Promise<SharedLogWorld>): void {
  const test = (what: string, body: (world: SharedLogWorld) => Promise<void>): void =>
    it(what, async () => {
      const world = await open()
      try {
        await body(world)
      } finally {
        await world.close()
      }
    })
  const read = async (log: SharedLog, shard: number, from: number): Promise<string[]> => {
    const seen: string[] = []
    for await (const record of log.read(shard, from)) seen.push(`${record.offset} ${text(record.bytes)}`)
    return seen
  }
  /** What a follower hears, and how it ended. */
  const follower = (
    log: SharedLog,
    shard: number,
    from: number,
  ): { seen: string[]; failures: LogReadFailure[]; cancel: () => void } => {
    const seen: string[] = []
    const failures: LogReadFailure[] = []
    const cancel = log.follow(
      shard,
      from,
      (record) => seen.push(`${record.offset} ${record.publisher}/${record.sequence} ${text(record.bytes)}`),
      (why) => failures.push(why),
    )
    return { seen, failures, cancel }
  }

  describe(`shared log: ${name}`, () => {
    test('gives every offset once, and both nodes read the same', async ({ a, b }) => {
      const offsets = await Promise.all(
        [a, b].map(async (log, node) => {
          const mine: number[] = []
          for (let i = 1; i <= 30; i++) {
            const outcome = await log.append(2, bytes(`${node}`), id(i, node))
            if (outcome.kind === 'ok') mine.push(outcome.offset)
          }
          return mine
        }),
      )
      expect(offsets.flat().sort((x, y) => x - y)).toEqual(Array.from({ length: 60 }, (_, i) => i + 1))
      await Promise.all([a.refresh(2), b.refresh(2)])
      const ours = await read(a, 2, 1)
      expect(ours.length).toBe(60)
      expect(await read(b, 2, 1)).toEqual(ours)
    })

    test('knows of the other node after refresh, or by following', async ({ a, b }) => {
      expect(await b.refresh(1)).toEqual({ first: 1, end: 0 })
      const followed = follower(b, 3, 1)
      for (let i = 1; i <= 5; i++) for (const shard of [1, 3]) await a.append(shard, bytes(`r${i}`), id(i))
      await until('the follower is level', () => followed.seen.length === 5)
      expect(b.end(3)).toBe(5)
      expect(b.end(1)).toBe(0)
      expect(await b.refresh(1)).toEqual({ first: 1, end: 5 })
      expect([b.first(1), b.end(1)]).toEqual([1, 5])
      expect(await read(b, 1, 4)).toEqual(['4 r4', '5 r5'])
      await a.trim(1, 4)
      expect(await b.refresh(1)).toEqual({ first: 4, end: 5 })
      expect(b.first(1)).toBe(4)
    })

    test('tells a follower that another node has trimmed what it needs', async ({ a, b }) => {
      for (let i = 1; i <= 5; i++) await a.append(1, bytes('x'), id(i))
      await a.trim(1, 4)
      const late = follower(b, 1, 2)
      await until('the follower hears', () => late.failures.length > 0)
      expect(late).toMatchObject({ seen: [], failures: [{ kind: 'truncated', first: 4 }] })
    })

    test('says how large a record may be', async ({ a }) => {
      expect(a.recordBytesMax).toBeGreaterThan(500_000)
      expect(await a.append(1, new Uint8Array(a.recordBytesMax), id(1))).toEqual({ kind: 'ok', offset: 1 })
      expect(await a.append(1, new Uint8Array(a.recordBytesMax + 1), id(2))).toEqual({
        kind: 'tooBig',
        bytesMax: a.recordBytesMax,
      })
      expect((await a.refresh(1)).end).toBe(1)
    })

    test('begins where its first writer says: behind a log that the node had to itself', async ({ a, b }) => {
      await Promise.all([a.restart(1, 5001), b.restart(1, 5001)])
      const followed = follower(b, 1, 5001)
      const { offset } = await until('the log begins', async () => {
        const outcome = await a.append(1, bytes('first'), id(1))
        return outcome.kind === 'ok' ? outcome : null
      })
      expect(offset).toBe(5001)
      await until('the follower hears', () => followed.seen.length > 0)
      expect(followed).toMatchObject({ seen: ['5001 1/1 first'], failures: [] })
      expect(await b.refresh(1)).toEqual({ first: 5001, end: 5001 })
    })

    test('notices that the servers have lost records, and goes on behind them after restart', async ({
      a,
      b,
      loseEnd,
    }) => {
      if (loseEnd === null) return
      const lost = follower(b, 1, 1)
      for (let i = 1; i <= 10; i++) await a.append(1, bytes(`${i}`), id(i))
      await until('the follower is level', () => lost.seen.length === 10)
      await loseEnd(1, 3)
      // An offset that had been given is no place for a new record.
      expect(await a.append(1, bytes('new'), id(11))).toMatchObject({ kind: 'ambiguous' })
      await until('the follower hears', () => lost.failures.length > 0)
      expect(lost.failures[0]!.kind).toBe('regressed')
      await Promise.all([a.restart(1, 11), b.restart(1, 11)])
      // Servers may refuse the first record behind the gap.
      const { offset } = await until('the log goes on', async () => {
        const outcome = await a.append(1, bytes('new'), id(11))
        return outcome.kind === 'ok' ? outcome : null
      })
      expect(offset).toBe(11)
      await b.restart(1, 11)
      const again = follower(b, 1, 11)
      expect(await b.append(1, bytes('theirs'), id(1, 2))).toEqual({ kind: 'ok', offset: 12 })
      await until('the follower is level', () => again.seen.length === 2)
      expect(again).toMatchObject({ seen: ['11 1/11 new', '12 2/1 theirs'], failures: [] })
    })
  })
}
