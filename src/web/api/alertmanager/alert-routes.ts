// Receives and lists alerts: /api/v2/alerts and /api/v2/alerts/groups. Lists can be long, so `inSlices` and `jsonList`
// let other work run in between. Source: alertmanager api/v2/api.go, openapi.yaml.
import type { Alert, AlertIdentity } from '../../../alerting/alertmanager/alerts/alert.ts'
import { compareAlerts } from '../../../alerting/alertmanager/alerts/alert.ts'
import type { PostedAlert } from '../../../alerting/alertmanager/alerts/posted-alert.ts'
import { matchesAll } from '../../../alerting/alertmanager/matching/matchers.ts'
import type { AlertGroup } from '../../../alerting/alertmanager/routing/alert-group.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { compareText } from '../../../core/model/labels.ts'
import { momentOf } from '../../../core/model/moment.ts'
import type { ApiResponse } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import type { EdgeClock, Route } from '../edge/routes.ts'
import { apiTime, empty, isTrueOrMissing, jsonList, jsonPairs, RequestProblem } from './responses.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { parseMatchersParameter, receiverFilter } from './filters.ts'
import { JsonObject, readJson } from './json-body.ts'
import { inSlices } from './time-slice.ts'

/**
 * The silences and alerts that suppress an alert: `silencedBy` and `inhibitedBy`. Both are empty for an active alert.
 */
type Suppression = ReturnType<AlertmanagerBackend['suppressionOf']>

type AlertWithSuppression = Readonly<{ alert: Alert; suppression: Suppression }>
type ListedGroup = Readonly<{
  group: AlertGroup
  /** The time intervals that mute the group. */
  mutedBy: readonly string[]
  /** The group's unresolved alerts that pass the filter. */
  passing: readonly AlertWithSuppression[]
}>

export function alertRoutes(backend: AlertmanagerBackend, clock: EdgeClock): Route[] {
  // Bodies are decoded one at a time. Otherwise a small request could overtake an earlier large one, whose older data
  // would then overwrite the small request's updates.
  let lastDecoding: Promise<unknown> = Promise.resolve()
  const readInOrder = (body: unknown): Promise<PostedAlert[]> => {
    const alerts = lastDecoding.then(() => readAlerts(body, clock))
    // The next body waits for this one, also if it fails
    lastDecoding = Promise.allSettled([alerts]).then(() => {})
    return alerts
  }
  return [
    {
      methods: ['GET'],
      path: '/api/v2/alerts',
      right: 'read',
      forTenants: true,
      handler: ({ form }) => listAlerts(backend, form, clock),
    },
    {
      methods: ['POST'],
      path: '/api/v2/alerts',
      right: 'write',
      forTenants: true,
      ownBody: true,
      handler: async (request) => {
        const body = await readJson(request, 'alerts')
        const alerts = await readInOrder(body)
        const problems = await backend.post(alerts)
        if (problems.length > 0) throw new PromhiveError('BAD_REQUEST', problems.join('\n'))
        return empty()
      },
    },
    {
      methods: ['GET'],
      path: '/api/v2/alerts/groups',
      right: 'read',
      forTenants: true,
      handler: ({ form }) => listGroups(backend, form, clock),
    },
  ]
}

export async function readAlerts(body: unknown, clock: EdgeClock): Promise<PostedAlert[]> {
  if (!Array.isArray(body))
    throw new RequestProblem(400, 'parsing alerts body from "" failed, because it is not a list')
  const alerts: PostedAlert[] = []
  await inSlices(body.entries(), clock, ([i, item]: [number, unknown]) => {
    // `${i}.` precedes the names of this alert's fields in error messages
    const alert = new JsonObject(item, 'alerts', `${i}.`)
    alert.need('labels')
    alerts.push({
      labels: alert.pairs('labels', { keepEmpty: false }),
      annotations: alert.pairs('annotations', { keepEmpty: true }),
      startsAt: alert.time('startsAt'),
      endsAt: alert.time('endsAt'),
      generatorUrl: alert.text('generatorURL'),
    })
  })
  return alerts
}

/**
 * Checks alerts against the parameters `active`, `silenced`, `inhibited` and `filter`.
 * Returns what suppresses the alert, or null if it is excluded.
 */
function alertFilter(backend: AlertmanagerBackend, form: Form): (alert: Alert) => Suppression | null {
  const matchers = parseMatchersParameter(form, 'filter', backend.matcherMode)
  const showsActive = isTrueOrMissing(form.first('active'))
  const showsSilenced = isTrueOrMissing(form.first('silenced'))
  const showsInhibited = isTrueOrMissing(form.first('inhibited'))
  return (alert) => {
    if (!matchesAll(matchers, alert.identity.labels)) return null
    const suppression = backend.suppressionOf(alert)
    const isSilenced = suppression.silencedBy.length > 0
    const isInhibited = suppression.inhibitedBy.length > 0
    const isActive = !isSilenced && !isInhibited
    if (isActive && !showsActive) return null
    if (isSilenced && !showsSilenced) return null
    if (isInhibited && !showsInhibited) return null
    return suppression
  }
}

async function listAlerts(backend: AlertmanagerBackend, form: Form, clock: EdgeClock): Promise<ApiResponse> {
  const filter = alertFilter(backend, form)
  const matchesReceiver = receiverFilter(backend, form)
  const found: Readonly<{ alert: Alert; suppression: Suppression; receivers: readonly string[] }>[] = []
  await inSlices(backend.alerts(), clock, (alert) => {
    const receivers = backend.routesOf(alert.identity.labels).map(({ receiver }) => receiver)
    if (!matchesReceiver(receivers)) return
    const suppression = filter(alert)
    if (suppression !== null) found.push({ alert, suppression, receivers })
  })
  found.sort((a, b) => compareText(a.alert.identity.fingerprint, b.alert.identity.fingerprint))

  // Time intervals mute groups, not single alerts, so `mutedBy` is empty in this list
  const mutedBy: readonly string[] = []
  return jsonList(found, clock, ({ alert, suppression, receivers }) =>
    alertJson(alert, suppression, receivers, mutedBy),
  )
}

async function listGroups(backend: AlertmanagerBackend, form: Form, clock: EdgeClock): Promise<ApiResponse> {
  const filter = alertFilter(backend, form)
  const matchesReceiver = receiverFilter(backend, form)
  const showsMuted = isTrueOrMissing(form.first('muted'))
  const nowMs = backend.nowMs()
  const groups: ListedGroup[] = []
  /** The receivers of all groups that contain an alert. Most alerts are in one group and share its list. */
  const receiversByAlert = new Map<AlertIdentity, readonly string[]>()

  await inSlices(backend.groups(), clock, (group) => {
    const { receiver } = group.route
    const mutedBy = backend.mutedBy(group)
    if (!matchesReceiver([receiver])) return
    const alerts = [...group.alerts()].filter(({ endsAt }) => endsAt.ms >= nowMs).sort(compareAlerts)
    const passing = alerts.flatMap((alert) => {
      const suppression = filter(alert)
      return suppression === null ? [] : [{ alert, suppression }]
    })
    if (passing.length > 0) groups.push({ group, mutedBy, passing })

    const onlyThisReceiver = [receiver]
    for (const { alert } of passing) {
      const names = receiversByAlert.get(alert.identity)
      if (names === undefined) receiversByAlert.set(alert.identity, onlyThisReceiver)
      else receiversByAlert.set(alert.identity, [...names, receiver].sort(compareText))
    }
  })

  // Muted groups are dropped only now, so their receivers still appear with the alerts of other groups
  const listed = groups.filter(({ mutedBy }) => showsMuted || mutedBy.length === 0)
  return jsonList(listed, clock, ({ group, mutedBy, passing }) => {
    const alerts = passing.map(({ alert, suppression }) =>
      alertJson(alert, suppression, receiversByAlert.get(alert.identity)!, mutedBy),
    )
    const receiver = JSON.stringify({ name: group.route.receiver })
    const labels = jsonPairs(group.labels)
    const routeLabels = jsonPairs(backend.routeLabels(group))
    return `{"alerts":[${alerts.join()}],"labels":${labels},"receiver":${receiver},"routeLabels":${routeLabels}}`
  })
}

/** The JSON of one alert. `mutedBy` names the time intervals that mute its group. */
function alertJson(
  alert: Alert,
  { silencedBy, inhibitedBy }: Suppression,
  receivers: readonly string[],
  mutedBy: readonly string[],
): string {
  const { identity, annotations, startsAt, endsAt, updatedAtMs, generatorUrl } = alert
  const isSuppressed = silencedBy.length > 0 || inhibitedBy.length > 0 || mutedBy.length > 0
  const status = isSuppressed ? JSON.stringify({ inhibitedBy, mutedBy, silencedBy, state: 'suppressed' }) : activeStatus
  const receiverList = JSON.stringify(receivers.map((name) => ({ name })))
  const generatorMember = generatorUrl === '' ? '' : `,"generatorURL":${JSON.stringify(generatorUrl)}`
  return (
    `{"annotations":${jsonPairs(annotations)},"endsAt":"${apiTime(endsAt)}","fingerprint":"${identity.fingerprint}",` +
    `"receivers":${receiverList},"startsAt":"${apiTime(startsAt)}","status":${status},` +
    `"updatedAt":"${apiTime(momentOf(updatedAtMs))}"${generatorMember},` +
    `"labels":${jsonPairs(identity.labels)}}`
  )
}

const activeStatus = JSON.stringify({ inhibitedBy: [], mutedBy: [], silencedBy: [], state: 'active' })
