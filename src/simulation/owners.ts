// Checks every second that no two nodes list the same rule group on their Rules page, as long as all running nodes can
// reach each other.
import { channels } from '../../protocols/bus/control.ts'
import type { FaultKind } from './faults.ts'
import type { HiveWorld } from './hive-world.ts'
import { firstFaultMs, type HivePlan } from './plan.ts'
import type { Violation } from './workload.ts'

/** Faults that do not keep a node from learning that its groups have moved. */
const harmlessKinds: readonly FaultKind[] = [
  'a configuration is rolled out',
  'nodes are replaced',
  'node crashes',
  'more nodes crash than there are copies',
  'a node joins',
  'a node is drained',
  'service discovery does not answer a node',
  'an Alertmanager crashes',
  'Alertmanagers do not hear each other',
  'the pager fails',
]
/** Time after any other fault until all nodes agree again. */
const agreedMs = 15_000
/** The time that a node gets after its partition to reconnect, and to finish its running evaluations. */
const reconnectedMs = 3_000

/** Returns the list of violations, which fills as the clock advances. */
export function watchOwners(world: HiveWorld, { faults, endMs }: HivePlan): readonly Violation[] {
  const violations: Violation[] = []
  /** By node: when it was last seen partitioned. */
  const partitionedMs = new Map<string, number>()

  const check = async (atMs: number): Promise<void> => {
    for (const { name, membership } of world.nodes) if (membership.isPartitioned) partitionedMs.set(name, atMs)
    if (isDisturbed(atMs)) return

    // Partitioned nodes are left out, because each decides by itself which others are down, and takes their groups
    // (actors/membership/unreached-nodes.ts). A partition can outlast its fault, as when NATS has lost the hive's table
    // and the nodes wait for a dead one before they restore it.
    const connected = world.nodes.filter(({ name }) => {
      const lastPartitionedMs = partitionedMs.get(name)
      return lastPartitionedMs === undefined || atMs - lastPartitionedMs > reconnectedMs
    })
    const requests = connected.map(async ({ name, roles }) => {
      const groups = await roles.control.request(channels.ruleGroups, null)
      return groups.map((group) => ({ group: group.name, node: name }))
    })
    const placements = (await Promise.all(requests)).flat()

    for (const [group, owners] of Map.groupBy(placements, (placement) => placement.group)) {
      if (owners.length === 1) continue
      const description = `group ${group} runs on ${owners.map(({ node }) => node).join(' and ')}`
      violations.push({ description, atMs })
    }
  }

  const isDisturbed = (atMs: number): boolean =>
    faults.some(({ kind, atMs: fromMs, forMs }) => {
      if (harmlessKinds.includes(kind) || atMs < fromMs) return false
      // A move has no planned end: it lasts until the last node has restarted
      if (kind === 'nodes move to other NATS servers') return true
      return atMs < fromMs + forMs + agreedMs
    })

  // Checks run on the half second, because heartbeats are sent on the full second
  for (let atMs = firstFaultMs + 500; atMs < endMs; atMs += 1_000) world.clock.after(atMs, () => void check(atMs))
  return violations
}
