// Responses to OTLP senders, in the encoding of the request: an ExportMetricsServiceResponse, or a Status if nothing
// was accepted.
// Source: the OTLP specification, "OTLP/HTTP Response". Senders retry only after 429, 502, 503 and 504.
import { protoFile } from '../proto-file.ts'

export type OtlpOutcome = Readonly<{
  status: number
  /** Description of the problems, '' for none. With status 200, all except `rejected` data points are written. */
  message: string
  /** The line of `message` that refuses a sample as too old or out of order, if there is one. */
  lateRefusal?: string | undefined
  rejected: number
  /** 0 unless the sender should retry. */
  retryAfterSeconds: number
}>

export const otlpTypes = { json: 'application/json', protobuf: 'application/x-protobuf' } as const

const file = protoFile(`
  message ExportMetricsServiceResponse { PartialSuccess partial_success = 1; }
  message PartialSuccess { int64 rejected_data_points = 1; string error_message = 2; }
  message Status { int32 code = 1; string message = 2; }
`)
const successType = file('ExportMetricsServiceResponse')
const statusType = file('Status')

/** gRPC codes by HTTP status. Any other status gets 2, which is UNKNOWN. */
const codes: Readonly<Record<number, number>> = { 400: 3, 404: 5, 413: 8, 415: 3, 500: 13, 503: 14 }

/**
 * @param contentType the request's media type, without parameters. If it is neither JSON nor protobuf, the response is
 * plain text.
 */
export function otlpResponse(
  { status, message, rejected }: OtlpOutcome,
  contentType: string,
): Readonly<{ contentType: string; body: string | Uint8Array }> {
  if (contentType === otlpTypes.json) return { contentType, body: JSON.stringify(jsonOf(status, message, rejected)) }
  if (contentType !== otlpTypes.protobuf) return { contentType: 'text/plain; charset=utf-8', body: `${message}\n` }
  return { contentType, body: (status === 200 ? successType : statusType).encode(jsonOf(status, message, rejected)) }
}

function jsonOf(status: number, message: string, rejected: number): object {
  if (status !== 200) return { code: codes[status] ?? 2, message }
  // protobuf's JSON encoding represents 64-bit integers as strings
  return message === '' ? {} : { partialSuccess: { rejectedDataPoints: String(rejected), errorMessage: message } }
}
