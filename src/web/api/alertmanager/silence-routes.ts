// /api/v2/silences and /api/v2/silence/{id}. Source: alertmanager api/v2/api.go, api/v2/compat.go, openapi.yaml.
//
// A schedule, an extension of Promhive, is a silence that repeats.
import { isScheduleId, type ScheduleWarnings } from '../../../../protocols/http/schedules.ts'
import { isLabelName, printMatchers, type MatcherMode } from '../../../alerting/alertmanager/matching/matchers.ts'
import {
  silenceState,
  type Silence,
  type SilenceDraft,
  type SilenceState,
} from '../../../alerting/alertmanager/shared-state.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelsToObject, quote } from '../../../core/model/labels.ts'
import type { Matcher, MatchKind } from '../../../core/model/matcher.ts'
import { momentOf } from '../../../core/model/moment.ts'
import type { ApiResponse } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import { apiTime, empty, isTrueOrMissing, json, missingValue, wrongType } from './responses.ts'
import type { AlertmanagerBackend } from './backend.ts'
import { parseMatchersParameter } from './filters.ts'
import { JsonObject, readJson } from './json-body.ts'

type ListedSilence = Readonly<{ silence: Silence; state: SilenceState }>

const uuid = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i

function requireUuid(text: string): string {
  if (!uuid.test(text)) throw wrongType('silenceID', 'uuid', text, 'path')
  return text
}

export function silenceRoutes(backend: AlertmanagerBackend): Route[] {
  const { silences } = backend
  const path = '/api/v2/silence/:id'
  // The name of that path in the metrics of requests
  const label = '/api/v2/silence/{silenceID}'
  return [
    {
      methods: ['GET'],
      path: '/api/v2/silences',
      right: 'read',
      forTenants: true,
      handler: ({ form }) => json(listSilences(backend, form)),
    },
    {
      methods: ['POST'],
      path: '/api/v2/silences',
      right: 'silence',
      forTenants: true,
      ownBody: true,
      handler: async (request) => {
        const { caller, audited } = request
        const draft = readSilence(await readJson(request, 'silence'), backend)
        // A silence from this API has exactly one set of matchers
        const [matchers] = draft.matcherSets
        // `audited` has the fields of this request's line in the audit log
        audited['matchers'] = printMatchers(matchers!)
        // The id is '' for a new silence
        if (draft.id !== '') audited['replaces'] = draft.id
        const silenceID = await silences.set({ ...draft, createdBy: authorOf(caller, draft.createdBy) })
        audited['silence'] = silenceID
        return json({ silenceID })
      },
    },
    {
      methods: ['GET'],
      path,
      right: 'read',
      forTenants: true,
      label,
      handler: ({ parameters }) => {
        const silence = silences.get(requireUuid(parameters['id']!))
        return silence === null ? empty(404) : json(silenceJson(silence, backend.nowMs()))
      },
    },
    {
      methods: ['DELETE'],
      path,
      right: 'silence',
      forTenants: true,
      label,
      handler: async ({ parameters }) => {
        const id = requireUuid(parameters['id']!)
        // `silence add --schedule` prints the id of a schedule, which users then give to `silence expire`
        if (isScheduleId(id)) return endSchedule(backend, id)
        if (silences.get(id) === null) return empty(404)
        await silences.expire(id)
        return empty()
      },
    },
  ]
}

export async function endSchedule({ schedules }: AlertmanagerBackend, id: string): Promise<ApiResponse> {
  const { warnings } = await schedules.end(id)
  return warnings.length === 0 ? empty() : json({ warnings } satisfies ScheduleWarnings)
}

/**
 * A client can write any name into the request, so the authenticated name replaces it. `caller` is null if the server
 * has no access file, and its name is '' if it has sent no credentials.
 */
export function authorOf(caller: ApiRequest['caller'], givenName: string): string {
  if (caller === null) return givenName
  return caller.name || 'anonymous'
}

function refuse(why: string): never {
  throw new PromhiveError('BAD_REQUEST', `Failed to create silence: ${why}`)
}

export function readMatchers(silence: JsonObject, matcherMode: MatcherMode): Matcher[] {
  const matchers = silence.list('matchers').map((item, i): Matcher => {
    const matcher = new JsonObject(item, 'silence', `matchers.${i}.`)
    matcher.need('isRegex', 'name', 'value')
    const isEqual = matcher.flag('isEqual', { otherwise: true })
    const isRegex = matcher.flag('isRegex', { otherwise: false })
    const kind = matchKind({ isEqual, isRegex })
    const name = matcher.text('name')
    if (!isLabelName(name, matcherMode)) refuse(`invalid label matcher ${i}: invalid label name ${quote(name)}`)
    return { name, kind, value: matcher.text('value') }
  })
  if (matchers.length === 0) throw missingValue('matchers')
  return matchers
}

function matchKind({ isEqual, isRegex }: Readonly<{ isEqual: boolean; isRegex: boolean }>): MatchKind {
  if (isRegex) return isEqual ? '=~' : '!~'
  return isEqual ? '=' : '!='
}

function readSilence(body: unknown, { nowMs, matcherMode }: AlertmanagerBackend): SilenceDraft {
  const silence = new JsonObject(body, 'silence')
  silence.need('comment', 'createdBy', 'endsAt', 'matchers', 'startsAt')
  const matchers = readMatchers(silence, matcherMode)
  const startsAt = silence.time('startsAt')
  const endsAt = silence.time('endsAt')
  if (startsAt === null) throw missingValue('startsAt')
  if (endsAt === null) throw missingValue('endsAt')
  if (startsAt.ms >= endsAt.ms) refuse('start time must be before end time')
  if (endsAt.ms < nowMs()) refuse("end time can't be in the past")
  return {
    id: silence.text('id'),
    matcherSets: [matchers],
    startsAtMs: startsAt.ms,
    endsAtMs: endsAt.ms,
    createdBy: silence.text('createdBy'),
    comment: silence.text('comment'),
    annotations: labelsToObject(silence.pairs('annotations', { keepEmpty: true })),
  }
}

const stateOrder: Readonly<Record<SilenceState, number>> = { active: 0, pending: 1, expired: 2 }

/** Active silences by their end, then pending ones by their start, then expired ones, the most recent first. */
function byStateAndTime(a: ListedSilence, b: ListedSilence): number {
  if (a.state !== b.state) return stateOrder[a.state] - stateOrder[b.state]
  if (a.state === 'active') return a.silence.endsAtMs - b.silence.endsAtMs
  if (a.state === 'pending') return a.silence.startsAtMs - b.silence.startsAtMs
  return b.silence.endsAtMs - a.silence.endsAtMs
}

function listSilences({ silences, matcherMode, nowMs }: AlertmanagerBackend, form: Form): unknown[] {
  const matchers = parseMatchersParameter(form, 'filter', matcherMode)
  const now = nowMs()
  const isWanted = ({ silence, state }: ListedSilence): boolean => {
    // Each state is also a parameter, such as `expired=false`
    const showsState = isTrueOrMissing(form.first(state))
    return showsState && silence.matcherSets.some((set) => hasMatchers(set, matchers))
  }

  const withStates = Array.from(silences.all(), (silence) => ({ silence, state: silenceState(silence, now) }))
  const listed = withStates.filter(isWanted).sort(byStateAndTime)
  return listed.map(({ silence }) => silenceJson(silence, now))
}

/**
 * Whether the silence itself has these matchers: filters select by matchers, not by labels that the silence would
 * match.
 */
function hasMatchers(set: readonly Matcher[], wanted: readonly Matcher[]): boolean {
  return wanted.every(({ name, kind, value }) =>
    set.some((matcher) => matcher.name === name && matcher.kind === kind && matcher.value === value),
  )
}

function silenceJson(silence: Silence, nowMs: number) {
  const { id, matcherSets, startsAtMs, endsAtMs, updatedAtMs, createdBy, comment, annotations } = silence
  if (matcherSets.length > 1) {
    throw new PromhiveError(
      'INTERNAL',
      `silence '${id}' has multiple matcher sets which is not supported by this API version`,
    )
  }
  const formatTime = (ms: number): string => apiTime(momentOf(ms))
  return {
    id,
    status: { state: silenceState(silence, nowMs) },
    updatedAt: formatTime(updatedAtMs),
    ...(Object.keys(annotations).length > 0 && { annotations }),
    comment,
    createdBy,
    endsAt: formatTime(endsAtMs),
    matchers: (matcherSets[0] ?? []).map(matcherJson),
    startsAt: formatTime(startsAtMs),
  }
}

export function matcherJson({ name, kind, value }: Matcher) {
  return { isEqual: kind === '=' || kind === '=~', isRegex: kind === '=~' || kind === '!~', name, value }
}
