// The HTTP requests of the dashboard editor. They throw ApiFailure, whose kind is `conflict` if somebody else has
// changed the dashboard.
import type { DashboardEdit, DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { ApiFailure, formOf, type Parameters } from '../../server/api.ts'
import { exchange } from '../../server/changes.ts'
import { tenantUid } from '../../../../../protocols/http/dashboards/dashboards.ts'

const url = (name: string, parameters: Parameters): string =>
  `api/promhive/dashboard/${name}?${formOf(parameters).toString()}`
const jsonHeaders = { 'Content-Type': 'application/json' }

/** The text from which the server begins a new dashboard. */
export const emptyDashboard = ''

/**
 * Has the server apply edits to a dashboard's JSON text, without saving it.
 * @param text `emptyDashboard` for a new dashboard.
 * @param path the JSON path of the panel that the response should describe.
 */
export async function requestDraft(text: string, edits: readonly DashboardEdit[] = [], path = ''): Promise<DraftData> {
  const response = await exchange('POST', url('draft', {}), JSON.stringify({ text, edits, path }), jsonHeaders)
  return (JSON.parse(response) as Readonly<{ data: DraftData }>).data
}

/** The saved JSON text of a dashboard. */
export const fetchSource = (uid: string): Promise<string> => exchange('GET', url('source', { uid }))
export const fetchEarlierSource = (uid: string, version: string): Promise<string> =>
  exchange('GET', url('versions', { uid, version }))

/**
 * @param replacedVersion the version that was edited; null for a new dashboard.
 * @param resolves also overwrites conflicting versions that other nodes of a hive have saved.
 */
export async function save(
  uid: string,
  text: string,
  replacedVersion: string | null,
  { resolves = false } = {},
): Promise<void> {
  const precondition = replacedVersion === null ? { 'If-None-Match': '*' } : { 'If-Match': `"${replacedVersion}"` }
  const parameters = { uid, ...(resolves && { resolve: '1' }) }
  await exchange('PUT', url('source', parameters), text, { ...jsonHeaders, ...precondition })
}

export async function remove(uid: string, version: string): Promise<void> {
  await exchange('DELETE', url('source', { uid }), null, { 'If-Match': `"${version}"` })
}

// With the dash between them, these parts stay within the 40 characters that a uid may have
const titleCharsMax = 32
const randomChars = 5

/** Such as `my-dashboard-k3x9a`. */
function newUid(title: string): string {
  const withoutAccents = title.normalize('NFKD').toLowerCase().replace(/\p{M}/gu, '')
  const words = withoutAccents.match(/[a-z0-9]+/g) ?? ['dashboard']
  const randomDigits = Math.random().toString(36).slice('0.'.length)
  return `${words.join('-').slice(0, titleCharsMax)}-${randomDigits.slice(0, randomChars)}`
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
  const uid = newUid(title)
  const draft = await requestDraft(text, [{ kind: 'dashboard', uid, title }, ...edits])
  const noEarlierVersion = null
  await save(tenantUid(uid, tenant), draft.text, noEarlierVersion)
  return tenantUid(uid, tenant)
}

export const failureKind = (thrown: unknown): string => (thrown instanceof ApiFailure ? thrown.kind : '')
export const messageOf = (thrown: unknown): string =>
  (thrown instanceof Error ? thrown.message : String(thrown)).replace(/^cannot/, 'Cannot')

export const dashboardLink = (uid: string): string => `dashboard?${formOf({ uid }).toString()}`
