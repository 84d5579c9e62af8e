// What `promhive cluster assign` prints. The hive accepts any instance name, so only this report reveals a typo.
// A target on loopback, such as localhost:9100, is a different program on each machine. So the hive ties it to the
// machine of one node, and the command chooses that node for the given instances.
import { nodeLabelName } from '../../../../cluster/placement/work-item.ts'
import type { AssignedTarget, AssignmentStatus } from '../../../../protocols/http/cluster-responses.ts'
import { findNode } from '../../../../protocols/http/node-states.ts'
import { describeTargets } from '../../../replication/status/local-target-texts.ts'

/** @param status the hive's response to the assignment request. */
export function assignmentReport(
  status: AssignmentStatus,
  nameOrNumber: string,
  instances: readonly string[],
): string[] {
  const { name } = findNode(status.nodes, nameOrNumber)!

  return instances.flatMap((instance) => {
    const targets = status.assigned.filter((target) => target.instance === instance)
    if (targets.length === 0)
      return `${status.node} knows no target on loopback with the instance ${instance}. If one is added, it means the machine of ${name}`

    const byOutcome = Map.groupBy(targets, (target) => describeOutcome(target, name))
    return Array.from(byOutcome, ([outcome, targetsWithOutcome]) => `${describeTargets(targetsWithOutcome)} ${outcome}`)
  })
}

function describeOutcome({ outcome, node }: AssignedTarget, destination: string): string {
  switch (outcome) {
    case 'assigned':
      return `now means the machine of ${node}`
    case 'not-configured':
      return `stays on the machine of ${node}, because ${destination} does not have it. To move it too, configure it there, and repeat this command`
    case 'labelled':
      return `keeps its machine, because its label ${nodeLabelName} names ${node}. To move it, change that label`
  }
}
