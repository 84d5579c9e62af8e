// The Fastify plugin that registers a program's routes, with the hooks that apply to all of them.
//
// The `Surface` describes the program's routes (routes.ts). With an access file, each request has a caller, who needs
// the route's right. A request's scope is the series and alerts to which it is restricted, such as those of a tenant.
//
//   metrics, tracing ─▶ origin check ─▶ identify the caller ─▶ ready? ─▶ read the form ─▶ right, scope ─▶ handler
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify'
import { rights } from '../../../../protocols/http/caller.ts'
import { assert } from '../../../core/base/assert.ts'
import { Cancel } from '../../../core/base/cancel.ts'
import { messageOf } from '../../../core/base/errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { releasePages } from '../../../core/base/memory/shared-pages.ts'
import type { Span, Tracer } from '../../../core/base/span.ts'
import { unmapped } from '../../../core/model/net/address.ts'
import { AuditLog, authorByWebConfig } from './access/audit-log.ts'
import { Caller } from './access/caller.ts'
import type { AccessGuard } from './access/guard.ts'
import { RequestScopes } from './access/request-scope.ts'
import { closeWhenRevoked } from './access/revocation.ts'
import { demandRight, isAudited, isForSenders } from './access/rights.ts'
import { loginRoutes } from './access/login-routes.ts'
import { CrossOriginPolicy, crossOriginRefusal, isUnsafeMethod } from './cross-origin.ts'
import { failure, type ApiResponse } from './envelope.ts'
import { Form, readForm } from './form.ts'
import { demandOwnHost, demandOwnName } from './own-name.ts'
import { RequestMemory, type RequestPool } from './request-memory.ts'
import { byteLength, compress, send } from './responder.ts'
import type { ResponseMemory } from './response-memory.ts'
import {
  prefixOf,
  splitUrl,
  type ApiRequest,
  type EdgeClock,
  type Handler,
  type Observer,
  type Route,
  type Surface,
} from './routes.ts'
import type { WebGuard } from './web-security.ts'

declare module 'fastify' {
  /**
   * All properties of the route, with the defaults of `label`, `api` and `compress` filled in. Empty if no route
   * matches.
   */
  interface FastifyContextConfig extends Partial<Route> {
    /** Records the metrics of a finished request. */
    observe?: Observer
    /** The route authenticates other nodes of a hive by their secret, so the web configuration does not apply. */
    peersOnly?: boolean
  }
  interface FastifyRequest {
    cancellation: Cancel
    span: Span | null
    caller: Caller | null
  }
  interface FastifyReply {
    /** The size of the body after compression. */
    bodyBytes: number
  }
}

export type RouteDependencies = Readonly<{
  clock: EdgeClock
  logger: Logger
  tracer?: Tracer
  /** Limits the memory of responses that clients have yet to read. */
  responseMemory: ResponseMemory
  /** Limits the memory for reading and parsing requests. */
  requestPool?: RequestPool
  /** Applies --web.config.file, and has its users. */
  guard: WebGuard
  /** Null without an access file. */
  access: AccessGuard | null
}>
type Options = Readonly<{ surface: Surface; dependencies: RouteDependencies }>
/** A request whose scope is yet to be set. */
type PendingRequest = Omit<ApiRequest, 'scope'> & { scope: ApiRequest['scope'] }
type Authorize = (route: Route, request: PendingRequest) => ReturnType<Handler>
/** `prefix` is the beginning of the path, which handlers do not see. */
type ServeContext = RouteDependencies & Readonly<{ prefix: string; authorize: Authorize }>

export async function routesPlugin(app: FastifyInstance, { surface, dependencies }: Options): Promise<void> {
  const prefix = prefixOf(surface)
  const { access } = dependencies
  observeRequests(app, dependencies)
  checkOrigins(app, new CrossOriginPolicy(surface))
  app.decorateRequest('caller', null)
  if (access !== null) identifyCallers(app, access, surface)
  app.addHook('onRequest', (request, reply, next) => {
    // Refuses routes that cannot be served now, for example while the server starts
    const response = surface.unavailable?.(request.routeOptions.config) ?? null
    if (response === null) next()
    else send(reply, response)
  })

  const authorize = authorizer(surface, dependencies)
  // A flag such as --web.telemetry-path may give a route the path of another one. Fastify rejects duplicates, so only
  // the last one is registered.
  const uniqueRoutes = new Map<string, RouteOptions>()
  const addRoute = (route: Route, url: string, constraints = {}): void => {
    assert(
      [...rights, 'login', 'none'].includes(route.right),
      `the route ${route.path} does not declare the right that it needs`,
    )
    const { label = route.path, api = route.path.startsWith(surface.apiPrefix) } = route
    const isAtRoot = url === route.path || url === route.pathAtRoot
    for (const method of route.methods) {
      const config = { ...route, label, api, compress: route.compress ?? api, observe: surface.observer(label, method) }
      const context = { ...dependencies, authorize, prefix: isAtRoot ? '' : prefix }
      const handler = (request: FastifyRequest, reply: FastifyReply) => serve(route, context, request, reply)
      uniqueRoutes.set(JSON.stringify([method, url, constraints]), { method, url, constraints, config, handler })
    }
  }

  // Fastify reads `:` as the start of a parameter, and `::` as a colon
  const escapedPrefix = prefix.replaceAll(':', '::')
  const accessRoutes = access === null ? [] : loginRoutes(access, surface)
  for (const route of [...accessRoutes, ...surface.routes]) addRoute(route, escapedPrefix + route.path)
  if (prefix !== '') {
    for (const route of surface.routes) if (route.alsoAtRoot) addRoute(route, route.pathAtRoot ?? route.path)
  }
  for (const route of surface.grpc ?? []) addRoute(route, route.path, { protocol: 'grpc' })
  for (const options of uniqueRoutes.values()) app.route(options)
}

/** Adds cancellation, tracing and request metrics, and the compression whose result they measure. */
function observeRequests(app: FastifyInstance, { clock, logger, tracer }: RouteDependencies): void {
  app.decorateRequest('cancellation').decorateRequest('span', null).decorateReply('bodyBytes', 0)
  app.addHook('onRequest', (request, reply, next) => {
    const startMs = clock.monotonicMs()
    const { raw } = reply
    request.cancellation = new Cancel()
    if (tracer?.isOn === true) request.span = beginSpan(tracer, request.raw)
    // Fastify's onResponse hook would miss the requests whose client disconnects.
    raw.on('close', () => {
      const { statusCode } = raw
      if (!isComplete(raw)) request.cancellation.cancel()
      request.span?.set({ 'http.response.status_code': statusCode })
      request.span?.end(spanError(raw))
      const seconds = (clock.monotonicMs() - startMs) / 1000
      request.routeOptions.config.observe!(statusCode, seconds, reply.bodyBytes)
    })
    next()
  })

  app.addHook('onSend', compress)
  app.addHook('onSend', (request, reply, payload, next) => {
    if (payload instanceof Readable) {
      payload.on('data', (chunk: Uint8Array) => {
        reply.bodyBytes += chunk.length
      })
      payload.on('error', (thrown) => {
        if (!request.cancellation.aborted) logSendError(logger, request, thrown)
      })
    } else if (payload instanceof Uint8Array) reply.bodyBytes = payload.length
    next()
  })
}

/** Adds the CORS headers, and rejects changes by pages of other origins. */
function checkOrigins(app: FastifyInstance, policy: CrossOriginPolicy): void {
  app.addHook('onRequest', ({ headers, method, routeOptions: { config } }, reply, next) => {
    const { origin = '' } = headers
    const vary = varyHeader(config.api, config.compress)
    if (vary !== '') reply.raw.setHeader('Vary', vary)
    const isClosed = config.needsNamedOrigin === true && policy.isReadableByAll
    if (config.api && origin !== '' && !isClosed)
      for (const [name, value] of policy.headersFor(origin)) reply.raw.setHeader(name, value)

    const isChange = config.readsOnly !== true && isUnsafeMethod(method)
    if (!isChange || config.checksOrigin === true || policy.allowsChange(headers)) next()
    else send(reply, crossOriginRefusal)
  })
}

/** The request headers on which a route's responses depend; '' if there are none. */
function varyHeader(isApi: boolean | undefined, isCompressed: boolean | undefined): string {
  if (isApi) return isCompressed ? 'Accept-Encoding, Origin' : 'Origin'
  return isCompressed ? 'Accept-Encoding' : ''
}

/** Rejects requests with missing or wrong credentials before their bodies are read. */
function identifyCallers(app: FastifyInstance, access: AccessGuard, surface: Surface): void {
  app.addHook('onRequest', (request, reply, next) => {
    const route = request.routeOptions.config as Route
    if (route.right === 'none') return next()
    // A node that is starting may not know a new sender yet. Senders drop their samples after 401, but retry after 503
    const unavailable = isForSenders(route.right) ? surface.unavailable?.(route) : null
    if (unavailable) return send(reply, unavailable)

    const finish = (identified: Caller | ApiResponse): void => {
      if (!(identified instanceof Caller)) return send(reply, identified)
      request.caller = identified
      next()
    }
    const identified = access.identify(request.raw, route)
    if (identified instanceof Promise) identified.then(finish, next)
    else finish(identified)
  })
}

/**
 * Returns the function through which every handler is called: it checks the right, sets the scope, and writes the audit
 * log.
 */
function authorizer(surface: Surface, { access, logger }: RouteDependencies): Authorize {
  const scopes = new RequestScopes(surface, logger)
  const auditLog = new AuditLog(logger)
  const callHandler: Authorize = (route, request) => {
    if (request.caller !== null) demandRight(request.caller, route)
    if (route.connectsAnywhere === true) demandOwnName(request, surface)
    const isOpen = route.right === 'none' || route.hasOwnCredential === true
    if (surface.ownNames !== undefined && !isOpen) demandOwnHost(request, surface)
    request.scope = scopes.resolve(request, route)
    const handled = route.handler(request)
    return route.reloadsAccess === true && access !== null ? access.reloadAfter(handled) : handled
  }
  return (route, request) => {
    const needsAudit = route.connectsAnywhere === true || (access !== null && isAudited(route, request.method))
    if (!needsAudit) return callHandler(route, request)
    const author = access?.authorOf(request) ?? authorByWebConfig(request)
    return auditLog.run(request, author, () => callHandler(route, request))
  }
}

function apiRequest(request: FastifyRequest, { prefix, guard }: ServeContext, memory: RequestMemory): PendingRequest {
  const { raw, method, cancellation, caller } = request
  const { path, query } = splitUrl(request.url)
  return Object.assign(new WithSignal(), {
    method,
    path: path.slice(prefix.length),
    query,
    parameters: request.params as ApiRequest['parameters'],
    form: new Form(),
    header: (name: string) => {
      const value = raw.headers[name]
      return Array.isArray(value) ? value.join(', ') : (value ?? '')
    },
    remoteAddress: unmapped(raw.socket.remoteAddress ?? ''),
    caller,
    webUser: () => guard.userOf(raw),
    scope: null,
    audited: {},
    cancellation,
    span: request.span,
    raw,
    memory,
  })
}

/** Calls the handler of a route and sends its response. */
async function serve(route: Route, context: ServeContext, request: FastifyRequest, reply: FastifyReply) {
  const { logger, responseMemory, requestPool, authorize } = context
  const { raw, method, cancellation } = request
  // The client left while its password was checked. Node has discarded the body, and no later event would release the
  // handler's resources.
  if (raw.aborted || reply.raw.destroyed) return

  // Only a read stops waiting for memory when its client leaves. Alerts and samples are still wanted after that.
  const requestMemory = new RequestMemory(requestPool, route.right === 'read' ? cancellation : undefined)
  const pending = apiRequest(request, context, requestMemory)
  const mayHaveFormBody = route.ownBody !== true && (method === 'POST' || method === 'PUT')
  let response: Awaited<ReturnType<Handler>>
  try {
    if (mayHaveFormBody) await readForm(pending)
    else pending.form.add(pending.query)
    response = await authorize(route, pending)
  } finally {
    pending.memory.release()
  }

  const isClosed = cancellation.aborted || reply.raw.destroyed
  // A streaming handler writes the raw response itself
  if (typeof response === 'function') {
    if (route.isEndless === true && !isClosed) closeWhenRevoked(pending, reply.raw, route, context)
    try {
      if (!isClosed) await response(reply.hijack().raw)
    } catch (thrown) {
      logSendError(logger, request, thrown)
      reply.raw.destroy()
    }
    return
  }

  // A body of bytes may have two resources, which must be freed even if the client has left: `hold`, the query memory
  // that the handler has reserved for it, and pages of a storage worker's shared memory.
  const { body, hold } = response
  if (isClosed) hold?.release()
  if (typeof body === 'string') send(reply, response)
  else if (isClosed) return releasePages(body)
  else {
    reply.raw.once('close', () => releasePages(body))
    // Without a `hold`, the body and its streamed rest count against the limit for responses; null means no room.
    // `send` reports to `progress`, so that slow readers can be disconnected when memory is short.
    const progress =
      hold === undefined
        ? responseMemory.hold(reply.raw, byteLength(body) + (response.restBytes ?? 0))
        : responseMemory.watch(reply.raw, hold)
    if (progress === null) send(reply, memoryExhausted)
    else send(reply, response, progress)
  }
  // Tells Fastify that the response is on its way, although compression may not have finished.
  return reply
}

const memoryExhausted: ApiResponse = {
  ...failure(
    503,
    'unavailable',
    'too many large answers are being sent to slow clients; try again, or request less data',
  ),
  headers: { 'Retry-After': '5' },
}

function logSendError(logger: Logger, request: FastifyRequest, thrown: unknown): void {
  logger.error({ err: messageOf(thrown), handler: request.routeOptions.config.label }, 'Error while sending a response')
}

/** Gives a request its `signal`. It is a class because V8 is slow to create an object literal with a getter. */
class WithSignal {
  declare readonly cancellation: Cancel

  get signal(): AbortSignal {
    const controller = new AbortController()
    if (this.cancellation.aborted) controller.abort()
    else this.cancellation.addEventListener('abort', () => controller.abort())
    return controller.signal
  }
}

function beginSpan(
  tracer: Tracer,
  { method = 'GET', url = '/', headers: { traceparent } }: IncomingMessage,
): Span | null {
  const { path } = splitUrl(url)
  const attributes = { 'http.request.method': method, 'url.path': path }
  const parent = typeof traceparent === 'string' ? traceparent : ''
  return tracer.begin(`${method} ${path}`, 'server', attributes, parent)
}

/** The error with which the span of a closed response ends; null if there is none. */
function spanError(response: ServerResponse): string | null {
  if (!isComplete(response)) return 'the client has gone'
  return response.statusCode >= 500 ? `status ${response.statusCode}` : null
}

/**
 * Whether a closed response was sent completely. With HTTP/2, `writableFinished` is also true for a stream that the
 * client cancelled.
 */
function isComplete(response: ServerResponse): boolean {
  return 'stream' in response ? response.writableEnded : response.writableFinished
}
