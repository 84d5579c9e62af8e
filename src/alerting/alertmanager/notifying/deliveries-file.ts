// Saves the delivery log, the last success and failure of each integration, in a JSON file. So a failing receiver stays
// known after a restart. An unreadable file is ignored, because the next failed notification recreates the record.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { Serial } from '../../../core/base/serial.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import { replaceFileInBackground, type Disk } from '../../../core/ports/disk.ts'
import type { DeliveryLog, SavedDeliveries } from './delivery-log.ts'
import { emptyRecord, merged } from './delivery-record.ts'

type Options = Readonly<{ disk: Disk; path: string; clock: Clock; logger: Logger }>

/** The longest delay before a change is written. `DeliveryLog.onChange` says which changes are urgent. */
const delayMs = 60_000
const urgentDelayMs = 1_000

export class DeliveriesFile {
  readonly #options: Options
  readonly #writes = new Serial()
  #lastWrite = Promise.resolve()
  #isClosed = false
  readonly #log: DeliveryLog
  /** The scheduled write, with its time on the monotonic clock; null if there is none. */
  #pending: Readonly<{ timer: Timer; dueMs: number }> | null = null
  /** Whether the last write has failed. */
  #hasFailed = false

  /** Restores the saved records into `log`. */
  constructor(options: Options, log: DeliveryLog) {
    this.#options = options
    this.#log = log
    const { disk, path, logger } = options
    try {
      if (disk.exists(path)) log.restore(decode(disk.read(path)))
    } catch (thrown) {
      // An error that may be temporary, such as a lack of file descriptors, does not show that the file is damaged
      if (isShortage(thrown)) throw thrown
      logger.warn({ file: path, err: messageOf(thrown) }, 'Earlier deliveries of receivers cannot be read')
    }
    log.onChange = (isUrgent) => this.#writeWithin(isUrgent ? urgentDelayMs : delayMs)
  }

  async close(): Promise<void> {
    this.#log.onChange = () => {}
    this.#isClosed = true
    this.#pending?.timer.cancel()
    if (this.#pending !== null) this.#lastWrite = this.#write()
    await this.#lastWrite
  }

  #writeWithin(withinMs: number): void {
    const { clock } = this.#options
    const dueMs = clock.monotonicMs() + withinMs
    if (this.#pending !== null && this.#pending.dueMs <= dueMs) return

    this.#pending?.timer.cancel()
    const timer = clock.after(withinMs, () => {
      this.#pending = null
      this.#lastWrite = this.#write()
    })
    this.#pending = { timer, dueMs }
  }

  async #write(): Promise<void> {
    const { disk, path, logger } = this.#options
    try {
      await this.#writes.run(() => replaceFileInBackground(disk, path, utf8Bytes(JSON.stringify(this.#log.toSave()))))
      this.#hasFailed = false
    } catch (thrown) {
      if (!this.#hasFailed)
        logger.warn({ file: path, err: messageOf(thrown) }, 'Deliveries of receivers cannot be written')
      this.#hasFailed = true
      if (!this.#isClosed) this.#writeWithin(delayMs)
    }
  }
}

/** Throws if the bytes are not a list of records. */
function decode(bytes: Uint8Array): [string, SavedDeliveries][] {
  const entries = JSON.parse(new TextDecoder().decode(bytes)) as [string, SavedDeliveries][]
  // Merging with an empty record fills in missing fields
  return entries.map(([key, saved]) => [key, { ...saved, record: merged(emptyRecord, saved.record) }])
}
