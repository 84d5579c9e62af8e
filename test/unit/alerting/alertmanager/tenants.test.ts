// Tenants and their saved configurations in a whole Alertmanager, on simulated ports.
import { describe, expect, it } from 'vitest'
import { Destinations } from '../../../../src/alerting/alertmanager/receivers/destinations.ts'
import { scopedSilences } from '../../../../src/web/api/alertmanager/scoped-silences.ts'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { utc } from '../../../../src/core/base/time-zone.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { parseAlertmanagerFlags } from '../../../../src/config/alertmanager/alertmanager-flags.ts'
import { openFolder } from '../../../../src/config/saved/kinds.ts'
import { DocumentStore } from '../../../../src/config/saved/store.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { matcherOfValues, Scope } from '../../../../src/core/model/scope.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { simulatedRandom } from '../../../../src/core/ports/simulated/random.ts'
import { openAlertmanager } from '../../../../src/server/alertmanager/assemble.ts'
import { SavedRoutes } from '../../../../src/server/alertmanager/saved-routes.ts'
import { alertmanagerSettings } from '../../../../src/server/alertmanager/settings.ts'

const receiving = (integrations, more = {}) => ({
  route: { receiver: 'r', group_wait: '1s' },
  receivers: [{ name: 'r', ...integrations }],
  ...more,
})
const hook = (url, options = {}) => ({ webhook_configs: [{ url, ...options }] })
const documentOf = (config, files = {}) =>
  JSON.stringify({ alertmanager_config: JSON.stringify(config, null, 1), template_files: files })
const inhibiting = (...source) => ({
  inhibit_rules: [{ source_matchers: ['alertname=Down', ...source], target_matchers: ['alertname=Slow'] }],
})

async function open({ file = receiving({}), flags = [] } = {}) {
  const clock = simulatedClock(1_800_000_000_000)
  const random = simulatedRandom(1)
  const network = simulatedNetwork(clock, random)
  const disk = simulatedDisk(random)
  const requests = []
  const mails = []
  const shown = new Map()
  for (const host of ['hooks.test', 'internal.test']) {
    network.serve(host, ({ url, headers, body }) => {
      requests.push({ to: url.host + url.pathname, headers, ...JSON.parse(Buffer.from(body)) })
      return url.search === ''
        ? { status: 200 }
        : { status: 307, headers: { location: `http://${url.search.slice(1)}/moved` } }
    })
  }
  const destinations = new Destinations(['http://hooks.test', 'smtp://mail.test'])
  const parsed = parseAlertmanagerFlags(['--cluster.listen-address=', '--storage.path=/data', ...flags], {
    name: '',
    version: '',
  })
  const tenancy = { label: 'team' }
  const mail = { send: async (_, server) => (mails.push(server), { refused: [], deferred: [] }) }
  const receivers = { http: network.http('am'), mail, files: disk, environment: {}, localZone: utc, destinations }
  const ports = {
    clock,
    random,
    disk,
    logger,
    metrics: new MetricsRegistry(),
    receivers,
    tenancy: () => ({ ...tenancy }),
  }
  const { config } = parseAlertmanagerConfig(JSON.stringify(file), '')
  const { alertmanager } = await openAlertmanager(alertmanagerSettings(parsed.flags, parsed.features), config, ports)
  const store = new DocumentStore(openFolder('alertmanager', '/data', ports), null)
  const notices = { add: (text, details) => shown.set(text, details), remove: (text) => shown.delete(text) }
  const saved = new SavedRoutes({ ...ports, store, alertmanager, destinations, notices })
  const nameOf = ({ team = '', alertname }) => `${team}/${alertname}`
  return {
    alertmanager,
    tenancy,
    requests,
    mails,
    shown,
    saved,
    clock,
    save: (owner, value, files) => saved.change({ owner, author: '', text: value && documentOf(value, files) }),
    /** As from another node, which has other flags. */
    receive: (owner, value) => store.change({ owner, name: 'alertmanager', author: '', edit: () => documentOf(value) }),
    /** Sends alerts such as `shop/Down`, and returns the new notifications. */
    async fire(...names) {
      const before = requests.length
      alertmanager.post(
        names.map((name) => {
          const [team, alertname, id = ''] = name.split('/')
          return {
            labels: labelsFromObject({ team, alertname, id }),
            annotations: [],
            startsAt: null,
            endsAt: null,
            generatorUrl: '',
          }
        }),
      )
      await clock.advance(5_000)
      return requests
        .slice(before)
        .map(({ to, alerts = [] }) => `${to} ${alerts.map(({ labels }) => nameOf(labels)).sort()}`)
        .sort()
    },
    failures: () =>
      [...alertmanager.decisions.groups()].flatMap(([, all]) =>
        all.flatMap(({ kind, why }) => (kind === 'failed' ? why : [])),
      ),
  }
}

describe('the configuration file', () => {
  it.each([
    ['bank/Down', [], ['/Slow', 'shop/Slow']],
    ['/Down', [], []],
    ['bank/Down', ['team=bank'], []],
  ])('lets %s with the source matchers %j inhibit all but %j', async (source, matchers, notified) => {
    const { fire } = await open({ file: receiving(hook('http://hooks.test'), inhibiting(...matchers)) })
    expect((await fire(source, 'shop/Slow', 'bank/Slow', '/Slow')).join().match(/\w*\/Slow/g) ?? []).toEqual(notified)
  })

  it('separates the groups of shared routes', async () => {
    const keys = ['{}/{team="own"}:{}', '{}:{team="bank"}', '{}:{team="shop"}']
    const file = receiving(hook('http://hooks.test'))
    file.route.routes = [{ matchers: ['team=own'] }]
    const { fire, requests } = await open({ file })
    await fire('shop/A', 'bank/A', 'own/A')
    expect(requests.map(({ groupKey }) => String(groupKey)).sort()).toEqual(keys)
  })
})

describe('limits', () => {
  const countOf = (alertmanager, team) =>
    [...alertmanager.alerts()].filter(({ identity }) => identity.labels.includes(team)).length
  const silence = (...teams) => ({
    id: '',
    matcherSets: [teams.map((one) => matcherOfValues('team', one))],
    endsAtMs: 1.9e12,
    createdBy: 'a',
    comment: 'b',
    annotations: {},
  })

  it('counts the alerts of a name for each tenant', async () => {
    const { fire, alertmanager } = await open({ flags: ['--alerts.per-alertname-limit=2'] })
    await fire('bank/A/1', 'bank/A/2', 'bank/A/3', 'shop/A/1')
    expect([countOf(alertmanager, 'bank'), countOf(alertmanager, 'shop')]).toEqual([2, 1])
  })

  it('keeps memory for others when one tenant sends too many names', async () => {
    const { fire, alertmanager } = await open({ flags: ['--alerts.max-memory=1MiB'] })
    await fire(...Array.from({ length: 600 }, (_, i) => `bank/A${i}`), 'shop/A', 'shop/B')
    expect([countOf(alertmanager, 'bank') < 500, countOf(alertmanager, 'shop')]).toEqual([true, 2])
  })

  it('counts silences for each tenant', async () => {
    const { silences } = (await open({ flags: ['--silences.max-silences=1'] })).alertmanager
    for (const team of ['bank', 'shop']) await silences.set(silence([team]))
    await expect(silences.set(silence(['bank', 'x'], ['bank']))).rejects.toThrow('maximum number of silences: 1')
  })

  it('shows a tenant the silences that name it, and lets it change only its own', async () => {
    const { silences } = (await open()).alertmanager
    const shop = scopedSilences(silences, new Scope([matcherOfValues('team', ['shop'])]))
    const both = await silences.set(silence(['shop', 'bank']))
    for (const other of [silence(['bank'], ['shop']), silence(['bank'], ['shop', 'bank'])]) await silences.set(other)
    expect(shop.all().map(({ id, matcherSets }) => [id, matcherSets])).toEqual([[both, silence(['shop']).matcherSets]])
    await expect(shop.expire(both)).rejects.toThrow('also covers other tenants')
    await expect(shop.set({ ...silence(['shop']), id: both })).rejects.toThrow('also covers other tenants')
    await expect(shop.set(silence(['shop'], ['bank']))).rejects.toThrow('may only silence')
  })
})

describe('saved configurations', () => {
  it("get only their owner's alerts, besides the file, and none of its credentials", async () => {
    const global = { http_config: { authorization: { credentials: 'secret' } } }
    const { save, fire, requests } = await open({
      file: receiving(hook('http://internal.test'), { global }),
    })
    await save('shop', receiving(hook('http://hooks.test/shop')))
    await save('bank', receiving(hook('http://hooks.test/bank'), inhibiting()))
    await save('', receiving(hook('http://hooks.test/all')))
    const groups = ['/Slow', 'bank/Down', 'shop/Slow']
    expect(await fire('shop/Slow', 'bank/Slow', 'bank/Down', '/Slow')).toEqual([
      ...groups.map((group) => `hooks.test/all ${group}`),
      'hooks.test/bank bank/Down',
      'hooks.test/shop shop/Slow',
      ...groups.map((group) => `internal.test/ ${group}`),
    ])
    expect(requests.filter(({ headers }) => headers.authorization).map(({ to }) => to)).toEqual(
      groups.map(() => 'internal.test/'),
    )
  })

  it('take over firing alerts, repeat them only to a new URL, and end with their deletion or the label', async () => {
    const { save, fire, tenancy } = await open()
    await fire('shop/A')
    for (const owner of ['shop', 'bank', 'lab']) await save(owner, receiving(hook('http://hooks.test')))
    expect(await fire()).toEqual(['hooks.test/ shop/A'])
    const route = { receiver: 'r', group_wait: '1s', group_interval: '1s' }
    await save('shop', receiving(hook('http://hooks.test', { max_alerts: 5 }), { route }))
    expect(await fire()).toEqual([])
    await save('shop', receiving(hook('http://hooks.test/new'), { route }))
    expect(await fire()).toEqual(['hooks.test/new shop/A'])
    await save('bank', null)
    expect(await fire('bank/A')).toEqual([])
    tenancy.label = ''
    expect(await fire('lab/A')).toEqual([])
    tenancy.label = 'team'
    expect(await fire()).toEqual(['hooks.test/ lab/A'])
  })

  it('have their own templates and resolve_timeout', async () => {
    const { save, fire, alertmanager } = await open()
    const config = receiving(hook('http://hooks.test/{{ template "t" }}'), { templates: ['*.tmpl'] })
    await save('shop', config, { 'a.tmpl': '{{ define "t" }}one{{ end }}' })
    await save('bank', { ...config, global: { resolve_timeout: '1m' } }, { 'a.tmpl': '{{ define "t" }}two{{ end }}' })
    expect(await fire('shop/A', 'bank/A')).toEqual(['hooks.test/one shop/A', 'hooks.test/two bank/A'])
    expect(Array.from(alertmanager.alerts(), ({ startsAt, endsAt }) => endsAt.ms - startsAt.ms)).toEqual([
      300_000, 60_000,
    ])
    await expect(save('shop', config, { 'a.tmpl': '\n{{ end }}' })).rejects.toThrow(/template_files: .*a.tmpl:2/)
  })

  const withHttp = (options) => receiving(hook('http://hooks.test', { http_config: options }))
  const mailing = (smarthost) => ({ email_configs: [{ to: 'a@b.test', from: 'a@b.test', smarthost }] })
  const routes = (count) =>
    receiving({}, { route: { receiver: 'r', routes: Array.from({ length: count - 1 }, () => ({})) } })
  it.each([
    {
      name: 'a forbidden webhook',
      config: receiving(hook('http://internal.test/secret')),
      message: /:11:6: receivers\[0\].webhook_configs\[0\].url: the destination http:..internal.test is not/,
    },
    {
      name: 'a forbidden default URL',
      config: receiving({ pagerduty_configs: [{ routing_key: 'k' }] }),
      message: /events.pagerduty.com is not allowed/,
    },
    {
      name: 'a forbidden mail server',
      config: receiving(mailing('internal.test:25')),
      message: /smtp:..internal.test:25 is not allowed/,
    },
    {
      name: 'a forbidden proxy',
      config: withHttp({ proxy_url: 'http://internal.test' }),
      message: /proxy_url: the destination/,
    },
    {
      name: 'a forbidden token URL',
      config: withHttp({ oauth2: { client_id: 'a', token_url: 'http://internal.test' } }),
      message: /token_url: the destination/,
    },
    {
      name: 'a proxy from the environment for tokens',
      config: withHttp({ oauth2: { client_id: 'a', token_url: 'http://hooks.test', proxy_from_environment: true } }),
      message: /cannot use the environment/,
    },
    {
      name: 'a global proxy from the environment',
      config: receiving(hook('http://hooks.test'), { global: { http_config: { proxy_from_environment: true } } }),
      message: /cannot use the environment/,
    },
    {
      name: 'a line break in a header',
      config: withHttp({ proxy_url: 'http://hooks.test', proxy_connect_header: { 'a\nb': ['c'] } }),
      message: /invalid name of a header/,
    },
    { name: 'a token file', config: withHttp({ bearer_token_file: 'a' }), message: /cannot name files/ },
    { name: 'a CA file', config: withHttp({ tls_config: { ca_file: 'a' } }), message: /cannot name files/ },
    {
      name: 'a header file',
      config: withHttp({ http_headers: { A: { files: ['a'] } } }),
      message: /cannot name files/,
    },
    {
      name: 'a password file',
      config: receiving({}, { global: { smtp_auth_password_file: 'a' } }),
      message: /cannot name files/,
    },
    {
      name: 'a path of templates',
      config: receiving({}, { templates: ['../*'] }),
      message: /only the templates in template_files/,
    },
    {
      name: "the server's AWS login",
      config: receiving({ sns_configs: [{ topic_arn: 'a', sigv4: { region: 'r' } }] }),
      message: /login to AWS/,
    },
    {
      name: 'tracing',
      config: receiving({}, { tracing: { endpoint: 'internal.test:1' } }),
      message: /concerns the whole Alertmanager/,
    },
    {
      name: 'too short an interval',
      config: receiving({}, { route: { receiver: 'r', group_interval: '999ms' } }),
      message: /shortest interval/,
    },
    { name: 'too many routes', config: routes(201), message: /201 routes exceed/ },
  ])('are refused with the cause: $name', async ({ config, message }) => {
    const { save, saved } = await open()
    await expect(save('shop', config)).rejects.toThrow(message)
    expect(saved.get('shop')).toBeNull()
  })

  it('may reach the limit, and have the empty keys that tools print', async () => {
    const { save, alertmanager } = await open()
    await save('shop', routes(200))
    await save('bank', receiving(hook('http://hooks.test', { url_file: '', payload: { log_file: 'a' } })))
    expect(alertmanager.routes()).toHaveLength(202)
  })

  it.each([
    {
      name: 'an allowed redirect',
      integrations: hook('http://hooks.test/?hooks.test'),
      reached: ['hooks.test/', 'hooks.test/moved'],
      refusals: 0,
    },
    {
      name: 'a forbidden redirect',
      integrations: hook('http://hooks.test/?internal.test'),
      reached: ['hooks.test/'],
      refusals: 1,
    },
    {
      name: 'a forbidden host from a template',
      integrations: hook('http://{{ "internal" }}.test/a'),
      reached: [],
      refusals: 1,
    },
    {
      name: 'allowed mail beside a forbidden webhook',
      integrations: { ...hook('http://internal.test/a'), ...mailing('mail.test:25') },
      reached: ['mail.test'],
      refusals: 1,
    },
    { name: 'a forbidden mail server', integrations: mailing('internal.test:25'), reached: [], refusals: 1 },
  ])('connect only to allowed destinations: $name', async ({ integrations, reached, refusals }) => {
    const { receive, fire, requests, mails, failures } = await open()
    await receive('shop', receiving(integrations))
    await fire('shop/A')
    expect([...requests.map(({ to }) => to), ...mails.map(({ host }) => host)]).toEqual(reached)
    expect(failures()).toEqual(Array(refusals).fill(expect.stringMatching(/internal.test\S* is not allowed/)))
  })

  it('keep running if a version from another node is invalid', async () => {
    const { save, receive, fire, shown, saved } = await open()
    await save('shop', receiving(hook('http://hooks.test')))
    await receive('shop', withHttp({ bearer_token_file: 'a' }))
    expect([await fire('shop/A'), shown.size, saved.describe('shop', '').problems.length]).toEqual([
      ['hooks.test/ shop/A'],
      1,
      1,
    ])
    await save('shop', null)
    expect(shown.size).toBe(0)
  })
})

it('compares destinations by scheme, host and port', () => {
  const destinations = new Destinations(['https://a.test/', 'https://*.b.test', 'http://[::1]:81'])
  const allowed = ['https://A.test:443/x', 'https://u:p@a.test', 'https://x.y.b.test', 'http://[::1]:81']
  const others = [
    'http://a.test',
    'https://a.test:1',
    'https://a.test.c.test',
    'https://a.test@c.test',
    'https://xb.test',
    'https://a.test\\@c.test',
  ]
  expect([...allowed, ...others].filter((url) => destinations.refusalOf(url) === null)).toEqual(allowed)
  for (const wrong of ['a.test', 'https://a.test/path', 'https://*', 'ftp://a.test'])
    expect(() => new Destinations([wrong])).toThrow('expected a scheme')
})
