// Responses of routes, independent of sockets, and the common structure of the JSON API's responses.
import { errorCodes, messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import type { ResponseHold } from '../../../core/base/query-memory/reservation.ts'

/** `body` is sent unchanged, part by part. `contentType` is '' for none. */
export type ApiResponse = Readonly<{
  status: number
  contentType: string
  body: string | readonly Uint8Array[]
  /**
   * Follows the body and is generated while it is sent, so that a response of many megabytes is never in memory as a
   * whole.
   */
  rest?: AsyncIterable<string | Uint8Array> | Iterable<string | Uint8Array>
  /** The memory that `rest` keeps until it is sent, unless `hold` covers it. */
  restBytes?: number
  /** The memory that a query has reserved for this response. It is released when the response is closed. */
  hold?: ResponseHold | undefined
  /** A list becomes a repeated header. */
  headers?: Readonly<Record<string, string | readonly string[]>>
}>

export const noContent: ApiResponse = { status: 204, contentType: '', body: '' }

export function plain(status: number, body: string, headers: Readonly<Record<string, string>> = {}): ApiResponse {
  return { status, contentType: 'text/plain; charset=utf-8', body, headers }
}

/** The same format as Go's http.Error: the text and a newline. */
export function plainError(
  status: number,
  message: string,
  headers: Readonly<Record<string, string>> = {},
): ApiResponse {
  return plain(status, message + '\n', { 'X-Content-Type-Options': 'nosniff', ...headers })
}

const jsonType = 'application/json'
/** `successInPieces` serializes smaller responses at once. */
const streamedBytesMin = 1 << 20

/** The maximum number of warnings, and of infos, in a response. One further entry counts the omitted ones. */
const annotationsMax = 10

export function success(data: unknown, warnings: readonly string[] = []): ApiResponse {
  return {
    status: 200,
    contentType: jsonType,
    body: `{"status":"success","data":${JSON.stringify(data)}${annotationMembers(warnings, [])}}`,
  }
}

/** Like `success`, with `data` as JSON text. */
export function successText(data: string): ApiResponse {
  return { status: 200, contentType: jsonType, body: `{"status":"success","data":${data}}` }
}

const successOpening = utf8Bytes('{"status":"success","data":')
const closingBrace = utf8Bytes('}')

/** Like `success`, with `data` as bytes, which are neither copied nor parsed. */
export function successBytes(
  data: readonly Uint8Array[],
  warnings: readonly string[],
  infos: readonly string[],
): ApiResponse {
  const hasAnnotations = warnings.length > 0 || infos.length > 0
  const end = hasAnnotations ? utf8Bytes(annotationMembers(warnings, infos) + '}') : closingBrace
  return { status: 200, contentType: jsonType, body: [successOpening, ...data, end] }
}

/** Like `successBytes`, with `data` followed by bytes that are generated while they are sent. */
export function successStream(
  data: readonly Uint8Array[],
  more: AsyncIterable<Uint8Array>,
  warnings: readonly string[],
  infos: readonly string[],
): ApiResponse {
  async function* rest(): AsyncGenerator<string | Uint8Array> {
    yield* more
    yield annotationMembers(warnings, infos) + '}'
  }
  return { status: 200, contentType: jsonType, body: [successOpening, ...data], rest: rest() }
}

/**
 * Like `success`, for data that contains long strings. A large response is serialized while it is sent.
 * @param restBytes the approximate total size of these strings.
 */
export function successInPieces(data: object, restBytes: number, warnings: readonly string[] = []): ApiResponse {
  if (restBytes < streamedBytesMin) return success(data, warnings)
  return streamedSuccess(jsonPieces(data), restBytes, warnings)
}

/**
 * Like `successText`, with the text in pieces that are made while it is sent.
 * @param restBytes the memory that `pieces` keeps.
 */
export function streamedSuccess(
  pieces: Iterable<string>,
  restBytes: number,
  warnings: readonly string[] = [],
): ApiResponse {
  function* rest(): Generator<string> {
    yield* pieces
    yield annotationMembers(warnings, []) + '}'
  }
  return { status: 200, contentType: jsonType, body: [successOpening], rest: rest(), restBytes }
}

const isNonEmptyList = (value: unknown): boolean => Array.isArray(value) && value.length > 0

/** Only non-empty lists, and objects that directly contain one, are divided into pieces. */
function isDivisible(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  return isNonEmptyList(value) || Object.values(value).some(isNonEmptyList)
}

/** Yields the JSON of a value in pieces. */
function* jsonPieces(value: unknown): Generator<string, void> {
  if (!isDivisible(value)) return yield JSON.stringify(value)

  const isList = Array.isArray(value)
  let separator = ''
  yield isList ? '[' : '{'
  for (const [key, item] of Object.entries(value)) {
    if (item === undefined) continue
    yield isList ? separator : `${separator}${JSON.stringify(key)}:`
    yield* jsonPieces(item)
    separator = ','
  }
  yield isList ? ']' : '}'
}

/** The members that follow `data`, each with its leading comma. */
function annotationMembers(warnings: readonly string[], infos: readonly string[]): string {
  let text = ''
  if (warnings.length > 0) text += `,"warnings":${JSON.stringify(truncated(warnings, 'warning'))}`
  if (infos.length > 0) text += `,"infos":${JSON.stringify(truncated(infos, 'info'))}`
  return text
}

function truncated(annotations: readonly string[], kind: string): readonly string[] {
  // If the list was already truncated, its last entry counts the omitted ones
  const isTruncated = annotations.length === annotationsMax + 1 && annotations.at(-1)!.endsWith(' annotations omitted')
  if (annotations.length <= annotationsMax || isTruncated) return annotations
  return [
    ...annotations.slice(0, annotationsMax),
    `${annotations.length - annotationsMax} more ${kind} annotations omitted`,
  ]
}

export function failure(status: number, errorType: string, error: string): ApiResponse {
  return { status, contentType: jsonType, body: JSON.stringify({ status: 'error', errorType, error }) }
}

/**
 * The response for any thrown value. The error's code determines the status, except for `unavailable`,
 * for which Prometheus' API responds with 500.
 * Anything but a PromhiveError is a bug: it is logged, and reported as an internal error.
 */
export function failureOf(thrown: unknown, logger: Logger): ApiResponse {
  if (thrown instanceof PromhiveError) {
    const { status, api: errorType } = errorCodes[thrown.code]
    return failure(errorType === 'unavailable' ? 500 : status, errorType, thrown.message)
  }
  logger.error(
    { err: messageOf(thrown), stack: thrown instanceof Error ? thrown.stack : undefined },
    'Error while serving a request',
  )
  return failure(500, 'internal', messageOf(thrown))
}
