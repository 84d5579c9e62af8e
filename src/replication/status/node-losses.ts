// Finds what a hive would lack without some of its nodes. The status (machine-loss.ts), `ok-to-stop` and `drain` all
// ask `lossesWithout`, so they cannot contradict each other. It needs only the hive's status, so tools can call it too.
// A loss that is an obstacle forbids stopping the nodes; others are warnings.
import { isNamedAfter, replaces } from '../../../cluster/placement/local-targets.ts'
import { countMembers, isMinority, type Quorum } from '../../../cluster/placement/quorum.ts'
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import type { ClusterNodeStatus, ClusterStatus, LocalTargetStatus } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { shellWord } from '../../core/base/escapes.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import { assignCommand, describeTargets } from './local-target-texts.ts'
import type { Loss } from './loss.ts'
import { receiverLosses } from './receiver-losses.ts'

type Nodes = readonly ClusterNodeStatus[]

/** The result of a test query on the replicas of one node. */
export type ReplicaReport = Readonly<{
  /** The shards whose replica has caught up with its log. The table also lists replicas that have not. */
  inSync: readonly ShardId[]
  /** The shards whose replica lacks samples, because of damage or a pending import. */
  incomplete: readonly ShardId[]
}>

export type HiveFacts = Pick<ClusterStatus, 'nodes' | 'shards' | 'cutOff'> &
  Readonly<{
    /** If the nodes were tested just now: the reports of those that respond. Otherwise the table is trusted. */
    reports?: ReadonlyMap<NodeId, ReplicaReport>
  }>

/** The nodes that the hive is assumed to do without. */
export type Departure = Readonly<{
  /** Elements of the hive's `nodes`. */
  nodes: Nodes
  /** After a `stop`, planned or not, the nodes return. In a `drain`, they hand over their replicas, and leave. */
  kind: 'stop' | 'drain'
}>

/** The worst loss comes first. */
export function lossesWithout(departure: Departure, hive: HiveFacts): Loss[] {
  const remaining = remainingNodes(departure, hive)
  if (remaining.length === 0) return [noNodeLoss]

  const quorum = quorumWithout(departure, remaining, hive)
  const paging = isMinority(quorum) ? pagingInMinority(remaining) : remaining
  const pagingLosses =
    paging.length === 0 ? [minorityLoss(quorum)] : [...workLosses(paging), ...receiverLosses(departure.nodes, paging)]

  return [
    ...shardLosses(departure, remaining, hive),
    ...pagingLosses,
    ...soleTargetLosses(departure),
    ...localTargetLosses(departure, hive),
  ]
}

/** Two sentences: the consequence, and the advice. */
export function describeLoss({ consequence, advice }: Loss, without: Nodes): string {
  return `Without ${namesOf(without)}, ${consequence}. ${advice}`
}

export const namesOf = (nodes: Nodes): string => nodes.map(({ name }) => name).join(' and ')

const noNodeLoss: Loss = {
  consequence: 'no node would be running',
  reason: 'no other node responds',
  advice: 'Start another node',
  isObstacle: true,
}

/** The nodes that would do the work. */
function remainingNodes({ nodes, kind }: Departure, hive: HiveFacts): Nodes {
  const others = currentNodes(hive).filter((node) => !nodes.includes(node))
  if (kind === 'stop') {
    const { reports } = hive
    const hasPassedTest = (node: NodeId): boolean => reports === undefined || reports.has(node)
    return others.filter(({ number, alive }) => alive && hasPassedTest(number))
  }

  // `drain --dead` is run while NATS is down. No heartbeat arrives then, so all other nodes seem to be down
  return others.filter(({ state, alive }) => state === 'member' && (alive || hive.cutOff))
}

function* shardLosses(departure: Departure, remaining: Nodes, hive: HiveFacts): Iterable<Loss> {
  const isDrain = departure.kind === 'drain'
  const lost = hive.shards.filter((_, shard) =>
    isDrain
      ? isLostByDrain(shard, departure.nodes, hive)
      : isUnavailableAfterStop(shard, departure.nodes, remaining, hive),
  )
  if (lost.length === 0) return

  const shards = `${lost.length} of ${hive.shards.length} shards`
  yield {
    consequence: isDrain ? `${shards} would lose their older samples` : `${shards} would be unavailable`,
    reason: `no other node has a complete, in-sync replica for ${shards}`,
    advice: 'Start a node that has a replica of them',
    isObstacle: true,
  }
}

/**
 * Whether a drain loses a shard, because all its in-sync replicas are on drained nodes that are down. A drain copies
 * the shard from any running node, and waits for a node that is down but not drained.
 */
function isLostByDrain(shard: ShardId, drained: Nodes, { shards }: HiveFacts): boolean {
  const isDrainedAndDown = (nodeName: string): boolean => drained.some(({ name, alive }) => name === nodeName && !alive)
  return shards[shard]!.ready.every(isDrainedAndDown)
}

/** Whether a stop leaves a shard without an in-sync replica, or takes away its last complete one. */
function isUnavailableAfterStop(
  shard: ShardId,
  stopped: Nodes,
  remaining: Nodes,
  { shards, reports }: HiveFacts,
): boolean {
  const isListed = ({ name }: ClusterNodeStatus): boolean => shards[shard]!.ready.includes(name)
  const isInSync = (node: ClusterNodeStatus): boolean =>
    reports?.get(node.number)?.inSync.includes(shard) ?? isListed(node)
  const isComplete = ({ number }: ClusterNodeStatus): boolean =>
    reports?.get(number)?.incomplete.includes(shard) !== true

  // If no remaining node is in sync, the shard needs a stopped node, even one whose replica lacks older samples
  const inSync = remaining.filter(isInSync)
  if (inSync.length === 0) return true
  if (inSync.some(isComplete)) return false

  // If the replicas of the stopped nodes are incomplete too, the stop makes nothing worse
  return stopped.filter(isListed).some(isComplete)
}

/** A stopped node remains a member, and a drained one does not. */
function quorumWithout({ nodes, kind }: Departure, remaining: Nodes, hive: HiveFacts): Quorum {
  const staying = hive.nodes.filter((node) => kind === 'stop' || !nodes.includes(node))
  return countMembers(staying, (node) => remaining.includes(node))
}

/** A draining node cannot make up for members that wait, because it stops paging when its drain ends. */
function pagingInMinority(remaining: Nodes): Nodes {
  const members = remaining.filter(({ state }) => state === 'member')
  return (members.length > 0 ? members : remaining).filter(({ waitsInMinority }) => waitsInMinority !== true)
}

function minorityLoss({ reached, total }: Quorum): Loss {
  const outcome = `only ${reached} of ${total} members would run, and nothing would page because of --cluster.minority=wait`
  return { consequence: outcome, reason: outcome, advice: 'Start or drain the nodes that are down', isObstacle: true }
}

function* workLosses(remaining: Nodes): Iterable<Loss> {
  // `configuration` is a checksum, which is empty until the node has applied a configuration. Nothing is known of a
  // node without heartbeats, so it is assumed to work
  const working = remaining.filter(({ alive, configuration }) => !alive || configuration !== '')
  if (working.length === 0)
    yield {
      consequence: 'no node would be ready to scrape and to evaluate rules',
      reason: 'no other node is ready to scrape and to evaluate rules',
      advice: 'Wait until another node has started',
      isObstacle: true,
    }
  // A node hands over its scrapes when it cannot reach the targets
  else if (working.every(({ scrapes }) => scrapes === 'handed-over'))
    yield {
      consequence: 'no node would reach the targets',
      reason: 'no other node reaches the targets',
      advice: 'Check the DNS and the firewalls of the other machines',
      isObstacle: true,
    }
}

/**
 * The targets that only a departing node knows. They do not forbid a stop: while a new configuration spreads, the first
 * node that has it must be restartable.
 */
function* soleTargetLosses({ nodes }: Departure): Iterable<Loss> {
  for (const { name, soleTargets = 0 } of nodes) {
    if (soleTargets === 0) continue

    const targets = soleTargets === 1 ? '1 target' : `${soleTargets} targets`
    yield {
      consequence: `${targets} that only ${name} knows would no longer be scraped`,
      reason: `no other node knows ${targets} of ${name}`,
      advice: 'Give its jobs and target files to the other nodes',
      isObstacle: false,
    }
  }
}

/**
 * The loopback targets on the machines of the departing nodes. They do not forbid a stop: the node returns afterwards,
 * and its machine could never be rebooted otherwise.
 */
function* localTargetLosses(departure: Departure, hive: HiveFacts): Iterable<Loss> {
  const effect = departure.kind === 'drain' ? 'would be down for good' : 'would be down after a minute'
  const loss = (targets: readonly LocalTargetStatus[], advice: string): Loss => ({
    consequence: `${describeTargets(targets)} would have no machine, and ${effect}`,
    reason: `no other node is on the machine of ${describeTargets(targets)}`,
    advice,
    isObstacle: false,
  })

  const { assignable, named } = targetsWithoutMachine(departure, hive)
  if (assignable.length > 0) yield loss(assignable, `To choose another machine, run \`${assignCommand(assignable)}\``)
  if (named.length > 0)
    yield loss(
      named,
      `To choose another machine, name its node in the label ${nodeLabelName}. To remove an added target, run \`promhive remove ${shellWord(named[0]!.instance)}\``,
    )
}

/**
 * The loopback targets on whose machines no node would be left. `named`: a label ties the target to its node.
 * `assignable`: `promhive cluster assign` can move the target to another node.
 */
export function targetsWithoutMachine(
  { nodes, kind }: Departure,
  hive: HiveFacts,
): Record<'assignable' | 'named', LocalTargetStatus[]> {
  const others = currentNodes(hive).filter((node) => !nodes.includes(node))
  const keyOf = ({ job, instance, nodeLabel }: LocalTargetStatus): string => JSON.stringify([job, instance, nodeLabel])
  const keysOnOtherNodes = new Set(others.flatMap(({ localTargets = [] }) => localTargets.map(keyOf)))
  const exclusiveTargetsOf = ({ localTargets = [] }: ClusterNodeStatus): LocalTargetStatus[] =>
    localTargets.filter((target) => !keysOnOtherNodes.has(keyOf(target)))

  const isNamedByInstance = (target: LocalTargetStatus): boolean =>
    target.nodeLabel === undefined && hive.nodes.some((node) => isNamedAfter(target, node))
  // A node that replaces the drained one takes over all targets except those with the old node's name in `instance`
  const lost = nodes.flatMap((departing) => {
    const isReplaced = kind === 'drain' && others.some((node) => replaces(node, departing))
    const targets = exclusiveTargetsOf(departing)
    return isReplaced ? targets.filter(isNamedByInstance) : targets
  })

  const isNamed = (target: LocalTargetStatus): boolean => target.nodeLabel !== undefined || isNamedByInstance(target)
  return { assignable: lost.filter((target) => !isNamed(target)), named: lost.filter(isNamed) }
}
