// Who is signed in. The server writes this into the page if it has an access file, and checks every request itself.
import type { CallerData, Right } from '../../../../protocols/http/caller.ts'

/** Null if the server has no access file. */
export const caller = JSON.parse(globalThis.document?.documentElement.dataset['caller'] ?? 'null') as CallerData | null

export const may = (right: Right): boolean => caller?.rights.includes(right) ?? true

/** Whether the caller sees only the data of some tenants. */
export const isTenant = caller !== null && caller.tenants !== null

/**
 * The tenants for which the caller has a right; null if it is not restricted. A grant gives rights for some tenants, or
 * with `tenants` null for all.
 */
export function tenantsWith(right: Right): readonly string[] | null {
  if (caller === null) return null

  const grants = caller.grants.filter(({ rights }) => rights.includes(right) || rights.includes('admin'))
  const isUnrestricted = grants.some(({ tenants }) => tenants === null)
  return isUnrestricted ? null : [...new Set(grants.flatMap(({ tenants }) => tenants!))]
}

/** The header that chooses a tenant; none for ''. */
export function tenantHeader(tenant: string): Record<string, string> {
  if (tenant === '') return {}

  // Browsers send one byte for each character of a header, and the server reads UTF-8
  const utf8 = new TextEncoder().encode(tenant)
  return { 'X-Scope-OrgID': Array.from(utf8, (byte) => String.fromCharCode(byte)).join('') }
}
