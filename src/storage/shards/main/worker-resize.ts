// Changes the number of storage workers while the node runs. All workers are replaced: the old ones write snapshots,
// and the new ones load them, as after a restart. Records wait in the log meanwhile, and requests in the main thread.
//
//   nothing long is running ─▶ threads load their code ─▶ queries pause ─▶ workers are replaced ─▶ earlier appends finish ─▶ queries resume
//
// Running queries are restarted, so that a heavy one can use the new workers. Other requests and streamed responses
// cannot be repeated, so the change waits for them, and is abandoned if they take long. It is also abandoned, and
// nothing changes, if a snapshot cannot be written.
//
// Keeping the old workers for the sake of their already compiled code would gain nothing: a query takes as long as its
// slowest worker, which would be a new one. Each old worker would also have to remove most series from its head, which
// all its shards share.
import type { Clock } from '../../../core/ports/clock.ts'
import { hiddenMsMax, type Visibility } from '../shared/isolation.ts'
import type { StorageWorkers } from './workers.ts'

export type ResizeDependencies = Readonly<{
  workers: StorageWorkers
  appender: Readonly<{ activeDeletions: number }>
  clock: Clock
  isolation: () => Promise<Visibility>
  /** Called when queries have been paused, which restarts the running ones. */
  onPause?: () => void
}>

/** The longest wait for requests and responses to end. */
const drainMs = 1_000
const pollMs = 10

/** Resolves with null if the number of workers has changed, and otherwise with the reason why it cannot change now. */
export async function resizeWorkers(count: number, deps: ResizeDependencies): Promise<string | null> {
  const { workers, appender, clock } = deps
  const busy = 'a long request or response is in progress'
  // First waits only for the requests and responses that are running now, since queries are not paused yet
  const earlier = new Set(workers.unrepeatable())
  if (!(await until(clock, drainMs, () => !workers.unrepeatable().some((one) => earlier.has(one))))) return busy
  const obstacle = await workers.obstacle()
  if (obstacle !== null) return obstacle
  const discardThreads = await workers.prepare(count)
  const resume = workers.queryMemory.pause()
  deps.onPause?.()
  try {
    // Deletions must finish too. Until the first shard has applied one, the other workers hide its samples in blocks
    // that all shards share (foreign ones) only in memory, which new workers would not have
    const isPending = (): boolean => workers.unrepeatable().length > 0 || appender.activeDeletions > 0
    // `replace` must begin in the same turn of the event loop in which `isPending` was false
    for (const endMs = clock.monotonicMs() + drainMs; isPending(); await clock.sleep(pollMs))
      if (clock.monotonicMs() >= endMs) return busy
    const refusal = await workers.replace(count)
    if (refusal === null) await finishAppends(deps)
    return refusal
  } finally {
    resume()
    discardThreads()
  }
}

/**
 * Waits until the appends that are unfinished now have finished. The new workers cannot hide samples that they loaded
 * from snapshots, so a query would otherwise see parts of such appends.
 */
async function finishAppends({ clock, isolation }: ResizeDependencies): Promise<void> {
  // By writer and shard, the number of the newest record now. The wait ends when only later records are unfinished
  const before = new Map((await isolation()).isolation.map(({ publisher, sequences }) => [publisher, sequences]))
  await until(clock, hiddenMsMax, async () =>
    (await isolation()).isolation.every(({ publisher, unfinished }) =>
      unfinished.every(([shard, sequence]) => sequence > (before.get(publisher)?.[shard] ?? -1)),
    ),
  )
}

async function until(clock: Clock, limitMs: number, isDone: () => boolean | Promise<boolean>): Promise<boolean> {
  for (const endMs = clock.monotonicMs() + limitMs; !(await isDone()); await clock.sleep(pollMs))
    if (clock.monotonicMs() >= endMs) return false
  return true
}
