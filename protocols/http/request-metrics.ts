// Recognizes metrics about requests by their names. The web application uses this to build the dashboard of a job, and
// to list the services on its overview page.

/** The endings of metrics that count requests, as in `http_requests_total` and `grpc_server_handled_total`. */
export const countSuffix = /[_.](requests?|responses?|calls|handled)(_count)?(_total)?$/
/**
 * The endings of metrics that measure the duration of requests. There are three forms:
 * - a word for requests, then perhaps one for time, then the unit: `http_request_duration_seconds`;
 * - `duration` and the unit after `server`: `http_server_duration_milliseconds`;
 * - OpenTelemetry's name without a unit: `http.server.request.duration`.
 */
export const durationSuffix =
  /[_.](((requests?|responses?|calls?|handling)([_.](duration|latency|time))?|(?<=server[_.])duration)_(milli)?seconds|request\.duration)$/

/** A pattern for PromQL that matches the status codes of HTTP and gRPC that mean a failure of the server. */
export const failures = '5..|Unknown|DeadlineExceeded|Unimplemented|Internal|Unavailable|DataLoss'
/** Like `failures`, for a status label whose values are words. */
export const failureWords = '(?i).*(error|fail).*'

const ranks = { served: 0, unclear: 1, sent: 2 }

/** A sort key for metric names: first the requests that a program serves, and last those that it sends. */
export function requestRank(name: string): number {
  if (/client|upstream|outgoing/.test(name)) return ranks.sent
  return /http|grpc|server/.test(name) ? ranks.served : ranks.unclear
}
