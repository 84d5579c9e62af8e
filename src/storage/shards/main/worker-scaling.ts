// Keeps the number of storage workers at what the node needs (worker-demand.ts), and tries again later if it cannot be
// changed now.
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { every, type Timer } from '../../../core/ports/clock.ts'
import { usefulWorkers, WorkerDemand, type WorkerLimits } from './worker-demand.ts'
import { loadWindowMs } from './worker-load.ts'
import { resizeWorkers, type ResizeDependencies } from './worker-resize.ts'

export type ScalingDependencies = ResizeDependencies &
  Readonly<{
    logger: Logger
    /** May change, because a hive can split its shards. */
    limits: () => WorkerLimits
    cpuMs: () => number
    /** Returns to the system the memory that removed workers have left with the allocator. */
    trimAllocator?: (() => void) | undefined
    /** Stores the number for the next start. */
    remember: (workers: number) => void
  }>

/** While the workers are idle, no load is reported, so only this timer can reduce their number. */
const checkEveryMs = 60_000
const retryMs = { first: 2_000, max: 300_000 }

/** Starts scaling, and returns a function that stops it. */
export function scaleWorkers(deps: ScalingDependencies): () => void {
  const { workers, clock, limits } = deps
  const demand = new WorkerDemand(workers.count, clock.monotonicMs())
  let remembered = demand.wantedAtStart
  let state: 'ready' | 'resizing' | 'stopped' = 'ready'
  let failures = 0
  let retryAtMs = -Infinity
  let lullTimer: Timer | null = null

  const check = async (): Promise<void> => {
    if (state !== 'ready') return
    demand.noteSeries(workers.series, limits(), clock.monotonicMs())
    // No load is reported during a lull
    lullTimer?.cancel()
    lullTimer = demand.awaitsLull ? clock.after(loadWindowMs, () => void check()) : null

    // `wantedAtStart` is the number for the next start, and `wanted` the number for now
    if (demand.wantedAtStart !== remembered) {
      remembered = demand.wantedAtStart
      deps.remember(remembered)
    }
    if (demand.wanted === workers.count || clock.monotonicMs() < retryAtMs) return

    state = 'resizing'
    let waitMs = Math.min(retryMs.max, retryMs.first * 2 ** failures)
    // An attempt that pauses queries restarts them. If it then fails, the next attempt is delayed by the maximum, so
    // that a long query can finish
    const onPause = (): void => {
      waitMs = retryMs.max
    }
    const hasResized = await resize(demand.wanted, demand.reason, { ...deps, onPause })

    failures = hasResized ? 0 : failures + 1
    retryAtMs = hasResized ? -Infinity : clock.monotonicMs() + waitMs
    workers.load.reset()
    if (state === 'resizing') state = 'ready'
  }

  workers.load.listen(deps.cpuMs, (window) => {
    if (state === 'ready') demand.noteLoad(window, workers.count, limits(), clock.monotonicMs())
    // Deferred, because the caller is in the middle of sending a request or handling a response
    queueMicrotask(() => void check())
  })
  const stopTimer = every(clock, checkEveryMs, () => void check())
  return () => {
    state = 'stopped'
    stopTimer()
    lullTimer?.cancel()
  }
}

/**
 * For fault tests: changes the number of workers periodically, whatever the load. Returns a function that stops this.
 */
export function cycleWorkers(deps: ScalingDependencies, everyMs: number): () => void {
  let isResizing = false
  return every(deps.clock, everyMs, () => {
    if (isResizing) return
    isResizing = true
    const { count } = deps.workers
    const doubled = usefulWorkers(2 * count, deps.limits())
    const nextCount = doubled > count ? doubled : 1
    void resize(nextCount, 'test', deps).then(() => {
      isResizing = false
    })
  })
}

/** Returns whether the number of workers has changed. Never rejects. */
async function resize(to: number, reason: string, deps: ScalingDependencies): Promise<boolean> {
  const { workers, clock, logger } = deps
  const fields = { from: workers.count, to, reason }
  const startMs = clock.monotonicMs()
  try {
    const refusal = await resizeWorkers(to, deps)
    if (refusal === null) deps.trimAllocator?.()
    if (refusal === null)
      logger.info(
        { ...fields, ms: Math.round(clock.monotonicMs() - startMs) },
        'The number of storage workers has changed',
      )
    else logger.debug({ ...fields, why: refusal }, 'The number of storage workers cannot change now')
    return refusal === null
  } catch (thrown) {
    logger.warn({ ...fields, err: messageOf(thrown) }, 'Cannot change the number of storage workers: it is tried again')
    return false
  }
}
