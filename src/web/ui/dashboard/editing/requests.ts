// The editor's requests. All of them throw ApiFailure; that of a conflict has the kind `conflict`.
import type { DashboardEdit, DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { ApiFailure, formOf, type Parameters } from '../../server/api.ts'
import { exchange } from '../../server/changes.ts'
import { tenantUid } from '../../../../../protocols/http/dashboards/dashboards.ts'

const url = (name: string, parameters: Parameters): string =>
  `api/promhive/dashboard/${name}?${formOf(parameters).toString()}`
const json = { 'Content-Type': 'application/json' }

/** @param text '' for a new dashboard. @param path of the panel that the response describes. */
export async function drafted(text: string, edits: readonly DashboardEdit[] = [], path = ''): Promise<DraftData> {
  const response = await exchange('POST', url('draft', {}), JSON.stringify({ text, edits, path }), json)
  return (JSON.parse(response) as Readonly<{ data: DraftData }>).data
}

export const sourceOf = (uid: string): Promise<string> => exchange('GET', url('source', { uid }))
export const earlierSource = (uid: string, version: string): Promise<string> =>
  exchange('GET', url('versions', { uid, version }))

/**
 * @param replaced the version that was edited; null for a new dashboard.
 * @param resolves also replaces versions of other nodes that are in conflict with that one.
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
 * @param tenant '' for that of the caller, or none.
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
