// Appends lines to a file with libuv's thread pool. There is one write at a time, and lines that arrive meanwhile are
// written together.
import { closeSync, constants, openSync, write } from 'node:fs'
import { messageOf } from '../../base/errors.ts'
import type { LineFile, LinesLost } from '../line-file.ts'
import { diskError } from './disk.ts'

/** Limit of bytes that wait for the disk. Further lines are dropped. */
const waitingBytesMax = 4 << 20
/** If a pipe is full, writing is tried again after this time. */
const fullPipeMs = 50
/** How often a full pipe is tried again once the file is being closed. Then the lines are dropped. */
const fullPipeTries = 20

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
  readonly #ended = Promise.withResolvers<void>()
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
    if (!this.#isWriting) this.#next()
  }

  close(): Promise<void> {
    if (!this.#isClosing) {
      this.#isClosing = true
      if (!this.#isWriting) this.#next()
    }
    return this.#ended.promise
  }

  /** Writes all waiting lines. If there are none and the file is being closed, closes it. */
  #next(): void {
    const lines = this.#waiting
    if (lines.length === 0) {
      this.#isWriting = false
      if (this.#isClosing) this.#end()
      return
    }
    this.#isWriting = true
    this.#waiting = []
    this.#waitingBytes = 0
    this.#put(lines.length === 1 ? lines[0]! : Buffer.concat(lines))
  }

  /** Writes all bytes, in several pieces if necessary. */
  #put(bytes: Buffer): void {
    write(this.#fd, bytes, 0, bytes.length, null, (thrown, written) => {
      if (thrown !== null) {
        if (thrown.code === 'EAGAIN' && !(this.#isClosing && this.#triesLeft-- <= 0)) {
          setTimeout(() => this.#put(bytes), fullPipeMs)
          return
        }
        this.#onLost(linesIn(bytes), messageOf(diskError('write', this.#path, thrown)))
      } else if (written < bytes.length) {
        this.#put(bytes.subarray(written))
        return
      }
      this.#next()
    })
  }

  #end(): void {
    try {
      closeSync(this.#fd)
    } catch (thrown) {
      // Reports the error, although no line is known to be lost
      this.#onLost(0, messageOf(diskError('close', this.#path, thrown)))
    }
    this.#ended.resolve()
  }
}

function linesIn(bytes: Buffer): number {
  let lines = 0
  for (const byte of bytes) if (byte === 10) lines++
  return lines
}
