// /api/promhive/backups: lets a client download the snapshots of all nodes of a hive through one of them.
// /api/promhive/verification: makes all nodes check their files.
import { PromhiveError } from '../../../core/base/errors.ts'
import { success, type ApiResponse } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import type { Handler, Route } from '../edge/routes.ts'
import type { AdminBackend } from './admin-routes.ts'
import type { Edge } from './backend.ts'
import { invalidParameter, isParameterTrue } from './parameters.ts'
import { requiredParameter } from './target-routes.ts'

type Operation = Readonly<{
  method: string
  /** Below /api/promhive/. */
  path: string
  run: (admin: AdminBackend, form: Form) => Promise<ApiResponse>
}>

/** Also served on a socket for the owner of an installation (src/server/backup-socket.ts). */
export const backupOperations: readonly Operation[] = [
  {
    method: 'POST',
    path: 'backups/start',
    // With `allow_gaps`, an incomplete backup is no error
    run: async (admin, form) => success(await admin.startBackup(isParameterTrue(form, 'allow_gaps'))),
  },
  {
    method: 'GET',
    path: 'backups/file',
    async run(admin, form) {
      const position = form.first('position') || '0'
      // Up to 15 digits are a safe integer
      if (!/^\d{1,15}$/.test(position)) throw invalidParameter('position', 'it must be a number of bytes')
      // Without `node`, the file is on this node.
      const piece = await admin.readBackup(
        requiredParameter(form, 'name'),
        form.first('node'),
        requiredParameter(form, 'path'),
        Number(position),
      )
      return { status: 200, contentType: 'application/octet-stream', body: [piece] }
    },
  },
  {
    method: 'POST',
    path: 'backups/end',
    async run(admin, form) {
      await admin.endBackup(requiredParameter(form, 'name'))
      return success(null)
    },
  },
  // A backup that meets a damaged block has the server repair it
  { method: 'GET', path: 'verification', run: async (admin) => success(await admin.verify('status')) },
  {
    method: 'POST',
    path: 'verification',
    async run(admin, form) {
      // `accept_losses` gives up the samples that cannot be repaired
      const action = isParameterTrue(form, 'accept_losses') ? 'acceptLosses' : 'start'
      return success(await admin.verify(action))
    },
  },
]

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
  return backupOperations.map(({ method, path, run }) => route(method, path, ({ form }) => run(backend.admin, form)))
}
