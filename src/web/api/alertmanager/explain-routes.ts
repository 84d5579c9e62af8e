// /api/promhive/decisions: why notifications about alerts were or were not sent. An extension of Promhive: Alertmanager
// has no such path.
//
//   ?filter=alertname="Down"    groups with a matching current or former alert; may be repeated
//   ?group={}:{alertname="Down"}    one group
//
// /api/promhive/groups: the time of each group's next flush.
// POST /api/promhive/groups/flush?group=…: flushes a group now.
// /api/promhive/history: the newest notifications of all groups, and those that were suppressed.
//
//   ?decision=sent&decision=failed    only decisions of these kinds
//   ?search=pager    words in the receiver, the reason or the labels
//
// /api/promhive/receivers: the receivers of an alert with these labels, and the routes that lead to them.
//
//   ?labels={"severity":"page"}
//
// /api/promhive/routes: the tree of routes in the configuration file.
//
// A decision is the record of what happened to a notification of a group, and why. In responses, `nextLookAt` is the
// time of the group's next flush. A request's `scope` is the matchers that restrict it to tenants; null if there are
// none.
import { routingOutline } from '../../../alerting/alertmanager/routing/outline.ts'
import type {
  DecisionResponse,
  DecisionsResponse,
  HistoryResponse,
} from '../../../../protocols/http/decision-responses.ts'
import type { AlertIdentity } from '../../../alerting/alertmanager/alerts/alert.ts'
import { matchesAll, printMatchers } from '../../../alerting/alertmanager/matching/matchers.ts'
import type { Decision } from '../../../alerting/alertmanager/notifying/decisions.ts'
import type { AlertGroup } from '../../../alerting/alertmanager/routing/alert-group.ts'
import type { Route as AlertRoute } from '../../../alerting/alertmanager/routing/route.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelsFromObject, labelsToObject } from '../../../core/model/labels.ts'
import { momentOf } from '../../../core/model/moment.ts'
import type { Scope } from '../../../core/model/scope.ts'
import type { Form } from '../edge/form.ts'
import type { Route } from '../edge/routes.ts'
import { apiTime, json } from './responses.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { matchersOf } from './filters.ts'

/** The limit for groups in a response of /decisions. */
const groupsMax = 100
/** The limit for the alerts that one decision lists. */
const alertsMax = 100
/** The limit for decisions in a response of /history. */
const historyMax = 200

export function explainRoutes(backend: AlertmanagerBackend): Route[] {
  return [
    {
      methods: ['GET'],
      path: '/api/promhive/decisions',
      right: 'read',
      forTenants: true,
      api: true,
      handler: ({ form }) => json(explain(backend, form)),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/groups',
      right: 'read',
      forTenants: true,
      api: true,
      handler: () => json(backend.groups().map((group) => groupJson(backend, group))),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/groups/flush',
      right: 'admin',
      api: true,
      handler: async ({ form }) => {
        const key = form.first('group')
        if (!(await backend.flushNow(key))) throw new PromhiveError('NOT_FOUND', `there is no group ${key} now`)
        return json(
          backend
            .groups()
            .filter((group) => group.key === key)
            .map((group) => groupJson(backend, group)),
        )
      },
    },
    {
      methods: ['GET'],
      path: '/api/promhive/receivers',
      right: 'read',
      forTenants: true,
      api: true,
      handler: ({ form, scope }) => json(receiversOf(backend, form, scope)),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/routes',
      right: 'read',
      api: true,
      handler: ({ scope }) => {
        // The server passes on requests of tenants to its embedded Alertmanager
        if (scope !== null)
          throw new PromhiveError('FORBIDDEN', 'routes concern all tenants, but the request is restricted to some')
        return json(routingOutline(backend.configYaml))
      },
    },
    {
      methods: ['GET'],
      path: '/api/promhive/history',
      right: 'read',
      forTenants: true,
      api: true,
      handler: ({ form }) => json(history(backend, form)),
    },
  ]
}

/** Sorted from newest to oldest. A repeated decision has the time of its last repetition. */
function history(backend: AlertmanagerBackend, form: Form): HistoryResponse {
  const kinds = form.all('decision')
  const words = form
    .first('search')
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '')
  const found: Readonly<{ group: string; decision: Decision }>[] = []
  for (const [group, decisions] of backend.decisions.groups()) {
    for (const decision of decisions) {
      if (kinds.length > 0 && !kinds.includes(decision.kind)) continue
      if (words.length > 0 && !wordsAreIn(words, decision)) continue
      found.push({ group, decision })
    }
  }
  found.sort((a, b) => b.decision.lastAtMs - a.decision.lastAtMs)
  return {
    decisions: found
      .slice(0, historyMax)
      .map(({ group, decision }) => ({ group, ...decisionJson(decision, decision.alerts) })),
    decisionsLeftOut: Math.max(0, found.length - historyMax),
  }
}

function receiversOf(backend: AlertmanagerBackend, form: Form, scope: Scope | null) {
  let labels: unknown
  try {
    labels = JSON.parse(form.first('labels'))
  } catch {
    // reported below
  }
  if (
    typeof labels !== 'object' ||
    labels === null ||
    !Object.values(labels).every((value) => typeof value === 'string')
  )
    throw new PromhiveError('BAD_REQUEST', 'labels must be a JSON object with texts')
  const given = labelsFromObject(labels as Record<string, string>)
  // Adds the tenant's label, as posting the alert would. Null if the labels are outside the scope
  const assigned = scope === null ? given : scope.assign(given)
  if (assigned === null) throw new PromhiveError('FORBIDDEN', `this request may only see the routes of ${scope!.text}`)
  return backend.routesOf(assigned).map((route) => {
    const way: string[] = []
    for (let one: AlertRoute | null = route; one !== null; one = one.parent) way.unshift(printMatchers(one.matchers))
    const {
      receiver,
      groupBy,
      groupWaitMs,
      groupIntervalMs,
      repeatIntervalMs,
      muteTimeIntervals,
      activeTimeIntervals,
    } = route
    return {
      receiver,
      /** The routes from the root, each with its matchers. */
      way,
      groupBy: groupBy === 'all' ? ['...'] : [...groupBy],
      groupWaitMs,
      groupIntervalMs,
      repeatIntervalMs,
      muteTimeIntervals,
      activeTimeIntervals,
    }
  })
}

function wordsAreIn(words: readonly string[], { kind, receiver, why, alerts }: Decision): boolean {
  const text = [kind, receiver, why, ...alerts.flatMap(({ labels }) => labels)].join(' ').toLowerCase()
  return words.every((word) => text.includes(word))
}

function explain(backend: AlertmanagerBackend, form: Form): DecisionsResponse {
  const matchers = matchersOf(form, 'filter', backend.matcherMode)
  const wanted = form.first('group')
  if (matchers.length === 0 && wanted === '') throw new PromhiveError('BAD_REQUEST', 'filter or group is required')
  const matchesFilter = (alert: AlertIdentity): boolean => matchesAll(matchers, alert.labels)
  const currentGroups = new Map(backend.groups().map((group) => [group.key, group]))
  const groups: DecisionsResponse['groups'][number][] = []
  // The number of matching groups beyond the limit
  let more = 0
  for (const [key, decisions] of backend.decisions.groups()) {
    if (wanted !== '' && key !== wanted) continue
    const matching = decisions.filter(({ alerts }) => alerts.some(matchesFilter))
    if (matching.length === 0) continue
    if (groups.length === groupsMax) {
      more++
      continue
    }
    // Decisions outlive their group, so it may no longer exist
    const group = currentGroups.get(key)
    groups.push({
      group: key,
      receiver: group?.route.receiver ?? null,
      nextLookAt: group === undefined ? null : nextFlushTime(backend, group),
      decisions: matching.map((decision) => decisionJson(decision, decision.alerts.filter(matchesFilter))),
    })
  }
  return { groups, groupsLeftOut: more }
}

/** The data of a group that /api/v2/alerts/groups lacks. */
function groupJson(backend: AlertmanagerBackend, group: AlertGroup) {
  let root = group.route
  while (root.parent !== null) root = root.parent
  const mutedBy = backend.mutedBy(group)
  return {
    group: group.key,
    receiver: group.route.receiver,
    labels: labelsToObject(group.labels),
    // Only the root of a tenant's saved routes has a matcher.
    ...(root.matchers.length > 0 && {
      owner: Object.fromEntries(root.matchers.map(({ name, value }) => [name, value])),
    }),
    ...(mutedBy.length > 0 && { mutedBy }),
    nextLookAt: nextFlushTime(backend, group),
  }
}

const nextFlushTime = (backend: AlertmanagerBackend, group: AlertGroup): string =>
  apiTime(momentOf(backend.nowMs() + Math.max(0, backend.untilDueMs(group))))

function decisionJson(
  { kind, atMs, lastAtMs, times, receiver, why }: Decision,
  alerts: readonly AlertIdentity[],
): DecisionResponse {
  return {
    decision: kind,
    at: apiTime(momentOf(atMs)),
    ...(times > 1 && { lastAt: apiTime(momentOf(lastAtMs)), times }),
    ...(receiver !== '' && { receiver }),
    ...(why !== '' && { why }),
    alerts: alerts
      .slice(0, alertsMax)
      .map(({ fingerprint, labels }) => ({ fingerprint, labels: labelsToObject(labels) })),
    ...(alerts.length > alertsMax && { alertsLeftOut: alerts.length - alertsMax }),
  }
}
