// Says whether a hive, as it is now, would survive the loss of any one machine. Machines are told apart by the hosts in
// their addresses.
import type { NatsRedundancy } from '../../../cluster/ports.ts'
import type { ClusterNodeStatus, ClusterStatus, MachineLoss } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { machineOf } from '../../model/net/url.ts'

type HiveState = Pick<ClusterStatus, 'nodes' | 'shards' | 'cutOff'>

const answers = { yes: 'yes', degraded: 'only in part', no: 'no', unknown: 'cannot tell' } as const
const natsWeaknesses = {
  'too-few-replicas': 'its streams are on fewer than three servers',
  'server-lost': 'it has no server to spare',
  'shared-machine': 'its servers share a machine',
} as const

/**
 * @param isInPods whether the nodes run in Kubernetes. Pods with different addresses may share a machine, so only
 * different zones prove that the machines differ.
 */
export function machineLoss(hive: HiveState, nats: NatsRedundancy, isInPods: boolean): MachineLoss {
  if (hive.cutOff) return verdict('unknown', 'This node has no contact to NATS')

  const weakness = weaknessOf(hive, ({ address }) => machineOf(address))
  if (weakness !== null) return verdict('no', weakness)
  if (isInPods && weaknessOf(hive, ({ zone }) => zone) !== null)
    return verdict('unknown', 'Pods of one zone may share a machine')

  if (nats === 'unknown') return verdict('unknown', 'NATS has not reported on all streams')
  if (nats !== 'redundant')
    return verdict('degraded', `Scrapes and alerts would continue, but NATS could stop: ${natsWeaknesses[nats]}`)
  return isInPods ? verdict('unknown', 'The nodes would, but the pods of NATS may share a machine') : verdict('yes')
}

function verdict(survives: MachineLoss['survives'], why = ''): MachineLoss {
  return { survives, text: `Survives the loss of any one machine: ${answers[survives]}${why && `. ${why}`}` }
}

/**
 * Describes what the hive would lack after the loss of one failure domain; null if nothing.
 * @param domainOf the machine or zone of a node. All nodes of a domain fail together.
 */
function weaknessOf(hive: HiveState, domainOf: (node: ClusterNodeStatus) => string): string | null {
  const live = currentNodes(hive).filter(({ alive }) => alive)
  const missingShards = (nodes: readonly ClusterNodeStatus[]): number =>
    hive.shards.filter(({ ready }) => !nodes.some(({ name }) => ready.includes(name))).length
  if (missingShards(live) > 0) return 'Some shards are unavailable already'

  for (const lost of Map.groupBy(live, domainOf).values()) {
    const rest = live.filter((node) => !lost.includes(node))
    const names = lost.map(({ name }) => name).join(' and ')
    if (rest.length === 0)
      return lost.length === 1 ? `Only ${names} is running` : 'All running nodes are on one machine'
    if (missingShards(rest) > 0)
      return `Without ${names}, ${missingShards(rest)} of ${hive.shards.length} shards would be unavailable`
    // A node hands over its scrapes when it cannot reach the targets
    if (rest.every(({ scrapes }) => scrapes === 'handed-over'))
      return `Without ${names}, no node would reach the targets`

    // A receiver to which none of the remaining nodes can connect
    const receiver = rest[0]!.missingReceivers?.find((address) =>
      rest.every(({ missingReceivers }) => missingReceivers?.includes(address)),
    )
    if (receiver !== undefined) return `Without ${names}, no node would reach the receiver at ${receiver}`
  }
  return null
}
