// Appends lines to a file with libuv's thread pool. There is one write at a time, and lines that arrive meanwhile are
// written together.
import { closeSync, constants, openSync, write } from 'node:fs'
import { messageOf } from '../../base/errors.ts'
import type { LineFile, LinesLost } from '../line-file.ts'
import { diskError } from './disk.ts'

/** Limit of bytes that wait for the disk. Further lines are dropped. */
const waitingBytesMax = 4 << 20
/** If a pipe is full, writing is tried again after this time. */
const fullPipeRetryMs = 50
/** How often a full pipe is tried again once the file is being closed. Then the lines are dropped. */
const fullPipeTries = 20
const lineFeed = 10

const { O_WRONLY, O_CREAT, O_APPEND, O_NONBLOCK } = constants

/** @throws PromhiveError like Disk; INTERNAL for a named pipe without a reader. */
export function openLineFile(path: string, onLost: LinesLost): LineFile {
  try {
    // O_NONBLOCK, because a named pipe must not block when it is opened or written
    return new NodeLineFile(path, openSync(path, O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK, 0o666), onLost)
  } catch (thrown) {
    throw diskError('open', path, thrown)
  }
}

class NodeLineFile implements LineFile {
  readonly #path: string
  readonly #fd: number
  readonly #onLost: LinesLost
  readonly #closed = Promise.withResolvers<void>()
  #waiting: Buffer[] = []
  #waitingBytes = 0
  #isWriting = false
  #isClosing = false
  #triesLeft = fullPipeTries

  constructor(path: string, fd: number, onLost: LinesLost) {
    this.#path = path
    this.#fd = fd
    this.#onLost = onLost
  }

  write(line: string): void {
    if (this.#isClosing) {
      this.#onLost(1, `${this.#path} is closed`)
      return
    }
    const bytes = Buffer.from(`${line}\n`)
    if (this.#waitingBytes + bytes.length > waitingBytesMax) {
      this.#onLost(1, `${this.#waitingBytes} bytes wait for ${this.#path}`)
      return
    }
    this.#waiting.push(bytes)
    this.#waitingBytes += bytes.length
    if (!this.#isWriting) this.#writeWaiting()
  }

  close(): Promise<void> {
    if (!this.#isClosing) {
      this.#isClosing = true
      if (!this.#isWriting) this.#writeWaiting()
    }
    return this.#closed.promise
  }

  /** Writes all waiting lines. If there are none and the file is being closed, closes it. */
  #writeWaiting(): void {
    const lines = this.#waiting
    if (lines.length === 0) {
      this.#isWriting = false
      if (this.#isClosing) this.#closeFile()
      return
    }
    this.#isWriting = true
    this.#waiting = []
    this.#waitingBytes = 0
    this.#writeAll(lines.length === 1 ? lines[0]! : Buffer.concat(lines))
  }

  /** Writes all bytes, in several pieces if necessary. */
  #writeAll(bytes: Buffer): void {
    const atEndOfFile = null
    write(this.#fd, bytes, 0, bytes.length, atEndOfFile, (thrown, written) => {
      if (thrown === null) {
        if (written < bytes.length) this.#writeAll(bytes.subarray(written))
        else this.#writeWaiting()
        return
      }

      const isPipeFull = thrown.code === 'EAGAIN'
      if (isPipeFull && (!this.#isClosing || this.#triesLeft > 0)) {
        if (this.#isClosing) this.#triesLeft--
        setTimeout(() => this.#writeAll(bytes), fullPipeRetryMs)
        return
      }
      this.#onLost(countLines(bytes), messageOf(diskError('write', this.#path, thrown)))
      this.#writeWaiting()
    })
  }

  #closeFile(): void {
    try {
      closeSync(this.#fd)
    } catch (thrown) {
      // Reports the error, although no line is known to be lost
      this.#onLost(0, messageOf(diskError('close', this.#path, thrown)))
    }
    this.#closed.resolve()
  }
}

function countLines(bytes: Buffer): number {
  let lines = 0
  for (const byte of bytes) if (byte === lineFeed) lines++
  return lines
}
