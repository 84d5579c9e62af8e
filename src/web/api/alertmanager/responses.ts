// Responses of API v2 with the messages and formats of go-swagger, which its clients expect.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { printMoment, type Moment } from '../../../core/model/moment.ts'
import type { ApiResponse } from '../edge/envelope.ts'
import type { EdgeClock } from '../edge/routes.ts'
import { TimeSlice } from './time-slice.ts'

const contentType = 'application/json'
/** Responses must not be cached. */
const headers = { 'Cache-Control': 'no-store' }

export function json(value: unknown, status = 200): ApiResponse {
  return { status, contentType, body: [utf8Bytes(`${JSON.stringify(value)}\n`)], headers }
}

/**
 * Prints the items of a list one by one as JSON. The rest of a long list is printed while the client reads the
 * beginning.
 */
export async function jsonList<T>(
  items: Iterable<T>,
  clock: EdgeClock,
  print: (item: T) => string,
): Promise<ApiResponse> {
  const pieces = listPieces(items, clock, print)
  // A list of one piece is sent as a whole. Of a longer one, the pieces after the second are streamed as `rest`
  const first = await pieces.next()
  const second = await pieces.next()
  const body = [first, second].flatMap(({ done, value }) => (done === true ? [] : [utf8Bytes(value)]))
  const mayHaveMore = second.done !== true
  return { status: 200, contentType, body, headers, ...(mayHaveMore && { rest: pieces }) }
}

async function* listPieces<T>(
  items: Iterable<T>,
  clock: EdgeClock,
  print: (item: T) => string,
): AsyncGenerator<string, undefined> {
  const slice = new TimeSlice(clock)
  let piece = '['
  let isFirst = true
  for (const item of items) {
    piece += isFirst ? print(item) : `,${print(item)}`
    isFirst = false
    // Lets other work run if the loop has used up its time slice
    if (slice.isOver) await slice.next()
    if (piece.length < pieceChars) continue
    yield piece
    piece = ''
  }
  yield `${piece}]\n`
}

/** A piece of a list ends with the item that brings it to this length. */
const pieceChars = 64 << 10

/** Labels as a JSON object. */
export function jsonPairs(pairs: Labels): string {
  let text = '{'
  for (let i = 0; i < pairs.length; i += 2) {
    if (i > 0) text += ','
    text += `${JSON.stringify(pairs[i])}:${JSON.stringify(pairs[i + 1])}`
  }
  return `${text}}`
}

export function empty(status = 200): ApiResponse {
  return { status, contentType, body: '', headers }
}

/** A request that violates the API's description. `code` is the HTTP status, or the number of the violated rule. */
export class RequestProblem extends Error {
  readonly status: number
  readonly code: number

  constructor(status: number, message: string, code = status) {
    super(message)
    this.status = status
    this.code = code
  }
}

// These are go-swagger's numbers
const missingValueCode = 602
const wrongTypeCode = 601

export function missingValue(name: string): RequestProblem {
  return new RequestProblem(422, `${name} in body is required`, missingValueCode)
}

export function wrongType(name: string, type: string, value: string, where = 'body'): RequestProblem {
  return new RequestProblem(422, `${name} in ${where} must be of type ${type}: ${JSON.stringify(value)}`, wrongTypeCode)
}

const statusByErrorCode: Readonly<Record<string, number>> = {
  BAD_REQUEST: 400,
  FORBIDDEN: 403,
  NOT_FOUND: 404,
  TOO_LARGE: 413,
  UNAVAILABLE: 503,
}

/** The response for an error of a handler; null if the error is a bug. */
export function problemResponse(thrown: unknown): ApiResponse | null {
  if (thrown instanceof RequestProblem) return json({ code: thrown.code, message: thrown.message }, thrown.status)
  if (!(thrown instanceof PromhiveError)) return null
  const status = statusByErrorCode[thrown.code] ?? 500
  return json(messageOf(thrown), status)
}

/** Formats a time with three fractional digits, in its original time zone. @see go-openapi/strfmt DateTime */
export function apiTime(moment: Moment): string {
  const hasFourDigitYear = moment.ms >= yearZeroMs && moment.ms < yearTenThousandMs
  if (moment.offsetMinutes === 0 && hasFourDigitYear) return new Date(moment.ms).toISOString()

  const text = printMoment(moment)
  if (!text.includes('.')) return text.replace(beforeTimeZone, '.000')
  return text.replace(fraction, (_, digits: string) => `.${digits.slice(0, 3).padEnd(3, '0')}`)
}

/** The range of times whose years have four digits. */
const yearZeroMs = -62_167_219_200_000
const yearTenThousandMs = 253_402_300_800_000
/** Matches the empty text before a final `Z` or `+01:00`. */
const beforeTimeZone = /(?=Z$|[+-]\d\d:\d\d$)/
const fraction = /\.(\d+)/

const trueWords = new Set(['1', 'yes', 'ok', 'y', 'on', 'selected', 'checked', 't', 'true', 'enabled'])
/** Reads a boolean parameter of the query. The text of a missing one is empty. */
export function isTrueOrMissing(text: string): boolean {
  return text === '' || trueWords.has(text.toLowerCase())
}
