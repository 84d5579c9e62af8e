// Configuration files for the programs that `promhive chaos` runs. All intervals are short, so that a minute is enough
// to see what normally takes an hour.
//
// Hosts are the simulated scrape targets, and the pager is the webhook that receives notifications. Each server has a
// proxy in front of it, where network faults are injected (network.ts).
import { randomBytes } from 'node:crypto'
import { appendAll } from '../../core/base/append-all.ts'
import { discoveryPath, hostNames } from './hosts.ts'

export const scrapeMs = 2_000
/**
 * Longer than a write waits for a node that has just died,
 * because a group whose evaluation takes longer than its interval misses evaluations.
 */
export const evaluationMs = 3_000
export const ruleSeries = 'hosts:up:sum'

/** The tenant that owns the hosts with odd numbers. */
export const team = 'shop'
/** An access file that grants everything. It exists only to name the label that identifies tenants. */
export const accessFile = 'scope_label: team\ngrants: [{everyone: true, may: [admin]}]\n'

/** What `openssl rand -hex 32` gives an operator. */
export const newSecret = (): string => randomBytes(32).toString('hex')

export const rules = `groups:
- name: sums
  rules: [{record: '${ruleSeries}', expr: 'sum(up{job="hosts"})'}]
- name: alerts
  interval: 1s
  rules: [{alert: Down, expr: up == 0, for: 1s}]
`

/** @param discoveryPort null if there is no service discovery, so that the configuration lists the hosts. */
export function prometheusConfiguration(
  hostsPort: number,
  alertmanagerPorts: readonly number[],
  discoveryPort: number | null,
): string {
  const discoverySection =
    discoveryPort === null
      ? `static_configs: [{targets: [${hostNames.join()}]}]`
      : `http_sd_configs: [{url: 'http://127.0.0.1:${discoveryPort}${discoveryPath}', refresh_interval: 5s}]`
  const alertmanagerTargets = alertmanagerPorts.map((port) => `'127.0.0.1:${port}'`).join()
  return `global: {scrape_interval: 2s, scrape_timeout: 2s, evaluation_interval: 3s}
rule_files: [rules.yml]
alerting: {alertmanagers: [{timeout: 2s, static_configs: [{targets: [${alertmanagerTargets}]}]}]}
scrape_configs:
- job_name: hosts
  ${discoverySection}
  relabel_configs:
  - {source_labels: [__address__], target_label: __param_host}
  - {source_labels: [__address__], target_label: instance}
  - {source_labels: [__address__], regex: 'h[1357]', target_label: team, replacement: ${team}}
  - {target_label: __address__, replacement: '127.0.0.1:${hostsPort}'}
`
}

/**
 * Each host has its own alert group, so that a notification is about one host. `group_interval` is longer than the time
 * that one Alertmanager waits for the other; otherwise both might notify at the same moment.
 * @param skipsTeam leaves the team's alerts to the routes that the team has saved.
 */
export function alertmanagerConfiguration(pagerPort: number, skipsTeam = false): string {
  const routes = skipsTeam ? `{matchers: [team=${team}], receiver: nobody}` : ''
  return `route: {receiver: pager, group_by: [alertname, instance], group_wait: 1s, group_interval: 5s, repeat_interval: 4h, routes: [${routes}]}
receivers: [{name: nobody}, {name: pager, webhook_configs: [{url: 'http://127.0.0.1:${pagerPort}/'}]}]
`
}

/**
 * A NATS account with tight limits, which all clients without credentials use. It allows what three nodes with four
 * shards need, and one stream of another program.
 */
const limitedAccount = [
  'accounts { limited: { users: [{ user: one, password: one }], jetstream: { max_store: 24MB, max_streams: 7, max_consumers: 3 } } }',
  'no_auth_user: one',
]

/**
 * Servers announce the addresses of their proxies to clients and to each other, so that nobody connects directly.
 * `proxyPorts.others` lead to the cluster ports of the other servers; the list is empty for a single server.
 */
export function natsConfiguration(
  name: string,
  ports: Readonly<{ client: number; cluster: number; monitor: number }>,
  proxyPorts: Readonly<{ client: number; cluster: number; others: readonly number[] }>,
  storeDirectory: string,
  { hasNatsQuota = false, syncsAlways = false }: Readonly<{ hasNatsQuota?: boolean; syncsAlways?: boolean }>,
): string {
  const syncSetting = syncsAlways ? ', sync_interval: always' : ''
  const lines = [
    `server_name: ${name}`,
    `listen: "127.0.0.1:${ports.client}"`,
    `http: "127.0.0.1:${ports.monitor}"`,
    `client_advertise: "127.0.0.1:${proxyPorts.client}"`,
    `jetstream { store_dir: ${JSON.stringify(storeDirectory)}, max_mem: 64MB, max_file: 4GB${syncSetting} }`,
  ]
  if (hasNatsQuota) appendAll(lines, limitedAccount)
  if (proxyPorts.others.length > 0)
    lines.push(
      'cluster {',
      '  name: chaos',
      `  listen: "127.0.0.1:${ports.cluster}"`,
      `  advertise: "127.0.0.1:${proxyPorts.cluster}"`,
      `  routes: [${proxyPorts.others.map((port) => `"nats://127.0.0.1:${port}"`).join(', ')}]`,
      '}',
    )
  return `${lines.join('\n')}\n`
}
