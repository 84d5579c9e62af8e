// Saving rule groups: Mimir's ruler API, and what the web application needs besides it. Source: mimir pkg/ruler/api.go.
import type { VersionData } from '../../../../../protocols/http/dashboards/edits.ts'
import type { SavedGroupData, SavedRuleData } from '../../../../../protocols/http/saved-rules.ts'
import { errorCodes, PromhiveError } from '../../../../core/base/errors.ts'
import { limits } from '../../../../core/base/limits.ts'
import { plainError, success, type ApiResponse } from '../../edge/envelope.ts'
import { badRequest } from '../../edge/form.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import { expectedVersionOf, ownerOf, yamlText } from '../../edge/saved-documents.ts'
import type { EdgeOf } from '../prometheus-edge.ts'

/** `tenant` is '' for a group that belongs to no tenant. */
export type GroupAddress = Readonly<{ tenant: string; namespace: string; name: string }>
/** `expected` is the version to replace: null if the group must not exist yet, undefined to replace any version. */
export type GroupChange = Readonly<{
  tenant: string
  namespace: string
  author: string
  expected: string | null | undefined
}>
type SavedGroup = Readonly<{ name: string; version: string }>

/** Changes reject with BAD_REQUEST, CONFLICT, TOO_LARGE or UNAVAILABLE. */
export interface RulerBackend {
  /** @param tenant default: the groups of all tenants, and of none. */
  list(tenant?: string): Promise<readonly SavedGroupData[]>
  /** The groups by namespace, as YAML. @param namespace default: all. */
  printed(tenant: string, namespace?: string): Promise<string>
  /** The group as it was sent. */
  source(address: GroupAddress): Readonly<{ text: string; version: string }> | null
  versions(address: GroupAddress): readonly VersionData[]
  /** The text of an earlier version. Throws NOT_FOUND. */
  earlier(address: GroupAddress, version: string): string
  save(change: GroupChange, text: string): Promise<SavedGroup>
  /**
   * Saves one rule. `text` is a group with only that rule. If the group exists, the rule replaces the one at the
   * position `replaced`, or is appended if `replaced` is null.
   */
  saveRule(change: GroupChange, text: string, replaced: number | null): Promise<SavedGroup & SavedRuleData>
  /**
   * Removes the rule at a position, and a group that has nothing else. `change` must name a version. Returns the new
   * version; '' if the group is gone.
   */
  removeRule(change: GroupChange, name: string, index: number): Promise<string>
  remove(change: GroupChange, name: string): Promise<void>
}

type Handle = (ruler: RulerBackend, request: ApiRequest) => ApiResponse | Promise<ApiResponse>

/**
 * Grafana appends the first prefix to the URL of its data source. mimirtool appends the second to its address, which
 * gives the third if that address ends in /mimir.
 */
const prefixes = ['/config/v1/rules', '/prometheus/config/v1/rules', '/mimir/prometheus/config/v1/rules']

export function rulerRoutes({ backend, options }: EdgeOf<Readonly<{ ruler: RulerBackend }>>): Route[] {
  const routeDefaults = { forTenants: true, api: true, serverOnly: true }
  const route = (method: string, path: string, handle: Handle): Route => ({
    ...routeDefaults,
    methods: [method],
    path,
    right: 'configure',
    ownBody: true,
    async handler(request) {
      try {
        if (!options.enableConfigApi)
          throw new PromhiveError('FORBIDDEN', 'cannot save rules: the server needs --web.enable-config-api')
        return await handle(backend.ruler, request)
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError)) throw thrown
        request.audited['err'] = thrown.message
        // As in Mimir, errors are plain text, and all failures of the server have status 500
        return plainError(Math.min(errorCodes[thrown.code].status, 500), thrown.message)
      }
    },
  })

  const savedRulesPath = '/api/promhive/saved_rules'
  return [
    ...prefixes.flatMap((prefix) => [
      route('GET', prefix, listGroups),
      route('GET', `${prefix}/:namespace`, listGroups),
      route('POST', `${prefix}/:namespace`, saveGroup),
      route('DELETE', `${prefix}/:namespace`, deleteNamespace),
      route('GET', `${prefix}/:namespace/:group`, getGroup),
      route('DELETE', `${prefix}/:namespace/:group`, deleteGroup),
    ]),
    route('POST', `${savedRulesPath}/:namespace`, saveRule),
    route('GET', `${savedRulesPath}/:namespace/:group`, getVersions),
    route('DELETE', `${savedRulesPath}/:namespace/:group`, deleteRule),
    {
      ...routeDefaults,
      methods: ['GET'],
      path: savedRulesPath,
      right: 'read',
      handler: async ({ scope, caller }) => {
        const groups = await backend.ruler.list()
        if (scope === null) return success(groups)
        // The request is restricted to some tenants, which are the values of this label
        const tenantLabel = caller?.scopeLabel ?? ''
        return success(groups.filter(({ tenant }) => scope.includes([tenantLabel, tenant])))
      },
    },
  ]
}

function addressOf(request: ApiRequest): GroupAddress {
  const { namespace = '', group: name = '' } = request.parameters
  return { tenant: ownerOf(request), namespace, name }
}

const requestedChange = (request: ApiRequest): GroupChange => ({
  ...addressOf(request),
  author: request.caller?.name ?? '',
  expected: expectedVersionOf(request),
})
const readGroupYaml = (request: ApiRequest): Promise<string> =>
  yamlText(request, limits.savedYamlBytesMax, 'rule group')

const yamlResponse = (body: string, headers = {}): ApiResponse => ({
  status: 200,
  contentType: 'application/yaml',
  body,
  headers: { 'Cache-Control': 'no-store', ...headers },
})
const acceptedResponse: ApiResponse = { ...success(null), status: 202 }
/** Grafana uses this text to distinguish a missing group from a missing API. */
const groupNotFound = plainError(404, 'group does not exist')

const listGroups: Handle = async (ruler, request) => {
  const namespace = request.parameters['namespace'] || undefined
  return yamlResponse(await ruler.printed(ownerOf(request), namespace))
}

const getGroup: Handle = (ruler, request) => {
  const source = ruler.source(addressOf(request))
  return source === null ? groupNotFound : yamlResponse(source.text, { ETag: `"${source.version}"` })
}

const getVersions: Handle = (ruler, request) => {
  const version = request.form.first('version')
  const address = addressOf(request)
  return version === '' ? success(ruler.versions(address)) : yamlResponse(ruler.earlier(address, version))
}

const saveGroup: Handle = async (ruler, request) => {
  const { name, version } = await ruler.save(requestedChange(request), await readGroupYaml(request))
  Object.assign(request.audited, { group: name, version })
  return { ...acceptedResponse, headers: { ETag: `"${version}"` } }
}

/** The parameter `index`. A position is only meaningful in one version of the group, so `If-Match: *` is not enough. */
function readIndex({ form }: ApiRequest, { expected }: GroupChange): number {
  const namesVersion = typeof expected === 'string' && expected !== '*'
  if (/^\d+$/.test(form.first('index')) && namesVersion) return Number(form.first('index'))
  throw badRequest('index must be the position of a rule in the version that If-Match names')
}

const saveRule: Handle = async (ruler, request) => {
  const change = requestedChange(request)
  const replacedIndex = request.form.first('index') === '' ? null : readIndex(request, change)
  const { name, version, index } = await ruler.saveRule(change, await readGroupYaml(request), replacedIndex)
  Object.assign(request.audited, { group: name, version })
  return success({ version, index } satisfies SavedRuleData)
}

const deleteRule: Handle = async (ruler, request) => {
  const address = addressOf(request)
  const change = requestedChange(request)
  const index = readIndex(request, change)
  if (ruler.source(address) === null) return groupNotFound

  const version = await ruler.removeRule(change, address.name, index)
  Object.assign(request.audited, { group: address.name, version })
  return success({ version })
}

const deleteGroup: Handle = async (ruler, request) => {
  const address = addressOf(request)
  if (ruler.source(address) === null) return groupNotFound
  await ruler.remove(requestedChange(request), address.name)
  return acceptedResponse
}

const deleteNamespace: Handle = async (ruler, request) => {
  const change = requestedChange(request)
  if (change.expected !== undefined && change.expected !== '*')
    throw badRequest('a namespace has no ETag: delete its groups one by one')

  const tenantGroups = await ruler.list(change.tenant)
  const groups = tenantGroups.filter(({ namespace }) => namespace === change.namespace)
  if (groups.length === 0) return plainError(404, 'group namespace does not exist')
  for (const { name } of groups) await ruler.remove(change, name)
  return acceptedResponse
}
