// What `promhive cluster assign` prints. The hive accepts any instance, so this is where a typing error shows.
import type { ClusterStatus } from '../../../../protocols/http/cluster-responses.ts'
import { findNode } from '../../../../protocols/http/node-states.ts'
import { describeTargets } from '../../../replication/status/local-target-texts.ts'

/** @param status the response to the order. */
export function assignmentReport(status: ClusterStatus, nameOrNumber: string, instances: readonly string[]): string[] {
  const { name, localTargets = [] } = findNode(status.nodes, nameOrNumber)!
  return instances.map((instance) => {
    const targets = localTargets.filter((target) => target.instance === instance)
    return targets.length > 0
      ? `${describeTargets(targets)} now means the machine of ${name}`
      : `${status.node} knows no target on loopback with the instance ${instance}. If one is added, it means the machine of ${name}`
  })
}
