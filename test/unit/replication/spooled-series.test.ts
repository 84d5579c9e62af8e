// The labels of the series that spooled records refer to survive a restart.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { SpooledSeries } from '../../../src/replication/spooling/spooled-series.ts'
import { OpenSeries } from '../../../src/storage/shards/main/open-series.ts'
import { slowLog } from '../../support/hive/slow-log.ts'

function announced(sequences, series = new OpenSeries()) {
  for (const sequence of sequences) series.note({ sequence, announced: Uint8Array.of(sequence), released: [] })
  return series
}
const sequencesOf = (series) => series?.entries.map(({ sequence }) => sequence)

async function node() {
  const clock = simulatedClock(1.7e12, afterPromises)
  const log = await slowLog(clock)
  const start = async () => {
    const spooled = new SpooledSeries(log)
    await spooled.load([0, 1], silentLogger, async () => {})
    return spooled
  }
  /** Resolves with the entries of a publisher that a restart finds as soon as `work` has ended. */
  const storedAfter = async (work, shard, publisher) =>
    (
      await Promise.all([
        work.then(async () => sequencesOf((await start()).earlier(shard, publisher))),
        clock.advance(100),
      ])
    )[0]
  return { log, start, storedAfter }
}

it('stores each entry once, before any of its callers continues', async () => {
  const { start, storedAfter } = await node()
  const spooled = await start()
  const series = announced([1, 2])
  void spooled.save(0, 7, series, false)
  expect(await storedAfter(spooled.save(0, 7, series, false), 0, 7)).toEqual([1, 2])
  expect(await storedAfter(spooled.save(0, 7, announced([3], series), true), 0, 7)).toEqual([1, 2, 3])
})

it.each([
  ['full', [1, 2]],
  ['tooBig', [2]],
])('after a write that ends as %s, has the entries %j in order', async (kind, expected) => {
  const { log, start, storedAfter } = await node()
  const spooled = await start()
  const series = announced([1])
  log.refusal = { kind }
  expect(await storedAfter(spooled.save(0, 7, series, false), 0, 7)).toBeUndefined()
  log.refusal = null
  await storedAfter(spooled.save(0, 7, { entries: announced([2], series).entries.slice(1) }, false), 0, 7)
  expect(await storedAfter(spooled.save(0, 7, series, false), 0, 7)).toEqual(expected)
})

it.each([
  { name: 'keeps them while the spool has records', sequences: [1], isSpoolEmpty: false, expected: [1, 2] },
  { name: 'keeps them until there are new ones', sequences: [], isSpoolEmpty: true, expected: [1, 2] },
  { name: 'removes them once the spool is empty', sequences: [1], isSpoolEmpty: true, expected: undefined },
])('with the entries of an earlier run: $name', async ({ sequences, isSpoolEmpty, expected }) => {
  const { start, storedAfter } = await node()
  await storedAfter((await start()).save(0, 7, announced([1, 2]), false), 0, 7)
  const spooled = await start()
  await storedAfter(spooled.save(0, 8, announced(sequences), isSpoolEmpty), 0, 8)
  const restarted = await start()
  expect([spooled, restarted].map((one) => sequencesOf(one.earlier(0, 7)))).toEqual([expected, expected])
  expect(sequencesOf(restarted.earlier(0, 8)) ?? []).toEqual(sequences)
})

it('stores the later entries again when it removes those that were merged', async () => {
  const { start, storedAfter } = await node()
  const spooled = await start()
  const series = announced([1, 2, 3])
  await storedAfter(spooled.save(0, 7, series, true), 0, 7)
  await storedAfter(spooled.save(0, 7, { entries: [...announced([2]).entries, series.entries[2]] }, true), 0, 7)
  expect(sequencesOf((await start()).earlier(0, 7))).toEqual([2, 3])
})

it('gives the child of a split the series of all earlier runs', async () => {
  const { start, storedAfter } = await node()
  for (const publisher of [7, 8])
    await storedAfter((await start()).save(0, publisher, announced([publisher]), false), 0, publisher)
  const spooled = await start()
  expect(await storedAfter(spooled.inherit(0, 1), 1, 8)).toEqual([8])
  expect([7, 8].map((publisher) => sequencesOf(spooled.earlier(1, publisher)))).toEqual([[7], [8]])
})
