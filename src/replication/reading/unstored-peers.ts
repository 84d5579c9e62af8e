// Chooses the nodes from which rules read samples that are only in memory (src/storage/unstored/). Nodes scrape and
// evaluate for each other, so if all disks are full, no node alone has what its rules need.
import type { Membership } from '../../../actors/membership/membership.ts'
import { nodeSupports } from '../../../protocols/bus/protocol.ts'
import type { UnstoredResponse } from '../../../protocols/bus/unstored-samples.ts'
import { otherNodes } from '../../../protocols/http/node-states.ts'
import type { NodeId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { SelectOnNode } from '../../storage/unstored/queryable.ts'
import { keepAfterFaultMs } from '../../storage/unstored/unstored-samples.ts'
import type { Peers } from '../peers/peers.ts'

export type UnstoredPeersDependencies = Readonly<{
  membership: Pick<Membership, 'number' | 'table' | 'fullNodes' | 'isTakenOver'>
  request: Peers['request']
  clock: Pick<Clock, 'monotonicMs'>
}>

const deadlineMs = 2_500
const noSamples: UnstoredResponse = { selected: [], sinceMs: null }

export class UnstoredPeers {
  readonly #deps: UnstoredPeersDependencies
  /** When each node was last known to be full, on the monotonic clock. */
  readonly #lastFullMs = new Map<NodeId, number>()

  constructor(deps: UnstoredPeersDependencies) {
    this.#deps = deps
  }

  /** @param isClockSetBack whether the hive repeats a time, so that all nodes have samples in memory. */
  list(isClockSetBack: boolean): SelectOnNode[] {
    const { membership, clock, request } = this.#deps
    const nowMs = clock.monotonicMs()
    return otherNodes(membership.table, membership.number).flatMap(({ number: node }): SelectOnNode[] => {
      const isFull = membership.fullNodes.has(node)
      if (isFull) this.#lastFullMs.set(node, nowMs)
      const wasFull = nowMs - (this.#lastFullMs.get(node) ?? -Infinity) < keepAfterFaultMs
      if (!(wasFull || isClockSetBack) || membership.isTakenOver(node)) return []

      // A node that stores samples again only fills a gap in the past. One of an older release has nothing in memory
      const fallback = isFull || isClockSetBack ? null : noSamples
      if (!nodeSupports(membership.table, node, 'unstoredSamples')) return [async () => noSamples]
      return [(selections) => request(node, { kind: 'unstored', selections }, deadlineMs).catch(() => fallback)]
    })
  }
}
