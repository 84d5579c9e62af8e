// Fetches parts of objects: nearby ranges in one request, many requests in parallel, and no bytes twice.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { Semaphore } from '../../core/base/semaphore.ts'
import type { Bucket, ByteRange } from './clients/bucket.ts'
import { type FetchedFile, type FetchedFiles, MissingBytes } from './fetched-files.ts'
import { inParallel } from '../../core/base/concurrency-limit.ts'

/** A request takes about as long as fetching this many bytes, so ranges with smaller gaps are fetched together. */
const gapBytesMax = 512 << 10
/** Ranges with gaps up to this size are always fetched together. */
export const gapBytesMin = gapBytesMax / 16
/** Once there are this few ranges, they are not joined over wider gaps, because their requests run in parallel. */
const parallelRangesMax = 4
/** Larger ranges are fetched in several requests, which come over several connections. */
const requestBytesMax = 8 << 20
const requestsAtOnce = 32
/** A reader that still misses bytes after this many fetches has a fault. */
const roundsMax = 10_000

export class Fetcher {
  /** The cache on the local disk, with a sparse file for each object. */
  readonly files: FetchedFiles
  readonly #bucket: Bucket
  /** The running requests by range and key, so that callers who need the same bytes share one. */
  readonly #pending = new Map<string, Promise<Uint8Array>>()
  readonly #requests = new Semaphore(requestsAtOnce)

  constructor(bucket: Bucket, files: FetchedFiles) {
    this.#bucket = bucket
    this.files = files
  }

  /**
   * Fetches the missing bytes of these ranges into the file, as far as the object has them. Throws STORAGE_FULL if they
   * do not fit.
   */
  async load(file: FetchedFile, ranges: readonly ByteRange[], signal: Cancellation): Promise<void> {
    const pieces = ranges.flatMap(({ offset, length }) => {
      const missing = file.missing(offset, length)
      return missing === null ? [] : piecesOf(missing)
    })
    await inParallel(pieces, requestsAtOnce, async (piece) => {
      await this.#fetchPiece(file, piece, signal)
      if (file.missing(piece.offset, piece.length) !== null) throw this.files.noRoomError(file)
    })
  }

  /**
   * Fills `into` with the bytes from `offset` on. They are cached if there is room, so a query may read more than the
   * cache holds.
   */
  async copy(file: FetchedFile, offset: number, into: Uint8Array, signal: Cancellation): Promise<void> {
    const end = offset + into.length
    const nothingMissing = { offset: end, length: 0 }
    const missing = file.missing(offset, into.length) ?? nothingMissing
    const missingEnd = missing.offset + missing.length
    // Cached bytes are read first, because the file may be emptied while the others are fetched
    if (missing.offset > offset) file.read(into.subarray(0, missing.offset - offset), offset)
    if (missingEnd < end) file.read(into.subarray(missingEnd - offset), missingEnd)

    await inParallel(piecesOf(missing), requestsAtOnce, async (piece) => {
      const bytes = await this.#fetchPiece(file, piece, signal)
      // A piece has whole pages, so it may begin before the requested bytes and end after them
      const from = Math.max(offset, piece.offset)
      if (from < end) into.set(bytes.subarray(from - piece.offset, end - piece.offset), from - offset)
    })
  }

  /**
   * Runs a synchronous reader; when bytes are missing, fetches them and runs the reader again.
   * @param aheadBytes fetched after the missing bytes.
   */
  async readWithRetries<T>(reader: () => T, signal: Cancellation, aheadBytes = 0): Promise<T> {
    for (let round = 0; ; round++) {
      try {
        return reader()
      } catch (thrown) {
        if (!(thrown instanceof MissingBytes) || round === roundsMax) throw thrown
        const { file, range } = thrown
        await this.load(file, [{ offset: range.offset, length: range.length + aheadBytes }], signal)
      }
    }
  }

  /** Fetches a range, and stores it in the cache if there is room. */
  async #fetchPiece(file: FetchedFile, piece: ByteRange, signal: Cancellation): Promise<Uint8Array> {
    if (signal.aborted) throw canceled()
    const key = `${piece.offset}+${piece.length} ${file.key}`
    const pending = this.#pending.getOrInsertComputed(key, () =>
      this.#request(file, piece).finally(() => this.#pending.delete(key)),
    )
    return unlessAborted(pending, signal)
  }

  /**
   * The request continues when the query that began it has ended, because other queries may wait for the same bytes.
   */
  async #request(file: FetchedFile, range: ByteRange): Promise<Uint8Array> {
    this.files.pin(file)
    try {
      const bytes = await this.#requests.run(() => this.#bucket.get(file.key, range))
      this.files.keep(file, range.offset, bytes)
      return bytes
    } finally {
      this.files.unpin(file)
    }
  }
}

function canceled(): PromhiveError {
  return new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation')
}

/** Settles as the promise does, or rejects as soon as the signal aborts. */
export function unlessAborted<T>(promise: Promise<T>, signal: Cancellation): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(canceled())
    if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

/** Divides a range into requests of at most `requestBytesMax`. */
function piecesOf({ offset, length }: ByteRange): ByteRange[] {
  const count = Math.ceil(length / requestBytesMax)
  return Array.from({ length: count }, (_, i) => {
    const from = i * requestBytesMax
    return { offset: offset + from, length: Math.min(requestBytesMax, length - from) }
  })
}

/** Joins ranges that lie close to each other. @param ranges by offset. */
export function joinRanges(ranges: Iterable<ByteRange>, gapMax = gapBytesMax): ByteRange[] {
  const result: { offset: number; length: number }[] = []
  for (const { offset, length } of ranges) {
    const last = result.at(-1)
    if (last !== undefined && offset - (last.offset + last.length) <= gapMax)
      last.length = Math.max(last.length, offset + length - last.offset)
    else result.push({ offset, length })
  }
  return result
}

/**
 * Joins ranges over gaps as wide as possible, while no more than about four times the needed bytes are fetched: few
 * requests, but no gigabytes for a few series.
 */
export function joinSparingly(ranges: readonly ByteRange[]): ByteRange[] {
  const bytesOf = (list: readonly ByteRange[]): number => list.reduce((sum, { length }) => sum + length, 0)
  const bytesMax = bytesOf(ranges) * 4 + gapBytesMax
  let best = joinRanges(ranges, gapBytesMin)
  for (let gap = gapBytesMin * 2; gap <= gapBytesMax && best.length > parallelRangesMax; gap *= 2) {
    const wider = joinRanges(ranges, gap)
    if (bytesOf(wider) > bytesMax) break
    best = wider
  }
  return best
}
