// The checks and warnings of `promhive cluster drain`, before it sends its request. The command refuses a drain only if
// that would raise alerts for healthy targets, and the user can prevent this with one more command. It asks for
// confirmation only at a terminal, because scripts drain nodes too.
// A drain moves all replicas and work off some nodes. A node has the state `member` until its drain begins.
import { isNamedAfter } from '../../../../cluster/placement/local-targets.ts'
import type {
  ClusterNodeStatus,
  ClusterStatus,
  LocalTargetStatus,
} from '../../../../protocols/http/cluster-responses.ts'
import { currentNodes, findNode } from '../../../../protocols/http/node-states.ts'
import { serviceSecretFile } from '../../../config/init-layout.ts'
import { jobsOfEveryNode } from '../../../config/own-machine.ts'
import { describeLoss, lossesWithout, targetsWithoutMachine } from '../../../replication/status/node-losses.ts'
import { untestedReceiverWarnings } from '../../../replication/status/receiver-losses.ts'

/** Describes what the hive will lack without these nodes. */
export function drainWarnings(status: ClusterStatus, names: readonly string[]): string[] {
  const nodes = drainedNodes(status, names)
  if (nodes.length === 0) return []
  const losses = lossesWithout({ nodes, kind: 'drain' }, status).map((loss) => describeLoss(loss, nodes))
  const remaining = currentNodes(status).filter((node) => node.alive && !nodes.includes(node))
  return [...losses, ...untestedReceiverWarnings(remaining)]
}

/** Whether these nodes scrape targets on loopback that should first get another machine, or be removed. */
export function needsAssignment(status: ClusterStatus, names: readonly string[]): boolean {
  const nodes = drainedNodes(status, names)
  // The targets of a dead node are down already, and a drain that has begun may be repeated
  const makesNothingWorse = nodes.every(({ alive, state }) => !alive || state !== 'member')
  if (makesNothingWorse) return false

  // `promhive cluster assign` can move the `assignable` targets to another node. The others are tied to their node by a
  // label
  const { assignable, named: tiedByLabel } = targetsWithoutMachine({ nodes, kind: 'drain' }, status)
  // The targets with which a node watches itself end with that node, so they need no other machine. They are still
  // listed here until the node has found that no other node has them, up to a minute after a start or a join
  const endsWithNode = (target: LocalTargetStatus): boolean =>
    jobsOfEveryNode.includes(target.job) && isNamedAfter(target, { name: status.node })
  return assignable.length > 0 || !tiedByLabel.every(endsWithNode)
}

/** Whether the hive could no longer page as it does now, because no other node reaches a receiver or the targets. */
export function needsConfirmation(status: ClusterStatus, names: readonly string[]): boolean {
  const nodes = drainedNodes(status, names)
  const givesUpWorkingNode = nodes.some(({ alive, state }) => alive && state === 'member')
  // `isObstacle` marks the losses that are too serious for a mere warning
  return givesUpWorkingNode && lossesWithout({ nodes, kind: 'drain' }, status).some(({ isObstacle }) => isObstacle)
}

/** Empty for an unknown name and for the last member, which the hive refuses with a message of its own. */
function drainedNodes(status: ClusterStatus, names: readonly string[]): ClusterNodeStatus[] {
  const requestedNodes = names.map((name) => findNode(status.nodes, name))
  const hasUnknownName = requestedNodes.includes(undefined)
  if (hasUnknownName) return []

  const nodes = currentNodes(status).filter((node) => requestedNodes.includes(node))
  const hasRemainingMember = status.nodes.some((node) => node.state === 'member' && !nodes.includes(node))
  return hasRemainingMember ? nodes : []
}

/** A drain cannot end a membership: whoever has the secret can join again. */
export function secretWarning(names: readonly string[]): string {
  return [
    `the hive's secret is still on ${names.join(', ')}. Whoever has it can read all samples and the configuration.`,
    'Unless that disk stays safe, replace the secret once the drain is complete. Make one with `openssl rand -hex 32`,',
    'and add it as a second line on each remaining node:',
    `  sudoedit ${serviceSecretFile} && sudo systemctl reload promhive`,
    '`promhive cluster status` then names the next steps.',
  ].join('\n')
}

/** Describes the cost of `--dead` if the nodes are only partitioned, which the hive cannot tell from their death. */
export function aliveWarning(names: readonly string[]): string {
  return [
    `make sure that ${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} switched off.`,
    'A node that is only unreachable keeps acknowledging writes, and responses will lack them without any notice.',
    'They are lost unless it returns. After six hours, they must be imported from its disk.',
    'It may also keep paging, and `drain --dead` on its side too would split the hive',
  ].join(' ')
}
