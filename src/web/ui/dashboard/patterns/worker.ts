// Runs regular expressions in a worker, which can be stopped. The page imports this file for `runAll`, and the worker
// loads the same file to run the block at its end.
import { outcomeOf, type Job, type Outcome } from './outcome.ts'

const timeoutMs = 1_000

/** Results in the order of the jobs; null if a pattern took too long. */
export async function runAll(jobs: readonly Job[]): Promise<readonly (Outcome | null)[]> {
  const outcomes: (Outcome | null)[] = []
  /** Patterns that took too long are not tried again with other texts. */
  const slow = new Set<string>()
  while (outcomes.length < jobs.length) {
    if (slow.has(jobs[outcomes.length]!.source)) outcomes.push(null)
    else {
      await runSome(jobs.slice(outcomes.length), (outcome) => outcomes.push(outcome))
      // If a job is left, the worker was stopped while running it
      const next = jobs[outcomes.length]
      if (next !== undefined) slow.add(next.source)
    }
  }
  return outcomes
}

/** Resolves when all jobs are done, or when one takes too long. */
function runSome(jobs: readonly Job[], done: (outcome: Outcome) => void): Promise<void> {
  return new Promise((resolve) => {
    const worker = new Worker(import.meta.url, { type: 'module' })
    let count = 0
    let timer = 0
    const end = (): void => {
      window.clearTimeout(timer)
      worker.terminate()
      resolve()
    }
    const wait = (ms: number): void => {
      window.clearTimeout(timer)
      timer = window.setTimeout(end, ms)
    }
    worker.onerror = end
    worker.onmessage = ({ data }: MessageEvent<Outcome | 'ready'>) => {
      wait(timeoutMs)
      if (data === 'ready') return worker.postMessage(jobs)
      done(data)
      if (++count === jobs.length) end()
    }
    // Loading the worker takes time as well
    wait(10 * timeoutMs)
  })
}

if (typeof document === 'undefined' && typeof postMessage === 'function') {
  addEventListener('message', ({ data }: MessageEvent<readonly Job[]>) => {
    for (const job of data) postMessage(outcomeOf(job))
  })
  postMessage('ready')
}
