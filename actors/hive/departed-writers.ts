// Frees the series of nodes that have left the hive. Replicas keep a writer's open series in memory until that writer restarts. Once a
// removed node has been down for six hours, the planner appends an empty record in its name to each shard, as if it had restarted. Going
// through the log makes all replicas release the series at the same offset.
import { every, type Clock } from '../../src/ports/clock.ts'
import { WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import type { Log } from '../../cluster/ports.ts'
import { isPlanner, type Membership } from '../membership/membership.ts'
import { abandonedMs } from '../membership/timers.ts'
import { publisherEpochs } from '../storage-shard/shared/publishers.ts'
import type { NodeId } from '../../src/model/ids.ts'

export type DepartedWritersDependencies = Readonly<{ membership: Membership; log: Pick<Log, 'append'>; clock: Clock }>

const downMsMin = 6 * 3_600_000

/** Checks periodically for departed nodes. Returns a function that stops the checks. */
export function releaseDepartedWriters(deps: DepartedWritersDependencies): () => void {
  const { membership, clock } = deps
  const done = new Set<NodeId>()
  const poll = async (): Promise<void> => {
    for (const { number, state } of membership.table.nodes) {
      if (state !== 'left' || membership.sinceHeartbeatMs(number) < downMsMin) done.delete(number)
      else if (isPlanner(membership) && !done.has(number)) {
        // An epoch is a start time in seconds. A time in the middle of the six hours is after the node's last start and before its next.
        const epoch = Math.floor((clock.nowMs() - downMsMin / 2) / 1000)
        if (await supersede(number * publisherEpochs + epoch, deps)) done.add(number)
      }
    }
  }
  return every(clock, abandonedMs, () => void poll())
}

/** Appends an empty record as `publisher` to each shard, which supersedes its node's earlier epochs. Returns whether NATS accepted all. */
export async function supersede(publisher: number, { membership, log, clock }: DepartedWritersDependencies): Promise<boolean> {
  const empty = new WriteBatchBuilder().encode(clock.nowMs())
  const outcomes = await Promise.all(membership.table.rows.map((_, shard) => log.append(shard, empty, { publisher, sequence: 1 })))
  return outcomes.every(({ kind }) => kind === 'ok')
}
