// A query's last resort for the shards whose in-sync replicas are all down. It reads, and records the gaps of:
//
//   a partial replica   The table lists it, and it follows the log, but has skipped the records that the log had lost.
//   a stale replica     Any other replica on a disk, such as that of a node that was still catching up after a long
//                       absence. It needs neither NATS nor a change of the table, and gets new samples as hints.
//
// Clients get a warning. Rules soon evaluate on a replica with history as if it were complete, like the server of an HA
// pair after a downtime. Otherwise no sum or rate would page while its range overlaps the gap.
import type { Cancellation } from '../../base/cancel.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Gaps } from '../../storage/shared/gaps.ts'
import type { Operations, ResponseOf } from '../../storage/shared/operations.ts'
import { nodesWithFiles, type Membership } from '../../../actors/membership/membership.ts'
import type { NodeId, ShardId } from '../../model/ids.ts'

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
  lacking: (node: NodeId, shards: ShardId[], kind: ReplicaKind) => Promise<ResponseOf<Operations['lacking']>>
}>

/** How long rules distrust a replica after its gap, so that most targets have been scraped into it. */
const warmUpMs = 20_000

export class PartialReads {
  readonly #deps: PartialReadsDependencies
  /** By node: the monotonic time at which a query first found it gone. */
  readonly #goneMs = new Map<NodeId, number>()

  constructor(deps: PartialReadsDependencies) {
    this.#deps = deps
    deps.membership.onChange(() => {
      for (const node of this.#goneMs.keys()) if (!deps.membership.isTakenOver(node)) this.#goneMs.delete(node)
    })
  }

  async read<A>(shards: readonly ShardId[], query: PartialRead<A>): Promise<A[]> {
    const responses: A[][] = []
    const unread = new Set(shards)

    for (const kind of ['partial', 'stale'] as const) {
      const readNode = async ([node, share]: [NodeId | undefined, ShardId[]]): Promise<void> => {
        if (node === undefined) return
        try {
          responses.push(await this.#readNode(node, share, kind, query))
          for (const shard of share) unread.delete(shard)
        } catch (thrown) {
          const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
          if (query.signal?.aborted === true || !isUnavailable) throw thrown
        }
      }
      const shares = Map.groupBy(unread, (shard) => this.#nodeFor(shard, kind))
      await Promise.all(Array.from(shares, readNode))
    }

    for (const shard of unread) query.gaps.lacksAll(shard)
    return responses.flat()
  }

  #nodeFor(shard: ShardId, kind: ReplicaKind): NodeId | undefined {
    const { membership, isGone } = this.#deps
    const { ready, partial = [] } = membership.table.rows[shard]!
    const responds = (node: NodeId): boolean =>
      node === membership.number || (membership.isAlive(node) && !isGone(node))
    if (kind === 'partial') return partial.find(responds)

    // The other nodes with in-sync replicas have just failed this query
    const nodes = nodesWithFiles(membership, shard).filter(
      (node) => responds(node) && (node === membership.number || !ready.includes(node)),
    )
    return nodes.find((node) => partial.includes(node)) ?? nodes.find((node) => node === membership.number) ?? nodes[0]
  }

  async #readNode<A>(node: NodeId, shards: ShardId[], kind: ReplicaKind, query: PartialRead<A>): Promise<A[]> {
    const { gaps } = query
    const mayLackAny = new Set(
      kind === 'stale' ? shards.filter((shard) => !(this.#getsAllWrites(shard, node) && gaps.isOfRule)) : [],
    )

    // A query that needs its whole range skips the replicas that lack a part of it
    const before = gaps.needsWholeRange ? await this.#gapEnds(node, shards, kind, query) : new Map<ShardId, number>()
    const hasWholeRange = (shard: ShardId): boolean =>
      !mayLackAny.has(shard) && (before.get(shard) ?? -Infinity) <= gaps.startMs
    const used = gaps.needsWholeRange ? shards.filter(hasWholeRange) : shards
    const found = used.length === 0 ? [] : await query.read(node, used, kind)

    // A replica that was read leaves a gap before its first samples, and a skipped one over the whole range
    const after = await this.#gapEnds(node, shards, kind, query)
    for (const shard of shards) {
      if (!used.includes(shard)) gaps.lacksAll(shard)
      else if (mayLackAny.has(shard)) gaps.lacksMissed(shard)
      else gaps.lacksBefore(shard, after.get(shard) ?? -Infinity)
    }
    return found
  }

  /** By shard: the time before which the node's replica lacks samples, unless the query may ignore that. */
  async #gapEnds(
    node: NodeId,
    shards: ShardId[],
    kind: ReplicaKind,
    { gaps, lacking }: PartialRead<unknown>,
  ): Promise<ReadonlyMap<ShardId, number>> {
    const ends = new Map<ShardId, number>()
    for (const [shard, untilMs, hasHistory = false] of await lacking(node, shards, kind)) {
      const isWarm = kind === 'stale' || this.#deps.clock.nowMs() - untilMs >= warmUpMs
      if (!(gaps.isOfRule && hasHistory && isWarm)) ends.set(shard, untilMs)
    }
    return ends
  }

  /** Whether no other node has acked the shard's records for a while, so that writers send them to `node` as hints. */
  #getsAllWrites(shard: ShardId, node: NodeId): boolean {
    const { membership, clock, isGone } = this.#deps
    const { ready, partial = [] } = membership.table.rows[shard]!
    const others = [...ready, ...partial].filter((other) => other !== node)
    const nowMs = clock.monotonicMs()
    for (const other of others) {
      if (!isGone(other)) this.#goneMs.delete(other)
      else if (!this.#goneMs.has(other)) this.#goneMs.set(other, nowMs)
    }
    return others.length > 0 && others.every((other) => nowMs - (this.#goneMs.get(other) ?? nowMs) >= warmUpMs)
  }
}
