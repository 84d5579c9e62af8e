import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'

/** Options of the silences and of the notification log. */
export type StateOptions = Readonly<{
  clock: Clock
  logger: Logger
  metrics: MetricsRegistry
  /** The state's file, such as `data/silences`; null: the state is only in memory. */
  file: Readonly<{
    disk: Disk
    path: string
    /** Called with the error when the file can no longer be written, and with null when it has all changes again. */
    onProblem?: (problem: string | null) => void
  }> | null
  /** How long entries are kept after their end: `--data.retention`. */
  retentionMs: number
  /** How often the file is rewritten: `--data.maintenance-interval`. */
  maintenanceMs: number
}>

/** State that Alertmanager peers share, such as the silences. cluster/gossip/ exchanges it through this interface. */
export interface GossipedState {
  /** Names the state in messages. */
  readonly key: string
  /** Whether the state consists only of changes, and is left out of exchanges of all states. */
  readonly isTransient?: boolean
  /** Sends a change to the other peers. cluster/gossip/ sets this function. */
  broadcast: (data: Uint8Array) => void
  /** The whole state, for a peer that requests it. */
  encode(): Uint8Array
  /**
   * Stores all entries that are newer than the known ones. Incomplete or invalid entries are skipped and logged.
   * @param passOn whether to send new entries on to the other peers
   */
  merge(data: Uint8Array, passOn: boolean): void
}
