// Rewrites the variant spellings of a path that Go's routers serve without a redirect. This happens before routing, so
// that all hooks see the actual route, and every spelling needs the same rights.
import type { FastifyInstance } from 'fastify'
import { annotationsPath } from '../../../../protocols/http/dashboards/annotations.ts'
import { prefixOf, splitUrl, type Surface } from './routes.ts'

/** A `#`, an encoded slash, or a trailing slash. */
const unusualSpelling = /#|%2f|[^/]\/$/i

/** Returns the URL by which the request is routed. `surface` describes the program's routes and their prefixes. */
export function canonicalUrl(app: FastifyInstance, method: string, url: string, surface: Surface): string {
  const givenPath = splitUrl(url).path
  if (!unusualSpelling.test(givenPath)) return url

  // Fastify would end the path at `#`, so a push to `/metrics/job/a#b` would go to the job `a`
  let path = givenPath.replaceAll('#', '%23')
  // Alertmanager's API v2 and Grafana ignore one trailing slash. `curl -f` would take a redirect for a success
  const isOfGrafana = path.startsWith(`${prefixOf(surface)}${annotationsPath}/`)
  if (isInApiV2(path, surface) || isOfGrafana) path = path.replace(/(?<!\/)\/$/, '')

  // Encoded slashes stay if the path has a route with them: they then belong to a parameter, such as the name of a rule
  // group. OPTIONS is answered for the paths of other methods' routes too, so it needs no route of its own.
  const isRouted = (candidate: string): boolean => app.findRoute({ method, url: candidate, constraints: {} }) !== null
  const decoded = path.replace(/%2f/gi, '/')
  if (!isRouted(path) && (isRouted(decoded) || method === 'OPTIONS')) path = decoded

  return path + url.slice(givenPath.length)
}

export function isInApiV2(path: string, surface: Surface): boolean {
  return surface.apiV2Prefix !== undefined && path.startsWith(prefixOf(surface) + surface.apiV2Prefix)
}
