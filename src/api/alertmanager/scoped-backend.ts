// An Alertmanager as a tenant sees it. Restricted requests get only this backend (src/api/edge/access/scoped-routes.ts).
import type { Alert } from '../../alerting/alerts/alert.ts'
import type { Decision } from '../../alerting/notifying/decisions.ts'
import { AlertGroup } from '../../alerting/routing/alert-group.ts'
import type { Silence } from '../../alerting/shared-state.ts'
import { PromhiveError } from '../../base/errors.ts'
import { emptyLabels, printLabels } from '../../model/labels.ts'
import type { Matcher } from '../../model/matcher.ts'
import { compileMatcher } from '../../model/matching.ts'
import type { Scope } from '../../model/scope.ts'
import { scopedRoutes } from '../edge/access/scoped-routes.ts'
import type { Route } from '../edge/routes.ts'
import type { AlertmanagerBackend } from './backend.ts'

/** Builds routes for unrestricted requests, and again for each scope. */
export function withScopes(backend: AlertmanagerBackend, build: (backend: AlertmanagerBackend) => readonly Route[]): Route[] {
  return scopedRoutes((scope) => build(scope === null ? backend : scopedBackend(backend, scope)))
}

function scopedBackend(backend: AlertmanagerBackend, scope: Scope): AlertmanagerBackend {
  const isOwn = ({ identity }: Alert): boolean => scope.includes(identity.labels)
  /** A group may have alerts of several tenants, so the routes get a copy with only the scope's alerts. */
  const originals = new WeakMap<AlertGroup, AlertGroup>()
  const groups = (): AlertGroup[] =>
    backend.groups().flatMap((group) => {
      const alerts = [...group.alerts()].filter(isOwn)
      if (alerts.length === 0) return []
      const copy = new AlertGroup(group.route, group.labels)
      for (const alert of alerts) copy.add(alert)
      originals.set(copy, group)
      return [copy]
    })
  return {
    matcherMode: backend.matcherMode,
    startedMs: backend.startedMs,
    nowMs: backend.nowMs,
    configYaml: '',
    get receivers() {
      const used = new Set(groups().map(({ route }) => route.receiver))
      return backend.receivers.filter(({ name }) => used.has(name))
    },
    get tree() {
      return backend.tree
    },
    silences: scopedSilences(backend.silences, scope),
    peer: backend.peer,
    decisions: { groups: () => scopedDecisions(backend.decisions.groups(), scope) },
    notices: new Map(),
    alerts: () => [...backend.alerts()].filter(isOwn),
    groups,
    // These labels are made by templates, from all alerts of the group.
    routeLabels: (copy) => ([...originals.get(copy)!.alerts()].every(isOwn) ? backend.routeLabels(originals.get(copy)!) : emptyLabels),
    mutedBy: (copy) => backend.mutedBy(originals.get(copy)!),
    untilDueMs: (copy) => backend.untilDueMs(originals.get(copy)!),
    suppressionOf: (alert) => backend.suppressionOf(alert),
    async post(alerts) {
      const assigned = alerts.map((alert) => ({ alert, labels: alert.labels.length === 0 ? alert.labels : scope.assign(alert.labels) }))
      const problems = await backend.post(assigned.flatMap(({ alert, labels }) => (labels === null ? [] : [{ ...alert, labels }])))
      const refused = assigned.find(({ labels }) => labels === null)
      return refused === undefined ? problems : [...problems, `${scope.refusal}, got ${printLabels(refused.alert.labels)}`]
    },
    flushNow: closed,
    reload: closed,
  }
}

function closed(): never {
  throw new PromhiveError('FORBIDDEN', 'this concerns the whole Alertmanager, but the request is restricted to tenants')
}

function* scopedDecisions(all: Iterable<readonly [string, readonly Decision[]]>, scope: Scope): Generator<[string, Decision[]]> {
  for (const [group, decisions] of all) {
    const own = decisions.flatMap((decision) => {
      const alerts = decision.alerts.filter(({ labels }) => scope.includes(labels))
      // The error of a receiver may quote the notification.
      const why = decision.kind === 'failed' && alerts.length < decision.alerts.length ? '' : decision.why
      return alerts.length === 0 ? [] : [{ ...decision, alerts, why }]
    })
    if (own.length > 0) yield [group, own]
  }
}

/** A silence belongs to a scope if it can only mute alerts of that scope. */
function scopedSilences(silences: AlertmanagerBackend['silences'], scope: Scope): AlertmanagerBackend['silences'] {
  const isOwn = ({ matcherSets }: Silence): boolean => matcherSets.every((set) => scope.matchers.every((wanted) => demands(set, wanted)))
  const get = (id: string): Silence | null => {
    const silence = silences.get(id)
    return silence !== null && isOwn(silence) ? silence : null
  }
  const demandOwn = (id: string): void => {
    if (get(id) === null) throw new PromhiveError('NOT_FOUND', 'silence not found', { id })
  }
  const narrowed = (set: readonly Matcher[]): Matcher[] => {
    const missing = scope.matchers.filter((wanted) => !demands(set, wanted))
    if (set.some((one) => valuesOf(one) !== null && missing.some(({ name }) => name === one.name))) {
      throw new PromhiveError('FORBIDDEN', `this request may only silence ${scope.text}`)
    }
    return [...set, ...missing]
  }
  return {
    get,
    all: () => [...silences.all()].filter(isOwn),
    async set(draft) {
      if (draft.id !== '') demandOwn(draft.id)
      return silences.set({ ...draft, matcherSets: draft.matcherSets.map(narrowed) })
    },
    async expire(id) {
      demandOwn(id)
      await silences.expire(id)
    },
  }
}

/** Whether all labels that pass the set also pass `wanted`, as far as their texts show. */
function demands(set: readonly Matcher[], wanted: Matcher): boolean {
  const compiled = compileMatcher(wanted)
  const isAsStrict = (one: Matcher): boolean =>
    (one.kind === wanted.kind && one.value === wanted.value) || valuesOf(one)?.every((value) => compiled.matches(value)) === true
  return set.some((one) => one.name === wanted.name && isAsStrict(one))
}

/** The values that pass a matcher, such as `a|b`; null if they cannot be listed. */
function valuesOf(matcher: Matcher): readonly string[] | null {
  const { isNegative, setMatches } = compileMatcher(matcher)
  return isNegative ? null : setMatches
}
