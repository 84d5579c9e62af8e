// Remembers the sessions that users have ended, until their cookies expire. The file has a line for each, and the nodes
// of a hive send each other the same lines, in any order and more than once:
//
//   ‹id of the cookie, in hex› ‹when it expires, in Unix milliseconds›
import type { SignOuts } from '../api/edge/access/options.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../core/ports/disk.ts'

/** Beyond this, those that expire first are forgotten. */
export const signOutsMax = 10_000
const retryMs = 5_000

type Entry = readonly [id: string, untilMs: number]
export type SignOutDependencies = Readonly<{
  clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  disk: Disk
  logger: Logger
  /** Null if the program stores nothing. */
  path: string | null
}>

/** It is also a `SharedState`, which a hive replicates. */
export class SignOutStore implements SignOuts {
  /** Names this state in messages between nodes. */
  readonly key = 'out'
  /** Sends a change to the other nodes. In a hive, the replication replaces this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #deps: SignOutDependencies
  #untilMsById: ReadonlyMap<string, number> = new Map()
  /** When the file could last not be written, on the monotonic clock; null if it is complete. */
  #failedMs: number | null = null

  /** Throws if the file cannot be read now. */
  constructor(deps: SignOutDependencies) {
    this.#deps = deps
    const { disk, path } = deps
    const stored = path === null ? null : unlessUnusable(() => disk.read(path))
    if (stored !== null) this.#insert(decodeEntries(stored))
  }

  has(id: string): boolean {
    if (this.#failedMs !== null && this.#deps.clock.monotonicMs() - this.#failedMs >= retryMs) this.#store()
    return this.#untilMsById.has(id)
  }

  add(id: string, untilMs: number): void {
    if (this.#insert([[id, untilMs]])) this.#store()
    this.broadcast(encodeEntries([[id, untilMs]]))
  }

  encode(): Uint8Array {
    return encodeEntries(this.#unexpired([...this.#untilMsById]))
  }

  /** Takes entries from another node. */
  merge(data: Uint8Array): void {
    if (this.#insert(decodeEntries(data))) this.#store()
  }

  /** Returns whether any entry was new. */
  #insert(entries: readonly Entry[]): boolean {
    const newEntries = this.#unexpired(entries).filter(([id]) => !this.#untilMsById.has(id))
    if (newEntries.length === 0) return false
    const all = [...this.#unexpired([...this.#untilMsById]), ...newEntries]
    this.#untilMsById = new Map(all.sort(([, a], [, b]) => a - b).slice(-signOutsMax))
    return true
  }

  #unexpired(entries: readonly Entry[]): Entry[] {
    const nowMs = this.#deps.clock.nowMs()
    return entries.filter(([, untilMs]) => untilMs > nowMs)
  }

  #store(): void {
    const { clock, disk, logger, path } = this.#deps
    if (path === null) return
    try {
      makeDurableDirectory(disk, directoryOf(path))
      replaceFile(disk, path, this.encode())
      this.#failedMs = null
    } catch (thrown) {
      if (this.#failedMs === null)
        logger.warn({ err: messageOf(thrown) }, 'Cannot store that a session has ended; a restart would forget it')
      this.#failedMs = clock.monotonicMs()
    }
  }
}

const encodeEntries = (entries: readonly Entry[]): Uint8Array =>
  utf8Bytes(entries.map(([id, untilMs]) => `${id} ${Math.ceil(untilMs)}\n`).join(''))

/** Skips damaged lines. */
function decodeEntries(data: Uint8Array): Entry[] {
  const lines = new TextDecoder().decode(data).matchAll(/^([0-9a-f]+) (\d+)$/gm)
  return Array.from(lines, ([, id, untilMs]) => [id!, Number(untilMs)])
}
