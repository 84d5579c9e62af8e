// Limits on each tenant's rules and queries, from the section `tenants` of --storage.limits.file.
// The limits on series are in src/core/model/series-limits.ts.

/** In each field, 0 means no limit. `queriesMax` limits the tenant's concurrent queries on one node. */
export type TenantLimit = Readonly<{ rulesMax: number; ruleIntervalMsMin: number; queriesMax: number }>

/** `except` has the limits of individual tenants, by name. `usual` applies to all other tenants. */
export type TenantLimits = Readonly<{ usual: TenantLimit; except: ReadonlyMap<string, TenantLimit> }>

export const defaultTenantLimit: TenantLimit = { rulesMax: 0, ruleIntervalMsMin: 1_000, queriesMax: 0 }

/** @param limits undefined if none are configured. */
export const limitOfTenant = (limits: TenantLimits | undefined, tenant: string): TenantLimit =>
  limits?.except.get(tenant) ?? limits?.usual ?? defaultTenantLimit
