// /api/v2/status, /api/v2/receivers, /api/promhive/notices, the remaining response of API v1, and the endpoints for
// managing the process.
// Source: alertmanager api/v2/api.go, api/v1_deprecation_router.go, httpserver/httpserver.go.
import { describeZoneData } from '../../../core/base/time-zone.ts'
import { labelsFromObject } from '../../../core/model/labels.ts'
import { momentOf } from '../../../core/model/moment.ts'
import { matchesAll } from '../../../alerting/alertmanager/matching/matchers.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { FamilyWriter, writtenContentTypes, writtenFormat } from '../../../../protocols/exposition/write.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import { plain, plainError } from '../edge/envelope.ts'
import type { ApiRequest, Route } from '../edge/routes.ts'
import { apiTime, json } from './responses.ts'
import { allReceivers, type AlertmanagerBackend } from './backend.ts'
import { requireMember } from './drained-node.ts'
import { parseMatchersParameter } from './filters.ts'

export type VersionInfo = Readonly<
  Record<'version' | 'revision' | 'branch' | 'buildUser' | 'buildDate' | 'goVersion', string>
>

export function statusRoutes(backend: AlertmanagerBackend, versionInfo: VersionInfo): Route[] {
  const status = () => {
    const { branch, buildDate, buildUser, goVersion, revision, version } = versionInfo
    return {
      cluster: clusterJson(backend),
      config: { original: backend.configYaml },
      timeZoneData: describeZoneData(),
      uptime: apiTime(momentOf(backend.startedMs)),
      versionInfo: { branch, buildDate, buildUser, goVersion, revision, version },
    }
  }
  return [
    { methods: ['GET'], path: '/api/v2/status', right: 'read', forTenants: true, handler: () => json(status()) },
    // Entries have the same shape as those of Prometheus' /api/v1/notifications, so that the web application can show
    // both in the same way
    {
      methods: ['GET'],
      path: '/api/promhive/notices',
      right: 'read',
      forTenants: true,
      handler: ({ caller }) => json(noticesJson(backend, caller)),
    },
    {
      methods: ['GET'],
      path: '/api/v2/receivers',
      right: 'read',
      forTenants: true,
      handler: ({ form }) => {
        const matchers = parseMatchersParameter(form, 'receiver_matchers', backend.matcherMode)
        const receivers = allReceivers(backend).filter(({ labels }) => matchesAll(matchers, labelsFromObject(labels)))
        return json(receivers.map(({ name, labels }) => ({ labels, name })))
      },
    },
    {
      methods: ['GET', 'POST', 'PUT', 'DELETE'],
      readsOnly: true,
      path: '/api/v1/*',
      right: 'login',
      handler: () =>
        json(
          { status: 'deprecated', error: 'Alertmanager has no API v1 since version 0.27: API v2 has the same routes' },
          410,
        ),
    },
  ]
}

function clusterJson({ peer }: AlertmanagerBackend) {
  if (peer.status() === 'disabled') return { peers: [], status: 'disabled' }
  return {
    name: peer.name,
    peers: peer.members().map(({ address, name }) => ({ address, name })),
    status: peer.status(),
  }
}

/** Notices are current problems of the server. `manual` is the topic of the manual that explains one. */
function noticesJson({ notices }: AlertmanagerBackend, caller: ApiRequest['caller']) {
  // Without an access file, `caller` is null, and everybody sees the details
  const maySeeDetails = (): boolean => caller?.may('admin') ?? true
  return Array.from(notices, ([text, { details, manual }]) => ({
    text,
    active: true,
    ...(details.length > 0 && maySeeDetails() && { details }),
    ...(manual !== undefined && { manual }),
  }))
}

/** The routes for health, readiness, reloading and metrics. */
export function processRoutes(
  backend: AlertmanagerBackend,
  gatherMetrics: () => Promise<readonly MetricFamily[]>,
): Route[] {
  const writer = new FamilyWriter()
  const ready = (text: string) => {
    // Throws on a node that was drained from its hive, so that load balancers avoid it
    requireMember(backend)
    return plain(200, text)
  }
  return [
    { methods: ['GET'], path: '/-/healthy', right: 'none', handler: () => plain(200, 'OK') },
    { methods: ['HEAD'], path: '/-/healthy', right: 'none', handler: () => plain(200, '') },
    { methods: ['GET'], path: '/-/ready', right: 'none', handler: () => ready('OK') },
    { methods: ['HEAD'], path: '/-/ready', right: 'none', handler: () => ready('') },
    {
      methods: ['POST'],
      path: '/-/reload',
      right: 'admin',
      reloadsAccess: true,
      handler: async () => {
        try {
          await backend.reload()
          return { status: 200, contentType: '', body: '' }
        } catch (thrown) {
          return plainError(500, `failed to reload config: ${messageOf(thrown)}`)
        }
      },
    },
    {
      methods: ['GET'],
      path: '/metrics',
      right: 'read',
      compress: true,
      handler: async ({ header }) => {
        const format = writtenFormat(header('accept'))
        const families = await gatherMetrics()
        return { status: 200, contentType: writtenContentTypes[format], body: [writer.write(families, format)] }
      },
    },
  ]
}
