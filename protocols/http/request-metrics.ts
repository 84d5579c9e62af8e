// How metrics about requests are recognized, by the dashboard of a job and by the services of the overview.

/** The endings of metrics that count requests, and below of those that measure their duration. */
export const countSuffix = /[_.](requests?|responses?|calls|handled)(_count)?(_total)?$/
export const durationSuffix =
  /[_.](((requests?|responses?|calls?|handling)([_.](duration|latency|time))?|(?<=server[_.])duration)_(milli)?seconds|request\.duration)$/

/** Patterns for the values of a status label that mean a failure of the server: in HTTP or gRPC, and in words. */
export const failures = '5..|Unknown|DeadlineExceeded|Unimplemented|Internal|Unavailable|DataLoss'
export const failureWords = '(?i).*(error|fail).*'

/** A sort key for metric names: 0 for requests that a program serves, 2 for those that it sends, 1 if it is unclear. */
export const requestRank = (name: string): number =>
  /client|upstream|outgoing/.test(name) ? 2 : /http|grpc|server/.test(name) ? 0 : 1
