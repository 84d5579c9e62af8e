// Alerts, silences, pushed metrics and saved documents each have one limit of memory for all tenants. Its last part is
// a reserve, so that one tenant cannot block others.

const reservedShare = 0.05
/** A tenant may use the reserve while it holds at most this share of the limit. */
const smallShare = 0.01

/** How much of `bytesMax` may be in use after a change that leaves a tenant with `tenantBytes`. */
export function limitForTenant(bytesMax: number, tenantBytes: number): number {
  return tenantBytes <= bytesMax * smallShare ? bytesMax : bytesMax * (1 - reservedShare)
}
