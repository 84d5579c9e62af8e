// The general kind of shared state: a small set of records, in which a merge rule decides between two with the same id.
// Each node keeps all records in memory and in one JSON file, which every change rewrites. Nodes send each other every
// change, and the whole set once a minute. So it suits what people change, and not what changes with each scrape.
//
// Nothing is deleted by a message. A deletion is a record that says so (a tombstone), and wins like any other change.
import { encodeDelimited, splitDelimited } from '../../protocols/alertmanager/delimited.ts'
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { isShortage } from '../../src/core/base/file-errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { list, type Shape } from '../../src/core/base/shape.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import { directoryOf, makeDurableDirectory, replaceFile, type Disk } from '../../src/core/ports/disk.ts'
import type { SharedState } from './state.ts'

export type RecordKind<R> = Readonly<{
  /** Names the kind in messages between nodes, so it must never change. */
  key: string
  /** Checks a record from the file or from another node. */
  shape: Shape<R>
  idOf: (record: R) => string
  /**
   * The merge rule: whether `record` replaces `known`, which has the same id. Records arrive in any order and more than
   * once, so it must be false for equal records, and must rank any two others, also if they have the same version.
   */
  supersedes: (record: R, known: R) => boolean
  /**
   * From when a record may be forgotten; Infinity for never. That must not be earlier than for a record that it
   * supersedes, or a node that was down could bring that one back.
   */
  expiresMs: (record: R) => number
  /** Beyond this number, the records that expire first are forgotten. Default: no limit. */
  countMax?: number
  /** For a limit that is no plain count: gets all records in the order of their expiry, and returns those to forget. */
  surplusOf?: (byExpiry: readonly R[]) => readonly R[]
}>

export type RecordsDependencies = Readonly<{
  clock: Clock
  disk: Disk
  logger: Logger
  /** Null keeps the records only in memory. */
  path: string | null
}>

const retryMs = 5_000
/** The JSON path by which a shape's errors name the top-level value. */
const wholeDocument = ''

export class SharedRecords<R extends object> implements SharedState {
  readonly key: string
  broadcast: (data: Uint8Array) => void = () => {}
  readonly #kind: RecordKind<R>
  readonly #deps: RecordsDependencies
  /** Expired records stay until the next change. */
  readonly #records = new Map<string, R>()
  readonly #listeners = new Set<() => void>()
  /** Set while the file lacks records, because a write has failed. */
  #retry: Timer | null = null

  /** Reads the file. Throws only if the process lacks a resource to do that now. */
  constructor(kind: RecordKind<R>, deps: RecordsDependencies) {
    this.key = kind.key
    this.#kind = kind
    this.#deps = deps

    const { disk, logger, path } = deps
    try {
      if (path === null || !disk.exists(path)) return
      const stored = list(this.#check)(JSON.parse(utf8Text(disk.read(path))), wholeDocument)
      // A restored file has the records of several nodes
      for (const record of stored) {
        const known = this.#records.get(kind.idOf(record))
        if (known === undefined || kind.supersedes(record, known)) this.#records.set(kind.idOf(record), record)
      }
    } catch (thrown) {
      if (isShortage(thrown)) throw thrown
      logger.error({ path, err: messageOf(thrown) }, 'The file cannot be read: continuing without its records')
    }
  }

  get size(): number {
    return this.#records.size
  }

  get(id: string): R | undefined {
    return this.#records.get(id)
  }

  values(): MapIterator<R> {
    return this.#records.values()
  }

  /** Calls the listener after each change, also from another node. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /**
   * Applies the records that win by the merge rule, and sends them to the other nodes without waiting for a response.
   * They are on this node's disk when it returns. If the write throws, they still apply, and it is retried.
   */
  put(records: readonly R[]): void {
    const adopted = this.#adopt(records)
    if (adopted.length > 0) this.broadcast(encodeRecords(adopted))
    if (adopted.length > 0 || this.#retry !== null) this.#save()
  }

  encode(): Uint8Array {
    return encodeRecords([...this.#records.values()])
  }

  merge(data: Uint8Array): void {
    const records: R[] = []
    splitDelimited(data, ({ message }) => {
      try {
        records.push(this.#check(JSON.parse(utf8Text(message)), wholeDocument))
      } catch (thrown) {
        this.#deps.logger.warn({ kind: this.key, err: messageOf(thrown) }, 'Skipping an invalid record of another node')
      }
    })
    if (this.#adopt(records).length > 0) this.#trySave()
  }

  /** Keeps the fields that a later release has added, because this node will need them after its own upgrade. */
  readonly #check: Shape<R> = (value, path) => ({ ...(value as object), ...this.#kind.shape(value, path) })

  /** Returns the records that have changed the set. */
  #adopt(records: readonly R[]): R[] {
    const { idOf, supersedes, expiresMs } = this.#kind
    const nowMs = this.#deps.clock.nowMs()
    const adopted: R[] = []
    for (const record of records) {
      const known = this.#records.get(idOf(record))
      const wins = known === undefined ? expiresMs(record) >= nowMs : supersedes(record, known)
      if (!wins) continue
      this.#records.set(idOf(record), record)
      adopted.push(record)
    }
    if (adopted.length === 0) return adopted

    this.#forgetOld(nowMs)
    for (const listener of this.#listeners) listener()
    return adopted
  }

  #forgetOld(nowMs: number): void {
    const { idOf, expiresMs, countMax = Infinity, surplusOf } = this.#kind
    const byExpiry = [...this.#records].sort(([, a], [, b]) => expiresMs(a) - expiresMs(b))
    for (const [id, record] of byExpiry)
      if (expiresMs(record) < nowMs || this.#records.size > countMax) this.#records.delete(id)

    const remaining = byExpiry.filter(([id]) => this.#records.has(id)).map(([, record]) => record)
    for (const record of surplusOf?.(remaining) ?? []) this.#records.delete(idOf(record))
  }

  #save(): void {
    const { clock, disk, logger, path } = this.#deps
    if (path === null) return

    this.#retry?.cancel()
    try {
      makeDurableDirectory(disk, directoryOf(path))
      replaceFile(disk, path, utf8Bytes(JSON.stringify([...this.#records.values()])))
      this.#retry = null
    } catch (thrown) {
      if (this.#retry === null)
        logger.warn({ path, err: messageOf(thrown) }, 'Cannot write the file: a restart would lose changes. Retrying')
      this.#retry = clock.after(retryMs, () => this.#trySave())
      throw thrown
    }
  }

  #trySave(): void {
    try {
      this.#save()
    } catch {
      // `#save` has logged the error, and will try again
    }
  }
}

/** One file with the records of several nodes' files. A damaged file adds none, as on its own node. */
export function joinRecordFiles(contents: readonly Uint8Array[]): Uint8Array {
  const texts = new Set<string>()
  for (const bytes of contents) {
    try {
      for (const record of JSON.parse(utf8Text(bytes)) as unknown[]) texts.add(JSON.stringify(record))
    } catch {
      continue
    }
  }
  return utf8Bytes(`[${[...texts].join(',')}]`)
}

function encodeRecords(records: readonly object[]): Uint8Array {
  return Buffer.concat(records.map((record) => encodeDelimited(utf8Bytes(JSON.stringify(record)))))
}
