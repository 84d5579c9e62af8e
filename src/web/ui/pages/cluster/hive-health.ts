// Derives the health of nodes, shards and replicas from the status of a hive.
import { currentNodes, hasLeft } from '../../../../../protocols/http/node-states.ts'
import type {
  ClusterNodeStatus,
  ClusterStatus,
  ReplicaStatus,
} from '../../../../../protocols/http/cluster-responses.ts'
import { largest } from '../../../../core/base/extremes.ts'
import type { StateKind } from '../../design/state.tsx'
import { countText } from '../../text.ts'

/**
 * A replica's `behind` is the number of log records that it has not applied yet. Below this number, the replica counts
 * as in sync.
 */
const behindMin = 50

export const isDown = (node: ClusterNodeStatus): boolean => !hasLeft(node) && !node.alive

/** The replicas that answer queries. One that is being copied may have applied the whole log, and still lack files. */
export const servingReplicas = ({ nodes, shards }: ClusterStatus, reports: readonly ReplicaStatus[]): ReplicaStatus[] =>
  reports.filter(({ node, shard }) =>
    nodes.some(({ number, name, alive }) => number === node && alive && shards[shard]?.ready.includes(name)),
  )

/** How far the slowest of these replicas is behind the log. */
export function lagText(replicas: readonly ReplicaStatus[]): string {
  if (replicas.length === 0) return '–'
  const largestLag = largest(replicas.map(({ behind }) => behind))
  return largestLag < behindMin ? 'in sync' : `${countText(largestLag)} records`
}

/** `note` is '' for a replica that is in sync. */
export type ReplicaHealth = Readonly<{ node: string; kind: StateKind; note: string }>
export type ShardHealth = Readonly<{
  number: number
  /** `short`: it has fewer live replicas than the replication factor. */
  state: 'unavailable' | 'damaged' | 'short' | 'healthy'
  liveCount: number
  replicas: readonly ReplicaHealth[]
}>

/** @param reports what the nodes report about their replicas. A report names its node by number. */
export function shardHealth(
  { nodes, shards, copies }: ClusterStatus,
  reports: readonly ReplicaStatus[],
): readonly ShardHealth[] {
  const members = currentNodes({ nodes })
  const reportsByShard = Map.groupBy(reports, ({ shard }) => shard)

  return shards.map(({ ready, copying }, number) => {
    const shardReports = reportsByShard.get(number) ?? []
    const holders = members.filter(({ name }) => ready.includes(name) || copying.includes(name))
    const liveCount = holders.filter(({ name, alive }) => alive && ready.includes(name)).length
    const replicas = holders.map((holder) => {
      const report = shardReports.find(({ node }) => node === holder.number)
      return { node: holder.name, ...replicaHealth(holder, ready, report) }
    })
    return { number, state: shardState(liveCount, copies, shardReports), liveCount, replicas }
  })
}

function shardState(liveCount: number, wantedCount: number, reports: readonly ReplicaStatus[]): ShardHealth['state'] {
  if (liveCount === 0) return 'unavailable'
  if (liveCount < wantedCount) return 'short'
  return reports.some(({ isDamaged }) => isDamaged === true) ? 'damaged' : 'healthy'
}

/** @param ready the names of the nodes with an in-sync replica. */
function replicaHealth(
  { name, alive }: ClusterNodeStatus,
  ready: readonly string[],
  report: ReplicaStatus | undefined,
): Omit<ReplicaHealth, 'node'> {
  if (!alive) return { kind: 'bad', note: 'down' }
  if (report?.isDamaged === true) return { kind: 'bad', note: 'needs a repair' }
  if (!ready.includes(name)) return { kind: 'waiting', note: 'copying' }
  if (report === undefined) return { kind: 'off', note: 'lag unknown' }
  return report.behind < behindMin
    ? { kind: 'good', note: '' }
    : { kind: 'waiting', note: `${countText(report.behind)} behind` }
}
