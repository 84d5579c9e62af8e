// Events as lines of a file. While events arrive, the file is reopened once a second,
// so that a new file replaces one that logrotate has moved away.
import type { Clock } from '../../../core/ports/clock.ts'
import type { LineFile, LinesLost, OpenLineFile } from '../../../core/ports/line-file.ts'
import { messageOf } from '../../../core/base/errors.ts'
import type { EventOutput } from './output.ts'

/** After the file has been open for this long, the next event reopens it. */
const openMsMax = 1_000
/** The maximum number of events that are buffered while the file is being reopened. */
const bufferedMax = 8_192

export class FileOutput implements EventOutput {
  readonly name: string
  readonly #path: string
  readonly #clock: Clock
  readonly #openFile: OpenLineFile
  readonly #onLost: LinesLost
  /** Null while the file is being reopened. */
  #file: LineFile | null
  /** On the monotonic clock. */
  #openedMs: number
  /** The events that wait for the file to be reopened. */
  #buffered: string[] = []
  #reopening = Promise.resolve()

  /** @throws PromhiveError where the file cannot be opened. */
  constructor(name: string, path: string, deps: Readonly<{ clock: Clock; openFile: OpenLineFile }>, onLost: LinesLost) {
    this.name = name
    this.#path = path
    this.#clock = deps.clock
    this.#openFile = deps.openFile
    this.#onLost = onLost
    this.#file = this.#openFile(path, onLost)
    this.#openedMs = this.#clock.monotonicMs()
  }

  /** Returns false if there is no room for the event. */
  write(event: string): boolean {
    if (this.#file !== null && this.#clock.monotonicMs() - this.#openedMs < openMsMax) {
      this.#file.write(event)
      return true
    }
    if (this.#buffered.length >= bufferedMax) return false
    this.#buffered.push(event)
    if (this.#file !== null) this.#reopening = this.#reopen(this.#file)
    return true
  }

  async close(): Promise<void> {
    await this.#reopening
    await this.#file?.close()
  }

  /** Waits until the old file has written its events, then opens the file again. */
  async #reopen(old: LineFile): Promise<void> {
    this.#file = null
    await old.close()
    const buffered = this.#buffered
    this.#buffered = []
    try {
      this.#file = this.#openFile(this.#path, this.#onLost)
      for (const event of buffered) this.#file.write(event)
    } catch (thrown) {
      this.#onLost(buffered.length, messageOf(thrown))
      // the next event tries to open the file again
      this.#file = unopenedFile
      this.#openedMs = -Infinity
      return
    }
    this.#openedMs = this.#clock.monotonicMs()
  }
}

/** Stands in for a file that could not be opened. It counts as due for reopening, so nothing is written to it. */
const unopenedFile: LineFile = { write: () => {}, close: () => Promise.resolve() }
