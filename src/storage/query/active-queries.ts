// Records running queries in a file. After a crash, the next start logs the queries that may have caused it.
//
//   ‹data›/queries.active   `[`, then 1000 bytes for each slot
//   a used slot             {"query":"…","timestamp_sec":…}, NULs as padding, and `,` as the last byte
//   an empty slot           only NULs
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

const openingBracket = '['.charCodeAt(0)
const comma = ','.charCodeAt(0)
/** The first slot follows the opening bracket. */
const firstSlotOffset = 1
const entryPrefix = '{"query":"'
/** JSON escapes these control characters with two bytes: \b, \t, \n, \f and \r. */
const shortEscapeCodes = [0x08, 0x09, 0x0a, 0x0c, 0x0d]
const quotationMark = 0x22
const backslash = 0x5c

export class ActiveQueries {
  readonly #deps: Readonly<{ clock: Clock; logger: Logger }>
  readonly #file: DiskFile
  readonly #freeSlots: number[]
  readonly #entry = new Uint8Array(entryBytes)
  readonly #emptyEntry = new Uint8Array(entryBytes)
  #hasFailed = false
  #isClosed = false

  /**
   * Logs the queries that the last run did not finish, and starts a new file. If the old file is damaged or cannot be
   * read, logs this and continues.
   * @param slots the maximum number of concurrent queries.
   * @throws PromhiveError if the file cannot be created. A full disk must not prevent a start, so writes may fail.
   */
  constructor(directory: string, slots: number, deps: Readonly<{ disk: Disk; clock: Clock; logger: Logger }>) {
    this.#deps = deps
    const path = `${directory}/queries.active`
    const { queries, problem } = unfinishedQueries(deps.disk, path)
    if (queries.length > 0)
      deps.logger.info({ queries: `[${queries.join(',')}]` }, "These queries didn't finish in prometheus' last run:")
    if (problem !== null)
      deps.logger.warn(
        { file: path, err: problem },
        'The log of active queries is damaged: what cannot be read is left out',
      )

    this.#file = deps.disk.open(path, 'create')
    const emptyFile = new Uint8Array(firstSlotOffset + slots * entryBytes)
    emptyFile[0] = openingBracket
    this.#write(emptyFile, 0)
    // In descending order, because slots are taken from the end
    this.#freeSlots = Array.from({ length: slots }, (_, slot) => slots - 1 - slot)
  }

  /** Takes a slot for a query, and writes the query to the file. Returns null if no slot is free. */
  insert(query: string): number | null {
    const slot = this.#freeSlots.pop()
    if (slot === undefined) return null

    const entry = this.#entry.fill(0)
    const timeText = `","timestamp_sec":${Math.floor(this.#deps.clock.nowMs() / 1000)}}`
    const commaOffset = entryBytes - 1
    const queryBytesMax = commaOffset - entryPrefix.length - timeText.length
    encoder.encodeInto(`${entryPrefix}${escapeAndTruncate(query, queryBytesMax)}${timeText}`, entry)
    entry[commaOffset] = comma
    this.#write(entry, offsetOf(slot))
    return slot
  }

  remove(slot: number): void {
    this.#write(this.#emptyEntry, offsetOf(slot))
    this.#freeSlots.push(slot)
  }

  close(): void {
    this.#isClosed = true
    this.#file.close()
  }

  /** If the disk fails, queries continue without their entries. */
  #write(bytes: Uint8Array, offset: number): void {
    if (this.#isClosed) return
    try {
      this.#file.write(bytes, offset)
    } catch (thrown) {
      if (!this.#hasFailed) this.#deps.logger.warn({ err: messageOf(thrown) }, 'Cannot write the log of active queries')
      this.#hasFailed = true
    }
  }
}

const offsetOf = (slot: number): number => firstSlotOffset + slot * entryBytes

/** The entries in a file as JSON texts, and what is wrong with the file, if anything. */
function unfinishedQueries(disk: Disk, path: string): { queries: string[]; problem: string | null } {
  const queries: string[] = []
  let bytes: Uint8Array
  try {
    if (!disk.exists(path)) return { queries, problem: null }
    const { sizeBytes } = disk.stat(path)
    if (sizeBytes > fileBytesMax) return { queries, problem: `${sizeBytes} bytes` }
    bytes = disk.read(path)
  } catch (thrown) {
    return { queries, problem: messageOf(thrown) }
  }

  let damagedCount = 0
  for (let offset = firstSlotOffset; offset < bytes.length; offset += entryBytes) {
    const entry = bytes.subarray(offset, offset + entryBytes)
    if (isEmpty(entry)) continue
    const text = readEntry(entry)
    if (text === null) damagedCount++
    else queries.push(text)
  }
  if (damagedCount > 0) return { queries, problem: `${damagedCount} of its entries cannot be read` }
  const hasValidStart = bytes.length === 0 || bytes[0] === openingBracket
  return { queries, problem: hasValidStart ? null : 'it does not begin with a bracket' }
}

function isEmpty(entry: Uint8Array): boolean {
  let anyBits = 0
  for (let i = 0; i < entry.length; i++) anyBits |= entry[i]!
  return anyBits === 0
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** The JSON text in a slot; null if there is no complete entry. */
function readEntry(slot: Uint8Array): string | null {
  // The text ends at the first NUL. Only more NULs and at most one comma may follow
  const firstNul = slot.indexOf(0)
  const end = firstNul === -1 ? slot.length : firstNul
  const trailingBytes = slot.subarray(end).filter((byte) => byte !== 0)
  const isPaddingValid = trailingBytes.length <= 1 && trailingBytes.every((byte) => byte === comma)
  if (!isPaddingValid) return null

  try {
    const text = decoder.decode(slot.subarray(0, end)).replace(/,$/, '')
    const { query, timestamp_sec: seconds, ...otherFields } = JSON.parse(text) as Record<string, unknown>
    const isValid = typeof query === 'string' && Number.isInteger(seconds) && Object.keys(otherFields).length === 0
    return isValid ? text : null
  } catch {
    return null
  }
}

/** Escapes a query for a JSON string, cut off so that it takes at most `bytesMax` bytes. */
function escapeAndTruncate(query: string, bytesMax: number): string {
  const whole = query.length <= bytesMax ? escapeForJson(query) : null
  if (whole !== null && Buffer.byteLength(whole) <= bytesMax) return whole

  let bytes = 0
  for (let i = 0; i < query.length; i++) {
    const isSurrogatePair = query.codePointAt(i)! > 0xffff
    bytes += jsonBytes(query.codePointAt(i)!)
    if (bytes > bytesMax) return escapeForJson(query.slice(0, i))
    if (isSurrogatePair) i++
  }
  return escapeForJson(query)
}

/** Number of bytes that a character takes in a JSON string of JSON.stringify. */
function jsonBytes(code: number): number {
  const unicodeEscapeBytes = '\\u0000'.length
  const isControl = code < 0x20
  if (isControl) return shortEscapeCodes.includes(code) ? 2 : unicodeEscapeBytes
  if (code === quotationMark || code === backslash) return 2
  const isLoneSurrogate = code >= 0xd800 && code <= 0xdfff
  if (isLoneSurrogate) return unicodeEscapeBytes

  // All other characters are written in UTF-8
  if (code < 0x80) return 1
  if (code < 0x800) return 2
  return code < 0x10000 ? 3 : 4
}

/** The text as a JSON string, without the enclosing quotes. */
function escapeForJson(text: string): string {
  return JSON.stringify(text).slice(1, -1)
}
