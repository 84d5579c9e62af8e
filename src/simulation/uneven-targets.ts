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
import { editedTarget, editLoopbackJobs, labelledTarget, uneditedTarget } from './loopback-edits.ts'
import type { HivePlan } from './plan.ts'
import type { Violation } from './workload.ts'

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
export function watchUnevenTargets(world: HiveWorld, { targetsSeed, faults, endMs }: HivePlan): readonly Violation[] {
  const violations: Violation[] = []
  if (targetsSeed === undefined) return violations
  const report = (description: string): void => {
    violations.push({ description, atMs: world.clock.monotonicMs() })
  }

  const rng = seededRng(targetsSeed)
  for (const node of nodeNames) {
    const randomHalf = remoteTargets.filter(() => rng.chance(0.5))
    world.extraTargets.set(node, randomHalf)
  }
  for (const target of remoteTargets) world.network.serve(target, () => ({ status: 200 }))
  editLoopbackJobs(world, rng, { faults, endMs }, report)

  const check = async (loopbackTargets: readonly string[]): Promise<void> => {
    for (const target of await targetsWithoutSamples(world, loopbackTargets))
      report(`${target} is neither scraped nor reported as down`)
  }
  // At the end of the run, all three jobs on loopback exist
  world.clock.after(endMs - intervalMs, () => void check([uneditedTarget, editedTarget, labelledTarget]))

  // If one machine's death is the only fault, the targets are also checked during it. Of the jobs on loopback, only the
  // one that is never edited is certain to exist then
  const onlyFault = faults.length === 1 ? faults[0] : undefined
  if (onlyFault?.kind === 'a machine dies' && onlyFault.forMs > recordedAfterMs)
    world.clock.after(onlyFault.atMs + recordedAfterMs, () => void check([uneditedTarget]))
  return violations
}

/** The targets that a running member knows, but that have no recent `up` sample. */
async function targetsWithoutSamples(world: HiveWorld, loopbackTargets: readonly string[]): Promise<string[]> {
  const members = world.nodes.filter(({ membership: { table, number } }) => !hasLeft(nodeOf(table, number)))
  const discovered = new Set(
    members.flatMap(({ name }) => [...loopbackTargets, ...(world.extraTargets.get(name) ?? [])]),
  )

  const query = `count_over_time(up[${3 * intervalMs}ms])`
  const result = await members[0]?.roles.queries.ruleQuery(query, world.clock.nowMs(), new Cancel()).catch(() => null)
  const recorded = new Set(result?.labels.map((labels) => labelValue(labels, 'instance')))
  return [...discovered].filter((target) => !recorded.has(target))
}
