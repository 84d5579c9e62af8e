// Data and tools that all handlers of Prometheus' routes share.
import type { WriteReceiver } from '../../../ingest/receiver/remote-write.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { MetricsRegistry } from '../../../core/base/metrics.ts'
import type { Span } from '../../../core/base/span.ts'
import type { Requester } from '../../../core/model/usage/requester.ts'
import type { ApiRequest, EdgeClock } from '../edge/routes.ts'
import type { Notifications } from './notifications.ts'
import type { ApiOptions } from './options.ts'
import { requesterOf, type RequesterRequest } from './requester.ts'

/** The client of a request, for the query log and the costs of queries. `path` includes the route prefix. */
export type RequestOrigin = Readonly<{
  clientIp: string
  method: string
  path: string
  /** The request's span, if it is traced. */
  span?: Span | null
  /** The caller, tenant and dashboard to which the costs of a query are attributed. */
  requester?: Requester
}>

/** What Prometheus' routes are built from: options, tools, and `B`, the part of the backend that they use. */
export type EdgeOf<B> = Readonly<{
  options: ApiOptions
  backend: B
  clock: EdgeClock
  logger: Logger
  metrics: MetricsRegistry
  notifications: Notifications
  /** Null if remote write is disabled. */
  receiver: WriteReceiver | null
  /** Aborts when the server begins to close, which must end all open streams. */
  closing: AbortSignal
}>

/** The parts of a request that say where it comes from. */
export type OriginRequest = RequesterRequest & Pick<ApiRequest, 'method' | 'path' | 'span'>

export function originOf({ options }: Pick<EdgeOf<unknown>, 'options'>, request: OriginRequest): RequestOrigin {
  const { remoteAddress, method, path, span } = request
  return {
    clientIp: remoteAddress,
    method,
    path: options.routePrefix === '/' ? path : options.routePrefix + path,
    span,
    requester: requesterOf(request),
  }
}
