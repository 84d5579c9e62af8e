// Mimir's API for the Alertmanager configuration of one tenant, as mimirtool, Terraform and Grafana use it.
// Reading needs the right `configure` too, because the text has the secrets of its receivers.
//
// An `owner` is the tenant to which a saved configuration belongs; '' for the configuration of no tenant.
import type { SavedRoutesData } from '../../../../protocols/http/saved-routes.ts'
import { errorCodes, PromhiveError } from '../../../core/base/errors.ts'
import { savedRoutesLimits } from '../../../core/base/limits.ts'
import { plainError, type ApiResponse } from '../edge/envelope.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import { expectedVersionOf, ownerOf, yamlText } from '../edge/saved-documents.ts'
import { empty, json } from './responses.ts'

/**
 * A change to the saved configuration of `owner`. A `text` of null deletes the configuration.
 * `expected` is the version to replace: null if no configuration may exist yet, undefined to replace any version.
 */
export type RoutesChange = Readonly<{
  owner: string
  author: string
  text: string | null
  expected: string | null | undefined
}>

export interface SavedRoutesBackend {
  get(owner: string): Readonly<{ text: string; version: string }> | null
  /** Throws NOT_FOUND. @param version '' for the current one. */
  describe(owner: string, version: string): SavedRoutesData
  /** Resolves to the new version. Rejects with BAD_REQUEST, CONFLICT or UNAVAILABLE. */
  change(change: RoutesChange): Promise<string>
}

/** Grafana recognizes a tenant without a configuration by these words. */
const notFoundText = 'alertmanager storage object not found'
/** The `text` of a change that deletes the configuration. */
const deleted = null

export function configRoutes(saved: SavedRoutesBackend): Route[] {
  const change = (request: ApiRequest, text: string | null): Promise<string> =>
    saved.change({
      owner: ownerOf(request),
      author: request.caller?.name ?? '',
      text,
      // From the header If-Match or If-None-Match
      expected: expectedVersionOf(request),
    })
  const headersOf = (version: string) => ({ ETag: `"${version}"`, 'Cache-Control': 'no-store' })
  return [
    route('GET', '/api/v1/alerts', (request) => {
      const found = saved.get(ownerOf(request))
      if (found === null) return plainError(404, notFoundText)
      return { status: 200, contentType: 'application/yaml', body: found.text, headers: headersOf(found.version) }
    }),
    route('POST', '/api/v1/alerts', async (request) => {
      const text = await yamlText(request, savedRoutesLimits.bytesMax, 'Alertmanager configuration')
      const version = await change(request, text)
      // Adds the version to this request's line in the audit log
      request.audited['version'] = version
      return { ...empty(201), headers: headersOf(version) }
    }),
    route('DELETE', '/api/v1/alerts', async (request) => {
      await change(request, deleted)
      return empty()
    }),
    route('GET', '/api/promhive/config', (request) =>
      json(saved.describe(ownerOf(request), request.form.first('version'))),
    ),
  ]
}

/** Errors are plain text, which Mimir's clients show to their users. */
function route(
  method: string,
  path: string,
  respond: (request: ApiRequest) => ApiResponse | Promise<ApiResponse>,
): Route {
  const handler = async (request: ApiRequest): Promise<ApiResponse> => {
    try {
      return await respond(request)
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      return plainError(errorCodes[thrown.code].status, thrown.message)
    }
  }
  return { methods: [method], path, right: 'configure', forTenants: true, handler }
}
