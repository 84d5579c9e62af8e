// A query's last resort for the shards whose in-sync replicas are all down. It tries two kinds of replicas in turn:
//
//   a partial replica   The table lists it, and it follows the log, but has skipped the records that the log had lost.
//   a stale replica     Any other replica on a disk, such as that of a node that was still catching up after a long
//                       absence. It needs neither NATS nor a change of the table, and gets new samples as hints.
//
// What such a replica lacks is added to the query's `gaps`, so clients get a warning. Rules ignore the missed records
// after a warm-up, provided that the replica has the samples from before them, like the server of an HA pair after a
// downtime. Otherwise no sum or rate would page while its range overlaps the missed time.
//
// Hints are records that wait in their writer's spool, and that the writer sends directly to the replicas meanwhile.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Gaps } from '../../storage/shards/shared/gaps.ts'
import type { Operations, ResponseOf } from '../../storage/shards/shared/operations.ts'
import { nodesWithFiles, type Membership } from '../../../actors/membership/membership.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'

export type ReplicaKind = 'partial' | 'stale'

type PartialReadsDependencies = Readonly<{
  membership: Membership
  clock: Clock
  /** Whether a node has lost its work to others, and does not respond. */
  isGone: (node: NodeId) => boolean
}>

type PartialRead<A> = Readonly<{
  gaps: Gaps
  signal: Cancellation | undefined
  /** Runs the query's operation on a node's replicas. */
  read: (node: NodeId, shards: ShardId[], kind: ReplicaKind) => Promise<A[]>
  /**
   * Asks which of a node's replicas have skipped records: until what time samples may be missing, and whether the
   * replica has the samples from before the skipped records.
   */
  requestSkipped: (node: NodeId, shards: ShardId[], kind: ReplicaKind) => Promise<ResponseOf<Operations['lacking']>>
}>

/** How long a replica must have received new samples before rules trust it. By then most targets have been scraped. */
export const warmUpMs = 20_000

export class PartialReads {
  readonly #deps: PartialReadsDependencies
  /** By node: the monotonic time at which a query first found it gone. */
  readonly #goneSinceMs = new Map<NodeId, number>()

  constructor(deps: PartialReadsDependencies) {
    this.#deps = deps
    deps.membership.onChange(() => {
      for (const node of this.#goneSinceMs.keys())
        if (!deps.membership.isTakenOver(node)) this.#goneSinceMs.delete(node)
    })
  }

  /**
   * Returns the responses of the replicas that could be read, and notes the other shards in `query.gaps` as missing.
   */
  async read<A>(shards: readonly ShardId[], query: PartialRead<A>): Promise<A[]> {
    const responses: A[][] = []
    const unread = new Set(shards)

    for (const kind of ['partial', 'stale'] as const) {
      const tryNode = async ([node, nodeShards]: [NodeId | undefined, ShardId[]]): Promise<void> => {
        if (node === undefined) return
        try {
          responses.push(await this.#readNode(node, nodeShards, kind, query))
          for (const shard of nodeShards) unread.delete(shard)
        } catch (thrown) {
          const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
          if (query.signal?.aborted === true || !isUnavailable) throw thrown
        }
      }
      const shardsByNode = Map.groupBy(unread, (shard) => this.#chooseNode(shard, kind))
      await Promise.all(Array.from(shardsByNode, tryNode))
    }

    for (const shard of unread) query.gaps.lacksAll(shard)
    return responses.flat()
  }

  /** The node from which to read this kind of replica; undefined if no such node responds. */
  #chooseNode(shard: ShardId, kind: ReplicaKind): NodeId | undefined {
    const { membership, isGone } = this.#deps
    const { ready, partial = [] } = membership.table.rows[shard]!
    const isResponsive = (node: NodeId): boolean =>
      node === membership.number || (membership.isAlive(node) && !isGone(node))
    if (kind === 'partial') return partial.find(isResponsive)

    // Leave out other nodes with in-sync replicas (`ready`), because they have just failed this query.
    const hasJustFailed = (node: NodeId): boolean => node !== membership.number && ready.includes(node)
    const nodes = nodesWithFiles(membership, shard).filter((node) => isResponsive(node) && !hasJustFailed(node))
    // Prefer a partial replica, which has followed the log, and then the local one, which needs no request.
    const withPartialReplica = nodes.find((node) => partial.includes(node))
    if (withPartialReplica !== undefined) return withPartialReplica
    return nodes.includes(membership.number) ? membership.number : nodes[0]
  }

  async #readNode<A>(node: NodeId, shards: ShardId[], kind: ReplicaKind, query: PartialRead<A>): Promise<A[]> {
    const { gaps } = query
    const untrusted = kind === 'stale' ? this.#untrustedStaleShards(node, shards, gaps) : new Set<ShardId>()

    // A query that needs its whole range skips the replicas that lack a part of it.
    let readable = shards
    if (gaps.needsWholeRange) {
      const completeFromMs = await this.#requestCompleteFrom(node, shards, kind, query)
      const hasWholeRange = (shard: ShardId): boolean => (completeFromMs.get(shard) ?? -Infinity) <= gaps.startMs
      readable = shards.filter((shard) => !untrusted.has(shard) && hasWholeRange(shard))
    }
    const responses = readable.length === 0 ? [] : await query.read(node, readable, kind)

    // Ask after the read, because a replica may have skipped more records meanwhile.
    const completeFromMs = await this.#requestCompleteFrom(node, shards, kind, query)
    for (const shard of shards) {
      if (!readable.includes(shard)) gaps.lacksAll(shard)
      else if (untrusted.has(shard)) gaps.lacksMissed(shard)
      else gaps.lacksBefore(shard, completeFromMs.get(shard) ?? -Infinity)
    }
    return responses
  }

  /** A stale replica may lack samples of any time. Only rules trust it, and only once it gets all new samples. */
  #untrustedStaleShards(node: NodeId, shards: readonly ShardId[], gaps: Gaps): Set<ShardId> {
    const untrusted = new Set<ShardId>()
    for (const shard of shards) {
      const otherReplicaNodes = this.#otherReplicaNodes(shard, node)
      this.#trackGone(otherReplicaNodes)
      const isTrusted = gaps.isOfRule && this.#areGoneForWarmUp(otherReplicaNodes)
      if (!isTrusted) untrusted.add(shard)
    }
    return untrusted
  }

  /** By shard: the time before which the node's replica lacks samples, unless the query may ignore that. */
  async #requestCompleteFrom(
    node: NodeId,
    shards: ShardId[],
    kind: ReplicaKind,
    { gaps, requestSkipped }: PartialRead<unknown>,
  ): Promise<ReadonlyMap<ShardId, number>> {
    const completeFromMs = new Map<ShardId, number>()
    for (const [shard, untilMs, hasOlderSamples = false] of await requestSkipped(node, shards, kind)) {
      // `#untrustedStaleShards` checks the warm-up of a stale replica.
      const isWarm = kind === 'stale' || this.#deps.clock.nowMs() - untilMs >= warmUpMs
      const mayIgnore = gaps.isOfRule && hasOlderSamples && isWarm
      if (!mayIgnore) completeFromMs.set(shard, untilMs)
    }
    return completeFromMs
  }

  /** The other nodes that could ack the shard's records. While all are gone, `node` gets new records as hints. */
  #otherReplicaNodes(shard: ShardId, node: NodeId): NodeId[] {
    const { ready, partial = [] } = this.#deps.membership.table.rows[shard]!
    return [...ready, ...partial].filter((other) => other !== node)
  }

  #trackGone(nodes: readonly NodeId[]): void {
    const { clock, isGone } = this.#deps
    for (const node of nodes) {
      if (!isGone(node)) this.#goneSinceMs.delete(node)
      else if (!this.#goneSinceMs.has(node)) this.#goneSinceMs.set(node, clock.monotonicMs())
    }
  }

  /** Whether all these nodes have been gone for at least `warmUpMs`. */
  #areGoneForWarmUp(nodes: readonly NodeId[]): boolean {
    const nowMs = this.#deps.clock.monotonicMs()
    const goneForMs = (node: NodeId): number => nowMs - (this.#goneSinceMs.get(node) ?? nowMs)
    return nodes.length > 0 && nodes.every((node) => goneForMs(node) >= warmUpMs)
  }
}
