// A server that runs all three programs and uses each feature once. Every step states what an undisturbed server does,
// and may be repeated.
import { readdirSync, readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { client } from '../access/mock-provider.ts'
import { caCertificate } from '../certificates.ts'
import { nanos, requestOf } from '../otlp.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import type { ServerHome } from '../server.ts'
import type { Services } from './services.ts'

export type Addresses = Readonly<{ server: string; alertmanager: string; pushgateway: string }>
export type Steps = Readonly<Record<string, () => unknown>>

/** The time of the samples in the block with which the server starts. */
export const backfilledSeconds = Math.floor(Date.now() / 1000) - 86_400
export const backfilled =
  ['kept', 'deleted'].map((fate) => `backfilled{fate="${fate}"} 1 ${backfilledSeconds}\n`).join('') + '# EOF\n'

const rulesOf = (...rules) => ({ name: 'g', interval: '300ms', rules })

export function filesOf({ ports, provider }: Services, home: string): Record<string, string> {
  const at = (name) => `127.0.0.1:${ports[name]}`
  const job = { scheme: 'https', tls_config: { ca_file: 'ca.pem' }, authorization: { credentials_file: 'token' } }
  const files = {
    'prometheus.yml': {
      global: {
        scrape_interval: '300ms',
        evaluation_interval: '300ms',
        external_labels: { site: 'a' },
        query_log_file: 'queries.log',
      },
      rule_files: ['rules/*.yml', 'plain-rules.yml'],
      scrape_config_files: ['jobs/*.yml'],
      scrape_configs: [{ job_name: 'file', ...job, file_sd_configs: [{ files: ['targets/*.json'] }] }],
      remote_write: [{ url: `http://${at('write')}`, queue_config: { batch_send_deadline: '100ms' } }],
      tracing: { endpoint: at('traces'), client_type: 'http', insecure: true, sampling_fraction: 1 },
    },
    'jobs/http.yml': {
      scrape_configs: [
        {
          job_name: 'http',
          scheme: 'https',
          http_sd_configs: [{ url: `http://${at('discovery')}`, refresh_interval: '1s' }],
        },
      ],
    },
    'targets/a.json': [{ targets: [`localhost:${ports.target}`] }],
    'rules/a.yml': { groups: [rulesOf({ alert: 'Scraped', expr: 'scraped' })] },
    'plain-rules.yml': {
      groups: [
        rulesOf({ record: 'recorded', expr: 'vector(1)' }),
        { name: 'paused', rules: [{ record: 'paused', expr: 'vector(1)' }] },
      ],
    },
    'alertmanager.yml': {
      templates: ['templates/*.tmpl'],
      route: { receiver: 'all', group_by: ['alertname'], group_wait: '0s', group_interval: '1s' },
      receivers: [
        {
          name: 'all',
          webhook_configs: [{ url: `https://${at('webhook')}` }],
          email_configs: [
            {
              to: 'a@example.org',
              from: 'b@example.org',
              smarthost: at('mail'),
              require_tls: false,
              html: '{{ template "own" . }}',
            },
          ],
        },
      ],
    },
    'templates/own.tmpl': '{{ define "own" }}mail of {{ .CommonLabels.alertname }}{{ end }}',
    'access.yml': {
      oidc: { issuer: provider.issuer, client_id: client.id, client_secret_file: 'client-secret' },
      jwt: [{ issuer: provider.issuer, audiences: [client.id] }],
      grants: [{ everyone: true, may: ['read', 'write', 'silence', 'edit', 'configure', 'admin'] }],
    },
    'web.yml': { http_server_config: { headers: { 'X-Frame-Options': 'deny' } } },
    'limits.yml': { limits: [{ by: 'job', max_series: 1000 }] },
    'bucket.yml': { type: 'FILESYSTEM', config: { directory: `${home}/bucket` } },
    'bucket/.keep': '',
    'dashboards/given.json': { uid: 'given', title: 'Given', panels: [] },
    'consoles/a.html': '{{ template "word" }}',
    'libraries/a.lib': '{{ define "word" }}console{{ end }}',
    'assets/a.txt': 'asset',
    'authorities/.keep': '',
    'ca.pem': caCertificate,
    'system.pem': caCertificate,
    'client-secret': client.secret,
    token: 'token',
  }
  return Object.fromEntries(
    Object.entries(files).map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]),
  )
}

export function flagsOf(home: string, { server, alertmanager, pushgateway }: Addresses): string[] {
  // prettier-ignore
  const paths = {
    'web.access.file': 'access.yml', 'web.config.file': 'web.yml', 'web.dashboards': 'dashboards', 'web.user-assets': 'assets',
    'web.console.templates': 'consoles', 'web.console.libraries': 'libraries', 'alertmanager.config.file': 'alertmanager.yml',
    'storage.limits.file': 'limits.yml', 'objstore.config-file': 'bucket.yml', 'config.fallback-path': 'fallback',
  }
  const enabled = [
    'admin-api',
    'lifecycle',
    'config-api',
    'dashboard-editing',
    'remote-write-receiver',
    'otlp-receiver',
  ]
  return [
    ...Object.entries(paths).map(([flag, name]) => `--${flag}=${home}/${name}`),
    ...enabled.map((name) => `--web.enable-${name}`),
    `--web.external-url=http://${server}`,
    `--alertmanager.web.listen-address=${alertmanager}`,
    `--pushgateway.web.listen-address=${pushgateway}`,
    '--storage.shards=1',
    '--storage.tsdb.block-reload-interval=1s',
    '--scrape.discovery-reload-interval=100ms',
    '--rules.alert.resend-delay=1s',
  ]
}

/** `first` runs on a new data directory. `kept` is what must be there afterwards, and again after a restart. */
export function stepsOf(
  home: ServerHome,
  addresses: Addresses,
  { provider, received }: Services,
): { first: Steps; kept: Steps } {
  const { server, alertmanager, pushgateway } = addresses
  const send = async (address, path, init = {}) => {
    const response = await fetch(`http://${address}${path}`, {
      redirect: 'manual',
      signal: AbortSignal.timeout(20_000),
      ...init,
    })
    const body = await response.text()
    if (response.status >= 400 && response.status !== init.accepted)
      throw new Error(`${path}: ${response.status} ${body.slice(0, 300)}`)
    return {
      body,
      location: response.headers.get('location'),
      cookie: response.headers.getSetCookie()[0]?.split(';')[0],
    }
  }
  const get = async (path, headers) => (await send(server, path, { headers })).body
  const post = (address, path, body, type = 'application/json', more = {}) =>
    send(address, path, { method: 'POST', body, headers: { 'content-type': type, ...more } })
  const count = async (query, seconds = Date.now() / 1000) => {
    const { data, warnings } = JSON.parse(await get(`/api/v1/query?${new URLSearchParams({ query, time: seconds })}`))
    expect(warnings).toBeUndefined()
    return data.result.length
  }
  const has = async (text, part) => expect(await text).toContain(part)
  const startMs = Date.now()
  const silence = {
    matchers: [{ name: 'alertname', value: 'Silenced', isRegex: false }],
    startsAt: new Date(startMs),
    endsAt: new Date(startMs + 3_600_000),
    createdBy: 'kim',
    comment: 'a silence',
  }
  const schedule = { ...silence, cron: '0 2 * * SUN', duration: '2h', comment: 'a schedule' }
  const rules = JSON.stringify({ groups: [rulesOf({ alert: 'A', expr: 'written' })] })
  let session = ''
  const first = {
    'receive remote write': () =>
      post(server, '/api/v1/write', compressed(encodeV1([{ labels: [['__name__', 'written']], samples: [[1, startMs]] }])), 'application/x-protobuf', { 'content-encoding': 'snappy' }), // prettier-ignore
    'receive OTLP': () =>
      post(
        server,
        '/api/v1/otlp/v1/metrics',
        requestOf({}, [{ name: 'otlp', gauge: { dataPoints: [{ asDouble: 1, timeUnixNano: nanos(startMs) }] } }]),
      ),
    push: () => post(pushgateway, '/metrics/job/batch', 'pushed 1\n', 'text/plain'),
    silence: () => post(alertmanager, '/api/v2/silences', JSON.stringify(silence)),
    'add a schedule': () => post(alertmanager, '/api/promhive/schedules', JSON.stringify(schedule)),
    'delete a series': () => post(server, '/api/v1/admin/tsdb/delete_series?match[]=backfilled{fate="deleted"}'),
    'save rules': () =>
      post(server, '/config/v1/rules/team', JSON.stringify(rulesOf({ record: 'saved', expr: 'vector(1)' }))),
    'save a dashboard': () =>
      send(server, '/api/promhive/dashboard/source?uid=saved', {
        method: 'PUT',
        headers: { 'if-none-match': '*' },
        body: JSON.stringify({ uid: 'saved', title: 'Saved', panels: [] }),
        accepted: 412,
      }),
    'pause a rule group': () => post(server, '/api/promhive/rules/pause?group=paused&duration=1h'),
    async 'sign in'() {
      const begun = await send(server, '/login')
      const { state, nonce } = Object.fromEntries(new URL(begun.location).searchParams)
      session = (
        await send(server, `/login/callback?state=${state}&code=${nonce}`, { headers: { cookie: begun.cookie } })
      ).cookie
    },
    'show a token': () =>
      has(get('/api/promhive/caller', { authorization: `Bearer ${provider.token({ email: 'lee@example.org', email_verified: true })}` }), 'lee@'), // prettier-ignore
    'show the web application': () => has(get('/query'), '<html'),
    'show an asset': () => has(get('/user/a.txt'), 'asset'),
    'show a console': () => has(get('/consoles/a.html'), 'console'),
    'show a dashboard': () => has(get('/api/promhive/dashboard?uid=given'), 'Given'),
    'show own metrics': async () =>
      expect(await get('/metrics')).toMatch(/^process_max_fds \d[^]*^process_resident_memory_bytes \d/m),
    'show the status': () =>
      Promise.all(['tsdb', 'tsdb/blocks', 'runtimeinfo'].map((name) => get(`/api/v1/status/${name}`))),
    federate: () => has(get('/federate?match[]=written'), 'written{'),
    backtest: () => get(`/api/promhive/backtest?${new URLSearchParams({ rules, start: startMs / 1000 - 1 })}`),
    profile: () => get('/debug/pprof/heap'),
    'call a remote procedure': () => post(alertmanager, '/api/grpc.health.v1.Health/Check', '{}'),
    'notify a webhook': () => has(received.webhook, 'Scraped'),
    'send a mail': () => has(received.mail, 'mail of Scraped'),
    'send samples': () => has(received.write, 'scraped'),
    async reload() {
      home.write('rules/b.yml', JSON.stringify({ groups: [rulesOf({ record: 'reloaded', expr: 'vector(1)' })] }))
      await post(server, '/-/reload')
    },
    async 'discover another target'() {
      home.write(
        'targets/b.json',
        readFileSync(`${home.path}/targets/a.json`, 'utf8').replace('localhost', '127.0.0.1'),
      )
    },
    'make a snapshot': () => post(server, '/api/v1/admin/tsdb/snapshot'),
    'log queries': async () => (
      await count('written'),
      has(readFileSync(`${home.path}/queries.log`, 'utf8'), 'written')
    ),
  }
  const kept = {
    'keep received samples': async () => expect(await count('{__name__=~"written|otlp"}[1h]')).toBe(2),
    'keep the block and its deletion': async () => expect(await count('backfilled', backfilledSeconds)).toBe(1),
    'scrape all targets': async () => expect(await count('up == 1 and time() - timestamp(up) < 2')).toBe(3),
    async 'run all rules'() {
      const { groups } = JSON.parse(await get('/api/v1/rules')).data
      const states = groups
        .flatMap((group) => (group.name === 'paused' ? [] : group.rules))
        .map(({ name, health }) => `${name} ${health}`)
      expect(states.sort()).toEqual(['Scraped ok', 'recorded ok', 'reloaded ok', 'saved ok'])
    },
    'keep the pause': () => has(get('/api/v1/rules'), 'pausedUntil'),
    'keep the push': async () => has((await send(pushgateway, '/metrics')).body, 'pushed{'),
    'keep the silence': async () => has((await send(alertmanager, '/api/v2/silences')).body, 'a silence'),
    'keep the schedule': async () => has((await send(alertmanager, '/api/promhive/schedules')).body, 'silenceID'),
    'keep the dashboard': () => has(get('/api/promhive/dashboard?uid=saved'), 'Saved'),
    'set nothing aside': () =>
      expect(readdirSync(home.dataDirectory, { recursive: true }).join('\n')).not.toMatch(/.*damaged.*/),
    'keep the session': () => has(get('/api/promhive/caller', { cookie: session }), 'kim@'),
  }
  return { first, kept }
}
