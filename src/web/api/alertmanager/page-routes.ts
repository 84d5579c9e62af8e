// Routes of the web application. Upstream Alertmanager's URLs name the page after `#`, so all links to it request `/`.
import { pagesOfAlertmanager } from '../../../../protocols/http/pages.ts'
import { applicationFile, applicationPage, wellKnownFiles, type AssetsBackend } from '../edge/web-application.ts'
import { plain, type ApiResponse } from '../edge/envelope.ts'
import { manualRoutes } from '../edge/manual-routes.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'

/** @param application the files of the built web application; null if it is not built. */
export function pageRoutes(application: AssetsBackend | null): Route[] {
  const get = { methods: ['GET'], compress: true }
  const page = async ({ caller }: ApiRequest): Promise<ApiResponse> =>
    (await applicationPage(application, 'alertmanager.html', caller)) ??
    plain(
      200,
      'Promhive Alertmanager. The web application is not built: npm run build makes it. The API is at api/v2/.\n',
    )
  // `manualRoutes` serves the manual, because its path also gives plain text to clients other than browsers
  const names = Object.keys(pagesOfAlertmanager).filter((name) => name !== 'manual')

  return [
    ...['', ...names].map((name): Route => ({ ...get, path: `/${name}`, right: 'login', handler: page })),
    ...manualRoutes(application, page),
    // the path of Alertmanager's newer pages
    {
      ...get,
      path: '/ui/',
      right: 'login',
      handler: () => ({ status: 302, contentType: '', body: '', headers: { Location: '../' } }),
    },
    ...wellKnownFiles.map((path): Route => ({
      ...get,
      path,
      right: 'none',
      handler: () => applicationFile(application, path.slice(1)),
    })),
    {
      ...get,
      path: '/assets/*',
      right: 'none',
      label: '/assets/*filepath',
      handler: ({ parameters, header }) =>
        applicationFile(application, `assets/${parameters['*'] ?? ''}`, header('accept-encoding')),
    },
  ]
}
