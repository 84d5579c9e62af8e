// Inhibits the alerts that the server's rules have attributed to another alert, their parent: that of a dead machine,
// or of a target that others are behind. Only the `origin` of an alert names parents, and no sender can post one.
//
// Unlike an inhibit rule, this depends on the route. A receiver is spared an alert only if it gets the parent instead.
import { hourMs, minuteMs } from '../../../core/base/time/units.ts'
import { incidentKey, parentWaitMsMax, severityRank, type Parent } from '../../../core/model/alerts/outage.ts'
import { labelValue, type Labels } from '../../../core/model/labels.ts'
import { incidentStartMs, isResolved, type Alert } from '../alerts/alert.ts'
import type { Route } from '../routing/route.ts'
import type { Silence, Silences } from '../shared-state.ts'
import { silencesOf } from './acknowledgements.ts'
import type { Inhibition, Inhibitor, InhibitRuleOptions } from './inhibition.ts'
import { namesTarget } from './silence-scope.ts'

export type ParentChecks = Readonly<{
  /** The inhibit rules of the configuration. */
  inhibitor: Pick<Inhibitor, 'inhibitionOf'>
  silences: Pick<Silences, 'matching' | 'get'>
  isMutedByTime: (route: Route, nowMs: number) => boolean
  /** '' for an alert without a tenant. */
  tenantOf: (labels: Labels) => string
}>

/** The inhibit rule that recorded events name. */
const dependencyRule: InhibitRuleOptions = { name: 'dependency', sourceMatchers: [], targetMatchers: [], equal: [] }

/**
 * A resolved parent still inhibits, because its dependents recover a little later. Their rules release those that do
 * not. This limit applies if a rule fails to.
 */
const afterResolutionMsMax = 15 * minuteMs
/** Rules repeat the resolutions of dependents, so parents are kept for longer than they inhibit firing alerts. */
const retentionMs = hourMs

const parentsOf = ({ origin }: Alert): readonly Parent[] => origin?.dependency?.parents ?? []

export class DependencyInhibitor {
  readonly #checks: ParentChecks
  /** The alerts that may be parents, by their `incidentKey`. */
  readonly #alerts = new Map<string, Alert>()
  /** For each version of a parent, its routes by the root of their tree. */
  readonly #routesCache = new WeakMap<Alert, WeakMap<Route, readonly Route[]>>()

  constructor(checks: ParentChecks) {
    this.#checks = checks
  }

  /** To be called with every alert that is new or changed, before anyone is notified. */
  add(alert: Alert): void {
    const { origin } = alert
    if (origin?.dependency === undefined) return
    this.#alerts.set(incidentKey(origin.labels, origin.beganAtMs ?? origin.activeAtMs), alert)
  }

  sweep(nowMs: number): void {
    for (const [key, alert] of this.#alerts) if (isResolved(alert, nowMs - retentionMs)) this.#alerts.delete(key)
  }

  inhibitionOf(alert: Alert, route: Route, nowMs: number): Inhibition | null {
    for (const { key, relation } of parentsOf(alert)) {
      const parent = this.#alerts.get(key)
      const isInhibited =
        parent !== undefined &&
        this.#mayStandFor(parent, alert, nowMs) &&
        this.#reachesReceiver(parent, route, nowMs) &&
        !this.#isHidden(parent, relation, nowMs)
      if (isInhibited) return { source: parent.identity, rule: dependencyRule }
    }
    return null
  }

  /** Whether a parent of the alert is about to fire. */
  awaitsParent(alert: Alert, nowMs: number): boolean {
    const waitUntilMs = alert.origin?.dependency?.waitUntilMs ?? 0
    const leftMs = waitUntilMs - nowMs
    // A longer wait is from a clock that is ahead, or from before this one was set back
    if (leftMs <= 0 || leftMs > parentWaitMsMax) return false
    return parentsOf(alert).some(({ key }) => !this.#alerts.has(key))
  }

  #mayStandFor(parent: Alert, alert: Alert, nowMs: number): boolean {
    const { tenantOf } = this.#checks
    const isOver = parent.endsAt.ms + afterResolutionMsMax < Math.min(nowMs, alert.endsAt.ms)
    return (
      !isOver &&
      tenantOf(parent.identity.labels) === tenantOf(alert.identity.labels) &&
      isAtLeastAsSevere(parent.identity.labels, alert.identity.labels) &&
      !this.#dependsOn(parent, alert)
    )
  }

  /** Rules on different nodes may briefly disagree on which of two alerts is the parent. Then neither is inhibited. */
  #dependsOn(alert: Alert, other: Alert): boolean {
    const reached = new Set([alert])
    for (const next of reached) {
      if (next.identity.key === other.identity.key) return true
      for (const { key } of parentsOf(next)) reached.add(this.#alerts.get(key) ?? next)
    }
    return false
  }

  /** Whether the receiver of `route` is notified of the parent, and no later than it would be by `route`. */
  #reachesReceiver(parent: Alert, route: Route, nowMs: number): boolean {
    let tree = route
    while (tree.parent !== null) tree = tree.parent
    const parentRoutes = this.#routesCache
      .getOrInsertComputed(parent, () => new WeakMap())
      .getOrInsertComputed(tree, () => tree.match(parent.identity.labels))

    return parentRoutes.some(
      (parentRoute) =>
        parentRoute.receiver === route.receiver &&
        parentRoute.groupWaitMs <= route.groupWaitMs &&
        parentRoute.groupIntervalMs <= route.groupIntervalMs &&
        !this.#checks.isMutedByTime(parentRoute, nowMs),
    )
  }

  /**
   * Whether something mutes the parent that was not meant for the outage. A silence from before the alert may be about
   * the maintenance of one exporter, and must not hide the death of its machine. But somebody who silences a router by
   * its name expects the targets behind it to fail.
   */
  #isHidden(parent: Alert, relation: Parent['relation'], nowMs: number): boolean {
    const { inhibitor, silences } = this.#checks
    if (inhibitor.inhibitionOf(parent.identity, nowMs) !== null) return true

    const { ids, isAcknowledged } = silencesOf(parent, silences, nowMs)
    if (ids.length === 0 || isAcknowledged) return false
    const isForOutage = (silence: Silence): boolean =>
      silence.startsAtMs >= incidentStartMs(parent) || (relation === 'behind' && namesTarget(silence))
    return !ids.some((id) => isForOutage(silences.get(id)!))
  }
}

function isAtLeastAsSevere(parent: Labels, dependent: Labels): boolean {
  if (labelValue(parent, 'severity') === labelValue(dependent, 'severity')) return true
  // Other severities have no known order
  return severityRank(dependent) >= 0 && severityRank(parent) > severityRank(dependent)
}
