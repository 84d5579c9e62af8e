// Describes the paths for reports of availability.
import { availabilityPath, outagesPath } from '../../../../../protocols/http/availability/reports.ts'
import { objectivesPath } from '../../../../../protocols/http/availability/objectives.ts'
import { integer, listOf, text } from '../openapi-schemas.ts'
import { data, optional, required, typeNamed, type ApiTopic } from './own-operation.ts'

export const periodParameters = [
  optional('month', 'Such as `2026-12`.'),
  optional('days', 'The last so many days, including today. Default: 30.', integer),
  optional('since', 'The first day, such as `2026-12-24`, or a time as RFC 3339 or Unix seconds.'),
  optional('until', 'The last day, or the time of the end. Default: now.'),
  optional('timezone', 'Whose days and months are meant, such as `Europe/Berlin`. Default: UTC.'),
]
const targetText = 'The `id` or name of a target, the address with which it was added, or a machine.'

export const availability: ApiTopic = {
  title: 'Availability',
  description:
    'A period is a `month`, a number of `days`, or `since` and `until`. Times are in milliseconds. A request fails ' +
    'with status 500 if samples are known to be missing.',
  guide: 'availability.md',
  operations: [
    {
      methods: ['GET'],
      path: availabilityPath,
      right: 'read',
      summary: 'Report how available targets were',
      description: 'Gives the time up, down, in maintenance and unknown, in total and for each day.',
      parameters: [
        ...periodParameters,
        optional('target', `${targetText} Default: all.`, listOf(text)),
        optional('team', 'Only the targets of this team; empty for those without one.', listOf(text)),
        optional('kind', 'Only targets of this kind, such as `site`.', listOf(typeNamed('ReportedKind'))),
      ],
      response: data(typeNamed('AvailabilityReport')),
    },
    {
      methods: ['GET'],
      path: outagesPath,
      right: 'read',
      summary: 'List the outages of a target',
      description: 'The newest 1,000, with their causes and incidents.',
      parameters: [required('target', targetText), ...periodParameters],
      response: data(typeNamed('OutageList')),
    },
    {
      methods: ['GET'],
      path: objectivesPath,
      right: 'read',
      summary: 'List the objectives for requests',
      description: 'Gives the share of requests that have succeeded, and the remaining error budget.',
      parameters: [
        ...periodParameters,
        optional('team', 'Only the objectives of this team; empty for those without one.', listOf(text)),
      ],
      response: data(typeNamed('ObjectiveList')),
    },
  ],
}
