// Handles requests for all routes: readiness, CORS, request metrics, errors, responses. Routes without parameters are found here, others by Fastify
// (router.ts). Bodies are read here, because each kind has its own limits.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Cancel } from '../../base/cancel.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Span, Tracer } from '../../base/span.ts'
import { releasePages } from '../../base/shared-pages.ts'
import type { ResponseMemory } from './response-memory.ts'
import { CrossOriginPolicy, crossOriginRefusal, isUnsafeMethod } from './cross-origin.ts'
import { failure, plainError, type ApiResponse } from './envelope.ts'
import { badRequest, Form, formBytesMax } from './form.ts'
import { readBody } from './read-body.ts'
import { respond } from './responder.ts'
import type { RoutedPath, Router, Serve } from './router.ts'
import type { ApiRequest, EdgeClock, Route, Surface } from './routes.ts'

/** Serves one request. All listeners use the same handler. */
export type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void

/** @returns `close` resolves when the router for paths with parameters has stopped. */
export function buildApp(
  surface: Surface,
  { clock, logger, tracer }: Readonly<{ clock: EdgeClock; logger: Logger; tracer?: Tracer }>,
  memory: ResponseMemory,
): { handle: RequestHandler; close: () => Promise<void> } {
  const { routes, apiPrefix } = surface
  const crossOrigin = new CrossOriginPolicy(surface)
  const prefix = surface.routePrefix === '/' ? '' : surface.routePrefix

  /** Routes without parameters by path and method, which do not need Fastify. */
  const direct = new Map<string, Map<string, Serve>>()
  /** Routes with one parameter. They need Fastify only if its value has other characters than letters, digits and underscores. */
  const single: SingleParameter[] = []
  /** Routes for Fastify. The others are not added, because it compiles code for each of them, and its first request waits for that. */
  const paths: RoutedPath[] = []
  const serveOf = (route: Route): Serve => {
    const label = route.label ?? route.path
    const isApi = route.api ?? route.path.startsWith(apiPrefix)
    const compress = route.compress ?? isApi
    const vary = isApi ? (compress ? 'Accept-Encoding, Origin' : 'Origin') : compress ? 'Accept-Encoding' : ''
    const observers = new Map(route.methods.map((method) => [method, surface.observer(label, method)]))
    return (raw, response, parameters, ip) => {
      const startMs = clock.monotonicMs()
      const span = tracer?.isOn === true ? spanOf(tracer, raw) : null
      const cancellation = new Cancel()
      let sent = 0
      let body: ApiResponse['body'] = ''
      response.on('close', () => {
        if (typeof body !== 'string') releasePages(body)
        if (!isAnswered(response)) cancellation.cancel()
        if (span !== null) endSpan(span, response)
        observers.get(raw.method ?? '')?.(response.statusCode, (clock.monotonicMs() - startMs) / 1000, sent)
      })
      const headers: Record<string, string | number> = {}
      if (vary !== '') headers['Vary'] = vary
      const { origin } = raw.headers
      if (isApi && origin !== undefined && origin !== '') for (const [name, value] of crossOrigin.headersFor(origin)) headers[name] = value
      const send = async (answer: Awaited<ReturnType<Route['handler']>>): Promise<void> => {
        const late = response.destroyed || response.headersSent
        if (typeof answer === 'function') {
          if (late) return
          for (const name in headers) response.setHeader(name, headers[name]!)
          await answer(response)
        } else if (late) {
          if (typeof answer.body !== 'string') releasePages(answer.body)
        } else {
          ;({ body } = answer)
          const progress = typeof body === 'string' ? undefined : memory.hold(response, bytesOf(body))
          sent = await respond(raw, response, progress === null ? crowded : answer, compress, headers, progress ?? undefined)
        }
      }
      if (route.readsOnly !== true && isUnsafeMethod(raw.method) && !crossOrigin.allowsChange(raw.headers))
        return void send(crossOriginRefusal)
      run(surface, route, raw, parameters, ip, prefix, cancellation, isApi, span)
        .then(send)
        .catch((thrown: unknown) => {
          logger.error({ err: messageOf(thrown), handler: label }, 'Error while sending an answer')
          response.destroy()
        })
    }
  }
  for (const route of routes) {
    const serve = serveOf(route)
    const path = prefix + route.path
    if (/[:*]/.test(path)) {
      paths.push({ methods: route.methods, path, serve })
      const parts = /^([^:*]*\/):(\w+)(\/[^:*]*)$/.exec(path)
      if (parts !== null) single.push({ methods: route.methods, start: parts[1]!, name: parts[2]!, end: parts[3]!, serve })
      continue
    }
    const methods = direct.get(path) ?? new Map<string, Serve>()
    direct.set(path, methods)
    for (const method of route.methods) methods.set(method, serve)
  }

  const grpc = new Map(surface.grpc?.map((route) => [route.path, serveOf(route)]))
  const allowed = allowedMethods(routes)
  const answerMissing = (raw: IncomingMessage): ApiResponse => missing(raw, prefix, allowed, surface)
  let router: Router | null = null
  let loading: Promise<Router> | null = null
  const load = (): Promise<Router> =>
    (loading ??= import('./router.ts')
      .then(({ buildRouter }) => buildRouter(paths, prefix + apiPrefix, answerMissing))
      .then((built) => (router = built)))
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    const url = request.url ?? '/'
    const at = url.indexOf('?')
    const path = at < 0 ? url : url.slice(0, at)
    if (grpc.size > 0 && isGrpc(request)) return (grpc.get(path) ?? grpc.get('*')!)(request, response, noParameters, '')
    const found = direct.get(path.includes('%') ? unescaped(path) : path)?.get(request.method ?? '')
    if (found === undefined && unclean.test(path)) void respond(request, response, cleaned(path, at < 0 ? '' : url.slice(at)), false)
    else if (found !== undefined) found(request, response, noParameters, request.socket.remoteAddress ?? '')
    else if (serveSingle(single, path, request, response)) return
    else if (router !== null) router.route(request, response)
    else {
      load().then(
        ({ route }) => route(request, response),
        (thrown: unknown) => {
          loading = null
          logger.error({ err: messageOf(thrown) }, 'Cannot load the router')
          response.destroy()
        },
      )
    }
  }
  return { handle, close: async () => (await loading)?.close() }
}

/** A route such as `/api/v1/label/:name/values`, divided at its parameter. */
type SingleParameter = Readonly<{ methods: readonly string[]; start: string; name: string; end: string; serve: Serve }>

/**
 * Serves a request for a route with one parameter, if its value is a simple name. Returns false for other requests.
 * Dashboards ask for the values of labels immediately after a start, and loading Fastify would delay the first response.
 */
function serveSingle(routes: readonly SingleParameter[], path: string, request: IncomingMessage, response: ServerResponse): boolean {
  for (const { methods, start, name, end, serve } of routes) {
    if (!path.startsWith(start) || !path.endsWith(end) || !methods.includes(request.method ?? '')) continue
    const value = path.slice(start.length, -end.length)
    if (!/^\w+$/.test(value)) continue
    serve(request, response, { [name]: value }, request.socket.remoteAddress ?? '')
    return true
  }
  return false
}

/** A path with the characters that some clients escape needlessly. Fastify refuses paths that cannot be decoded. */
function unescaped(path: string): string {
  try {
    return decodeURI(path)
  } catch {
    return path
  }
}

const noParameters: Record<string, string> = {}

/** Clients of gRPC do not support a route prefix, so they are recognized by their requests. */
function isGrpc({ httpVersionMajor, headers, method }: IncomingMessage): boolean {
  return httpVersionMajor === 2 && method === 'POST' && /^application\/grpc(?:[+;]|$)/i.test(headers['content-type'] ?? '')
}

function spanOf(tracer: Tracer, { method = 'GET', url = '/', headers }: IncomingMessage): Span | null {
  const { traceparent } = headers
  const path = url.split('?', 1)[0]!
  const attributes = { 'http.request.method': method, 'url.path': path }
  return tracer.begin(`${method} ${path}`, 'server', attributes, typeof traceparent === 'string' ? traceparent : '')
}

/** Whether a closed response has been sent. `writableFinished` is not sufficient for HTTP/2, because it is also true for a stream that the client has cancelled. */
function isAnswered(response: ServerResponse): boolean {
  return 'stream' in response ? response.writableEnded : response.writableFinished
}

function endSpan(span: Span, response: ServerResponse): void {
  const { statusCode } = response
  span.set({ 'http.response.status_code': statusCode })
  span.end(!isAnswered(response) ? 'the client has gone' : statusCode >= 500 ? `status ${statusCode}` : null)
}

/** Replaces a response that exceeds the memory for responses. */
const crowded: ApiResponse = {
  ...failure(503, 'unavailable', 'too many large answers are being sent to slow clients; try again, or request less data'),
  headers: { 'Retry-After': '5' },
}

function bytesOf(parts: readonly Uint8Array[]): number {
  let bytes = 0
  for (const part of parts) bytes += part.length
  return bytes
}

/** Double slashes, and the segments `.` and `..`, which result from joining a prefix and a path carelessly. */
const unclean = /\/(?:\/|\.\.?(?:\/|$))/

/** Redirects to the intended path, like Go's ServeMux. */
function cleaned(path: string, query: string): ApiResponse {
  const steps: string[] = []
  for (const step of path.split('/')) {
    if (step === '..') steps.pop()
    else if (step !== '' && step !== '.') steps.push(step)
  }
  const end = path.endsWith('/') && steps.length > 0 ? '/' : ''
  const location = (`/${steps.join('/')}${end}` + query).replace(/[^!#-[\]-~]/g, encodeURIComponent)
  const body = `<a href="${location.replaceAll('&', '&amp;')}">Temporary Redirect</a>.\n\n`
  return { status: 307, contentType: 'text/html; charset=utf-8', body, headers: { Location: location } }
}

async function run(
  surface: Surface,
  route: Route,
  raw: IncomingMessage,
  parameters: Record<string, string>,
  remoteAddress: string,
  prefix: string,
  cancellation: Cancel,
  isApi: boolean,
  span: Span | null,
): Promise<Awaited<ReturnType<Route['handler']>>> {
  const refusal = surface.refusal(route)
  if (refusal !== null) return refusal
  try {
    const url = raw.url ?? '/'
    const at = url.indexOf('?')
    const query = at < 0 ? '' : url.slice(at + 1)
    const form = new Form()
    const own = route.ownBody === true || (raw.method !== 'POST' && raw.method !== 'PUT')
    if (own) form.add(query)
    else await readForm(raw, form, query)
    const request: ApiRequest = {
      method: raw.method ?? 'GET',
      path: (at < 0 ? url : url.slice(0, at)).slice(prefix.length),
      query,
      parameters,
      form,
      header: (name) => {
        const value = raw.headers[name]
        return Array.isArray(value) ? value.join(', ') : (value ?? '')
      },
      remoteAddress,
      cancellation,
      get signal() {
        return signalOf(cancellation)
      },
      span,
      raw,
    }
    return await route.handler(request)
  } catch (thrown) {
    return surface.failed(thrown, isApi)
  }
}

function signalOf(cancellation: Cancel): AbortSignal {
  const controller = new AbortController()
  if (cancellation.aborted) controller.abort()
  else cancellation.addEventListener('abort', () => controller.abort())
  return controller.signal
}

/** Reads the parameters of the URL and of a form body. Other bodies are left to the handlers. */
async function readForm(raw: IncomingMessage, form: Form, query: string): Promise<void> {
  const type = raw.headers['content-type'] ?? ''
  const kind = type.split(';')[0]!.trim().toLowerCase()
  if (kind !== 'application/x-www-form-urlencoded' && kind !== 'multipart/form-data') return form.add(query)
  const body = await readBody(raw, formBytesMax)
  if (body === null) throw new PromhiveError('TOO_LARGE', 'error parsing form values: http: POST too large', { bytesMax: formBytesMax })
  try {
    if (kind === 'application/x-www-form-urlencoded') form.add(new TextDecoder().decode(body.bytes))
    // as in Go: parameters of the URL precede those of multipart bodies, but follow those of URL-encoded ones
    form.add(query)
    if (kind === 'multipart/form-data') await addParts(form, type, body.bytes)
  } finally {
    body.release()
  }
}

/** Adds the fields of a multipart form, which `curl -F` sends. Files are ignored. */
async function addParts(form: Form, type: string, bytes: Uint8Array): Promise<void> {
  try {
    const parts = await new Response(Buffer.from(bytes), { headers: { 'content-type': type } }).formData()
    for (const [name, value] of parts) if (typeof value === 'string') form.append(name, value)
  } catch (thrown) {
    throw badRequest(`error parsing form values: multipart: ${messageOf(thrown)}`)
  }
}

/** Fastify finds the route for a method and a path, but does not say which methods a path has. Refusals and redirects need that. */
type Allowed = readonly Readonly<{ path: RegExp; methods: readonly string[] }>[]

function allowedMethods(routes: readonly Route[]): Allowed {
  return routes.map(({ path, methods }) => ({
    path: new RegExp(
      `^${path
        .replace(/[.\\+^$|()[\]{}?-]/g, '\\$&')
        .replace(/:[a-z]+/g, '[^/]+')
        .replace(/\*$/, '.*')}$`,
    ),
    methods,
  }))
}

function methodsOf(path: string, allowed: Allowed): string[] {
  return [
    ...new Set(allowed.filter((route) => route.path.test(path) && !route.path.source.endsWith('.*$')).flatMap((route) => route.methods)),
  ].sort()
}

/** The response if no route matches: because of the method, an additional or missing slash, a missing prefix, or an unknown path. */
function missing(raw: IncomingMessage, prefix: string, allowed: Allowed, surface: Surface): ApiResponse {
  const method = raw.method ?? ''
  const url = raw.url ?? '/'
  const at = url.indexOf('?')
  const whole = at < 0 ? url : url.slice(0, at)
  const query = at < 0 ? '' : url.slice(at)
  const status = method === 'GET' ? 301 : 308
  if (prefix !== '' && whole === '/' && method === 'GET') {
    return {
      status: 302,
      contentType: 'text/html; charset=utf-8',
      body: `<a href="${prefix}">Found</a>.\n\n`,
      headers: { Location: prefix },
    }
  }
  if (prefix !== '' && whole === prefix)
    return { status, contentType: '', body: '', headers: { Location: `${externalPrefix(surface.externalUrl) || prefix}/${query}` } }
  if (whole.startsWith(`${prefix}/`)) {
    const path = whole.slice(prefix.length)
    const isApi = path.startsWith(surface.apiPrefix)
    const methods = methodsOf(path, allowed)
    if (methods.length > 0) {
      return isApi ? surface.missing(whole, method, methods) : plainError(405, 'Method Not Allowed', { Allow: methods.join(', ') })
    }
    const other = path.endsWith('/') ? path.replace(/\/+$/, '') : `${path}/`
    if (path !== '/' && methodsOf(other, allowed).includes(method)) {
      return { status, contentType: '', body: '', headers: { Location: prefix + other + query } }
    }
    if (isApi) return surface.missing(whole, method, [])
  }
  return plainError(404, '404 page not found')
}

function externalPrefix(externalUrl: string): string {
  return (/^[a-z][a-z0-9+.-]*:\/\/[^/?#]*([^?#]*)/i.exec(externalUrl)?.[1] ?? '').replace(/\/+$/, '')
}
