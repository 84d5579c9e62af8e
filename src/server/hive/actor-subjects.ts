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
import { demanded, targetData } from '../../web/api/prometheus/target-routes.ts'
import { timeText } from '../../web/api/prometheus/time-text.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeJsonText } from '../../core/base/text-file.ts'
import { labelsToObject, quote } from '../../core/model/labels.ts'
import { rulesBackend, targetsBackend, type ControlDependencies } from '../prometheus/control-backend.ts'
import type { RequestAll } from '../../replication/peers/request-everyone.ts'

export type SubjectDependencies = Omit<ControlDependencies, 'request'> &
  Pick<Edge, 'options' | 'logger'> &
  Readonly<{ request: RequestAll }>

/** The names of the parameters that a NATS subject accepts, and its handler. */
type Subject = readonly [parameters: readonly string[], respond: (form: Form) => Promise<unknown>]

const requestBytesMax = 64 << 10
/** The most requests that are handled at a time. */
const pendingMax = 32

/**
 * Subjects that end in `.status` only read. All others are orders, which must be enabled, and are logged for audits.
 */
export function actorSubjects(deps: SubjectDependencies): ServiceHandler {
  const audit = deps.logger.child({}, { ignoresLevel: true })

  const run = async (name: string, body: Uint8Array, warnings: Set<string>): Promise<unknown> => {
    // The handlers are built for each request, so that unresponsive nodes appear in that request's warnings
    const onMissing = (node: string): void => void warnings.add(`node ${node} has not responded`)
    const subjects = new Map(
      Object.entries(subjectsOf({ ...deps, request: (channel, payload) => deps.request(channel, payload, onMissing) })),
    )
    const subject = subjects.get(name)
    if (subject === undefined)
      throw new PromhiveError('NOT_FOUND', `unknown subject, expected one of: ${[...subjects.keys()].join(', ')}`)

    const [parameters, respond] = subject
    const form = formOf(body, parameters)
    if (name.endsWith('.status')) return respond(form)

    const fields = { credential: 'nats', subject: name, parameters: JSON.stringify(form.entries()) }
    try {
      // Throws unless orders are enabled
      demandOrders(deps.options)
      const data = await respond(form)
      audit.info({ ...fields, outcome: 'done' }, 'Audit')
      return data
    } catch (thrown) {
      audit.info({ ...fields, outcome: 'failed', err: messageOf(thrown) }, 'Audit')
      throw thrown
    }
  }

  let pending = 0
  // `name` is the subject, and `bytesMax` the largest reply that NATS accepts. Replies have the HTTP API's envelope
  return async (name, body, bytesMax) => {
    pending++
    try {
      if (pending > pendingMax)
        throw new PromhiveError('UNAVAILABLE', `cannot respond: ${pendingMax} requests are pending`)

      const warnings = new Set<string>()
      const reply = success(await run(name, body, warnings), [...warnings]).body as string
      if (Buffer.byteLength(reply) <= bytesMax) return reply

      const why = `the data exceeds the ${bytesMax} bytes of a NATS message: narrow the request, or use the HTTP API`
      if (name.endsWith('.status')) throw new PromhiveError('TOO_LARGE', why)
      // The order was carried out, so it must not look like a failure.
      return success(null, [...warnings, why]).body as string
    } catch (thrown) {
      return failureOf(thrown, deps.logger).body as string
    } finally {
      pending--
    }
  }
}

function subjectsOf(
  deps: ControlDependencies & Pick<SubjectDependencies, 'options'>,
): Readonly<Record<string, Subject>> {
  const { options, request } = deps
  const backend = { targets: targetsBackend(deps), rules: rulesBackend(deps) }
  const orders = actorOrders(backend, options)
  // An absent parameter selects everything
  const selects = (form: Form, name: string, value: string): boolean => ['', value].includes(form.first(name))

  const targets = async (form: Form) => {
    const all = await backend.targets.active({ pool: form.first('scrapePool') })
    return {
      activeTargets: all
        .filter((one) => selects(form, 'scrapeUrl', one.scrapeUrl))
        .map((one) => targetData(one, options)),
    }
  }

  const rules = async (form: Form) => {
    const all = options.agent ? [] : await backend.rules.groups()
    return {
      groups: all
        .filter((one) => selects(form, 'group', one.name))
        .map((one) => groupData(one, one.rules, { excludeAlerts: false })),
    }
  }

  const routes = async (form: Form) =>
    routesData((await request(channels.routes, null)).filter((one) => selects(form, 'receiver', one.receiver)))

  const flush = async (form: Form) => {
    // `demanded` returns the parameter, and throws if it is missing
    const found = await request(channels.flushGroup, demanded(form, 'group'))
    if (found.length === 0) throw new PromhiveError('NOT_FOUND', `there is no group ${form.first('group')} now`)
    return routesData(found)
  }

  return {
    'targets.status': [['scrapePool', 'scrapeUrl'], targets],
    'targets.scrape': [['scrapePool', 'scrapeUrl'], orders['targets/scrape']],
    'targets.pause': [['scrapePool', 'scrapeUrl', 'duration'], orders['targets/pause']],
    'rules.status': [['group'], rules],
    'rules.evaluate': [['group', 'file'], orders['rules/evaluate']],
    'rules.pause': [['group', 'file', 'duration'], orders['rules/pause']],
    'routes.status': [['receiver'], routes],
    'routes.flush': [['group'], flush],
  }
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
function formOf(body: Uint8Array, known: readonly string[]): Form {
  if (body.length > requestBytesMax) throw new PromhiveError('TOO_LARGE', `a request may have ${requestBytesMax} bytes`)
  let parsed: unknown
  try {
    parsed = JSON.parse(decodeJsonText(body).trim() || '{}')
  } catch (thrown) {
    throw badRequest(`the request is not JSON: ${messageOf(thrown)}`)
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
    throw badRequest('the request is not a JSON object')

  const form = new Form()
  for (const [name, value] of Object.entries(parsed)) {
    if (!known.includes(name)) throw badRequest(`unknown parameter ${quote(name)}, expected: ${known.join(', ')}`)
    if (typeof value !== 'string') throw badRequest(`the parameter ${name} must be a string`)
    form.append(name, value)
  }
  return form
}
