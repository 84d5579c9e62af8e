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
const prometheus2Folders = ['/classic', '/new']
/** Prefixes of Grafana's URLs for a dashboard, and for a single panel. */
const grafanaFolders = [
  { folder: '/d', isSinglePanel: false },
  { folder: '/d-solo', isSinglePanel: true },
]
const get = ['GET']

export function manageRoutes(edge: Edge): Route[] {
  const { agent } = edge.options
  const availablePages = Object.entries(pagesOfPrometheus).filter(([, page]) => !agent || isForAgents(page))
  // The paths of the web application's pages. /trial is the report of `promhive try`, a trial beside a Prometheus
  const pages = [
    ...availablePages.map(([name]) => `/${name}`),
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
        const isBrowser = header('accept').includes('text/html')
        const startPage = isBrowser && !options.agent ? '/overview' : home
        const response = redirect(externalPath + startPage)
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
    ...grafanaFolders.map(({ folder, isSinglePanel }): Route => ({
      methods: get,
      path: `${folder}/*`,
      right: 'login',
      label: `${folder}/*uid`,
      needsReady: false,
      handler: ({ parameters, query }) => {
        // The uid may be followed by a title, which is ignored
        const [uid] = (parameters['*'] ?? '').split('/')
        let newQuery = `uid=${encodeURIComponent(uid!)}`
        if (isSinglePanel) newQuery += '&solo=1'
        if (query !== '') newQuery += `&${query}`
        return redirect(`${externalPath}/dashboard?${escapeQuery(newQuery)}`)
      },
    })),
    ...prometheus2Folders.flatMap((folder): Route[] => [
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
          const currentPage = page === '/graph' ? '/query' : page
          return redirect(`${externalPath}${currentPage}?${escapeQuery(query)}`)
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
        const reason = backend.cluster?.whyNotAvailable() ?? null
        return reason === null ? plain(200, `${options.appName} is Available.\n`) : plainError(503, reason)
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
  let isQuitting = false
  return [
    {
      methods: ['POST', 'PUT'],
      path: '/-/quit',
      right: 'admin',
      needsReady: false,
      handler: () => {
        if (!options.enableLifecycle) return plain(403, 'Lifecycle API is not enabled.')
        if (isQuitting) return plain(200, 'Termination already in progress.')
        isQuitting = true
        // The delay lets the response be sent first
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
    ...manualRoutes(backend.ui, (request) => pageResponse(edge, request, externalPath)),
    ...pages
      .filter((path) => path !== '/manual')
      .map((path): Route => ({
        methods: get,
        path,
        right: 'login',
        needsReady: false,
        compress: true,
        handler: (request) => pageResponse(edge, request, externalPath),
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
        const file = path === null ? null : await userAssets.find(path)
        return file === null
          ? plainError(404, '404 page not found')
          : { status: 200, contentType: file.contentType, body: [file.bytes] }
      },
    })
  }
  return routes
}

/** Quotes, angle brackets, and all characters that are not visible ASCII. */
const unsafeInQuery = /[^\x21\x23-\x26\x28-\x3b\x3d\x3f-\x7e]/g

/** Escapes a query for use in a header and in HTML: only characters that are valid in URLs remain. */
function escapeQuery(query: string): string {
  return query.replace(unsafeInQuery, (char) => encodeURIComponent(char.toWellFormed())).replaceAll('"', '%22')
}

/**
 * The HTML of the web application, which is the same for all pages; a simple landing page if the application is not
 * built.
 */
async function pageResponse(
  { backend, options }: Edge,
  { caller }: ApiRequest,
  externalPath: string,
): Promise<ApiResponse> {
  // '' leaves the application's own name as the title
  const title = options.pageTitle === defaultApiOptions.pageTitle ? '' : options.pageTitle
  const relativeConsolesPath = backend.consoles?.indexPath.slice(1)
  const isTrial = backend.trialRoutes !== undefined
  const response = await applicationPage(backend.ui, 'index.html', caller, title, relativeConsolesPath, isTrial)
  if (response !== null) return response

  const body = landingPage(options.pageTitle, externalPath, backend.status.buildInfo())
  return { status: 200, contentType: 'text/html; charset=utf-8', body }
}

async function consolePage(edge: Edge, request: ApiRequest): Promise<ApiResponse> {
  const { parameters, form, signal } = request
  const path = safePath(parameters['*'] ?? '')
  const notFound = (): ApiResponse => plainError(404, `open ${path ?? ''}: no such file or directory`)
  if (path === null) return notFound()

  try {
    const html = (await edge.backend.consoles?.expand(path, form.entries(), originOf(edge, request), signal)) ?? null
    if (html === null) return notFound()
    return { status: 200, contentType: 'text/html; charset=utf-8', body: html }
  } catch (thrown) {
    return plainError(500, messageOf(thrown))
  }
}
