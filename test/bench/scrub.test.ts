// The CPU time of an otherwise idle node of a hive during a scrub. It takes eleven minutes, because the first scrub
// begins after ten.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { firstScrubMs } from '../../src/storage/shards/worker/repair/scrub.ts'
import { blocksOf, flipBit } from '../support/hive/real-damage.ts'
import { realHive } from '../support/hive/real-hive.ts'

it.skipIf(process.env['BENCH'] !== '1')(
  'a scrub takes at most 5 % of a core',
  { timeout: 2 * firstScrubMs },
  async () => {
    const hive = await realHive(['--cluster.shards=2', '--storage.tsdb.max-block-duration=2h'])
    const node = await hive.start('a')
    const scrubMs = performance.now() + firstScrubMs
    await hive.start('b')
    await hive.settled()
    await hive.writeHistory(30, 20_000, 1)
    const percentFrom = async (startMs) => {
      await sleep(startMs - performance.now())
      const before = await node.metric('process_cpu_seconds_total')
      await sleep(20_000)
      return (100 * ((await node.metric('process_cpu_seconds_total')) - before)) / 20
    }
    const idle = await percentFrom(scrubMs - 40_000)
    // When this damage is found shows that the pass has lasted for the whole measurement
    flipBit(`${blocksOf(hive.homes.a).at(-1).path}/chunks/000001`)
    const scrubbing = await percentFrom(scrubMs)
    console.log({ idle, scrubbing })
    const found = () => node.metric('promhive_storage_losses_found_total')
    expect(await found()).toBe(0)
    await expect.poll(found, { timeout: firstScrubMs / 2, interval: 1_000 }).toBe(1)
    expect(scrubbing - idle).toBeLessThan(5)
  },
)
