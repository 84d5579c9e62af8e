import { Semaphore } from './semaphore.ts'

/** Limits the number of simultaneous tasks. Once a task has failed, all waiting ones fail with the same error. */
export function concurrencyLimit(max: number): <T>(work: () => Promise<T>) => Promise<T> {
  const places = new Semaphore(max)
  let failure: Readonly<{ thrown: unknown }> | null = null
  return (work) =>
    places.run(async () => {
      if (failure !== null) throw failure.thrown
      try {
        return await work()
      } catch (thrown) {
        failure ??= { thrown }
        throw thrown
      }
    })
}
