// `promhive tool`: commands, flags and exit codes of promtool (0 success, 1 failure, 3 lint findings).
// The module of a command is loaded when the command runs, so that commands do not slow down each other's start.
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander'
import { readFileSync, writeFileSync } from 'node:fs'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { decodeText } from '../../base/text-file.ts'
import { readGoDuration } from '../../model/go-duration.ts'
import { parseDuration, printDuration } from '../../model/duration.ts'
import type { MatchKind } from '../../model/matcher.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { promqlFeatures } from '../../promql/features.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { exitCodes } from './check/io.ts'
import type * as BucketVerbs from './bucket.ts'
import type { BucketFlags } from './bucket.ts'
import type { CleanupFlags, MarkFlags } from './bucket-cleanup.ts'
import type { PurgeFlags } from './bucket-purge.ts'
import type { UploadFlags } from './bucket-upload.ts'
import { clusterCommands } from './cluster.ts'
import type { QueryFormat, QueryRequest } from './query.ts'
import {
  bucketPorts,
  discoveryPorts,
  newUlid,
  progressBar,
  progressOf,
  sleep,
  textFile,
  toolIo,
  toolPorts,
  type ToolIo,
} from './tool-io.ts'

const knownFeatures: ReadonlySet<string> = new Set([
  'promql-experimental-functions', 'promql-delayed-name-removal', 'promql-duration-expr', 'promql-extended-range-selectors',
  'promql-binop-fill-modifiers', 'promql-unquoted-utf8-names',
]) // prettier-ignore

/** Runs a command line, which does not include `tool`. @returns the exit code. */
export function tool(argv: readonly string[]): Promise<number> {
  return run(commands, argv)
}

/** Runs a command line of `promhive cluster`. */
export function cluster(argv: readonly string[]): Promise<number> {
  return run(clusterCommands, argv)
}

/** Runs a command line of `promhive init`, `promhive add` or `promhive remove`. */
export async function setup(name: 'init' | 'add' | 'remove', argv: readonly string[]): Promise<number> {
  if (name === 'init') return run((await import('../init/command.ts')).initCommand, argv)
  return run((await import('../add/command.ts'))[`${name}Command`], argv)
}

/** Runs a command line of `promhive completion`. @param load loads a program that is built separately. */
export async function completion(
  argv: readonly string[],
  load: (name: string) => Promise<{ commandLine: () => Command }>,
): Promise<number> {
  const [{ completionCommand }, { initCommand }] = await Promise.all([import('../completion/command.ts'), import('../init/command.ts')])
  const { addCommand, removeCommand } = await import('../add/command.ts')
  return run(
    (io, ended) =>
      completionCommand(io, async () => ({
        init: initCommand(io, ended),
        add: addCommand(io),
        remove: removeCommand(io),
        tool: commands(io, ended),
        cluster: clusterCommands(io, ended),
        amtool: (await load('amtool')).commandLine(),
        sim: (await load('sim')).commandLine(),
        chaos: (await load('chaos')).commandLine(),
      })),
    argv,
  )
}

async function run(make: (io: ToolIo, ended: (code: number) => void) => Command, argv: readonly string[]): Promise<number> {
  const io = toolIo()
  let exitCode: number = exitCodes.success
  // Timers of the clock do not keep a process alive, and a command may wait for nothing else
  const alive = setInterval(() => {}, 2 ** 30)
  try {
    const program = make(io, (code) => (exitCode = code))
    await program.parseAsync(argv, { from: 'user' })
    return exitCode
  } catch (thrown) {
    if (thrown instanceof CommanderError) return thrown.exitCode
    // Errors of files are not bugs
    if (!(thrown instanceof PromhiveError) && !(thrown instanceof Error && 'syscall' in thrown)) throw thrown
    io.printError(messageOf(thrown))
    return exitCodes.failure
  } finally {
    clearInterval(alive)
    io.flush()
  }
}

type BucketTool = BucketVerbs.OpenedBucket & Readonly<{ of: typeof BucketVerbs }>
type Run = (...args: never[]) => Promise<number> | number

const { clock, disk, http } = toolPorts
const nowMs = (): number => clock.nowMs()

function commands(io: ToolIo, ended: (code: number) => void): Command {
  const program = new Command('promhive tool')
    .description('The commands of promtool: check and test the configuration of a Prometheus, query it, and inspect its data.')
    .version(`promhive tool, version ${buildInfo.version} (node ${process.version})`, '--version')
    .helpCommand(false)
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .showSuggestionAfterError(true)
    .addOption(
      new Option('--enable-feature <names>', `PromQL features to enable: ${[...knownFeatures].join(', ')}`)
        .argParser(gather)
        .default([], 'none'),
    ) // prettier-ignore
    .option('--experimental', 'allow experimental commands', false)
  /** Adds a command whose action returns the exit code. */
  const verb: Verb = (parent, usage, about, run) =>
    parent
      .command(usage)
      .description(about)
      .action(async (...args: unknown[]) => ended(await (run as (...args: unknown[]) => Promise<number> | number)(...args)))
  const group: Group = (parent, name, about) => parent.command(name).description(about).helpCommand(false)
  const features = (): PromqlFeatures => featuresOf(program.opts<{ enableFeature: readonly string[] }>().enableFeature, io)

  checkCommands(group(program, 'check', 'Checks files and servers.'), verb, features, io)
  queryCommands(group(program, 'query', 'Queries a Prometheus server.'), verb, io)
  verb(
    program,
    'chart-values <file>',
    "Converts values of the Helm chart kube-prometheus-stack to values of Promhive's chart, and lists those without a counterpart.",
    async (file: string) => (await import('./chart/chart-values.ts')).chartValues(file, io),
  )
  verb(program, 'token <name>', 'Makes a token, and prints its line for the access file.', async (name: string) =>
    (await import('./access.ts')).makeToken(name, io),
  )
  verb(program, 'hash-password', 'Reads a password, and prints its hash for basic_auth_users.', async () =>
    (await import('../init/password.ts')).printHash(io),
  )
  debugCommands(group(program, 'debug', 'Fetches profiles and metrics of a server into debug.tar.gz.'), verb, io)
  pushCommands(group(program, 'push', 'Writes to a server.'), verb, io)
  testCommands(group(program, 'test', 'Unit tests.'), verb, features, io)
  backtestCommand(program, verb, features, io)
  tsdbCommands(group(program, 'tsdb', 'Inspects and fills data directories.'), verb, group, features, io)
  bucketCommands(group(program, 'bucket', 'Inspects, fills and cleans a bucket with Thanos blocks.'), verb, io)
  promqlCommands(group(program, 'promql', 'Formats and edits PromQL (needs --experimental).'), verb, group, features, program, io)
  return program
}

type Verb = (parent: Command, usage: string, about: string, run: Run) => Command
type Group = (parent: Command, name: string, about: string) => Command

const httpConfigHelp = 'file with HTTP client settings (basic_auth, authorization, oauth2, tls_config, …)'

function checkCommands(check: Command, verb: Verb, features: () => PromqlFeatures, io: ToolIo): void {
  check.option('--query.lookback-delta <duration>', "the server's lookback delta", readDuration, 300_000)
  verb(
    check,
    'config <files...>',
    'Checks configuration files and the files that they refer to.',
    async (files: string[], flags: CheckFlags) => {
      const { checkConfig } = await import('./check/config.ts')
      const lookbackDeltaMs = check.opts<Record<string, number>>()['query.lookbackDelta']!
      return checkConfig(files, { ...flags, lookbackDeltaMs, features: features() }, io)
    },
  )
    .option('--syntax-only', 'do not check files that the configuration refers to', false)
    .option('--lint <names>', 'checks, separated by commas: all, none, duplicate-rules, too-long-scrape-interval', 'duplicate-rules')
    .option('--lint-fatal', 'exit with status 3 if a lint check fails', false)
    .option('--ignore-unknown-fields', 'accept unknown keys in rule files', false)
    .option('--agent', 'check for agent mode', false)
  verb(check, 'rules [files...]', 'Checks rule files, or standard input.', async (files: string[], flags: CheckFlags) => {
    const { checkRules } = await import('./check/rules.ts')
    return checkRules(files, { ...flags, features: features() }, io)
  })
    .option('--lint <names>', 'checks, separated by commas: all, none, duplicate-rules', 'duplicate-rules')
    .option('--lint-fatal', 'exit with status 3 if a lint check fails', false)
    .option('--ignore-unknown-fields', 'accept unknown keys', false)
  verb(check, 'web-config <files...>', 'Checks web configuration files.', async (files: string[]) =>
    (await import('./check/web-config.ts')).checkWebConfig(files, io),
  )
  verb(check, 'access <files...>', 'Checks files of --web.access.file.', async (files: string[]) =>
    (await import('./access.ts')).checkAccess(files, io),
  )
  verb(check, 'metrics', 'Checks an exposition on standard input: `curl -s http://host:9100/metrics | promhive tool check metrics`.', async (flags: MetricsFlags) =>
    (await import('./check/metrics.ts')).checkMetrics(flags, io)) // prettier-ignore
    .option('--extended', 'print the number of series of each metric', false)
    .addOption(new Option('--lint <names>', 'additional checks').choices(['all', 'none']).default('all'))
    .addOption(new Option('--format <format>', 'format of the exposition').choices(['auto', 'text', 'openmetrics']).default('auto'))
  verb(check, 'service-discovery <file> <job>', 'Shows the targets that a job of a configuration discovers, before and after relabeling.', async (file: string, jobName: string, flags: { timeout: number }) => {
    const { checkServiceDiscovery } = await import('./check/service-discovery.ts')
    return checkServiceDiscovery({ configFile: file, jobName, timeoutMs: flags.timeout }, io, discoveryPorts())
  }) // prettier-ignore
    .option('--timeout <duration>', 'how long to wait for answers', readDuration, 30_000)
  for (const what of ['healthy', 'ready'] as const) {
    verb(check, what, `Asks a server whether it is ${what}.`, async (flags: { url: string; 'http.config.file': string }) => {
      const { checkServer } = await import('./check/server.ts')
      return checkServer(what, { url: flags.url, httpConfigFile: flags['http.config.file'] }, io, http)
    })
      .option('--url <url>', 'the server', 'http://localhost:9090')
      .option('--http.config.file <file>', httpConfigHelp, '')
  }
}
type CheckFlags = { syntaxOnly: boolean; lint: string; lintFatal: boolean; ignoreUnknownFields: boolean; agent: boolean }
type MetricsFlags = { extended: boolean; lint: 'all' | 'none'; format: 'auto' | 'text' | 'openmetrics' }

function queryCommands(parent: Command, verb: Verb, io: ToolIo): void {
  parent
    .addOption(new Option('-o, --format <format>', 'output format').choices(['promql', 'json']).default('promql'))
    .option('--http.config.file <file>', httpConfigHelp, '')
  const run = async (url: string, request: QueryRequest, headers: Record<string, string> = {}): Promise<number> => {
    const { query } = await import('./query.ts')
    const flags = parent.opts<{ format: QueryFormat; 'http.config.file': string }>()
    const server = { url, httpConfigFile: flags['http.config.file'], headers }
    return query(server, request, flags.format, { ...io, http, nowMs })
  }
  const times = (command: Command): Command =>
    command.option('--start <time>', 'RFC 3339 or Unix seconds', '').option('--end <time>', 'RFC 3339 or Unix seconds', '')
  verb(parent, 'instant <server> <expr>', 'Evaluates a query at one time.', (url: string, expr: string, flags: { time: string; header: Record<string, string> }) =>
    run(url, { kind: 'instant', expr, time: flags.time }, flags.header)) // prettier-ignore
    .option('--time <time>', 'RFC 3339 or Unix seconds, default now', '')
    .addOption(headerOption())
  times(
    verb(parent, 'range <server> <expr>', 'Evaluates a query over a range of time.', (url: string, expr: string, flags: RangeFlags & { header: Record<string, string> }) =>
      run(url, { kind: 'range', expr, start: flags.start, end: flags.end, stepMs: flags.step }, flags.header)) // prettier-ignore
      .option('--step <duration>', 'default: a 250th of the range', readDuration, 0)
      .addOption(headerOption()),
  )
  times(
    verb(parent, 'series <server>', 'Finds series.', (url: string, flags: RangeFlags) =>
      run(url, { kind: 'series', match: flags.match, start: flags.start, end: flags.end }),
    ).addOption(matchOption().makeOptionMandatory()),
  )
  times(
    verb(parent, 'labels <server> <name>', 'Lists the values of a label.', (url: string, name: string, flags: RangeFlags) =>
      run(url, { kind: 'labels', name, match: flags.match, start: flags.start, end: flags.end }),
    ).addOption(matchOption().default([], 'all series')),
  )
  verb(parent, 'analyze', 'Shows how many buckets of histograms are populated.', async (flags: AnalyzeQueryFlags) => {
    const { analyzeQuery } = await import('./query-analyze.ts')
    const server = { url: flags.server, httpConfigFile: parent.opts<{ 'http.config.file': string }>()['http.config.file'], headers: {} }
    const options = { ...flags, duration: printDuration(flags.duration) }
    return analyzeQuery(server, options, { ...io, http, nowMs })
  })
    .requiredOption('--server <url>', 'URL of the server')
    .requiredOption('--type <type>', 'type of the metrics: histogram')
    .option('--duration <duration>', 'time range, which ends at --time', readDuration, 3_600_000)
    .option('--time <time>', 'RFC 3339 or Unix seconds, default now', '')
    .addOption(matchOption().makeOptionMandatory())
}
type AnalyzeQueryFlags = { server: string; type: string; duration: number; time: string; match: string[] }
type RangeFlags = { start: string; end: string; step: number; match: string[] }

function debugCommands(parent: Command, verb: Verb, io: ToolIo): void {
  parent.option('--http.config.file <file>', httpConfigHelp, '')
  const abouts = { pprof: 'Fetches profiles.', metrics: "Fetches the server's own metrics.", all: 'Fetches all of it.' } as const
  for (const subject of ['pprof', 'metrics', 'all'] as const) {
    verb(parent, `${subject} <server>`, abouts[subject], async (server: string) => {
      const { debug } = await import('./debug.ts')
      return debug(
        subject,
        server,
        { ...io, http, write: writeFileSync },
        parent.opts<{ 'http.config.file': string }>()['http.config.file'],
      )
    })
  }
}

function pushCommands(parent: Command, verb: Verb, io: ToolIo): void {
  parent.option('--http.config.file <file>', httpConfigHelp, '')
  const about = 'Sends text expositions from files or standard input by remote write.'
  verb(parent, 'metrics <url> [files...]', about, async (url: string, files: string[], flags: PushFlags) => {
    const { pushMetrics } = await import('./push-metrics.ts')
    const { timeout: timeoutMs, label, header: headers, protobuf_message: protobufMessage } = flags
    const labels = Object.keys(label).length === 0 ? { job: 'promtool' } : label
    const httpConfigFile = parent.opts<{ 'http.config.file': string }>()['http.config.file']
    const options = { url, path: flags['remoteWrite.path'], protobufMessage, labels, headers, timeoutMs, httpConfigFile }
    // Timers of the clock do not keep a process alive
    return pushMetrics(files, options, { ...io, readBytes: (path) => readFileSync(path), http, nowMs, sleep })
  })
    .addOption(
      new Option('--label <name=value>', 'label of every series; may be repeated').argParser(gatherPairs).default({}, 'job=promtool'),
    )
    .option('--timeout <duration>', 'maximum time for a request', readDuration, 30_000)
    .addOption(headerOption())
    .option('--protobuf_message <name>', 'prometheus.WriteRequest or io.prometheus.write.v2.Request', 'prometheus.WriteRequest')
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
    const report = junit === undefined ? null : (xml: string) => writeFileSync(junit, xml)
    const monotonicMs = (): number => clock.monotonicMs()
    return testRules(files, { ...flags, features: features(), junit: report, nowMs, monotonicMs }, io)
  })
    .addOption(
      new Option('--run <pattern>', 'run only test groups whose name matches; may be repeated').argParser(gather).default([], 'all'),
    )
    .option('--debug', 'print the evaluated queries', false)
    .option('--diff', 'print differences line by line', false)
    .option('--ignore-unknown-fields', 'accept unknown keys', false)
  verb(test, 'promql <files...>', 'Runs scripts in the promqltest language.', async (files: string[], flags: { json: boolean }) => {
    const { testPromql } = await import('./test-promql.ts')
    return testPromql(files, flags, io.print)
  }).option('--json', 'print one JSON object', false)
}
type TestFlags = { run: string[]; debug: boolean; diff: boolean; ignoreUnknownFields: boolean }

function backtestCommand(program: Command, verb: Verb, features: () => PromqlFeatures, io: ToolIo): void {
  const about = 'Shows when alerting rules would have fired over the samples of a server, and who would have been notified.'
  verb(program, 'backtest <files...>', about, async (files: string[], flags: BacktestFlags) => {
    const { backtestFiles } = await import('./backtest.ts')
    const options = {
      server: { url: flags.url, httpConfigFile: flags['http.config.file'], headers: flags.header },
      lastMs: flags.last,
      end: flags.end,
      alertmanagerFile: flags['alertmanager.config.file'],
      alertmanagerUrl: flags['alertmanager.url'],
      format: flags.format,
      notificationsMax: flags.maxNotifications,
      timeoutMs: flags.timeout,
      features: features(),
    }
    return backtestFiles(files, options, io, toolPorts)
  })
    .option('--url <url>', 'the server: Promhive, Prometheus, or another one with their query API', 'http://localhost:9090')
    .addOption(new Option('--last <duration>', 'length of the time range').argParser(readDuration).default(86_400_000, '1d'))
    .option('--end <time>', 'RFC 3339 or Unix seconds, default now', '')
    .option('--alertmanager.config.file <file>', "file with the routes, default those of the server's embedded Alertmanager", '')
    .addOption(new Option('--alertmanager.url <url>', 'Alertmanager with the routes').default('').conflicts('alertmanager.config.file'))
    .addOption(
      new Option('--max-notifications <count>', 'exit with status 3 if there are more').argParser(readInteger).default(Infinity, 'any'),
    )
    .addOption(new Option('-o, --format <format>', 'output format').choices(['text', 'json']).default('text'))
    .addOption(new Option('--timeout <duration>', 'maximum time for the whole backtest').argParser(readDuration).default(1_800_000, '30m'))
    .option('--http.config.file <file>', httpConfigHelp, '')
    .addOption(headerOption())
}
type BacktestFlags = Record<'url' | 'end' | 'http.config.file' | 'alertmanager.config.file' | 'alertmanager.url', string> &
  Record<'last' | 'maxNotifications' | 'timeout', number> & { format: 'text' | 'json'; header: Record<string, string> }

function bucketCommands(bucket: Command, verb: Verb, io: ToolIo): void {
  const bucketVerb = (name: string, about: string, run: (tool: BucketTool, flags: never, args: string[]) => Promise<number>): Command =>
    verb(bucket, name, about, async (...given: unknown[]) => {
      const command = given.at(-1) as Command
      const flags = command.opts<BucketFlags>()
      const of = await import('./bucket.ts')
      const ports = bucketPorts()
      return of.withBucket(flags, ports, (opened, catalog) => run({ of, ports, bucket: opened, catalog }, flags as never, command.args))
    })
      .option('--objstore.config-file <path>', 'file that configures the bucket, as for promhive serve')
      .option('--objstore.config <content>', 'the content of such a file')
  bucketVerb('ls', 'Lists blocks.', async ({ of, catalog }, { output }: { output: 'names' | 'json' }) =>
    of.listBucket(catalog, output, io.print),
  ).addOption(
    new Option('-o, --output <form>', 'output format: names, or one JSON object per line').choices(['names', 'json']).default('names'),
  )
  bucketVerb('inspect', 'Shows time, size, labels and state of each block.', async ({ of, catalog }) => of.inspectBucket(catalog, io.print))
  bucketVerb('verify', 'Reads the index of each block, and lists damaged and overlapping blocks.', async ({ of, ports, bucket: opened, catalog }, { chunks }: { chunks: boolean }) =>
    of.verifyBucket(opened, catalog, chunks, ports, ports.temporary, io.print),
  ).option('--chunks', 'also read all chunks', false) // prettier-ignore
  bucketVerb('mark', 'Marks blocks for deletion, or excludes them from compaction or downsampling.', async ({ ports, bucket: opened }, flags: MarkFlags) =>
    (await import('./bucket-cleanup.ts')).markBlocks(opened, flags, ports.clock.nowMs(), io.print),
  ) // prettier-ignore
    .requiredOption('--id <ulid>', 'a block; may be repeated', (id: string, before?: string[]) => [...(before ?? []), id])
    .addOption(
      new Option('--marker <file>', 'the mark')
        .choices(['deletion-mark.json', 'no-compact-mark.json', 'no-downsample-mark.json'])
        .makeOptionMandatory(),
    )
    .option('--details <text>', 'the reason, which is stored in the mark', '')
    .option('--remove', 'remove the mark instead', false)
  bucketVerb('cleanup', 'Removes marked blocks of all servers, and abandoned uploads.', async ({ ports, bucket: opened }, flags: CleanupFlags) =>
    (await import('./bucket-cleanup.ts')).cleanBucket(opened, flags, ports.clock.nowMs(), io.print),
  ) // prettier-ignore
    .addOption(new Option('--delete-delay <duration>', 'how long marked blocks stay').argParser(readDuration).default(172_800_000, '48h'))
    .option('--dry-run', 'only print what would be removed', false)
  bucketVerb(
    'upload',
    'Uploads the blocks of a data directory or a backup. Run it again to resume.',
    async (tool, flags: UploadFlags, [from]) =>
      (await import('./bucket-upload.ts')).uploadDirectory(tool, from!, flags, { print: io.print, progress: progressBar(io) }),
  )
    .argument('<directory>', 'the directory with the blocks')
    .addOption(
      new Option('--label <name=value>', 'external label of the server; may be repeated').argParser(gatherPairs).default({}, 'none'),
    )
  bucketVerb('purge', 'Writes blocks again without the samples that the admin API has deleted.', async (tool, flags: PurgeFlags) =>
    (await import('./bucket-purge.ts')).purgeBucket(tool, flags, io.print),
  )
    .option('--dry-run', 'only print the blocks with deleted samples', false)
    .option('--history.delete-other-servers', 'also purge what a server with this flag has deleted in the blocks of others', false)
}

function tsdbCommands(tsdb: Command, verb: Verb, group: Group, features: () => PromqlFeatures, io: ToolIo): void {
  const path = 'data/'
  verb(tsdb, 'list', 'Lists blocks.', async (directory: string | undefined, flags: { humanReadable: boolean }) => {
    const { listBlocks } = await import('./tsdb/list.ts')
    listBlocks(disk, directory ?? path, flags, io.print)
    return exitCodes.success
  })
    .argument('[directory]', `data directory, default ${path}`)
    .option('-r, --human-readable', 'print times and sizes in a readable format', false)
  verb(tsdb, 'analyze', 'Shows churn, cardinality and the utilization of chunks.', async (directory: string | undefined, blockId: string | undefined, flags: AnalyzeFlags) => {
    const { analyzeTsdb } = await import('./tsdb/analyze.ts')
    analyzeTsdb(disk, directory ?? path, { ...flags, blockId: blockId ?? '' }, io.print)
    return exitCodes.success
  }) // prettier-ignore
    .argument('[directory]', `data directory, default ${path}`)
    .argument('[block]', 'default: the last one')
    .option('--limit <count>', 'number of items in each list', readInteger, 20)
    .option('--extended', 'also analyze the chunks', false)
    .option('--match <selector>', 'only series that match', '')
  for (const name of ['dump', 'dump-openmetrics'] as const) {
    const command = verb(
      tsdb,
      name,
      name === 'dump' ? 'Prints samples.' : 'Prints samples as OpenMetrics, without native histograms and stale markers.',
      async (directory: string | undefined, flags: DumpFlags) => {
        const [{ dumpTsdb, dumpOpenMetrics }, { decompressors }] = await Promise.all([
          import('./tsdb/dump.ts'),
          import('../../server/storage/decompressors.ts'),
        ])
        const options = { minTimeMs: flags.minTime, maxTimeMs: flags.maxTime, match: flags.match }
        if (name === 'dump')
          await dumpTsdb(disk, directory ?? path, { ...options, format: flags.format }, decompressors, io.print, io.printError)
        else await dumpOpenMetrics(disk, directory ?? path, options, decompressors, io.print, io.printError)
        return exitCodes.success
      },
    )
      .argument('[directory]', `data directory, default ${path}`)
      .option('--min-time <ms>', 'Unix milliseconds', readInteger, -Infinity)
      .option('--max-time <ms>', 'Unix milliseconds', readInteger, Infinity)
      .addOption(matchOption().default([], 'all series'))
      .addOption(new Option('--sandbox-dir-root <directory>', 'accepted, but not needed: nothing is written').hideHelp())
    if (name === 'dump') command.addOption(new Option('--format <format>', 'output format').choices(['prom', 'seriesjson']).default('prom'))
  }
  const bench = group(tsdb, 'bench', 'Measures the storage.')
  verb(bench, 'write', 'Writes simulated scrapes into a new storage.', async (file: string | undefined, flags: BenchFlags) => {
    const [{ benchWrite }, { openBenchStorage }] = await Promise.all([import('./tsdb/bench.ts'), import('./tsdb/bench-storage.ts')])
    await benchWrite(
      { metrics: flags.metrics, scrapes: flags.scrapes },
      {
        print: (line) => {
          io.print(line)
          io.flush()
        },
        monotonicMs: () => clock.monotonicMs(),
        read: () => decodeText(io.readFile(file ?? benchSeriesFile)),
        open: () => openBenchStorage(flags.out),
      },
    )
    return exitCodes.success
  })
    .argument('[file]', `file with series, one JSON object per line, default ${benchSeriesFile}`)
    .option('--out <directory>', 'directory of the new storage; files of an earlier run are deleted', 'benchout')
    .option('--metrics <count>', 'number of series to read', readInteger, 10_000)
    .option('--scrapes <count>', 'number of scrapes to simulate', readInteger, 3_000)
  const create = group(tsdb, 'create-blocks-from', 'Creates blocks from samples of other sources.')
    .option('-r, --human-readable', 'print times and sizes in a readable format', false)
    .option('-q, --quiet', 'do not print the blocks', false)
    .addOption(new Option('--max-block-duration <duration>').argParser(readDuration).default(0).hideHelp())
    .addOption(new Option('--allow-incompatible-block-duration').default(false).hideHelp())
  const shared = (): CreateFlags => {
    type Given = { humanReadable: boolean; quiet: boolean; maxBlockDuration: number; allowIncompatibleBlockDuration: boolean }
    const { humanReadable, quiet, maxBlockDuration, allowIncompatibleBlockDuration } = create.opts<Given>()
    return { humanReadable, quiet, maxBlockMs: maxBlockDuration, asGiven: allowIncompatibleBlockDuration }
  }
  verb(create, 'openmetrics <file>', 'Reads an OpenMetrics text.', async (file: string, directory: string | undefined, flags: { label: string[] }) => {
    const { createBlocksFromOpenMetrics, readLabelFlag } = await import('./tsdb/create-blocks.ts')
    const options = { ...shared(), outputDirectory: directory ?? path, labels: flags.label.map(readLabelFlag) }
    createBlocksFromOpenMetrics(textFile(file), options, { disk, newUlid, print: io.print, progress: progressOf(io) })
    return exitCodes.success
  }) // prettier-ignore
    .argument('[directory]', `directory for the blocks, default ${path}`)
    .addOption(new Option('--label <name=value>', 'label of every series; may be repeated').argParser(gather).default([], 'none'))
  verb(create, 'rules <files...>', 'Evaluates recording rules over a past time range on a server.', async (files: string[], flags: CreateRulesFlags) => {
    const { createFromRules } = await import('./tsdb/create-from-rules.ts')
    return createFromRules(files, { ...shared(), ...flags, httpConfigFile: flags['http.config.file'], features: features() }, io)
  }) // prettier-ignore
    .option('--url <url>', 'URL of the server with the data', 'http://localhost:9090')
    .option('--http.config.file <file>', httpConfigHelp, '')
    .requiredOption('--start <time>', 'RFC 3339 or Unix seconds')
    .option('--end <time>', 'RFC 3339 or Unix seconds, default three hours ago', '')
    .option('--output-dir <directory>', 'directory for the blocks', path)
    .option('--eval-interval <duration>', 'interval of groups without one', readDuration, 60_000)
}
const benchSeriesFile = '../../tsdb/testdata/20kseries.json'
type BenchFlags = { out: string; metrics: number; scrapes: number }
type AnalyzeFlags = { limit: number; extended: boolean; match: string }
type DumpFlags = { minTime: number; maxTime: number; match: string[]; format: 'prom' | 'seriesjson' }
type CreateFlags = { humanReadable: boolean; quiet: boolean; maxBlockMs: number; asGiven: boolean }
type CreateRulesFlags = { url: string; start: string; end: string; outputDir: string; evalInterval: number; 'http.config.file': string }

function promqlCommands(promql: Command, verb: Verb, group: Group, features: () => PromqlFeatures, program: Command, io: ToolIo): void {
  const edit = async (text: string, change: 'format' | 'set' | 'delete', name = '', kind: MatchKind = '=', value = ''): Promise<number> => {
    if (!program.opts<{ experimental: boolean }>().experimental) {
      io.printError('This command is experimental and requires the --experimental flag to be set.')
      return exitCodes.failure
    }
    const [{ parseExpr, printProblem }, { prettyExpr }, { deleteMatchers, setMatcher }] = await Promise.all([
      import('../../promql/parse/parse.ts'),
      import('../../promql/pretty.ts'),
      import('../../promql/parse/edit.ts'),
    ])
    const { expr, problems } = parseExpr(text, features())
    if (expr === null || problems.length > 0) throw new PromhiveError('PROMQL_PARSE', printProblem(text, problems[0]!))
    io.print(
      prettyExpr(
        change === 'format' ? expr : change === 'set' ? setMatcher(expr, { name, kind, value }) : deleteMatchers(expr, name),
        features().printsUnquotedNames,
      ),
    )
    return exitCodes.success
  }
  verb(promql, 'format <query>', 'Formats a query.', (text: string) => edit(text, 'format'))
  const matchers = group(promql, 'label-matchers', 'Edits the label matchers of a query.')
  verb(matchers, 'set <query> <name> <value>', 'Sets a matcher in every selector.', (text: string, name: string, value: string, flags: { type: MatchKind }) =>
    edit(text, 'set', name, flags.type, value)) // prettier-ignore
    .addOption(new Option('-t, --type <type>', 'operator of the matcher').choices(['=', '!=', '=~', '!~']).default('='))
  verb(matchers, 'delete <query> <name>', 'Removes the matchers of a label from every selector.', (text: string, name: string) =>
    edit(text, 'delete', name),
  )
}

function featuresOf(given: readonly string[], io: ToolIo): PromqlFeatures {
  const names = given.flatMap((part) => part.split(',')).filter((name) => name !== '')
  for (const name of names) if (!knownFeatures.has(name)) io.print(`  WARNING: Unknown feature passed to --enable-feature: ${name}`)
  return promqlFeatures(names)
}

function matchOption(): Option {
  return new Option('--match <selector>', 'selector of the series; may be repeated').argParser(gather)
}

function headerOption(): Option {
  return new Option('--header <key=value>', 'additional header of the request; may be repeated').argParser(gatherPairs).default({}, 'none')
}

function gather(text: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), text]
}

function gatherPairs(text: string, before: Readonly<Record<string, string>>): Record<string, string> {
  const at = text.indexOf('=')
  if (at <= 0) throw new InvalidArgumentError(`expected KEY=VALUE got '${text}'`)
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) }
}

/** Reads a duration of Go, or of Prometheus for days and longer units, as milliseconds. */
function readDuration(text: string): number {
  const go = readGoDuration(text)
  if (typeof go === 'number') return go
  const { ms, problem } = parseDuration(text)
  if (problem !== null) throw new InvalidArgumentError(go.problem)
  return ms
}

function readInteger(text: string): number {
  if (!/^[-+]?\d+$/.test(text)) throw new InvalidArgumentError(`expected a whole number, got '${text}'`)
  return Number(text)
}
