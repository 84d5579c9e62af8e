// Serves the manual. Each request reads one of the files that the build has rendered, so nothing stays in memory.
import { contentsPage } from '../../../../protocols/http/manual.ts'
import { applicationFile, type AssetsBackend } from './web-application.ts'
import { plainError, type ApiResponse } from './envelope.ts'
import type { ApiRequest, Route } from './routes.ts'

/**
 * @param application responds with the page of the web application.
 * @param assets the files of the built web application; null if it is not built.
 */
export function manualRoutes(
  assets: AssetsBackend | null,
  application: (request: ApiRequest) => Promise<ApiResponse>,
): Route[] {
  // The manual is needed most while the server is not ready
  const routeDefaults = { methods: ['GET'], right: 'login', needsReady: false } as const

  return [
    {
      ...routeDefaults,
      path: '/manual',
      // The same link gives a browser the application, and curl the text
      handler: async (request) => {
        const name = request.form.first('page') || contentsPage
        // Without a build, the application's placeholder says how to make one
        const showsApplication = assets === null || request.header('accept').includes('text/html')
        const response = showsApplication
          ? await application(request)
          : await manualFile(assets, `pages/${name.replace(/\.md$/, '')}.md`)
        return { ...response, headers: { ...response.headers, Vary: 'Accept' } }
      },
    },
    {
      ...routeDefaults,
      path: '/manual/*',
      label: '/manual/*filepath',
      handler: ({ parameters, header, form }) => {
        const path = parameters['*'] ?? ''
        if (path !== '') return manualFile(assets, path, header('accept-encoding'))

        const page = encodeURIComponent(form.first('page') || contentsPage)
        return { status: 302, contentType: '', body: '', headers: { Location: `../manual?page=${page}` } }
      },
    },
  ]
}

async function manualFile(assets: AssetsBackend | null, path: string, encodings = ''): Promise<ApiResponse> {
  const file = await applicationFile(assets, `manual/${path}`, encodings)
  if (file.status !== 200) return plainError(404, 'The manual of this version has no such page.')

  // Browsers should show an example, and neither download nor run it
  const keepsType = /^(image\/|application\/json)/.test(file.contentType)
  return {
    ...file,
    contentType: keepsType ? file.contentType : 'text/plain; charset=utf-8',
    // File names do not change with their content, so browsers must revalidate them to notice an upgrade
    headers: {
      ...file.headers,
      'Cache-Control': 'no-cache',
      'X-Content-Type-Options': 'nosniff',
      Vary: 'Accept-Encoding',
    },
  }
}
