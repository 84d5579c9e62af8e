// The Fastify application of a program. Hooks run in this order, and each may send the response instead of the handler:
//
//   all requests   spelling of the path ─▶ web configuration (rate limit, headers, users) ─▶ redirect of unclean paths
//   routes         metrics and tracing ─▶ CORS and CSRF ─▶ caller ─▶ readiness ─▶ right ─▶ handler ─▶ compression  (routes-plugin.ts)
//
// Hooks find the properties of a route in `request.routeOptions.config`.
//
// A `Surface` describes the program's routes. `guard` applies the web configuration (--web.config.file).
import type { IncomingMessage } from 'node:http'
import { fastify, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify'
import { failure, plainError, type ApiResponse } from './envelope.ts'
import { uncleanPathResponse, notFoundResponse } from './not-found.ts'
import { canonicalUrl } from './path-spellings.ts'
import { MemoryRefusal } from './request-memory.ts'
import { send } from './responder.ts'
import { routesPlugin, type RouteDependencies } from './routes-plugin.ts'
import { prefixOf, type PeerEndpoint, type Route, type Surface } from './routes.ts'

/** `peers` serves the other nodes of a hive. They authenticate by a secret, so the web configuration does not apply. */
export type AppDependencies = RouteDependencies & Readonly<{ peers?: PeerEndpoint; isPrefixSecret?: boolean }>

const outsideSecretPrefix = plainError(404, 'open the whole address that was printed at the start')

/** The application does not listen itself: all listeners pass their requests to its `routing`. */
export async function buildApp(surface: Surface, dependencies: AppDependencies): Promise<FastifyInstance> {
  const { guard, peers, isPrefixSecret = false } = dependencies
  const apiPath = prefixOf(surface) + surface.apiPrefix
  // Calls `next` unless the web configuration rejects the request, or its path needs a redirect (`//`, `..`)
  const admit = (request: FastifyRequest, reply: FastifyReply, next: () => void): void => {
    const { raw, method, url } = request
    if (isPrefixSecret && !url.startsWith(prefixOf(surface))) return send(reply, outsideSecretPrefix)
    const finish = (rejection: ApiResponse | null): void => {
      const response = rejection ?? uncleanPathResponse(method, url, surface)
      if (response === null) next()
      else send(reply, response)
    }
    // A request for a path that cannot be decoded has no route
    const route = request.routeOptions.config as Partial<Route> | undefined
    const rejection = guard.check(raw, reply.raw, route)
    if (rejection instanceof Promise) void rejection.then(finish)
    else finish(rejection)
  }

  const app: FastifyInstance = fastify({
    rewriteUrl: ({ method, url }) => canonicalUrl(app, method!, url!, surface),
    exposeHeadRoutes: false,
    // Recovering the storage may block this thread for longer than any timeout.
    pluginTimeout: 0,
    // Queries are parsed with Go's rules (form.ts). The limit for headers already bounds the length of a path.
    routerOptions: { querystringParser: () => ({}), maxParamLength: Number.MAX_SAFE_INTEGER },
    // Called for a path that cannot be decoded. Fastify runs no hooks for it.
    frameworkErrors: (thrown, request: FastifyRequest, reply: FastifyReply) =>
      admit(request, reply, () => {
        const isApi = request.url.startsWith(apiPath)
        send(reply, isApi ? failure(400, 'bad_data', thrown.message) : plainError(400, thrown.message))
      }),
  })
  // Routes read their bodies themselves: each has its own limit and errors, and Go's servers accept content types that
  // Fastify rejects.
  for (const method of app.supportedMethods) app.addHttpMethod(method, { hasBody: false, overrideExisting: true })
  if (surface.grpc !== undefined) app.addConstraintStrategy(protocolConstraint)

  app.addHook('onRequest', (request, reply, next) =>
    request.routeOptions.config.peersOnly === true ? next() : admit(request, reply, next),
  )
  app.setNotFoundHandler((request, reply) => send(reply, notFoundResponse(request, surface)))
  app.setErrorHandler((thrown, request, reply) => {
    // A streamed body ends with this error if the client disconnects before its first byte.
    const isPrematureClose = (thrown as NodeJS.ErrnoException | null)?.code === 'ERR_STREAM_PREMATURE_CLOSE'
    if (isPrematureClose && request.cancellation.aborted) return

    const response = surface.errorResponse(thrown, request.routeOptions.config.api === true)
    reply.removeHeader('Content-Encoding')
    // A refusal for lack of memory keeps the route's format of errors, but gets the status 413 or 503
    send(reply, thrown instanceof MemoryRefusal ? thrown.response(response) : response)
  })

  if (peers !== undefined) {
    // Fastify reads `:` as the start of a parameter, and `::` as a colon
    app.all(peers.path.replaceAll(':', '::'), { config: { peersOnly: true } }, ({ raw }, reply) =>
      peers.serve(raw, reply.hijack().raw),
    )
  }
  await app.register(routesPlugin, { surface, dependencies }).ready()
  return app
}

function isGrpcRequest({ httpVersionMajor, method, headers }: IncomingMessage): boolean {
  if (httpVersionMajor !== 2 || method !== 'POST') return false
  // Such as `application/grpc+proto`, but not `application/grpc-web`
  return /^application\/grpc(?:[+;]|$)/i.test(headers['content-type'] ?? '')
}

/**
 * gRPC clients do not support a route prefix, so their routes are selected by protocol, and no other route matches
 * their requests.
 */
const protocolConstraint: Parameters<FastifyInstance['addConstraintStrategy']>[0] = {
  name: 'protocol',
  mustMatchWhenDerived: true,
  deriveConstraint: (request: IncomingMessage) => (isGrpcRequest(request) ? 'grpc' : undefined),
  storage() {
    const handlers = new Map()
    return {
      get: (protocol) => handlers.get(protocol) ?? null,
      set: (protocol, handler) => void handlers.set(protocol, handler),
    }
  },
}
