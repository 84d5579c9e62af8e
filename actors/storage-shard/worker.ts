// The entry point of a storage worker: loads its shards, wires up the head, blocks, background jobs and request
// handlers, and handles the main thread's messages. It runs in a worker thread, or inline in the simulator, so its
// disk, clock and port are injected.
//
//   load each shard's newest valid snapshot ─▶ send `opened` ─▶ replay records ─▶ receive `caughtUp` ─▶ ready
//
// The parts refer to each other, so some callbacks name a part that is created further down.
import type { Logger } from '../../src/core/base/logger.ts'
import { MetricsRegistry, type HistogramMetric } from '../../src/core/base/metrics.ts'
import { SharedPages } from '../../src/core/base/memory/shared-pages.ts'
import { noteWork } from '../../src/core/base/thread/work.ts'
import type { WorkerPort } from '../../src/core/ports/compute.ts'
import { ChunkStore } from '../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../src/storage/tsdb/head/exemplars.ts'
import { Head } from '../../src/storage/tsdb/head/head.ts'
import { headBytes } from '../../src/storage/tsdb/head/series-usage.ts'
import { ActorRuntime } from '../runtime/runtime.ts'
import { RequestDispatcher } from './request-dispatch.ts'
import { BlockCompaction } from '../../src/storage/shards/worker/block-compaction.ts'
import { BlockDeletions, type BlockDeletionsDependencies } from '../../src/storage/shards/worker/block-deletions.ts'
import { BlockMetrics } from '../../src/storage/shards/worker/block-metrics.ts'
import { HintedRecords } from '../../src/storage/shards/worker/hints/hinted-records.ts'
import { awaitsCut, HeadCuts } from '../../src/storage/shards/worker/head-cuts.ts'
import { headFamilies } from '../../src/storage/shards/worker/head-metrics.ts'
import type { Shard } from '../../src/storage/shards/worker/shard.ts'
import { shardDirectory, snapshotSizes } from '../../src/storage/shards/shared/shard-files.ts'
import { SnapshotSchedule } from '../../src/storage/shards/worker/snapshot-schedule.ts'
import { responsePagesMax } from '../../src/storage/shards/worker/written-response.ts'
import { WorkerBlocks } from '../../src/storage/shards/worker/blocks.ts'
import { WorkerJobs } from '../../src/storage/shards/worker/jobs.ts'
import type { FromWorker, ToWorker, WorkerSetup } from '../../src/storage/shards/shared/worker-protocol.ts'
import { workerRequests } from './requests.ts'
import { WorkerShards } from './shards.ts'
import { WorkerSnapshots } from '../../src/storage/shards/worker/snapshots.ts'
import type { WorkerPorts, WorkerState } from '../../src/storage/shards/worker/state.ts'
import { memoryBudget } from '../../src/core/base/memory/memory-budget.ts'
import { ThreadMemory } from '../../src/core/base/query-memory/account.ts'
import { threadCaches, usualBytes } from '../../src/core/base/memory/thread-caches.ts'
import { CacheLoan } from '../../src/core/base/query-memory/cache-loan.ts'
import { MemoryPool, newPoolSetup } from '../../src/core/base/query-memory/pool.ts'
import { QueriedMetrics } from '../../src/storage/shards/worker/queried-metrics.ts'
import { Manifests } from '../../src/storage/shards/worker/repair/manifests.ts'
import { BlockDamage } from '../../src/storage/shards/worker/repair/block-damage.ts'
import { Scrub } from '../../src/storage/shards/worker/repair/scrub.ts'
import type { Loss } from '../../protocols/bus/repair-messages.ts'
import { ShardLoader } from '../../src/storage/shards/worker/shard-loader.ts'
import { ChangeLog } from '../../src/storage/shards/worker/change-log.ts'
import { RecentSamples } from '../../src/storage/shards/worker/recent-samples.ts'
import { WarmUp } from '../../src/storage/query/warm-up.ts'

/** How much room the head gets at the start, relative to its stored series. Untouched memory costs nothing. */
const seriesRoomFactor = 1.125

/** Starts the worker, which serves messages on the port until it is closed. */
export function startWorker(port: WorkerPort, setup: WorkerSetup, ports: WorkerPorts): void {
  const { disk, clock, random } = ports
  let hasFailed = false
  const send = (message: FromWorker, transfer?: readonly ArrayBuffer[]): void => {
    if (!hasFailed) port.send(message, transfer)
  }
  const log = workerLogger(send, { worker: setup.worker })

  // These callbacks invalidate the label lists that the main thread has cached
  const { onChange, onLosses } = labelStampCallbacks(setup, send)

  // The head, which all shards of this worker share. A shard's manifest lists its blocks and its losses: the time
  // ranges in which it may lack samples.
  const manifests = new Manifests({ disk, setup, log, onLosses })
  const head = openHead(setup, ports, log, manifests)
  const { chunks } = head
  const exemplars = new ExemplarRing(setup.exemplarsMax)
  const shards = new Map<number, Shard>()
  // Requests an early snapshot when replaying a shard's log would take too long
  const scheduleOptions = { tailUs: setup.snapshotTailUs, quietMs: setup.snapshotQuietMs }
  const schedule = new SnapshotSchedule(clock, scheduleOptions, (id) => openShards.noteLogGrew(id))
  const loader = new ShardLoader({ disk, setup, log, head, exemplars, shards, manifests, schedule, send })
  loader.loadFirst()
  head.onLabels = onChange

  // The blocks. `scrub` verifies their checksums, and `damage` records bad ones as losses. `hinted` holds the records
  // that writers send directly while the log is unavailable.
  const jobs = new WorkerJobs(clock, setup.sliceMs)
  const commonDeps = { disk, clock, jobs, setup, log, metrics: new BlockMetrics() }
  const hinted: HintedRecords = new HintedRecords({
    ...commonDeps,
    shards,
    openBlock: (path) => blocks.openTemporary(path),
  })
  const onReload = (): void => damage.reconcile()
  const blocks = new WorkerBlocks({ ...commonDeps, views: head.views, shards, manifests, hinted, onChange, onReload })
  const damage: BlockDamage = new BlockDamage({ ...commonDeps, shards, blocks, manifests })
  const scrub = new Scrub({ ...commonDeps, shards, blocks, damage, manifests })
  blocks.expired.configure(setup.blocks)
  blocks.reload()
  // A block with a recorded loss may be readable again, after its files were restored or after an upgrade
  scrub.recheck()

  // The jobs that write files: tombstones, compactions, cuts (from the head to a block) and snapshots
  const hasCutsAhead = (id: number, closedMs: number): boolean => awaitsCut(shards.get(id)!, closedMs)
  // Only one worker writes tombstones to foreign blocks, which have series of all shards. `passOn` sends it deletions
  const passOn: BlockDeletionsDependencies['passOn'] = (list) => send({ kind: 'foreignDeletions', deletions: list })
  const isInHive = setup.hive !== undefined
  const deletions = new BlockDeletions({ ...commonDeps, isInHive, blocks, manifests, damage, passOn, hasCutsAhead })
  const memory = threadMemory(setup, ports, blocks)
  const compaction = new BlockCompaction({
    ...commonDeps,
    memory,
    blocks,
    deletions,
    damage,
    manifests,
    isReplaying: () => openShards.isReplaying,
  })
  const cuts = new HeadCuts({ ...commonDeps, blocks, deletions, onCut: () => compaction.start() })
  const snapshots = new WorkerSnapshots({
    ...commonDeps,
    dataDirectory: setup.dataDirectory,
    chunks,
    deletions,
    manifests,
    schedule,
    send,
  })

  const metrics = new MetricsRegistry()
  // Remembers which record brought each recent sample, so that queries can leave out unfinished appends
  const recent = new RecentSamples(head, clock, { isInHive })
  // Applies records to the entries of `shards`, and decides when each is cut and saved
  const openShards = new WorkerShards({
    ...commonDeps,
    head,
    shards,
    load: (id, modulus) => loader.add(id, modulus),
    runtime: new ActorRuntime({ clock, random, logger: log, metrics }),
    blocks,
    cuts,
    deletions,
    damage,
    manifests,
    snapshots,
    schedule,
    hinted,
    recent,
    late: lateHistogram(metrics),
    send,
  })

  // What the request handlers work with
  const state: WorkerState = {
    setup,
    head,
    exemplars,
    shards,
    blocks,
    cuts,
    compaction,
    deletions,
    hinted,
    recent,
    // Tracks how far back the data has changed, so that range queries can reuse earlier steps
    changes: new ChangeLog({ views: head.views, shards, blocks, manifests, random }),
    ports,
    log,
    pages: new SharedPages(responsePagesMax, () => dispatcher.tasks.tookPage()),
    queryMemory: memory,
    queried: new QueriedMetrics(clock, setup.inherited?.queried),
    manifests,
    damage,
    scrub,
    counters: openShards.counters,
    save: (shard) => openShards.save(shard),
    snapshot: (shard) => openShards.snapshot(shard),
    families: () => [...headFamilies(chunks, loader.snapshotsDamaged, snapshots), ...metrics.families()],
  }

  // Runs a few typical queries after the start, so that the first real one is not slow
  const warmUp = new WarmUp(state)
  const stopBackgroundWork = (): void => [jobs, scrub, schedule, warmUp].forEach((part) => part.stop())
  const dispatcher = new RequestDispatcher({
    handlers: workerRequests(state),
    setup,
    ports,
    log,
    send,
    damage,
    hinted,
    memory,
    takeMessages: () => {
      try {
        for (let message = port.take(); message !== undefined; message = port.take())
          receive(message as ToWorker, 'busy')
      } catch (thrown) {
        fail(thrown)
      }
    },
    close: (isSaved) => {
      stopBackgroundWork()
      dispatcher.tasks.stop()
      openShards.close(isSaved)
      hinted.close()
      blocks.close()
      chunks.close()
    },
  })

  /**
   * Ends the worker after a message was only partly handled, which may leave a shard without its blocks or without part
   * of a record. The paused request further up the call stack catches the exception, so a timer throws it again.
   */
  const fail = (thrown: unknown): never => {
    hasFailed = true
    stopBackgroundWork()
    clock.after(0, () => {
      throw thrown
    })
    throw thrown
  }

  /** @param threadState `busy` if a request runs further up the call stack. */
  const receive = (message: ToWorker, threadState: 'busy' | 'idle'): void => {
    if (hasFailed) return
    noteWork('message', message.kind)
    // Queries that fix their view of the head from now on must see these records
    if (message.kind === 'records') head.views.advance()
    memory.pool.setHeadBytes(setup.worker, headBytes(head))
    memory.limitCaches()
    if (message.kind === 'request') dispatcher.take(message, threadState)
    else openShards.onMessage(message)

    // Only the requests of queries have memory reserved
    if (message.kind === 'request' && message.reservation !== 0) warmUp.noteQuery()
    if (message.kind === 'caughtUp' && !openShards.isReplaying) warmUp.start()
  }
  port.onMessage((message) => receive(message as ToWorker, 'idle'))
}

/**
 * The main thread may reuse a response with label names or values until this worker's stamp, a counter in shared
 * memory, changes. Both callbacks increase it.
 */
function labelStampCallbacks(
  setup: WorkerSetup,
  send: (message: FromWorker) => void,
): Readonly<{ onChange: () => void; onLosses: (losses: readonly Loss[]) => void }> {
  const labelStamps = new Int32Array(setup.labelStamps)
  const onChange = (): void => void Atomics.add(labelStamps, setup.worker, 1)
  const onLosses = (losses: readonly Loss[]): void => {
    onChange()
    send({ kind: 'losses', losses })
  }
  return { onChange, onLosses }
}

/** The memory of queries in this thread, from which its caches borrow. */
function threadMemory(setup: WorkerSetup, ports: WorkerPorts, blocks: WorkerBlocks): ThreadMemory {
  // Without a shared pool, the memory of queries has no limit
  const poolSetup = setup.queryPool ?? newPoolSetup(memoryBudget(Infinity), setup.worker + 1)
  const pool = new MemoryPool(poolSetup)

  const { selections } = threadCaches
  const selectionsBorrower = { cache: selections, ownBytes: selections.bytesMax, wantedBytes: usualBytes.selections }
  const worker = { index: setup.worker, count: setup.workers ?? 1 }
  const loan = new CacheLoan(pool, worker, [blocks.borrower, selectionsBorrower])
  return new ThreadMemory(pool, ports.collectGarbage, ports.bufferBytes, loan)
}

function lateHistogram(metrics: MetricsRegistry): HistogramMetric {
  return metrics.histogram(
    'prometheus_tsdb_sample_ooo_delta',
    'Delta in seconds by which a sample is considered out of order (reported regardless of OOO time window and whether sample is accepted or not).',
    [600, 1800, 3600, 7200, 10_800, 21_600, 43_200],
  )
}

function openHead(setup: WorkerSetup, { disk }: WorkerPorts, log: Logger, manifests: Manifests): Head {
  const chunks = new ChunkStore(
    disk,
    (shard) => `${shardDirectory(setup.dataDirectory, shard)}/chunks`,
    setup.residentBytesMax,
    // Reports a damaged file, for which `lost` is the affected time range, or else a failed write
    ({ lost, ...problem }) => {
      const { shard, path, why } = problem
      if (lost === undefined) return log.error(problem, 'cannot write full head chunks: they stay in memory')
      log.error(problem, 'head chunks are damaged and set aside: the rest is served')
      if (problem.chunks > 0)
        manifests.addLoss(shard, { ...lost, id: `${path} ${lost.endMs}`, cause: `${path} is damaged: ${why}` })
      manifests.save(shard)
    },
    setup.headSegmentBytes,
  )
  const head = new Head(chunks, {
    samplesPerChunk: setup.samplesPerChunk,
    chunkRangeMs: setup.chunkRangeMs,
    forgetsChunks: setup.forgetsChunks ?? false,
  })

  // The numbers of series and chunks that the snapshots will load
  const stored = snapshotSizes(disk, setup.dataDirectory, setup.shards)
  head.reserve(Math.ceil(stored.series * seriesRoomFactor))
  chunks.reserve(stored.chunks)
  return head
}

/** A logger that sends its lines to the main thread. */
function workerLogger(send: (message: FromWorker) => void, fields: Readonly<Record<string, unknown>>): Logger {
  const atLevel =
    (level: 'debug' | 'info' | 'warn' | 'error') =>
    (extraFields: Readonly<Record<string, unknown>>, message: string): void =>
      send({ kind: 'log', level, fields: { ...fields, ...extraFields }, message })
  return {
    debug: atLevel('debug'),
    info: atLevel('info'),
    warn: atLevel('warn'),
    error: atLevel('error'),
    child: (extraFields) => workerLogger(send, { ...fields, ...extraFields }),
  }
}
