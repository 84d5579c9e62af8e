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

/** `assignment` has the facts about all nodes that decide who scrapes a target. `own` is this node. */
export function localTargetHomes(assignment: Assignment, own: NodeId, targets: readonly WorkItem[]): LocalTargetHome[] {
  const ownNode = assignment.nodes.find(({ number }) => number === own)!
  // The other nodes that take work. `absence` is why a node does not
  const others = assignment.nodes.filter((node) => node !== ownNode && node.absence === undefined)
  // Leaves out targets that name this node and that only it has, such as its own exporter. They end with the node
  const isPrivate = (target: WorkItem): boolean =>
    namesNode(assignment, target, ownNode) && others.every((other) => lacks(other, target))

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
