// Keeps remote write in order across a split. A shard (the parent) gives half of its series to a new shard (the child).
// A series that moves to the child has its older samples in the parent's log and its newer ones in the child's, and
// each log has its own sender. Receivers reject samples that are out of order, so the child sends nothing to an
// endpoint until its parent, and any earlier ancestor, has sent that endpoint everything from before its split.
//
// If NATS loses the parent's log before it is sent, the parent's sender rebuilds it from stored samples
// (stored-records.ts). The parent's replicas no longer have the series that moved, so their samples are read from the
// child (`movedSamples`).
import { splitLogOf } from '../../../cluster/placement/plan-splits.ts'
import type { VersionedValue } from '../../../cluster/ports.ts'
import { logStartOf } from '../../../protocols/bus/cluster-table.ts'
import type { ShardId } from '../../core/model/ids.ts'
import { parentOf } from '../../../protocols/bus/shard-numbers.ts'
import { operationRequest } from '../peers/operation-request.ts'
import { leaderOf, type Membership } from '../../../actors/membership/membership.ts'
import type { Progress, Section } from '../../storage/remote-write/sections.ts'
import { longDeadlineMs } from '../../../actors/membership/timers.ts'
import { operations, type SamplesRequest, type SeriesColumns } from '../../storage/shards/shared/operations.ts'
import type { Peers } from '../peers/peers.ts'
import {
  absentVersion,
  firstUnsentOffset,
  noOwner,
  progressTo,
  readSent,
  type VersionedSent,
} from './sent-positions.ts'

export type SplitSendingDependencies = Readonly<{
  shard: ShardId
  membership: Pick<Membership, 'number' | 'table' | 'isAlive'>
  request: Peers['request']
  /** A shard's progress as NATS stores it: the positions of all its endpoints (sent-positions.ts). */
  sent: (shard: ShardId) => VersionedValue
}>

/**
 * `movedSamples` reads up to this long after the time of the split, because clocks differ. Both shards may then send
 * some samples.
 */
const overlapMs = 5_000

/**
 * The child of `ancestor` with which the series of `shard` split off: `shard` itself, or one of its ancestors. Null if
 * `shard` does not descend from `ancestor`. A child always has a higher number than its parent.
 */
function childLeadingTo(shard: ShardId, ancestor: ShardId): ShardId | null {
  if (shard <= ancestor) return null

  let child = shard
  while (parentOf(child) > ancestor) child = parentOf(child)
  return parentOf(child) === ancestor ? child : null
}

export class SplitSending {
  readonly #deps: SplitSendingDependencies
  /** The keys of the endpoints to which the ancestors have sent everything from before the split. */
  readonly #allowedKeys = new Set<string>()

  constructor(deps: SplitSendingDependencies) {
    this.#deps = deps
  }

  /**
   * The initial progress of a new shard: each of its parent's endpoints starts at `first`. Null if the parent has no
   * stored progress. No node sends the shard yet, and NATS has no value for it.
   */
  async initial(first: number): Promise<VersionedSent | null> {
    const { shard, sent } = this.#deps
    const parent = await readSent(sent(parentOf(shard)))
    if (parent === null) return null

    // A position is an offset and an entry within that record. With `sending` equal to `done`, no request is in flight.
    const firstEntry = 0
    const start = [Float64Array.of(first, firstEntry)]
    const endpoints = new Map<string, Progress>()
    for (const [key, { section }] of parent.endpoints) endpoints.set(key, { done: start, sending: start, section })
    return { owner: noOwner, version: absentVersion, endpoints }
  }

  /** Whether the shard may send to the endpoint with this key yet. Throws UNAVAILABLE if NATS does not respond. */
  async allows(key: string, section?: Section): Promise<boolean> {
    const { membership, sent } = this.#deps
    // Walk up from this shard through its ancestors.
    for (let shard = this.#deps.shard; !this.#allowedKeys.has(key); shard = parentOf(shard)) {
      // The log with which a split has begun this shard; undefined for a shard that the hive was founded with
      const split = splitLogOf(membership.table.rows[shard]!)
      if (split === undefined) break

      const parent = await readSent(sent(parentOf(shard)))
      if (parent === null) return false

      // `split.base` is the parent's offset at the split. Passing that offset is not enough if the parent's log was
      // lost: rebuilt records have higher offsets (stored-records.ts), even for samples from before the split. So the
      // parent must also have reached its current log.
      const parentLogStart = logStartOf(membership.table.rows[parentOf(shard)]!)
      const offsetToReach = Math.max(split.base + 1, parentLogStart)
      const parentPositions = progressTo(parent, key, section)
      if (parentPositions.some((positions) => firstUnsentOffset(positions) < offsetToReach)) return false
    }

    this.#allowedKeys.add(key)
    return true
  }

  /**
   * Fetches the samples in a time range that were in this shard's log, but now belong to shards that have split off
   * from it. Throws UNAVAILABLE.
   */
  async movedSamples(range: SamplesRequest): Promise<SeriesColumns[]> {
    const { shard, membership, request } = this.#deps
    const { rows } = membership.table
    const read = async (other: ShardId): Promise<readonly SeriesColumns[]> => {
      const child = childLeadingTo(other, shard)
      const splitMs = child === null ? undefined : splitLogOf(rows[child]!)?.splitMs
      if (splitMs === undefined || splitMs + overlapMs < range.startMs) return []

      const question = { ...range, endMs: Math.min(range.endMs, splitMs + overlapMs) }
      // The replica has had these samples since the split. So it need not reach any offset or look up the end of its
      // log, and may respond without NATS, as in a query's last attempt.
      const options = { shards: [other], total: rows.length, offsets: [0], isLookedUp: false, isLastAttempt: true }
      const message = operationRequest(operations.samples, question, options)
      const responses = await request(leaderOf(membership, other), message, longDeadlineMs)
      return responses.flat()
    }

    const seriesByShard = await Promise.all(Array.from(rows.keys(), read))
    return seriesByShard.flat()
  }
}
