// The contract of the Table port, run by every adapter.
import { describe, expect, it } from 'vitest'
import type { Table, TableValue } from '../../cluster/ports.ts'

const b = (...bytes: number[]): Uint8Array => Uint8Array.from(bytes)

export interface TableWorld {
  /** Several nodes' views of one table; the same one twice where there is only one node. */
  a: Table
  b: Table
  /** Lets time pass until the promise settles. */
  run<T>(promise: Promise<T>): Promise<T>
  /** Lets what is under way arrive. */
  settle(): Promise<void>
  close(): Promise<void>
}

export function tableConformance(name: string, open: () => Promise<TableWorld>): void {
  const test = (what: string, body: (world: TableWorld) => Promise<void>): void =>
    it(what, async () => {
      const world = await open()
      try {
        await body(world)
      } finally {
        await world.close()
      }
    })
  const until = async (world: TableWorld, condition: () => boolean): Promise<void> => {
    for (let i = 0; i < 500 && !condition(); i++) await world.settle()
    expect(condition()).toBe(true)
  }

  describe(`table: ${name}`, () => {
    test('is empty, then holds the last value under a growing version', async ({ a, b: other, run }) => {
      expect(await run(a.read())).toBeNull()
      const first = await run(a.write(b(1), 0))
      expect(first).toBeGreaterThan(0)
      expect(await run(other.read())).toEqual({ value: b(1), version: first })
      const second = await run(other.write(b(2), first!))
      expect(second).toBeGreaterThan(first!)
      expect(await run(a.read())).toEqual({ value: b(2), version: second })
    })

    test('refuses who has not read the newest version', async ({ a, b: other, run }) => {
      const first = (await run(a.write(b(1), 0)))!
      expect(await run(other.write(b(9), 0))).toBeNull()
      const second = (await run(a.write(b(2), first)))!
      expect(await run(other.write(b(9), first))).toBeNull()
      expect(await run(other.write(b(9), second + 1))).toBeNull()
      expect((await run(a.read()))!.value).toEqual(b(2))
    })

    test('has one winner a version, however many write', async ({ a, b: other, run }) => {
      let version = 0
      for (let round = 0; round < 20; round++) {
        const writes = Array.from({ length: 12 }, (_, writer) =>
          (writer % 2 === 0 ? a : other).write(b(round, writer), version),
        )
        const outcomes = await run(Promise.all(writes))
        const winners = outcomes.flatMap((outcome, writer) => (outcome === null ? [] : [writer]))
        expect(winners.length).toBe(1)
        version = outcomes[winners[0]!]!
        expect(await run(a.read())).toEqual({ value: b(round, winners[0]!), version })
      }
    })

    test('does not let its callers change what it holds', async ({ a, run }) => {
      const value = b(1, 2)
      const writing = a.write(value, 0)
      value[0] = 9
      await run(writing)
      expect((await run(a.read()))!.value).toEqual(b(1, 2))
    })

    test('tells watchers the newest value and newer ones, until they cancel', async (world) => {
      const { a, b: other, run, settle } = world
      const early: TableValue[] = []
      other.watch((value) => early.push(value))
      await settle()
      let version = (await run(a.write(b(1), 0)))!
      version = (await run(a.write(b(2), version)))!
      const seen: TableValue[] = []
      const cancel = other.watch((value) => seen.push(value))
      expect(seen).toEqual([])
      await until(world, () => seen.at(-1)?.version === version && early.at(-1)?.version === version)
      expect(seen.at(-1)).toEqual({ value: b(2), version })
      for (let i = 3; i < 9; i++) version = (await run(a.write(b(i), version)))!
      await until(world, () => seen.at(-1)!.version === version)
      expect(seen.at(-1)!.value).toEqual(b(8))
      for (const told of [seen, early]) {
        const versions = told.map((value) => value.version)
        expect(versions).toEqual([...new Set(versions)].sort((x, y) => x - y))
      }
      cancel()
      const before = seen.length
      await run(a.write(b(9), version))
      await settle()
      expect(seen.length).toBe(before)
    })
  })
}
