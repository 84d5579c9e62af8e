// The losses for which replicas have refused one query. The query avoids these replicas, and reads such a replica only
// if no other is left.
import type { Loss } from '../../../protocols/bus/repair-messages.ts'
import type { NodeId, ShardId } from '../../model/ids.ts'
import type { Gaps } from '../../storage/shared/gaps.ts'
import { isGap, lossesOf, refuseLosses } from '../../storage/shared/losses.ts'

export class QueryLosses {
  readonly #gaps: Gaps | undefined
  readonly #byNode = new Map<NodeId, readonly Loss[]>()

  constructor(gaps: Gaps | undefined) {
    this.#gaps = gaps
  }

  /** Returns whether a node's error is a refusal because of losses. */
  note(node: NodeId, thrown: unknown): boolean {
    const losses = lossesOf(thrown)
    this.#byNode.set(node, [...(this.#byNode.get(node) ?? []), ...losses])
    return losses.length > 0
  }

  has(shard: ShardId, node: NodeId): boolean {
    return this.#of(shard, node).length > 0
  }

  /**
   * Notes the losses of the chosen replica as gaps, and returns them; null if the shard must be left out. Throws
   * without `gaps`. Only clients are told of missed records: see `isGap`.
   */
  accept(shard: ShardId, node: NodeId): readonly Loss[] | null {
    const losses = this.#of(shard, node)
    const isOfClient = this.#gaps?.isOfRule === false
    const noted = losses.filter((loss) => isOfClient || !isGap(loss))
    if (this.#gaps === undefined) refuseLosses(noted)
    for (const loss of noted) this.#gaps!.lacksSpan(loss)
    return !noted.every(isGap) && this.#gaps!.needsWholeRange ? null : losses
  }

  #of(shard: ShardId, node: NodeId): readonly Loss[] {
    return this.#byNode.get(node)?.filter((loss) => loss.shard === shard) ?? []
  }
}
