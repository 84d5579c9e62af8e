// Describes the paths for maintenance windows, and for the retention of availability.
import { keptAvailabilityPath } from '../../../../../protocols/http/availability/kept-availability.ts'
import { maintenancePath, unmarkPath } from '../../../../../protocols/http/availability/maintenance.ts'
import { flag } from '../openapi-schemas.ts'
import {
  adminApi,
  bareJson,
  data,
  inPath,
  optional,
  required,
  time,
  typeNamed,
  type ApiTopic,
} from './own-operation.ts'

export const maintenance: ApiTopic = {
  title: 'Maintenance',
  description:
    'Downtime in a maintenance window does not lower the availability. Times in bodies are in milliseconds. Without ' +
    'an access file, marking and unmarking need `--web.enable-silences`.',
  guide: 'maintenance.md',
  operations: [
    {
      methods: ['GET'],
      path: maintenancePath,
      right: 'read',
      summary: 'List maintenance windows',
      description: 'Includes those of silences, planned ones and unmarked ones.',
      parameters: [
        optional('start', 'Only those that end after this time.', time),
        optional('end', 'Only those that start before this time.', time),
      ],
      response: data(typeNamed('MaintenanceList')),
    },
    {
      methods: ['POST'],
      path: maintenancePath,
      right: 'silence',
      summary: 'Mark a time as maintenance',
      description: 'It mutes no alerts. Repeating the request adds no second window.',
      body: bareJson(typeNamed('MarkRequest')),
      response: data(typeNamed('ListedMaintenance')),
    },
    {
      methods: ['POST'],
      path: unmarkPath(':id'),
      right: 'silence',
      summary: 'Unmark a maintenance window',
      description: 'Its downtime counts again. Its silence goes on muting.',
      parameters: [inPath('id', 'The id of the window.')],
      body: bareJson(typeNamed('UnmarkRequest')),
      response: data(typeNamed('ListedMaintenance')),
    },
    {
      methods: ['GET'],
      path: keptAvailabilityPath,
      right: 'read',
      summary: 'Show the retention of availability',
      response: data(typeNamed('KeptAvailability')),
    },
    {
      methods: ['POST'],
      path: keptAvailabilityPath,
      right: 'admin',
      needs: adminApi,
      summary: 'Keep the series of availability for 400 days',
      description: 'Applies to all nodes of a hive.',
      parameters: [required('keep', 'With `false`, their samples beyond the retention are removed at once.', flag)],
      response: data(typeNamed('KeptAvailability')),
    },
  ],
}
