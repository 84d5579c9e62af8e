// The configuration of the nodes and Alertmanagers in a simulated hive.
import { utf8Bytes } from '../core/base/bytes.ts'
import { parseAlertmanagerConfig, type AlertmanagerConfig } from '../config/alertmanager/alertmanager-config.ts'
import { parseAlertmanagerFlags } from '../config/alertmanager/alertmanager-flags.ts'
import { parseSavedConfig } from '../config/alertmanager/saved-config.ts'
import type { ConfigSource } from '../config/config-files.ts'
import { parseServeFlags } from '../config/serve-flags.ts'
import { alertmanagerSettings, type AlertmanagerSettings } from '../server/alertmanager/settings.ts'
import { loadConfiguration, type Loaded } from '../server/prometheus/configuration.ts'
import { settingsOf, type Settings } from '../server/prometheus/settings.ts'
import { processEnvironment } from '../config/node/environment.ts'

/** The scrape interval. */
export const intervalMs = 5_000
/** The scrape timeout. A scrape may begin up to an interval after its scheduled time, and then take this long. */
export const timeoutMs = 2_000
/** The evaluation interval of rules. */
export const evaluationMs = 10_000
/** The scrape targets. Besides `up`, each has the metric `mark`, whose value is the time of the scrape. */
export const hosts = ['h0', 'h1', 'h2', 'h3'] as const
/** The host name of the HTTP service discovery, which lists the hosts in `registered`. */
export const registry = 'registry'
export const registered = hosts.slice(2)
const staticHosts = hosts.slice(0, 2)
export const alertmanagers = ['10.0.1.1', '10.0.1.2'] as const
/** A recording rule writes the version of the configuration to this series. */
export const versionSeries = 'configuration:version'
const upSumSeries = 'hosts:up:sum'
const markMaxSeries = 'hosts:marks:max'
/** The results of the other recording rules. */
export const ruleSeries = [upSumSeries, markMaxSeries] as const

const targetList = (names: readonly string[], port: number): string => names.map((host) => `'${host}:${port}'`).join()

/**
 * The files of one version of the configuration. Each version changes a recorded value, an annotation, and the timeout
 * of one job, which makes its targets be scraped at other times.
 */
const filesOf = (version: number, alertmanagerHosts: readonly string[]): Record<string, string> => ({
  '/prometheus.yml': `
global: {scrape_interval: 5s, scrape_timeout: ${timeoutMs / 1000}s, evaluation_interval: 10s}
rule_files: [/rules.yml]
alerting: {alertmanagers: [{timeout: 2s, static_configs: [{targets: [${targetList(alertmanagerHosts, 9093)}]}]}]}
scrape_configs:
- job_name: hosts
  scrape_timeout: ${timeoutMs - version}ms
  static_configs: [{targets: [${targetList(staticHosts, 80)}]}]
- job_name: found
  http_sd_configs: [{url: 'http://${registry}/', refresh_interval: 5s}]
`,
  '/rules.yml': `
groups:
- name: sums
  rules: [{record: '${upSumSeries}', expr: sum(up)}]
- name: marks
  rules: [{record: '${markMaxSeries}', expr: max(mark) or vector(0)}]
- name: version
  rules: [{record: '${versionSeries}', expr: vector(${version})}]
- name: alerts
  rules: [{alert: Down, expr: up == 0, for: 5s, annotations: {summary: '{{ $labels.instance }} is down (${version})'}}]
`,
})
const remoteWriteSection = `
remote_write: [{url: 'http://receiver/', queue_config: {batch_send_deadline: 1s}}]
`

const memoryFiles = (files: Readonly<Record<string, string>>): ConfigSource => ({
  env: processEnvironment,
  readFile(path) {
    const text = files[path]
    if (text === undefined) throw new Error(`open ${path}: no such file or directory`)
    return utf8Bytes(text)
  },
  glob: (pattern) => (pattern in files ? [pattern] : []),
})

/**
 * How much a simulated hive does. `writes`: clients only write and read. `rules`: nodes also scrape and evaluate rules.
 * `alerts`: Alertmanagers also run and notify.
 */
export type Work = 'writes' | 'rules' | 'alerts'
export type NodeConfiguration = Readonly<{ settings: Settings; loaded: Loaded }>

/** Loaded configurations by the text of their main file. */
const configurationCache = new Map<string, NodeConfiguration>()
/**
 * @param isSending whether nodes have `remote_write`.
 * @param isEmbedded whether each node has its own Alertmanager, so that none is configured.
 */
export function nodeConfiguration(
  isSending: boolean,
  work: Work = 'alerts',
  version = 0,
  isEmbedded = false,
): NodeConfiguration {
  const files = filesOf(version, isEmbedded ? [] : alertmanagers)
  const scrapesAndRules = work === 'writes' ? '' : files['/prometheus.yml']!
  const mainFile = isSending ? scrapesAndRules + remoteWriteSection : scrapesAndRules
  return configurationCache.getOrInsertComputed(mainFile, () =>
    configurationOf({ ...files, '/prometheus.yml': mainFile }),
  )
}

const hiveFlags = [
  '--cluster.nats=nats://simulated',
  '--rules.alert.resend-delay=10s',
  '--rules.alert.for-grace-period=5s',
]

/**
 * @param files texts by path. The main file is /prometheus.yml.
 * @param flags default: those of a hive whose alerts have short timers.
 */
export function configurationOf(
  files: Readonly<Record<string, string>>,
  flags: readonly string[] = hiveFlags,
): NodeConfiguration {
  const argv = [
    '--config.file=/prometheus.yml',
    '--storage.tsdb.path=/data',
    '--web.external-url=http://hive',
    ...flags,
  ]
  const parsed = parseServeFlags(argv, { program: 'promhive', version: 'simulated' })
  if (parsed.kind !== 'flags') throw new Error(`BUG: flags of the simulation: ${JSON.stringify(parsed)}`)
  const settings = settingsOf(parsed)
  return { settings, loaded: loadConfiguration(settings, memoryFiles(files)) }
}

const alertmanagerText = (routes = ''): string => `
route: {receiver: pager, group_by: [alertname, instance], group_wait: 2s, group_interval: 5s, repeat_interval: 4h, routes: [${routes}]}
receivers: [{name: pager, webhook_configs: [{url: 'http://pager/', timeout: 2s}]}, {name: nobody}]
`

/**
 * With embedded Alertmanagers, each host is a tenant, by the label `instance`. The main configuration sends the first
 * host's alerts nowhere, so they reach the pager only by the routes that this tenant has saved: `teamConfiguration`.
 */
export const team = { label: 'instance', name: `${hosts[0]}:80`, destination: 'http://pager' } as const

export function teamConfiguration(): AlertmanagerConfig {
  const document = `alertmanager_config: ${JSON.stringify(alertmanagerText())}`
  const matcherMode = 'fallback'
  const anyDestination = null
  return validConfig(parseSavedConfig(document, matcherMode, anyDestination))
}

export type AlertmanagerConfiguration = Readonly<{ settings: AlertmanagerSettings; config: AlertmanagerConfig }>

export function alertmanagerConfiguration(host: string, isEmbedded: boolean): AlertmanagerConfiguration {
  const routes = isEmbedded ? `{match: {${team.label}: '${team.name}'}, receiver: nobody}` : ''
  // An empty address turns gossip off
  const gossipAddress = isEmbedded ? '' : `${host}:9094`
  return alertmanagerConfigurationOf(alertmanagerText(routes), [
    `--web.external-url=http://${host}`,
    `--cluster.listen-address=${gossipAddress}`,
    ...alertmanagers.map((peer) => `--cluster.peer=${peer}:9094`),
    '--cluster.peer-timeout=5s',
    '--cluster.probe-interval=5s',
    '--cluster.pushpull-interval=20s',
    '--cluster.settle-timeout=5s',
    '--cluster.reconnect-interval=5s',
  ])
}

export function alertmanagerConfigurationOf(text: string, flags: readonly string[]): AlertmanagerConfiguration {
  const parsed = parseAlertmanagerFlags(['--storage.path=/alertmanager', ...flags], {
    name: 'alertmanager',
    version: 'simulated',
  })
  if (parsed.kind !== 'flags') throw new Error(`BUG: flags of the simulation: ${JSON.stringify(parsed)}`)
  return {
    settings: alertmanagerSettings(parsed.flags, parsed.features),
    config: validConfig(parseAlertmanagerConfig(text, 'alertmanager.yml')),
  }
}

function validConfig({
  config,
  problems,
}: Readonly<{ config: AlertmanagerConfig | null; problems: readonly unknown[] }>): AlertmanagerConfig {
  if (config === null) throw new Error(`BUG: configuration of the simulation: ${JSON.stringify(problems)}`)
  return config
}
