// Collects the appends that a query must not see (src/storage/shared/isolation.ts). In a hive, every node writes, so each query
// requests their lists. A list that was published in advance would hide samples that have been acknowledged since.
import type { Bus } from '../../ports.ts'
import { allRead, recordFormats } from '../../../protocols/bus/cluster-table.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { HiddenAppends, Isolation } from '../../../src/storage/shared/isolation.ts'

type Hive = Readonly<{ bus: Bus; membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'isPartitioned'> }>

const deadlineMs = 500
/** How long a node that has not responded is skipped, so that not every query waits for the deadline. */
const skipMs = 3_000

const subjectOf = (node: number): string => `hive.appends.${node}`

/** Serves the other nodes until the bus is closed. The returned function never rejects. @param hive null for a lone node. */
export function isolationSource(own: () => HiddenAppends, clock: Clock, hive: Hive | null): () => Promise<Isolation> {
  if (hive === null) return async () => [own()]
  const { bus, membership } = hive
  bus.subscribe(subjectOf(membership.number), (_, reply) => reply.send({ body: own() }))
  const skippedUntilMs = new Map<number, number>()
  const request = async (node: number): Promise<Isolation> => {
    if (node === membership.number || !membership.isAlive(node) || clock.monotonicMs() < (skippedUntilMs.get(node) ?? 0)) return []
    try {
      return [(await bus.request(subjectOf(node), { body: null }, deadlineMs)).body as HiddenAppends]
    } catch {
      skippedUntilMs.set(node, clock.monotonicMs() + skipMs)
      return []
    }
  }
  return async () => {
    const { table, isPartitioned } = membership
    // The replicas of an older node would show their part of what the others hide
    if (!allRead(table, recordFormats.isolation)) return []
    const others = isPartitioned ? [] : await Promise.all(table.nodes.map(({ number }) => request(number)))
    return [own(), ...others.flat()]
  }
}
