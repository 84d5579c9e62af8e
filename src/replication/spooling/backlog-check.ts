// Checks whether rules can read this node's new samples while it sends a large spool: the records that have waited on
// its disk for NATS. If they cannot, the node leaves its work to others (actors/membership/backlogged-nodes.ts).
//
// Rules cannot read the samples if all replicas of a shard that keep up with its log still lack the spooled records.
// The check polls the nodes over HTTP to find that out, and `confirmOwn` then marks this node as backlogged.
import { pollEveryMs } from '../../../actors/membership/timers.ts'
import { every } from '../../core/ports/clock.ts'
import { ViewPoller, type ViewPollerDependencies } from '../reading/view-poller.ts'
import type { Spool } from './spool.ts'

export type BacklogCheckDependencies = ViewPollerDependencies &
  Readonly<{ spool: Pick<Spool, 'hasBacklog' | 'isApplied'> }>

/** Returns the function that stops the checks. */
export function checkBacklog(deps: BacklogCheckDependencies): () => void {
  const { membership, own, spool, clock } = deps
  const { number, backloggedNodes } = membership
  const poller = new ViewPoller(deps)
  let isChecking = false

  const check = async (): Promise<void> => {
    // Check only the shards with spooled records that replicas have yet to apply
    const shards = [...membership.table.rows.keys()].filter((shard) => !spool.isApplied(shard))
    if (shards.length === 0) return

    const view = await poller.poll(shards, { onlyOwnSpool: true })
    if (shards.some((shard) => view.isBacklogged(shard, number))) backloggedNodes.confirmOwn()
  }

  return every(clock, pollEveryMs, () => {
    // Only a large spool makes the node backlogged, but the checks then continue while the spool shrinks
    const isDue = spool.hasBacklog || backloggedNodes.has(number)
    if (!isDue || isChecking || membership.isPartitioned || own.areLogsDown) return

    isChecking = true
    void check().finally(() => (isChecking = false))
  })
}
