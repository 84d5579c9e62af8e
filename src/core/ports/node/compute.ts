// Runs storage workers as worker threads. The module of a worker exports `worker(port, setup)`, which its WorkerEntry
// also has as `inline`. Each thread starts with worker-thread.js.
import { statSync } from 'node:fs'
import module from 'node:module'
import { availableParallelism } from 'node:os'
import { dirname } from 'node:path'
import {
  MessageChannel,
  receiveMessageOnPort,
  Worker,
  type MessagePort,
  type ResourceLimits,
  type Transferable,
} from 'node:worker_threads'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { errnoOf } from '../../base/file-errors.ts'
import type { Compute, RunningWorker, WorkerEntry, WorkerPort } from '../compute.ts'
import { threadLimits } from './heap-flags.js'
import { StallWatch, type StallOptions, type StallSetup } from './stalls/stall-watch.ts'
import { newProgressCells } from './stalls/thread-state.ts'
import type { ProfileResponse, ProfileOrder } from './thread-profiler.ts'

export type NodeComputeOptions = Readonly<{
  /** Limits of each worker; default: `threadLimits`. */
  resourceLimits?: ResourceLimits
  /** Threads that have already been started with worker-thread.js. The first workers use them. */
  threads?: readonly Worker[]
}>

/**
 * The first message to a thread. The worker's setup follows in a second one. `thread` and `module` are the URLs of the
 * thread's program and of the worker's, either built (.cjs) or sources. `codeCache` is the directory of the compile
 * cache.
 */
export type WorkerStart = Readonly<{
  thread: string
  module: string
  port: MessagePort
  codeCache: string | undefined
  /** Shared memory in which the thread shows its progress, so that others can tell whether it is stuck. */
  progressCells: Int32Array
}>
/** Messages from the thread on its parent port. All others use the worker's own port. */
export type WorkerNotice =
  | Readonly<{ kind: 'loaded' | 'ready' }>
  | Readonly<{ kind: 'profile'; id: number; answer: ProfileResponse }>
  | Readonly<{ kind: 'no profile'; id: number; why: string }>
/** Messages to the thread on its parent port, after its setup. */
export type ThreadOrder =
  Readonly<{ kind: 'profile'; id: number; order: ProfileOrder }> | Readonly<{ kind: 'watch stalls'; setup: StallSetup }>

export interface NodeCompute extends Compute {
  prepare(entry: WorkerEntry, count: number): Promise<() => void>
  /** Threads of running workers. `profile` rejects if the thread ends before it answers. */
  threads(): readonly Readonly<{ name: string; profile: (order: ProfileOrder) => Promise<ProfileResponse> }>[]
  /** From now on, ends the process if the main thread or a worker is stuck. Only a worker can watch the main thread. */
  watchStalls(options: StallOptions): void
  /** Starts a worker that has no work, and only watches the main thread. */
  startWatcher(): Promise<void>
}

type Thread = {
  readonly name: string
  readonly module: string
  readonly worker: Worker
  readonly port: MessagePort
  readonly progressCells: Int32Array
  /** The requests for a profile that await their answers, by id. */
  readonly profiles: Map<number, PromiseWithResolvers<ProfileResponse>>
  /** '' until the thread is ended or fails. */
  exitReason: string
  isReady: boolean
  hasExited: boolean
}

export function nodeCompute(options: NodeComputeOptions = {}): NodeCompute {
  let lastThreadNumber = 0
  /** Threads that `prepare` has started, and that no worker uses yet. */
  const prepared = new Set<Thread>()
  const throwIfModuleChanged = moduleChangeCheck()

  // Threads need the cache directory as it was configured. Node reports a subdirectory for its version and flags
  const versionedCodeCache = module.getCompileCacheDir()
  const codeCache = versionedCodeCache === undefined ? undefined : dirname(versionedCodeCache)
  const isBuilt = !import.meta.url.endsWith('.ts')
  const urlFromHere = (name: string): URL => new URL(name, import.meta.url)
  // Built programs are in dist/cli/‹program›/, and start threads with files of their own
  const threadProgram = urlFromHere(isBuilt ? './thread.cjs' : './thread.ts').href
  const entryFile = urlFromHere(isBuilt ? '../../../src/core/ports/node/worker-thread.js' : './worker-thread.js')

  const startedWorkers = [...(options.threads ?? [])]
  const threads = new Set<Thread>()
  let lastProfileId = 0
  let stalls: StallWatch | null = null
  /** Makes the main thread and this worker each check that the other is not stuck. */
  const watchEachOther = ({ name, worker, progressCells }: Thread): void => {
    if (stalls === null) return
    worker.once('exit', stalls.watch({ name, workerId: worker.threadId, cells: progressCells }))
    worker.postMessage({ kind: 'watch stalls', setup: stalls.setup } satisfies ThreadOrder)
  }

  const startThread = (entry: WorkerEntry): Thread => {
    const { port1, port2 } = new MessageChannel()
    const progressCells = newProgressCells()
    const start: WorkerStart = {
      thread: threadProgram,
      module: entry.module.href,
      port: port2,
      codeCache,
      progressCells,
    }
    lastThreadNumber++
    const name = `worker-${lastThreadNumber}`
    const { resourceLimits = threadLimits } = options
    const worker = startedWorkers.shift() ?? new Worker(entryFile, { name, resourceLimits })
    worker.postMessage(start, [port2])

    const thread: Thread = {
      name,
      module: start.module,
      worker,
      port: port1,
      progressCells,
      profiles: new Map(),
      exitReason: '',
      isReady: false,
      hasExited: false,
    }
    threads.add(thread)
    worker.on('error', (thrown) => {
      thread.exitReason = describeFailure(thrown)
    })
    worker.on('exit', (code) => {
      thread.hasExited = true
      thread.exitReason ||= `exit code ${code}`
      threads.delete(thread)
      for (const { reject } of thread.profiles.values())
        reject(new PromhiveError('UNAVAILABLE', `${name} ended: ${thread.exitReason}`))
      port1.close()
    })
    return thread
  }

  return {
    get cores() {
      return availableParallelism()
    },
    cpuMs() {
      const { user, system } = process.cpuUsage()
      return (user + system) / 1000
    },
    threads: () =>
      [...threads]
        .filter(({ isReady }) => isReady)
        .map(({ name, worker, profiles }) => ({
          name,
          async profile(order) {
            const id = ++lastProfileId
            const response = Promise.withResolvers<ProfileResponse>()
            profiles.set(id, response)
            worker.postMessage({ kind: 'profile', id, order } satisfies ThreadOrder)
            return response.promise.finally(() => profiles.delete(id))
          },
        })),
    watchStalls(options) {
      stalls = StallWatch.ofMainThread(options)
      for (const thread of threads) if (thread.isReady) watchEachOther(thread)
    },
    async startWatcher() {
      // The thread's own program serves as the worker's module
      const entry: WorkerEntry = { module: new URL(threadProgram), inline: () => {} }
      const noSetup = null
      const ignoreExit = (): void => {}
      await this.start(entry, noSetup, ignoreExit)
    },
    async prepare(entry, count) {
      const newThreads: Thread[] = []
      const discard = (): void => {
        for (const thread of newThreads) {
          const wasUnused = prepared.delete(thread)
          if (wasUnused) void thread.worker.terminate()
        }
      }
      try {
        throwIfModuleChanged(entry.module)
        while (newThreads.length < count) {
          const thread = startThread(entry)
          thread.worker.unref()
          newThreads.push(thread)
          prepared.add(thread)
        }
        await Promise.all(newThreads.map(untilLoaded))
        return discard
      } catch (thrown) {
        discard()
        throw thrown
      }
    },
    start(entry, setup, onExit) {
      const fitsEntry = ({ module, hasExited }: Thread): boolean => module === entry.module.href && !hasExited
      const thread = prepared.values().find(fitsEntry) ?? startThread(entry)
      prepared.delete(thread)
      const { worker } = thread
      const id = worker.threadId
      worker.ref()
      const port = portOf(thread.port)
      const end = async (): Promise<void> => {
        thread.exitReason ||= 'ended'
        await worker.terminate()
      }

      return new Promise<RunningWorker>((resolve, reject) => {
        worker.on('message', (notice: WorkerNotice) => {
          if (notice.kind === 'profile') thread.profiles.get(notice.id)?.resolve(notice.answer)
          else if (notice.kind === 'no profile')
            thread.profiles.get(notice.id)?.reject(new PromhiveError('UNAVAILABLE', notice.why))
          if (notice.kind !== 'ready') return
          thread.isReady = true
          watchEachOther(thread)
          resolve({ id, ...port, end })
        })
        worker.on('exit', () => {
          if (!thread.isReady)
            reject(new PromhiveError('INTERNAL', `cannot start worker ${id}: ${thread.exitReason}`, { worker: id }))
          onExit(thread.exitReason)
        })
        worker.postMessage(setup)
      })
    },
  }
}

/** An error of the system needs only its message. Any other may be a bug, so its stack is included. */
function describeFailure(thrown: unknown): string {
  const isSystemError = errnoOf(thrown) !== ''
  if (thrown instanceof Error && !isSystemError) return thrown.stack ?? thrown.message
  return messageOf(thrown)
}

function untilLoaded({ worker, name }: Thread): Promise<void> {
  return new Promise((resolve, reject) => {
    worker.once('message', () => resolve())
    worker.once('error', reject)
    worker.once('exit', () => reject(new Error(`${name} has ended while it was loading`)))
  })
}

/** Wraps a message port. Messages wait in it until there is a handler. */
export function portOf(port: MessagePort): WorkerPort {
  return {
    send: (message, transfer = []) => port.postMessage(message, transfer as Transferable[]),
    onMessage: (handler) => void port.on('message', handler),
    take: () => (receiveMessageOnPort(port) as { message: unknown } | undefined)?.message,
  }
}

/**
 * Returns a function that throws if a worker's module has changed since its first call for that module. After an
 * upgrade without a restart, a new worker would run another version than this thread.
 */
function moduleChangeCheck(): (module: URL) => void {
  const modifiedMsByModule = new Map<string, number>()
  return (module) => {
    const { mtimeMs } = statSync(module)
    if (!modifiedMsByModule.has(module.href)) modifiedMsByModule.set(module.href, mtimeMs)
    if (modifiedMsByModule.get(module.href) !== mtimeMs)
      throw new Error('the files of the program have changed since its start: restart it')
  }
}
