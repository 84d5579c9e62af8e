// Targets that differ between nodes: some that only a few nodes discover, and an exporter on each machine's loopback.
// Checks that every target which a running member knows has a recent `up`, and that only one machine scrapes loopback.
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import { hasLeft } from '../../protocols/http/node-states.ts'
import { Cancel } from '../base/cancel.ts'
import { seededRng } from '../base/rng.ts'
import { labelValue } from '../model/labels.ts'
import { intervalMs } from './configuration.ts'
import { fencingKinds, nodeNames } from './faults.ts'
import type { HiveWorld } from './hive-world.ts'
import type { HivePlan } from './plan.ts'
import type { Broken } from './workload.ts'

const localTarget = 'localhost:9100'
const remoteTargets = Array.from({ length: 12 }, (_, i) => `extra${i}:9100`)
/** After a machine's death: the time to notice it, the minute that a restart may take, and some scrapes. */
const recordedAfterMs = 95_000

/** Returns the broken promises, which grow as time passes. */
export function watchUnevenTargets(world: HiveWorld, { targetsSeed, faults, endMs }: HivePlan): readonly Broken[] {
  const broken: Broken[] = []
  if (targetsSeed === undefined) return broken
  const report = (promise: string): void => void broken.push({ promise, atMs: world.clock.monotonicMs() })

  const rng = seededRng(targetsSeed)
  for (const node of nodeNames)
    world.extraTargets.set(node, [localTarget, ...remoteTargets.filter(() => rng.chance(0.5))])
  for (const target of remoteTargets) world.network.serve(target, () => ({ status: 200 }))

  // A clone and the founder of a second hive rightly take themselves for the first node
  const hasOneFirstNode = !faults.some(({ kind }) => fencingKinds.includes(kind))
  let firstClient: string | undefined
  world.network.serve(localTarget, ({ from }) => {
    firstClient ??= from
    if (from !== firstClient && hasOneFirstNode) report(`${from} scrapes ${localTarget} of ${firstClient}`)
    return { status: 200 }
  })

  const check = async (): Promise<void> => {
    for (const target of await unwatchedTargets(world)) report(`${target} is neither scraped nor reported as down`)
  }
  world.clock.after(endMs - intervalMs, () => void check())
  const [fault, ...others] = faults
  if (fault?.kind === 'a machine dies' && others.length === 0 && fault.forMs > recordedAfterMs)
    world.clock.after(fault.atMs + recordedAfterMs, () => void check())
  return broken
}

async function unwatchedTargets(world: HiveWorld): Promise<string[]> {
  const members = world.nodes.filter(({ membership: { table, number } }) => !hasLeft(nodeOf(table, number)))
  const known = new Set(members.flatMap(({ name }) => world.extraTargets.get(name) ?? []))

  const query = `count_over_time(up[${3 * intervalMs}ms])`
  const result = await members[0]?.roles.queries.ruleQuery(query, world.clock.nowMs(), new Cancel()).catch(() => null)
  const watched = new Set(result?.labels.map((labels) => labelValue(labels, 'instance')))
  return [...known].filter((target) => !watched.has(target))
}
