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
const withoutAlertmanager: Route = {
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
  if (alertmanager === null) return [withoutAlertmanager]
  const demandEnabled = (right: Route['right'], { caller }: ApiRequest): void => {
    if (right === 'configure' && !options.enableConfigApi)
      throw new PromhiveError(
        'FORBIDDEN',
        'routes and receivers cannot be saved here: start this server with --web.enable-config-api',
      )
    // Permission to read the server does not include permission to silence or send alerts, unless an access file has
    // granted it.
    if (right === 'read' || right === 'configure' || options.enableAdminApi || (right !== 'admin' && caller !== null))
      return
    if (right === 'silence' && options.enableSilences) return
    const flag = right === 'silence' ? '--web.enable-silences' : '--web.enable-admin-api'
    const what =
      right === 'silence' ? 'silences are set at' : right === 'write' ? 'alerts are sent to' : 'this is done at'
    throw new PromhiveError(
      'UNAVAILABLE',
      `${what} the Alertmanager’s own address; start this server with ${flag} to use this one as well`,
    )
  }
  // A route at `base + path` that calls the Alertmanager's handler for `path`
  const forward = (base: string, method: string, path: string, right: Route['right']): Route => ({
    methods: [method],
    path: base + path,
    label: base + path.replace('*', '*path'),
    right,
    forTenants: right !== 'admin',
    // These handlers read their bodies themselves. Those for admins take a form, which the server parses
    ownBody: method === 'POST' && right !== 'admin',
    api: right === 'read',
    handler: (request) => {
      demandEnabled(right, request)
      const handler = alertmanager(`${right} ${method} ${path === '/*' ? `/${request.parameters['*'] ?? ''}` : path}`)
      return handler?.(request) ?? plainError(404, '404 page not found')
    },
  })
  const apiAt = (base: string): Route[] => [
    forward(base, 'POST', '/api/v2/alerts', 'write'),
    forward(base, 'POST', '/api/v2/silences', 'silence'),
    forward(base, 'GET', '/api/v2/silence/:id', 'read'),
    forward(base, 'DELETE', '/api/v2/silence/:id', 'silence'),
    forward(base, 'GET', '/*', 'read'),
  ]
  const configPath = '/api/v1/alerts'
  return [
    ...apiAt('/alertmanager').map((route) => ({
      ...route,
      alsoAtRoot: !options.routePrefix.startsWith('/alertmanager'),
    })),
    forward('/alertmanager', 'POST', '/api/promhive/groups/flush', 'admin'),
    forward('/alertmanager', 'POST', `/${receiverTestPath}`, 'admin'),
    { ...forward('/alertmanager', 'POST', `/${savedReceiverTestPath}`, 'configure'), ownBody: false },
    ...['POST', 'DELETE'].map((method) =>
      forward('/alertmanager', method, `/${acknowledgementPath(':fingerprint')}`, 'silence'),
    ),
    forward('/alertmanager', 'POST', `/${schedulesPath}`, 'silence'),
    forward('/alertmanager', 'POST', `/${scheduleSkipPath(':id')}`, 'silence'),
    forward('/alertmanager', 'DELETE', `/${schedulePath(':id')}`, 'silence'),
    forward('/alertmanager', 'GET', '/api/promhive/config', 'configure'),
    ...apiAt('/mimir/alertmanager'),
    ...['GET', 'POST', 'DELETE'].map((method) => ({
      ...forward('/mimir', method, configPath, 'configure'),
      alsoAtRoot: true,
      pathAtRoot: configPath,
    })),
  ]
}
