// What the receiver of remote write needs from the server to choose between the servers of an HA pair.
import { hiveSupports } from '../../../../protocols/bus/older-members.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { pairElections } from '../../../replication/writing/pair-elections.ts'
import type { ApiBackend } from '../../../web/api/prometheus/backend.ts'
import type { Hive } from '../../hive/join.ts'

/**
 * In a hive, this call also starts to respond to other nodes' requests for elections.
 * @param hive null for a lone node.
 * @param headBytes the memory for series.
 */
export function pairsBackend(
  clock: Clock,
  hive: Pick<Hive, 'bus' | 'membership'> | null,
  headBytes = Infinity,
): ApiBackend['pairs'] {
  return {
    // In a hive, each of these two depends on a feature that the releases of all members must have
    isSupported: () => hiveSupports(hive, 'replicaTags'),
    isElecting: () => hiveSupports(hive, 'origins'),
    elect: pairElections(clock, hive, headBytes),
  }
}
