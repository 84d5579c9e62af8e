// Gives the nodes of a simulated hive different scrape targets: some that only a few nodes discover, and jobs on
// loopback (loopback-edits.ts). Checks that every target that a running member knows has a recent `up` sample.
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import { hasLeft } from '../../protocols/http/node-states.ts'
import { Cancel } from '../core/base/cancel.ts'
import { seededRng } from '../core/base/rng.ts'
import { labelValue } from '../core/model/labels.ts'
import { intervalMs } from './configuration.ts'
import { nodeNames } from './faults.ts'
import type { HiveWorld } from './hive-world.ts'
import { edited, editLoopbackJobs, labelled, unedited } from './loopback-edits.ts'
import type { HivePlan } from './plan.ts'
import type { Broken } from './workload.ts'

const remoteTargets = Array.from({ length: 12 }, (_, i) => `extra${i}:9100`)
/**
 * The time after a machine's death by which its targets must be recorded as down. It allows for noticing the death, the
 * minute that a restart may take, and some scrapes.
 */
const recordedAfterMs = 95_000

/**
 * Sets up the targets if the plan has a `targetsSeed`. Returns the list of violations, which fills as the clock
 * advances.
 */
export function watchUnevenTargets(world: HiveWorld, { targetsSeed, faults, endMs }: HivePlan): readonly Broken[] {
  const broken: Broken[] = []
  if (targetsSeed === undefined) return broken
  const report = (promise: string): void => void broken.push({ promise, atMs: world.clock.monotonicMs() })

  const rng = seededRng(targetsSeed)
  for (const node of nodeNames)
    world.extraTargets.set(
      node,
      remoteTargets.filter(() => rng.chance(0.5)),
    )
  for (const target of remoteTargets) world.network.serve(target, () => ({ status: 200 }))
  editLoopbackJobs(world, rng, { faults, endMs }, report)

  const check = async (loopback: readonly string[]): Promise<void> => {
    for (const target of await unwatchedTargets(world, loopback))
      report(`${target} is neither scraped nor reported as down`)
  }
  // These are the targets of the three jobs on loopback
  world.clock.after(endMs - intervalMs, () => void check([unedited, edited, labelled]))
  // If one machine's death is the only fault, the targets are also checked during it. Of the jobs on loopback, only the
  // one that is never edited is certain to exist then
  const [fault, ...others] = faults
  if (fault?.kind === 'a machine dies' && others.length === 0 && fault.forMs > recordedAfterMs)
    world.clock.after(fault.atMs + recordedAfterMs, () => void check([unedited]))
  return broken
}

/** The targets that a running member knows, but that have no recent `up` sample. */
async function unwatchedTargets(world: HiveWorld, loopback: readonly string[]): Promise<string[]> {
  const members = world.nodes.filter(({ membership: { table, number } }) => !hasLeft(nodeOf(table, number)))
  const known = new Set(members.flatMap(({ name }) => [...loopback, ...(world.extraTargets.get(name) ?? [])]))

  const query = `count_over_time(up[${3 * intervalMs}ms])`
  const result = await members[0]?.roles.queries.ruleQuery(query, world.clock.nowMs(), new Cancel()).catch(() => null)
  const watched = new Set(result?.labels.map((labels) => labelValue(labels, 'instance')))
  return [...known].filter((target) => !watched.has(target))
}
