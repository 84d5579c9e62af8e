// Lists the machine of each local target that a node knows, for the status, its warnings, `ok-to-stop` and `drain`.
import type { NodeId } from '../../src/core/model/ids.ts'
import { isNamedAfter, nodesOnMachineOf } from './local-targets.ts'
import { lacks, type NodeFacts } from './node-facts.ts'
import type { WorkItem } from './work-item.ts'
import { isPinned, type Assignment } from './work-owner.ts'

/** `members` are those on the target's machine. `isLacking`: none of them has the target, or there are none. */
export type LocalTargetHome = Readonly<{ job: string; instance: string; members: NodeId[]; isLacking: boolean }>

export function localTargetHomes(assignment: Assignment, own: NodeId, targets: readonly WorkItem[]): LocalTargetHome[] {
  const isMember = ({ absence }: NodeFacts): boolean => absence !== 'left'
  const ownNode = assignment.nodes.find(({ number }) => number === own)!
  const others = assignment.nodes.filter((node) => node !== ownNode && node.absence === undefined)
  // Such a target, like the node's own exporter, is meant to end with the node
  const isPrivate = (target: WorkItem): boolean =>
    isNamedAfter(target, ownNode) && others.every((other) => lacks(other, target))

  return targets
    .filter((target) => isPinned(assignment, target) && !isPrivate(target))
    .map((target) => {
      const members = nodesOnMachineOf(assignment, target).filter(isMember)
      const isLacking = members.every((node) => lacks(node, target))
      return { job: target.job, instance: target.instance!, members: members.map(({ number }) => number), isLacking }
    })
}
