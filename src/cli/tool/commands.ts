// `promhive tool`: commands, flags and exit codes of promtool (0 success, 1 failure, 3 lint findings).
// The module of a command is loaded when the command runs, so that commands do not slow down each other's start.
import { Command, Option } from 'commander'
import { readFileSync, writeFileSync } from 'node:fs'
import { costGroupings, costRanges } from '../../../protocols/http/usage/query-costs.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { MatchKind } from '../../core/model/matcher.ts'
import type { Expr, PromqlFeatures } from '../../promql/ast.ts'
import type * as MatcherEditing from '../../promql/parse/edit.ts'
import { promqlFeatures } from '../../promql/features.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { exitCodes } from './check/io.ts'
import { bucketCommands } from './bucket-commands.ts'
import {
  gather,
  gatherPairs,
  headerOption,
  httpConfigHelp,
  matchOption,
  readDuration,
  readInteger,
  type Group,
  type Verb,
} from './command-line.ts'
import type { QueryFormat, QueryRequest } from './query.ts'
import { discoveryPorts, sleep, toolPorts, type ToolIo } from './tool-io.ts'
import { tsdbCommands } from './tsdb/commands.ts'
import { defaultUrl } from '../init/local-service.ts'
import { environmentOf, expandEnvOption, type ExpandEnvFlag } from './expand-env-option.ts'
import { onlyOnce } from './only-once.ts'
import { readableDefaults } from './readable-defaults.ts'

const knownFeatures: ReadonlySet<string> = new Set([
  'promql-experimental-functions', 'promql-delayed-name-removal', 'promql-duration-expr',
  'promql-extended-range-selectors', 'promql-binop-fill-modifiers', 'promql-unquoted-utf8-names',
]) // prettier-ignore

/** The default of an optional flag with a text. */
const notGiven = ''
/** The default of a duration that the command then chooses from the time range. */
const automaticMs = 0
const defaultLookbackMs = 5 * minuteMs
const defaultTimeoutMs = 30_000
const defaultRowLimit = '20'

const { clock, http } = toolPorts
const nowMs = (): number => clock.nowMs()

/** The value of --http.config.file, for the subcommands of a group that declares this flag. */
const httpConfigFileOf = (group: Command): string => group.opts<{ 'http.config.file': string }>()['http.config.file']

/** @param setExitCode gets the exit code of the command that has run. */
export function toolCommands(io: ToolIo, setExitCode: (code: number) => void): Command {
  const program = new Command('promhive tool')
    .description(
      'The commands of promtool: check and test the configuration of a Prometheus, query it, and inspect its data.',
    )
    .version(`promhive tool, version ${buildInfo.version} (node ${process.version})`, '--version')
    .helpCommand(false)
    .exitOverride()
    .configureHelp(readableDefaults)
    .showHelpAfterError('Try --help.')
    .showSuggestionAfterError(true)
    .addOption(
      new Option('--enable-feature <names>', `PromQL features to enable: ${[...knownFeatures].join(', ')}`)
        .argParser(gather)
        .default([], 'none'),
    )
    .option('--experimental', 'allow experimental commands', false)

  // `verb` adds a command whose `run` gets the arguments and flags, and returns the exit code. `group` adds a command
  // that only has subcommands
  const verb: Verb = (parent, usage, description, run) =>
    parent
      .command(usage)
      .description(description)
      .action(async (...args: unknown[]) => setExitCode(await run(...(args as never[]))))
  const group: Group = (parent, name, description) => parent.command(name).description(description).helpCommand(false)
  // A function, because the flags are parsed only after all commands are declared
  const features = (): PromqlFeatures =>
    readFeatures(program.opts<{ enableFeature: readonly string[] }>().enableFeature, io)

  checkCommands(group(program, 'check', 'Checks files and servers.'), verb, features, io)
  queryCommands(group(program, 'query', 'Queries a Prometheus server.'), verb, io)
  setupCommands(program, verb, io)
  dashboardCommands(group(program, 'dashboards', 'Moves dashboards.'), verb, io)
  debugCommands(group(program, 'debug', 'Fetches profiles and metrics of a server into debug.tar.gz.'), verb, io)
  pushCommands(group(program, 'push', 'Writes to a server.'), verb, io)
  testCommands(group(program, 'test', 'Unit tests.'), verb, features, io)
  backtestCommand(program, verb, features, io)
  retentionCommands(group(program, 'retention', 'Tries retention rules.'), verb, io)
  tsdbCommands(group(program, 'tsdb', 'Inspects and fills data directories.'), verb, group, features, io)
  bucketCommands(group(program, 'bucket', 'Inspects, fills and cleans a bucket with Thanos blocks.'), verb, io)
  promqlCommands(
    group(program, 'promql', 'Formats and edits PromQL (needs --experimental).'),
    verb,
    group,
    features,
    program,
    io,
  )

  for (const command of ownVerbsOf(program))
    onlyOnce(command, { repeatable: ['--header', '--match', '--id', '--label', '--from', '--to'] })
  return program
}

/** The verbs and groups that take values, and that promtool does not have. */
const ownNames = ['backtest', 'bucket', 'changes', 'costs', 'dashboards', 'reload', 'repair-resets', 'retention', 'url']

const ownVerbsOf = (parent: Command): Command[] =>
  parent.commands.flatMap((command) => (ownNames.includes(command.name()) ? [command] : ownVerbsOf(command)))

/** Commands without a group that help to set up and run a server. */
function setupCommands(program: Command, verb: Verb, io: ToolIo): void {
  verb(
    program,
    'chart-values <file>',
    "Converts values of the Helm chart kube-prometheus-stack to values of Promhive's chart, and lists those without a counterpart.",
    async (file: string) => (await import('./chart-values.ts')).chartValues(file, io),
  )

  verb(
    program,
    'reload <socket>',
    'Reloads a server through its --config.reload-socket, and fails if the server refuses a file.',
    async (socket: string, flags: { pid?: string }) =>
      (await import('./reload.ts')).reloadServer(socket, flags.pid, io),
  ).option('--pid <id>', 'process that gets SIGHUP if nothing listens on the socket')

  verb(
    program,
    'take-changes <file>',
    'Applies what commands have changed on other nodes of a hive. The node runs this itself.',
    async (file: string, flags: { directory?: string }) =>
      (await import('../share/take.ts')).takeChanges(file, flags.directory, io),
  ).option('--directory <path>', 'directory of promhive init')

  verb(program, 'token <name>', 'Makes a token, and prints its line for the access file.', async (name: string) =>
    (await import('./access.ts')).makeToken(name, io),
  )

  verb(program, 'hash-password', 'Reads a password, and prints its hash for basic_auth_users.', async () =>
    (await import('../init/password.ts')).printHash(io),
  )
}

function dashboardCommands(parent: Command, verb: Verb, io: ToolIo): void {
  verb(
    parent,
    'import <grafana-url> <directory>',
    'Saves the dashboards of a Grafana into a directory for --web.dashboards. Overwrites no edited file.',
    async (url: string, directory: string, flags: { tokenFile: string; 'http.config.file': string }) => {
      const { importDashboards } = await import('./import-dashboards.ts')
      const address = { url, tokenFile: flags.tokenFile, httpConfigFile: flags['http.config.file'] }
      return importDashboards(address, directory, io)
    },
  )
    .option(
      '--token-file <file>',
      'file with the token of a service account; otherwise GRAFANA_TOKEN is used',
      notGiven,
    )
    .option('--http.config.file <file>', httpConfigHelp, notGiven)
}

function checkCommands(check: Command, verb: Verb, features: () => PromqlFeatures, io: ToolIo): void {
  check.option('--query.lookback-delta <duration>', "the server's lookback delta", readDuration, defaultLookbackMs)
  verb(
    check,
    'config <files...>',
    'Checks configuration files and the files that they refer to.',
    async (files: string[], flags: CheckFlags & ExpandEnvFlag) => {
      const { checkConfig } = await import('./check/config.ts')
      const lookbackDeltaMs = check.opts<Record<string, number>>()['query.lookbackDelta']!
      return checkConfig(
        files,
        { ...flags, lookbackDeltaMs, features: features(), envOf: environmentOf(flags, io) },
        io,
      )
    },
  )
    .option('--syntax-only', 'do not check files that the configuration refers to', false)
    .option(
      '--lint <names>',
      'checks, separated by commas: all, none, duplicate-rules, too-long-scrape-interval',
      'duplicate-rules',
    )
    .option('--lint-fatal', 'exit with status 3 if a lint check fails', false)
    .option('--ignore-unknown-fields', 'accept unknown keys in rule files', false)
    .option('--agent', 'check for agent mode', false)
    .addOption(expandEnvOption())

  verb(
    check,
    'rules [files...]',
    'Checks rule files, or standard input.',
    async (files: string[], flags: CheckFlags) => {
      const { checkRules } = await import('./check/rules.ts')
      return checkRules(files, { ...flags, features: features() }, io)
    },
  )
    .option('--lint <names>', 'checks, separated by commas: all, none, duplicate-rules', 'duplicate-rules')
    .option('--lint-fatal', 'exit with status 3 if a lint check fails', false)
    .option('--ignore-unknown-fields', 'accept unknown keys', false)

  verb(
    check,
    'dashboards <paths...>',
    'Lists the settings of Grafana dashboards that Promhive does not apply.',
    async (paths: string[], { lintFatal, queries }: CheckFlags & Readonly<{ queries: boolean }>) => {
      const { checkDashboards } = await import('./check/dashboards.ts')
      return checkDashboards(paths, { lintFatal, queryFeatures: queries ? features() : undefined }, io)
    },
  )
    .option('--queries', 'also list queries of panels, variables and annotations that are not PromQL', false)
    .option('--lint-fatal', 'exit with status 3 if there are any', false)

  verb(
    check,
    'retention <files...>',
    'Checks files of --storage.retention.file.',
    async (files: string[], flags: Readonly<{ retentionTime?: number }>) => {
      const { checkRetention } = await import('./check/retention.ts')
      const unknownRetentionMs = 0
      return checkRetention(files, flags.retentionTime ?? unknownRetentionMs, io)
    },
  ).option('--retention-time <duration>', 'the general retention, which no rule may exceed', readDuration)

  verb(check, 'web-config <files...>', 'Checks web configuration files.', async (files: string[]) =>
    (await import('./check/web-config.ts')).checkWebConfig(files, io),
  )

  verb(
    check,
    'service [flags...]',
    "Checks the flags and files of this machine's service, or flags of `promhive serve` after --.",
    async (flags: string[]) => (await import('./check/service.ts')).checkService(flags, io),
  )

  verb(check, 'access <files...>', 'Checks files of --web.access.file.', async (files: string[]) =>
    (await import('./access.ts')).checkAccess(files, io),
  )

  verb(
    check,
    'metrics',
    'Checks an exposition on standard input: `curl -s http://host:9100/metrics | promhive tool check metrics`.',
    async (flags: MetricsFlags) => (await import('./check/metrics.ts')).checkMetrics(flags, io),
  )
    .option('--extended', 'print the number of series of each metric', false)
    .addOption(new Option('--lint <names>', 'additional checks').choices(['all', 'none']).default('all'))
    .addOption(
      new Option('--format <format>', 'format of the exposition')
        .choices(['auto', 'text', 'openmetrics'])
        .default('auto'),
    )

  verb(
    check,
    'service-discovery <file> <job>',
    'Shows the targets that a job of a configuration discovers, before and after relabeling.',
    async (file: string, jobName: string, flags: { timeout: number } & ExpandEnvFlag) => {
      const { checkServiceDiscovery } = await import('./check/service-discovery.ts')
      return checkServiceDiscovery(
        { configFile: file, jobName, timeoutMs: flags.timeout, envOf: environmentOf(flags, io) },
        io,
        discoveryPorts(),
      )
    },
  )
    .option('--timeout <duration>', 'how long to wait for answers', readDuration, defaultTimeoutMs)
    .addOption(expandEnvOption())

  for (const state of ['healthy', 'ready'] as const) {
    verb(
      check,
      state,
      `Asks a server whether it is ${state}.`,
      async (flags: { url: string; 'http.config.file': string }) => {
        const { checkServer } = await import('./check/server.ts')
        return checkServer(state, { url: flags.url, httpConfigFile: flags['http.config.file'] }, io, http)
      },
    )
      .option('--url <url>', 'the server', defaultUrl(io))
      .option('--http.config.file <file>', httpConfigHelp, notGiven)
  }
}

type CheckFlags = {
  syntaxOnly: boolean
  lint: string
  lintFatal: boolean
  ignoreUnknownFields: boolean
  agent: boolean
}
type MetricsFlags = { extended: boolean; lint: 'all' | 'none'; format: 'auto' | 'text' | 'openmetrics' }

function queryCommands(parent: Command, verb: Verb, io: ToolIo): void {
  parent
    .addOption(new Option('-o, --format <format>', 'output format').choices(['promql', 'json']).default('promql'))
    .option('--http.config.file <file>', httpConfigHelp, notGiven)
    .option('--partial-response', 'if samples cannot be read, print the others and a warning instead of failing', false)

  const run = async (url: string, request: QueryRequest, headers: Record<string, string> = {}): Promise<number> => {
    const { query } = await import('./query.ts')
    const flags = parent.opts<{ format: QueryFormat; 'http.config.file': string; partialResponse: boolean }>()
    const server = { url, httpConfigFile: flags['http.config.file'], headers }
    return query(server, { ...request, acceptsPartial: flags.partialResponse }, flags.format, { ...io, http, nowMs })
  }

  const withTimeRange = (command: Command): Command =>
    command
      .option('--start <time>', 'RFC 3339 or Unix seconds', notGiven)
      .option('--end <time>', 'RFC 3339 or Unix seconds', notGiven)

  verb(
    parent,
    'instant <server> <expr>',
    'Evaluates a query at one time.',
    (url: string, expr: string, flags: { time: string; header: Record<string, string> }) =>
      run(url, { kind: 'instant', expr, time: flags.time }, flags.header),
  )
    .option('--time <time>', 'RFC 3339 or Unix seconds, default now', notGiven)
    .addOption(headerOption())

  withTimeRange(
    verb(
      parent,
      'range <server> <expr>',
      'Evaluates a query over a range of time.',
      (url: string, expr: string, flags: RangeFlags & { header: Record<string, string> }) =>
        run(url, { kind: 'range', expr, start: flags.start, end: flags.end, stepMs: flags.step }, flags.header),
    )
      .option('--step <duration>', 'default: a 250th of the range', readDuration, automaticMs)
      .addOption(headerOption()),
  )

  withTimeRange(
    verb(parent, 'series <server>', 'Finds series.', (url: string, flags: RangeFlags) =>
      run(url, { kind: 'series', match: flags.match, start: flags.start, end: flags.end }),
    ).addOption(matchOption().makeOptionMandatory()),
  )

  withTimeRange(
    verb(
      parent,
      'labels <server> <name>',
      'Lists the values of a label.',
      (url: string, name: string, flags: RangeFlags) =>
        run(url, { kind: 'labels', name, match: flags.match, start: flags.start, end: flags.end }),
    ).addOption(matchOption().default([], 'all series')),
  )

  withTimeRange(
    verb(
      parent,
      'changes <server>',
      'Lists what changed in a range of time, by default the last 15 minutes.',
      (url: string, { match, start, end, baseline, limit, header }: ChangesFlags) =>
        run(url, { kind: 'changes', match, start, end, baselineMs: baseline, limit }, header),
    )
      .addOption(matchOption().default([], 'all series'))
      .option('--baseline <duration>', 'default: twice the range, at least 30m', readDuration, automaticMs)
      .option('--limit <rows>', 'the most rows; 0 for all', defaultRowLimit)
      .addOption(headerOption()),
  )

  verb(
    parent,
    'costs [server]',
    'Lists who loads the server with queries, the most expensive first. By default, the server is that of `promhive init`.',
    (url: string | undefined, { by, range, limit, header }: CostsFlags) =>
      run(url ?? defaultUrl(io), { kind: 'costs', by, range, limit }, header),
  )
    .addOption(new Option('--by <grouping>', 'what a row stands for').choices(costGroupings).default('dashboard'))
    .addOption(new Option('--range <duration>', 'the last hour or day').choices(costRanges).default('1h'))
    .option('--limit <rows>', 'the most rows; 0 for all', defaultRowLimit)
    .addOption(headerOption())

  verb(parent, 'analyze', 'Shows how many buckets of histograms are populated.', async (flags: AnalyzeQueryFlags) => {
    const { analyzeQuery } = await import('./query-analyze.ts')
    const server = { url: flags.server, httpConfigFile: httpConfigFileOf(parent), headers: {} }
    const options = { ...flags, duration: printDuration(flags.duration) }
    return analyzeQuery(server, options, { ...io, http, nowMs })
  })
    .requiredOption('--server <url>', 'URL of the server')
    .requiredOption('--type <type>', 'type of the metrics: histogram')
    .option('--duration <duration>', 'time range, which ends at --time', readDuration, hourMs)
    .option('--time <time>', 'RFC 3339 or Unix seconds, default now', notGiven)
    .addOption(matchOption().makeOptionMandatory())
}

// In these types, durations that are numbers are in milliseconds
type AnalyzeQueryFlags = { server: string; type: string; duration: number; time: string; match: string[] }
type RangeFlags = { start: string; end: string; step: number; match: string[] }
type CostsFlags = { by: string; range: string; limit: string; header: Record<string, string> }
type ChangesFlags = Omit<RangeFlags, 'step'> & { baseline: number; limit: string; header: Record<string, string> }

function debugCommands(parent: Command, verb: Verb, io: ToolIo): void {
  parent.option('--http.config.file <file>', httpConfigHelp, notGiven)
  const descriptions = {
    pprof: 'Fetches profiles.',
    metrics: "Fetches the server's own metrics.",
    all: 'Fetches profiles and metrics.',
  } as const
  for (const subject of ['pprof', 'metrics', 'all'] as const) {
    verb(parent, `${subject} <server>`, descriptions[subject], async (server: string) => {
      const { debug } = await import('./debug.ts')
      return debug(subject, server, { ...io, http, write: writeFileSync }, httpConfigFileOf(parent))
    })
  }
}

function pushCommands(parent: Command, verb: Verb, io: ToolIo): void {
  parent.option('--http.config.file <file>', httpConfigHelp, notGiven)
  const description = 'Sends text expositions from files or standard input by remote write.'
  verb(parent, 'metrics <url> [files...]', description, async (url: string, files: string[], flags: PushFlags) => {
    const { pushMetrics } = await import('./push-metrics.ts')
    const { timeout: timeoutMs, label, header: headers, protobuf_message: protobufMessage } = flags
    const labels = Object.keys(label).length === 0 ? { job: 'promtool' } : label
    const httpConfigFile = httpConfigFileOf(parent)
    const options = {
      url,
      path: flags['remoteWrite.path'],
      protobufMessage,
      labels,
      headers,
      timeoutMs,
      httpConfigFile,
    }
    // Gets `sleep` instead of the clock, whose timers would not keep the process alive
    return pushMetrics(files, options, { ...io, readBytes: (path) => readFileSync(path), http, nowMs, sleep })
  })
    .addOption(
      new Option('--label <name=value>', 'label of every series; may be repeated')
        .argParser(gatherPairs)
        .default({}, 'job=promtool'),
    )
    .option('--timeout <duration>', 'maximum time for a request', readDuration, defaultTimeoutMs)
    .addOption(headerOption())
    .option(
      '--protobuf_message <name>',
      'prometheus.WriteRequest or io.prometheus.write.v2.Request',
      'prometheus.WriteRequest',
    )
    .option('--remote-write.path <path>', 'path of the API, which is appended to the path of the URL', '/api/v1/write')
}

type PushFlags = {
  label: Record<string, string>
  timeout: number
  header: Record<string, string>
  protobuf_message: string
  'remoteWrite.path': string
}

function testCommands(test: Command, verb: Verb, features: () => PromqlFeatures, io: ToolIo): void {
  test.option('--junit <file>', 'also write the results as JUnit XML')
  verb(test, 'rules <files...>', 'Runs unit tests of rules.', async (files: string[], flags: TestFlags) => {
    const { testRules } = await import('./test-rules.ts')
    const { junit } = test.opts<{ junit?: string }>()
    const writeJunit = junit === undefined ? null : (xml: string) => writeFileSync(junit, xml)
    const monotonicMs = (): number => clock.monotonicMs()
    return testRules(files, { ...flags, features: features(), junit: writeJunit, nowMs, monotonicMs }, io)
  })
    .addOption(
      new Option('--run <pattern>', 'run only test groups whose name matches; may be repeated')
        .argParser(gather)
        .default([], 'all'),
    )
    .option('--debug', 'print the evaluated queries', false)
    .option('--diff', 'print differences line by line', false)
    .option('--ignore-unknown-fields', 'accept unknown keys', false)

  verb(
    test,
    'promql <files...>',
    'Runs scripts in the promqltest language.',
    async (files: string[], flags: { json: boolean }) => {
      const { testPromql } = await import('./test-promql.ts')
      return testPromql(files, flags, io.print)
    },
  ).option('--json', 'print one JSON object', false)
}

type TestFlags = { run: string[]; debug: boolean; diff: boolean; ignoreUnknownFields: boolean }

function backtestCommand(program: Command, verb: Verb, features: () => PromqlFeatures, io: ToolIo): void {
  const description =
    'Shows when alerting rules would have fired over the samples of a server, and who would have been notified.'
  verb(program, 'backtest <files...>', description, async (files: string[], flags: BacktestFlags & ExpandEnvFlag) => {
    const { backtestFiles } = await import('./backtest.ts')
    const options = {
      server: { url: flags.url, httpConfigFile: flags['http.config.file'], headers: flags.header },
      lastMs: flags.last,
      end: flags.end,
      alertmanagerFile: flags['alertmanager.config.file'],
      alertmanagerUrl: flags['alertmanager.url'],
      envOf: environmentOf(flags, io),
      format: flags.format,
      notificationsMax: flags.maxNotifications,
      timeoutMs: flags.timeout,
      features: features(),
    }
    return backtestFiles(files, options, io, toolPorts)
  })
    .option('--url <url>', 'the server: Promhive, Prometheus, or another one with their query API', defaultUrl(io))
    .addOption(
      new Option('--last <duration>', 'length of the time range').argParser(readDuration).default(24 * hourMs, '1d'),
    )
    .option('--end <time>', 'RFC 3339 or Unix seconds, default now', notGiven)
    .option(
      '--alertmanager.config.file <file>',
      "file with the routes, default those of the server's embedded Alertmanager",
      notGiven,
    )
    .addOption(
      new Option('--alertmanager.url <url>', 'Alertmanager with the routes')
        .default(notGiven)
        .conflicts('alertmanager.config.file'),
    )
    .addOption(expandEnvOption())
    .addOption(
      new Option('--max-notifications <count>', 'exit with status 3 if there are more')
        .argParser(readInteger)
        .default(Infinity, 'any'),
    )
    .addOption(new Option('-o, --format <format>', 'output format').choices(['text', 'json']).default('text'))
    .addOption(
      new Option('--timeout <duration>', 'maximum time for the whole backtest')
        .argParser(readDuration)
        .default(30 * minuteMs, '30m'),
    )
    .option('--http.config.file <file>', httpConfigHelp, notGiven)
    .addOption(headerOption())
}

type BacktestFlags = {
  url: string
  end: string
  'http.config.file': string
  'alertmanager.config.file': string
  'alertmanager.url': string
  /** In milliseconds, like `timeout`. */
  last: number
  timeout: number
  maxNotifications: number
  format: 'text' | 'json'
  header: Record<string, string>
}

function retentionCommands(retention: Command, verb: Verb, io: ToolIo): void {
  const description = 'Shows what retention rules would keep, remove and need on the disk of a server. Changes nothing.'
  verb(retention, 'preview', description, async (file: string | undefined, flags: PreviewFlags) => {
    const { previewRetention } = await import('./retention-preview.ts')
    const server = { url: flags.url, httpConfigFile: flags['http.config.file'], headers: flags.header }
    return previewRetention(file, { server, format: flags.format }, io, toolPorts.http)
  })
    .argument('[file]', 'file of retention rules, default those of the server')
    .option('--url <url>', 'the server, or one node of a hive', defaultUrl(io))
    .addOption(new Option('-o, --format <format>', 'output format').choices(['text', 'json']).default('text'))
    .option('--http.config.file <file>', httpConfigHelp, notGiven)
    .addOption(headerOption())
}

type PreviewFlags = Pick<BacktestFlags, 'url' | 'http.config.file' | 'format' | 'header'>

function promqlCommands(
  promql: Command,
  verb: Verb,
  group: Group,
  features: () => PromqlFeatures,
  program: Command,
  io: ToolIo,
): void {
  // Parses a query, applies `edit` to it, and prints the result. `edit` gets the module that edits matchers
  const printEdited = async (
    text: string,
    edit: (expr: Expr, editing: typeof MatcherEditing) => Expr,
  ): Promise<number> => {
    if (!program.opts<{ experimental: boolean }>().experimental) {
      io.printError('This command is experimental and requires the --experimental flag to be set.')
      return exitCodes.failure
    }
    const [{ parseExpr, printProblem }, { prettyExpr }, editing] = await Promise.all([
      import('../../promql/parse/parse.ts'),
      import('../../promql/pretty.ts'),
      import('../../promql/parse/edit.ts'),
    ])
    const { expr, problems } = parseExpr(text, features())
    if (expr === null || problems.length > 0) throw new PromhiveError('PROMQL_PARSE', printProblem(text, problems[0]!))

    io.print(prettyExpr(edit(expr, editing), features().printsUnquotedNames))
    return exitCodes.success
  }

  verb(promql, 'format <query>', 'Formats a query.', (text: string) => printEdited(text, (expr) => expr))

  const matchers = group(promql, 'label-matchers', 'Edits the label matchers of a query.')
  verb(
    matchers,
    'set <query> <name> <value>',
    'Sets a matcher in every selector.',
    (text: string, name: string, value: string, flags: { type: MatchKind }) =>
      printEdited(text, (expr, { setMatcher }) => setMatcher(expr, { name, kind: flags.type, value })),
  ).addOption(new Option('-t, --type <type>', 'operator of the matcher').choices(['=', '!=', '=~', '!~']).default('='))
  verb(
    matchers,
    'delete <query> <name>',
    'Removes the matchers of a label from every selector.',
    (text: string, name: string) => printEdited(text, (expr, { deleteMatchers }) => deleteMatchers(expr, name)),
  )
}

function readFeatures(flagValues: readonly string[], io: ToolIo): PromqlFeatures {
  const names = flagValues.flatMap((part) => part.split(',')).filter((name) => name !== '')
  for (const name of names)
    if (!knownFeatures.has(name)) io.print(`  WARNING: Unknown feature passed to --enable-feature: ${name}`)
  return promqlFeatures(names)
}
