// Settings that follow from the command line, for several parts of the server.
import { retentionOfFlags, type RetentionDefault } from '../../config/storage-config.ts'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import { divideWithNats, memoryBudget, type MemoryBudget } from '../../core/base/memory/memory-budget.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { embeddedAlertmanagerFlagNames } from '../../config/alertmanager/embedded-flags.ts'
import { kubernetesFlagTable } from '../../config/kubernetes-flags.ts'
import type { FeatureName } from '../../config/features.ts'
import type { ParsedServeFlags, ServeFlagName, ServeFlags } from '../../config/serve-flags.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { promqlFeatures } from '../../promql/features.ts'
import { parseWebConfig } from '../../config/web-config.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import { absoluteExternalUrl } from '../external-url.ts'
import type { LogLevel } from '../../core/ports/node/logger.ts'
import { memoryLimit } from '../../core/ports/node/memory-limit.ts'
import { memberFileOf } from '../../storage/data-directory/member-file.ts'

type CommandLine = Extract<ParsedServeFlags, { kind: 'flags' }>

export type Settings = Readonly<{
  flags: ServeFlags
  /** The flags that the command line has set explicitly. */
  given: ReadonlySet<ServeFlagName>
  features: ReadonlySet<FeatureName>
  promql: PromqlFeatures
  configFile: string
  expandsEnv: boolean
  limitsFile: string
  retentionFile: string
  /** Set if no configuration file is given or found. Then the example is used, which scrapes this server. */
  example: Readonly<{ address: string; metricsPath: string }> | undefined
  /** Whether a bucket with older samples is configured. */
  hasHistory: boolean
  /** Agent mode (--agent): the server only collects samples and forwards them by remote write. */
  isAgent: boolean
  dataDirectory: string
  /** Without a trailing slash. */
  externalUrl: string
  routePrefix: string
  retentionDefault: RetentionDefault
  /** --log.level. `runtime.log_level` of the configuration overrides it. */
  logLevel: LogLevel
  memory: MemoryBudget
}>

/** The flags that `serve` supports. If another flag has a value other than its default, it is refused with its name. */
export const actedOnFlags: ReadonlySet<ServeFlagName> = new Set<ServeFlagName>([
  'config.file', 'config.expand-env', 'config.fallback-path', 'config.reload-socket', 'process.stall-timeout',
  'auto-gomemlimit', 'auto-gomemlimit.ratio', 'config.auto-reload', 'config.auto-reload-interval', 'web.listen-address',
  'web.config.file', 'web.access.file', 'web.read-timeout', 'web.max-connections', 'web.max-notifications-subscribers',
  'web.access.except-separate-listeners',
  'web.external-url', 'web.route-prefix', 'web.enable-lifecycle', 'web.open-probes', 'web.enable-admin-api',
  'web.user-assets', 'web.dashboards', 'web.console.templates', 'web.console.libraries',
  'web.enable-remote-write-receiver', 'web.enable-otlp-receiver',
  'web.remote-write-receiver.accepted-protobuf-messages', 'web.page-title', 'web.remote-write-receiver.replica-label',
  'web.enable-dashboard-editing', 'web.enable-config-api', 'web.enable-target-editing',
  'web.cors.origin', 'web.host-name',
  'storage.tsdb.path', 'storage.tsdb.min-block-duration', 'storage.tsdb.max-block-duration',
  'storage.tsdb.allow-overlapping-compaction', 'storage.tsdb.max-block-chunk-segment-size',
  'storage.tsdb.wal-segment-size', 'storage.tsdb.wal-compression', 'storage.tsdb.wal-compression-type',
  'storage.tsdb.retention.time', 'storage.tsdb.retention.size', 'storage.tsdb.no-lockfile',
  'storage.tsdb.samples-per-chunk', 'storage.tsdb.block-reload-interval', 'storage.shards', 'storage.workers',
  'storage.whole-blocks.path', 'storage.dense-after', 'storage.limits.file', 'storage.remote.flush-deadline',
  'storage.retention.file', 'storage.keep-availability', 'storage.dense-if-new',
  'storage.remote.read-sample-limit', 'storage.remote.read-concurrent-limit', 'storage.remote.read-max-bytes-in-frame',
  'storage.tsdb.delay-compact-file.path', 'scrape.adjust-timestamps', 'scrape.timestamp-tolerance',
  'web.search.max-limit', 'web.metadata.default-time-range', 'rules.alert.for-outage-tolerance',
  'rules.alert.for-grace-period', 'rules.alert.resend-delay', 'incidents.retention', 'incidents.max-size',
  'blind-spots.expect-after', 'blind-spots.notify',
  'rules.max-concurrent-evals', 'alertmanager.notification-queue-capacity', 'alertmanager.notification-batch-size',
  'alertmanager.drain-notification-queue-on-shutdown', 'query.lookback-delta', 'query.timeout', 'query.max-concurrency',
  'pushgateway.web.listen-address', 'pushgateway.web.config.file', 'pushgateway.web.cors.origin',
  'pushgateway.persistence.file', 'pushgateway.web.enable-admin-api', 'pushgateway.push.enable-utf8-names',
  'cluster.nats', 'cluster.hive', 'cluster.name', 'cluster.zone', 'cluster.address', 'cluster.stateful-set',
  'cluster.replicas', 'cluster.shards', 'cluster.auto-split', 'cluster.init', 'cluster.join', 'cluster.secret-file',
  'cluster.listen-address', 'cluster.self-monitoring', 'cluster.forward-writes', 'cluster.replace-after',
  'cluster.minority', 'cluster.password-file', 'cluster.nats-password-file',
  'cluster.nats-credentials', 'cluster.nats-ca', 'cluster.nats-cert', 'cluster.nats-key', 'cluster.nats-replicas',
  'cluster.nats-log-size', 'objstore.config-file', 'objstore.config', 'history.cache-size', 'history.compact',
  'history.delete-other-servers', 'history.rules-read-other-servers', 'delete-delay',
  'compact.enable-vertical-compaction', 'retention.resolution-raw', 'retention.resolution-5m',
  'retention.resolution-1h', 'query.auto-downsampling', 'query.raw-samples-max', 'query.external-labels',
  'query.replica-label', 'agent', 'storage.agent.path', 'storage.agent.wal-segment-size',
  'storage.agent.wal-compression', 'storage.agent.wal-compression-type', 'storage.agent.retention.max-time',
  'storage.agent.no-lockfile', 'query.max-samples', 'query.reuse-steps', 'query.convert-classic-histograms-from',
  'query.partial-response', 'scrape.discovery-reload-interval', 'enable-feature', 'log.level', 'log.format',
  ...embeddedAlertmanagerFlagNames, ...kubernetesFlagTable.map(({ name }) => name),
]) // prettier-ignore

const outerSlashes = /^\/+|\/+$/g
/** Does not match the root directory itself. */
const trailingSlashes = /(?<=.)\/+$/
const defaultPort = '9090'

/** @throws PromhiveError CONFIG_INVALID if the external URL is invalid. */
export function settingsOf({ flags, given, features }: CommandLine): Settings {
  const externalUrl = externalUrlOf(flags)
  const prefix = given.has('web.route-prefix') ? flags['web.route-prefix'] : parseHttpUrl(externalUrl)!.pathname
  const routePrefix = `/${prefix.replace(outerSlashes, '')}`
  const isConfigured = given.has('config.file') || unlessUnusable(() => pathExists(flags['config.file'])) === true
  const dataPath = flags.agent ? flags['storage.agent.path'] : flags['storage.tsdb.path']
  const dataDirectory = dataPath.replace(trailingSlashes, '')
  const metricsPath = routePrefix === '/' ? '/metrics' : `${routePrefix}/metrics`

  return {
    flags,
    given,
    features,
    promql: promqlFeatures(features),
    configFile: isConfigured ? flags['config.file'] : exampleConfig,
    expandsEnv: flags['config.expand-env'],
    limitsFile: flags['storage.limits.file'],
    retentionFile: flags['storage.retention.file'],
    example: isConfigured ? undefined : { address: ownAddress(flags), metricsPath },
    hasHistory: flags['objstore.config-file'] !== '' || flags['objstore.config'] !== '',
    isAgent: flags.agent,
    dataDirectory,
    externalUrl,
    routePrefix,
    retentionDefault: retentionOfFlags(flags),
    logLevel: flags['log.level'] as LogLevel,
    memory: budgetOf(flags),
  }
}

/** GOMEMLIMIT if it is set. Otherwise, with --auto-gomemlimit, a share of the machine's memory. */
function memoryLimitBytes(flags: ServeFlags): number {
  const shareOfMachine = flags['auto-gomemlimit'] ? flags['auto-gomemlimit.ratio'] : null
  return memoryLimit(shareOfMachine)
}

/** Divides the memory limit. If the hive runs NATS itself, the share of the NATS server is taken off first. */
export function budgetOf(flags: ServeFlags): MemoryBudget {
  const managesNats = flags['cluster.secret-file'] !== ''
  return memoryBudget(managesNats ? divideWithNats(memoryLimitBytes(flags)).nodeBytes : memoryLimitBytes(flags))
}

export const natsMemoryBytes = (flags: ServeFlags): number => divideWithNats(memoryLimitBytes(flags)).natsBytes

/** Optional parts of the server. `flag` enables a part, and the flags that configure it begin with `prefix`. */
const optionalParts: readonly Readonly<{ prefix: string; flag: keyof ServeFlags }>[] = [
  { prefix: 'kubernetes.monitors.', flag: 'kubernetes.monitors' },
  { prefix: 'web.remote-write-receiver.replica-label', flag: 'web.enable-remote-write-receiver' },
  { prefix: 'web.access.except-separate-listeners', flag: 'web.access.file' },
  { prefix: 'pushgateway.', flag: 'pushgateway.web.listen-address' },
  // --web.enable-silences also allows dismissing blind spots, which needs no Alertmanager
  ...embeddedAlertmanagerFlagNames
    .filter((name) => name !== 'web.enable-silences')
    .map((prefix) => ({ prefix, flag: 'alertmanager.config.file' as const })),
]

/** @throws PromhiveError CONFIG_INVALID for flags of a part that does not run, because they would have no effect. */
export function checkPartsRun({ given }: Settings): void {
  // Two other features use the same API server: detecting that a pod was scaled away, and dashboards
  const usesApiServer = given.has('cluster.stateful-set') || given.has('kubernetes.dashboards')
  for (const name of given) {
    if (name === 'kubernetes.monitors.kubeconfig-file' && usesApiServer) continue
    if (name === 'kubernetes.monitors.namespaces' && given.has('kubernetes.dashboards')) continue

    const part = optionalParts.find(({ prefix, flag }) => name.startsWith(prefix) && !given.has(flag))
    if (part !== undefined) throw new PromhiveError('CONFIG_INVALID', `cannot use --${name} without --${part.flag}`)
  }
}

export const isInHive = (flags: ServeFlags): boolean =>
  flags['cluster.nats'] !== '' || flags['cluster.secret-file'] !== ''

export const monitorsItself = (flags: ServeFlags): boolean =>
  flags['cluster.secret-file'] !== '' && flags['cluster.self-monitoring']

/** Whether the embedded Alertmanager has a web configuration of its own, and so may refuse the server's users. */
export function hasSeparateAlertmanagerUsers(flags: ServeFlags): boolean {
  const alertmanagerFile = flags['alertmanager.web.config.file']
  return alertmanagerFile !== '' && alertmanagerFile !== flags['web.config.file']
}

const managedNatsFlags = [
  'cluster.init',
  'cluster.join',
  'cluster.secret-file',
  'cluster.listen-address',
  'cluster.self-monitoring',
] as const
const externalNatsFlags = [
  'cluster.password-file',
  'cluster.nats-credentials',
  'cluster.nats-password-file',
  'cluster.nats-ca',
  'cluster.nats-cert',
  'cluster.nats-key',
  'cluster.nats-replicas',
] as const

/**
 * A server is alone, in a hive with external NATS servers, or in one that manages NATS. A node of a hive has only a
 * part of the samples, and samples that it wrote while alone would not fit the log of the hive.
 * @throws PromhiveError CONFIG_INVALID if the flags mix these modes, or the data directory belongs to another one.
 */
export function checkHiveMode({ flags, given, dataDirectory }: Settings): void {
  const refusal = (message: string): Error => new PromhiveError('CONFIG_INVALID', message)
  const managedFlag = managedNatsFlags.find((name) => given.has(name))
  // A node writes the first file when it has founded or joined a hive, and the second if that hive runs NATS itself
  const isMember = pathExists(memberFileOf(dataDirectory))
  const isManaged = isMember && pathExists(`${dataDirectory}/cluster/roster.json`)

  if (flags['cluster.nats'] !== '') {
    if (managedFlag !== undefined)
      throw refusal(`cannot use --${managedFlag} with --cluster.nats: it is for a hive that runs NATS itself`)
    if (isManaged)
      throw refusal(
        `cannot use --cluster.nats: ${dataDirectory} belongs to a hive that runs NATS itself. Start it with --cluster.secret-file, or start a new hive on a backup`,
      )
    return
  }

  if (managedFlag !== undefined && !isInHive(flags))
    throw refusal(
      `cannot use --${managedFlag} without --cluster.secret-file, which names the file with the secret of the hive`,
    )

  // From here on, a hive is one that manages NATS. It refuses the flags for external servers, and a single server
  // refuses all flags of hives
  const refusedFlags = isInHive(flags)
    ? externalNatsFlags
    : [...given].filter((name) => name.startsWith('cluster.') && name !== 'cluster.nats')
  const refusedFlag = refusedFlags.find((name) => given.has(name))
  if (refusedFlag !== undefined)
    throw refusal(`cannot use --${refusedFlag} without --cluster.nats, which names the NATS servers of the hive`)

  const hasJoinAddress = flags['cluster.join'].split(',').some((address) => address !== '')
  const canFindHive = isMember || flags['cluster.init'] || hasJoinAddress
  if (isInHive(flags) && !canFindHive)
    throw refusal(
      `cannot start on ${dataDirectory}: it belongs to no hive yet. Give --cluster.join=HOST, or --cluster.init for a new hive`,
    )
  if (!isInHive(flags) && isMember)
    throw refusal(
      `cannot start alone on ${dataDirectory}: it belongs to a node of a hive and contains only a part of the samples. Start it with --cluster.${isManaged ? 'secret-file' : 'nats'}; to continue without the hive, create a snapshot of the hive and start with that`,
    )
}

/** The configuration that is used if there is none. */
const exampleConfig = fileURLToPath(new URL('../../../examples/prometheus.yml', import.meta.url))

/** The address at which programs on this machine reach the server. */
function ownAddress(flags: ServeFlags): string {
  const [, host, port] = /^(.*?):(\d+)$/.exec(flags['web.listen-address'][0] ?? '') ?? []
  const isAnyAddress = host === undefined || ['', '0.0.0.0', '[::]'].includes(host)
  return `${isAnyAddress ? 'localhost' : host}:${port ?? defaultPort}`
}

/** The port in an address such as `:9090`; undefined if it has none. */
export function listenPort(address: string): string | undefined {
  const [, port] = /:(\d+)$/.exec(address) ?? []
  return port
}

/**
 * Whether the web configuration has a certificate. An unreadable configuration is reported when the server begins to
 * listen.
 */
function servesTls(path: string): boolean {
  if (path === '' || !pathExists(path)) return false
  const { config } = parseWebConfig(decodeText(readFileSync(path)), path)
  return config !== null && config.tls !== null
}

function externalUrlOf(flags: ServeFlags): string {
  const [firstAddress = ''] = flags['web.listen-address']
  const port = listenPort(firstAddress) ?? defaultPort
  return absoluteExternalUrl(flags['web.external-url'], {
    scheme: servesTls(flags['web.config.file']) ? 'https' : 'http',
    port,
  })
}
