// The program of a worker's thread: loads the code of the worker, and runs it with its port.
import { parentPort } from 'node:worker_threads'
import type { WorkerEntry } from '../compute.ts'
import { messageOf } from '../../base/errors.ts'
import { onFirstUse } from '../../base/first-use.ts'
import { portOf, type WorkerNotice, type WorkerStart, type ThreadOrder } from './compute.ts'
import { nameSourcesInStacks } from './source-places.ts'
import { StallWatch } from './stalls/stall-watch.ts'
import { exposeThread } from './stalls/thread-state.ts'

/** The worker of a thread that only watches the main thread (`startWatcher`). */
export function worker(): void {}

/**
 * @param setup resolves to the worker's setup.
 * @param load imports a program, built or not.
 */
export async function run(
  start: WorkerStart,
  setup: Promise<unknown>,
  load: (url: string) => Promise<object>,
): Promise<void> {
  nameSourcesInStacks()
  // Shows this thread's progress in shared memory, so that the main thread can tell whether it is stuck
  exposeThread(start.progressCells)
  const program = (await load(start.module)) as {
    worker?: (...args: Parameters<WorkerEntry['inline']>) => void | Promise<void>
  }
  if (program.worker === undefined) throw new Error(`BUG: ${start.module} exports no function "worker"`)
  const notify = (notice: WorkerNotice): void => parentPort!.postMessage(notice)
  notify({ kind: 'loaded' })
  await program.worker(portOf(start.port), await setup)

  // The inspector is loaded with the first profile
  const profiler = onFirstUse(async () => {
    const { ThreadProfiler } = await import('./thread-profiler.ts')
    return new ThreadProfiler()
  })
  parentPort!.on('message', (message: ThreadOrder) => {
    if (message.kind === 'watch stalls') return StallWatch.watchMainThread(message.setup)
    const { id, order } = message
    profiler()
      .then((threadProfiler) => threadProfiler.do(order))
      .then(
        (response) => notify({ kind: 'profile', id, answer: response }),
        (thrown: unknown) => notify({ kind: 'no profile', id, why: messageOf(thrown) }),
      )
  })
  notify({ kind: 'ready' })
}
