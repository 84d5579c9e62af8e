// Runs regular expressions in a worker, which can be stopped. The page imports this file for `runAll`, and the worker
// loads the same file to run the block at its end.
import { outcomeOf, type Job, type Outcome } from './outcome.ts'

const jobTimeoutMs = 1_000
const workerLoadTimeoutMs = 10_000

/** Results in the order of the jobs; null if a pattern took too long. */
export async function runAll(jobs: readonly Job[]): Promise<readonly (Outcome | null)[]> {
  const outcomes: (Outcome | null)[] = []
  /** Patterns that took too long are not tried again with other texts. */
  const slowSources = new Set<string>()
  while (outcomes.length < jobs.length) {
    const nextJob = jobs[outcomes.length]!
    if (slowSources.has(nextJob.source)) {
      outcomes.push(null)
      continue
    }

    await runUntilTimeout(jobs.slice(outcomes.length), (outcome) => outcomes.push(outcome))
    // If a job is left, the worker was stopped while running it
    const stoppedJob = jobs[outcomes.length]
    if (stoppedJob !== undefined) slowSources.add(stoppedJob.source)
  }
  return outcomes
}

/** Resolves when all jobs are done, or when one takes too long. */
function runUntilTimeout(jobs: readonly Job[], onOutcome: (outcome: Outcome) => void): Promise<void> {
  return new Promise((resolve) => {
    const worker = new Worker(import.meta.url, { type: 'module' })
    let doneCount = 0
    let timer = 0
    const stopWorker = (): void => {
      window.clearTimeout(timer)
      worker.terminate()
      resolve()
    }
    const restartTimer = (ms: number): void => {
      window.clearTimeout(timer)
      timer = window.setTimeout(stopWorker, ms)
    }

    worker.onerror = stopWorker
    worker.onmessage = ({ data }: MessageEvent<Outcome | 'ready'>) => {
      restartTimer(jobTimeoutMs)
      if (data === 'ready') return worker.postMessage(jobs)
      onOutcome(data)
      doneCount++
      if (doneCount === jobs.length) stopWorker()
    }
    restartTimer(workerLoadTimeoutMs)
  })
}

const isInWorker = typeof document === 'undefined' && typeof postMessage === 'function'
if (isInWorker) {
  addEventListener('message', ({ data }: MessageEvent<readonly Job[]>) => {
    for (const job of data) postMessage(outcomeOf(job))
  })
  postMessage('ready')
}
