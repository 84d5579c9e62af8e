// Finds the receivers that no node would notify without some nodes of a hive (see node-losses.ts).
//
// Such a loss forbids a stop (`isObstacle`) only if the receiver works for one of the departing nodes. A receiver that
// fails for all nodes must not prevent every reboot and upgrade.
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
  const liveDeparting = departing.filter((node) => node.alive)
  return [...connectionLosses(liveDeparting, remaining), ...deliveryLosses(liveDeparting, remaining)]
}

/** Warnings about the receivers that none of these nodes is known to reach, although a test has not refused all. */
export function untestedReceiverWarnings(remaining: Nodes): string[] {
  const untested = new Map(
    remaining.flatMap((node) => node.untestedReceivers ?? []).map(({ name, why }) => [name, why]),
  )
  const reaches = (node: ClusterNodeStatus, name: string): boolean =>
    node.unreachableReceivers?.includes(name) === false &&
    node.untestedReceivers?.some((receiver) => receiver.name === name) !== true
  return [...untested]
    .filter(([name]) => !remaining.some((node) => reaches(node, name)))
    .map(
      ([name, why]) =>
        `It is not known whether another node reaches the receiver ${name}, because ${why}. To be sure, send a test notification from one of them`,
    )
}

/**
 * The addresses of the receivers to which a node cannot connect. `missingReceivers` has only those on loopback or
 * behind a proxy from the environment. `unreachableReceivers` has the others too, but is set only once the node has
 * tested all receivers.
 */
const unreachableAddressesOf = (node: ClusterNodeStatus): readonly string[] =>
  node.unreachableReceivers ?? node.missingReceivers ?? []

/** The receivers to which none of the remaining nodes can connect. */
function* connectionLosses(departing: Nodes, remaining: Nodes): Iterable<Loss> {
  // A loss must affect all remaining nodes, so the list of the first one has all candidates
  const firstRemaining = remaining[0]!
  for (const address of unreachableAddressesOf(firstRemaining)) {
    const isUnreachableFor = (node: ClusterNodeStatus): boolean => unreachableAddressesOf(node).includes(address)
    if (!remaining.every(isUnreachableFor)) continue

    // Every node tests the addresses that can be in `missingReceivers`. It tests the others only on demand
    const isTestedByAll = firstRemaining.missingReceivers?.includes(address) === true
    const hasTested = (node: ClusterNodeStatus): boolean => isTestedByAll || node.unreachableReceivers !== undefined
    yield {
      consequence: `no node would reach the receiver at ${address}`,
      reason: `no other node reaches the receiver at ${address}`,
      advice: 'Make it reachable from another machine',
      isObstacle: departing.some((node) => hasTested(node) && !isUnreachableFor(node)),
    }
  }
}

/** The receivers to which the last delivery has failed on all remaining nodes. */
function* deliveryLosses(departing: Nodes, remaining: Nodes): Iterable<Loss> {
  for (const { name } of remaining[0]!.failingReceivers ?? []) {
    const failureOf = (node: ClusterNodeStatus) => node.failingReceivers?.find((failure) => failure.name === name)
    const failures = remaining.flatMap((node) => failureOf(node) ?? [])
    if (failures.length < remaining.length) continue

    const isRecent = failures.some(({ failedSecondsAgo }) => failedSecondsAgo < obstacleForSeconds)
    // If no other node has delivered either, the receiver itself may be at fault
    const wasDelivered = failures.every(({ isDeliveredByOthers }) => isDeliveredByOthers)
    const worksForDeparting = departing.some((node) => failureOf(node) === undefined)
    yield {
      consequence: `only nodes would remain whose last delivery to the receiver ${name} has failed`,
      reason: `the last delivery to the receiver ${name} has failed on all other nodes`,
      advice: 'See their logs, and send a test notification from one of them after the repair',
      isObstacle: isRecent && wasDelivered && worksForDeparting,
    }
  }
}
