// A simulated hive without faults, whose clients write and read.
import { seededRng } from '../../../src/core/base/rng.ts'
import { calm } from '../../../src/simulation/faults.ts'
import { HiveWorld } from '../../../src/simulation/hive-world.ts'
import { Workload } from '../../../src/simulation/workload.ts'

/** Starts the nodes two seconds apart. */
export async function runningHive(seed: number, names: readonly string[], chunkRangeMs = 240_000) {
  const rng = seededRng(seed)
  const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs })
  calm(world)
  const workload = new Workload(world, rng.fork(), [])
  for (const name of names) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  return { world, workload }
}
