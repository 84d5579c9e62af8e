// Reads what a thread of this process is doing, from Linux's /proc and from its progress cells. These are shared memory
// that the thread updates as it works.
import { readFileSync, readlinkSync } from 'node:fs'
import { cell, cellCount, shareProgress } from '../../../base/thread/progress.ts'
import type { ThreadState, ThreadView } from './stall-meter.ts'

/** /proc counts CPU time in hundredths of a second. */
const tickMs = 10

export const newProgressCells = (): Int32Array =>
  new Int32Array(new SharedArrayBuffer(cellCount * Int32Array.BYTES_PER_ELEMENT))

/** Lets other threads see the calling one through these cells. */
export function exposeThread(cells: Int32Array): void {
  shareProgress(cells)
  try {
    cells[cell.kernelThreadId] = Number(readlinkSync('/proc/thread-self').split('/').at(-1))
  } catch {
    // Other systems have no /proc. The cell stays 0, which is the id of no thread
  }
}

export function viewOf(cells: Int32Array): ThreadView {
  return {
    progress: () => Atomics.load(cells, cell.progress),
    isInDiskCall: () => Atomics.load(cells, cell.isInDiskCall) !== 0,
    state: () => stateOf(Atomics.load(cells, cell.kernelThreadId)),
  }
}

function stateOf(kernelThreadId: number): ThreadState {
  if (kernelThreadId === 0) return { kind: 'unknown' }
  try {
    // See proc_pid_stat(5). The fields follow the thread's name, which is in parentheses and may contain anything
    const text = readFileSync(`/proc/self/task/${kernelThreadId}/stat`, 'latin1')
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
    // Field 0 is the state, and 11 and 12 are the user and system CPU time. `held` is waiting for the disk, or stopped
    const kind = fields[0] === 'R' ? 'running' : fields[0] === 'S' ? 'sleeping' : 'held'
    return { kind, cpuMs: (Number(fields[11]) + Number(fields[12])) * tickMs }
  } catch {
    // The thread has ended, or no file descriptor is free
    return { kind: 'unreadable' }
  }
}
