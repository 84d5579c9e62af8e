// Uses Fastify for routes with parameters and for unknown paths. It is loaded for the first such request: most requests are found by their
// path alone, and this keeps the start fast.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { fastify } from 'fastify'
import { messageOf } from '../../base/errors.ts'
import { failure, plainError, type ApiResponse } from './envelope.ts'
import { respond } from './responder.ts'

/** Serves one request; `parameters` are those in the path. */
export type Serve = (raw: IncomingMessage, response: ServerResponse, parameters: Record<string, string>, ip: string) => void
export type RoutedPath = Readonly<{ methods: readonly string[]; path: string; serve: Serve }>
export type Router = Readonly<{ route: (raw: IncomingMessage, response: ServerResponse) => void; close: () => Promise<void> }>

/** @param apiPath the beginning of the API's paths. @param missing returns the response if no route matches. */
export async function buildRouter(
  paths: readonly RoutedPath[],
  apiPath: string,
  missing: (raw: IncomingMessage) => ApiResponse,
): Promise<Router> {
  const send = (raw: IncomingMessage, response: ServerResponse, result: ApiResponse): void =>
    void respond(raw, response, result, false).catch(() => response.destroy())
  const app = fastify({
    logger: false,
    exposeHeadRoutes: false,
    bodyLimit: Number.MAX_SAFE_INTEGER,
    forceCloseConnections: false,
    // the path can't be decoded
    frameworkErrors: (thrown, request, reply) => {
      const raw = (request as unknown as { raw: IncomingMessage }).raw
      const response = (reply as unknown as { raw: ServerResponse }).raw
      ;(reply as unknown as { hijack: () => void }).hijack()
      const inApi = (raw.url ?? '').startsWith(apiPath)
      send(raw, response, inApi ? failure(400, 'bad_data', messageOf(thrown)) : plainError(400, messageOf(thrown)))
    },
    routerOptions: {
      maxParamLength: 1 << 20,
      querystringParser: () => ({}),
    },
  })
  // the routes themselves read bodies from the socket
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', (_request, _payload, done) => done(null))
  for (const { methods, path, serve } of paths) {
    app.route({
      method: [...methods],
      url: path,
      handler: (request, reply) => {
        reply.hijack()
        serve(request.raw as IncomingMessage, reply.raw as ServerResponse, request.params as Record<string, string>, request.ip)
      },
    })
  }
  app.setNotFoundHandler((request, reply) => {
    reply.hijack()
    const raw = request.raw as IncomingMessage
    send(raw, reply.raw as ServerResponse, missing(raw))
  })
  app.setErrorHandler((thrown, request, reply) => {
    reply.hijack()
    const status = (thrown as { statusCode?: number }).statusCode ?? 500
    send(request.raw as IncomingMessage, reply.raw as ServerResponse, plainError(status, messageOf(thrown)))
  })
  await app.ready()
  return { route: (raw, response) => app.routing(raw, response), close: () => app.close() }
}
