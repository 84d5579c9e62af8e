// AlertmanagerConfigs that come, change and go.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { AlertmanagerConfigs } from '../../../../src/config/operator/alertmanager-configs.ts'
import { withSections } from '../../../../src/server/alertmanager/kubernetes-configs.ts'
import { discoveryBench } from '../../../support/discovery/discovery.ts'
import { KubernetesApi, status } from '../../../support/kubernetes/api.ts'

const directory = mkdtempSync(join(tmpdir(), 'promhive-configs-'))
const kubeconfigFile = join(directory, 'config')
writeFileSync(
  kubeconfigFile,
  '{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: "http://api:8001"}}]}',
)
process.on('exit', () => rmSync(directory, { recursive: true }))

const config = (name, apiURL) => ({
  metadata: { name, namespace: 'shop', uid: name, generation: 1 },
  spec: { route: { receiver: 'r' }, receivers: [{ name: 'r', slackConfigs: [{ apiURL }] }] },
})
const fileAccess = { namespaces: ['monitoring'], flag: 'kubernetes.configs.file-namespaces' }
const secret = (url) => ({
  metadata: { name: 'slack', namespace: 'shop' },
  data: { url: Buffer.from(url).toString('base64') },
})

it('are handed over with their secrets; a wrong one is left out and told of', async () => {
  const bench = discoveryBench()
  const api = new KubernetesApi()
  bench.network.serve('api:8001', api.handler)
  api.put('alertmanagerconfigs', config('good', { name: 'slack', key: 'url' }))
  api.put('alertmanagerconfigs', config('lost', { name: 'slack', key: 'none' }))
  api.put('alertmanagerconfigs', config('refused', { name: 'slack', key: 'url' }))
  api.put('secrets', secret('http://one'))
  let changes = 0
  const options = { kubeconfigFile, namespaces: [], selector: '', isEnforced: true, fileAccess }
  const check = ([{ receivers }]) => (receivers[0].name.includes('refused') ? 'no such thing' : null)
  const ports = { ...bench.ports, registry: new MetricsRegistry(), hostname: 'me' }
  const configs = new AlertmanagerConfigs(options, ports, check, () => changes++)
  configs.start()
  await bench.clock.advance(2_000)
  await configs.first
  expect([...configs.untrustedReceivers()]).toEqual(configs.sections().map(({ receivers }) => receivers[0].name))
  const urls = () =>
    configs.sections().map(({ receivers }) => [receivers[0].name, receivers[0].slack_configs[0].api_url])
  expect(urls()).toEqual([['shop/good/r', 'http://one']])
  const notes = api.requests
    .filter(({ method }) => method === 'POST')
    .map(({ body }) => JSON.parse(new TextDecoder().decode(body)).note)
  expect(new Set(notes)).toEqual(
    new Set([
      'Promhive cannot use it: no such thing',
      'Promhive cannot use it: receivers[0].slackConfigs[0]: apiURL: Secret shop/slack has no key "none"',
    ]),
  )
  const before = changes
  api.put('secrets', secret('http://two'))
  await bench.clock.advance(2_000)
  expect(urls()).toEqual([['shop/good/r', 'http://two']])
  expect(changes).toBe(before + 1)
  api.remove('alertmanagerconfigs', 'shop/good')
  await bench.clock.advance(2_000)
  expect(urls()).toEqual([])
  configs.stop()
})

/** Names of the receivers in use, and the notes of events. */
async function follow(fill, namespaces = []) {
  const bench = discoveryBench()
  const api = new KubernetesApi()
  bench.network.serve('api:8001', api.handler)
  fill(api)
  const ports = { ...bench.ports, registry: new MetricsRegistry(), hostname: 'me' }
  const options = { kubeconfigFile, namespaces, selector: '', isEnforced: true, fileAccess }
  const configs = new AlertmanagerConfigs(
    options,
    ports,
    () => null,
    () => {},
  )
  configs.start()
  await bench.clock.advance(2_000)
  configs.stop()
  return {
    used: configs.sections().map(({ receivers }) => receivers[0].name),
    notes: api.all('events').map(({ note }) => note),
  }
}
const withReceiver = (namespace, lists) => ({
  metadata: { name: 'a', namespace, uid: namespace, generation: 1 },
  spec: { route: { receiver: 'r' }, receivers: [{ name: 'r', ...lists }] },
})

it.each([
  [
    { telegramConfigs: [{ botTokenFile: '/token', apiURL: 'http://127.0.0.1:1', chatID: 1 }] },
    'telegramConfigs[0].botTokenFile',
  ],
  [{ pushoverConfigs: [{ userKeyFile: '/token' }] }, 'pushoverConfigs[0].userKeyFile'],
  [
    { webhookConfigs: [{ httpConfig: { tlsConfig: { keyFile: '/key' } } }] },
    'webhookConfigs[0].httpConfig.tlsConfig.keyFile',
  ],
])('only listed namespaces may name files: %j', async (lists, field) => {
  const { used, notes } = await follow((api) =>
    ['shop', 'monitoring'].map((one) => api.put('alertmanagerconfigs', withReceiver(one, lists))),
  )
  expect(used).toEqual(['monitoring/a/r'])
  expect(notes).toEqual([
    expect.stringContaining(`receivers[0].${field}: resources in namespace shop may not name files`),
  ])
})

it('a namespace without permissions does not hold back the others', async () => {
  const fill = (api) => {
    api.put('alertmanagerconfigs', withReceiver('shop', {}))
    api.refusals.set('bank/alertmanagerconfigs', status(403, 'forbidden'))
  }
  expect((await follow(fill, ['bank', 'shop'])).used).toEqual(['shop/a/r'])
})

const file = `global: {smtp_require_tls: no}
route:
  receiver: 007
  routes:
    - {match: {version: 1.10, page: yes, id: 0x1F, day: 2024-01-02}, continue: on}
receivers:
  - name: 007
    webhook_configs:
      - &hook {url: 'http://127.0.0.1:1', send_resolved: yes, max_alerts: 010}
      - {<<: *hook, send_resolved: Off}
    telegram_configs:
      - chat_id: -1001234567890123456
        bot_token: 12:34
        message: "a, b\\u2028\\x7f"
inhibit_rules:
`
it.each([['LF', file], ['CR', file.replaceAll('\n', '\r')], ['a second document', `${file}---\n`]])('the file means the same once resources are added: %s', (_, text) => {
  const alone = parseAlertmanagerConfig(text, 'a.yml')
  const added = { routes: [{ receiver: 'shop/a/r' }], receivers: [{ name: 'shop/a/r' }], inhibitRules: [], timeIntervals: [] }
  const { config, problems } = parseAlertmanagerConfig(withSections(text, [added]), 'a.yml')
  expect([alone.problems, problems]).toEqual([[], []])
  expect(config.receivers.slice(1)).toEqual(alone.config.receivers)
  expect(JSON.stringify({ ...config.route, routes: config.route.routes.slice(1) })).toBe(JSON.stringify(alone.config.route))
  expect(config.route.routes[0].receiver).toBe('shop/a/r')
}) // prettier-ignore

it('reports a Secret that may not be read', async () => {
  const { notes } = await follow((api) => {
    api.put('alertmanagerconfigs', config('a', { name: 'slack', key: 'url' }))
    api.refusals.set('secrets', status(403, 'forbidden'))
  })
  expect(notes).toEqual([expect.stringContaining('cannot read Secret shop/slack: server answered 403')])
})

it('notifies of the deletion of a resource that a reload of the file had made valid', async () => {
  const bench = discoveryBench()
  const api = new KubernetesApi()
  bench.network.serve('api:8001', api.handler)
  api.put('alertmanagerconfigs', withReceiver('shop', {}))
  let problem = 'no global SMTP smarthost set'
  let applied = []
  const reload = () => {
    configs.refresh()
    applied = configs.sections()
  }
  const options = { kubeconfigFile, namespaces: [], selector: '', isEnforced: true, fileAccess }
  const configs = new AlertmanagerConfigs(
    options,
    { ...bench.ports, registry: new MetricsRegistry() },
    () => problem,
    reload,
  )
  configs.start()
  await bench.clock.advance(2_000)
  problem = null
  reload()
  expect(applied).toHaveLength(1)
  api.remove('alertmanagerconfigs', 'shop/a')
  await bench.clock.advance(2_000)
  expect(applied).toEqual([])
  configs.stop()
})
