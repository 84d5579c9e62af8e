// The main thread's view of one storage worker (workers.ts), which outlives the restarts of its thread.
import type { Clock } from '../../../core/ports/clock.ts'
import type { RunningWorker } from '../../../core/ports/compute.ts'
import type { ToWorker } from '../shared/worker-protocol.ts'
import type { HeldShard } from './held-shard.ts'
import type { WorkerLoad } from './worker-load.ts'
import { WorkerOutbox } from './worker-outbox.ts'

export interface Running {
  readonly index: number
  readonly shards: Map<number, HeldShard>
  /** For each shard that is being removed: called when the worker has removed it. */
  readonly leaving: Map<number, () => void>
  readonly outbox: WorkerOutbox
  /** The thread; null before it has started, and after it has ended. */
  worker: RunningWorker | null
  /** After a crash, the worker is `waiting` for its restart, and then `recovering` until its shards have caught up. */
  restart: 'waiting' | 'recovering' | null
  startedMs: number
  /** The number of consecutive crashes, for the back-off. */
  failures: number
  /** The estimated memory of the worker's head, as last reported. */
  headBytes: number
  series: number
  /**
   * For each message with records that the worker has yet to apply, oldest first: the function that ends the
   * measurement of its load.
   */
  readonly endLoadTasks: (() => void)[]
  /** Set when other workers have taken its place. */
  isRetired: boolean
}

/** Divides the shards among `count` new workers, whose threads have yet to be started. */
export function newWorkers(
  shards: ReadonlyMap<number, HeldShard>,
  count: number,
  clock: Clock,
  load: WorkerLoad,
): Running[] {
  return Array.from({ length: count }, (_, index) => {
    const running: Running = {
      index,
      shards: new Map([...shards].filter(([shard]) => shard % count === index)),
      leaving: new Map(),
      outbox: new WorkerOutbox(clock, (records, transfer) => {
        if (running.worker === null) return
        running.endLoadTasks.push(load.begin(index, 'records'))
        running.worker.send({ kind: 'records', records } satisfies ToWorker, transfer)
      }),
      worker: null,
      restart: null,
      startedMs: 0,
      failures: 0,
      headBytes: 0,
      series: 0,
      endLoadTasks: [],
      isRetired: false,
    }
    return running
  })
}

/** Whether the worker runs, and is not recovering from a crash. */
export const isServing = ({ worker, restart }: Running): boolean => worker !== null && restart === null

/** Whether the worker runs, and all its shards follow their logs. */
export function isSteady(running: Running): boolean {
  const { leaving, shards } = running
  if (!isServing(running) || leaving.size > 0) return false
  // `cancelFollow` is set only while a shard follows its log
  return shards.values().every(({ cancelFollow, replay }) => cancelFollow !== null && replay === null)
}
