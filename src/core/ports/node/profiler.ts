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
  const profiler = onFirstUse(async () => {
    const { ThreadProfiler } = await import('./thread-profiler.ts')
    return new ThreadProfiler()
  })
  const profileMainThread = async (order: ProfileOrder): Promise<ProfileResponse> => (await profiler()).do(order)
  /** The description of the profile that is running, if any. */
  let runningProfile: string | null = null

  /** One thread's profile as a list; empty if the thread fails or answers too late. */
  const awaitProfile = async (thread: string, response: Promise<ProfileResponse>): Promise<ThreadProfile[]> => {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`no answer within ${responseWaitMs / 1000} s`)), responseWaitMs)
    })
    try {
      return [{ thread, ...(await Promise.race([response, timeout])) }]
    } catch (thrown) {
      logger.warn({ thread, err: messageOf(thrown) }, 'A thread is not in the profile')
      return []
    } finally {
      clearTimeout(timer)
    }
  }

  const orderAllThreads = async (order: ProfileOrder): Promise<ThreadProfile[]> => {
    const workerProfiles = compute.threads().map(({ name, profile }) => awaitProfile(name, profile(order)))
    const mainProfile = awaitProfile('main', profileMainThread(order))
    const profiles = await Promise.all([mainProfile, ...workerProfiles])
    return profiles.flat()
  }

  /** Sends all threads the order `start`, and after `ms` the order `end`, which returns their profiles. */
  const profileFor = async (
    description: string,
    start: ProfileOrder,
    end: ProfileOrder,
    ms: number,
    signal: AbortSignal,
  ): Promise<ThreadProfile[]> => {
    if (runningProfile !== null) throw new PromhiveError('UNAVAILABLE', `${runningProfile} already in use`)
    runningProfile = description
    try {
      await orderAllThreads(start)
      await sleep(ms, signal)
      return await orderAllThreads(end)
    } finally {
      runningProfile = null
    }
  }

  return {
    // Starts the sampling of allocations that `heap` reports
    watch: async () => {
      await orderAllThreads('watch')
    },
    cpu: (ms, signal) => profileFor('cpu profiling', 'cpu', 'cpu end', ms, signal),
    allocations: (ms, signal) => profileFor('allocation profiling', 'allocations', 'allocations end', ms, signal),
    heap: (collect) => orderAllThreads(collect ? 'heap collected' : 'heap'),
    threads: () => ['main', ...compute.threads().map(({ name }) => name)],
  }
}

/** Resolves early if the signal fires. */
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
