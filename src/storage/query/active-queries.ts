// Records running queries in a file. After a crash, the next start logs the queries that may have caused it.
//
//   ‹data›/queries.active   `[`, then 1000 bytes per slot: {"query":"…","timestamp_sec":…} NUL … `,`   An empty slot is all NUL.
//
// The format is that of Prometheus (promql/query_logger.go). An entry is a single write to the page cache, which takes
// some microseconds. Nothing is synced, because the file only has to survive the death of the process, not that of the
// machine.
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk, DiskFile } from '../../core/ports/disk.ts'

const entryBytes = 1000
/** A larger file was not written by this program, and is not read. */
const fileBytesMax = 64 << 20
const encoder = new TextEncoder()

export class ActiveQueries {
  readonly #deps: Readonly<{ clock: Clock; logger: Logger }>
  readonly #file: DiskFile
  readonly #free: number[]
  readonly #entry = new Uint8Array(entryBytes)
  readonly #empty = new Uint8Array(entryBytes)
  #hasFailed = false
  #isClosed = false

  /**
   * Logs the queries that the last run did not finish, and starts a new file. If the old file is damaged or cannot be
   * read, logs this and continues.
   * @param slots the maximum number of concurrent queries.
   * @throws PromhiveError if the file cannot be written.
   */
  constructor(directory: string, slots: number, deps: Readonly<{ disk: Disk; clock: Clock; logger: Logger }>) {
    this.#deps = deps
    const path = `${directory}/queries.active`
    const { queries, why } = unfinishedQueries(deps.disk, path)
    if (queries.length > 0)
      deps.logger.info({ queries: `[${queries.join(',')}]` }, "These queries didn't finish in prometheus' last run:")
    if (why !== null)
      deps.logger.warn(
        { file: path, err: why },
        'The log of active queries is damaged: what cannot be read is left out',
      )
    this.#file = deps.disk.open(path, 'create')
    const zeroes = new Uint8Array(1 + slots * entryBytes)
    // `[`
    zeroes[0] = 0x5b
    this.#file.write(zeroes, 0)
    this.#free = Array.from({ length: slots }, (_, slot) => slots - 1 - slot)
  }

  /** Takes a slot for a query, and writes the query to the file. Returns null if no slot is free. */
  insert(query: string): number | null {
    const slot = this.#free.pop()
    if (slot === undefined) return null
    const entry = this.#entry.fill(0)
    const timeText = `","timestamp_sec":${Math.floor(this.#deps.clock.nowMs() / 1000)}}`
    // The query gets the slot without its final comma (1 byte), the text before the query (10 bytes), and the time
    const text = `{"query":"${trimmed(query, entryBytes - 1 - 10 - timeText.length)}${timeText}`
    encoder.encodeInto(text, entry)
    entry[entryBytes - 1] = 0x2c
    this.#write(slot, entry)
    return slot
  }

  remove(slot: number): void {
    this.#write(slot, this.#empty)
    this.#free.push(slot)
  }

  close(): void {
    this.#isClosed = true
    this.#file.close()
  }

  /** Writes an entry. If the disk fails, the query continues without one. */
  #write(slot: number, entry: Uint8Array): void {
    if (this.#isClosed) return
    try {
      this.#file.write(entry, 1 + slot * entryBytes)
    } catch (thrown) {
      if (!this.#hasFailed) this.#deps.logger.warn({ err: messageOf(thrown) }, 'Cannot write the log of active queries')
      this.#hasFailed = true
    }
  }
}

/** The entries in a file as JSON texts, and what is wrong with the file, if anything. */
function unfinishedQueries(disk: Disk, path: string): { queries: string[]; why: string | null } {
  const queries: string[] = []
  let bytes: Uint8Array
  try {
    if (!disk.exists(path)) return { queries, why: null }
    const { sizeBytes } = disk.stat(path)
    if (sizeBytes > fileBytesMax) return { queries, why: `${sizeBytes} bytes` }
    bytes = disk.read(path)
  } catch (thrown) {
    return { queries, why: messageOf(thrown) }
  }
  let damaged = 0
  for (let at = 1; at < bytes.length; at += entryBytes) {
    const entry = bytes.subarray(at, at + entryBytes)
    if (isEmpty(entry)) continue
    const text = entryText(entry)
    if (text === null) damaged++
    else queries.push(text)
  }
  if (damaged > 0) return { queries, why: `${damaged} of its entries cannot be read` }
  return { queries, why: bytes.length === 0 || bytes[0] === 0x5b ? null : 'it does not begin with a bracket' }
}

function isEmpty(entry: Uint8Array): boolean {
  let all = 0
  for (let i = 0; i < entry.length; i++) all |= entry[i]!
  return all === 0
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** The JSON text in a slot; null if there is no complete entry. */
function entryText(slot: Uint8Array): string | null {
  // The text ends at the first NUL. Only more NULs and at most one comma (0x2c) may follow
  const end = slot.indexOf(0) === -1 ? slot.length : slot.indexOf(0)
  if (
    slot
      .subarray(end)
      .some((byte, i, rest) => byte !== 0 && !(byte === 0x2c && rest.subarray(i + 1).every((after) => after === 0)))
  )
    return null
  try {
    const text = decoder.decode(slot.subarray(0, end)).replace(/,$/, '')
    const { query, timestamp_sec: seconds, ...rest } = JSON.parse(text) as Record<string, unknown>
    return typeof query === 'string' && Number.isInteger(seconds) && Object.keys(rest).length === 0 ? text : null
  } catch {
    return null
  }
}

/** Escapes a query for a JSON string, cut off so that it takes at most `bytesMax` bytes. */
function trimmed(query: string, bytesMax: number): string {
  const whole = query.length <= bytesMax ? escaped(query) : null
  if (whole !== null && Buffer.byteLength(whole) <= bytesMax) return whole
  let bytes = 0
  for (let i = 0; i < query.length; i++) {
    const pair = query.codePointAt(i)! > 0xffff
    bytes += jsonBytes(query.codePointAt(i)!)
    if (bytes > bytesMax) return escaped(query.slice(0, i))
    if (pair) i++
  }
  return escaped(query)
}

/** Number of bytes that a character takes in a JSON string of JSON.stringify. */
function jsonBytes(code: number): number {
  // Five control characters have short escapes such as \n, and the others \u00XX. Quote and backslash are escaped too
  if (code < 0x20) return code === 8 || code === 9 || code === 10 || code === 12 || code === 13 ? 2 : 6
  if (code < 0x80) return code === 0x22 || code === 0x5c ? 2 : 1
  if (code < 0x800) return 2
  if (code >= 0xd800 && code <= 0xdfff) return 6 // half of a surrogate pair
  return code < 0x10000 ? 3 : 4
}

function escaped(text: string): string {
  return JSON.stringify(text).slice(1, -1)
}
