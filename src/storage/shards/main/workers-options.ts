// The settings and callbacks of the storage workers (workers.ts).
import type { CollectGarbage } from '../../../core/base/query-memory/account.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Rng } from '../../../core/base/rng.ts'
import type { Compute, WorkerEntry } from '../../../core/ports/compute.ts'
import type { WorkerSetup } from '../shared/worker-protocol.ts'
import type { OtherReplicas } from './other-replicas.ts'

/** Progress at startup: the number of records to replay, and how many of them are applied. */
export type ReplayProgress = { total: number; done: number }

export type WorkersOptions = Readonly<{
  /** Updated during the replay. */
  replay: ReplayProgress
  compute: Compute
  entry: WorkerEntry
  clock: Clock
  /** Directory of the log, for messages about it. */
  logDirectory: string
  random: Pick<Rng, 'next'>
  logger: Logger
  /** `residentBytesMax` and `exemplarsMax` are for all workers together. */
  setup: Omit<WorkerSetup, 'worker' | 'workers' | 'shards' | 'cancelFlags' | 'labelStamps' | 'queryPool'>
  /** Runs a full garbage collection in the main thread. */
  collectGarbage?: CollectGarbage | undefined
  /** Measures how far the process is below its memory limit. */
  freeBytes?: (() => number) | undefined
  /** The number of workers at the start. */
  workers: number
  /** The maximum number of workers after a resize. Default: `workers`. */
  workersMax?: number
  /** The shards to open at startup. Default: all. */
  held?: readonly number[]
  /** Called after every attempt to trim the log. */
  onTrimmed: (durationMs: number, failed: boolean) => void
  /**
   * Called for every applied record. `refusals` encodes its rejected samples, and is null if there are none.
   * `publisher` is its writer. `modulus` is the power of two by which its shard now selects series; a split doubles it.
   */
  onApplied: (shard: number, offset: number, refusals: Uint32Array | null, publisher: number, modulus: number) => void
  /** Called with the estimated memory of all heads when it may have changed. */
  onHeadBytes?: (bytes: number) => void
  /** Set only in a hive. There, a gap in a log need not mean lost data, because other nodes have replicas. */
  others?: OtherReplicas
}>
