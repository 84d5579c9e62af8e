// The flags of `promhive alertmanager`: Alertmanager's own, with its defaults except for limits.
// Source: alertmanager cmd/alertmanager/main.go.
import { parseFlags } from '../flag-parser.ts'
import type { FlagValues } from '../flag-parser.ts'
import { printFlagHelp } from '../help/flag-help.ts'
import { alertmanagerHelp } from '../help/server-help.ts'
import { regexProblem } from '../../core/model/regex.ts'
import {
  expandEnvFlag,
  stallTimeoutFlag,
  loggingFlags,
  webConfigFileFlag,
  webHostNameFlag,
  webRoutePrefixFlag,
  webSystemdSocketFlag,
} from '../shared-flags.ts'
import { bool, flagTable, float, goDuration, int, text, texts, words } from '../flag-table.ts'
import { alertmanagerLimitFlags } from './limit-flags.ts'

export const alertmanagerFlagTable = flagTable({
  'config.file': text('alertmanager.yml', 'Configuration file to load.'),
  ...expandEnvFlag,
  'config.auto-reload': bool('Reload the configuration automatically when its file or a template changes.'),
  'config.auto-reload-interval': goDuration('30s', 'How often --config.auto-reload checks for changes; at least 1s.'),
  'config.fallback-path': text(
    '',
    'Directory for a copy of the last valid configuration. If the files are invalid at a start, the Alertmanager uses that copy.',
  ),
  'storage.path': text('data/', 'Directory of silences and the notification log.'),
  'data.retention': goDuration('120h', 'How long to keep expired silences and notifications.'),
  'data.maintenance-interval': goDuration(
    '15m',
    'How often to remove expired data from memory and files. Changes are written immediately.',
  ),
  ...alertmanagerLimitFlags,
  'silences.send-resolved': bool('Send the resolution of a silenced alert to the receivers that were notified of it.'),
  'notify.retry-for': goDuration(
    '0s',
    'How long after its end an alert is still sent to a receiver that was down while it fired, also across a restart. A slow receiver may also take this long, up to 5m. With 0, both end with the group_interval.',
  ),
  'log.silences': bool('Log every change of a silence.'),
  'alerts.gc-interval': goDuration('30m', 'How often to remove resolved alerts from memory.'),
  'dispatch.maintenance-interval': goDuration(
    '30s',
    'Accepted, but has no effect: groups without alerts are removed immediately.',
  ),
  'dispatch.start-delay': goDuration(
    '0s',
    'How long to wait after the start before sending notifications. Use the value of --rules.alert.resend-delay of Prometheus, so that all alerts have arrived by then.',
  ),
  'web.listen-address': texts(':9093', 'Address for UI, API and metrics. May be repeated.'),
  ...webSystemdSocketFlag,
  ...webConfigFileFlag,
  ...webHostNameFlag,
  'web.external-url': text(
    { placeholder: '<URL>' },
    'URL under which users reach this Alertmanager, e.g. through a reverse proxy. Links in notifications use it, and its path prefixes all endpoints.',
  ),
  ...webRoutePrefixFlag,
  'web.cors.origin': text(
    '',
    "Regular expression of allowed CORS origins, anchored at both ends: 'https?://(domain1|domain2)\\.com'. Empty: none.",
  ),
  'web.get-concurrency': int(
    '0',
    'Maximum number of concurrent GET requests; further ones get status 503. 0: the number of processors, but at least 8.',
  ),
  'web.timeout': goDuration('0s', 'Maximum time to answer a request. 0: no limit.'),
  'api.connect.unary-concurrency': int(
    '0',
    '[EXPERIMENTAL] Maximum number of concurrent remote procedure calls. 0: the value of --web.get-concurrency.',
  ),
  'api.connect.unary-timeout': goDuration(
    '0s',
    '[EXPERIMENTAL] Maximum time for a remote procedure call, including its request. 0: the value of --web.timeout; below 0: no limit.',
  ),
  'api.connect.read-max-bytes': int('0', '[EXPERIMENTAL] Maximum size of a received message. 0: no limit.'),
  'api.connect.send-max-bytes': int('0', '[EXPERIMENTAL] Maximum size of a sent message. 0: no limit.'),
  'api.connect.max-request-body-bytes': int(
    '0',
    '[EXPERIMENTAL] Maximum size of the body of a remote procedure call. 0: no separate limit.',
  ),
  'api.connect.stream-concurrency': int(
    '0',
    '[EXPERIMENTAL] Maximum number of concurrent streams of remote procedures. 0: the value of --web.get-concurrency.',
  ),
  'api.connect.stream-idle-timeout': goDuration(
    '0s',
    '[EXPERIMENTAL] Maximum time between two messages of a stream. 0: no limit.',
  ),
  'api.connect.stream-lifetime': goDuration('0s', '[EXPERIMENTAL] Maximum duration of a stream. 0: no limit.'),
  'auto-gomemlimit': bool('Accepted, but has no effect: it concerns the Go runtime.'),
  'auto-gomemlimit.ratio': float('0.9', 'Accepted, but has no effect: it concerns the Go runtime.'),
  'auto-gomemlimit.refresh-interval': goDuration('0s', 'Accepted, but has no effect: it concerns the Go runtime.'),
  'cluster.listen-address': text(
    '0.0.0.0:9094',
    'Address for messages of other peers, TCP and UDP. Empty: no cluster, which is the default with a login unless another flag of the cluster is given.',
  ),
  'cluster.advertise-address': text(
    { placeholder: '<address>' },
    'Address under which other peers reach this one, if it differs from --cluster.listen-address.',
  ),
  'cluster.peer-name': text('', 'Name of this peer. Default: a random one.'),
  'cluster.peer': texts({ placeholder: '<address>' }, 'Address of another peer. May be repeated.'),
  'cluster.peer-timeout': goDuration('15s', 'How long to wait for each preceding peer before sending a notification.'),
  'cluster.peers-resolve-timeout': goDuration('15s', 'Maximum time to resolve the names of peers.'),
  'cluster.gossip-interval': goDuration('200ms', 'How often to send changes to other peers.'),
  'cluster.pushpull-interval': goDuration(
    '1m0s',
    'How often to exchange the full state, all silences and notifications, with another peer.',
  ),
  'cluster.tcp-timeout': goDuration('10s', 'Maximum time to connect, read and write.'),
  'cluster.probe-timeout': goDuration(
    '500ms',
    'How long to wait for the answer to a probe before asking other peers to probe the same one.',
  ),
  'cluster.probe-interval': goDuration('1s', 'How often to probe another peer.'),
  'cluster.settle-timeout': goDuration(
    '1m0s',
    'Maximum time to wait for the cluster to settle before sending notifications.',
  ),
  'cluster.reconnect-interval': goDuration('10s', 'How often to try to reconnect to lost peers.'),
  'cluster.reconnect-timeout': goDuration('6h0m0s', 'How long to try to reconnect to a lost peer.'),
  'cluster.tls-config': text('', '[EXPERIMENTAL] File that configures TLS between peers.'),
  'cluster.secret-file': text(
    { initial: '', placeholder: '<file>' },
    'File with 64 random hexadecimal digits, the same on all peers. They derive certificates from it, and admit no other peer. Instead of --cluster.tls-config, if all peers are Promhive.',
  ),
  'cluster.allow-insecure-public-advertise-address-discovery': bool(
    '[EXPERIMENTAL] Allow a public address to be detected and advertised.',
  ),
  'cluster.label': text('', 'Label of all messages between peers. Messages with another label are ignored.'),
  'kubernetes.configs': bool(
    'Use AlertmanagerConfigs from the Kubernetes API server in addition to the configuration file.',
  ),
  'kubernetes.configs.namespaces': words(
    { initial: '', placeholder: '<names>' },
    'Namespaces of the AlertmanagerConfigs, separated by commas. Default: all.',
  ),
  'kubernetes.configs.selector': text(
    { initial: '', placeholder: '<selector>' },
    'Use only AlertmanagerConfigs with these labels, such as alertmanagerConfig=main.',
  ),
  'kubernetes.configs.any-namespace': bool(
    'Apply the routes of AlertmanagerConfigs to alerts of all namespaces, not only of their own.',
  ),
  'kubernetes.configs.file-namespaces': words(
    { initial: '', placeholder: '<names>' },
    'Namespaces whose AlertmanagerConfigs may name files of this server, such as botTokenFile, and send the credentials in global to any server, separated by commas; * for all. Default: with --web.access.file, that of this pod; otherwise all, with a warning.',
  ),
  'kubernetes.configs.kubeconfig-file': text(
    { initial: '', placeholder: '<path>' },
    'Kubeconfig for access to the API server from outside the cluster.',
  ),
  'enable-feature': words(
    { placeholder: '<name>' },
    'Features to enable: alert-names-in-metrics, receiver-name-in-metrics, group-key-in-metrics, classic-mode, utf8-strict-mode, event-recorder, muted-alerts-in-nflog. Accepted, but without effect: auto-gomemlimit.',
  ),
  ...stallTimeoutFlag,
  ...loggingFlags,
})

export type AlertmanagerFlags = FlagValues<typeof alertmanagerFlagTable>

const features = [
  'alert-names-in-metrics', 'receiver-name-in-metrics', 'group-key-in-metrics', 'classic-mode', 'utf8-strict-mode',
  'auto-gomemlimit', 'event-recorder', 'muted-alerts-in-nflog',
] as const // prettier-ignore
export type AlertmanagerFeature = (typeof features)[number]

/** Flags that are accepted but have no effect, with the reason. */
const needlessFlags = {
  'dispatch.maintenance-interval': 'groups are removed with their last alert',
  'auto-gomemlimit': 'it is for the Go runtime',
} as const

export type ParsedAlertmanagerFlags =
  | Readonly<{
      kind: 'flags'
      flags: AlertmanagerFlags
      features: ReadonlySet<AlertmanagerFeature>
      /** Whether any flag --cluster.* was given. */
      hasClusterFlags: boolean
      /** Given flags that have no effect, and why. */
      needless: readonly (readonly [name: string, why: string])[]
    }>
  /** The output of --help or --version. */
  | Readonly<{ kind: 'text'; text: string }>
  | Readonly<{ kind: 'problem'; message: string }>

/** Parses a command line without the program's name. */
export function parseAlertmanagerFlags(
  argv: readonly string[],
  program: Readonly<{ name: string; version: string }>,
): ParsedAlertmanagerFlags {
  const fail = (message: string): ParsedAlertmanagerFlags => ({ kind: 'problem', message })
  const parsed = parseFlags(alertmanagerFlagTable, argv)
  if (parsed.kind === 'problem') return fail(`${program.name}: error: ${parsed.message}, try --help`)
  if (parsed.kind === 'version') return { kind: 'text', text: program.version }
  if (parsed.kind === 'help') {
    return { kind: 'text', text: printFlagHelp(program.name, alertmanagerHelp, alertmanagerFlagTable) }
  }

  const { flags, given } = parsed
  const enabledFeatures = new Set<AlertmanagerFeature>()
  for (const name of flags['enable-feature']) {
    if (name === '') continue
    if (!features.includes(name as AlertmanagerFeature)) return fail(`unknown option '${name}' for --enable-feature`)
    enabledFeatures.add(name as AlertmanagerFeature)
  }
  if (enabledFeatures.has('classic-mode') && enabledFeatures.has('utf8-strict-mode'))
    return fail('cannot have both classic and UTF-8 modes enabled')

  for (const name of ['data.retention', 'data.maintenance-interval', 'alerts.gc-interval'] as const) {
    if (flags[name] <= 0) return fail(`--${name} must be above 0`)
  }
  const orphanFlag = [...given].find(
    (name) => name.startsWith('kubernetes.configs.') && !given.has('kubernetes.configs'),
  )
  if (orphanFlag !== undefined) return fail(`cannot use --${orphanFlag} without --kubernetes.configs`)
  if (flags['cluster.secret-file'] !== '' && flags['cluster.tls-config'] !== '')
    return fail('cannot use --cluster.secret-file with --cluster.tls-config')
  const corsProblem = regexProblem(flags['web.cors.origin'], { anchored: true })
  if (corsProblem !== null) return fail(`error parsing --web.cors.origin: ${corsProblem}`)

  const needless = Object.entries(needlessFlags).filter(([name]) => given.has(name as keyof typeof needlessFlags))
  const hasClusterFlags = [...given].some((name) => name.startsWith('cluster.'))
  return { kind: 'flags', flags, features: enabledFeatures, hasClusterFlags, needless }
}
