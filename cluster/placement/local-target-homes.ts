// Lists the machine of each pinned target that a node knows, for the status, `ok-to-stop` and `drain`. A pinned target,
// such as localhost:9100, can be scraped from only one machine.
import type { LocalTargetStatus } from '../../protocols/http/cluster-responses.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { isMember, machineOfTarget, namesNode } from './local-targets.ts'
import { lacks } from './node-facts.ts'
import type { WorkItem } from './work-item.ts'
import { isPinned, type Assignment } from './work-owner.ts'

/** `members` are the members that run on the target's machine. */
export type LocalTargetHome = LocalTargetStatus & Readonly<{ members: NodeId[] }>

/**
 * @param assignment the facts about all nodes that decide who scrapes a target.
 * @param localNumber the number of this node.
 */
export function localTargetHomes(
  assignment: Assignment,
  localNumber: NodeId,
  targets: readonly WorkItem[],
): LocalTargetHome[] {
  const localNode = assignment.nodes.find(({ number }) => number === localNumber)!
  // A node has an `absence` if it takes no work
  const otherWorkingNodes = assignment.nodes.filter((node) => node !== localNode && node.absence === undefined)
  // Leaves out targets that name this node and that only it has, such as its own exporter. They end with the node
  const isPrivate = (target: WorkItem): boolean =>
    namesNode(assignment, target, localNode) && otherWorkingNodes.every((other) => lacks(other, target))

  return targets
    .filter((target) => isPinned(assignment, target) && !isPrivate(target))
    .map((target) => {
      const { job, instance = '', nodeLabel } = target
      const members = machineOfTarget(assignment, target).nodes.filter(isMember)
      return {
        job,
        instance,
        ...(nodeLabel !== undefined && { nodeLabel }),
        members: members.map(({ number }) => number),
      }
    })
}
