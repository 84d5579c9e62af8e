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
  /** Whether shared routes also group by that label. */
  separatesGroups: boolean
}>
export const noTenancy: Tenancy = { label: '', separatesGroups: false }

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
  { label, separatesGroups }: Tenancy,
): Readonly<{ tree: Route; inhibitRules: readonly InhibitRuleOptions[] }> {
  // The matcher that restricts a tenant's configuration to that tenant's alerts
  const own = owner === null || owner === '' ? [] : [compileAlertMatcher(equals(label, owner))]
  const root = { ...route, matchers: own, keyPrefix: owner === null ? '' : savedPrefix }
  return {
    tree: new Route(
      label !== '' && separatesGroups ? groupedByTenant(root, label, [], { isBelowTenant: false }) : root,
    ),
    inhibitRules: inhibitRules.map((rule) => {
      const sourceMatchers = rule.sourceMatchers.concat(own)
      const targetMatchers = rule.targetMatchers.concat(own)
      // A rule whose source names a tenant, such as namespace="kube-system", is meant to inhibit other tenants' alerts.
      // All other rules apply within each tenant.
      const isShared = label !== '' && !namesTenant(sourceMatchers, label)
      return { ...rule, sourceMatchers, targetMatchers, ...(isShared && { tenantLabel: label }) }
    }),
  }
}

/** The routes whose groups can have alerts of several tenants. */
export function mixingRoutes(route: Route, label: string): Route[] {
  if (label === '' || namesTenant(route.matchers, label)) return []
  const below = route.routes.flatMap((child) => mixingRoutes(child, label))
  return route.groupBy === 'all' || route.groupBy.has(label) ? below : [route, ...below]
}

/**
 * Adds the tenant label to `group_by` throughout a tree. Routes for a single tenant are left unchanged, so that they
 * keep the group keys by which receivers identify incidents.
 */
function groupedByTenant(
  route: RouteOptions,
  label: string,
  inherited: readonly string[] | 'all',
  { isBelowTenant }: Readonly<{ isBelowTenant: boolean }>,
): RouteOptions {
  const written = route.groupBy ?? inherited
  const hasOneTenant = isBelowTenant || namesTenant(route.matchers, label)
  return {
    ...route,
    groupBy: hasOneTenant || written === 'all' ? written : [...written, label],
    routes: route.routes.map((child) => groupedByTenant(child, label, written, { isBelowTenant: hasOneTenant })),
  }
}

/** Whether the matchers require one particular tenant. */
const namesTenant = (matchers: readonly Matcher[], label: string): boolean =>
  matchers.some(({ name, kind }) => name === label && kind === '=')
