// Applies the limits of tenants to their rules. Saved groups are checked before they are stored, but PrometheusRules
// exist before the server sees them, so those that exceed a limit are left out.
//
// A saved group was written through the ruler API, and has the field `saved`. A PrometheusRule is a resource in
// Kubernetes, whose groups share one `file`.
import { limitOfTenant, type TenantLimit, type TenantLimits } from '../../config/tenant-limits.ts'
import { printDuration } from '../../core/model/duration.ts'
import { compareText, labelValue, quote } from '../../core/model/labels.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'

/** The value of `rulesMax` that sets no limit. */
export const noRuleLimit = 0

export const countRules = (groups: readonly RuleGroup[]): number =>
  groups.reduce((sum, { rules }) => sum + rules.length, 0)

/** A group's tenant: the value of `scopeLabel` in its `owner` labels. '' for a group of no tenant. */
export const tenantOf = ({ owner = [] }: RuleGroup, scopeLabel: string): string => labelValue(owner, scopeLabel)

/**
 * Why a tenant cannot have these groups; null if it can.
 * @param count the number of rules that the tenant would have in all, including the rules of `groups`.
 */
export function limitProblem(
  tenant: string,
  limit: TenantLimit,
  groups: readonly RuleGroup[],
  count: number,
): string | null {
  const { rulesMax, ruleIntervalMsMin } = limit
  // An interval of null is the global evaluation interval, which is always allowed
  if (groups.some(({ intervalMs }) => intervalMs !== null && intervalMs < ruleIntervalMsMin))
    return `the interval of the tenant ${quote(tenant)} must be at least ${printDuration(ruleIntervalMsMin)}`
  if (rulesMax > noRuleLimit && count > rulesMax)
    return `the tenant ${quote(tenant)} would have ${count} rules, and its limit is ${rulesMax}`
  return null
}

/**
 * Finds the PrometheusRules that exceed their tenant's limits, and returns the reason for each `file`. Saved rules and
 * older resources are counted first, so a new resource never displaces rules that are already running.
 */
export function resourcesOverLimits(
  groups: readonly RuleGroup[],
  scopeLabel: string,
  limits: TenantLimits | undefined,
): Map<string, string> {
  const problems = new Map<string, string>()
  if (limits === undefined) return problems

  for (const [tenant, tenantGroups] of Map.groupBy(groups, (group) => tenantOf(group, scopeLabel))) {
    if (tenant === '') continue

    const savedGroups = tenantGroups.filter(({ saved }) => saved !== undefined)
    const resourceGroups = tenantGroups.filter(({ saved }) => saved === undefined).sort(oldestFirst)
    let acceptedRules = countRules(savedGroups)
    for (const [file, fileGroups] of Map.groupBy(resourceGroups, (group) => group.file)) {
      const rulesIfAccepted = acceptedRules + countRules(fileGroups)
      const problem = limitProblem(tenant, limitOfTenant(limits, tenant), fileGroups, rulesIfAccepted)
      if (problem === null) acceptedRules = rulesIfAccepted
      else problems.set(file, problem)
    }
  }
  return problems
}

function oldestFirst(a: RuleGroup, b: RuleGroup): number {
  return compareText(a.createdAt ?? '', b.createdAt ?? '') || compareText(a.file, b.file)
}
