// Finds targets of two machines that write the same series. That happens if one template gives each machine a target
// with its own name in `__promhive_node__`, and no other label tells them apart.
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

/** Null if there is no collision. @param hashes of the labels of the other node's labelled targets. */
export function collisionWarning(
  own: readonly WorkItem[],
  otherNode: string,
  hashes: readonly number[],
): string | null {
  const theirs = new Set(hashes)
  const colliding = own
    .filter(({ labelsHash }) => theirs.has(labelsHash!))
    .map(({ job, instance = '' }) => ({ job, instance }))
  if (colliding.length === 0) return null

  return `This node and ${otherNode} write the same series for ${describeTargets(colliding)}, because ${nodeLabelName} is no label of the series. Give each machine's target its own instance`
}
