// An API on NATS for other programs (docs/reference/nats-subjects.md). It returns the status of targets, rule groups
// and alert routes, and takes commands for them ("orders"), such as to scrape now or to pause.
//
//   program ── JSON on api.‹name› ──▶ any node ── Bus ──▶ the actors on all nodes
//
// Alerts themselves reach their routes by function calls, so that notifications do not depend on NATS.
import type { ServiceHandler } from '../../../cluster/nats/service.ts'
import { channels } from '../../../protocols/bus/control.ts'
import type { RouteStatus } from '../../../protocols/bus/status.ts'
import { failureOf, success } from '../../web/api/edge/envelope.ts'
import { badRequest, Form } from '../../web/api/edge/form.ts'
import type { Edge } from '../../web/api/prometheus/backend.ts'
import { actorOrders, demandOrders } from '../../web/api/prometheus/order-routes.ts'
import { groupData } from '../../web/api/prometheus/rule-routes.ts'
import { requiredParameter, targetData } from '../../web/api/prometheus/target-routes.ts'
import { timeText } from '../../web/api/prometheus/time-text.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { labelsToObject, quote } from '../../core/model/labels.ts'
import { rulesBackend, targetsBackend, type ControlDependencies } from '../prometheus/control-backend.ts'
import type { RequestAll } from '../../replication/peers/request-everyone.ts'

export type SubjectDependencies = Omit<ControlDependencies, 'request'> &
  Pick<Edge, 'options' | 'logger'> &
  Readonly<{ request: RequestAll }>

/** The names of the parameters that a NATS subject accepts, and its handler. A `Form` has a request's parameters. */
type Subject = Readonly<{ parameters: readonly string[]; respond: (form: Form) => Promise<unknown> }>

const requestBytesMax = 64 << 10
/** The most requests that are handled at a time. */
const pendingMax = 32

/** All other subjects are orders, which must be enabled, and are logged for audits. */
const isReadOnly = (subjectName: string): boolean => subjectName.endsWith('.status')

export function actorSubjects(deps: SubjectDependencies): ServiceHandler {
  const audit = deps.logger.child({}, { ignoresLevel: true })

  const run = async (name: string, body: Uint8Array, warnings: Set<string>): Promise<unknown> => {
    // The handlers are built for each request, so that unresponsive nodes appear in that request's warnings
    const onMissing = (node: string): void => void warnings.add(`node ${node} has not responded`)
    const subjectTable = buildSubjects({
      ...deps,
      request: (channel, payload) => deps.request(channel, payload, onMissing),
    })
    const subjects = new Map(Object.entries(subjectTable))

    const subject = subjects.get(name)
    if (subject === undefined)
      throw new PromhiveError('NOT_FOUND', `unknown subject, expected one of: ${[...subjects.keys()].join(', ')}`)

    const { parameters, respond } = subject
    const form = parseParameters(body, parameters)
    if (isReadOnly(name)) return respond(form)

    const auditFields = { credential: 'nats', subject: name, parameters: JSON.stringify(form.entries()) }
    try {
      // Throws unless orders are enabled
      demandOrders(deps.options)
      const data = await respond(form)
      audit.info({ ...auditFields, outcome: 'done' }, 'Audit')
      return data
    } catch (thrown) {
      audit.info({ ...auditFields, outcome: 'failed', err: messageOf(thrown) }, 'Audit')
      throw thrown
    }
  }

  let pendingCount = 0
  // `name` is the subject, and `bytesMax` the largest reply that NATS accepts. Replies have the HTTP API's envelope
  return async (name, body, bytesMax) => {
    pendingCount++
    try {
      if (pendingCount > pendingMax)
        throw new PromhiveError('UNAVAILABLE', `cannot respond: ${pendingMax} requests are pending`)

      const warnings = new Set<string>()
      const data = await run(name, body, warnings)
      const reply = success(data, [...warnings]).body as string
      if (Buffer.byteLength(reply) <= bytesMax) return reply

      const note = `the data exceeds the ${bytesMax} bytes of a NATS message: narrow the request, or use the HTTP API`
      if (isReadOnly(name)) throw new PromhiveError('TOO_LARGE', note)
      // The order was carried out, so it must not look like a failure.
      return success(null, [...warnings, note]).body as string
    } catch (thrown) {
      return failureOf(thrown, deps.logger).body as string
    } finally {
      pendingCount--
    }
  }
}

function buildSubjects(
  deps: ControlDependencies & Pick<SubjectDependencies, 'options'>,
): Readonly<Record<string, Subject>> {
  const { options, request } = deps
  const backend = { targets: targetsBackend(deps), rules: rulesBackend(deps) }
  const orders = actorOrders(backend, options)

  const listTargets = async (form: Form) => {
    const targets = await backend.targets.active({ pool: form.first('scrapePool') })
    const selected = targets.filter(({ scrapeUrl }) => matchesParameter(form, 'scrapeUrl', scrapeUrl))
    return { activeTargets: selected.map((target) => targetData(target, options)) }
  }

  const listRuleGroups = async (form: Form) => {
    const groups = options.agent ? [] : await backend.rules.groups()
    const selected = groups.filter(({ name }) => matchesParameter(form, 'group', name))
    return { groups: selected.map((group) => groupData(group, group.rules, { excludeAlerts: false })) }
  }

  const listRoutes = async (form: Form) => {
    const routes = await request(channels.routes, null)
    return routesData(routes.filter(({ receiver }) => matchesParameter(form, 'receiver', receiver)))
  }

  const flushGroup = async (form: Form) => {
    // Throws if the parameter is missing
    const groupKey = requiredParameter(form, 'group')
    const routes = await request(channels.flushGroup, groupKey)
    if (routes.length === 0) throw new PromhiveError('NOT_FOUND', `there is no group ${form.first('group')} now`)
    return routesData(routes)
  }

  return {
    'targets.status': { parameters: ['scrapePool', 'scrapeUrl'], respond: listTargets },
    'targets.scrape': { parameters: ['scrapePool', 'scrapeUrl'], respond: orders['targets/scrape'] },
    'targets.pause': { parameters: ['scrapePool', 'scrapeUrl', 'duration'], respond: orders['targets/pause'] },
    'rules.status': { parameters: ['group'], respond: listRuleGroups },
    'rules.evaluate': { parameters: ['group', 'file'], respond: orders['rules/evaluate'] },
    'rules.pause': { parameters: ['group', 'file', 'duration'], respond: orders['rules/pause'] },
    'routes.status': { parameters: ['receiver'], respond: listRoutes },
    'routes.flush': { parameters: ['group'], respond: flushGroup },
  }
}

/** An absent parameter, which reads as '', matches every value. */
function matchesParameter(form: Form, name: string, value: string): boolean {
  const wanted = form.first(name)
  return wanted === '' || wanted === value
}

const routesData = (routes: readonly RouteStatus[]) => ({
  routes: routes.map(({ groups, ...route }) => ({
    ...route,
    groups: groups.map(({ key, labels, alerts, dueMs }) => ({
      group: key,
      labels: labelsToObject(labels),
      alerts,
      nextFlush: timeText(dueMs),
    })),
  })),
})

/** Unknown parameters are refused, because a misspelt `scrapeUrl` would pause a whole pool. */
function parseParameters(body: Uint8Array, allowedNames: readonly string[]): Form {
  if (body.length > requestBytesMax) throw new PromhiveError('TOO_LARGE', `a request may have ${requestBytesMax} bytes`)

  let parsed: unknown
  try {
    parsed = JSON.parse(new TextDecoder().decode(body).trim() || '{}')
  } catch (thrown) {
    throw badRequest(`the request is not JSON: ${messageOf(thrown)}`)
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
    throw badRequest('the request is not a JSON object')

  const form = new Form()
  for (const [name, value] of Object.entries(parsed)) {
    if (!allowedNames.includes(name))
      throw badRequest(`unknown parameter ${quote(name)}, expected: ${allowedNames.join(', ')}`)
    if (typeof value !== 'string') throw badRequest(`the parameter ${name} must be a string`)
    form.append(name, value)
  }
  return form
}
