// Every promqltest script on a storage that was restarted between loading and evaluating, and on a hive of three nodes.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { loadConfiguration } from '../../src/server/prometheus/configuration.ts'
import { nodeConfiguration } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { ownScripts, upstreamScripts } from '../support/promql/scripts.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { runStored, type Write } from '../support/promql/stored-scripts.ts'

const chunkRangeMs = 7_200_000
/** Hints of native histograms depend on where chunks end, so chunks have their usual size. */
const usual = { samplesPerChunk: 120, startTimes: true }

const restarted = (how: 'stop' | 'crash', workers: number) => async (write: Write) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 0, {
    ...smallWorld,
    ...usual,
    chunkRangeMs,
    shards: 2,
    workers,
  })
  const first = await world.open()
  await world.run(write(first))
  if (how === 'stop') await world.run(first.close())
  world.crash()
  const storage = await world.open()
  return { storage, clock: world.clock, run: (promise) => world.run(promise), end: () => world.run(storage.close()) }
}

const { settings } = nodeConfiguration(false)
const idle = {
  settings,
  loaded: loadConfiguration(settings, { readFile: () => Buffer.from('global: {}\n'), glob: () => [], env() {} }),
}

async function hive(write: Write) {
  const world = new HiveWorld(seededRng(1), { shards: 4, chunkRangeMs, configuration: idle, storage: usual })
  calm(world)
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(1_000)
  }
  const leaders = () => new Set(world.node('a')?.membership.table.rows.map(({ ready }) => ready[0]))
  while (world.nodes.length < 3 || leaders().size < 3) await world.clock.advance(1_000)
  await world.run(write(world.node('a').storage))
  return {
    storage: world.node('b').storage,
    clock: world.machine('b').clock,
    run: (promise) => world.run(promise),
    end: () => world.end(),
  }
}

const pods = Array.from({ length: 300 }, (_, i) => `  cpu{pod="${i}"} _x${i + 1} ${i}+30x5`)
const churnScript = `load 1m
${pods.join('\n')}

eval instant at 6h quantile_over_time(0.95, sum by (pod) (rate(cpu[5m]))[2d:30s])

eval range from 0 to 2d step 30s rate(cpu[5m]) / on (pod) group_left max by (pod) (cpu)
`

it.each([
  ['one worker', restarted('stop', 1)],
  ['a hive', hive],
])('short-lived series need no cell for each step, on %s', async (_, open) => {
  // This limit allows a million cells, and 300 series with 5,760 steps have more
  const options = { ...ownScripts[0].options, delayedNameRemoval: false, samplesMax: 100_000 }
  expect(await runStored(churnScript, options, open)).toEqual({ queries: 2, failures: [] })
})

it('a hive joins short-lived with lasting series in one piece', async () => {
  const lasting = Array.from({ length: 300 }, (_, i) => `  quota{pod="${i}"} 2x288`)
  const script = `load 1m
${pods.join('\n')}

load 5m
${lasting.join('\n')}

eval range from 0 to 1d step 10s sum(cpu * on (pod) quota)
`
  const options = { ...ownScripts[0].options, delayedNameRemoval: false, samplesMax: 5e7 }
  expect(await runStored(script, options, hive)).toEqual({ queries: 1, failures: [] })
})

describe.each([
  ['after a restart', restarted('stop', 1)],
  ...(process.env['LONG'] === '1' ? [['after a crash, with two workers', restarted('crash', 2)]] : []),
  ['on a hive', hive],
])('promqltest scripts %s', (_, open) => {
  for (const { name, path, options } of [...ownScripts, ...upstreamScripts]) {
    it(
      name,
      async () => {
        const text = readFileSync(path, 'utf8')
        const { queries, failures } = await runStored(text, options, open)
        expect(failures).toEqual([])
        expect(queries).toBe(text.match(/^\s*eval/gm)?.length ?? 0)
      },
      180_000,
    )
  }
})
