// Markers in flags and in the settings of the HTTP client appear in no response and no log of a node that runs all
// three programs. All addresses are those of one local service, which refuses every request. test/sim/secrets.test.ts
// has the other settings.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { schemaOf } from '../../src/config/alertmanager/alertmanager-config.ts'
import { prometheusConfig } from '../../src/config/prometheus-schema.ts'
import { serveFlagTable } from '../../src/config/serve-flags.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import {
  firingRules,
  joinedConfig,
  leaksIn,
  markerOf,
  secretSettings,
  userinfoOf,
} from '../support/access/secret-settings.ts'
import { root, ServerHome } from '../support/server.ts'

it.skipIf(natsMissing !== '')('no response and no log has a secret', { timeout: 300_000 }, async () => {
  const service = createServer((_, response) => response.writeHead(401).end('no')).listen(0, '127.0.0.1')
  await once(service, 'listening')
  const nats = await startNats()
  const host = `127.0.0.1:${service.address().port}`
  const [serve, alertmanager, pushgateway] = (await Promise.all([0, 1, 2].map(freePort))).map(
    (port) => `127.0.0.1:${port}`,
  )
  // Discovery and the logins of clouds have default addresses. An invalid key would prevent the start
  const httpKeys = '(url|basic_auth|authorization|oauth2|bearer_token|proxy_|http_headers)(?!.*tls_config)'
  const filesOf = (schema, sections) =>
    secretSettings(schema, '', host).flatMap(({ name, values }) =>
      new RegExp(`^\\.(${sections})\\.${httpKeys}`).test(name) ? values[0] : [],
    )
  const config = joinedConfig(
    filesOf(prometheusConfig, 'scrape_configs|remote_write|remote_read|alerting.alertmanagers'),
    '2s',
  )
  const alerting = filesOf(schemaOf({ mode: 'fallback' }), 'receivers.webhook_configs(.http_config)?')
  const tracing = { endpoint: userinfoOf('tracing') + host, client_type: 'http', insecure: true, sampling_fraction: 1 }
  const urlFlags = [...serveFlagTable.map(({ name }) => name).filter((name) => name.endsWith('url')), 'cluster.address']
  const home = new ServerHome({
    config: JSON.stringify({ ...config, tracing }),
    listen: serve,
    files: {
      'rules.yml': firingRules,
      secret: markerOf('client_secret_file'),
      'access.yml': JSON.stringify({
        oidc: { issuer: `http://${host}`, client_id: 'c', client_secret_file: 'secret' },
        grants: [{ everyone: true, may: ['read', 'admin'] }],
      }),
      'alertmanager.yml': JSON.stringify({
        route: { receiver: 'r', group_wait: '0s' },
        receivers: [{ name: 'r', webhook_configs: alerting.flatMap((file) => file.receivers[0].webhook_configs) }],
      }),
    },
  })
  onTestFinished(async () => {
    service.close().closeAllConnections()
    await nats.close()
    home.remove()
  })
  const server = await home.start(
    ...urlFlags.map((name) => `--${name}=http://${userinfoOf(name)}${serve}`),
    `--cluster.nats=${nats.url.replace('//', `//${userinfoOf('cluster.nats')}`)}`,
    `--web.access.file=${home.path}/access.yml`,
    `--alertmanager.config.file=${home.path}/alertmanager.yml`,
    `--alertmanager.web.listen-address=${alertmanager}`,
    `--pushgateway.web.listen-address=${pushgateway}`,
    '--cluster.shards=1',
    '--storage.remote.flush-deadline=1s',
    '--log.level=debug',
  )
  onTestFinished(async () => void (await server.stop('SIGKILL')))
  const get = async (address, path) => {
    const response = await fetch(`http://${address}${path}`, { redirect: 'manual' })
    return JSON.stringify([...response.headers]) + (await response.text())
  }
  await until(
    'a notification has failed',
    async () => /^alertmanager_notification_requests_failed_total.* [1-9]/m.test(await get(alertmanager, '/metrics')),
    120_000,
    500,
  )
  await until(
    'remote write has failed',
    async () => /^prometheus_remote_storage_samples_failed_total.* [1-9]/m.test(await get(serve, '/metrics')),
    120_000,
    500,
  )

  const released = readFileSync(`${root}/test/compatibility/released-interface.txt`, 'utf8')
  const routes = Array.from(released.matchAll(/^route (\w+) GET ([^*:\n]+)(?<!\/live)$/gm), ([, program, path]) => [
    program,
    path,
  ])
  const others = ['/api/v1/cluster', '/debug/pprof/cmdline', '/debug/pprof/goroutine', '/login']
  for (const path of others) routes.push(['serve', path], ['alertmanager', path])
  expect(routes.length).toBeGreaterThan(100)
  expect(await get(serve, '/api/v1/status/config')).toContain('me@corp.example:xxxxx@')
  const leaks = []
  for (const [program, path] of routes) {
    const text = await get({ serve, alertmanager, pushgateway }[program], `${path}?query=up&scrapePool=n0&debug=1`)
    // The external URL exists to be given to users, in the links of alerts
    leaks.push(...leaksIn(text.replaceAll(/"generatorURL":"[^"]*"/g, '')).map((leak) => `${program} ${path} ${leak}`))
  }
  await server.stop('SIGTERM', 60_000)
  expect([...leaks, ...leaksIn(server.log)]).toEqual([])
})
