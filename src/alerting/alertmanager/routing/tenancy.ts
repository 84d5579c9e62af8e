// Adapts routes and inhibition rules to tenants, so that the alerts of one tenant do not change the notifications of
// another.
// Besides the configuration file, which all tenants share, there are configurations that users have saved. Each has its
// own routing tree.
import { equals, type Matcher } from '../../../core/model/matcher.ts'
import { compileAlertMatcher } from '../matching/compile.ts'
import type { InhibitRuleOptions } from '../muting/inhibition.ts'
import { Route, type RouteOptions } from './route.ts'

export type Tenancy = Readonly<{
  /** The label whose values are the tenants; '' if there are none. */
  label: string
}>
export const noTenancy: Tenancy = { label: '' }

/**
 * Whose configuration it is: a tenant's, '' for one that was saved without a tenant, or null for the configuration
 * file.
 */
export type ConfigOwner = string | null

/** Begins the keys of all routes in a saved configuration, so that they differ from those of the file. */
const savedPrefix = 'saved'
export const isSavedRoute = ({ key }: Route): boolean => key.startsWith(savedPrefix)

/** The routing tree and the inhibition rules that a configuration has in effect. */
export function effectiveRouting(
  { route, inhibitRules }: Readonly<{ route: RouteOptions; inhibitRules: readonly InhibitRuleOptions[] }>,
  owner: ConfigOwner,
  { label }: Tenancy,
): Readonly<{ tree: Route; inhibitRules: readonly InhibitRuleOptions[] }> {
  const hasTenants = label !== ''
  const isOwnedByTenant = owner !== null && owner !== ''
  // The matcher that restricts a tenant's configuration to that tenant's alerts
  const ownerMatchers = isOwnedByTenant ? [compileAlertMatcher(equals(label, owner))] : []
  const root = { ...route, matchers: ownerMatchers, keyPrefix: owner === null ? '' : savedPrefix }
  return {
    tree: new Route(hasTenants ? groupedByTenant(root, label, aboveRoot) : root),
    inhibitRules: inhibitRules.map((rule) => {
      const sourceMatchers = rule.sourceMatchers.concat(ownerMatchers)
      const targetMatchers = rule.targetMatchers.concat(ownerMatchers)
      // A rule whose source names a tenant, such as namespace="kube-system", is meant to inhibit other tenants' alerts.
      // All other rules apply within each tenant.
      const appliesPerTenant = hasTenants && !namesTenant(sourceMatchers, label)
      return { ...rule, sourceMatchers, targetMatchers, ...(appliesPerTenant && { tenantLabel: label }) }
    }),
  }
}

/** What a route inherits. `hasOneTenant`: the matchers of an ancestor require one particular tenant. */
type Inherited = Readonly<{ groupBy: readonly string[] | 'all'; hasOneTenant: boolean }>
const aboveRoot: Inherited = { groupBy: [], hasOneTenant: false }

/**
 * Adds the tenant label to `group_by` throughout a tree. Routes for a single tenant are left unchanged, so that they
 * keep the group keys by which receivers identify incidents.
 */
function groupedByTenant(route: RouteOptions, label: string, inherited: Inherited): RouteOptions {
  const groupBy = route.groupBy ?? inherited.groupBy
  const hasOneTenant = inherited.hasOneTenant || namesTenant(route.matchers, label)
  return {
    ...route,
    groupBy: hasOneTenant || groupBy === 'all' ? groupBy : [...groupBy, label],
    routes: route.routes.map((child) => groupedByTenant(child, label, { groupBy, hasOneTenant })),
  }
}

/** Whether the matchers require one particular tenant. */
const namesTenant = (matchers: readonly Matcher[], label: string): boolean =>
  matchers.some(({ name, kind }) => name === label && kind === '=')
