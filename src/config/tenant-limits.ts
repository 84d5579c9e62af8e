// Limits of what each tenant may make the server do. Those of its series are in src/core/model/series-limits.ts.

/** 0 means no limit. `queriesMax` is that of concurrent queries on one node. */
export type TenantLimit = Readonly<{ rulesMax: number; ruleIntervalMsMin: number; queriesMax: number }>

export type TenantLimits = Readonly<{ usual: TenantLimit; except: ReadonlyMap<string, TenantLimit> }>

export const defaultTenantLimit: TenantLimit = { rulesMax: 0, ruleIntervalMsMin: 1_000, queriesMax: 0 }

/** @param limits undefined if none are configured. */
export const limitOfTenant = (limits: TenantLimits | undefined, tenant: string): TenantLimit =>
  limits?.except.get(tenant) ?? limits?.usual ?? defaultTenantLimit
