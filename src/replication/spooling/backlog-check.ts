// Checks whether rules can read this node's new samples while it sends a large spool: the records that have waited on
// its disk for NATS. If they cannot, the node leaves its work to others (actors/membership/backlogged-nodes.ts).
//
// Rules cannot read the samples if all replicas of a shard that keep up with its log still lack the spooled records.
// The check asks the nodes over HTTP whether that is so, and then marks this node as backlogged.
import { pollEveryMs } from '../../../actors/membership/timers.ts'
import { every } from '../../core/ports/clock.ts'
import { ViewPoller, type ViewPollerDependencies } from '../reading/view-poller.ts'
import type { Spool } from './spool.ts'

export type BacklogCheckDependencies = ViewPollerDependencies &
  Readonly<{ spool: Pick<Spool, 'hasBacklog' | 'isApplied'> }>

/** Returns the function that stops the checks. */
export function checkBacklog(deps: BacklogCheckDependencies): () => void {
  const { membership, own: localReplicas, spool, clock } = deps
  const { number: localNode, backloggedNodes } = membership
  const poller = new ViewPoller(deps)
  let isChecking = false

  const check = async (): Promise<void> => {
    // Check only the shards with spooled records that replicas have yet to apply
    const shards = [...membership.table.rows.keys()].filter((shard) => !spool.isApplied(shard))
    if (shards.length === 0) return

    const view = await poller.poll(shards, { onlyOwnSpool: true })
    const isBacklogged = shards.some((shard) => view.isBacklogged(shard, localNode))
    // Marks this node for a limited time, so each check has to confirm the mark
    if (isBacklogged) backloggedNodes.confirmOwn()
  }

  return every(clock, pollEveryMs, () => {
    // Only a large spool makes the node backlogged, but the checks then continue while the spool shrinks
    const needsCheck = spool.hasBacklog || backloggedNodes.has(localNode)
    if (!needsCheck || isChecking) return
    const isNatsUnavailable = membership.isPartitioned || localReplicas.areLogsDown
    if (isNatsUnavailable) return

    isChecking = true
    void check().finally(() => {
      isChecking = false
    })
  })
}
