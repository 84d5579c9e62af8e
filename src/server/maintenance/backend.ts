// Serves the API of maintenance windows. A tenant sees and changes the same windows as it would if they were silences.
import { maintenanceLimits, type ListedMaintenance } from '../../../protocols/http/availability/maintenance.ts'
import { printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import { keptMs } from '../../analysis/availability/maintenance/record-kind.ts'
import type { MaintenanceStore } from '../../analysis/availability/maintenance/store.ts'
import type { MaintenanceWindow } from '../../analysis/availability/maintenance/window.ts'
import { availabilityMetrics } from '../../analysis/availability/series.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { labelPairs, labelsFromObject, metricNameLabel, quote } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import { matcherOfValues, type Scope } from '../../core/model/scope.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { randomId, type Random } from '../../core/ports/random.ts'
import { isWithinScope, visiblePart } from '../../web/api/alertmanager/scoped-silences.ts'
import type { MaintenanceBackend } from '../../web/api/prometheus/availability/maintenance-routes.ts'
import type { SeriesBackend } from '../../web/api/prometheus/series-routes.ts'
import { hasSeparateAlertmanagerUsers, type Settings } from '../prometheus/settings.ts'

export type MaintenanceDependencies = Readonly<{
  settings: Settings
  clock: Clock
  random: Random
  maintenance: MaintenanceStore
  /** False on a drained node, whose changes no other node would take. */
  sharesState: () => boolean
}>

export function maintenanceBackend(
  deps: MaintenanceDependencies,
  series: Pick<SeriesBackend, 'labelValues'>,
): MaintenanceBackend {
  const { maintenance, clock, random } = deps
  const hidesSilences = hasSeparateAlertmanagerUsers(deps.settings.flags)

  /** Null if the scope must not see the window. */
  function toListed(window: MaintenanceWindow, scope: Scope | null): ListedMaintenance | null {
    const sets = window.matcherSets.map((set) => (scope === null ? set : visiblePart(set, scope)))
    const visibleSets = sets.filter((set) => set !== null)
    if (visibleSets.length === 0) return null

    const { id, origin, startMs, endMs, publicText, updatedMs, unmarked } = window
    const { author, reason } = hidesSilences && origin !== 'mark' ? { author: '', reason: '' } : window
    const matchers = visibleSets.map(printMatchers).join(' or ')
    return { id, origin, matchers, startMs, endMs, author, reason, publicText, updatedMs, unmarked }
  }

  /** Returns warnings. */
  function save(window: MaintenanceWindow): string[] {
    if (!deps.sharesState())
      throw new PromhiveError('UNAVAILABLE', 'this node is not a member of its hive: use another node')
    try {
      maintenance.records.put([window])
      return []
    } catch (thrown) {
      return [`the change is in effect, but a restart may undo it, because it is not saved yet: ${messageOf(thrown)}`]
    }
  }

  /** A mark with a mistyped name would silently cover nothing. */
  async function requireTarget(matchers: readonly Matcher[], sinceMs: number, signal: Cancellation): Promise<void> {
    const checks = matcherOfValues(metricNameLabel, [availabilityMetrics.up, availabilityMetrics.probe])
    const query = { matchers: [[checks, ...matchers]], startMs: sinceMs, endMs: clock.nowMs(), limit: 1 }
    const { values, warnings } = await series.labelValues(metricNameLabel, query, signal)
    if (values.length > 0 || warnings.length > 0) return
    throw new PromhiveError(
      'BAD_REQUEST',
      `no target with the labels ${printMatchers(matchers)} has existed since then`,
    )
  }

  return {
    list(startMs, endMs, scope) {
      const windows = maintenance.listWithUnmarked(startMs, endMs).flatMap((window) => toListed(window, scope) ?? [])
      return { data: { windows }, warnings: maintenance.warnings(startMs) }
    },

    async mark({ labels, startMs, endMs, author, reason, publicText = '' }, { scope, cancellation }) {
      const nowMs = Math.floor(clock.nowMs())
      checkTimes(startMs, endMs, nowMs)
      const named = Array.from(labelPairs(labelsFromObject(labels)), ([name, value]) => equals(name, value))
      const matchers = scope === null || isWithinScope(named, scope) ? named : [...named, ...scope.matchers]
      await requireTarget(matchers, Math.min(startMs, nowMs - hourMs), cancellation)

      const created: MaintenanceWindow = {
        id: randomId(random),
        origin: 'mark',
        matcherSets: [matchers],
        startMs,
        endMs,
        author,
        reason,
        publicText: publicText.trim() || null,
        updatedMs: nowMs,
        updatedNanos: 0,
        unmarked: null,
        externalLabels: [],
        outageRules: [],
      }
      // A repeated request must not leave a second window, which would still count after the first is unmarked
      const window = maintenance.list(startMs, endMs).find((other) => isSameMark(other, created)) ?? created
      const warnings = save(window)
      return { data: toListed(window, scope)!, warnings }
    },

    unmark(id, { author, reason }, scope) {
      const window = maintenance.records.get(id)
      if (window === undefined || toListed(window, scope) === null)
        throw new PromhiveError('NOT_FOUND', `no maintenance window has the id ${quote(id)}`)
      if (scope !== null && !window.matcherSets.every((set) => isWithinScope(set, scope)))
        throw new PromhiveError('FORBIDDEN', 'this window also covers other tenants')

      const unmarked = { ...window, unmarked: window.unmarked ?? { author, reason, atMs: Math.floor(clock.nowMs()) } }
      const warnings = save(unmarked)
      return { data: toListed(unmarked, scope)!, warnings }
    },
  }
}

function checkTimes(startMs: number, endMs: number, nowMs: number): void {
  const refuse = (why: string): never => {
    throw new PromhiveError('BAD_REQUEST', why)
  }
  const { keptDays } = maintenanceLimits
  if (endMs <= startMs) refuse('the maintenance must end after its start')
  if (endMs < nowMs - keptMs) refuse(`the maintenance ended more than ${keptDays} days ago, and would not be kept`)
  if (startMs > nowMs + keptMs) refuse(`the maintenance starts in more than ${keptDays} days`)
  if (endMs - startMs > keptMs) refuse(`the maintenance is longer than ${keptDays} days`)
}

function isSameMark(a: MaintenanceWindow, b: MaintenanceWindow): boolean {
  const contentOf = ({ origin, matcherSets, startMs, endMs, author, reason, publicText }: MaintenanceWindow): string =>
    JSON.stringify([origin, matcherSets, startMs, endMs, author, reason, publicText])
  return contentOf(a) === contentOf(b)
}
