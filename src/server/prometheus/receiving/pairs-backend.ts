// What the receiver of remote write needs from the server to choose between the servers of an HA pair.
import type { Clock } from '../../../core/ports/clock.ts'
import { pairElections } from '../../../replication/writing/pair-elections.ts'
import type { ApiBackend } from '../../../web/api/prometheus/backend.ts'
import type { Hive } from '../../hive/join.ts'

/**
 * An election decides which server of a pair has its samples stored. In a hive, this call also starts to respond to
 * other nodes' requests for elections.
 * @param hive null for a lone node.
 * @param headBytes the memory for series.
 */
export function pairsBackend(
  clock: Clock,
  hive: Pick<Hive, 'bus' | 'membership'> | null,
  headBytes = Infinity,
): ApiBackend['pairs'] {
  return { elect: pairElections(clock, hive, headBytes) }
}
