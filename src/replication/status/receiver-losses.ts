// Finds the receivers that no node would notify without some nodes of a hive (see node-losses.ts).
//
// Such a loss forbids a stop (`isObstacle`) only if a departing node does not have the same problem with the receiver.
// A receiver that fails for all nodes must not prevent every reboot and upgrade.
import type { ClusterNodeStatus } from '../../../protocols/http/cluster-responses.ts'
import type { Loss } from './loss.ts'

type Nodes = readonly ClusterNodeStatus[]

/**
 * A failed delivery forbids a stop for this long, and is only a warning afterwards. It may have been a short outage of
 * the receiver, after which another node happened to deliver first.
 */
const obstacleForSeconds = 3_600

/** @param remaining is not empty. */
export function receiverLosses(departing: Nodes, remaining: Nodes): Loss[] {
  const alive = departing.filter((node) => node.alive)
  return [...routeLosses(alive, remaining), ...deliveryLosses(alive, remaining)]
}

/**
 * The addresses of the receivers to which a node cannot connect. `missingReceivers` has only those on loopback or
 * behind a proxy from the environment. `unreachableReceivers` has all, but is set only once the node has tested all.
 */
const closedRoutesOf = (node: ClusterNodeStatus): readonly string[] =>
  node.unreachableReceivers ?? node.missingReceivers ?? []

function* routeLosses(departing: Nodes, remaining: Nodes): Iterable<Loss> {
  // A loss must affect all remaining nodes, so the list of the first one has all candidates
  for (const address of closedRoutesOf(remaining[0]!)) {
    const isClosedFor = (node: ClusterNodeStatus): boolean => closedRoutesOf(node).includes(address)
    if (!remaining.every(isClosedFor)) continue

    // Each node tests the routes that depend on the machine, but releases before 0.10 test no others
    const isTestedByAll = remaining[0]!.missingReceivers?.includes(address) === true
    const hasTested = (node: ClusterNodeStatus): boolean => isTestedByAll || node.unreachableReceivers !== undefined
    yield {
      consequence: `no node would reach the receiver at ${address}`,
      reason: `no other node reaches the receiver at ${address}`,
      advice: 'Make it reachable from another machine',
      isObstacle: departing.some((node) => hasTested(node) && !isClosedFor(node)),
    }
  }
}

function* deliveryLosses(departing: Nodes, remaining: Nodes): Iterable<Loss> {
  for (const { name } of remaining[0]!.failingReceivers ?? []) {
    const failureOf = (node: ClusterNodeStatus) => node.failingReceivers?.find((one) => one.name === name)
    const failures = remaining.flatMap((node) => failureOf(node) ?? [])
    if (failures.length < remaining.length) continue

    const isRecent = failures.some(({ failedSecondsAgo }) => failedSecondsAgo < obstacleForSeconds)
    // If no other node has delivered either, the receiver itself may be at fault
    const wasDelivered = failures.every(({ isDeliveredByOthers }) => isDeliveredByOthers)
    yield {
      consequence: `only nodes would remain whose last delivery to the receiver ${name} has failed`,
      reason: `the last delivery to the receiver ${name} has failed on all other nodes`,
      advice: 'See their logs, and send a test notification from one of them after the repair',
      isObstacle: isRecent && wasDelivered && departing.some((node) => failureOf(node) === undefined),
    }
  }
}
