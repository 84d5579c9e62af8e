// Deletes this node's replicas. replica-removal.ts has the rule; this file collects the evidence for it from NATS and
// from the other nodes, because the table alone may be out of date.
import { withLearner } from '../../../actors/membership/replica-changes.ts'
import { requestDeadlineMs, slowRetryMs } from '../../../actors/membership/timers.ts'
import { nodeOf, totalOf } from '../../../protocols/bus/cluster-table.ts'
import { assert } from '../../base/assert.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { NodeId, ShardId } from '../../model/ids.ts'
import { beginsWithGap, gapsIn, isGap, lossesOf } from '../../storage/shared/losses.ts'
import { operations } from '../../storage/shared/operations.ts'
import { testQuery } from '../maintenance/test-query.ts'
import { operationRequest } from '../peers/operation-request.ts'
import { sourcesOf, type LocalReplicas, type ShardReplicasDependencies } from './local-replicas.ts'
import { mayDelete, type Removal } from './replica-removal.ts'

export class ReplicaDropper {
  readonly #deps: ShardReplicasDependencies
  readonly #local: LocalReplicas

  constructor(deps: ShardReplicasDependencies, local: LocalReplicas) {
    this.#deps = deps
    this.#local = local
  }

  /** Drops a replica that the table does not list, once enough other nodes have confirmed that they are in sync. */
  async dropSurplus(shard: ShardId): Promise<void> {
    const { membership, clock } = this.#deps
    const removal = { kind: 'surplus', inSync: await this.inSyncElsewhere(shard) } as const
    if (!this.#local.of(shard).isHandedOver) await this.checkLogHasRecords(shard)

    // As a learner, the node keeps its samples of the gap. The others fetch them before the planner removes a replica.
    if (await this.#mayFillGap(shard, removal.inSync))
      await membership.changeLogs(shard, (row) => withLearner(row, membership.number))
    else if (mayDelete(membership, shard, removal)) await this.drop(shard, removal)
    else await clock.sleep(slowRetryMs)
  }

  async drop(shard: ShardId, removal: Removal): Promise<void> {
    const { membership, workers, hiveLog, logger } = this.#deps
    assert(mayDelete(membership, shard, removal), `a needed replica of shard ${shard} is deleted as ${removal.kind}`)
    assert(
      this.#local.of(shard).life.hasTag('moving'),
      `the replica of shard ${shard} is deleted while it serves queries`,
    )

    // The next copy reuses the blocks
    const keepsBlocks = removal.kind === 'replaced' || removal.kind === 'incomplete'
    this.#local.of(shard).drops++
    await workers.drop(shard, keepsBlocks)
    hiveLog.forget(shard)
    logger.info(
      { shard },
      keepsBlocks
        ? 'The replica of a shard is replaced by a new one'
        : 'The replica of a shard is dropped: other nodes have it',
    )
  }

  /** The other nodes whose in-sync replica has reached the end of the log, and all records of the local replica. */
  async inSyncElsewhere(shard: ShardId): Promise<NodeId[]> {
    const { membership, peers, hiveLog, workers } = this.#deps
    const { end } = await hiveLog.status.refresh(shard)
    // NATS reports a lost log as empty, so the local replica may be further ahead.
    const offset = Math.max(end, workers.positionOf(shard)?.offset ?? 0)
    const about = {
      shards: [shard],
      total: totalOf(membership.table),
      offsets: [offset],
      isLookedUp: false,
      isLastAttempt: false,
    }
    // The result is ignored: a replica responds to any read only when it has reached the offset.
    const request = operationRequest(operations.lacking, null, about)

    const nodes = sourcesOf(membership, shard)
    const outcomes = await Promise.allSettled(nodes.map((node) => peers.request(node, request, requestDeadlineMs)))
    return nodes.filter((_, i) => outcomes[i]!.status === 'fulfilled')
  }

  /** Throws if the replica may hold the only copy of some records. */
  async checkLogHasRecords(shard: ShardId): Promise<void> {
    const { workers, hiveLog } = this.#deps
    const { end } = await hiveLog.status.refresh(shard)
    if (end < workers.receivedTo(shard) || !this.#local.isInUse(shard))
      throw new PromhiveError('UNAVAILABLE', `the log lacks records of shard ${shard} that this node has`, { shard })
  }

  /** Whether these nodes have lost history that this node's replica, which they replaced in its absence, may have. */
  async #mayFillGap(shard: ShardId, nodes: readonly NodeId[]): Promise<boolean> {
    const { membership, peers, workers } = this.#deps
    const { table, number } = membership
    const hasHistory = !beginsWithGap(gapsIn(workers.losses.all, shard))
    if (!hasHistory || this.#local.of(shard).isGivenUp || nodeOf(table, number)?.state !== 'member') return false

    // A replica with a gap refuses the test query, and names the gap in its error.
    const about = { shards: [shard], total: totalOf(table), offsets: [0], isLookedUp: false, isLastAttempt: false }
    const request = operationRequest(operations.labelNames, testQuery, about)
    for (const node of nodes) {
      try {
        await peers.request(node, request, requestDeadlineMs)
      } catch (thrown) {
        if (lossesOf(thrown).length === 0) throw thrown
        if (lossesOf(thrown).some(isGap)) return true
      }
    }
    return false
  }
}
