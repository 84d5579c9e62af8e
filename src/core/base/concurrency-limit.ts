import { Semaphore } from './semaphore.ts'

/** Limits the number of simultaneous tasks. Once a task has failed, all waiting ones fail with the same error. */
export function concurrencyLimit(max: number): <T>(work: () => Promise<T>) => Promise<T> {
  const semaphore = new Semaphore(max)
  let failure: Readonly<{ thrown: unknown }> | null = null
  return (work) =>
    semaphore.run(async () => {
      if (failure !== null) throw failure.thrown
      try {
        return await work()
      } catch (thrown) {
        failure ??= { thrown }
        throw thrown
      }
    })
}

/**
 * Runs `work` for each item, at most `max` at a time. After a failure it starts no more tasks, and rejects only when
 * the running ones have ended, so that the caller may clean up.
 */
export async function inParallel<T>(
  items: readonly T[],
  max: number,
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const limited = concurrencyLimit(max)
  // A few loops share the list, because a waiting task for each of 100,000 items would take seconds
  const remaining = items.values()
  const loop = async (): Promise<void> => {
    for (const item of remaining) await limited(() => work(item))
  }
  const outcomes = await Promise.allSettled(Array.from({ length: Math.min(max, items.length) }, loop))
  const failed = outcomes.find((task) => task.status === 'rejected')
  if (failed !== undefined) throw failed.reason
}
