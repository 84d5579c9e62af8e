// Before `promhive cluster assign` gives loopback targets to a node, asks each member for its targets with the given
// values of `instance`. All members are asked, because a job may be in the configuration of only one node.
import { sendRequest, serve } from '../../../cluster/messaging.ts'
import { isMember } from '../../../cluster/placement/local-targets.ts'
import { lacks, type NodeFacts } from '../../../cluster/placement/node-facts.ts'
import type { WorkItem } from '../../../cluster/placement/work-item.ts'
import type { Bus } from '../../../cluster/ports.ts'
import { subjects, type ListedLocalTarget } from '../../../protocols/bus/subjects.ts'
import { messageOf, PromhiveError } from '../../../src/core/base/errors.ts'
import type { NodeId } from '../../../src/core/model/ids.ts'
import { viewDeadlineMs } from '../timers.ts'

export class LocalTargetLists {
  readonly #localNode: NodeId
  readonly #bus: Bus
  readonly #ownTargets: () => readonly WorkItem[]
  /** Stops responding to the requests of other nodes. */
  readonly stop: () => void

  constructor(localNode: NodeId, bus: Bus, targets: () => readonly WorkItem[]) {
    this.#localNode = localNode
    this.#bus = bus
    this.#ownTargets = targets
    this.stop = serve(bus, subjects.localTargets(localNode), (instances) => listTargets(targets(), instances))
  }

  /** Throws UNAVAILABLE if a working member does not respond. */
  async fetchFromMembers(
    nodes: readonly NodeFacts[],
    instances: readonly string[],
  ): Promise<Map<NodeId, readonly ListedLocalTarget[]>> {
    const entries = nodes
      .filter(isMember)
      .map(async (node) => [node.number, await this.#fetchFrom(node, instances)] as const)
    return new Map(await Promise.all(entries))
  }

  async #fetchFrom(node: NodeFacts, instances: readonly string[]): Promise<readonly ListedLocalTarget[]> {
    const { number, name, absence } = node
    // `absence` is why a node takes no work, such as being down
    const canRespond = number !== this.#localNode && absence === undefined
    // A node that cannot be asked is assumed to have this node's targets, except those that it is known to lack
    if (!canRespond) {
      const assumedTargets = this.#ownTargets().filter((target) => !lacks(node, target))
      return listTargets(assumedTargets, instances)
    }

    try {
      return await sendRequest(this.#bus, subjects.localTargets(number), instances, viewDeadlineMs)
    } catch (thrown) {
      throw new PromhiveError(
        'UNAVAILABLE',
        `cannot list the targets of ${name}: ${messageOf(thrown)}. Try again`,
        { node: number },
        thrown,
      )
    }
  }
}

/** The targets with these instances that are tied to a machine. Only such targets have a `labelsHash`. */
function listTargets(targets: readonly WorkItem[], instances: readonly string[]): ListedLocalTarget[] {
  return targets.flatMap(({ job, instance = '', labelsHash, nodeLabel }) => {
    if (labelsHash === undefined || !instances.includes(instance)) return []
    return [{ job, instance, labelsHash, ...(nodeLabel !== undefined && { nodeLabel }) }]
  })
}
