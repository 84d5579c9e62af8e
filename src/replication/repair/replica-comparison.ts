// Compares the blocks of two replicas, to find a loss that has left no damaged file behind, such as a loss from before
// replicas kept lists of their blocks. Replicas usually have the same blocks, which their summaries show. Samples are
// counted only in the ranges where the summaries differ.
//
// A replica's `settled` range is the time whose samples are all in blocks: after what retention has removed, and before
// the head.
//
// Replicas apply retention rules at different moments. So both counts leave out the samples that the local replica may
// have removed because of these rules: those before its `cutoffs`.
import { totalOf } from '../../../protocols/bus/cluster-table.ts'
import type { BlockSummary, ReplicaSummary, TimeSpan } from '../../../protocols/bus/repair-messages.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { cutoffsKey, type Cutoffs } from '../../core/model/retention/cutoffs.ts'
import { operationRequest, readAtLogEnd } from '../peers/operation-request.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { OwnReplicas } from '../reading/replica-responder.ts'
import type { Peers } from '../peers/peers.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { longDeadlineMs } from '../../../actors/membership/timers.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { overlaps } from '../../storage/shards/shared/losses.ts'
import type { Operation } from '../../storage/shards/shared/operations.ts'
import { repairOperations } from '../../storage/shards/shared/repair-operations.ts'

export type ReplicaComparisonDependencies = Readonly<{
  membership: Membership
  workers: StorageWorkers
  /** Reads this node's replicas. */
  own: Pick<OwnReplicas, 'request'>
  peers: Pick<Peers, 'request'>
}>

/** `fingerprint` describes the blocks of both replicas in the range, and changes whenever a block does. */
type Difference = TimeSpan & Readonly<{ fingerprint: string }>

/** A range in which the local replica has fewer samples than the other one. */
type Shortfall = Readonly<{ span: TimeSpan; localSamples: number; otherSamples: number }>

export class ReplicaComparison {
  readonly #deps: ReplicaComparisonDependencies
  /**
   * By shard and other node: the fingerprints of the differences in which this replica lacks nothing, so that their
   * samples are counted only once.
   */
  readonly #harmless = new Map<string, ReadonlySet<string>>()

  constructor(deps: ReplicaComparisonDependencies) {
    this.#deps = deps
  }

  summary(shard: ShardId, node: NodeId): Promise<ReplicaSummary> {
    return this.#request(node, repairOperations.summary, { shard })
  }

  /**
   * The ranges in which this node's replica has fewer samples than that of `node`, newest first. Throws if a deletion
   * interferes.
   */
  async *findShortfalls(shard: ShardId, node: NodeId): AsyncGenerator<Shortfall> {
    const { number } = this.#deps.membership
    const initialSummary = await this.summary(shard, number)
    const cutoffs = this.#cutoffsOf(initialSummary)
    const otherSummary = await this.summary(shard, node)
    const differences = findDifferences(initialSummary, otherSummary, cutoffs)

    // Forget the differences that no longer exist
    const harmlessBefore = this.#harmless.get(`${shard} ${node}`)
    const fingerprints = differences.map(({ fingerprint }) => fingerprint)
    const harmless = new Set(fingerprints.filter((fingerprint) => harmlessBefore?.has(fingerprint)))
    this.#harmless.set(`${shard} ${node}`, harmless)

    for (const { fingerprint, ...span } of differences.toReversed()) {
      if (harmless.has(fingerprint)) continue
      // Counts are comparable only while the whole range is in blocks and has no known loss. Counting takes long, so
      // this is checked again after each count
      const checkComparable = (summary: ReplicaSummary): boolean => {
        const { deletions, settled, losses } = summary
        const hasNewDeletion = deletions !== initialSummary.deletions
        const haveCutoffsMoved = cutoffsKeyIn(span, this.#cutoffsOf(summary)) !== cutoffsKeyIn(span, cutoffs)
        if (hasNewDeletion || haveCutoffsMoved)
          throw new PromhiveError('UNAVAILABLE', `samples of shard ${shard} were deleted meanwhile`)

        const isInBlocks = settled.startMs <= span.startMs && settled.endMs >= span.endMs
        return isInBlocks && !losses.some((loss) => overlaps(loss, span))
      }
      if (!checkComparable(initialSummary)) continue

      // The other replica counts first. When the local replica counts, it then has all records that the other had, and
      // no deletion that the other lacked.
      const otherSamples = await this.#request(node, repairOperations.countSamples, { shard, span, cutoffs })
      if (!checkComparable(await this.summary(shard, number))) continue
      const localSamples = await this.#request(number, repairOperations.countSamples, { shard, span, cutoffs })
      if (localSamples >= otherSamples) harmless.add(fingerprint)
      else if (checkComparable(await this.summary(shard, number))) yield { span, localSamples, otherSamples }
    }
  }

  /**
   * The cutoffs that counts must respect. None once no member has retention rules any more, so that a repair restores
   * the samples that another replica still has.
   */
  #cutoffsOf({ cutoffs = [], hasExtension }: ReplicaSummary): Cutoffs {
    const hasRules = currentNodes(this.#deps.membership.table).some((node) => node.retentionRules !== undefined)
    return hasRules || hasExtension ? cutoffs : []
  }

  /** Runs an operation on a replica that has reached the end of the log. */
  async #request<Q extends Readonly<{ shard: ShardId }>, A>(
    node: NodeId,
    operation: Operation<Q, A | null>,
    request: Q,
  ): Promise<A> {
    const { membership, workers, own: replicaReader, peers } = this.#deps
    const { shard } = request
    // The replica must also have applied all that the local one has
    const offsets = [workers.appliedTo(shard)]
    const readOptions = { ...readAtLogEnd([shard], totalOf(membership.table)), offsets }
    const responses = await (node === membership.number
      ? replicaReader.request(operation, request, readOptions)
      : peers.request(node, operationRequest(operation, request, readOptions), longDeadlineMs))
    // Each storage worker responds, with null unless it has the shard
    const response = responses.find((candidate) => candidate !== null)
    if (response === undefined) throw new PromhiveError('UNAVAILABLE', `node ${node} has no replica of shard ${shard}`)
    return response
  }
}

/**
 * The ranges in which the other replica has a block that the local replica lacks, within the local replica's settled
 * times. Oldest first.
 */
function findDifferences(local: ReplicaSummary, other: ReplicaSummary, cutoffs: Cutoffs): Difference[] {
  const blockIdOf = ({ ulid, samples, tombstones }: BlockSummary): string => `${ulid} ${samples} ${tombstones}`
  const localBlockIds = new Set(local.blocks.map(blockIdOf))
  const missingBlocks = other.blocks.filter((block) => !localBlockIds.has(blockIdOf(block)))
  const spans = missingBlocks
    .map(({ startMs, endMs }) => ({
      startMs: Math.max(startMs, local.settled.startMs),
      endMs: Math.min(endMs, local.settled.endMs),
    }))
    .filter(({ startMs, endMs }) => startMs <= endMs)
    .sort((a, b) => a.startMs - b.startMs)

  return spans.map((span) => {
    const idsInSpan = ({ blocks }: ReplicaSummary): string[] =>
      blocks.filter((block) => overlaps(block, span)).map(blockIdOf)
    const blockIds = [idsInSpan(local), idsInSpan(other)]
    return { ...span, fingerprint: JSON.stringify([span, blockIds, cutoffsKeyIn(span, cutoffs)]) }
  })
}

/** Describes the cutoffs that affect a time range, as a string that is easy to compare. */
function cutoffsKeyIn({ startMs, endMs }: TimeSpan, cutoffs: Cutoffs): string {
  // A span includes its end, but the range of `cutoffsKey` does not
  return cutoffsKey(cutoffs, startMs, endMs + 1)
}
