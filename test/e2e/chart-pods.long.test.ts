// Real processes with the arguments and files that the chart renders. LONG=1 starts an installation for every pair of
// the main values.
import bcrypt from 'bcryptjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { mergeValues } from '../../src/config/chart/helm-values.ts'
import { tokenLine, tokenOf } from '../support/access/guarded.ts'
import { serverCertificate, serverKey } from '../support/certificates.ts'
import { startPods } from '../support/kubernetes/chart-pods.ts'
import { helmMissing, render } from '../support/kubernetes/helm.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

const hive = (nodes, copies, nats) => ({ server: { replicaCount: nodes }, hive: { enabled: true, copies, nats } })
const webConfig = {
  extraArgs: { 'web.config.file': '/etc/web/web.yml' },
  extraSecretMounts: [{ name: 'web', secretName: 'web', mountPath: '/etc/web' }],
}
const login = { mode: 'required', existingSecret: 'nats' }
/** The main values. Each choice has the values that make it. */
const choices = {
  shape: {
    alone: {},
    hive: hive(2, 1, { replicaCount: 1, login }),
    'three NATS': hive(3, 2, { login }),
    'existing NATS': hive(2, 1, {}),
  },
  path: {
    root: {},
    baseURL: { server: { baseURL: 'http://127.0.0.1/prom/' } },
    stripped: { server: { baseURL: 'http://127.0.0.1/prom', extraArgs: { 'web.route-prefix': '/' } } },
  },
  tls: { no: {}, yes: { server: { ...webConfig, probeScheme: 'HTTPS' } } },
  users: { no: {}, yes: { server: webConfig } },
  alertmanager: {
    none: { alertmanager: { enabled: false } },
    one: {},
    'peers with a path': { alertmanager: { replicaCount: 2, baseURL: 'http://127.0.0.1/am' } },
  },
  resources: {
    none: { monitors: { enabled: false }, rbac: { create: false } },
    all: {},
    listed: {
      monitors: { namespaces: ['shop'], selector: 'a in (b, c)' },
      alertmanager: { configs: { namespaces: ['shop'] } },
    },
  },
  defaultRules: { no: { defaultRules: { create: false } }, yes: {} },
  volumes: { no: { server: { persistentVolume: { enabled: false } } }, yes: { server: { retentionSize: '1GB' } } },
}

const pairsOf = (row) => Object.entries(row).flatMap((one, i, all) => all.slice(0, i).map((other) => `${other} ${one}`))
/** Rows in which every pair of choices occurs: each next row is the one that covers most of the remaining pairs. */
function coveringRows() {
  const all = Object.entries(choices).reduce(
    (rows, [name, of]) => rows.flatMap((row) => Object.keys(of).map((one) => ({ ...row, [name]: one }))),
    [{}],
  )
  const candidates = all.map((row) => ({ row, pairs: pairsOf(row) }))
  const missing = new Set(candidates.flatMap(({ pairs }) => pairs))
  const gain = ({ pairs }) => pairs.filter((pair) => missing.has(pair)).length
  const rows = []
  while (missing.size > 0) {
    const best = candidates.reduce((a, b) => (gain(b) > gain(a) ? b : a))
    for (const pair of best.pairs) missing.delete(pair)
    rows.push(best.row)
  }
  return rows
}

/** Enough series for all shards, and an alert. */
const seriesCount = 64
const rules = [
  ...Array.from({ length: seriesCount }, (_, i) => ({
    record: 'recorded',
    expr: 'vector(1)',
    labels: { i: String(i) },
  })),
  { alert: 'Always', expr: 'vector(1)' },
]
const base = {
  grafana: { dashboards: { enabled: false } },
  ruleFiles: { test: { groups: [{ name: 'test', interval: '1s', rules }] } },
}

async function check(row) {
  const existing = row.shape === 'existing NATS' ? await startNats() : null
  const values = Object.entries(row).reduce((all, [name, one]) => mergeValues(all, choices[name][one]), base)
  const web = {
    ...(row.tls === 'yes' && { tls_server_config: { cert_file: 'cert.pem', key_file: 'key.pem' } }),
    ...(row.users === 'yes' && { basic_auth_users: { alice: bcrypt.hashSync('secret', 4) } }),
  }
  const stringData = { 'web.yml': JSON.stringify(web), 'cert.pem': serverCertificate, 'key.pem': serverKey }
  let pods
  try {
    const objects = render(existing === null ? values : mergeValues(values, { hive: { nats: { urls: existing.url } } }))
    pods = await startPods([
      ...objects,
      { kind: 'Secret', metadata: { name: 'web' }, stringData },
      { kind: 'Secret', metadata: { name: 'nats' }, stringData: { password: 'secret\n' } },
    ])
    for (const server of pods.servers) {
      const hasAll = async () => {
        const { text } = await server.get('/api/v1/query?query=count(recorded)', 'alice:secret')
        const { data, warnings } = JSON.parse(text)
        return (warnings === undefined && data?.result[0]?.value[1] === String(seriesCount)) || expect.fail(text)
      }
      await until(`${server.name} has all series`, hasAll, 60_000, 200)
    }
    for (const { name, get } of pods.alertmanagers) {
      await until(
        `${name} has the alert`,
        async () => (await get('/api/v2/alerts')).text.includes('"Always"'),
        90_000,
        200,
      )
      const peers = async () => JSON.parse((await get('/api/v2/status')).text).cluster.peers?.length
      if (pods.alertmanagers.length > 1)
        await until(`${name} knows its peer`, async () => (await peers()) === 2, 60_000, 200)
    }
    for (const { addresses } of pods.nats) {
      const { config, reserved_storage: reserved } = await (
        await fetch(`http://${addresses.get('monitor')}/jsz`)
      ).json()
      expect(config.max_storage).toBe(8 * 2 ** 30)
      expect(reserved).toBeGreaterThan(0)
      expect(reserved).toBeLessThanOrEqual(config.max_storage / 2)
    }
  } finally {
    await pods?.stop()
    await existing?.close()
  }
}

describe.skipIf(helmMissing || natsMissing)('the pods of the chart', () => {
  it('a hive with a path and TLS has all series on every node', { timeout: 200_000 }, () =>
    check({ shape: 'hive', path: 'baseURL', tls: 'yes', alertmanager: 'none', defaultRules: 'no' }),
  )

  it.runIf(process.env['LONG'])(
    'the server sends alerts with the token of the access Secret',
    { timeout: 200_000 },
    async () => {
      const access = { tokens: [tokenLine('own')], grants: [{ tokens: ['own'], may: ['read', 'write'] }] }
      const secret = {
        kind: 'Secret',
        metadata: { name: 'access' },
        stringData: { 'access.yml': JSON.stringify(access), token: `${tokenOf('own')}\n` },
      }
      const objects = render(
        mergeValues(base, { access: { existingSecret: 'access' }, defaultRules: { create: false } }),
      )
      const { data } = objects.find((one) => one.data?.['prometheus.yml'])
      expect(parse(data['prometheus.yml']).scrape_configs[0]).toMatchObject({
        job_name: 'promhive',
        authorization: { credentials_file: '/etc/access/token' },
      })
      const sources = parse(
        Object.values(objects.find(({ metadata }) => metadata.name.endsWith('-datasource')).data)[0],
      ).datasources
      expect(sources.map(({ secureJsonData }) => secureJsonData.httpHeaderValue1)).toEqual([
        'Bearer $PROMHIVE_TOKEN',
        'Bearer $PROMHIVE_TOKEN',
      ])
      const {
        servers: [server],
        alertmanagers: [alertmanager],
        stop,
      } = await startPods([...objects, secret])
      onTestFinished(stop)
      expect([(await server.get('/api/v1/labels')).status, (await alertmanager.get('/api/v2/alerts')).status]).toEqual([
        401, 401,
      ])
      const alerts = async () => (await alertmanager.get('/api/v2/alerts', `own:${tokenOf('own')}`)).text
      await until('the Alertmanager has the alert', async () => (await alerts()).includes('"Always"'), 90_000, 200)
    },
  )

  it.for(process.env['LONG'] === '1' ? coveringRows() : [])('pair %#: %j', { timeout: 400_000 }, check)
})
