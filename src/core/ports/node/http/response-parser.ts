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
import { isPacked } from './zstd.ts'

/**
 * Limit for status lines and headers together, including 1xx responses, as in Go.
 * The same limit applies to trailers, and to a line between chunks.
 */
const headBytesMax = 10 << 20
/** Limit of different header names. Go only limits the bytes. */
const headersMax = 10_000
const trailerBytesMax = 64 << 10
const chunkLineBytesMax = 4096
/**
 * Limit for overhead of chunk lines beyond 16 bytes and twice the data of each chunk. Ordinary servers never reach it.
 */
const chunkWasteBytesMax = 16 << 10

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
/**
 * A header line: name, colon, value. Control characters except the tab are not allowed. A name with spaces is accepted,
 * which is harmless because no caller looks one up.
 */
const header = /^([!#$%&'*+\-.^_`|~0-9A-Za-z ]+):([\t\x20-\x7e\x80-\xff]*)$/
const notAscii = /[\x80-\xff]/

export class ResponseReader {
  status = 0
  /** Names in lower case. If a header is repeated, the first value counts, as in Go's `Header.Get`. */
  headers: Record<string, string> = noHeaders()
  /** Whether any byte of a response has arrived. */
  touched = false
  /** Status and headers are known. */
  hasHead = false
  done = false
  /** Whether the connection can be used again after the response. */
  keepAlive = false
  readonly #bytesMax: number
  readonly #plain: BodyBuffer
  /** Memory for a compressed body. */
  readonly packed: BodyBuffer
  /** Memory that the body is read into: `#plain` or `packed`. */
  body: BodyBuffer
  #state: number = state.status
  /** Remaining bytes of the body or of the present chunk. */
  #left = 0
  /** 10 for HTTP/1.0, and 11 for HTTP/1.1. */
  #version = 0
  #headBytes = 0
  #headerCount = 0
  /** The header that a folded line would continue; '' if there is none. */
  #lastHeader = ''
  /** Repeated headers. Some of them determine how the response is read. */
  #repeated: { key: string; text: string }[] = none
  /** The overhead of chunk lines so far; see `chunkWasteBytesMax`. */
  #chunkWaste = 0
  #trailerBytes = 0
  /** The beginning of an incomplete line. */
  #carry: Buffer = noBytes
  #carryLength = 0

  /**
   * @param bytesMax limit of the body before decompression.
   * @param plain memory for an uncompressed body.
   * @param packed memory for a body in gzip or zstd.
   */
  constructor(bytesMax: number, plain: BodyBuffer, packed: BodyBuffer) {
    this.#bytesMax = bytesMax
    this.packed = packed
    this.body = this.#plain = plain
  }

  /**
   * Reads bytes[0, end).
   * @returns how many of them belong to the response; less than `end` only at the end of the response.
   * @throws PromhiveError TOO_LARGE, or an Error with the reason. Afterwards, `feed` must not be called again.
   */
  feed(bytes: Buffer, end: number): number {
    if (end > 0) this.touched = true
    let at = 0
    while (at < end && this.#state !== state.done) {
      switch (this.#state) {
        case state.body:
        case state.chunkData:
        case state.untilEnd:
          at = this.#data(bytes, at, end)
          break
        default:
          at = this.#line(bytes, at, end)
      }
    }
    return at
  }

  /** To be called when the other side has closed the connection. Throws if the response is incomplete. */
  end(): void {
    if (this.#state === state.untilEnd) this.#finish()
    else if (this.#state !== state.done) throw this.touched ? new Error('unexpected EOF') : new EofError()
  }

  #finish(): void {
    this.#state = state.done
    this.done = true
    this.#carry = noBytes
  }

  #data(bytes: Buffer, at: number, end: number): number {
    const to = Math.min(end, at + this.#left)
    const { body } = this
    if (body.length + to - at > this.#bytesMax) throw tooLarge(this.#bytesMax)
    body.append(bytes, at, to)
    // The caller's buffer may refuse the size so far, even if the body goes to `packed`
    if (!this.#plain.accepts(body.length)) throw tooLarge(body.length)
    this.#left -= to - at
    if (this.#left === 0) {
      if (this.#state === state.body) this.#finish()
      else this.#state = state.chunkEnd
    }
    return to
  }

  #line(bytes: Buffer, at: number, end: number): number {
    // Bytes behind `end` are left from earlier reads, so a line feed there does not count
    const found = bytes.indexOf(LF, at)
    const lf = found < 0 || found > end ? end : found
    const length = this.#carryLength + lf - at
    const inHead = this.#state <= state.headers
    if (inHead) {
      if (this.#headBytes + length > headBytesMax)
        throw new Error('net/http: server response headers exceeded the limit')
    } else if (length > (this.#state === state.trailers ? trailerBytesMax : chunkLineBytesMax)) {
      throw broken(
        this.#state === state.trailers ? 'http: suspiciously long trailer after chunked body' : 'header line too long',
      )
    }
    if (lf === end) {
      this.#appendToCarry(bytes, at, end)
      // If the other side does not speak HTTP, its first line may never end
      if (this.#state === state.status && !startsLikeHttp(this.#carry, this.#carryLength))
        throw malformedResponse(this.#carry.toString('latin1', 0, this.#carryLength))
      return end
    }
    let line: string
    if (this.#carryLength === 0) line = bytes.toString('latin1', at, lf)
    else {
      this.#appendToCarry(bytes, at, lf)
      line = this.#carry.toString('latin1', 0, this.#carryLength)
      this.#carryLength = 0
    }
    if (inHead) this.#headBytes += length + 1
    const ended = line.endsWith('\r')
    if (ended) line = line.slice(0, -1)
    switch (this.#state) {
      case state.status:
        this.#statusLine(line)
        break
      case state.headers:
        if (line === '') this.#headDone()
        else this.#headerLine(line)
        break
      case state.chunkSize:
        if (!ended) throw broken('chunked line ends with bare LF')
        this.#chunkLine(line)
        break
      case state.chunkEnd:
        if (!ended || line !== '') throw broken('malformed chunked encoding')
        this.#state = state.chunkSize
        break
      default:
        this.#trailerBytes += length + 1
        if (this.#trailerBytes > trailerBytesMax) throw broken('http: suspiciously long trailer after chunked body')
        if (line === '') this.#finish()
    }
    return lf + 1
  }

  /** Appends bytes[at, end) to the incomplete line in `#carry`. */
  #appendToCarry(bytes: Buffer, at: number, end: number): void {
    const length = this.#carryLength + end - at
    if (length > this.#carry.length) {
      const grown = Buffer.allocUnsafeSlow(Math.max(256, length * 2))
      this.#carry.copy(grown, 0, 0, this.#carryLength)
      this.#carry = grown
    }
    bytes.copy(this.#carry, this.#carryLength, at, end)
    this.#carryLength = length
  }

  #statusLine(line: string): void {
    // HTTP/1.1 200, and possibly a reason
    const match = /^HTTP\/([01])\.(\d) +(\d{3})(?: .*)?$/s.exec(line)
    if (match === null) throw malformedResponse(line)
    this.#version = Number(match[1]) * 10 + Number(match[2])
    this.status = Number(match[3])
    if (this.status < 100) throw malformedResponse(line)
    this.#state = state.headers
  }

  #headerLine(line: string): void {
    const first = line.charCodeAt(0)
    if (first === 32 || first === 9) {
      // A folded header, which continues the previous line
      if (this.#lastHeader === '') throw malformedHeader(line)
      const repeated = this.#repeated.at(-1)
      if (repeated?.key === this.#lastHeader) repeated.text = folded(repeated.text, line)
      else this.headers[this.#lastHeader] = folded(this.headers[this.#lastHeader]!, line)
      return
    }
    if (++this.#headerCount > headersMax) throw new Error('net/http: server response headers exceeded the limit')
    const { key, text } = knownHeaders.get(line) ?? readHeader(line)
    this.#lastHeader = key
    if (this.headers[key] === undefined) this.headers[key] = text
    else if (this.#repeated === none) this.#repeated = [{ key, text }]
    else this.#repeated.push({ key, text })
  }

  #headDone(): void {
    const { status, headers } = this
    this.#lastHeader = ''
    if (status < 200) {
      if (status === 101) throw broken('unexpected status 101 Switching Protocols')
      this.headers = noHeaders()
      this.#repeated = none
      this.#state = state.status
      return
    }
    this.hasHead = true
    const connection = this.#all('connection')
      .join()
      .toLowerCase()
      .split(/[ \t]*,[ \t]*/)
    this.keepAlive = this.#version >= 11 ? !connection.includes('close') : connection.includes('keep-alive')
    const length = contentLength(this.#all('content-length'))
    if (status === 204 || status === 304) return this.#finish()
    if (isPacked(headers['content-encoding']) && !this.#plain.takesCompressed) this.body = this.packed
    const encodings = this.#version >= 11 ? this.#all('transfer-encoding') : none
    if (encodings.length > 0) {
      // Like Go, accepts only one encoding, which wins over Content-Length
      if (encodings.length > 1) throw broken(`too many transfer encodings: ${JSON.stringify(encodings)}`)
      if (encodings[0]!.toLowerCase() !== 'chunked')
        throw broken(`unsupported transfer encoding: ${JSON.stringify(encodings[0])}`)
      this.#state = state.chunkSize
      return
    }
    if (length < 0) {
      this.keepAlive = false
      this.#left = Infinity
      this.#state = state.untilEnd
      return
    }
    if (length > this.#bytesMax) throw tooLarge(this.#bytesMax)
    this.#left = length
    this.#state = state.body
    if (length === 0) this.#finish()
    // Does not allocate the whole announced length at once if it is larger than that of usual scrapes
    else this.body.reserve(Math.min(length, 4 << 20))
  }

  /** All values of a header in their order. */
  #all(key: string): readonly string[] {
    const first = this.headers[key]
    if (first === undefined) return none
    return this.#repeated.length === 0
      ? [first]
      : [first, ...this.#repeated.filter((one) => one.key === key).map(({ text }) => text)]
  }

  #chunkLine(line: string): void {
    const semicolon = line.indexOf(';')
    const digits = (semicolon < 0 ? line : line.slice(0, semicolon)).replace(/[ \t]+$/, '')
    if (digits === '') throw broken('empty hex number for chunk length')
    if (!/^[0-9a-fA-F]+$/.test(digits)) throw broken('invalid byte in chunk length')
    if (digits.length > 16) throw broken('http chunk length too large')
    const size = parseInt(digits, 16)
    if (size === 0) {
      this.#state = state.trailers
      return
    }
    if (this.body.length + size > this.#bytesMax) throw tooLarge(this.#bytesMax)
    this.#chunkWaste = Math.max(0, this.#chunkWaste + line.length + 4 - 16 - 2 * size)
    if (this.#chunkWaste > chunkWasteBytesMax) throw broken('chunked encoding contains too much non-data')
    this.#left = size
    this.#state = state.chunkData
  }
}

const noBytes = Buffer.alloc(0)
/** A shared empty list, which must not be changed. */
const none: never[] = []

type Header = Readonly<{ key: string; text: string }>

/** Cache of header lines, because the responses of a server mostly repeat them. */
const knownHeaders = new Map<string, Header>()
const knownHeadersMax = 64
const knownLineMax = 256
/** Headers that are not cached, because they differ between responses. */
const changing: ReadonlySet<string> = new Set(['content-length', 'date'])

function readHeader(line: string): Header {
  const match = header.exec(line)
  if (match === null) throw malformedHeader(line)
  const read = { key: match[1]!.toLowerCase(), text: headerText(match[2]!) }
  if (line.length <= knownLineMax && !changing.has(read.key)) {
    if (knownHeaders.size >= knownHeadersMax) knownHeaders.clear()
    knownHeaders.set(line, read)
  }
  return read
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
  if (notAscii.test(text))
    return Buffer.from(text, 'latin1')
      .toString('utf8')
      .replace(/^[ \t]+|[ \t]+$/g, '')
  return text.trim()
}

/** Joins a folded value with its next line. */
function folded(before: string, line: string): string {
  return before === '' ? headerText(line) : `${before} ${headerText(line)}`
}

/** The value of Content-Length; −1 if there is none. The same number may be repeated. */
export function contentLength(given: readonly string[]): number {
  const [first, ...others] = given
  if (first === undefined) return -1
  if (others.some((other) => other !== first))
    throw broken(`http: message cannot contain multiple Content-Length headers; got ${JSON.stringify(given)}`)
  if (!/^0*\d{1,19}$/.test(first)) throw broken(`bad Content-Length ${JSON.stringify(first)}`)
  return Number(first)
}

function broken(why: string): Error {
  return new Error(`net/http: HTTP/1.x transport connection broken: ${why}`)
}

function malformedResponse(line: string): Error {
  return broken(`malformed HTTP response ${JSON.stringify(line.slice(0, 100))}`)
}

function malformedHeader(line: string): Error {
  return broken(`malformed MIME header line: ${line.slice(0, 100)}`)
}
