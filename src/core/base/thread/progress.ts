// Shows other threads that this one makes progress, so that src/core/ports/node/stalls/ can tell slow from stuck.
//
// Every turn of the event loop counts as progress. Synchronous work that may take minutes must call `noteProgress`.

/**
 * The indexes in a thread's cells, an Int32Array that other threads read. `progress` is a counter, and the `is…` cells
 * are 0 or 1. From `work` on, `workLength` cells hold the name of its current work, one character in each.
 */
export const cell = { progress: 0, isInDiskCall: 1, kernelThreadId: 2, isEnding: 3, workLength: 4, work: 5 } as const
export const cellCount = 200

// After the build, each bundle that a thread loads has its own copy of this module. All copies must share the cells
const key = Symbol.for('promhive.progress')
const globals = globalThis as { [key]?: { cells: Int32Array } }
globals[key] ??= { cells: new Int32Array(cellCount) }
const thread = globals[key]

/** Replaces this thread's cells by ones that other threads can read. */
export function shareProgress(cells: Int32Array): void {
  thread.cells = cells
}

export function noteProgress(): void {
  thread.cells[cell.progress]!++
}

/** Marks the start of a blocking call of the file system, which may take any time. `endDiskCall` marks its end. */
export function beginDiskCall(): void {
  thread.cells[cell.isInDiskCall] = 1
}

export function endDiskCall(): void {
  noteProgress()
  thread.cells[cell.isInDiskCall] = 0
}

const space = ' '.charCodeAt(0)
const questionMark = '?'.charCodeAt(0)

/** Notes progress, and names the work that begins. The query of a URL is left out, because it may have secrets. */
export function publishWork(kind: string, detail: string): void {
  const { cells } = thread
  let end: number = cell.work
  for (let i = 0; i < kind.length; i++) cells[end++] = kind.charCodeAt(i)
  cells[end++] = space
  for (let i = 0; i < detail.length && end < cellCount && detail.charCodeAt(i) !== questionMark; i++)
    cells[end++] = detail.charCodeAt(i)
  cells[cell.workLength] = end - cell.work
  noteProgress()
}

/** Notes a turn of the event loop, which means that the work named by `publishWork` has ended. */
export function noteIdle(): void {
  thread.cells[cell.workLength] = 0
  noteProgress()
}

/** The work that a thread has begun last; null if it has named none. */
export function lastWorkOf(cells: Int32Array): string | null {
  const length = cells[cell.workLength]!
  if (length === 0) return null
  const characters = Array.from(cells.subarray(cell.work, cell.work + length), (code) => String.fromCharCode(code))
  return characters.join('').trim()
}
