// Logs what a stuck thread was doing, leaves a record for the next start, and kills the process.
//
// An orderly exit would wait for the stuck thread. Killing loses nothing that was acknowledged. Every step has a
// deadline, because the disk or the reader of the log may hang too.
import { write, writeFile, writeFileSync } from 'node:fs'
import { runInThisContext } from 'node:vm'
import { cell, lastWorkOf } from '../../../base/thread/progress.ts'
import { printDuration } from '../../../model/duration.ts'
import type { StallRecord } from '../../stall-record.ts'
import { nodeLogger, type LogFormat } from '../logger.ts'
import { captureStack } from './thread-stack.ts'

/**
 * `workerId` is Node's `threadId`; null for the main thread. `cells` is the shared memory in which the thread shows its
 * progress and names its work.
 */
export type WatchedThread = Readonly<{ name: string; workerId: number | null; cells: Int32Array }>
type Options = Readonly<{ timeoutMs: number; recordPath: string; logFormat: LogFormat; mainCells: Int32Array }>

const stepTimeoutMs = 2_000
const standardErrorFd = 2

export async function endStuckProcess(stuck: WatchedThread, options: Options): Promise<void> {
  const { timeoutMs, recordPath, logFormat, mainCells } = options
  // Several workers may notice a stuck main thread at once. Only the first to set this flag goes on
  const wasAlreadyEnding = Atomics.exchange(mainCells, cell.isEnding, 1) === 1
  if (wasAlreadyEnding) return

  try {
    const { name: thread } = stuck
    const lastWork = lastWorkOf(stuck.cells)
    const record: StallRecord = { atMs: Date.now(), thread, timeoutMs, lastWork }
    const fields = { thread, timeout: printDuration(timeoutMs), last_work: lastWork ?? undefined }
    await orNullAfterTimeout(
      Promise.all([
        logError(logFormat, fields, 'A thread is stuck, so the process ends (--process.stall-timeout)'),
        new Promise((done) => writeFile(recordPath, JSON.stringify(record), done)),
      ]),
    )

    const stack = await orNullAfterTimeout(captureStack(stuck.workerId))
    // A loop of promises is interrupted between two callbacks, and then has no frames
    if (stack !== null && stack !== '')
      await orNullAfterTimeout(logError(logFormat, { thread, stack }, 'Stack of the stuck thread'))
  } finally {
    kill()
  }
}

function orNullAfterTimeout<T>(step: Promise<T>): Promise<T | null> {
  return Promise.race([step, new Promise<null>((resolve) => setTimeout(() => resolve(null), stepTimeoutMs))])
}

/** Writes to standard error itself, because the log of a worker goes through the main thread. */
function logError(format: LogFormat, fields: Readonly<Record<string, unknown>>, message: string): Promise<unknown> {
  return new Promise((done) => {
    const destination = { write: (lines: string) => write(standardErrorFd, lines, done) }
    nodeLogger({ level: 'error', format, destination }).error(fields, message)
  })
}

function kill(): void {
  process.kill(process.pid, 'SIGKILL')

  // Only process 1 of a container gets here: the kernel discards even SIGKILL if it comes from inside the container.
  // So the process has to crash. Workers lack `process.abort`, so V8 is told to abort.
  try {
    // Leaves the process's memory out of a core file
    writeFileSync('/proc/self/coredump_filter', '0')
  } catch {
    // A core file, if the system writes one, then has all memory
  }
  process.getBuiltinModule('node:v8').setFlagsFromString('--allow-natives-syntax')
  runInThisContext('%AbortJS("a thread is stuck")')
}
