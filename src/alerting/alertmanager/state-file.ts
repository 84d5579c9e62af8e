// Keeps a state on disk, such as the silences or the notification log. The file has Alertmanager's format: a sequence
// of protobuf messages, each after its length. The last message for each entry counts.
//
// Prometheus' Alertmanager rewrites the whole file every 15 minutes, and a crash loses all later changes.
// Here every change is appended and synced, and the file is rewritten from time to time.
//
//   append ─▶ waits ─▶ one write and one sync for all that wait ─▶ `apply` of each, in order ─▶ …
//   compact ──────────▶ all current entries go into a new file, which is synced and replaces the old one
//
// Alerting does not depend on the disk. While it is full, changes go to a spare file (spare-file.ts). If that fails
// too, or after any other error, they are applied in memory only. A rewrite is retried until one succeeds.
import { splitDelimited, type Delimited } from '../../../protocols/alertmanager/delimited.ts'
import { byteBatches } from '../../core/base/memory/byte-batches.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Timer } from '../../core/ports/clock.ts'
import { lacksRoom } from '../../core/ports/disk-reserve.ts'
import {
  directoryOf,
  makeDurableDirectory,
  replaceFile,
  replaceFileAsync,
  type Disk,
  type DiskFile,
} from '../../core/ports/disk.ts'
import { SpareFile } from './spare-file.ts'
import type { StateOptions } from './state-options.ts'

/** The file is rewritten when it has grown to this many times its size after the last rewrite. */
const growthMax = 4
/** For `growthMax`, a smaller file counts as having this size, so that it is not rewritten all the time. */
const smallBytes = 4 << 20
/** A rewrite holds about this much of the file in memory. */
const batchBytes = 4 << 20
const retryMs = 5_000

type PendingAppend = Readonly<{ bytes: Uint8Array; done: (isDurable: boolean) => void }>
type Dependencies = Pick<StateOptions, 'clock' | 'logger'> & NonNullable<StateOptions['file']>

export class StateFile {
  readonly #dependencies: Dependencies
  readonly #disk: Disk
  readonly #path: string
  readonly #spare: SpareFile
  readonly #loadMessage: (message: Delimited) => void
  readonly #encodeAll: () => Iterable<Uint8Array>
  /** Null until the file has been both read and opened for writing. A file that was never read must not be replaced. */
  #file: DiskFile | null = null
  /** The offset of the next append. */
  #end = 0
  /** The size of the file when it was last opened or rewritten. */
  #compactedBytes = 0
  #pendingAppends: PendingAppend[] = []
  #compactions: { done: (bytes: number) => void; fail: (thrown: unknown) => void }[] = []
  /** The loop that performs the queued appends and compactions, one at a time; null while there are none. */
  #running: Promise<void> | null = null
  /** Where changes are saved. Only a rewrite leads back to `file`. */
  #savesTo: 'file' | 'spare' | 'memory' = 'file'
  #retry: Timer | null = null
  #isClosed = false

  /**
   * Reads the file, or creates it. Does not throw if the disk fails.
   * @param loadMessage throws if a message is invalid; this message and all later ones are then saved in a separate
   *   file. May be called again with the same message
   * @param encodeAll returns all entries as messages with their lengths, for `compact`. They are taken while the file
   *   is written, so a lazy iterator must have its own list of the entries
   */
  constructor(
    dependencies: Dependencies,
    loadMessage: (message: Delimited) => void,
    encodeAll: () => Iterable<Uint8Array>,
  ) {
    this.#dependencies = dependencies
    this.#disk = dependencies.disk
    this.#path = dependencies.path
    this.#spare = new SpareFile(this.#disk, this.#path)
    this.#loadMessage = loadMessage
    this.#encodeAll = encodeAll
    try {
      this.#open()
      if (this.#savesTo === 'file') this.#resetSpare(0)
      else this.#retryLater()
    } catch (thrown) {
      this.#loadReadOnly()
      this.#fail(thrown)
    }
  }

  /**
   * Reads the file, and opens it for appends. Moves a damaged or unfinished end to a separate file, because Prometheus'
   * Alertmanager would not start with it.
   */
  #open(): DiskFile {
    const disk = this.#disk
    const path = this.#path
    makeDurableDirectory(disk, directoryOf(path))
    const existed = disk.exists(path)
    const file = disk.open(path, 'append')
    try {
      if (!existed) disk.syncDirectory(directoryOf(path))
      const { validBytes, rest, problem, hasSpared } = this.#load()
      if (rest.length > 0) {
        // Even what looks like an unfinished message is saved: it may be a damaged length with whole messages after it
        const copy = this.#setAside(rest)
        file.truncate(validBytes)
        this.#dependencies.logger.warn(
          { file: path, copy, offset: validBytes, bytes: rest.length, err: problem ?? 'its last message is not whole' },
          problem === null
            ? 'State file ends within a message, after a crash or damage: the rest is moved to a separate file'
            : 'State file is damaged: the rest is moved to a separate file',
        )
      }
      this.#end = validBytes
      this.#compactedBytes = validBytes
      if (hasSpared && this.#savesTo === 'file') this.#savesTo = 'spare'
    } catch (thrown) {
      file.close()
      throw thrown
    }
    this.#file = file
    return file
  }

  /**
   * Saves damaged bytes in a file `<path>.damaged[.N]`, and returns its path. It never overwrites an earlier copy, and
   * reuses one with the same bytes, so that retries do not add more.
   */
  #setAside(bytes: Uint8Array): string {
    for (let number = 1; ; number++) {
      const suffix = number === 1 ? '' : `.${number}`
      const path = `${this.#path}.damaged${suffix}`
      if (!this.#disk.exists(path)) {
        replaceFile(this.#disk, path, bytes)
        return path
      }
      const saved = this.#disk.read(path)
      if (saved.length === bytes.length && saved.every((byte, i) => byte === bytes[i])) return path
    }
  }

  /** Loads what it can from a file that `#open` has failed on, as on a read-only disk. */
  #loadReadOnly(): void {
    let problem: string | null
    try {
      problem = this.#disk.exists(this.#path) ? this.#load().problem : null
    } catch (thrown) {
      problem = messageOf(thrown)
    }
    if (problem !== null)
      this.#dependencies.logger.error({ file: this.#path, err: problem }, 'State file cannot be read completely')
  }

  /**
   * Reads messages up to the first invalid one.
   * `problem` is null if `rest` is empty or looks like an unfinished message, which is all that a crash can leave.
   * `hasSpared` says that the spare file had changes.
   */
  #load(): Readonly<{ validBytes: number; rest: Uint8Array; problem: string | null; hasSpared: boolean }> {
    const ownBytes = this.#disk.read(this.#path)
    const withSpared = this.#spare.load(ownBytes)
    const bytes = withSpared ?? ownBytes
    let validBytes = 0
    let problem: string | null = null
    splitDelimited(bytes, (message) => {
      if (problem !== null) return
      try {
        this.#loadMessage(message)
        validBytes += message.whole.length
      } catch (thrown) {
        problem = messageOf(thrown)
      }
    })
    const rest = bytes.subarray(validBytes)
    const hasSpared = withSpared !== null
    return { validBytes: hasSpared ? ownBytes.length : validBytes, rest, problem, hasSpared }
  }

  /**
   * Appends a message, and resolves to whether it is durable. Never rejects.
   * @param apply called when the message is synced or the write has failed, and before any other change of the file, so
   *   that the next compaction includes the new entry
   */
  append(bytes: Uint8Array, apply: () => void = () => {}): Promise<boolean> {
    return new Promise((resolve) => {
      const done = (isDurable: boolean): void => {
        apply()
        resolve(isDurable)
      }
      this.#pendingAppends.push({ bytes, done })
      this.#ensureRunning()
    })
  }

  /** Rewrites the file. @returns its size. */
  compact(): Promise<number> {
    return new Promise((done, fail) => {
      this.#compactions.push({ done, fail })
      this.#ensureRunning()
    })
  }

  /** Waits for running writes. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#retry?.cancel()
    await this.#running
    this.#file?.close()
  }

  #ensureRunning(): void {
    this.#running ??= this.#processQueue()
  }

  async #processQueue(): Promise<void> {
    // messages that are appended in the same turn of the event loop share one write
    await Promise.resolve()
    while (this.#pendingAppends.length > 0 || this.#compactions.length > 0) {
      if (this.#pendingAppends.length > 0) await this.#write(this.#pendingAppends.splice(0))
      else {
        const requests = this.#compactions.splice(0)
        try {
          const size = await this.#rewrite()
          for (const { done } of requests) done(size)
        } catch (thrown) {
          for (const { fail } of requests) fail(thrown)
        }
      }
    }
    this.#running = null
  }

  async #write(batch: readonly PendingAppend[]): Promise<void> {
    const parts = batch.map(({ bytes }) => bytes)
    try {
      if (this.#savesTo === 'file') await this.#appendToFile(parts)
      if (this.#savesTo === 'spare') await this.#spare.append(parts, this.#encodeAll)
    } catch (thrown) {
      this.#fail(thrown)
    }
    for (const { done } of batch) done(this.#savesTo !== 'memory')

    const hasGrownTooMuch = this.#end > Math.max(this.#compactedBytes, smallBytes) * growthMax
    if (this.#savesTo === 'file' && hasGrownTooMuch) this.compact().catch(() => {})
  }

  /** If the disk is full, it writes nothing, and switches to the spare file. */
  async #appendToFile(parts: readonly Uint8Array[]): Promise<void> {
    const file = this.#file!
    try {
      await file.writeSynced(parts, this.#end)
      this.#end += sizeOf(parts)
    } catch (thrown) {
      this.#removeTornWrite()
      if (!lacksRoom(thrown)) throw thrown

      // The spare file is valid only with exactly this content
      await file.sync()
      this.#spare.begin(this.#disk.read(this.#path))
      this.#savesTo = 'spare'
      this.#dependencies.logger.warn({ file: this.#path }, 'The disk is full: changes are saved in the spare file')
      this.#retryLater()
    }
  }

  #resetSpare(stateSizeBytes: number): void {
    try {
      this.#spare.reset(stateSizeBytes)
    } catch (thrown) {
      this.#dependencies.logger.warn({ file: this.#path, err: messageOf(thrown) }, 'Cannot prepare the spare file')
    }
  }

  /** Truncates a partly written message, because Prometheus' Alertmanager would not start with one in the file. */
  #removeTornWrite(): void {
    try {
      this.#file!.truncate(this.#end)
    } catch {
      // the next rewrite or start removes it
    }
  }

  async #rewrite(): Promise<number> {
    const disk = this.#disk
    const path = this.#path
    // A file that could not be opened so far is read first, so that the rewrite keeps its entries
    const oldFile = this.#file ?? this.#open()
    const parts = this.#encodeAll()
    makeDurableDirectory(disk, directoryOf(path))

    let end = 0
    this.#file = await replaceFileAsync(disk, { path, draft: `${path}.new`, staysOpen: true }, async (file) => {
      for (const batch of byteBatches(parts, batchBytes)) {
        await file.writeSynced(batch, end)
        end += sizeOf(batch)
      }
    })
    this.#end = end
    this.#compactedBytes = end

    try {
      // a crash may bring the old file back until the new name is synced, so recovery waits for this sync
      disk.syncDirectory(directoryOf(path))
      this.#resetSpare(end)
      this.#recover()
    } catch (thrown) {
      this.#fail(thrown)
      throw thrown
    } finally {
      oldFile.close()
    }
    return this.#end
  }

  /** Reports that the file cannot be written, and starts the retries. Does not throw. */
  #fail(thrown: unknown): void {
    if (this.#savesTo === 'memory') return
    this.#savesTo = 'memory'
    const { logger, onProblem } = this.#dependencies
    logger.error(
      { file: this.#path, err: messageOf(thrown) },
      'State file cannot be written: changes are kept in memory only, and a restart loses them. Retrying',
    )
    onProblem?.(messageOf(thrown))
    this.#retryLater()
  }

  #retryLater(): void {
    if (this.#isClosed || this.#savesTo === 'file') return
    this.#retry?.cancel()
    this.#retry = this.#dependencies.clock.after(retryMs, () => void this.compact().catch(() => this.#retryLater()))
  }

  #recover(): void {
    if (this.#savesTo === 'file') return
    this.#savesTo = 'file'
    this.#retry?.cancel()
    this.#dependencies.logger.info({ file: this.#path }, 'State file can be written again: all changes are saved')
    this.#dependencies.onProblem?.(null)
  }
}

const sizeOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, part) => sum + part.length, 0)
