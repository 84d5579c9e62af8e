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
  /** Returns the unfinished appends of all writers, which a query that begins now must not see. */
  isolation: () => Promise<Visibility>
  /** Called when queries have been paused, which restarts the running ones. */
  onPause?: () => void
}>

/** The longest wait for requests and responses to end. */
const drainMs = 1_000
const pollMs = 10

const busyReason = 'a long request or response is in progress'

/** Resolves with null if the number of workers has changed, and otherwise with the reason why it cannot change now. */
export async function resizeWorkers(count: number, deps: ResizeDependencies): Promise<string | null> {
  const { workers, appender, clock } = deps

  // First waits only for the requests and responses that are running now, since queries are not paused yet
  const runningNow = new Set(workers.unrepeatable())
  const haveEnded = await pollUntil(clock, drainMs, () => !workers.unrepeatable().some((work) => runningNow.has(work)))
  if (!haveEnded) return busyReason
  const obstacle = await workers.obstacle()
  if (obstacle !== null) return obstacle

  const discardThreads = await workers.prepare(count)
  const resume = workers.queryMemory.pause()
  deps.onPause?.()
  try {
    // Deletions must finish too. For blocks that all shards share, a deletion exists only in the workers' memory until
    // the first shard has applied it, and new workers would not have it
    const isPending = (): boolean => workers.unrepeatable().length > 0 || appender.activeDeletions > 0
    // Not `pollUntil`, because `replace` must begin in the same turn of the event loop in which nothing is pending
    const deadlineMs = clock.monotonicMs() + drainMs
    while (isPending()) {
      if (clock.monotonicMs() >= deadlineMs) return busyReason
      await clock.sleep(pollMs)
    }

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
async function finishAppends({ clock, isolation: readVisibility }: ResizeDependencies): Promise<void> {
  // For each writer (publisher), `sequences` has the number of its newest record in each shard
  const atStart = await readVisibility()
  const sequencesByWriter = new Map(atStart.isolation.map(({ publisher, sequences }) => [publisher, sequences]))
  const isLaterRecord = (publisher: number, shard: number, sequence: number): boolean => {
    const newestAtStart = sequencesByWriter.get(publisher)?.[shard]
    return newestAtStart === undefined || sequence > newestAtStart
  }

  await pollUntil(clock, hiddenMsMax, async () => {
    const { isolation } = await readVisibility()
    return isolation.every(({ publisher, unfinished }) =>
      unfinished.every(([shard, sequence]) => isLaterRecord(publisher, shard, sequence)),
    )
  })
}

/** Resolves with true when `isDone` does, and with false after the time limit. */
async function pollUntil(clock: Clock, limitMs: number, isDone: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadlineMs = clock.monotonicMs() + limitMs
  while (!(await isDone())) {
    if (clock.monotonicMs() >= deadlineMs) return false
    await clock.sleep(pollMs)
  }
  return true
}
