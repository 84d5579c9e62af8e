// Describes the paths for incidents and blind spots, and those that Promhive adds to the Alertmanager.
//
// The OpenAPI document and docs/reference/api.md are generated from these topics.
import { described, flag, integer, listOf, mapOf, record, text } from '../openapi-schemas.ts'
import {
  adminApi,
  bareJson,
  configApi,
  data,
  inPath,
  number,
  optional,
  required,
  time,
  typeNamed,
  type ApiTopic,
} from './own-operation.ts'

const incidentFilters = [
  optional('start', 'Only incidents that were active at or after this time.', time),
  optional('end', 'Only incidents that were active at or before this time.', time),
  optional('match[]', 'Only incidents that match one of these selectors, such as `{alertname="Down"}`.', listOf(text)),
  optional('receiver', 'Only incidents of which this receiver was notified.'),
  optional(
    'state',
    'Only incidents in this state, such as `firing`. Default: all but `cleared`.',
    listOf(typeNamed('IncidentState')),
  ),
  optional(
    'undelivered',
    'Only incidents with a receiver that could not be notified; with `receiver`, that one.',
    flag,
  ),
]
const receiverTest = [
  required('receiver', 'The name of a receiver that a route uses.'),
  optional('integration', 'Only this integration: `slack`, or `slack[1]` for the second one.'),
  optional('label', 'A label of the test alert, as `NAME=VALUE`.', listOf(text)),
  optional('annotation', 'An annotation of the test alert, as `NAME=VALUE`.', listOf(text)),
  optional('resolved', 'Send the notification for a resolved alert.', flag),
]
const incidentId = inPath('id', 'The `id` of a listed incident.')
const timezone = optional('timezone', 'Such as `Europe/Berlin`. Default: UTC.')

export const incidents: ApiTopic = {
  title: 'Incidents',
  description: 'An incident is one alert, from pending to resolved. The embedded Alertmanager has these paths too.',
  guide: 'incidents.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/incidents',
      right: 'read',
      summary: 'List incidents',
      parameters: [
        ...incidentFilters,
        optional('limit', 'Maximum number of incidents, up to 1,000. Default: 100.', integer),
        optional('after', 'Continues the list after the incident with this `id`.'),
      ],
      response: data(typeNamed('IncidentList')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/incidents/summary',
      right: 'read',
      summary: 'Summarize incidents',
      parameters: [...incidentFilters, timezone],
      response: data(typeNamed('IncidentSummary')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/incidents/notifications',
      right: 'read',
      summary: 'Count the notifications of incidents',
      parameters: incidentFilters,
      response: data(typeNamed('NotificationCount')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/incidents/:id',
      right: 'read',
      summary: 'Show an incident',
      description: 'Responds with 404 if it is unknown, has expired, or belongs to another tenant.',
      parameters: [incidentId],
      response: data(typeNamed('Incident')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/incidents/:id/markdown',
      right: 'read',
      summary: 'Export an incident as Markdown',
      parameters: [incidentId, timezone],
      response: data(text),
    },
  ],
}

export const blindSpots: ApiTopic = {
  title: 'Blind spots',
  description:
    'A blind spot is something that the server should watch and does not, or a receiver that it cannot notify.',
  guide: 'blind-spots.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/blind-spots',
      right: 'read',
      summary: 'List blind spots',
      description: 'Lists up to 100 of each kind. `omitted` counts the rest. `notes` notify nobody.',
      response: bareJson(typeNamed('BlindSpotsResponse')),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/blind-spots/:id/dismiss',
      right: 'silence',
      needs: '--web.enable-silences',
      summary: 'Dismiss a blind spot',
      description: 'Says that its subject is gone on purpose. Responds with 404 if it is not listed.',
      parameters: [inPath('id', 'The `id` of a blind spot.')],
      response: data(typeNamed('BlindSpot')),
    },
  ],
}

const fingerprint = inPath('fingerprint', 'The fingerprint of a firing alert, from `/api/v2/alerts`.')

const scheduleId = inPath('id', 'The `id` of a schedule.')

const alertGroup = record({
  group: text,
  receiver: text,
  labels: mapOf(text),
  'owner?': described(mapOf(text), 'The tenant whose saved routes have made the group.'),
  'mutedBy?': described(listOf(text), 'The time intervals that mute the group now.'),
  nextLookAt: described(text, 'The time of the next flush.'),
})

const matchingRoute = record({
  receiver: text,
  way: described(listOf(text), 'The matchers of each route, from the root.'),
  groupBy: listOf(text),
  groupWaitMs: number,
  groupIntervalMs: number,
  repeatIntervalMs: number,
  muteTimeIntervals: listOf(text),
  activeTimeIntervals: listOf(text),
})

const section = described({ type: 'object' }, 'As in alertmanager.yml.')
const routingOutline = record({
  route: section,
  'inhibit_rules?': listOf(section),
  'time_intervals?': listOf(section),
  'mute_time_intervals?': listOf(section),
  receivers: listOf(section),
})

export const alertmanager: ApiTopic = {
  title: 'Alertmanager',
  description:
    'A server passes these requests on to its embedded Alertmanager, unless that has its own web ' +
    'configuration. At the address of an Alertmanager, leave out `/alertmanager`; no flags are needed there. ' +
    'Responses have no envelope.',
  guide: 'alertmanager.md',
  operations: [
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/decisions',
      right: 'read',
      summary: 'Explain the notifications of an alert',
      description: 'Says which receivers were notified, which were not, and why.',
      parameters: [
        optional('filter', 'A matcher, such as `alertname="Down"`. Either this or `group` is required.', listOf(text)),
        optional('group', 'The key of a group, as in `groupKey` of a webhook.'),
      ],
      response: bareJson(typeNamed('DecisionsResponse')),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/history',
      right: 'read',
      summary: 'List recent notifications',
      description: 'Also lists those that were held back. Returns the newest 200.',
      parameters: [
        optional('decision', 'Only this kind, such as `sent` or `failed`.', listOf(text)),
        optional('search', 'Words that must all occur in the receiver, the reason or the labels.'),
      ],
      response: bareJson(typeNamed('HistoryResponse')),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/groups',
      right: 'read',
      summary: 'List groups of alerts',
      description: '`nextLookAt` is the time of the next flush.',
      response: bareJson(listOf(alertGroup)),
    },
    {
      methods: ['POST'],
      path: '/alertmanager/api/promhive/groups/flush',
      right: 'admin',
      needs: adminApi,
      summary: 'Flush a group now',
      description: 'Notifies without waiting for `group_wait` or `group_interval`.',
      parameters: [required('group', 'The key of the group.')],
      response: bareJson(listOf(alertGroup)),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/deliveries',
      right: 'read',
      summary: 'List the last deliveries',
      description: 'Has each integration of the receivers that routes use. In a hive, it covers all nodes.',
      response: bareJson(typeNamed('DeliveriesResponse')),
    },
    {
      methods: ['POST'],
      path: '/alertmanager/api/promhive/receivers/test',
      right: 'admin',
      needs: '--web.enable-silences',
      summary: 'Test a receiver',
      description:
        'Makes one attempt for each integration. A failed attempt is reported in `error`, with status 200, and does not make the receiver failing.',
      parameters: receiverTest,
      response: bareJson(typeNamed('ReceiverTestResponse')),
    },
    {
      methods: ['POST'],
      path: '/alertmanager/api/promhive/config/test',
      right: 'configure',
      needs: configApi,
      summary: 'Test a saved receiver',
      parameters: receiverTest,
      response: bareJson(typeNamed('ReceiverTestResponse')),
    },
    {
      methods: ['POST'],
      path: '/alertmanager/api/promhive/alerts/:fingerprint/acknowledgement',
      right: 'silence',
      needs: '--web.enable-silences',
      summary: 'Acknowledge an alert',
      description:
        'The body has `name` (up to 200 characters), and optionally `note` (2,000), `duration` (default: `1d`) ' +
        'and `alertStartsAt`, with which a later incident gets 404. A second request changes nothing, and returns ' +
        'the first acknowledgement. An access file or the admin API makes the flag unnecessary.',
      parameters: [fingerprint],
      body: bareJson(typeNamed('AcknowledgementRequest')),
      response: bareJson(typeNamed('AcknowledgementResponse')),
    },
    {
      methods: ['DELETE'],
      path: '/alertmanager/api/promhive/alerts/:fingerprint/acknowledgement',
      right: 'silence',
      needs: '--web.enable-silences',
      summary: 'Withdraw an acknowledgement',
      parameters: [fingerprint],
      response: {},
    },
    {
      methods: ['POST'],
      path: '/alertmanager/api/promhive/schedules',
      right: 'silence',
      needs: '--web.enable-silences',
      summary: 'Add a scheduled silence',
      description:
        'The body has `matchers`, `createdBy` and `comment` as for a silence, `cron` and `duration`, and optionally ' +
        '`timezone` (default: UTC), `firstDay`, `lastDay` and `annotations`. Each window becomes an ordinary silence.',
      body: bareJson(typeNamed('ScheduleRequest')),
      response: bareJson(typeNamed('ScheduleResponse')),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/schedules',
      right: 'read',
      summary: 'List schedules',
      description: 'Each has its next three windows, including a current one, and any skips and warnings.',
      response: bareJson(listOf(typeNamed('ScheduleResponse'))),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/schedules/preview',
      right: 'read',
      summary: 'Preview a schedule',
      description: 'Returns the next three windows, or status 400 with the reason why the schedule is invalid.',
      parameters: [
        required('cron', 'When windows start, such as `0 2 * * SUN`.'),
        required('duration', 'The length of each window, such as `2h`.'),
        timezone,
        optional('firstDay', 'The first day on which a window may start, such as `2027-03-01`.'),
        optional('lastDay', 'The last such day.'),
      ],
      response: bareJson(typeNamed('SchedulePreviewResponse')),
    },
    {
      methods: ['POST'],
      path: '/alertmanager/api/promhive/schedules/:id/skip',
      right: 'silence',
      needs: '--web.enable-silences',
      summary: 'Skip a window of a schedule',
      description:
        '`startsAt` chooses among the next 100 windows, by the start or by a day such as `2027-03-01`. The body `{}` ' +
        'skips the current or else the next one.',
      parameters: [scheduleId],
      body: bareJson(typeNamed('SkipRequest')),
      response: bareJson(typeNamed('SkipResponse')),
    },
    {
      methods: ['DELETE'],
      path: '/alertmanager/api/promhive/schedules/:id',
      right: 'silence',
      needs: '--web.enable-silences',
      summary: 'End a schedule',
      description: 'Also ends its current window. If the disk cannot be written, the response has `warnings`.',
      parameters: [scheduleId],
      response: {},
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/receivers',
      right: 'read',
      summary: 'Find the receivers of an alert',
      parameters: [required('labels', 'The labels of the alert, as a JSON object.')],
      response: bareJson(listOf(matchingRoute)),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/routes',
      right: 'read',
      summary: 'Show the routes',
      description:
        'Also returns inhibition rules and time intervals. Of receivers, it has only the kinds of integrations.',
      response: bareJson(routingOutline),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/notices',
      right: 'read',
      summary: 'List problems of the Alertmanager',
      response: bareJson(listOf(record({ text, active: flag, 'details?': listOf(text), 'manual?': text }))),
    },
    {
      methods: ['GET'],
      path: '/alertmanager/api/promhive/config',
      right: 'configure',
      needs: configApi,
      summary: 'Show the saved routes of a tenant',
      description: 'This path exists only at the address of the server.',
      parameters: [optional('version', 'An earlier version. Default: the current one.')],
      response: bareJson(typeNamed('SavedRoutesData')),
    },
  ],
}
