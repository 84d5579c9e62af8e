// Saving rule groups: Mimir's ruler API, and what the web application needs besides it. Source: mimir pkg/ruler/api.go.
//
// `request.audited` has the fields of a request's line in the audit log. `ownerOf` gives the request's tenant.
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
type Saved = Readonly<{ name: string; version: string }>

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
  save(change: GroupChange, text: string): Promise<Saved>
  /**
   * Saves one rule. `text` is a group with only that rule. If the group exists, the rule replaces the one at the
   * position `replaced`, or is appended if `replaced` is null.
   */
  saveRule(change: GroupChange, text: string, replaced: number | null): Promise<Saved & SavedRuleData>
  remove(change: GroupChange, name: string): Promise<void>
}

type Handle = (ruler: RulerBackend, request: ApiRequest) => ApiResponse | Promise<ApiResponse>

/**
 * Grafana appends the first prefix to the URL of its data source. mimirtool appends the second to its address, which
 * gives the third if that address ends in /mimir.
 */
const prefixes = ['/config/v1/rules', '/prometheus/config/v1/rules', '/mimir/prometheus/config/v1/rules']

export function rulerRoutes({ backend, options }: EdgeOf<Readonly<{ ruler: RulerBackend }>>): Route[] {
  const shared = { forTenants: true, api: true, serverOnly: true }
  const route = (method: string, path: string, handle: Handle): Route => ({
    ...shared,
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
  const own = '/api/promhive/saved_rules'
  return [
    ...prefixes.flatMap((prefix) => [
      route('GET', prefix, listGroups),
      route('GET', `${prefix}/:namespace`, listGroups),
      route('POST', `${prefix}/:namespace`, saveGroup),
      route('DELETE', `${prefix}/:namespace`, deleteNamespace),
      route('GET', `${prefix}/:namespace/:group`, getGroup),
      route('DELETE', `${prefix}/:namespace/:group`, deleteGroup),
    ]),
    route('POST', `${own}/:namespace`, saveRule),
    route('GET', `${own}/:namespace/:group`, getVersions),
    {
      ...shared,
      methods: ['GET'],
      path: own,
      right: 'read',
      // A restricted request has a scope, and sees only the groups whose tenant passes it as a value of `scopeLabel`
      handler: async ({ scope, caller }) =>
        success(
          (await backend.ruler.list()).filter(
            ({ tenant }) => scope?.includes([caller?.scopeLabel ?? '', tenant]) ?? true,
          ),
        ),
    },
  ]
}

function addressOf(request: ApiRequest): GroupAddress {
  const { namespace = '', group: name = '' } = request.parameters
  return { tenant: ownerOf(request), namespace, name }
}

const changeOf = (request: ApiRequest): GroupChange => ({
  ...addressOf(request),
  author: request.caller?.name ?? '',
  expected: expectedVersionOf(request),
})
const textOf = (request: ApiRequest): Promise<string> => yamlText(request, limits.savedYamlBytesMax, 'rule group')

const yaml = (body: string, headers = {}): ApiResponse => ({
  status: 200,
  contentType: 'application/yaml',
  body,
  headers: { 'Cache-Control': 'no-store', ...headers },
})
const accepted: ApiResponse = { ...success(null), status: 202 }
/** Grafana uses this text to distinguish a missing group from a missing API. */
const noGroup = plainError(404, 'group does not exist')

const listGroups: Handle = async (ruler, request) =>
  yaml(await ruler.printed(ownerOf(request), request.parameters['namespace'] || undefined))

const getGroup: Handle = (ruler, request) => {
  const found = ruler.source(addressOf(request))
  return found === null ? noGroup : yaml(found.text, { ETag: `"${found.version}"` })
}

const getVersions: Handle = (ruler, request) => {
  const version = request.form.first('version')
  return version === '' ? success(ruler.versions(addressOf(request))) : yaml(ruler.earlier(addressOf(request), version))
}

const saveGroup: Handle = async (ruler, request) => {
  const { name, version } = await ruler.save(changeOf(request), await textOf(request))
  Object.assign(request.audited, { group: name, version })
  return { ...accepted, headers: { ETag: `"${version}"` } }
}

const saveRule: Handle = async (ruler, request) => {
  const change = changeOf(request)
  const position = request.form.first('index')
  // A position is only meaningful in one version of the group, so `If-Match: *` is not enough
  if (position !== '' && (!/^\d+$/.test(position) || typeof change.expected !== 'string' || change.expected === '*'))
    throw badRequest('index must be the position of a rule in the version that If-Match names')
  const { name, version, index } = await ruler.saveRule(
    change,
    await textOf(request),
    position === '' ? null : Number(position),
  )
  Object.assign(request.audited, { group: name, version })
  return success({ version, index } satisfies SavedRuleData)
}

const deleteGroup: Handle = async (ruler, request) => {
  const address = addressOf(request)
  if (ruler.source(address) === null) return noGroup
  await ruler.remove(changeOf(request), address.name)
  return accepted
}

const deleteNamespace: Handle = async (ruler, request) => {
  const change = changeOf(request)
  if (change.expected !== undefined && change.expected !== '*')
    throw badRequest('a namespace has no ETag: delete its groups one by one')
  const groups = (await ruler.list(change.tenant)).filter(({ namespace }) => namespace === change.namespace)
  if (groups.length === 0) return plainError(404, 'group namespace does not exist')
  for (const { name } of groups) await ruler.remove(change, name)
  return accepted
}
