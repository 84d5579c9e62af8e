// The three programs of the HTTP twin. Each needs the same flags and files in upstream's version and in ours.
import { referenceProgram } from '../reference.ts'
import type { Call } from './requests.ts'

export type Program = Readonly<{
  command: string
  upstream: string
  config: object
  flags: (directory: string) => string[]
  /** Requests with valid parameters for upstream's routes. Each is tried with all methods and spellings. */
  routes: readonly Omit<Call, 'method'>[]
  /** Each is tried with all habits, in this order. `shows` is a part of the response. */
  calls: readonly (Call & Readonly<{ shows?: string }>)[]
}>

const paths = (prefix: string, names: string, query?: string) =>
  names.split(/\s+/).map((name) => ({ path: prefix + name, query }))
const commonRoutes = [{ path: '/' }, ...paths('/', 'metrics -/healthy -/ready -/reload -/quit unknown')]
const commonCalls = [
  { method: 'GET', path: '/-/healthy' },
  { method: 'GET', path: '/metrics', shows: '# TYPE ' },
  { method: 'OPTIONS', path: '/' },
  { method: 'OPTIONS', path: '*' },
]

const server: Program = {
  command: 'serve',
  upstream: referenceProgram,
  config: {},
  flags: (directory) => [
    `--config.file=${directory}/config.yml`,
    `--storage.tsdb.path=${directory}/data`,
    '--web.enable-admin-api',
  ],
  routes: [
    ...commonRoutes,
    ...paths('/', 'version federate consoles/x debug/pprof/cmdline'),
    ...paths('/api/v1/', 'query query_range query_exemplars format_query parse_query', 'query=up&start=1&end=2&step=1'),
    ...paths('/api/v1/', 'series labels label/job/values admin/tsdb/delete_series', 'match[]=up'),
    ...paths(
      '/api/v1/',
      'targets targets/metadata scrape_pools metadata rules alerts alertmanagers notifications features',
    ),
    ...paths('/api/v1/', 'read write otlp/v1/metrics admin/tsdb/clean_tombstones admin/tsdb/snapshot'),
    ...paths('/api/v1/status/', 'config flags runtimeinfo buildinfo tsdb tsdb/blocks walreplay'),
  ],
  calls: [
    ...commonCalls,
    { method: 'GET', path: '/api/v1/query', query: 'query=absent(x{city="北京à"})', shows: '"北京à"' },
    { method: 'GET', path: '/api/v1/query', query: 'query=absent(x{a=`^|\\<#>`})', shows: '"result":[{' },
    {
      method: 'POST',
      path: '/api/v1/query',
      type: 'application/x-www-form-urlencoded',
      body: 'query=6*7',
      shows: '"42"',
    },
  ],
}

const json = (path: string, body: unknown) => ({ path, type: 'application/json', body: JSON.stringify(body) })
const alerts = json('/api/v2/alerts', [{ labels: { alertname: 'Disk', city: 'Рим' } }])
export const silence = json('/api/v2/silences', {
  matchers: [{ name: 'quiet', value: 'yes', isRegex: false }],
  startsAt: '2020-01-01T00:00:00Z',
  endsAt: '2100-01-01T00:00:00Z',
  createdBy: 'ann',
  comment: 'maintenance',
})

export const alertmanager: Program = {
  command: 'alertmanager',
  upstream: process.env['ALERTMANAGER'] ?? 'prometheus-alertmanager',
  config: {
    route: {
      receiver: 'base',
      group_by: ['alertname'],
      routes: [
        { matchers: ['team=a'], receiver: 'a', continue: true },
        { matchers: ['team=~"a|b"'], receiver: 'b' },
      ],
    },
    inhibit_rules: [{ source_matchers: ['severity=critical'], target_matchers: ['severity=warning'] }],
    receivers: [{ name: 'base' }, { name: 'a' }, { name: 'b' }],
  },
  flags: (directory) => [
    `--config.file=${directory}/config.yml`,
    `--storage.path=${directory}/data`,
    '--cluster.listen-address=',
  ],
  routes: [
    ...commonRoutes,
    alerts,
    silence,
    ...paths('/api/v2/', 'alerts/groups status receivers silence/00000000-0000-4000-8000-000000000000'),
  ],
  calls: [
    ...commonCalls,
    { method: 'POST', ...alerts },
    { method: 'POST', ...silence, shows: 'silenceID' },
    { method: 'GET', path: '/api/v2/alerts/', query: 'filter=city="Рим"', shows: '"Disk"' },
  ],
}

const pushgateway: Program = {
  command: 'pushgateway',
  upstream: 'prometheus-pushgateway',
  config: {},
  flags: () => ['--persistence.file=', '--web.enable-admin-api'],
  routes: [
    ...commonRoutes,
    ...paths('/', 'status api/v1/status api/v1/metrics api/v1/admin/wipe'),
    ...paths('/metrics/', 'job/a job/a/instance/b job@base64/YWJj').map((route) => ({ ...route, body: 'done 1\n' })),
  ],
  calls: [
    ...commonCalls,
    { method: 'PUT', path: '/metrics/job/a', body: 'done 1\n' },
    { method: 'POST', path: '/metrics/job/büro', body: 'done 1\n' },
    { method: 'POST', path: '/metrics/job/a;b/room/#1', body: 'done 1\n' },
    { method: 'GET', path: '/api/v1/metrics', shows: '"büro"' },
    { method: 'GET', path: '/api/v1/metrics', shows: '"#1"' },
    { method: 'DELETE', path: '/metrics/job/büro' },
  ],
}

export const programs = [server, alertmanager, pushgateway]
