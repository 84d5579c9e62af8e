// Responses to requests that match no route, like those of Go's servers: a redirect if the intended path is clear, else
// 404 or 405. OPTIONS gets the methods of its path, because HAProxy checks health that way.
//
// A `Surface` describes a program's routes: their prefix, the external URL, and the API's own responses for 404 and
// 405.
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { pathOf } from '../../../core/base/url-path.ts'
import { plainError, type ApiResponse } from './envelope.ts'
import { isInApiV2 } from './path-spellings.ts'
import { prefixOf, splitUrl, type Surface } from './routes.ts'

/** Double slashes, and the segments `.` and `..`, which result from joining a prefix and a path carelessly. */
const unclean = /\/(?:\/|\.\.?(?:\/|$))/

/** Redirects to the clean form of a path, like Go's ServeMux. Null if the path is clean. */
export function uncleanPathResponse(method: string, url: string, surface: Surface): ApiResponse | null {
  const { path } = splitUrl(url)
  // `OPTIONS *` asks about the server as a whole
  if (method === 'OPTIONS' && url === '*') return optionsResponse([])
  // Fastify's router skips the first character, and would take `*` for `/`.
  if (!path.startsWith('/')) return plainError(404, '404 page not found')
  if (!unclean.test(path)) return null

  const segments: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '' && segment !== '.') segments.push(segment)
  }

  const end = path.endsWith('/') && segments.length > 0 ? '/' : ''
  // Percent-encodes quotes, backslashes, and everything but visible ASCII
  const location = (locationOf(`/${segments.join('/')}${end}`, path, surface) + url.slice(path.length)).replace(
    /[^!#-[\]-~]/g,
    encodeURIComponent,
  )
  return redirect(307, location, `<a href="${location.replaceAll('&', '&amp;')}">Temporary Redirect</a>.\n\n`)
}

/**
 * Distinguishes a wrong method, an additional or missing slash, capital letters, a missing prefix, and an unknown path.
 */
export function notFoundResponse({ server, method, url }: FastifyRequest, surface: Surface): ApiResponse {
  const prefix = prefixOf(surface)
  const { path } = splitUrl(url)
  const moved = (to: string): ApiResponse => redirect(method === 'GET' ? 301 : 307, to + url.slice(path.length))
  if (prefix !== '' && path === '/' && method === 'GET')
    return redirect(302, prefix, `<a href="${prefix}">Found</a>.\n\n`)
  if (prefix !== '' && path === prefix) return moved(`${pathOf(surface.externalUrl) || prefix}/`)

  // Alertmanager's API v2 does not answer OPTIONS
  const answersOptions = method === 'OPTIONS' && !isInApiV2(path, surface)
  const routedMethods = answersOptions
    ? server.supportedMethods.filter(
        (other) => server.findRoute({ method: other, url: path, constraints: {} }) !== null,
      )
    : []
  if (routedMethods.length > 0) return optionsResponse(routedMethods)
  if (answersOptions && path === '/') return optionsResponse(['GET'])

  const isApi = path.startsWith(prefix + surface.apiPrefix)
  const allowed = server.supportedMethods.filter((other) => hasRoute(server, other, path)).sort()
  if (allowed.length > 0)
    return isApi
      ? surface.notFound(path, method, allowed)
      : plainError(405, 'Method Not Allowed', { Allow: allowed.join(', ') })

  const withSlashToggled = path.endsWith('/') ? path.slice(0, -1) : `${path}/`
  const intended = [withSlashToggled, path.toLowerCase(), withSlashToggled.toLowerCase()].find(
    (other) => other !== '' && hasRoute(server, method, other),
  )
  if (intended !== undefined) return moved(locationOf(intended, path, surface))
  return isApi ? surface.notFound(path, method, []) : plainError(404, '404 page not found')
}

/**
 * The Location that redirects a client from the path `from` to the path `to`. If a proxy changes the prefix, the
 * location is relative, because some clients come through the proxy and others do not.
 */
function locationOf(to: string, from: string, surface: Surface): string {
  const prefix = prefixOf(surface)
  const proxyChangesPrefix = (pathOf(surface.externalUrl) || prefix) !== prefix
  if (!proxyChangesPrefix || !to.startsWith(`${prefix}/`) || !from.startsWith(`${prefix}/`)) return to

  // Goes up from the folder of `from` to the prefix, and then down to `to`
  const folders = from.slice(prefix.length).split('/').slice(1, -1)
  const depth = folders.reduce(
    (levels, name) => (name === '..' ? Math.max(0, levels - 1) : name === '.' ? levels : levels + 1),
    0,
  )
  return (depth === 0 ? './' : '../'.repeat(depth)) + to.slice(prefix.length + 1)
}

/** Ignores wildcards and empty parameters, which also match paths that do not exist. */
function hasRoute(app: FastifyInstance, method: string, url: string): boolean {
  const found = app.findRoute({ method, url, constraints: {} })
  return found !== null && Object.entries(found.params).every(([name, value]) => name !== '*' && value !== '')
}

function optionsResponse(methods: readonly string[]): ApiResponse {
  return { status: 200, contentType: '', body: '', headers: { Allow: [...methods, 'OPTIONS'].sort().join(', ') } }
}

function redirect(status: number, location: string, body = ''): ApiResponse {
  return { status, contentType: body === '' ? '' : 'text/html; charset=utf-8', body, headers: { Location: location } }
}
