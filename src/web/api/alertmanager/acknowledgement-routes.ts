// /api/promhive/alerts/{fingerprint}/acknowledgement, an extension of Promhive. POST acknowledges a firing alert;
// DELETE withdraws that.
//
// An acknowledgement is stored as a silence. It stops the repeated notifications of one incident: a period in which the
// alert fires, identified by its start.
import {
  acknowledgementLimits,
  acknowledgementPath,
  type AcknowledgementResponse,
} from '../../../../protocols/http/acknowledgements.ts'
import { latestStartMs, type Alert } from '../../../alerting/alertmanager/alerts/alert.ts'
import {
  acknowledgementDraft,
  acknowledgementOf,
  type Acknowledgement,
} from '../../../alerting/alertmanager/muting/acknowledgements.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import { printLabels } from '../../../core/model/labels.ts'
import { momentOf } from '../../../core/model/moment.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { JsonObject, readJson } from './json-body.ts'
import { apiTime, empty, json } from './responses.ts'
import { authorOf } from './silence-routes.ts'

const defaultDuration = '1d'

export function acknowledgementRoutes(backend: AlertmanagerBackend): Route[] {
  const route = {
    path: `/${acknowledgementPath(':fingerprint')}`,
    label: `/${acknowledgementPath('{fingerprint}')}`,
    right: 'silence',
    forTenants: true,
    api: true,
  } as const
  return [
    {
      ...route,
      methods: ['POST'],
      ownBody: true,
      handler: async (request) => json(await acknowledge(backend, request)),
    },
    {
      ...route,
      methods: ['DELETE'],
      handler: async (request) => {
        const acknowledgements = findAcknowledgements(backend, requireFiringAlert(backend, request))
        await Promise.all(acknowledgements.map(({ silenceId }) => backend.silences.expire(silenceId)))
        return empty()
      },
    },
  ]
}

/** If the alert is already acknowledged, nothing changes, and the response describes the existing acknowledgement. */
async function acknowledge(backend: AlertmanagerBackend, request: ApiRequest): Promise<AcknowledgementResponse> {
  const body = await readJson(request, 'acknowledgement')
  const { name, note, durationMs, alertStartsAt } = readRequest(body, request)
  const alert = requireFiringAlert(backend, request)

  // The client may name the incident by `alertStartsAt`. If the alert has a later start, that incident is over.
  // `startsAt` alone does not show this: an alert that was posted without a start has its end there, which advances
  // with each update
  const startMs = Math.min(alert.startsAt.ms, latestStartMs(alert))
  if (alertStartsAt !== null && startMs > alertStartsAt.ms)
    throw new PromhiveError(
      'NOT_FOUND',
      'cannot acknowledge: that incident has ended, and the alert has fired again since',
    )

  const details = { name, note, endsAtMs: backend.nowMs() + durationMs }
  const [existing] = findAcknowledgements(backend, alert)
  const result = existing ?? { ...details, silenceId: await backend.silences.set(acknowledgementDraft(alert, details)) }
  // `audited` has the fields of this request's line in the audit log
  request.audited['silence'] = result.silenceId
  return {
    silenceID: result.silenceId,
    name: result.name,
    note: result.note,
    endsAt: apiTime(momentOf(result.endsAtMs)),
  }
}

function readRequest(body: unknown, { caller }: ApiRequest) {
  const refuse = (why: string): never => {
    throw new PromhiveError('BAD_REQUEST', `cannot acknowledge: ${why}`)
  }
  const { nameLengthMax, noteLengthMax } = acknowledgementLimits
  const fields = new JsonObject(body, 'acknowledgement')
  const givenName = fields.text('name').trim()
  const note = fields.text('note').trim()
  if (givenName.length > nameLengthMax) refuse(`the name has more than ${nameLengthMax} characters`)
  if (note.length > noteLengthMax) refuse(`the note has more than ${noteLengthMax} characters`)

  // The name of an authenticated caller replaces the given one
  const name = authorOf(caller, givenName)
  if (name === '') refuse('a name is required')

  const { ms: durationMs, problem } = parseDuration(fields.text('duration') || defaultDuration)
  if (problem !== null) refuse(problem)
  if (durationMs <= 0) refuse('the duration must be above 0')
  return { name, note, durationMs, alertStartsAt: fields.time('alertStartsAt') }
}

/**
 * Finds the alert that the path names, and adds it to the request's line in the audit log. A tenant's backend has only
 * the tenant's alerts, so the alerts of other tenants give NOT_FOUND.
 */
function requireFiringAlert(backend: AlertmanagerBackend, { parameters, audited }: ApiRequest): Alert {
  for (const alert of backend.alerts()) {
    if (alert.identity.fingerprint !== parameters['fingerprint']) continue
    audited['alert'] = printLabels(alert.identity.labels)
    return alert
  }
  throw new PromhiveError('NOT_FOUND', 'no firing alert has this fingerprint')
}

/** An alert can have several acknowledgements if they were requested at the same time. */
function findAcknowledgements(backend: AlertmanagerBackend, alert: Alert): Acknowledgement[] {
  return backend.suppressionOf(alert).silencedBy.flatMap((id) => {
    const silence = backend.silences.get(id)
    // Most silences are not acknowledgements
    const acknowledgement = silence && acknowledgementOf(silence)
    return acknowledgement ? [acknowledgement] : []
  })
}
