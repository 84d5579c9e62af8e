// Writes to standard error without ever waiting for its reader, so that a stalled log driver does not stop scrapes and
// alerts. Lines are written at once while the reader keeps up, so a crash loses none.
import { writeSync } from 'node:fs'

/** Limit of bytes that wait for the reader. Further lines are dropped. */
const waitingBytesMax = 4 << 20
const retryMs = 10
const standardErrorFd = 2
/** How long the end of the process waits for a reader that takes nothing. */
const exitWaitMs = 2_000

type WithHandle = Readonly<{ isTTY?: boolean; _handle?: Readonly<{ setBlocking?: (isBlocking: boolean) => void }> }>

export class StandardError {
  readonly #onDropped: (lines: number) => void
  readonly #waiting: Buffer[] = []
  #waitingBytes = 0
  #droppedLines = 0
  #timer: NodeJS.Timeout | undefined

  /** @param onDropped is called with the number of dropped lines, once the reader has caught up. */
  constructor(onDropped: (lines: number) => void) {
    this.#onDropped = onDropped
  }

  write(lines: string): void {
    if (this.#waitingBytes > waitingBytesMax) this.#droppedLines += lines.split('\n').length - 1
    else {
      // A slice of Node's shared pool would keep much more memory than is counted
      const bytes = Buffer.alloc(Buffer.byteLength(lines), lines)
      this.#waiting.push(bytes)
      this.#waitingBytes += bytes.length
    }
    this.#drain()
  }

  /** Writes the waiting lines while blocking the thread. For the end of the process, when timers no longer run. */
  finish(): void {
    // Nothing ever changes this cell, so waiting on it is a blocking sleep
    const sleepCell = new Int32Array(new SharedArrayBuffer(4))
    let idleMs = 0
    while (this.#waitingBytes > 0 && idleMs < exitWaitMs) {
      const waitingBefore = this.#waitingBytes
      Atomics.wait(sleepCell, 0, 0, retryMs)
      this.#drain()
      idleMs = this.#waitingBytes < waitingBefore ? 0 : idleMs + retryMs
    }
  }

  #drain(): void {
    clearTimeout(this.#timer)
    while (this.#waiting.length > 0) {
      const bytes = this.#waiting[0]!
      const written = writeSome(bytes)
      if (written === 0) {
        this.#timer = setTimeout(() => this.#drain(), retryMs).unref()
        return
      }
      this.#waitingBytes -= written
      if (written === bytes.length) this.#waiting.shift()
      else this.#waiting[0] = bytes.subarray(written)
    }

    const droppedLines = this.#droppedLines
    this.#droppedLines = 0
    if (droppedLines > 0) this.#onDropped(droppedLines)
  }
}

/**
 * Returns the number of bytes written; 0 if the pipe is full. After other errors the bytes count as written, because
 * there is nowhere to report the error.
 */
function writeSome(bytes: Buffer): number {
  const { isTTY, _handle: handle } = process.stderr as WithHandle
  // The mode is set for each write, because other processes that share a pipe can change it. A terminal is set back
  // afterwards, because Node needs it to block
  handle?.setBlocking?.(false)
  try {
    return writeSync(standardErrorFd, bytes)
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code === 'EAGAIN' ? 0 : bytes.length
  } finally {
    if (isTTY === true) handle?.setBlocking?.(true)
  }
}
