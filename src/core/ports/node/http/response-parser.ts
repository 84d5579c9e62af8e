// Parses the response to an HTTP/1.x request from pieces of any size.
// It does not use a socket: its input is bytes, and its result a response or an error.
//
//   status line ──▶ header lines ──▶ body of Content-Length | chunks and trailers | until the connection ends ──▶ done
//        ▲              │ 1xx
//        └──────────────┘
//
// Only lines and the body are copied. Error messages are those of Go's net/http, which Prometheus' users know.
import type { BodyBuffer } from '../../body-buffer.ts'
import { EofError, tooLarge } from '../net/errors.ts'
import { isCompressed } from './zstd.ts'

/**
 * Limit for status lines and headers together, including 1xx responses, as in Go.
 * The same limit applies to trailers, and to a line between chunks.
 */
const headBytesMax = 10 << 20
/** Limit of different header names. Go only limits the bytes. */
const headersMax = 10_000
const trailerBytesMax = 64 << 10
const chunkLineBytesMax = 4096
/** A chunk may have this many bytes of framing, plus twice its data. Only framing beyond that counts as overhead. */
const freeFramingBytes = 16
/** Limit of the overhead of chunks. Ordinary servers never reach it. */
const chunkOverheadBytesMax = 16 << 10
/** A longer Content-Length than that of usual scrapes is not allocated at once, but as the data arrives. */
export const firstReservationBytesMax = 4 << 20
/** How much of a malformed line an error message quotes. */
const quotedCharactersMax = 100

const state = {
  status: 0,
  headers: 1,
  body: 2,
  untilEnd: 3,
  chunkSize: 4,
  chunkData: 5,
  chunkEnd: 6,
  trailers: 7,
  done: 8,
} as const

const LF = 10
const TAB = 9
const SPACE = 32
/**
 * A header line: name, colon, value. Control characters except the tab are not allowed. A name with spaces is accepted,
 * which is harmless because no caller looks one up.
 */
const headerPattern = /^([!#$%&'*+\-.^_`|~0-9A-Za-z ]+):([\t\x20-\x7e\x80-\xff]*)$/
const framingHeader = /^\s*(?:content-length|transfer-encoding)\s*:/i
const notAscii = /[\x80-\xff]/

export class ResponseReader {
  status = 0
  /** Names in lower case. If a header is repeated, the first value counts, as in Go's `Header.Get`. */
  headers: Record<string, string> = noHeaders()
  hasReceivedBytes = false
  /** Status and headers are known. */
  hasHead = false
  done = false
  /** Whether the connection can be used again after the response. */
  keepAlive = false
  /** The number of lines and runs of data that the last call of `feed` has read. */
  piecesOfLastFeed = 0
  readonly #bytesMax: number
  readonly #plain: BodyBuffer
  /** Memory for a compressed body. */
  readonly compressed: BodyBuffer
  /** Memory that the body is read into: `#plain` or `compressed`. */
  body: BodyBuffer
  #state: number = state.status
  /** Remaining bytes of the body or of the present chunk. */
  #remainingBytes = 0
  #isHttp11OrLater = false
  #headBytes = 0
  #headerCount = 0
  /** The name of the header that a folded line would continue. */
  #lastHeader: string | null = null
  /** The second and later values of repeated headers. Some of them determine how the response is read. */
  #repeated: { key: string; text: string }[] = emptyList
  #chunkOverheadBytes = 0
  #trailerBytes = 0
  /** The beginning of a line whose end has not arrived. */
  #partialLine: Buffer = noBytes
  #partialLineLength = 0

  /**
   * @param bytesMax limit of the body before decompression.
   * @param plain memory for an uncompressed body.
   * @param compressed memory for a body in gzip or zstd.
   */
  constructor(bytesMax: number, plain: BodyBuffer, compressed: BodyBuffer) {
    this.#bytesMax = bytesMax
    this.compressed = compressed
    this.#plain = plain
    this.body = plain
  }

  /**
   * Reads bytes[0, end).
   * @returns how many of them belong to the response; less than `end` only at the end of the response.
   * @throws PromhiveError TOO_LARGE, or an Error with the reason. Afterwards, `feed` must not be called again.
   */
  feed(bytes: Buffer, end: number): number {
    if (end > 0) this.hasReceivedBytes = true
    this.piecesOfLastFeed = 0
    let offset = 0
    while (offset < end && this.#state !== state.done) {
      this.piecesOfLastFeed++
      switch (this.#state) {
        case state.body:
        case state.chunkData:
        case state.untilEnd:
          offset = this.#readBody(bytes, offset, end)
          break
        default:
          offset = this.#readLine(bytes, offset, end)
      }
    }
    return offset
  }

  /** To be called when the other side has closed the connection. Throws if the response is incomplete. */
  end(): void {
    if (this.#state === state.untilEnd) this.#finish()
    else if (this.#state !== state.done) throw this.hasReceivedBytes ? new Error('unexpected EOF') : new EofError()
  }

  #finish(): void {
    this.#state = state.done
    this.done = true
    this.#partialLine = noBytes
  }

  /** Appends data from bytes[offset, end) to the body. Returns the offset after it. */
  #readBody(bytes: Buffer, offset: number, end: number): number {
    const dataEnd = Math.min(end, offset + this.#remainingBytes)
    const { body } = this
    if (body.length + dataEnd - offset > this.#bytesMax) throw tooLarge(this.#bytesMax)
    body.append(bytes, offset, dataEnd)
    // The caller's buffer may refuse the size so far, even if the body goes to `compressed`
    if (!this.#plain.accepts(body.length)) throw tooLarge(body.length)
    this.#remainingBytes -= dataEnd - offset
    if (this.#remainingBytes === 0) {
      if (this.#state === state.body) this.#finish()
      else this.#state = state.chunkEnd
    }
    return dataEnd
  }

  /** Reads one line, or its beginning, from bytes[offset, end). Returns the offset after it. */
  #readLine(bytes: Buffer, offset: number, end: number): number {
    // Bytes behind `end` are left from earlier reads, so a line feed there does not count
    const lineFeedOffset = bytes.indexOf(LF, offset)
    const lineEnd = lineFeedOffset < 0 || lineFeedOffset > end ? end : lineFeedOffset
    const length = this.#partialLineLength + lineEnd - offset
    this.#checkLineLength(length)

    if (lineEnd === end) {
      this.#appendToPartialLine(bytes, offset, end)
      // If the other side does not speak HTTP, its first line may never end
      if (this.#state === state.status && !startsLikeHttp(this.#partialLine, this.#partialLineLength))
        throw malformedResponse(this.#partialLine.toString('latin1', 0, this.#partialLineLength))
      return end
    }

    let line: string
    if (this.#partialLineLength === 0) line = bytes.toString('latin1', offset, lineEnd)
    else {
      this.#appendToPartialLine(bytes, offset, lineEnd)
      line = this.#partialLine.toString('latin1', 0, this.#partialLineLength)
      this.#partialLineLength = 0
    }
    if (this.#isInHead) this.#headBytes += length + 1
    const endsWithCrLf = line.endsWith('\r')
    if (endsWithCrLf) line = line.slice(0, -1)

    switch (this.#state) {
      case state.status:
        this.#parseStatusLine(line)
        break
      case state.headers:
        if (line === '') this.#endHead()
        else this.#parseHeaderLine(line)
        break
      case state.chunkSize:
        if (!endsWithCrLf) throw protocolError('chunked line ends with bare LF')
        this.#parseChunkSize(line)
        break
      case state.chunkEnd:
        if (!endsWithCrLf || line !== '') throw protocolError('malformed chunked encoding')
        this.#state = state.chunkSize
        break
      default: // a line of the trailers, whose content is ignored
        this.#trailerBytes += length + 1
        if (this.#trailerBytes > trailerBytesMax)
          throw protocolError('http: suspiciously long trailer after chunked body')
        if (line === '') this.#finish()
    }
    return lineEnd + 1
  }

  get #isInHead(): boolean {
    return this.#state === state.status || this.#state === state.headers
  }

  #checkLineLength(length: number): void {
    if (this.#isInHead) {
      if (this.#headBytes + length > headBytesMax)
        throw new Error('net/http: server response headers exceeded the limit')
    } else if (this.#state === state.trailers) {
      if (length > trailerBytesMax) throw protocolError('http: suspiciously long trailer after chunked body')
    } else if (length > chunkLineBytesMax) throw protocolError('header line too long')
  }

  /** Appends bytes[offset, end). */
  #appendToPartialLine(bytes: Buffer, offset: number, end: number): void {
    const length = this.#partialLineLength + end - offset
    if (length > this.#partialLine.length) {
      const grown = Buffer.allocUnsafeSlow(Math.max(256, length * 2))
      this.#partialLine.copy(grown, 0, 0, this.#partialLineLength)
      this.#partialLine = grown
    }
    bytes.copy(this.#partialLine, this.#partialLineLength, offset, end)
    this.#partialLineLength = length
  }

  #parseStatusLine(line: string): void {
    // HTTP/1.1 200, and possibly a reason
    const match = /^HTTP\/([01])\.(\d) +(\d{3})(?: .*)?$/s.exec(line)
    if (match === null) throw malformedResponse(line)
    const [, major, minor, status] = match
    this.#isHttp11OrLater = major === '1' && minor !== '0'
    this.status = Number(status)
    if (this.status < 100) throw malformedResponse(line)
    this.#state = state.headers
  }

  #parseHeaderLine(line: string): void {
    const firstCharacter = line.charCodeAt(0)
    if (firstCharacter === SPACE || firstCharacter === TAB) {
      // A folded header, which continues the previous line
      if (this.#lastHeader === null) return this.#skipInvalidHeader(line)
      const repeated = this.#repeated.at(-1)
      if (repeated?.key === this.#lastHeader) repeated.text = joinFolded(repeated.text, line)
      else this.headers[this.#lastHeader] = joinFolded(this.headers[this.#lastHeader]!, line)
      return
    }

    this.#headerCount++
    if (this.#headerCount > headersMax) throw new Error('net/http: server response headers exceeded the limit')
    const header = headerCache.get(line) ?? readHeader(line)
    if (header === null) return this.#skipInvalidHeader(line)
    const { key, text } = header
    this.#lastHeader = key
    if (this.headers[key] === undefined) this.headers[key] = text
    else if (this.#repeated === emptyList) this.#repeated = [{ key, text }]
    else this.#repeated.push({ key, text })
  }

  #skipInvalidHeader(line: string): void {
    if (!this.#plain.skipsInvalidHeaders || framingHeader.test(line)) throw malformedHeader(line)
    this.#lastHeader = null
  }

  /** Decides from the status and headers how the body is read. */
  #endHead(): void {
    const { status, headers } = this
    this.#lastHeader = null
    if (status < 200) {
      // An informational response, which the real one follows
      if (status === 101) throw protocolError('unexpected status 101 Switching Protocols')
      this.headers = noHeaders()
      this.#repeated = emptyList
      this.#state = state.status
      return
    }

    this.hasHead = true
    this.#plain.onHead?.({
      status,
      httpVersion: this.#isHttp11OrLater ? 1.1 : 1,
      headers,
      valuesOf: (name) => this.#headerValues(name),
    })

    const connectionOptions = this.#headerValues('connection')
      .join()
      .split(',')
      .map((option) => option.trim().toLowerCase())
    this.keepAlive = this.#isHttp11OrLater
      ? !connectionOptions.includes('close')
      : connectionOptions.includes('keep-alive')

    const length = contentLength(this.#headerValues('content-length'))
    if (status === 204 || status === 304) return this.#finish() // these never have a body
    if (isCompressed(headers['content-encoding']) && !this.#plain.takesCompressed) this.body = this.compressed

    const encodings = this.#isHttp11OrLater ? this.#headerValues('transfer-encoding') : emptyList
    if (encodings.length > 0) {
      // Like Go, accepts only one encoding, which wins over Content-Length
      if (encodings.length > 1) throw protocolError(`too many transfer encodings: ${JSON.stringify(encodings)}`)
      if (encodings[0]!.toLowerCase() !== 'chunked')
        throw protocolError(`unsupported transfer encoding: ${JSON.stringify(encodings[0])}`)
      this.#state = state.chunkSize
      return
    }

    if (length === null) {
      this.keepAlive = false
      this.#remainingBytes = Infinity
      this.#state = state.untilEnd
      return
    }

    if (length > this.#bytesMax) throw tooLarge(this.#bytesMax)
    this.#remainingBytes = length
    this.#state = state.body
    if (length === 0) this.#finish()
    else this.body.reserve(Math.min(length, firstReservationBytesMax))
  }

  /** All values of a header in their order. */
  #headerValues(key: string): readonly string[] {
    const first = this.headers[key]
    if (first === undefined) return emptyList
    return this.#repeated.length === 0
      ? [first]
      : [first, ...this.#repeated.filter((header) => header.key === key).map(({ text }) => text)]
  }

  #parseChunkSize(line: string): void {
    const semicolon = line.indexOf(';')
    const digits = (semicolon < 0 ? line : line.slice(0, semicolon)).replace(/(?<![ \t])[ \t]+$/, '')
    if (digits === '') throw protocolError('empty hex number for chunk length')
    if (!/^[0-9a-fA-F]+$/.test(digits)) throw protocolError('invalid byte in chunk length')
    if (digits.length > 16) throw protocolError('http chunk length too large')
    const size = parseInt(digits, 16)
    if (size === 0) {
      this.#state = state.trailers
      return
    }
    if (this.body.length + size > this.#bytesMax) throw tooLarge(this.#bytesMax)

    const framingBytes = line.length + 4 // one CRLF follows the line, and one the data
    this.#chunkOverheadBytes = Math.max(0, this.#chunkOverheadBytes + framingBytes - freeFramingBytes - 2 * size)
    if (this.#chunkOverheadBytes > chunkOverheadBytesMax)
      throw protocolError('chunked encoding contains too much non-data')
    this.#remainingBytes = size
    this.#state = state.chunkData
  }
}

const noBytes = Buffer.alloc(0)
/** A shared empty list, which must not be changed. */
const emptyList: never[] = []

type Header = Readonly<{ key: string; text: string }>

/** Cache of header lines, because the responses of a server mostly repeat them. */
const headerCache = new Map<string, Header>()
const cachedHeadersMax = 64
const cachedLineBytesMax = 256
/** Headers that are not cached, because they differ between responses. */
const uncachedHeaders: ReadonlySet<string> = new Set(['content-length', 'date'])

/** Null if the line is invalid. */
function readHeader(line: string): Header | null {
  const match = headerPattern.exec(line)
  if (match === null) return null
  const [, name, value] = match
  const header = { key: name!.toLowerCase(), text: headerText(value!) }
  if (line.length <= cachedLineBytesMax && !uncachedHeaders.has(header.key)) {
    if (headerCache.size >= cachedHeadersMax) headerCache.clear()
    headerCache.set(line, header)
  }
  return header
}

/** An object without a prototype, because a server may send a header named `constructor`. */
export function noHeaders(): Record<string, string> {
  return Object.create(null) as Record<string, string>
}

function startsLikeHttp(bytes: Buffer, length: number): boolean {
  const start = 'HTTP/'
  for (let i = 0; i < Math.min(length, start.length); i++) if (bytes[i] !== start.charCodeAt(i)) return false
  return true
}

/** The text of a header without surrounding spaces. Text that is not ASCII is decoded as UTF-8. */
export function headerText(text: string): string {
  if (!notAscii.test(text)) return text.trim()
  // `trim` would also remove the spaces of Unicode. Without the lookbehind, a run of spaces would take quadratic time
  return Buffer.from(text, 'latin1')
    .toString('utf8')
    .replace(/^[ \t]+|(?<![ \t])[ \t]+$/g, '')
}

/** Joins a folded value with its next line. */
function joinFolded(before: string, line: string): string {
  return before === '' ? headerText(line) : `${before} ${headerText(line)}`
}

/** The value of Content-Length; null if there is none. The same number may be repeated. */
export function contentLength(values: readonly string[]): number | null {
  const [first, ...others] = values
  if (first === undefined) return null
  if (others.some((other) => other !== first))
    throw protocolError(`http: message cannot contain multiple Content-Length headers; got ${JSON.stringify(values)}`)
  if (!/^0*\d{1,19}$/.test(first)) throw protocolError(`bad Content-Length ${JSON.stringify(first)}`)
  return Number(first)
}

function protocolError(reason: string): Error {
  return new Error(`net/http: HTTP/1.x transport connection broken: ${reason}`)
}

function malformedResponse(line: string): Error {
  return protocolError(`malformed HTTP response ${JSON.stringify(line.slice(0, quotedCharactersMax))}`)
}

function malformedHeader(line: string): Error {
  return protocolError(`malformed MIME header line: ${line.slice(0, quotedCharactersMax)}`)
}
