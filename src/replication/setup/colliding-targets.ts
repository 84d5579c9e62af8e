// Finds targets of two machines that write the same series. That happens if one template gives each machine a target
// with that machine's name in `__promhive_node__`, and no other label distinguishes the targets. `__promhive_node__`
// only selects the node that scrapes a target, and is not stored with its series.
import { nodeNamed } from '../../../cluster/placement/local-targets.ts'
import { nodeLabelName, type WorkItem } from '../../../cluster/placement/work-item.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { describeTargets } from '../status/local-target-texts.ts'
import type { NodeSetup } from './node-setup.ts'

/** The targets whose label `__promhive_node__` names this node. */
export function ownLabelledTargets({ discovered, membership }: NodeSetup): WorkItem[] {
  const members = currentNodes(membership.table)
  return discovered().targets.filter(
    ({ nodeLabel }) => nodeLabel !== undefined && nodeNamed(members, nodeLabel)?.number === membership.number,
  )
}

/**
 * A warning about this node's targets that have the same labels as targets of `otherNode`; null if there are none.
 * @param ownTargets the result of `ownLabelledTargets`.
 * @param otherHashes the `labelsHash` of each target that `ownLabelledTargets` has returned on the other node.
 */
export function collisionWarning(
  ownTargets: readonly WorkItem[],
  otherNode: string,
  otherHashes: readonly number[],
): string | null {
  const otherHashSet = new Set(otherHashes)
  const colliding = ownTargets
    .filter(({ labelsHash }) => otherHashSet.has(labelsHash!))
    .map(({ job, instance = '' }) => ({ job, instance }))
  if (colliding.length === 0) return null

  return `This node and ${otherNode} write the same series for ${describeTargets(colliding)}, because ${nodeLabelName} is no label of the series. Give each machine's target its own instance`
}
