// Says whether a hive, as it is now, would survive the loss of any one machine. Machines are told apart by the hosts in
// their addresses.
import type { NatsRedundancy } from '../../../cluster/ports.ts'
import type { ClusterNodeStatus, MachineLoss } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { machineOf } from '../../core/model/net/url.ts'
import { lossesWithout, namesOf, type HiveFacts } from './node-losses.ts'

const answers = { yes: 'yes', degraded: 'only in part', no: 'no', unknown: 'cannot tell' } as const
const natsWeaknesses = {
  'too-few-replicas': 'its streams are on fewer than three servers',
  'server-lost': 'it has no server to spare',
  'shared-machine': 'its servers share a machine',
} as const

/**
 * @param isInPods whether the nodes run in Kubernetes. Pods with different addresses may share a machine, so only
 * different zones prove that the machines differ.
 * @param nats `redundant` if NATS would survive the loss of a machine; otherwise its weakness, or `unknown`.
 */
export function machineLoss(hive: HiveFacts, nats: NatsRedundancy, isInPods: boolean): MachineLoss {
  if (hive.cutOff) return verdict('unknown', 'This node has no contact to NATS')

  const weakness = findWeakness(hive, ({ address }) => machineOf(address))
  if (weakness !== null) return verdict('no', weakness)
  if (isInPods && findWeakness(hive, ({ zone }) => zone) !== null)
    return verdict('unknown', 'Pods of one zone may share a machine')

  if (nats === 'unknown') return verdict('unknown', 'NATS has not reported on all streams')
  if (nats !== 'redundant')
    return verdict('degraded', `Scrapes and alerts would continue, but NATS could stop: ${natsWeaknesses[nats]}`)
  return isInPods ? verdict('unknown', 'The nodes would, but the pods of NATS may share a machine') : verdict('yes')
}

function verdict(survives: MachineLoss['survives'], reason?: string): MachineLoss {
  const answer = `Survives the loss of any one machine: ${answers[survives]}`
  return { survives, text: reason === undefined ? answer : `${answer}. ${reason}` }
}

/**
 * Describes what the hive would lack after the loss of one failure domain; null if nothing.
 * @param domainOf the machine or zone of a node. All nodes of a domain fail together.
 */
function findWeakness(hive: HiveFacts, domainOf: (node: ClusterNodeStatus) => string): string | null {
  const live = currentNodes(hive).filter(({ alive }) => alive)
  // `ready` has the names of the nodes with an in-sync replica
  const areAllShardsAvailable = hive.shards.every(({ ready }) => live.some(({ name }) => ready.includes(name)))
  if (!areAllShardsAvailable) return 'Some shards are unavailable already'

  const domains = [...Map.groupBy(live, domainOf).values()]
  if (domains.length === 1)
    return live.length === 1 ? `Only ${namesOf(live)} is running` : 'All running nodes are on one machine'

  for (const nodes of domains) {
    // Only losses that would forbid stopping these nodes count, and not those that are only warnings
    const loss = lossesWithout({ nodes, kind: 'stop' }, hive).find(({ isObstacle }) => isObstacle)
    if (loss !== undefined) return `Without ${namesOf(nodes)}, ${loss.consequence}`
  }

  // Also check the hive with all its nodes. The loop above ignores a problem that all nodes share, such as an
  // unreachable receiver, but a hive that cannot page must not be called safe
  const [existingLoss] = lossesWithout({ nodes: [], kind: 'stop' }, hive)
  return existingLoss === undefined ? null : `Even with all machines, ${existingLoss.consequence}`
}
