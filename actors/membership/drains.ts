// Computes the changes to the table by which an operator drains nodes or makes a drained node a member again. A result
// of null means that there is nothing to change. Also validates requests that assign loopback targets to a node.
//
// A drained node goes from the state `member` to `draining`, in which others take over its replicas and work, and then
// to `left`. A loopback target, such as localhost:9100, is a different program on each machine.
import { isNamedAfter } from '../../cluster/placement/local-targets.ts'
import { nodeLabelName } from '../../cluster/placement/work-item.ts'
import { nodeOf, type ClusterNode, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { hasLeft, type NodeState } from '../../protocols/http/node-states.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { checkRoom } from './joining.ts'

type Change = Pick<ClusterTable, 'nodes'>

/** Throws NOT_FOUND, or BAD_REQUEST if no member would remain. */
export function withDraining(table: ClusterTable, numbers: readonly NodeId[]): Change | null {
  const requested = [...new Set(numbers)].map((number) => requireNode(table, number))
  const drained = requested.filter(({ state }) => state === 'member')
  if (drained.length === 0) return null

  const change = withState(table, drained, 'draining')
  if (change.nodes.some(({ state }) => state === 'member')) return change

  const names = drained.map(({ name }) => name).join(', ')
  const why = drained.length === 1 ? 'it is the last node' : 'they are the last nodes'
  throw new PromhiveError('BAD_REQUEST', `cannot drain ${names}: ${why} of the hive`, { nodes: numbers })
}

/** Makes a node a member again. Throws NOT_FOUND, or BAD_REQUEST if the hive is full. */
export function withRestored(table: ClusterTable, number: NodeId): Change | null {
  const node = requireNode(table, number)
  if (node.state === 'member') return null
  // A node that has left no longer counts against the limit of members, so the hive may have become full
  if (hasLeft(node)) checkRoom(table, node.name, 'BAD_REQUEST')
  return withState(table, [node], 'member')
}

/**
 * Validates a request to assign loopback targets to a node, and throws NOT_FOUND or BAD_REQUEST.
 * @param instances the targets' values of the label `instance`. No such target need exist yet, so that a target can be
 * assigned before it is added.
 */
export function checkAssignment(table: ClusterTable, number: NodeId, instances: readonly string[]): void {
  const { name, state } = requireNode(table, number)
  const refusal = (why: string): Error =>
    new PromhiveError('BAD_REQUEST', `cannot assign targets to ${name}: ${why}`, { node: number })

  if (state !== 'member') throw refusal('it is drained. Choose a member')
  if (instances.length === 0 || instances.includes('')) throw refusal('give the label instance of each target')
  // An instance that is named after a node already belongs to that node's machine
  const namedInstance = instances.find((instance) => table.nodes.some((node) => isNamedAfter({ instance }, node)))
  if (namedInstance !== undefined)
    throw refusal(`the instance ${namedInstance} names its node. Give the target the label ${nodeLabelName} instead`)
}

function requireNode(table: ClusterTable, node: NodeId): ClusterNode {
  const found = nodeOf(table, node)
  if (found === undefined) throw new PromhiveError('NOT_FOUND', `the hive has no node ${node}`, { node })
  return found
}

function withState({ nodes }: ClusterTable, changed: readonly ClusterNode[], state: NodeState): Change {
  return { nodes: nodes.map((node) => (changed.includes(node) ? { ...node, state } : node)) }
}
