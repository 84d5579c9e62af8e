// /api/promhive/backups: lets a client download the snapshots of all nodes of a hive through one of them.
// /api/promhive/verification: makes all nodes check their files.
import { PromhiveError } from '../../../core/base/errors.ts'
import { success } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import type { Handler, Route } from '../edge/routes.ts'
import type { Edge } from './backend.ts'
import { invalidParameter } from './parameters.ts'
import { requiredParameter } from './target-routes.ts'

function isParameterTrue(form: Form, name: string): boolean {
  const value = form.first(name)
  if (!['', 'true', 'false'].includes(value)) throw invalidParameter(name, 'it must be true or false')
  return value === 'true'
}

export function backupRoutes({ backend, options }: Edge): Route[] {
  const route = (method: string, path: string, handler: Handler): Route => ({
    methods: [method],
    path: `/api/promhive/${path}`,
    right: 'admin',
    api: true,
    compress: false,
    serverOnly: true,
    handler(request) {
      if (options.enableAdminApi) return handler(request)
      const feature = path === 'verification' ? 'verifications' : 'backups'
      throw new PromhiveError(
        'UNAVAILABLE',
        `${feature} are part of the admin API: start this server with --web.enable-admin-api`,
      )
    },
  })
  return [
    // With `allow_gaps`, an incomplete backup is no error
    route('POST', 'backups/start', async ({ form }) =>
      success(await backend.admin.startBackup(isParameterTrue(form, 'allow_gaps'))),
    ),
    route('GET', 'backups/file', async ({ form }) => {
      const position = form.first('position') || '0'
      // Up to 15 digits are a safe integer
      if (!/^\d{1,15}$/.test(position)) throw invalidParameter('position', 'it must be a number of bytes')
      // Without `node`, the file is on this node.
      const piece = await backend.admin.readBackup(
        requiredParameter(form, 'name'),
        form.first('node'),
        requiredParameter(form, 'path'),
        Number(position),
      )
      return { status: 200, contentType: 'application/octet-stream', body: [piece] }
    }),
    route('POST', 'backups/end', async ({ form }) => {
      await backend.admin.endBackup(requiredParameter(form, 'name'))
      return success(null)
    }),
    route('GET', 'verification', async () => success(await backend.admin.verify('status'))),
    route('POST', 'verification', async ({ form }) => {
      // `accept_losses` gives up the samples that cannot be repaired
      const action = isParameterTrue(form, 'accept_losses') ? 'acceptLosses' : 'start'
      return success(await backend.admin.verify(action))
    }),
  ]
}
