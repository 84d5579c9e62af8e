// Responses to OTLP senders, in the encoding of the request: an ExportMetricsServiceResponse, or a Status if nothing
// was accepted.
// Source: the OTLP specification, "OTLP/HTTP Response". Senders retry only after 429, 502, 503 and 504.
import { protoFile } from '../proto-file.ts'

export type OtlpOutcome = Readonly<{
  /** The HTTP status. */
  status: number
  /** Describes the problems; '' if there are none. */
  message: string
  /** The line of `message` that refuses a sample as too old or out of order, if there is one. */
  lateRefusal?: string | undefined
  /** The senders whose `up` or `target_info` the request has had (`Appender.targetsIn`). */
  targetIds?: readonly string[]
  /** The number of data points that were not written. With status 200, all others were. */
  rejected: number
  /** 0 unless the sender should retry. */
  retryAfterSeconds: number
}>

export const otlpTypes = { json: 'application/json', protobuf: 'application/x-protobuf' } as const

const messageType = protoFile(`
  message ExportMetricsServiceResponse { PartialSuccess partial_success = 1; }
  message PartialSuccess { int64 rejected_data_points = 1; string error_message = 2; }
  message Status { int32 code = 1; string message = 2; }
`)
const successType = messageType('ExportMetricsServiceResponse')
const statusType = messageType('Status')

const grpcCode = { unknown: 2, invalidArgument: 3, notFound: 5, resourceExhausted: 8, internal: 13, unavailable: 14 }
const grpcCodeByStatus: Readonly<Record<number, number>> = {
  400: grpcCode.invalidArgument,
  404: grpcCode.notFound,
  413: grpcCode.resourceExhausted,
  415: grpcCode.invalidArgument,
  500: grpcCode.internal,
  503: grpcCode.unavailable,
}

/**
 * @param contentType the request's media type, without parameters. If it is neither JSON nor protobuf, the response is
 * plain text.
 */
export function otlpResponse(
  { status, message, rejected }: OtlpOutcome,
  contentType: string,
): Readonly<{ contentType: string; body: string | Uint8Array }> {
  if (contentType === otlpTypes.json)
    return { contentType, body: JSON.stringify(responseMessage(status, message, rejected)) }
  if (contentType !== otlpTypes.protobuf) return { contentType: 'text/plain; charset=utf-8', body: `${message}\n` }
  const responseType = status === 200 ? successType : statusType
  return { contentType, body: responseType.encode(responseMessage(status, message, rejected)) }
}

function responseMessage(status: number, message: string, rejected: number): object {
  if (status !== 200) return { code: grpcCodeByStatus[status] ?? grpcCode.unknown, message }
  // protobuf's JSON encoding represents 64-bit integers as strings
  return message === '' ? {} : { partialSuccess: { rejectedDataPoints: String(rejected), errorMessage: message } }
}
