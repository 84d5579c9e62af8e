// Adjusts errors and headers where Connect's library for JavaScript differs from the one for Go, which Alertmanager
// uses.
import { Code, ConnectError } from '@connectrpc/connect'
import type { UniversalServerResponse } from '@connectrpc/connect/protocol'
import { quote } from '../../../../core/model/labels.ts'
import type { ApiRequest } from '../../edge/routes.ts'

/** Checks a unary call of the Connect protocol. @throws ConnectError */
export function checkUnaryRequest({ method, form, header }: ApiRequest): void {
  const invalid = (message: string): ConnectError => new ConnectError(message, Code.InvalidArgument)
  const [name, expected, version] =
    method === 'GET'
      ? ['connect', 'v1', form.first('connect')]
      : ['Connect-Protocol-Version', '1', header('connect-protocol-version')]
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
  const [pattern, replacement, code] = rewordings.find(([candidate]) => candidate.test(error.rawMessage)) ?? []
  if (pattern !== undefined) Object.assign(error, { code, rawMessage: error.rawMessage.replace(pattern, replacement!) })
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
  if (response.status === 415) {
    const codecs = ['json', 'json; charset=utf-8', 'proto']
    const types = [isUnary ? '' : 'connect+', 'grpc+', 'grpc-web+'].flatMap((protocol) =>
      codecs.map((codec) => protocol + codec),
    )
    header.set(
      'Accept-Post',
      [...types, 'grpc', 'grpc-web']
        .map((type) => `application/${type}`)
        .sort()
        .join(', '),
    )
  }
  if (error === null) return { ...response, header }
  // Escapes only what gRPC requires, because some clients do not decode more
  const message = error.rawMessage.toWellFormed().replace(/[^ -$&-~]/gu, encodeURIComponent)
  response.trailer?.set('Grpc-Message', message)
  if (header.get('Content-Type')?.startsWith('application/grpc-web') !== true) return { ...response, header }
  // With gRPC-Web, such an error is sent in the headers, and the body is dropped
  header.set('Access-Control-Expose-Headers', 'Grpc-Status, Grpc-Message')
  header.set('Grpc-Status', String(error.code))
  header.set('Grpc-Message', message)
  return { status: response.status, header }
}
