// The types that the parts of a storage worker share: its state, and the signature and context of request handlers.
import type { CollectGarbage } from '../../../core/base/query-memory/account.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import type { Steps } from '../../../core/base/steps.ts'
import type { ResponseOf, Operations, RequestOf } from '../shared/operations.ts'
import type { WorkerSetup, WorkerStatus } from '../shared/worker-protocol.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { SharedPages } from '../../../core/base/memory/shared-pages.ts'
import type { Shard } from './shard.ts'
import type { Random } from '../../../core/ports/random.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { ExemplarRing } from '../../tsdb/head/exemplars.ts'
import type { Head } from '../../tsdb/head/head.ts'
import type { HintedRecords } from './hints/hinted-records.ts'
import type { BlockCompaction } from './block-compaction.ts'
import type { BlockDeletions } from './block-deletions.ts'
import type { HeadCuts } from './head-cuts.ts'
import type { WorkerBlocks } from './blocks.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { MemoryAccount, ThreadMemory } from '../../../core/base/query-memory/account.ts'
import type { QueriedMetrics } from './queried-metrics.ts'
import type { Manifests } from './repair/manifests.ts'
import type { BlockDamage } from './repair/block-damage.ts'
import type { Scrub } from './repair/scrub.ts'
import type { ChangeLog } from './change-log.ts'
import type { RecentSamples } from './recent-samples.ts'

/** `nextTurn` runs a function after the pending messages have been handled. Default: a timer without delay. */
export type WorkerPorts = Readonly<{
  disk: Disk
  clock: Clock
  random: Random
  nextTurn?: (task: () => void) => void
  collectGarbage?: CollectGarbage
  /** Measures this thread's array buffers, including those that await garbage collection. */
  bufferBytes?: () => number
}>

/** Everything that a request handler may use. */
export type WorkerState = Readonly<{
  setup: WorkerSetup
  head: Head
  exemplars: ExemplarRing
  shards: ReadonlyMap<number, Shard>
  blocks: WorkerBlocks
  /** Writes head samples to blocks. */
  cuts: HeadCuts
  compaction: BlockCompaction
  deletions: BlockDeletions
  /** The records that writers have sent directly to this replica while NATS is down. */
  hinted: HintedRecords
  /** Knows the samples of the last seconds, so that queries can hide unfinished appends. */
  recent: RecentSamples
  /** Tracks what has changed since an earlier read, so that range queries can reuse steps. */
  changes: ChangeLog
  ports: WorkerPorts
  log: Logger
  /** Where JSON responses are written. */
  pages: SharedPages
  queryMemory: ThreadMemory
  /** Records which metrics are read. */
  queried: QueriedMetrics
  /** For each shard, the list of its blocks, its applied deletions, and the times in which it may lack samples. */
  manifests: Manifests
  /** Records damaged and missing blocks in the manifests. */
  damage: BlockDamage
  /** Reads all files to find damage. */
  scrub: Scrub
  counters: Pick<WorkerStatus, 'totals' | 'histogramsAppended' | 'replicaDuplicates'>
  /** Writes a snapshot of a shard's current state, unless there is one; false if this fails. */
  save: (shard: Shard) => boolean
  /** Like `save`, but always writes a snapshot. Needed after a cut, which changes the head without a new record. */
  snapshot: (shard: Shard) => boolean
  /** Metrics of the head's files, and of the shards' actors. */
  families: () => readonly MetricFamily[]
}>

export type RequestContext = Readonly<{
  /**
   * 1 for each shard whose series are read; null means all. In a hive, each shard is read from only one of its
   * replicas.
   */
  shards: Uint8Array | null
  /** The slot of the memory pool in which the query has reserved memory; 0 if the request has no reservation. */
  reservation: number
  /** Where the request reserves memory, also for the copy of its response in the main thread. */
  memory: MemoryAccount
  /** True once the caller has cancelled the request. */
  cancelled: () => boolean
  monotonicMs: () => number
  /**
   * A long request calls this every few milliseconds. It returns false while the time slice lasts. After that it calls
   * `freeze`, applies records, serves other requests and returns true; the request should then `yield` as soon as it
   * can. The head may change meanwhile, so the request must read through a view (src/storage/tsdb/head/read-view.ts).
   */
  pause: (freeze: () => void) => boolean
}>

export type WorkerResponse<A = unknown> = Readonly<{ body: A; transfer?: readonly ArrayBuffer[] }>

/** Long work is a generator that pauses at every `yield`. */
export type RequestHandler<Q, A> = (
  request: Q,
  context: RequestContext,
) => WorkerResponse<A> | Promise<WorkerResponse<A>> | Steps<WorkerResponse<A>>

export type Handlers<Names extends keyof Operations = keyof Operations> = {
  readonly [Name in Names]: RequestHandler<RequestOf<Operations[Name]>, ResponseOf<Operations[Name]>>
}
