// Passes requests on to the embedded Alertmanager, under the paths that it has in Mimir.
//
// Mimir's /api/v1/alerts is a tenant's Alertmanager configuration, but Prometheus' is the list of alerts. So clients of
// Mimir get the base URL /mimir, and also the root if a route prefix has moved Prometheus' API away from there.
import { receiverTestPath, savedReceiverTestPath } from '../../../../protocols/http/deliveries.ts'
import { acknowledgementPath } from '../../../../protocols/http/acknowledgements.ts'
import { schedulePath, scheduleSkipPath, schedulesPath } from '../../../../protocols/http/schedules.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { plainError } from '../edge/envelope.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import type { Edge } from './backend.ts'

/** The status is 501, because Mimir's clients read 404 as "this tenant has no configuration" and hide the message. */
const noAlertmanagerRoute: Route = {
  methods: ['GET', 'POST', 'DELETE'],
  path: '/mimir/api/v1/alerts',
  right: 'configure',
  forTenants: true,
  handler: () =>
    plainError(
      501,
      'routes and receivers cannot be saved here. With the Helm chart, create an AlertmanagerConfig in the namespace of the team. ' +
        'Otherwise, start this server with --alertmanager.config.file, and without a separate --alertmanager.web.config.file',
    ),
}

export function alertmanagerRoutes({ backend: { alertmanager }, options }: Pick<Edge, 'backend' | 'options'>): Route[] {
  // `alertmanager` looks up the embedded Alertmanager's handler for `‹right› ‹method› ‹path›`. It is null if there is
  // no embedded Alertmanager, or if that has a web configuration of its own
  if (alertmanager === null) return [noAlertmanagerRoute]

  // A route at `base + path` that calls the Alertmanager's handler for `path`. The flags that enable the right `gate`
  // enable the route
  const forward = (base: string, method: string, path: string, right: Route['right'], gate = right): Route => ({
    methods: [method],
    path: base + path,
    label: base + path.replace('*', '*path'),
    right,
    forTenants: right !== 'admin',
    // The Alertmanager's handlers read their bodies themselves, except those for admins, which take a form
    ownBody: method === 'POST' && right !== 'admin',
    api: right === 'read',
    // Alertmanager allows no other origin by default
    needsNamedOrigin: true,
    handler: (request) => {
      demandEnabled(options, gate, request)
      const handlerPath = path === '/*' ? `/${request.parameters['*'] ?? ''}` : path
      const handler = alertmanager(`${right} ${method} ${handlerPath}`)
      return handler?.(request) ?? plainError(404, '404 page not found')
    },
  })
  const apiRoutesBelow = (base: string): Route[] => [
    forward(base, 'POST', '/api/v2/alerts', 'write'),
    forward(base, 'POST', '/api/v2/silences', 'silence'),
    forward(base, 'GET', '/api/v2/silence/:id', 'read'),
    forward(base, 'DELETE', '/api/v2/silence/:id', 'silence'),
    forward(base, 'GET', '/*', 'read'),
  ]
  const configPath = '/api/v1/alerts'

  return [
    ...apiRoutesBelow('/alertmanager').map((route) => ({
      ...route,
      alsoAtRoot: !options.routePrefix.startsWith('/alertmanager'),
    })),
    forward('/alertmanager', 'POST', '/api/promhive/groups/flush', 'admin'),
    // A test deletes nothing, so it needs no admin API. With an access file, it still needs the right `admin`
    forward('/alertmanager', 'POST', `/${receiverTestPath}`, 'admin', 'silence'),
    { ...forward('/alertmanager', 'POST', `/${savedReceiverTestPath}`, 'configure'), ownBody: false },
    ...['POST', 'DELETE'].map((method) =>
      forward('/alertmanager', method, `/${acknowledgementPath(':fingerprint')}`, 'silence'),
    ),
    forward('/alertmanager', 'POST', `/${schedulesPath}`, 'silence'),
    forward('/alertmanager', 'POST', `/${scheduleSkipPath(':id')}`, 'silence'),
    forward('/alertmanager', 'DELETE', `/${schedulePath(':id')}`, 'silence'),
    forward('/alertmanager', 'GET', '/api/promhive/config', 'configure'),
    ...apiRoutesBelow('/mimir/alertmanager'),
    ...['GET', 'POST', 'DELETE'].map((method) => ({
      ...forward('/mimir', method, configPath, 'configure'),
      alsoAtRoot: true,
      pathAtRoot: configPath,
    })),
  ]
}

/** Throws unless the server's flags or its access file allow requests with this right at the server's address. */
function demandEnabled(options: Edge['options'], right: Route['right'], { caller, path }: ApiRequest): void {
  if (right === 'read') return
  if (right === 'configure') {
    if (options.enableConfigApi) return
    throw new PromhiveError(
      'FORBIDDEN',
      'routes and receivers cannot be saved here: start this server with --web.enable-config-api',
    )
  }

  // Permission to read the server does not include permission to silence or send alerts. But with an access file, the
  // request has a caller, whose right has already been checked.
  const isGrantedByAccessFile = right !== 'admin' && caller !== null
  if (options.enableAdminApi || isGrantedByAccessFile) return
  if (right === 'silence' && options.enableSilences) return

  const flag = right === 'silence' ? '--web.enable-silences' : '--web.enable-admin-api'
  throw new PromhiveError(
    'UNAVAILABLE',
    `${refusalOpening(right, path)} the Alertmanager’s own address; start this server with ${flag} to use this one as well`,
  )
}

function refusalOpening(right: Route['right'], path: string): string {
  if (path.endsWith(receiverTestPath)) return 'receivers are tested at'
  if (right === 'silence') return 'silences are set at'
  return right === 'write' ? 'alerts are sent to' : 'this is done at'
}
