// Requests for saved rule groups. All of them throw ApiFailure.
import type { VersionData } from '../../../../../protocols/http/dashboards/edits.ts'
import type { SavedGroupData, SavedRuleData } from '../../../../../protocols/http/saved-rules.ts'
import { formOf } from '../../server/api.ts'
import { exchange } from '../../server/changes.ts'
import { may, tenantHeader, tenantsWith } from '../../server/caller.ts'
import type { Flags } from '../../server/flags.ts'

export type GroupAddress = Pick<SavedGroupData, 'tenant' | 'namespace' | 'name'>
type Namespace = Omit<GroupAddress, 'name'>

export const defaultNamespace = 'alerts'

/**
 * Whether the server and the user's rights allow saving rules.
 * @param tenant default: any.
 */
export const savesRules = (flags: Flags | null, tenant?: string): boolean =>
  flags?.['web.enable-config-api'] === 'true' &&
  may('configure') &&
  (tenant === undefined || (tenantsWith('configure')?.includes(tenant) ?? true))

export const groupLink = ({ tenant, namespace, name }: GroupAddress): string =>
  `rule-group?${formOf({ tenant, namespace, name }).toString()}`

/** A path in the API that is compatible with Mimir's ruler. */
const rulerPath = (...names: string[]): string => `config/v1/rules/${names.map(encodeURIComponent).join('/')}`
/** A path in Promhive's own API, which adds versions and the saving of single rules. */
const savedRulesPath = (...names: string[]): string =>
  `api/promhive/saved_rules/${names.map(encodeURIComponent).join('/')}`
const parseData = <T>(text: string): T => (JSON.parse(text) as Readonly<{ data: T }>).data
/**
 * Headers with which the server refuses the change if the group is no longer at this version.
 * @param version '' for a new group.
 */
const preconditionHeaders = (version: string): Record<string, string> =>
  version === '' ? { 'If-None-Match': '*' } : { 'If-Match': `"${version}"` }

const noBody = null

export const versionsOf = async ({ tenant, namespace, name }: GroupAddress): Promise<readonly VersionData[]> =>
  parseData(await exchange('GET', savedRulesPath(namespace, name), noBody, tenantHeader(tenant)))

export const textOf = ({ tenant, namespace, name }: GroupAddress, version: string): Promise<string> =>
  exchange('GET', `${savedRulesPath(namespace, name)}?version=${version}`, noBody, tenantHeader(tenant))

export const saveGroup = ({ tenant, namespace }: Namespace, text: string, version: string): Promise<string> =>
  exchange('POST', rulerPath(namespace), text, { ...tenantHeader(tenant), ...preconditionHeaders(version) })

export const deleteGroup = ({ tenant, namespace, name }: GroupAddress, version: string): Promise<string> =>
  exchange('DELETE', rulerPath(namespace, name), noBody, { ...tenantHeader(tenant), ...preconditionHeaders(version) })

/**
 * @param text a group with one rule.
 * @param replaced the position of the rule to replace; null adds the rule.
 */
export async function saveRule(
  { tenant, namespace }: Namespace,
  text: string,
  replaced: SavedRuleData | null,
): Promise<SavedRuleData> {
  const headers = { ...tenantHeader(tenant), ...(replaced !== null && preconditionHeaders(replaced.version)) }
  return parseData(await exchange('POST', `${savedRulesPath(namespace)}?index=${replaced?.index ?? ''}`, text, headers))
}

export const deleteRule = ({ tenant, namespace, name }: GroupAddress, { version, index }: SavedRuleData) =>
  exchange('DELETE', `${savedRulesPath(namespace, name)}?index=${index}`, noBody, {
    ...tenantHeader(tenant),
    ...preconditionHeaders(version),
  })
