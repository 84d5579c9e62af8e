// One outage, one page: links the alerts of a dead machine, and those of the targets behind a failing one. There is no
// alert for the outage itself. One of its alerts stands for it, and the embedded Alertmanager inhibits the others.
//
//   alerts of all rules that report targets as down ─▶ parents.ts ─▶ roles.ts ─▶ `outage` of each firing alert
//
// Each rule updates only its own alerts, after its evaluation. It finds those of other nodes in their records. The role
// is part of the alert, so it is recorded and sent with it, and outlasts a restart.
import { unpackRecord, type Alert, type RecordEntry, type RuleRecord } from '../../../../protocols/bus/rule-records.ts'
import { incidentKey, targetDownAnnotation, type OutageRole } from '../../../core/model/alerts/outage.ts'
import { pausedTargetAnnotation } from '../../../core/model/alerts/paused-target.ts'
import { labelValue } from '../../../core/model/labels.ts'
import type { KnownTarget } from '../../../core/model/targets/lookup.ts'
import { forMsOf, type AlertingRule } from '../alerting-rule.ts'
import type { RuleStore } from '../environment.ts'
import { isOutdated } from '../group-records.ts'
import type { AlertingRuleOptions, RuleGroup, RuleManagerOptions, RuleOptions } from '../options.ts'
import type { Failure } from './parents.ts'
import { OutageRoles } from './roles.ts'
import { Topology } from './topology.ts'

export type OutageDependencies = Readonly<{
  /** The rules of all nodes; null before the first configuration. */
  options: () => RuleManagerOptions | null
  /** The alerting rules of a group; undefined unless this node evaluates it. */
  runningRules: (group: RuleGroup) => readonly AlertingRule[] | undefined
  /** The same list until the targets change; null until they have been discovered. */
  targets: () => readonly KnownTarget[] | null
  /** '' if there are no tenants. */
  tenantLabel: () => string
  store: RuleStore
  resendDelayMs: number
}>

type RuleAlerts = Readonly<{ options: AlertingRuleOptions; alerts: Iterable<Alert> }>

export const reportsDownTargets = (rule: RuleOptions): rule is AlertingRuleOptions =>
  rule.kind === 'alert' && labelValue(rule.annotations, targetDownAnnotation) === 'true'

export class OutageTracker {
  readonly #deps: OutageDependencies
  readonly #groupsCache = new WeakMap<RuleManagerOptions, readonly RuleGroup[]>()
  readonly #recordCache = new WeakMap<RecordEntry, RuleRecord>()
  #topologyCache: Readonly<{ targets: readonly KnownTarget[]; tenantLabel: string; topology: Topology }> | null = null

  constructor(deps: OutageDependencies) {
    this.#deps = deps
  }

  /** To be called after each evaluation of a rule, before its alerts are recorded and sent. */
  update(rule: AlertingRule, slotMs: number): void {
    if (!reportsDownTargets(rule.options)) return
    // An alert whose state is unknown keeps its role
    const firing = [...rule.active.values()].filter(({ state, seenAtMs }) => state === 'firing' && seenAtMs === slotMs)
    const topology = firing.length === 0 ? null : this.#topology()
    if (topology === null) return

    const failures = this.#failures(topology, slotMs)
    const roles = new OutageRoles([...failures.values()], topology)
    for (const alert of firing) {
      const failure = failures.get(incidentKey(alert.labels, alert.beganAtMs))
      // The alert of a removed target is about to end, and must not page meanwhile
      if (failure === undefined) continue

      const role = roles.of(failure, slotMs)
      if (fingerprintOf(role) !== fingerprintOf(alert.outage)) {
        alert.lastSentAtMs = null
        rule.changes++
      }
      alert.outage = role
    }
  }

  #topology(): Topology | null {
    const targets = this.#deps.targets()
    if (targets === null) return null
    const tenantLabel = this.#deps.tenantLabel()
    if (this.#topologyCache?.targets !== targets || this.#topologyCache.tenantLabel !== tenantLabel)
      this.#topologyCache = { targets, tenantLabel, topology: new Topology(targets, tenantLabel) }
    return this.#topologyCache.topology
  }

  /** The failures on all nodes, by their keys. */
  #failures(topology: Topology, slotMs: number): Map<string, Failure> {
    const { store, resendDelayMs } = this.#deps
    const failures = new Map<string, Failure>()
    const configured = this.#deps.options()
    if (configured === null) return failures

    for (const group of this.#groupsCache.getOrInsertComputed(configured, groupsWithDownRules)) {
      const evaluationMs = group.intervalMs ?? configured.intervalMs
      const refreshMs = Math.max(resendDelayMs, evaluationMs)
      for (const { options, alerts } of this.#alertsOf(group, slotMs)) {
        for (const alert of alerts) {
          const target = alert.state === 'inactive' ? undefined : topology.targetOf(alert.labels)
          if (target === undefined) continue

          const key = incidentKey(alert.labels, alert.beganAtMs)
          const isPaused = labelValue(alert.annotations, pausedTargetAnnotation) !== ''
          const isConfirmed = !isPaused && !isOutdated({ slotMs: alert.seenAtMs, refreshMs }, store, slotMs)
          failures.set(key, { alert, key, target, forMs: forMsOf(alert, options.forMs), evaluationMs, isConfirmed })
        }
      }
    }
    return failures
  }

  #alertsOf(group: RuleGroup, slotMs: number): RuleAlerts[] {
    const { runningRules, store } = this.#deps
    const running = runningRules(group)?.filter(({ options }) => reportsDownTargets(options))
    if (running !== undefined) return running.map(({ options, active }) => ({ options, alerts: active.values() }))

    return group.rules.filter(reportsDownTargets).flatMap((options) =>
      store.records
        .entriesOf(group, options)
        .map((entry) => this.#recordCache.getOrInsertComputed(entry, ({ body }) => unpackRecord(body)))
        .filter((record) => !isOutdated(record, store, slotMs))
        .map(({ alerts }) => ({ options, alerts })),
    )
  }
}

/** Leaves out the rules of tenants, which could claim that any target is down. */
function groupsWithDownRules({ groups }: RuleManagerOptions): RuleGroup[] {
  return groups.filter(({ owner = [], rules }) => owner.length === 0 && rules.some(reportsDownTargets))
}

/** A text that changes with everything that Alertmanagers must learn at once. */
const fingerprintOf = (role: OutageRole | undefined): string =>
  JSON.stringify({ ...role, decidedAtMs: 0, parentsRespondedMs: undefined })
