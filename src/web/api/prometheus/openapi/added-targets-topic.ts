// Describes the paths that add machines and checks.
import { addedTargetsPath } from '../../../../../protocols/http/targets/added-targets.ts'
import { flag } from '../openapi-schemas.ts'
import { bareJson, data, optional, required, typeNamed, type ApiTopic } from './own-operation.ts'

const common = { path: `/${addedTargetsPath}`, right: 'admin', needs: '--web.enable-target-editing' } as const
const body = bareJson(typeNamed('TargetSettings'))
const force = optional('force', 'With `true`, a target that is down is saved too.', flag)
const reference = [
  required('id', 'The `id` from the list.'),
  optional('version', 'The `version` from the list. If the target has changed since, the status is 412.'),
]

export const addedTargets: ApiTopic = {
  title: 'Added targets',
  description:
    'These paths do what `promhive add`, `remove` and `list` do, on the same files. A request without a password or ' +
    'token can try or change something only if it names the server by an IP address, as `localhost`, or as in ' +
    '`--web.external-url`.',
  guide: 'web.md#add-machines-and-checks',
  operations: [
    {
      ...common,
      methods: ['GET'],
      summary: 'List added targets',
      description: 'Leaves out the targets that can only be changed by editing a file.',
      response: data(typeNamed('AddedTargets')),
    },
    {
      ...common,
      methods: ['POST'],
      path: `${common.path}/try`,
      summary: 'Try a target',
      description: 'Contacts the target from the server that responds, and saves nothing.',
      parameters: [optional('id', 'The target that these settings would change, whose login is then used.')],
      body,
      response: data(typeNamed('TargetTrial')),
    },
    {
      ...common,
      methods: ['POST'],
      summary: 'Add a target',
      description: 'Tries the target, and saves it if it is up. A target that has been added before stays as it is.',
      parameters: [force],
      body,
      response: data(typeNamed('SavedTargets')),
    },
    {
      ...common,
      methods: ['PUT'],
      summary: 'Change an added target',
      description: 'Replaces all its settings, after a try. A new name gives it a new `id` and new series.',
      parameters: [
        ...reference,
        force,
        optional('renew_token', 'With `true`, a cron job gets a new token, and starts anew.', flag),
      ],
      body,
      response: data(typeNamed('SavedTargets')),
    },
    {
      ...common,
      methods: ['DELETE'],
      summary: 'Remove an added target',
      description: 'Its samples are kept.',
      parameters: reference,
      response: data(typeNamed('AddedTarget')),
    },
  ],
}
