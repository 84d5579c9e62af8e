// GET /api/v1/openapi.yaml: the description of the API. The folder openapi/ is only loaded with the first request.
import { stringify } from 'yaml'
import { withoutCredentials } from '../../../core/model/net/url.ts'
import type { ApiResponse } from '../edge/envelope.ts'
import type { Edge } from './backend.ts'
import type { ApiRoute } from './openapi-operation.ts'
import type { OpenApiVersion } from './openapi/document.ts'

/** The route that serves the OpenAPI document. @param routes all other routes, which the document describes. */
export function openApiRoute({ backend, options }: Edge, routes: readonly ApiRoute[]): ApiRoute {
  const yamlByVersion = new Map<OpenApiVersion, string>()
  return {
    methods: ['GET'],
    path: '/api/v1/openapi.yaml',
    right: 'login',
    handler: async ({ form }): Promise<ApiResponse> => {
      const { documentOf } = await import('./openapi/document.ts')
      const requestedVersion = form.first('openapi_version')
      const version: OpenApiVersion = requestedVersion === '3.2' || requestedVersion === '3.2.0' ? '3.2.0' : '3.1.0'
      let body = yamlByVersion.get(version)
      if (body === undefined) {
        const serverUrl = withoutCredentials(options.externalUrl)
        const serverVersion = backend.status.buildInfo().version
        const document = documentOf(version, serverUrl, serverVersion, routes)
        body = stringify(document, { aliasDuplicateObjects: false, lineWidth: 0 })
        yamlByVersion.set(version, body)
      }
      return {
        status: 200,
        contentType: 'application/yaml; charset=utf-8',
        body,
        headers: { 'Cache-Control': 'no-cache, no-store, must-revalidate' },
      }
    },
  }
}
