import { messageOf, PromhiveError } from '../../base/errors.ts'
import { onFirstUse } from '../../base/first-use.ts'
import type { Logger } from '../../base/logger.ts'
import type { Profiler, ThreadProfile } from '../profiler.ts'
import type { NodeCompute } from './compute.ts'
import type { ProfileResponse, ProfileOrder } from './thread-profiler.ts'

/** How long a thread may take to answer. Slower threads are left out of the profile. */
const responseWaitMs = 10_000

/** Profiles the main thread and the threads of storage workers. */
export function nodeProfiler(compute: Pick<NodeCompute, 'threads'>, logger: Logger): Profiler {
  // The inspector is loaded with the first profile
  const profiler = onFirstUse(async () => new (await import('./thread-profiler.ts')).ThreadProfiler())
  const own = async (order: ProfileOrder): Promise<ProfileResponse> => (await profiler()).do(order)
  /** The kind of profile that is running; '' if none is. */
  let busy = ''
  /** One thread's profile as a list; empty if the thread fails or answers too late. */
  const one = async (thread: string, response: Promise<ProfileResponse>): Promise<ThreadProfile[]> => {
    let late: NodeJS.Timeout | undefined
    const wait = new Promise<never>((_, reject) => {
      late = setTimeout(() => reject(new Error(`no answer within ${responseWaitMs / 1000} s`)), responseWaitMs)
    })
    try {
      return [{ thread, ...(await Promise.race([response, wait])) }]
    } catch (thrown) {
      logger.warn({ thread, err: messageOf(thrown) }, 'A thread is not in the profile')
      return []
    } finally {
      clearTimeout(late)
    }
  }
  const all = async (order: ProfileOrder): Promise<ThreadProfile[]> => {
    const threads = compute.threads().map(({ name, profile }) => one(name, profile(order)))
    return (await Promise.all([one('main', own(order)), ...threads])).flat()
  }
  /** Sends all threads the order `start`, and after `ms` the order `end`, which returns their profiles. */
  const within = async (
    what: string,
    start: ProfileOrder,
    end: ProfileOrder,
    ms: number,
    signal: AbortSignal,
  ): Promise<ThreadProfile[]> => {
    if (busy !== '') throw new PromhiveError('UNAVAILABLE', `${busy} already in use`)
    busy = what
    try {
      await all(start)
      await sleep(ms, signal)
      return await all(end)
    } finally {
      busy = ''
    }
  }
  return {
    // Starts the sampling of allocations that `heap` reports
    watch: async () => void (await all('watch')),
    cpu: (ms, signal) => within('cpu profiling', 'cpu', 'cpu end', ms, signal),
    allocations: (ms, signal) => within('allocation profiling', 'allocations', 'allocations end', ms, signal),
    heap: (collect) => all(collect ? 'heap collected' : 'heap'),
    threads: () => ['main', ...compute.threads().map(({ name }) => name)],
  }
}

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', done)
      resolve()
    }
    const timer = setTimeout(done, ms)
    signal.addEventListener('abort', done)
    if (signal.aborted) done()
  })
}
