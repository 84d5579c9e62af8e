// Adjusts errors and headers where Connect's library for JavaScript differs from the one for Go, which Alertmanager
// uses.
import { Code, ConnectError } from '@connectrpc/connect'
import type { UniversalServerResponse } from '@connectrpc/connect/protocol'
import { quote } from '../../../../core/model/labels.ts'
import type { ApiRequest } from '../../edge/routes.ts'

/** Checks a unary call of the Connect protocol. @throws ConnectError */
export function checkUnaryRequest({ method, form, header }: ApiRequest): void {
  const invalid = (message: string): ConnectError => new ConnectError(message, Code.InvalidArgument)
  // The version of the protocol is optional. GET has it in a parameter, and POST in a header
  const { name, expected, version } =
    method === 'GET'
      ? { name: 'connect', expected: 'v1', version: form.first('connect') }
      : { name: 'Connect-Protocol-Version', expected: '1', version: header('connect-protocol-version') }
  if (version !== '' && version !== expected) throw invalid(`${name} must be "${expected}": got ${quote(version)}`)

  if (method === 'GET' && form.all('message').length === 0) throw invalid('missing message parameter')
  if (method === 'POST' && header('content-length') === '0' && /json/i.test(header('content-type'))) {
    throw invalid('unmarshal message: zero-length payload is not a valid JSON object')
  }
}

/**
 * Each entry has a pattern for a message of the library, the text that Go has in place of the match (`$&` keeps it),
 * and Go's code for the error.
 */
const rewordings: readonly (readonly [pattern: RegExp, replacement: string, code: Code])[] = [
  [/^(?:parse binary:|(?=cannot decode ))\s*/, 'unmarshal message: ', Code.InvalidArgument],
  [/^protocol error: (?=incomplete envelope|promised )/, '$&', Code.Internal],
  [/^the operation timed out$/, 'context deadline exceeded', Code.DeadlineExceeded],
  [/configured readMaxBytes/, 'configured max', Code.ResourceExhausted],
  [/is larger than configured writeMaxBytes/, 'exceeds sendMaxBytes', Code.ResourceExhausted],
]

/** Changes the error in place, because the library has no hook for the errors of its own codecs. */
export function rewordError(error: ConnectError): void {
  const rewording = rewordings.find(([pattern]) => pattern.test(error.rawMessage))
  if (rewording === undefined) return
  const [pattern, replacement, code] = rewording
  Object.assign(error, { code, rawMessage: error.rawMessage.replace(pattern, replacement) })
}

/** The characters that gRPC requires to be escaped in a message: `%`, and all that are not printable ASCII. */
const escapedInGrpcMessage = /[^ -$&-~]/gu

/** The value of Accept-Post: the content types of all protocols with all codecs. */
function acceptedContentTypes(isUnary: boolean): string {
  // Unary calls of Connect have plain types, such as application/json
  const connectPrefix = isUnary ? '' : 'connect+'
  const codecs = ['json', 'json; charset=utf-8', 'proto']
  const subtypes = [connectPrefix, 'grpc+', 'grpc-web+'].flatMap((prefix) => codecs.map((codec) => prefix + codec))
  const types = [...subtypes, 'grpc', 'grpc-web'].map((subtype) => `application/${subtype}`)
  return types.sort().join(', ')
}

/**
 * Gives a response the headers that Go's library would send.
 * @param error is set if the call failed before its first message.
 */
export function withGoHeaders(
  request: ApiRequest,
  response: UniversalServerResponse,
  isUnary: boolean,
  error: ConnectError | null,
): UniversalServerResponse & { header: Headers } {
  const header = new Headers(response.header)
  if (response.status === 200 && request.method === 'POST')
    header.set('Content-Type', request.header('content-type').toLowerCase())
  if (response.status === 415) header.set('Accept-Post', acceptedContentTypes(isUnary))
  if (error === null) return { ...response, header }

  // Escapes only what gRPC requires, because some clients do not decode more
  const message = error.rawMessage.toWellFormed().replace(escapedInGrpcMessage, encodeURIComponent)
  response.trailer?.set('Grpc-Message', message)
  const isGrpcWeb = header.get('Content-Type')?.startsWith('application/grpc-web') === true
  if (!isGrpcWeb) return { ...response, header }

  // With gRPC-Web, such an error is sent in the headers, and the body is dropped
  header.set('Access-Control-Expose-Headers', 'Grpc-Status, Grpc-Message')
  header.set('Grpc-Status', String(error.code))
  header.set('Grpc-Message', message)
  return { status: response.status, header }
}
