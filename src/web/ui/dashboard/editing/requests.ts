// The HTTP requests of the dashboard editor. They throw ApiFailure, whose kind is `conflict` if somebody else has
// changed the dashboard.
import type { DashboardEdit, DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { ApiFailure, formOf, type Parameters } from '../../server/api.ts'
import { exchange } from '../../server/changes.ts'
import { tenantUid } from '../../../../../protocols/http/dashboards/dashboards.ts'

const url = (name: string, parameters: Parameters): string =>
  `api/promhive/dashboard/${name}?${formOf(parameters).toString()}`
const json = { 'Content-Type': 'application/json' }

/**
 * Has the server apply edits to a dashboard's JSON text, without saving it.
 * @param text '' for a new dashboard.
 * @param path the JSON path of the panel that the response should describe.
 */
export async function drafted(text: string, edits: readonly DashboardEdit[] = [], path = ''): Promise<DraftData> {
  const response = await exchange('POST', url('draft', {}), JSON.stringify({ text, edits, path }), json)
  return (JSON.parse(response) as Readonly<{ data: DraftData }>).data
}

export const sourceOf = (uid: string): Promise<string> => exchange('GET', url('source', { uid }))
export const earlierSource = (uid: string, version: string): Promise<string> =>
  exchange('GET', url('versions', { uid, version }))

/**
 * @param replaced the version that was edited; null for a new dashboard.
 * @param resolves also overwrites conflicting versions that other nodes of a hive have saved.
 */
export async function save(
  uid: string,
  text: string,
  replaced: string | null,
  { resolves = false } = {},
): Promise<void> {
  await exchange('PUT', url('source', { uid, ...(resolves && { resolve: '1' }) }), text, {
    ...json,
    ...(replaced === null ? { 'If-None-Match': '*' } : { 'If-Match': `"${replaced}"` }),
  })
}

export async function remove(uid: string, version: string): Promise<void> {
  await exchange('DELETE', url('source', { uid }), null, { 'If-Match': `"${version}"` })
}

/**
 * Saves a text as a new dashboard, and returns its uid, which is made from the title.
 * @param tenant the owner. With '', it is the caller's tenant, if the caller has one.
 */
export async function saveAsNew(
  tenant: string,
  text: string,
  title: string,
  edits: readonly DashboardEdit[] = [],
): Promise<string> {
  const words = title
    .normalize('NFKD')
    .toLowerCase()
    .replace(/\p{M}/gu, '')
    .match(/[a-z0-9]+/g) ?? ['dashboard']
  const uid = `${words.join('-').slice(0, 32)}-${Math.random().toString(36).slice(2, 7)}`
  await save(tenantUid(uid, tenant), (await drafted(text, [{ kind: 'dashboard', uid, title }, ...edits])).text, null)
  return tenantUid(uid, tenant)
}

export const failureKind = (thrown: unknown): string => (thrown instanceof ApiFailure ? thrown.kind : '')
export const messageOf = (thrown: unknown): string =>
  (thrown instanceof Error ? thrown.message : String(thrown)).replace(/^cannot/, 'Cannot')

export const dashboardLink = (uid: string): string => `dashboard?${formOf({ uid }).toString()}`
