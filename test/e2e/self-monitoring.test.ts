// The alerts of Prometheus' and Alertmanager's mixins, as the chart has them, on each setup of the manual. Their
// conditions are queried, so that the test need not wait for `for`. RULES names a further file of rules, none of which
// may fire on a healthy setup.
import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { Exporter } from '../support/exporter.ts'
import { variants } from '../support/long-tests.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, root, ServerHome, type Server } from '../support/server.ts'

/** `isNamed`: `alerting` lists the Alertmanagers. */
type Setup = Readonly<{ name: string; machines: number; isEmbedded: boolean; isNamed: boolean; isHive?: boolean }>

const setups: Setup[] = [
  { name: 'an embedded Alertmanager that `alerting` still names', machines: 1, isEmbedded: true, isNamed: true },
  { name: 'an embedded Alertmanager alone', machines: 1, isEmbedded: true, isNamed: false },
  { name: 'a pair with embedded Alertmanagers', machines: 2, isEmbedded: true, isNamed: false },
  { name: 'a pair with separate Alertmanagers', machines: 2, isEmbedded: false, isNamed: true },
  { name: 'a hive', machines: 3, isEmbedded: true, isNamed: false, isHive: true },
].filter(({ isHive }) => !isHive || !natsMissing)

const waitMs = 180_000
const ruleFiles = ['prometheus', 'alertmanager'].map((name) => `${root}/charts/promhive/rules/${name}.yaml`)
const rules = ruleFiles
  .concat(process.env['RULES'] ?? [])
  .map((path) => readFileSync(path, 'utf8').replaceAll('job="promhive",', ''))
  .flatMap((text) => parse(text).groups.flatMap((group) => group.rules))

/** These measure how busy the machine of the test is. */
const dependsOnLoad = /MissingRuleEvaluations|Slow$/

async function firing(server: Server): Promise<string[]> {
  const names = []
  for (const { alert, expr } of rules)
    if (!dependsOnLoad.test(alert) && (await server.query(expr)).length > 0) names.push(alert)
  return names
}

async function freeAddresses(count: number): Promise<string[]> {
  const addresses = []
  while (addresses.length < count) addresses.push(`127.0.0.1:${await freePort()}`)
  return addresses
}

async function start({ machines, isEmbedded, isNamed, isHive }: Setup, pager: string) {
  const addresses = await freeAddresses(machines)
  const alertmanagers = await freeAddresses(machines)
  const peers = await freeAddresses(machines > 1 && !isHive ? machines : 0)
  const nats = isHive ? await startNats() : null
  const homes: ServerHome[] = []
  const servers: Server[] = []
  const processes: Process[] = []
  onTestFinished(async () => {
    await Promise.all(processes.map((child) => child.stop('SIGKILL')))
    await nats?.close()
    for (const home of homes) home.remove()
  })

  const entry = {
    static_configs: [{ targets: alertmanagers.map((address) => address.replace('127.0.0.1', 'localhost')) }],
    alert_relabel_configs: [{ target_label: 'site', replacement: 'eu' }],
  }
  const config = {
    global: { scrape_interval: '2s', evaluation_interval: '2s' },
    rule_files: ['rules.yml'],
    alerting: { alertmanagers: isNamed ? [entry] : [] },
    scrape_configs: [
      { job_name: 'prometheus', static_configs: [{ targets: addresses, labels: { component: 'server' } }] },
      { job_name: 'alertmanager', static_configs: [{ targets: alertmanagers, labels: { component: 'alertmanager' } }] },
    ],
  }
  const files = {
    'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [{ alert: 'Watchdog', expr: 'vector(1)' }] }] }),
    'am.yml': JSON.stringify({
      route: { receiver: 'pager', group_wait: '0s', group_interval: '1s', repeat_interval: '1s' },
      receivers: [{ name: 'pager', webhook_configs: [{ url: `http://${pager}/` }] }],
    }),
  }

  for (const [i, listen] of addresses.entries()) {
    const home = new ServerHome({ config: '{}', files, listen, launcher: process.env['LAUNCHER'] })
    homes.push(home)
    const ofAlertmanager = [
      `config.file=${home.path}/am.yml`,
      `storage.path=${home.path}/am`,
      `web.listen-address=${alertmanagers[i]}`,
      `cluster.listen-address=${peers[i] ?? ''}`,
      ...peers.slice(0, i).map((peer) => `cluster.peer=${peer}`),
    ].map((flag) => `--${isEmbedded ? 'alertmanager.' : ''}${flag}`)
    const ofHive = nats === null ? [] : [`--cluster.nats=${nats.url}`, `--cluster.name=n${i}`]

    if (!isEmbedded) processes.push(new Process(node, [program, 'alertmanager', ...ofAlertmanager]))
    servers.push(await home.start(...ofHive, ...(isEmbedded ? ofAlertmanager : [])))
    processes.push(servers[i].process)
    await until('the Alertmanager is ready', async () => (await fetch(`http://${alertmanagers[i]}/-/ready`)).ok, waitMs)
  }
  if (isHive) await until('the hive has settled', async () => (await servers[0].api('cluster')).settled, waitMs, 500)

  // Scrapes begin when all is up, because the rules would remember the start for minutes
  const reload = (changed: Record<string, string>): void => {
    for (const home of homes) for (const [name, text] of Object.entries(changed)) home.write(name, text)
    for (const child of processes) child.signal('SIGHUP')
  }
  reload({ 'prometheus.yml': JSON.stringify(config) })
  return { server: servers[0], alertmanager: `http://${alertmanagers[0]}`, reload }
}

it.each(variants(setups))('$name', { timeout: 600_000 }, async (setup) => {
  let status = 200
  const pager = await Exporter.start((_, response) => response.writeHead(status).end())
  onTestFinished(() => pager.stop())
  const { server, alertmanager, reload } = await start(setup, pager.address)
  const holds = (query: string) => until(query, async () => (await server.query(query)).length > 0, waitMs, 500)

  await holds(`count(sum_over_time(up[5m]) >= 3) == ${2 * setup.machines}`)
  await holds('alertmanager_notifications_total > 0')
  expect(await firing(server)).toEqual([])

  const alerts = await (await fetch(`${alertmanager}/api/v2/alerts`)).json()
  expect(alerts.map(({ labels }) => labels)).toEqual([{ alertname: 'Watchdog', ...(setup.isNamed && { site: 'eu' }) }])

  status = 400
  reload({ 'prometheus.yml': 'globel: {}', 'am.yml': 'rout: {}' })
  for (const name of [
    'PrometheusBadConfig',
    'AlertmanagerFailedReload',
    'AlertmanagerFailedToSendAlerts',
    'AlertmanagerClusterFailedToSendAlerts',
  ])
    await holds(rules.find(({ alert }) => alert === name).expr.replaceAll('[5m]', '[3s]'))
})
