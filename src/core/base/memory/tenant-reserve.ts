// Alerts, silences, pushed metrics and saved documents each have one memory limit for all tenants. The last 5% of it
// are reserved for tenants that use little, so that one tenant cannot block the others.

const reservedShare = 0.05
/** A tenant may use the reserve while it holds at most this share of the limit. */
const smallShare = 0.01

/**
 * The limit that applies to a change by one tenant: all of `bytesMax` for a small tenant, and less for the others.
 * @param tenantBytes what the tenant would hold after the change.
 */
export function limitForTenant(bytesMax: number, tenantBytes: number): number {
  return tenantBytes <= bytesMax * smallShare ? bytesMax : bytesMax * (1 - reservedShare)
}
