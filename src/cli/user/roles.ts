// A role is a name for a set of rights. The access file knows only rights, so a user's role is derived from its grants.
import { rights, type Right } from '../../../protocols/http/caller.ts'
import type { Grant } from '../../web/api/edge/access/options.ts'

export const roleNames = ['viewer', 'operator', 'sender', 'deployer', 'admin'] as const
export type Role = (typeof roleNames)[number]

export const rightsOfRole: Readonly<Record<Role, readonly Right[]>> = {
  viewer: ['read'],
  operator: ['read', 'silence', 'edit'],
  sender: ['ingest'],
  deployer: ['annotate'],
  admin: ['admin'],
}

/** The role that gives exactly the rights of these grants; null if there is none. */
export function roleOf(grants: readonly Grant[]): Role | null {
  const granted = new Set(grants.flatMap((grant) => grant.rights))
  if (granted.has('admin')) return 'admin'
  if (grants.some(({ tenants }) => tenants !== null)) return null
  return roleNames.find((role) => granted.symmetricDifference(new Set(rightsOfRole[role])).size === 0) ?? null
}

/** Such as `viewer`, or `read, write for shop`. */
export function describeGrants(grants: readonly Grant[]): string {
  const descriptions = grants
    .filter((grant) => grant.rights.length > 0 && grant.tenants?.length !== 0)
    .map((grant) => {
      const names = rights.filter((right) => grant.rights.includes(right)).join(', ')
      return grant.tenants === null ? names : `${names} for ${grant.tenants.join(', ')}`
    })
  return roleOf(grants) ?? (descriptions.join('; ') || 'no rights')
}
