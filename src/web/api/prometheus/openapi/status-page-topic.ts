// Describes the paths that set up the status page and post its notes.
import { statusPagePath } from '../../../../../protocols/http/availability/status-page.ts'
import type { Parameter } from '../openapi-operation.ts'
import { flag, text } from '../openapi-schemas.ts'
import { data, optional, required, typeNamed, type ApiTopic, type OwnOperation } from './own-operation.ts'

const response = data(typeNamed('StatusPageSetup'))
const note = optional('note', 'The `id` of the note. Default: the only open one.')
const service = 'The name or `id` of a service.'

function change(path: string, summary: string, parameters: readonly Parameter[]): OwnOperation {
  const right = path.startsWith('notes') ? 'silence' : 'admin'
  return { methods: ['POST'], path: `${statusPagePath}/${path}`, right, summary, parameters, response }
}

export const statusPage: ApiTopic = {
  title: 'Status page',
  description:
    'These paths do what `promhive status-page` does. They take their parameters as a form too. Without an access ' +
    'file, notes need `--web.enable-silences` and other changes `--web.enable-target-editing`, or either needs ' +
    '`--web.enable-admin-api`.',
  guide: 'status-page.md',
  operations: [
    { methods: ['GET'], path: statusPagePath, right: 'read', summary: 'Show the setup of the status page', response },
    {
      methods: ['GET'],
      path: `${statusPagePath}/preview`,
      right: 'read',
      summary: 'Preview the status page',
      description: 'Works also while the page is off.',
      response: { 'text/html': text },
    },
    change('settings', 'Change how the status page looks', [
      optional('title', 'The heading of the page.'),
      optional('link', 'Where the title leads. Empty for nowhere.'),
      optional('logo', 'A PNG, JPEG, WebP or SVG image of up to 64 KiB, in base64. Empty for none.'),
      optional('timezone', 'That of its days and times, such as `Europe/Berlin`.'),
    ]),
    change('destinations', 'Choose where the status page is published', [
      optional('listen', 'An address such as `:8080`. Empty stops listening.'),
      optional('directory', 'The full path of a new or empty directory. Empty removes the page from it.'),
      optional('bucket', 'Whether to publish to the bucket of `--status-page.bucket-file`.', flag),
    ]),
    change('services', 'Add a service, or checks to a service', [
      required('name', 'The public name.'),
      required('target', 'The name or address of a target. May be repeated.'),
      optional('job', 'Tells targets of the same name apart.'),
      optional('team', 'Likewise. Empty means the target without a team.'),
    ]),
    change('services/rename', 'Rename a service', [required('service', service), required('name', 'Its new name.')]),
    change('services/remove', 'Remove a service, or one of its checks', [
      optional('service', service),
      optional('target', 'Removes only this check. Without `service`, from all services.'),
      optional('job', 'Tells targets of the same name apart.'),
      optional('team', 'Likewise. Empty means the target without a team.'),
    ]),
    change('notes', 'Post a note', [
      required('text', 'Plain text.'),
      optional('service', `${service} May be repeated.`),
    ]),
    change('notes/update', 'Add an update to a note', [note, required('text', 'Plain text.')]),
    change('notes/end', 'End a note', [note, optional('text', 'Its last text.')]),
    change('notes/remove', 'Remove a note with all its texts', [note]),
  ],
}
