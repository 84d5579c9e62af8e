// Prometheus' routes besides its API: health, shutdown and reload, own metrics, version, redirects, pages, files.
import { FamilyWriter, writtenContentTypes, writtenFormat } from '../../../../protocols/exposition/write.ts'
import { isForAgents, pagesOfPrometheus } from '../../../../protocols/http/pages.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { pathOf } from '../../../core/base/url-path.ts'
import { applicationFile, applicationPage, safePath, wellKnownFiles } from '../edge/web-application.ts'
import { countedScrapes } from '../edge/counted-scrapes.ts'
import { type ApiResponse, plain, plainError } from '../edge/envelope.ts'
import { manualRoutes } from '../edge/manual-routes.ts'
import { profileResponse } from '../edge/profiles.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import { landingPage } from './landing-page.ts'
import { defaultApiOptions } from './options.ts'
import { originOf } from './prometheus-edge.ts'

/** Prefixes of all pages in Prometheus 2, which had two interfaces. Debian's package still uses one of them. */
const formerFolders = ['/classic', '/new']
const get = ['GET']

export function manageRoutes(edge: Edge): Route[] {
  const { agent } = edge.options
  const shown = Object.entries(pagesOfPrometheus).filter(([, page]) => !agent || isForAgents(page))
  // The paths of the web application's pages. /trial is the report of `promhive try`, a trial beside a Prometheus
  const pages = [
    ...shown.map(([name]) => `/${name}`),
    ...(agent ? ['/agent'] : []),
    ...(edge.backend.trialRoutes ? ['/trial'] : []),
  ]
  return [...redirectRoutes(edge, pages), ...processRoutes(edge), ...lifecycleRoutes(edge), ...pageRoutes(edge, pages)]
}

/** Redirects from the root, and from the URLs of Prometheus 2 and Grafana. */
function redirectRoutes({ options }: Edge, pages: readonly string[]): Route[] {
  const externalPath = pathOf(options.externalUrl)
  const home = options.agent ? '/agent' : '/query'
  const redirect = (to: string): ApiResponse => ({
    status: 302,
    contentType: 'text/html; charset=utf-8',
    body: `<a href="${to}">Found</a>.\n\n`,
    headers: { Location: to },
  })
  return [
    {
      methods: get,
      path: '/',
      right: 'login',
      needsReady: false,
      // Browsers get the start page. Other clients, such as health checks, may expect the redirect of Prometheus
      handler: ({ header }) => {
        const response = redirect(
          externalPath + (!options.agent && header('accept').includes('text/html') ? '/overview' : home),
        )
        return { ...response, headers: { ...response.headers, Vary: 'Accept' } }
      },
    },
    {
      methods: get,
      path: '/graph',
      right: 'login',
      needsReady: false,
      handler: ({ query }) => redirect(`${externalPath}/query?${escapeQuery(query)}`),
    },
    // Grafana's URLs of a dashboard and of a single panel, which have a title after the uid that can be ignored
    ...Object.entries({ '/d': '', '/d-solo': '&solo=1' }).map(([folder, more]): Route => ({
      methods: get,
      path: `${folder}/*`,
      right: 'login',
      label: `${folder}/*uid`,
      needsReady: false,
      handler: ({ parameters, query }) => {
        const uid = encodeURIComponent((parameters['*'] ?? '').split('/')[0]!)
        return redirect(
          `${externalPath}/dashboard?${escapeQuery(`uid=${uid}${more}${query === '' ? '' : `&${query}`}`)}`,
        )
      },
    })),
    ...formerFolders.flatMap((folder): Route[] => [
      { methods: get, path: folder, right: 'login', needsReady: false, handler: () => redirect(externalPath + home) },
      {
        methods: get,
        path: `${folder}/*`,
        right: 'login',
        label: `${folder}/*filepath`,
        needsReady: false,
        handler: ({ parameters, query }: ApiRequest) => {
          const page = `/${parameters['*'] ?? ''}`
          if (page === '/') return redirect(externalPath + home)
          if (![...pages, '/graph'].includes(page)) return plainError(404, '404 page not found')
          return redirect(`${externalPath}${page === '/graph' ? '/query' : page}?${escapeQuery(query)}`)
        },
      },
    ]),
  ]
}

/** Version, metrics, health and profiles. */
function processRoutes(edge: Edge): Route[] {
  const { backend, options } = edge
  const gather = countedScrapes(edge.metrics, async () => backend.status.metrics())
  const writer = new FamilyWriter()
  return [
    {
      methods: get,
      path: '/version',
      right: 'login',
      needsReady: false,
      handler: () => plain(200, JSON.stringify(backend.status.buildInfo()) + '\n'),
    },
    {
      methods: get,
      path: '/metrics',
      right: 'read',
      needsReady: false,
      compress: true,
      handler: async ({ header }) => {
        const format = writtenFormat(header('accept'))
        return { status: 200, contentType: writtenContentTypes[format], body: [writer.write(await gather(), format)] }
      },
    },
    {
      methods: get,
      path: '/-/healthy',
      right: 'none',
      needsReady: false,
      handler: () => plain(200, `${options.appName} is Healthy.\n`),
    },
    { methods: ['HEAD'], path: '/-/healthy', right: 'none', needsReady: false, handler: () => plain(200, '') },
    // These lack `needsReady: false`, so they respond with 503 until the server is ready
    { methods: get, path: '/-/ready', right: 'none', handler: () => plain(200, `${options.appName} is Ready.\n`) },
    { methods: ['HEAD'], path: '/-/ready', right: 'none', handler: () => plain(200, '') },
    {
      methods: ['GET', 'HEAD'],
      path: '/-/available',
      right: 'none',
      handler: () => {
        // Rolling upgrades wait for this path. In a hive, a node may be ready before the upgrade can safely continue
        const why = backend.cluster?.whyNotAvailable() ?? null
        return why === null ? plain(200, `${options.appName} is Available.\n`) : plainError(503, why)
      },
    },
    {
      methods: ['GET', 'POST'],
      readsOnly: true,
      path: '/debug/*',
      right: 'admin',
      label: '/debug/*subpath',
      needsReady: false,
      handler: (request) => profileResponse(edge.backend.profiles, edge.options.externalUrl, request),
    },
  ]
}

function lifecycleRoutes({ backend, options, clock }: Edge): Route[] {
  let quitting = false
  return [
    {
      methods: ['POST', 'PUT'],
      path: '/-/quit',
      right: 'admin',
      needsReady: false,
      handler: () => {
        if (!options.enableLifecycle) return plain(403, 'Lifecycle API is not enabled.')
        if (quitting) return plain(200, 'Termination already in progress.')
        quitting = true
        // after the response has been sent
        clock.after(0, () => backend.life.quit())
        return plain(200, 'Requesting termination... Goodbye!')
      },
    },
    {
      methods: ['POST', 'PUT'],
      path: '/-/reload',
      right: 'admin',
      reloadsAccess: true,
      needsReady: false,
      handler: async () => {
        if (!options.enableLifecycle) return plain(403, 'Lifecycle API is not enabled.')
        try {
          await backend.life.reload()
        } catch (thrown) {
          return plainError(500, `failed to reload config: ${messageOf(thrown)}`)
        }
        return { status: 200, contentType: '', body: '' }
      },
    },
    ...['/-/quit', '/-/reload'].map((path): Route => ({
      methods: get,
      path,
      right: 'login',
      needsReady: false,
      handler: () => plain(405, 'Only POST or PUT requests allowed'),
    })),
  ]
}

/** The web application, console templates and the user's own files. */
function pageRoutes(edge: Edge, pages: readonly string[]): Route[] {
  const { backend, options } = edge
  const externalPath = pathOf(options.externalUrl)
  const routes: Route[] = [
    {
      methods: get,
      path: '/consoles/*',
      right: 'read',
      label: '/consoles/*filepath',
      handler: (request) => consolePage(edge, request),
    },
    ...manualRoutes(backend.ui, (request) => page(edge, request, externalPath)),
    ...pages
      .filter((path) => path !== '/manual')
      .map((path): Route => ({
        methods: get,
        path,
        right: 'login',
        needsReady: false,
        compress: true,
        handler: (request) => page(edge, request, externalPath),
      })),
    ...wellKnownFiles.map((path): Route => ({
      methods: get,
      path,
      right: 'none',
      needsReady: false,
      handler: () => applicationFile(backend.ui, path.slice(1)),
    })),
    {
      methods: get,
      path: '/assets/*',
      right: 'none',
      label: '/assets/*filepath',
      needsReady: false,
      compress: true,
      handler: ({ parameters, header }) =>
        applicationFile(backend.ui, `assets/${parameters['*'] ?? ''}`, header('accept-encoding')),
    },
  ]
  const { userAssets } = backend
  if (userAssets !== null) {
    routes.push({
      methods: get,
      path: '/user/*',
      right: 'read',
      label: '/user/*filepath',
      needsReady: false,
      handler: async ({ parameters }) => {
        const path = safePath(parameters['*'] ?? '')
        const found = path === null ? null : await userAssets.find(path)
        return found === null
          ? plainError(404, '404 page not found')
          : { status: 200, contentType: found.contentType, body: [found.bytes] }
      },
    })
  }
  return routes
}

/** Escapes a query for use in a header and in HTML: only characters that are valid in URLs remain. */
function escapeQuery(query: string): string {
  return query
    .replace(/[^\x21\x23-\x26\x28-\x3b\x3d\x3f-\x7e]/g, (char) =>
      encodeURIComponent(char.isWellFormed() ? char : '\ufffd'),
    )
    .replaceAll('"', '%22')
}

/**
 * The HTML of the web application, which is the same for all pages; a simple landing page if the application is not
 * built.
 */
async function page({ backend, options }: Edge, { caller }: ApiRequest, externalPath: string): Promise<ApiResponse> {
  // '' leaves the application's own name as the title
  const title = options.pageTitle === defaultApiOptions.pageTitle ? '' : options.pageTitle
  return (
    (await applicationPage(
      backend.ui,
      'index.html',
      caller,
      title,
      backend.consoles?.indexPath.slice(1),
      backend.trialRoutes !== undefined,
    )) ?? {
      status: 200,
      contentType: 'text/html; charset=utf-8',
      body: landingPage(options.pageTitle, externalPath, backend.status.buildInfo()),
    }
  )
}

async function consolePage(edge: Edge, request: ApiRequest): Promise<ApiResponse> {
  const { parameters, form, signal } = request
  const path = safePath(parameters['*'] ?? '')
  try {
    const html =
      path === null
        ? null
        : ((await edge.backend.consoles?.expand(path, form.entries(), originOf(edge, request), signal)) ?? null)
    if (html === null) return plainError(404, `open ${path ?? ''}: no such file or directory`)
    return { status: 200, contentType: 'text/html; charset=utf-8', body: html }
  } catch (thrown) {
    return plainError(500, messageOf(thrown))
  }
}
