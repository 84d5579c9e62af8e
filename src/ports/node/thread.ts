// The program of a worker's thread: loads the code of the worker, and runs it with its port.
import { parentPort } from 'node:worker_threads'
import type { WorkerEntry } from '../compute.ts'
import { messageOf } from '../../base/errors.ts'
import { portOf, type WorkerNotice, type WorkerStart, type ThreadOrder } from './compute.ts'
import { nameSourcesInStacks } from './source-places.ts'
import type { ThreadProfiler } from './thread-profiler.ts'

/** @param setup resolves to the worker's setup. @param load imports a program, built or not. */
export async function run(start: WorkerStart, setup: Promise<unknown>, load: (url: string) => Promise<object>): Promise<void> {
  nameSourcesInStacks()
  const program = (await load(start.module)) as { worker?: (...args: Parameters<WorkerEntry['inline']>) => void | Promise<void> }
  if (program.worker === undefined) throw new Error(`BUG: ${start.module} exports no function "worker"`)
  const notify = (notice: WorkerNotice): void => parentPort!.postMessage(notice)
  notify({ kind: 'loaded' })
  await program.worker(portOf(start.port), await setup)

  // The inspector is loaded with the first profile
  let profiler: Promise<ThreadProfiler> | null = null
  parentPort!.on('message', ({ id, order }: ThreadOrder) => {
    profiler ??= import('./thread-profiler.ts').then((loaded) => new loaded.ThreadProfiler())
    profiler
      .then((mine) => mine.do(order))
      .then(
        (response) => notify({ kind: 'profile', id, answer: response }),
        (thrown: unknown) => notify({ kind: 'no profile', id, why: messageOf(thrown) }),
      )
  })
  notify({ kind: 'ready' })
}
