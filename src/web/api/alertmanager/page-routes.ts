// Routes of the web application. Upstream Alertmanager's URLs name the page after `#`, so all links to it request `/`.
import { pagesOfAlertmanager } from '../../../../protocols/http/pages.ts'
import { applicationFile, applicationPage, wellKnownFiles, type AssetsBackend } from '../edge/web-application.ts'
import { plain, type ApiResponse } from '../edge/envelope.ts'
import { manualRoutes } from '../edge/manual-routes.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'

const notBuiltText =
  'Promhive Alertmanager. The web application is not built: npm run build makes it. The API is at api/v2/.\n'

/** @param application the files of the built web application; null if it is not built. */
export function pageRoutes(application: AssetsBackend | null): Route[] {
  const get = { methods: ['GET'], compress: true }
  const servePage = async ({ caller }: ApiRequest): Promise<ApiResponse> => {
    const page = await applicationPage(application, 'alertmanager.html', caller)
    return page ?? plain(200, notBuiltText)
  }
  // `manualRoutes` serves the manual, because its path also gives plain text to clients other than browsers
  const names = Object.keys(pagesOfAlertmanager).filter((name) => name !== 'manual')
  const pagePaths = ['/', ...names.map((name) => `/${name}`)]

  return [
    ...pagePaths.map((path): Route => ({ ...get, path, right: 'login', handler: servePage })),
    ...manualRoutes(application, servePage),
    // Upstream Alertmanager has its newer pages here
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
      handler: () => applicationFile(application, path.slice('/'.length)),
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
