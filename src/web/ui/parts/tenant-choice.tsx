// Lets a member of several tenants choose the one that something new belongs to.
import type { Right } from '../../../../protocols/http/caller.ts'
import { tenantsWith } from '../server/caller.ts'
import { Choice } from '../design/choices.tsx'

/** '' if the right is not restricted to tenants. */
export const firstTenant = (right: Right): string => tenantsWith(right)?.[0] ?? ''

export function TenantChoice({
  right,
  value,
  choose,
}: Readonly<{ right: Right; value: string; choose: (tenant: string) => void }>) {
  const tenants = tenantsWith(right) ?? []
  if (tenants.length < 2) return null
  return (
    <label>
      Tenant
      <Choice value={value} choose={choose} options={tenants} />
    </label>
  )
}
