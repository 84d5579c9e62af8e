// Makes the progress of one endpoint durable before each of its requests. A note is that progress as JSON
// (positions-file.ts). Two files are overwritten in turn, so that a power failure during a write leaves the previous
// note. Replacing a file would take many times as long.
import { utf8Bytes } from '../../core/base/bytes.ts'
import { directoryOf, makeDurableDirectory, type Disk, type DiskFile } from '../../core/ports/disk.ts'

export class ProgressNote {
  readonly #disk: Disk
  readonly #paths: readonly string[]
  readonly #files: DiskFile[] = []
  #writeCount = 0
  /** The length of the longest note. Shorter ones are padded with spaces, so that they overwrite all of it. */
  #longestLength = 0
  /** The note that waits for the running write. A newer one replaces it, so parallel senders share one write. */
  #waitingText: string | null = null
  #lastWrite: Promise<void> = Promise.resolve()

  constructor(disk: Disk, paths: readonly string[]) {
    this.#disk = disk
    this.#paths = paths
  }

  /** Never rejects: sending must continue while the disk is full. The periodic save of the progress logs the error. */
  write(text: string): Promise<void> {
    const isWriteQueued = this.#waitingText !== null
    if (!isWriteQueued) this.#lastWrite = this.#lastWrite.then(() => this.#writeWaiting()).catch(() => {})
    this.#waitingText = text
    return this.#lastWrite
  }

  close(): void {
    for (const file of this.#files) file.close()
  }

  async #writeWaiting(): Promise<void> {
    const text = this.#waitingText!.padEnd(this.#longestLength)
    this.#waitingText = null
    this.#longestLength = text.length

    const index = this.#writeCount % this.#paths.length
    if (this.#files[index] === undefined) {
      const path = this.#paths[index]!
      makeDurableDirectory(this.#disk, directoryOf(path))
      this.#files[index] = this.#disk.open(path, 'create')
      await this.#disk.syncNames(directoryOf(path))
    }
    const startOfFile = 0
    await this.#files[index].writeSynced([utf8Bytes(text)], startOfFile)
    this.#writeCount++
  }
}
