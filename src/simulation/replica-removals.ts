// Checks that a node of a simulated hive deletes its replica of a shard only if enough other nodes have one, which is
// the rule of replica-removal.ts. It judges by the disks of all machines, and not by what the deleting node believes.
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import { shardDirectory } from '../storage/shards/shared/shard-files.ts'
import type { HiveWorld } from './hive-world.ts'
import type { Violation } from './workload.ts'

/** Returns the list of violations, which fills as the clock advances. */
export function watchReplicaRemovals(world: HiveWorld): readonly Violation[] {
  const violations: Violation[] = []
  world.beforeRemoval((name, path, { table, number, fence }) => {
    // The table has a row for each shard
    const shard = table.rows.keys().find((id) => shardDirectory('/data', id) === path)
    if (shard === undefined) return

    const hasReplica = (machine: string): boolean => world.disk(machine)?.exists(path) === true
    // `fence` is set if the node may no longer act as a member. Such a node saves its replicas as blocks
    if (!hasReplica(name) || fence !== null) return

    const otherReplicas = world.names.filter((other) => other !== name && hasReplica(other)).length
    // The node has downloaded a new replica in place of this one
    const isReplaced = world.disk(name)!.exists(`/data/promhive/incoming/${shard}/shard`)
    const isDrained = nodeOf(table, number)?.state !== 'member'
    const requiredReplicas = isDrained ? 1 : table.copies

    // Abandoning a download that cannot catch up loses nothing, as long as all in-sync replicas exist. `ready` lists
    // the nodes with those, and `learning` the nodes that are still building a replica
    const { ready, learning } = table.rows[shard]!
    const sourcesExist = ready.length > 0 && ready.every((source) => hasReplica(nodeOf(table, source)!.name))
    const isAbandonedDownload = learning.includes(number) && sourcesExist
    if (isReplaced || isAbandonedDownload || otherReplicas >= requiredReplicas) return

    const description = `${name} deletes its replica of shard ${shard}, which only ${otherReplicas} other nodes have`
    violations.push({ description, atMs: world.clock.monotonicMs() })
  })
  return violations
}
