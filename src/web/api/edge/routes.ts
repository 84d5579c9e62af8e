// The types with which a program (Prometheus, Alertmanager or Pushgateway) describes its routes to the edge, which is
// the HTTP server that all of them use. The access file (--web.access.file) gives callers their rights and tenants.
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Right } from '../../../../protocols/http/caller.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Span } from '../../../core/base/span.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { Scope } from '../../../core/model/scope.ts'
import type { Caller } from './access/caller.ts'
import type { ApiResponse } from './envelope.ts'
import type { Form } from './form.ts'
import type { RequestMemory } from './request-memory.ts'

/** The part of the clock in src/core/ports that the edge uses. */
export interface EdgeClock {
  nowMs(): number
  monotonicMs(): number
  sleep(delayMs: number): Promise<void>
  after(delayMs: number, task: () => void): { cancel(): void }
}

/** All routes of a program, and its responses and metrics for them. */
export type Surface = Readonly<{
  routes: readonly Route[]
  /**
   * Routes only for clients of gRPC, independent of the prefix. The route with the path `*` handles all other calls.
   */
  grpc?: readonly Route[]
  /** `/` or `/prometheus`, without a trailing slash. */
  routePrefix: string
  /** The URL under which users reach the server, without a trailing slash. */
  externalUrl: string
  /**
   * RE2 pattern, matched against the whole Origin header; pages of these origins may read and write. But `.*` only lets
   * all origins read.
   */
  corsOrigin: string
  /**
   * Whether `.*` also lets all origins write. Then the surface has its own preflight routes, and other origins get no
   * CORS headers.
   */
  corsWrites?: boolean
  /** If set, requests are refused under a name that may be somebody else's and is not listed here (own-name.ts). */
  ownNames?: readonly string[] | undefined
  /** The beginning of the API's paths: `/api/v1/`. */
  apiPrefix: string
  /** Where Alertmanager's API v2 is served, whose router ignores a trailing slash and does not answer OPTIONS. */
  apiV2Prefix?: string
  /** Returns the response that replaces the handler's while a route must not be served, else null. */
  unavailable?: (route: Partial<Route>) => ApiResponse | null
  /** Returns the response for an error of a handler. */
  errorResponse: (thrown: unknown, isApi: boolean) => ApiResponse
  /** Returns the response for an unknown path below `apiPrefix`, or for a method that the path doesn't support. */
  notFound: (path: string, method: string, allowed: readonly string[]) => ApiResponse
  /** Parses the selector in `extra_filters[]`, or throws. Without this function, the parameter is refused. */
  parseSelector?: (text: string) => readonly Matcher[]
  /** Creates the function that records the metrics of requests. Called once for each route and method. */
  observer: (label: string, method: string) => Observer
}>

/** Records the metrics of a finished request. */
export type Observer = (status: number, seconds: number, bytes: number) => void

/** Serves other nodes of a hive on a separate path, which does not require users of the web configuration. */
export type PeerEndpoint = Readonly<{
  path: string
  serve: (request: IncomingMessage, response: ServerResponse) => void
}>

/** The text before the paths of routes: '' or `/prometheus`. */
export const prefixOf = ({ routePrefix }: Surface): string => (routePrefix === '/' ? '' : routePrefix)

/** Decodes nothing. The query is the text after `?`. */
export function splitUrl(url: string): { path: string; query: string } {
  const questionMarkIndex = url.indexOf('?')
  return questionMarkIndex < 0
    ? { path: url, query: '' }
    : { path: url.slice(0, questionMarkIndex), query: url.slice(questionMarkIndex + 1) }
}

/** A request, for handlers. */
export type ApiRequest = Readonly<{
  method: string
  /** The path below the route prefix, with a leading slash. Only its parameters are decoded. */
  path: string
  /** The text after `?`. */
  query: string
  /** Parameters in the path by name; `*` is the rest of the path. */
  parameters: Readonly<Record<string, string>>
  /** Parameters of the URL and, for POST and PUT, of a form body. */
  form: Form
  /** Takes the name in lower case, and returns '' for a missing header. */
  header: (name: string) => string
  remoteAddress: string
  /** Null without an access file, and on routes that are open to everybody. */
  caller: Caller | null
  /** Without an access file: the user of the web configuration who has logged in; '' if there is none. */
  webUser: () => string
  /**
   * The series, alerts and silences to which the request is restricted; null for all. Only routes with `forTenants` get
   * a scope.
   */
  scope: Scope | null
  /** Fields that the handler adds to the request's line in the audit log. */
  audited: Record<string, string>
  /** Is cancelled when the client disconnects. */
  cancellation: Cancellation
  /** Like `cancellation`, as an AbortSignal. Each read of this property creates one. */
  signal: AbortSignal
  /** The span of this request; null if it is not traced. */
  span: Span | null
  raw: IncomingMessage
  /** The handler reserves memory here for what it reads and parses. */
  memory: RequestMemory
}>

/** Writes the raw response itself. All hooks before the handler have run, and the headers that they set are kept. */
export type Streaming = (response: ServerResponse) => Promise<void>

export type Handler = (request: ApiRequest) => ApiResponse | Streaming | Promise<ApiResponse | Streaming>

/** Fastify's hooks read these properties as `request.routeOptions.config`. */
export type Route = Readonly<{
  methods: readonly string[]
  /** The path below the route prefix, with `:name` for parameters and an optional `*` at the end. */
  path: string
  /**
   * What a caller needs if the server has an access file. `login`: any known caller, for routes that reveal no data.
   * `none`: the route is open to everybody. A program with a route that lacks this field does not start.
   */
  right: Right | 'login' | 'none'
  /**
   * The route applies the request's scope (access/scoped-routes.ts), or its response is the same for all tenants and
   * reveals nothing about them. Without this, restricted requests get status 403, unless `right` is `login` or `none`.
   */
  forTenants?: boolean
  /** The handler checks a credential of its own, so the route needs no password of the web configuration either. */
  hasOwnCredential?: boolean
  /** The handler itself refuses requests from pages of other origins. */
  checksOrigin?: boolean
  /** The label `handler` of the request metrics, as in Prometheus. Default: `path`. */
  label?: string
  handler: Handler
  /** Whether the route responds with 503 until the storage is ready. Default: true. */
  needsReady?: boolean
  /**
   * Whether the route is part of /api/v1, with CORS headers, JSON errors and compressed responses. Default: true for
   * paths below /api/v1.
   */
  api?: boolean
  /** Whether only the origins that `corsOrigin` names may read the route, and not all of them by `.*`. */
  needsNamedOrigin?: boolean
  /** Whether responses are compressed if the client accepts this. Default: the value of `api`. */
  compress?: boolean
  /** The route is also served without the route prefix, if there is one. */
  alsoAtRoot?: boolean
  /** The path that `alsoAtRoot` serves. Default: `path`. */
  pathAtRoot?: string
  /**
   * The body is not parsed as a form: the handler reads it, and reserves memory for it. Add the format of such a body
   * to test/e2e/request-memory.resources.test.ts.
   */
  ownBody?: boolean
  /** After the handler has succeeded, the access file is read again. The request fails if that file is invalid. */
  reloadsAccess?: boolean
  /** The response is a stream without an end. It is closed when its client loses the login or the right. */
  isEndless?: boolean
  /** The route is rejected in agent mode. */
  serverOnly?: boolean
  /**
   * The route changes nothing, even by POST. All other routes reject POST, PUT and DELETE from pages of other origins
   * (cross-origin.ts).
   */
  readsOnly?: boolean
  /**
   * The route decides to which addresses the server connects. It is audited even without an access file, and without a
   * login it is served only under the server's own names (own-name.ts).
   */
  connectsAnywhere?: boolean
}>
