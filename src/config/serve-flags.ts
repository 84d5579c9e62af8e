// The flags of `promhive serve`: all of Prometheus' own, hidden ones included, with its defaults.
// Source: prometheus cmd/prometheus/main.go.
//
// A flag is declared as `kind(default or options, help)`; the first argument is optional (flag-table.ts). In the
// options, `initial` is the default. Flags in `onlyIn('agent', …)` need --agent, and those of 'server' exclude it.
import { printDuration } from '../core/model/duration.ts'
import { quote } from '../core/model/labels.ts'
import { regexProblem } from '../core/model/regex.ts'
import { redactUrl, withoutCredentials } from '../core/model/net/url.ts'
import { embeddedAlertmanagerFlagTable } from './alertmanager/embedded-flags.ts'
import { inheritedFlags } from './inherited-flags.ts'
import { readFeatures, type FeatureName } from './features.ts'
import { parseFlags, printFlag, type FlagSpec, type FlagValues } from './flag-parser.ts'
import { printFlagHelp } from './help/flag-help.ts'
import { serveHelp } from './help/server-help.ts'
import { historyFlagTable } from './history-flags.ts'
import { hiveFlagTable } from './hive-flags.ts'
import { kubernetesFlagTable } from './kubernetes-flags.ts'
import { embeddedPushgatewayFlagTable } from './pushgateway-flags.ts'
import {
  expandEnvFlag,
  stallTimeoutFlag,
  webConfigFileFlag,
  webHostNameFlag,
  webRoutePrefixFlag,
} from './shared-flags.ts'
import {
  bool,
  choice,
  duration,
  flagTable,
  float,
  goDuration,
  int,
  onlyIn,
  size,
  text,
  texts,
  words,
} from './flag-table.ts'

const writeMessages = ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request']
const compressions = ['snappy', 'zstd']

export const serveFlagTable = [
  ...flagTable({
    'config.file': text('prometheus.yml', 'Configuration file to load.'),
    ...expandEnvFlag,
    'config.auto-reload': bool(
      'Reload the configuration automatically when its files change, also those of the embedded Alertmanager.',
    ),
    'config.auto-reload-interval': duration('30s', 'How often --config.auto-reload checks for changes.'),
    'config.fallback-path': text(
      '',
      'Directory for a copy of the last valid configuration. If the files are invalid at a start, the server uses that copy.',
    ),
    'config.reload-socket': text(
      { placeholder: '<path>' },
      'Unix socket through which `promhive tool reload` reloads the configuration and gets the result.',
    ),
    'web.listen-address': texts('0.0.0.0:9090', 'Address for UI, API and metrics. May be repeated.'),
    'auto-gomaxprocs': bool('true', 'Accepted, but has no effect: it concerns the Go runtime.'),
    'auto-gomemlimit': bool('true', 'Derive the memory limit from the memory of the container or machine.'),
    'auto-gomemlimit.ratio': float(
      '0.9',
      'Fraction of the container’s or machine’s memory that the server may use. The environment variable GOMEMLIMIT takes precedence.',
    ),
    'auto-gomemlimit.refresh-interval': duration('0s', 'Accepted, but has no effect: it concerns the Go runtime.'),
    ...webConfigFileFlag,
    ...webHostNameFlag,
    'web.access.except-separate-listeners': bool(
      "Apply --web.config.file and --web.access.file at the address of an embedded Alertmanager or Pushgateway only if its own flag names the server's web configuration.",
    ),
    'web.read-timeout': duration('5m', 'Maximum time to read a request, and to keep an idle connection open.'),
    'web.max-connections': int('512', 'Maximum number of simultaneous connections over all listeners.'),
    'web.max-notifications-subscribers': int(
      '16',
      'Maximum number of simultaneous subscribers to live notifications; further ones are rejected.',
    ),
    'web.external-url': text(
      { placeholder: '<URL>' },
      'URL under which users reach this server, e.g. through a reverse proxy. Links use it, and its path prefixes all endpoints.',
    ),
    ...webRoutePrefixFlag,
    'web.user-assets': text({ placeholder: '<path>' }, 'Directory of files served under /user.'),
    'web.dashboards': text(
      { placeholder: '<path>', mode: 'server' },
      'Directory of dashboards exported from Grafana. The page /dashboards displays them.',
    ),
    'web.enable-dashboard-editing': bool('Allow dashboards to be created, changed and deleted in the web application.'),
    'web.enable-target-editing': bool(
      'Allow machines and checks to be added, changed and removed by API and in the web application. The server then connects to any address that an administrator names.',
    ),
    'web.enable-config-api': bool(
      'Allow rule groups and Alertmanager configurations to be saved by API and in the web application.',
    ),
    'web.open-probes': bool(
      'Answer /-/healthy, /-/ready and /-/available without authentication, for probes that have no password.',
    ),
    'web.enable-lifecycle': bool('Allow reload and shutdown by HTTP request.'),
    'web.enable-admin-api': bool(
      'Allow administration by HTTP request: deleting series, snapshots, backups, pauses and changes to the hive.',
    ),
    'web.enable-remote-write-receiver': bool('Accept remote-write requests.'),
    'web.remote-write-receiver.accepted-protobuf-messages': words(
      {
        initial: writeMessages,
        values: writeMessages,
        refusal: (value: string) =>
          `unknown type for remote write protobuf message ${value}, supported: ${writeMessages.join(', ')}`,
      },
      `Accepted remote-write messages. Supported: ${writeMessages.join(', ')}`,
    ),
    'web.remote-write-receiver.replica-label': texts(
      { placeholder: '<name>' },
      'Label that distinguishes the servers of an HA pair in remote write: it is removed, and each series is stored once. May be repeated.',
    ),
    'web.enable-otlp-receiver': bool('Accept OTLP metrics.'),
    'web.console.templates': text('consoles', 'Directory of console templates, served under /consoles.'),
    'web.console.libraries': text('console_libraries', 'Directory of console libraries.'),
    'web.page-title': text('Prometheus Time Series Collection and Processing Server', 'Title of the pages.'),
    'web.cors.origin': text(
      '.*',
      "Regular expression of allowed CORS origins, anchored at both ends. Example: 'https?://(domain1|domain2)\\.com'",
    ),
  }),
  ...onlyIn('server', {
    'status-page.bucket-file': text(
      { placeholder: '<path>' },
      'File that configures the bucket of the status page, in the format of Thanos. Defaults to status-page-bucket.yml beside --config.file.',
    ),
    'storage.tsdb.path': text('data/', 'Directory of the database.'),
    'storage.tsdb.min-block-duration': duration({ initial: '2h', hidden: true }, 'Time range of the smallest blocks.'),
    'storage.tsdb.max-block-duration': duration(
      { placeholder: '<duration>', hidden: true },
      'Maximum time range of a block. Defaults to a tenth of the retention, at most 31d.',
    ),
    'storage.tsdb.max-block-chunk-segment-size': size(
      { placeholder: '<bytes>', hidden: true },
      'Maximum size of a chunk file in a block.',
    ),
    'storage.tsdb.wal-segment-size': size({ placeholder: '<bytes>', hidden: true }, 'Size of a write-ahead-log file.'),
    'storage.tsdb.retention.time': duration(
      'How long to keep samples, such as 30d or 1y. Default: 15d, unless a size is set. Prometheus deprecates this flag in favour of storage.tsdb.retention.time in the configuration file.',
    ),
    'storage.tsdb.retention.size': size(
      'Disk space above which the oldest blocks are deleted, such as 50GB; units are powers of 1024. Prometheus deprecates this flag in favour of storage.tsdb.retention.size in the configuration file.',
    ),
    'storage.tsdb.no-lockfile': bool('Do not lock the data directory.'),
    'storage.tsdb.allow-overlapping-compaction': bool(
      { initial: 'true', hidden: true },
      'Merge overlapping blocks. Disable this if another program merges them.',
    ),
    'storage.tsdb.wal-compression': bool(
      { hidden: true },
      'Compress the write-ahead log. This saves a quarter of its size for some CPU time; its records are compact without compression too.',
    ),
    'storage.tsdb.wal-compression-type': choice(
      { values: compressions, initial: 'snappy', hidden: true },
      'Compression of the write-ahead log: snappy or zstd. Setting only this flag also enables compression.',
    ),
    'storage.tsdb.head-chunks-write-queue-size': int('0', 'Has no effect: head chunks are written with snapshots.'),
    'storage.tsdb.samples-per-chunk': int({ initial: '120', hidden: true }, 'Target number of samples per chunk.'),
    'storage.tsdb.delayed-compaction.max-percent': int(
      { initial: '10', hidden: true },
      'Has no effect: compactions run between queries.',
    ),
    'storage.tsdb.delay-compact-file.path': text(
      '',
      'JSON file that lists uploaded blocks, such as the meta file of a Thanos shipper: other blocks are not compacted yet.',
    ),
    'storage.tsdb.block-reload-interval': duration(
      { initial: '1m', hidden: true },
      'How often to check for blocks that other programs added or removed.',
    ),
    'storage.shards': int(
      { initial: '8', hidden: true },
      'Number of shards for a new data directory, a power of two. An existing directory keeps its number.',
    ),
    'storage.workers': int(
      { initial: '0', hidden: true },
      'Number of storage threads; 0: as many as the load needs, at most one for each processor and each 512 MiB of memory.',
    ),
    'storage.dense-after': duration(
      'Rewrite blocks that are older than this, such as 1d, in a lossless encoding that takes about half the space. Prometheus and Promhive before 0.8.0 cannot open the data directory afterwards. Default: never.',
    ),
    'storage.dense-if-new': bool(
      'Act as --storage.dense-after=1d, but only in an installation that had this flag and no data at its first start. A hive follows the node that founded it. --storage.dense-after overrides this; 0 is never.',
    ),
    'storage.keep-availability': bool(
      'Keep the few series that reports of availability read for 400 days, whatever the retention is. It stays on without the flag, until `promhive keep-availability --off`. A bucket keeps all series for its own retention instead.',
    ),
    'storage.retention.file': text(
      '',
      'File with rules that keep some series for less than the retention time, read again at a reload. Not with a bucket.',
    ),
    'storage.limits.file': text(
      '',
      'File with limits for the number of series and for tenants, read again at a reload.',
    ),
    'storage.whole-blocks.path': text(
      { initial: '', hidden: true },
      'Directory with an additional copy of every time window as a single block, for the sidecar of Thanos, which treats the blocks of shards as damaged.',
    ),
  }),
  ...onlyIn('agent', {
    'storage.agent.path': text('data-agent/', 'Directory of the write-ahead log.'),
    'storage.agent.wal-segment-size': size({ placeholder: '<bytes>', hidden: true }, 'Size of a write-ahead-log file.'),
    'storage.agent.wal-compression': bool(
      'Compress the write-ahead log. This saves a quarter of its size for some CPU time; its records are compact without compression too.',
    ),
    'storage.agent.wal-compression-type': choice(
      { values: compressions, initial: 'snappy', hidden: true },
      'Compression of the write-ahead log: snappy or zstd. Setting only this flag also enables compression.',
    ),
    'storage.agent.wal-truncate-frequency': duration(
      { placeholder: '<duration>', hidden: true },
      'Has no effect: the write-ahead log is truncated as soon as all its samples are sent.',
    ),
    'storage.agent.retention.min-time': duration(
      '5m',
      'Has no effect: the write-ahead log is truncated as soon as all its samples are sent.',
    ),
    'storage.agent.retention.max-time': duration(
      '7d',
      "Age at which samples are dropped even if they have not been sent. Prometheus' default is 4h.",
    ),
    'storage.agent.checkpoint-from-in-memory-series': bool('Has no effect: there are no checkpoints.'),
    'storage.agent.checkpoint-batch-size': int('1000', 'Has no effect: there are no checkpoints.'),
    'storage.agent.no-lockfile': bool('Do not lock the data directory.'),
  }),
  ...flagTable({
    'storage.remote.flush-deadline': duration(
      { initial: '1m', placeholder: '<duration>' },
      'How long to continue sending samples at shutdown or reload.',
    ),
  }),
  ...onlyIn('server', {
    'storage.remote.read-sample-limit': int(
      '5e7',
      'Maximum number of samples per remote read; 0: no limit. Does not apply to streamed answers.',
    ),
    'storage.remote.read-concurrent-limit': int('10', 'Maximum number of concurrent remote reads; 0: no limit.'),
    'storage.remote.read-max-bytes-in-frame': int(
      '1048576',
      'Maximum size of a frame in a streamed remote read, before marshalling.',
    ),
    'web.search.max-limit': int(
      '10000',
      'Maximum value for the parameter "limit" of a search; 0: no maximum. Requires the feature search-api.',
    ),
    'web.metadata.default-time-range': duration(
      '1h',
      'How far back to look for series and labels if a request has no start or end. Requires the feature metadata-default-time-range.',
    ),
    'incidents.retention': duration('90d', 'How long an incident is kept after its end.'),
    'incidents.max-size': size(
      '128MB',
      'Maximum size of the record of incidents; at most a quarter of the memory limit. When it is full, the rule that uses the most space loses its oldest incidents.',
    ),
    'rules.alert.for-outage-tolerance': duration(
      '1h',
      'Maximum outage after which the "for" state of alerts is restored.',
    ),
    'rules.alert.for-grace-period': duration(
      '10m',
      'Minimum time between restoring an alert and its firing, for alerts whose "for" is longer. Applies only if it is set.',
    ),
    'rules.alert.resend-delay': duration('1m', 'Minimum time before an alert is sent again.'),
    'rules.max-concurrent-evals': int(
      '4',
      'Maximum number of independent rules that are evaluated concurrently; see also --query.max-concurrency.',
    ),
    'blind-spots.expect-after': duration(
      '1h',
      'How long a sender, the targets of a job, or a metric or label of a rule must have existed for their loss to be a blind spot. Without this flag, --query.lookback-delta is enough for a target of an agent that is no pod.',
    ),
    'blind-spots.notify': bool(
      'true',
      'Send the alert BlindSpot to the Alertmanagers for each blind spot, such as a dead agent or a full data disk.',
    ),
  }),
  ...flagTable({
    'scrape.adjust-timestamps': bool(
      { initial: 'true', hidden: true },
      'Align timestamps of scrapes to their schedule, within --scrape.timestamp-tolerance. Experimental.',
    ),
    'scrape.timestamp-tolerance': goDuration(
      { initial: '2ms', hidden: true },
      'How far --scrape.adjust-timestamps may shift a timestamp. Experimental.',
    ),
  }),
  ...onlyIn('server', {
    'alertmanager.notification-queue-capacity': int('10000', 'Maximum number of alerts that wait for an Alertmanager.'),
    'alertmanager.notification-batch-size': int(
      '256',
      'Maximum number of alerts that are sent to an Alertmanager at once.',
    ),
    'alertmanager.drain-notification-queue-on-shutdown': bool(
      'true',
      'Send all waiting alerts before shutting down, instead of dropping them.',
    ),
  }),
  ...embeddedAlertmanagerFlagTable,
  ...flagTable({
    'query.lookback-delta': duration(
      { initial: '5m', mode: 'server' },
      'How far back to look for the last sample of a series.',
    ),
  }),
  ...embeddedPushgatewayFlagTable,
  ...hiveFlagTable,
  ...historyFlagTable,
  ...kubernetesFlagTable,
  ...onlyIn('server', {
    'query.timeout': duration('2m', 'Maximum time for a query.'),
    'query.max-concurrency': int('20', 'Maximum number of concurrent queries.'),
    'query.max-samples': int('50000000', 'Maximum number of samples that a query may hold in memory or return.'),
    'query.partial-response': bool(
      'false',
      'If a shard or the bucket cannot be read, respond with the other samples and a warning instead of an error, unless a request sets partial_response=false.',
    ),
    'query.reuse-steps': bool(
      'true',
      'Let a repeated range query evaluate only the steps that are new, or whose samples have changed.',
    ),
    'query.convert-classic-histograms-from': texts(
      { placeholder: '<kind>', hidden: true },
      'Native histograms that queries for classic ones also find: nhcb, with the feature promql-native-histograms-as-classic.',
    ),
  }),
  ...flagTable({
    'scrape.discovery-reload-interval': duration(
      { initial: '5s', hidden: true },
      'Minimum time between updates of the targets.',
    ),
    'enable-feature': texts({ placeholder: '<features>' }, 'Features to enable, separated by commas. May be repeated.'),
    agent: bool(
      'Only scrape, and send the samples by remote write. An agent takes the flags --storage.agent.*, and refuses those for the database, queries, rules and the hive.',
    ),
    ...stallTimeoutFlag,
    'log.level': choice(
      {
        values: ['debug', 'info', 'warn', 'error'],
        refusal: (value: string) => `unrecognized log level ${value}`,
        initial: 'info',
      },
      'Only log messages of this severity or above. One of: [debug, info, warn, error]',
    ),
    'log.format': choice(
      { values: ['logfmt', 'json'], refusal: (value: string) => `unrecognized log format ${value}`, initial: 'logfmt' },
      'Output format of log messages. One of: [logfmt, json]',
    ),
    'write-documentation': bool({ hidden: true }, 'Not supported.'),
  }),
]

export type ServeFlags = FlagValues<typeof serveFlagTable>
export type ServeFlagName = keyof ServeFlags

/** Accepted without effect and without a warning, because they only tune the Go runtime. */
const inertFlags: ReadonlySet<ServeFlagName> = new Set<ServeFlagName>([
  'auto-gomaxprocs',
  'auto-gomemlimit.refresh-interval',
])

/**
 * Prometheus' flags for parts that this program doesn't have, and why they have no effect.
 * If a user sets one, the reason is logged at the start.
 */
export const needlessFlags: ReadonlyMap<ServeFlagName, string> = new Map<ServeFlagName, string>([
  ['storage.tsdb.head-chunks-write-queue-size', 'head chunks are written with snapshots'],
  ['storage.tsdb.delayed-compaction.max-percent', 'compactions run between queries'],
  ['storage.agent.wal-truncate-frequency', 'the log is cut as soon as all of it is sent'],
  ['storage.agent.retention.min-time', 'the log is cut as soon as all of it is sent'],
  ['storage.agent.checkpoint-from-in-memory-series', 'the log has no checkpoints'],
  ['storage.agent.checkpoint-batch-size', 'the log has no checkpoints'],
])

/** The exit codes with which Prometheus refuses a command line. */
const exitCodes = { invalidValue: 1, syntaxError: 2, wrongMode: 3 } as const
type ExitCode = (typeof exitCodes)[keyof typeof exitCodes]

const incidentBytesMin = 2 ** 20
const reloadIntervalMsMin = 1000

export type ParsedServeFlags =
  | Readonly<{
      kind: 'flags'
      flags: ServeFlags
      /** The flags that the user set. */
      given: ReadonlySet<ServeFlagName>
      features: ReadonlySet<FeatureName>
      /** Warnings for the log, about features that are unknown or have no effect. */
      warnings: readonly string[]
    }>
  /** The caller prints the text and exits with 0. */
  | Readonly<{ kind: 'help' | 'version'; text: string }>
  /** The caller prints the message to standard error and exits with this code. */
  | Readonly<{ kind: 'problem'; message: string; exitCode: ExitCode }>

/** Parses the command line of `serve` without the program's name, and checks combinations of flags. */
export function parseServeFlags(
  argv: readonly string[],
  options: { program: string; version: string },
): ParsedServeFlags {
  const parsed = parseFlags(serveFlagTable, argv)
  switch (parsed.kind) {
    case 'help':
      return {
        kind: 'help',
        text: printFlagHelp(options.program, serveHelp, serveFlagTable),
      }
    case 'version':
      return { kind: 'version', text: `${options.version}\n` }
    case 'problem':
      return {
        kind: 'problem',
        message: `Error parsing command line arguments: ${parsed.message}`,
        exitCode: exitCodes.syntaxError,
      }
    case 'flags':
      return checkFlagValues(parsed.flags, parsed.given as ReadonlySet<ServeFlagName>)
  }
}

/** Checks ranges and combinations of flags. Where Prometheus has the same check, message and exit code match it. */
function checkFlagValues(flags: ServeFlags, given: ReadonlySet<ServeFlagName>): ParsedServeFlags {
  const fail = (message: string, exitCode: ExitCode = exitCodes.invalidValue): ParsedServeFlags => ({
    kind: 'problem',
    message,
    exitCode,
  })

  const { features, warnings } = readFeatures(flags['enable-feature'])
  if (features.has('otlp-deltatocumulative') && features.has('otlp-native-delta-ingestion')) {
    return fail(
      'Error parsing feature list: cannot enable otlp-deltatocumulative and otlp-native-delta-ingestion features at the same time',
    )
  }

  const convertedKinds = flags['query.convert-classic-histograms-from']
  const unknownKind = convertedKinds.find((kind) => kind !== 'nhcb')
  if (unknownKind !== undefined)
    return fail(
      `Error parsing command line arguments: enum value must be one of nhcb, got '${unknownKind}'`,
      exitCodes.syntaxError,
    )
  if (convertedKinds.length > 0 && !features.has('promql-native-histograms-as-classic')) {
    return fail('--query.convert-classic-histograms-from requires --enable-feature=promql-native-histograms-as-classic')
  }

  const rangeMs = flags['web.metadata.default-time-range']
  if (features.has('metadata-default-time-range') && rangeMs <= 0) {
    return fail(
      `--web.metadata.default-time-range must be greater than 0 when metadata-default-time-range is enabled; got ${printDuration(rangeMs)}`,
    )
  }

  const maxLimit = flags['web.search.max-limit']
  if (maxLimit < 0)
    return fail(`--web.search.max-limit must be non-negative; got ${maxLimit} (use 0 to disable the cap)`)

  // Users may take 0 for "no limit", as in the retention of samples. But a retention of 0 would delete all incidents,
  // and a size of 0 would delete them on every node
  if (flags['incidents.max-size'] < incidentBytesMin) return fail('--incidents.max-size must be at least 1MB.')
  if (flags['blind-spots.expect-after'] <= 0) return fail('--blind-spots.expect-after must be greater than 0.')
  if (flags['incidents.retention'] <= 0) return fail('--incidents.retention must be greater than 0.')

  const givenFlagsOfMode = (mode: 'server' | 'agent'): string[] =>
    [...given]
      .filter((name) => serveFlagTable.some((spec) => spec.name === name && 'mode' in spec && spec.mode === mode))
      .map((name) => quote(`--${name}`))
  const flagsOfOtherMode = givenFlagsOfMode(flags.agent ? 'server' : 'agent')
  if (flagsOfOtherMode.length > 0) {
    return fail(
      `The following flag(s) can ${flags.agent ? 'not be used' : 'only be used'} in agent mode: [${flagsOfOtherMode.join(' ')}]`,
      exitCodes.wrongMode,
    )
  }
  if (flags.agent && flags['storage.agent.checkpoint-batch-size'] <= 0) {
    return fail('--storage.agent.checkpoint-batch-size must be greater than 0.')
  }

  if (flags['storage.tsdb.path'] === '') return fail('--storage.tsdb.path must not be empty.')

  // Removes a leading `./` and a trailing `/` or `/.`
  const normalizedPath = (path: string): string => path.replace(/^(?:\.\/+)+|(?<=.)(?:\/+\.?)+$/g, '')
  const wholeBlocksPath = flags['storage.whole-blocks.path']
  if (wholeBlocksPath !== '' && normalizedPath(wholeBlocksPath) === normalizedPath(flags['storage.tsdb.path'])) {
    return fail(
      '--storage.whole-blocks.path must be another directory than --storage.tsdb.path: that one has the blocks of shards.',
    )
  }

  const hasBucket = flags['objstore.config-file'] !== '' || flags['objstore.config'] !== ''
  if (flags['storage.retention.file'] !== '' && hasBucket) {
    return fail(
      '--storage.retention.file cannot be used with a bucket: the bucket keeps all series for its own retention, and local blocks must equal what it has.',
    )
  }

  const invalidReplicaLabel = flags['web.remote-write-receiver.replica-label'].find(
    (name) => name === '' || name === '__name__' || /[\s,=]/.test(name),
  )
  if (invalidReplicaLabel !== undefined) {
    return fail(
      `--web.remote-write-receiver.replica-label takes the name of one label other than __name__, and may be repeated; got ${quote(invalidReplicaLabel)}`,
    )
  }

  const ratio = flags['auto-gomemlimit.ratio']
  if (!(ratio > 0 && ratio <= 1))
    return fail('--auto-gomemlimit.ratio must be greater than 0 and less than or equal to 1.')

  const externalUrl = flags['web.external-url']
  if (/^["']|["']$/.test(externalUrl))
    return fail(
      `parse external URL ${quote(redactUrl(externalUrl))}: URL must not begin or end with quotes`,
      exitCodes.syntaxError,
    )

  const corsProblem = regexProblem(flags['web.cors.origin'], { anchored: true })
  if (corsProblem !== null)
    return fail(
      `could not compile CORS regex string ${quote(flags['web.cors.origin'])}: ${corsProblem}`,
      exitCodes.syntaxError,
    )

  // Intervals below one second are raised instead of refused
  const raised: { -readonly [K in ServeFlagName]?: ServeFlags[K] } = {}
  const reloadsAutomatically = flags['config.auto-reload'] || features.has('auto-reload-config')
  if (reloadsAutomatically && flags['config.auto-reload-interval'] < reloadIntervalMsMin) {
    raised['config.auto-reload-interval'] = reloadIntervalMsMin
  }
  if (flags['storage.tsdb.block-reload-interval'] < reloadIntervalMsMin) {
    warnings.push(
      'The option --storage.tsdb.block-reload-interval is set to a value less than 1s. Setting it to 1s to avoid overload.',
    )
    raised['storage.tsdb.block-reload-interval'] = reloadIntervalMsMin
  }
  const effectiveFlags = Object.freeze({ ...flags, ...inheritedFlags(flags, given), ...raised })
  return { kind: 'flags', flags: effectiveFlags, given, features, warnings }
}

/**
 * Names and values for /api/v1/status/flags. `effective` contains values that were determined after parsing, which
 * Prometheus shows instead of the flags' values: retention, block duration and route prefix.
 */
export function flagsForApi(flags: ServeFlags, effective: Partial<ServeFlags> = {}): Record<string, string> {
  const values: ServeFlags = { ...flags, ...effective }
  const namesOf = ({ name, alias }: FlagSpec): string[] => (alias === undefined ? [name] : [name, alias])
  return Object.fromEntries(
    serveFlagTable.flatMap((spec) =>
      namesOf(spec).map((name) => [name, redact(`--${name}`, printFlag(spec, values[spec.name]))]),
    ),
  )
}

/** Hides the credentials in the value of a flag. */
function redact(flag: string, value: string): string {
  // A NATS address may have a password, or a token in place of the user
  if (flag === '--cluster.nats') return value.replace(/[^,]+/g, (url) => withoutCredentials(url, 'xxxxx@'))
  // Web pages link to these URLs, so credentials are removed, not masked: a browser would send the mask as the password
  if (flag.endsWith('.external-url') || flag === '--cluster.address') return withoutCredentials(value)
  return flag === '--objstore.config' && value !== '' ? '<secret>' : value
}

/** The arguments for /debug/pprof/cmdline, without credentials. */
export function commandLineForApi(argv: readonly string[]): string[] {
  return argv.map((argument, i) => {
    // An argument is `--flag=value`, or else may be the value of the flag before it
    const [, flag, value = ''] = /^(--\w[\w.-]*)=(.*)$/s.exec(argument) ?? []
    return flag === undefined ? redact(argv[i - 1] ?? '', argument) : `${flag}=${redact(flag, value)}`
  })
}

/** The values of all flags for an empty command line. */
export function serveFlagDefaults(): ServeFlags {
  const parsed = parseFlags(serveFlagTable, [])
  if (parsed.kind !== 'flags') throw new Error('BUG: serve has flags that must be given')
  return parsed.flags
}

/**
 * Problems for flags that the user set and the caller doesn't support.
 * Flags without effect, and flags with their default value, are accepted.
 */
export function unsupportedFlags(
  parsed: { readonly flags: ServeFlags; readonly given: ReadonlySet<ServeFlagName> },
  supported: ReadonlySet<ServeFlagName>,
): string[] {
  const defaults = serveFlagDefaults()
  return [...parsed.given]
    .filter((name) => !supported.has(name) && !inertFlags.has(name) && !needlessFlags.has(name))
    .filter((name) => String(defaults[name]) !== String(parsed.flags[name]))
    .map((name) => `--${name} is not supported yet by this program`)
}
