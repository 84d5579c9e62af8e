// The protocols for remote procedures: Connect, gRPC-Web and gRPC, each with messages in protobuf or JSON, and their formats for errors.
// Spec: connectrpc.com/docs/protocol, github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md and PROTOCOL-WEB.md.
import { messageOf } from '../../../base/errors.ts'
import { quote } from '../../../model/labels.ts'
import type { MessageType, RpcMessage } from '../../../../protocols/rpc/schema.ts'
import type { ApiResponse } from '../../edge/envelope.ts'
import type { ApiRequest } from '../../edge/routes.ts'

/** The HTTP status and the gRPC status for each outcome of a call. */
const codes = {
  canceled: [499, 1],
  invalid_argument: [400, 3],
  deadline_exceeded: [504, 4],
  not_found: [404, 5],
  resource_exhausted: [429, 8],
  unimplemented: [501, 12],
  internal: [500, 13],
  unavailable: [503, 14],
} as const
export type RpcCode = keyof typeof codes

export class RpcProblem extends Error {
  readonly code: RpcCode
  constructor(code: RpcCode, message: string) {
    super(message)
    this.code = code
  }
}

export function rpcProblemOf(thrown: unknown): RpcProblem {
  return thrown instanceof RpcProblem ? thrown : new RpcProblem('internal', messageOf(thrown))
}

/** The protocol of a call. `connect` is for unary calls, whose bodies are the messages; the others have frames. */
export type Wire = Readonly<{ protocol: 'connect' | 'connect-stream' | 'grpc' | 'grpc-web'; isJson: boolean; contentType: string }>

const wires = new Map<string, Wire>()
for (const [protocol, start] of [
  ['connect', 'application/'],
  ['connect-stream', 'application/connect+'],
  ['grpc', 'application/grpc+'],
  ['grpc-web', 'application/grpc-web+'],
] as const) {
  const types = ['json', 'json; charset=utf-8', 'proto'].map((codec) => start + codec)
  if (protocol.startsWith('grpc')) types.push(start.slice(0, -1))
  for (const contentType of types) wires.set(contentType, { protocol, contentType, isJson: contentType.includes('json') })
}

const speaks = (isStream: boolean, { protocol }: Wire): boolean => protocol !== (isStream ? 'connect' : 'connect-stream')

/** Null if the protocol is unknown, or does not support this kind of procedure. */
export function wireOf({ method, form, header }: ApiRequest, isStream: boolean): Wire | null {
  const isGet = method === 'GET'
  const wire = wires.get(isGet ? `application/${form.first('encoding')}` : header('content-type').toLowerCase().replace(/;\s*/, '; '))
  return wire === undefined || !speaks(isStream, wire) || (isGet && wire.protocol !== 'connect') ? null : wire
}

/** The answer to requests with an unsupported protocol. */
export function otherWire(isStream: boolean): ApiResponse {
  const types = [...wires.values()].filter((wire) => speaks(isStream, wire)).map(({ contentType }) => contentType)
  return { status: 415, contentType: '', body: '', headers: { 'Accept-Post': types.sort().join(', ') } }
}

export function readMessage(type: MessageType, bytes: Uint8Array, { isJson, protocol }: Wire): RpcMessage {
  // an empty frame is an empty message, even with JSON
  if (bytes.length === 0 && (!isJson || protocol !== 'connect')) return {}
  if (bytes.length === 0) throw new RpcProblem('invalid_argument', 'unmarshal message: zero-length payload is not a valid JSON object')
  try {
    return isJson ? type.fromJson(JSON.parse(Buffer.from(bytes).toString())) : type.decode(bytes)
  } catch (thrown) {
    throw new RpcProblem('invalid_argument', `unmarshal message: ${messageOf(thrown)}`)
  }
}

/** Throws RpcProblem if the message is too large. @param bytesMax 0 for no limit. */
export function writeMessage(type: MessageType, message: RpcMessage, { isJson }: Wire, bytesMax: number): Uint8Array {
  const bytes = isJson ? Buffer.from(JSON.stringify(type.toJson(message))) : type.encode(message)
  if (bytesMax <= 0 || bytes.length <= bytesMax) return bytes
  throw new RpcProblem('resource_exhausted', `message size ${bytes.length} exceeds sendMaxBytes ${bytesMax}`)
}

/** The status of a call, in gRPC's format for trailers or headers. */
export function grpcStatus(problem: RpcProblem | null): Record<string, string> {
  if (problem === null) return { 'Grpc-Status': '0' }
  return { 'Grpc-Status': String(codes[problem.code][1]), 'Grpc-Message': problem.message.replace(/[^ -$&-~]/gu, encodeURIComponent) }
}

/** The answer for a call that fails without a message. */
export function problemResponse({ protocol, contentType }: Wire, problem: RpcProblem): ApiResponse {
  const { code, message } = problem
  if (protocol === 'connect') {
    return { status: codes[code][0], contentType: 'application/json', body: JSON.stringify({ code, message }) }
  }
  return {
    status: 200,
    contentType,
    body: '',
    headers: { 'Access-Control-Expose-Headers': 'Grpc-Status, Grpc-Message', ...grpcStatus(problem) },
  }
}

const msOfUnit: Readonly<Record<string, number>> = { n: 1e-6, u: 1e-3, m: 1, S: 1e3, M: 6e4, H: 36e5 }

/** The client's timeout in milliseconds; null for none. */
export function clientTimeoutMs({ header }: ApiRequest, { protocol }: Wire): number | null {
  if (protocol.startsWith('grpc')) {
    const text = header('grpc-timeout')
    if (text === '') return null
    const [, digits, unit] = /^(\d{1,8})([numSMH])$/.exec(text) ?? []
    if (digits === undefined) throw new RpcProblem('invalid_argument', `protocol error: invalid timeout ${quote(text)}`)
    return Number(digits) * msOfUnit[unit!]!
  }
  const text = header('connect-timeout-ms')
  if (text === '') return null
  if (!/^\d{1,10}$/.test(text)) throw new RpcProblem('invalid_argument', `parse timeout: invalid number of milliseconds ${quote(text)}`)
  return Number(text)
}

/** Whether a body is compressed. Throws RpcProblem for unsupported compressions. */
export function isPacked(encoding: string): boolean {
  if (encoding !== '' && encoding !== 'identity' && encoding !== 'gzip') {
    throw new RpcProblem('unimplemented', `unknown compression ${quote(encoding)}: supported encodings are gzip`)
  }
  return encoding === 'gzip'
}
