// Keeps a starting node out of a hive in which a member is more than one release behind. Members that are down do not
// count, so that all nodes can be stopped and upgraded together. If such a member returns later, it gets no work
// (work/working-nodes.ts).
import { subscribe } from '../../cluster/messaging.ts'
import type { Bus } from '../../cluster/ports.ts'
import { scopeOf, type ClusterNode } from '../../protocols/bus/cluster-table.ts'
import type { Heartbeat } from '../../protocols/bus/heartbeat.ts'
import { isTooOld, upgradeAdvice } from '../../protocols/bus/protocol.ts'
import { subjects } from '../../protocols/bus/subjects.ts'
import { currentNodes } from '../../protocols/http/node-states.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { LocalTable } from './local-table.ts'
import { scopedBus } from './scoped-bus.ts'
import { heartbeatEveryMs } from './timers.ts'

const listenMs = 3 * heartbeatEveryMs

/**
 * Throws CONFIG_INVALID if a member that is too old sends heartbeats. Waits only if the table lists such a member.
 * @param localNode undefined for a new node.
 */
export async function checkReleases(
  localTable: LocalTable,
  localNode: NodeId | undefined,
  { bus, clock }: Readonly<{ bus: Bus; clock: Clock }>,
): Promise<void> {
  const otherMembers = (): ClusterNode[] => currentNodes(localTable.table!).filter(({ number }) => number !== localNode)
  if (!otherMembers().some((node) => isTooOld(node))) return

  const heartbeats = new Map<NodeId, Heartbeat>()
  const hiveBus = scopedBus(bus, scopeOf(localTable.table!))
  const unsubscribe = subscribe(hiveBus, subjects.heartbeat, (heartbeat) => heartbeats.set(heartbeat.number, heartbeat))
  await clock.sleep(listenMs)
  unsubscribe()

  // A member may have been upgraded meanwhile. Without NATS, the table from before the wait has to do
  await localTable.refresh().catch(() => {})
  const names = otherMembers()
    .filter((node) => heartbeats.has(node.number) && isTooOld(node, heartbeats.get(node.number)))
    .map(({ name }) => name)
  if (names.length > 0) throw new PromhiveError('CONFIG_INVALID', `cannot join the hive: ${upgradeAdvice(names)}`)
}
