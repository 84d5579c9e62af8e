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
const uncleanPath = /\/(?:\/|\.\.?(?:\/|$))/

/** The characters that are percent-encoded in a Location: quotes, backslashes, and all that are not visible ASCII. */
const unsafeInLocation = /[^!#-[\]-~]/g

/** Redirects to the clean form of a path, like Go's ServeMux. Null if the path is clean. */
export function uncleanPathResponse(method: string, url: string, surface: Surface): ApiResponse | null {
  const { path } = splitUrl(url)
  // `OPTIONS *` asks about the server as a whole
  if (method === 'OPTIONS' && url === '*') return optionsResponse([])
  // Fastify's router skips the first character, and would take `*` for `/`.
  if (!path.startsWith('/')) return plainError(404, '404 page not found')
  if (!uncleanPath.test(path)) return null

  const segments: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '' && segment !== '.') segments.push(segment)
  }

  const trailingSlash = path.endsWith('/') && segments.length > 0 ? '/' : ''
  const cleanPath = `/${segments.join('/')}${trailingSlash}`
  const unescapedLocation = locationOf(cleanPath, path, surface) + url.slice(path.length)
  const location = unescapedLocation.replace(unsafeInLocation, encodeURIComponent)
  return redirect(307, location, `<a href="${location.replaceAll('&', '&amp;')}">Temporary Redirect</a>.\n\n`)
}

/**
 * Distinguishes a wrong method, an additional or missing slash, capital letters, a missing prefix, and an unknown path.
 */
export function notFoundResponse({ server, method, url }: FastifyRequest, surface: Surface): ApiResponse {
  const prefix = prefixOf(surface)
  const { path } = splitUrl(url)
  const query = url.slice(path.length)
  const redirectTo = (to: string): ApiResponse => redirect(method === 'GET' ? 301 : 307, to + query)
  if (prefix !== '' && path === '/' && method === 'GET')
    return redirect(302, prefix, `<a href="${prefix}">Found</a>.\n\n`)
  if (prefix !== '' && path === prefix) return redirectTo(`${pathOf(surface.externalUrl) || prefix}/`)

  // Alertmanager's API v2 does not answer OPTIONS
  const answersOptions = method === 'OPTIONS' && !isInApiV2(path, surface)
  if (answersOptions) {
    const routedMethods = server.supportedMethods.filter(
      (otherMethod) => server.findRoute({ method: otherMethod, url: path, constraints: {} }) !== null,
    )
    if (routedMethods.length > 0) return optionsResponse(routedMethods)
    if (path === '/') return optionsResponse(['GET'])
  }

  const isApi = path.startsWith(prefix + surface.apiPrefix)
  const allowedMethods = server.supportedMethods.filter((otherMethod) => hasRoute(server, otherMethod, path)).sort()
  if (allowedMethods.length > 0)
    return isApi
      ? surface.notFound(path, method, allowedMethods)
      : plainError(405, 'Method Not Allowed', { Allow: allowedMethods.join(', ') })

  const withSlashToggled = path.endsWith('/') ? path.slice(0, -1) : `${path}/`
  const intendedPath = [withSlashToggled, path.toLowerCase(), withSlashToggled.toLowerCase()].find(
    (candidate) => candidate !== '' && hasRoute(server, method, candidate),
  )
  if (intendedPath !== undefined) return redirectTo(locationOf(intendedPath, path, surface))
  return isApi ? surface.notFound(path, method, []) : plainError(404, '404 page not found')
}

/**
 * The Location that redirects a client from the path `from` to the path `to`. If a proxy changes the prefix, the
 * location is relative, because some clients come through the proxy and others do not.
 */
function locationOf(to: string, from: string, surface: Surface): string {
  const prefix = prefixOf(surface)
  const proxyChangesPrefix = (pathOf(surface.externalUrl) || prefix) !== prefix
  const areBothBelowPrefix = to.startsWith(`${prefix}/`) && from.startsWith(`${prefix}/`)
  if (!proxyChangesPrefix || !areBothBelowPrefix) return to

  // Goes up from the folder of `from` to the prefix, and then down to `to`
  const folders = from.slice(prefix.length).split('/').slice(1, -1)
  let depth = 0
  for (const folder of folders) {
    if (folder === '..') depth = Math.max(0, depth - 1)
    else if (folder !== '.') depth++
  }
  const upToPrefix = depth === 0 ? './' : '../'.repeat(depth)
  return upToPrefix + to.slice(prefix.length + 1)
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
