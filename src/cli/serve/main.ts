// `promhive serve`: command line, logger, signals, exit codes (0 orderly shutdown, 1 failure, 2 invalid configuration
// or flags, as in Prometheus).
//
// For a quick start, modules are imported step by step, while the storage workers start and recover on other threads.
import module from 'node:module'
import type { Worker } from 'node:worker_threads'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { errnoOf } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { FeatureName } from '../../config/features.ts'
import { parseServeFlags, needlessFlags, unsupportedFlags } from '../../config/serve-flags.ts'
import { nodeCompute } from '../../core/ports/node/compute.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { flushLogs, nodeLogger, type LogFormat, type LogLevel } from '../../core/ports/node/logger.ts'
import { loadMachineZones } from '../../core/ports/node/machine-zone.ts'
import { nameSourcesInStacks } from '../../core/ports/node/source-places.ts'
import { nextTurn } from '../../core/ports/node/turn.ts'
import { stallRecordPath } from '../../core/ports/stall-record.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import { serverAccess } from '../../server/access.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import type { PushgatewayServer } from '../../server/pushgateway/server.ts'
import type { EmbeddedAlertmanager } from '../../server/alertmanager/embedded.ts'
import type { HiveNode } from '../../server/hive/open.ts'
import type { OpeningStorage } from '../../server/storage/node-storage.ts'
import type { Loaded } from '../../server/prometheus/configuration.ts'
import type { Server as PrometheusServer } from '../../server/prometheus/server.ts'
import {
  actedOnFlags,
  checkHiveMode,
  checkPartsRun,
  isInHive,
  settingsOf,
  type Settings,
} from '../../server/prometheus/settings.ts'
import { storageWorker } from '../../server/storage/storage-worker.ts'
import { warnOfTemporaryStorage } from '../container-storage.ts'
import { onShutdownSignal } from '../shutdown-signals.ts'
import { workersOf } from './workers.ts'
import { startOf } from './start.ts'
import { tuneHeap } from './heap.ts'
import { listenForReloads, type ReloadResult } from '../../server/reload-socket.ts'

/** The values of --enable-feature that `serve` supports. */
const actedOnFeatures: ReadonlySet<FeatureName> = new Set<FeatureName>([
  'auto-recording-metadata', 'auto-reload-config', 'concurrent-rule-eval', 'created-timestamp-zero-ingestion',
  'exemplar-storage', 'extra-scrape-metrics', 'histograms-st-encoding', 'st-storage', 'st-synthesis',
  'metadata-default-time-range', 'metadata-relabeling', 'native-histograms', 'ooo-native-histograms', 'openmetrics2',
  'otlp-deltatocumulative', 'otlp-native-delta-ingestion', 'promql-binop-fill-modifiers', 'promql-delayed-name-removal',
  'promql-duration-expr', 'promql-experimental-functions', 'promql-extended-range-selectors',
  'promql-native-histograms-as-classic', 'promql-per-step-stats', 'promql-unquoted-utf8-names', 'query-cost',
  'search-api', 'type-and-unit-labels', 'use-start-timestamps', 'xor2-encoding', 'zstd-scrape',
]) // prettier-ignore
/** Features of Prometheus that are accepted, but need no switch here. */
const needlessFeatures: ReadonlySet<FeatureName> = new Set<FeatureName>([
  'delayed-compaction', 'fast-startup', 'memory-snapshot-on-shutdown', 'use-uncached-io', 'old-ui',
  'metadata-wal-records', // version 2 of remote write always has metadata
]) // prettier-ignore

/** `promhive start`. */
export async function start(given: readonly string[], threads: readonly Worker[] = []): Promise<number> {
  const found = startOf(given, process.cwd())
  if (found.kind === 'serve') return serve(found.argv, threads)
  console[found.kind === 'help' ? 'log' : 'error'](found.text)
  return found.kind === 'help' ? 0 : 2
}

/** @param threads threads for the storage workers, which program.js has started. */
export async function serve(argv: readonly string[], threads: readonly Worker[] = []): Promise<number> {
  nameSourcesInStacks()
  const parsed = parseServeFlags(argv, {
    program: 'promhive serve',
    version: `promhive, version ${buildInfo.version} (node ${process.version})`,
  })
  if (parsed.kind === 'problem') {
    console.error(parsed.message)
    return parsed.exitCode
  }
  if (parsed.kind !== 'flags') {
    console.log(parsed.text)
    return 0
  }

  const refused = refusedFlags(parsed)
  if (refused.length > 0) {
    for (const line of refused) console.error(line)
    return 2
  }

  loadMachineZones()
  const logFormat = parsed.flags['log.format'] as LogFormat
  const logger = nodeLogger({ level: parsed.flags['log.level'] as LogLevel, format: logFormat })
  logFlagNotices(parsed, logger)

  // The storage workers load their code while this thread loads the rest
  const compute = nodeCompute({ threads })
  const workers = workersOf(parsed.flags, compute.cores)
  // `workers.first` is the expected number at the start, but there are never more workers than shards. `preparing`
  // resolves to a function that releases the unused threads. A failure is ignored here: the start of the worker reports
  // it
  const preparing = compute
    .prepare(storageWorker, Math.min(workers.first, parsed.flags['storage.shards']))
    .catch(() => () => {})

  // First loads the code for the configuration, then that of the storage.
  // The code that serves and scrapes is loaded while the storage recovers
  const { loadConfiguration, loadUsable } = await import('../../server/prometheus/configuration.ts')
  const { fallbackFiles } = await import('../../server/fallback-files.ts')
  // With --config.fallback-path, a copy of the last valid configuration replaces an invalid one at the start
  const configFiles = fallbackFiles(parsed.flags['config.fallback-path'], 'prometheus', logger)

  // A SIGHUP between reading the files and starting the server must not be lost
  let isReloadPending = false
  const deferReload = (): void => void (isReloadPending = true)
  process.on('SIGHUP', deferReload)

  // Load and check all configuration before the storage is opened
  let settings: Settings
  let loaded: Loaded
  // This process as a node of a hive. Stays null for a single server
  let member: HiveNode | null = null
  let access: AccessFile | null
  let alertmanager: EmbeddedAlertmanager | null = null
  try {
    settings = settingsOf(parsed)
    // These two throw if the flags contradict each other or the data directory
    checkPartsRun(settings)
    checkHiveMode(settings)
    logger.info({ version: buildInfo.version, node: process.version, config: settings.configFile }, 'Starting Promhive')
    warnOfTemporaryStorage(settings.dataDirectory, logger)
    const hasFallback = settings.flags['config.fallback-path'] !== ''
    loaded = hasFallback ? configFiles.loadFirst(() => loadUsable(settings, configFiles)) : loadConfiguration(settings)
    // Loads --web.access.file. The hive's secret for login cookies is read later, once the node has joined
    access = await serverAccess(settings, () => member?.hive.membership.table.secret ?? null, logger)
    // The history is the samples in an object storage bucket
    if (settings.hasHistory) {
      const { checkHistory } = await import('../../server/history.ts')
      checkHistory(settings, nodeDisk())
    }
    if (settings.flags['alertmanager.config.file'] !== '') {
      const { embeddedAlertmanager } = await import('../../server/alertmanager/embedded.ts')
      alertmanager = embeddedAlertmanager(settings, access, logger.child({ component: 'alertmanager' }))
    }
  } catch (thrown) {
    for (const line of messageOf(thrown).split('\n')) logger.error({}, line)
    return 2
  }

  // Open the storage. A node joins its hive first, to learn which shards it has
  const { openNodeStorage } = await import('../../server/storage/node-storage.ts')
  const storageLogger = logger.child({ component: 'tsdb' })
  const openStorage = (member: HiveNode | null): OpeningStorage =>
    openNodeStorage(
      settings,
      loaded,
      { compute, ...workers },
      storageLogger,
      member === null ? undefined : { part: member.storage, shards: member.storage.firstShards },
    )
  if (isInHive(settings.flags)) {
    const { openHiveNode } = await import('../../server/hive/open.ts')
    try {
      member = await openHiveNode(
        settings,
        loaded,
        // A former single server first opens its storage alone, to apply its local log
        () => openStorage(null).storage,
        logger.child({ component: 'hive' }),
      )
    } catch (thrown) {
      logger.error({}, messageOf(thrown))
      return thrown instanceof PromhiveError && thrown.code === 'CONFIG_INVALID' ? 2 : 1
    }
  }

  const opening = openStorage(member)
  // Release the prepared threads that the storage has not needed
  void Promise.allSettled([opening.storage]).then(async () => (await preparing)())
  // Waits only until the recovery has begun
  await opening.recovering

  // Loading code blocks this thread, which also feeds the log to the recovering workers. So the server's largest
  // imports are loaded one by one, with a turn of the event loop in between
  await import('../../web/api/prometheus/prometheus-api.ts')
  await nextTurn()
  await import('../../server/prometheus/roles.ts')
  await nextTurn()
  const { Server } = await import('../../server/prometheus/server.ts')
  const { nodeProfiler } = await import('../../core/ports/node/profiler.ts')

  const profiler = nodeProfiler(compute, logger.child({ component: 'web' }))
  const pushgateway = await pushgatewayOf(settings, { access, member }, logger)
  const ended = Promise.withResolvers<void>()
  const server = new Server(settings, logger, {
    loaded,
    configFiles,
    opening,
    member,
    alertmanager,
    pushedGroups: pushgateway?.groupsForBackup.bind(pushgateway),
    access,
    compute,
    profiler,
    onQuit: () => ended.resolve(),
    setLogLevel: (level) => logger.setLevel(level),
  })

  onShutdownSignal((signal) => {
    logger.warn({ signal }, 'Received an OS signal, exiting gracefully...')
    ended.resolve()
  })
  // Reloads log their own failures
  const reload = async (): Promise<ReloadResult> => {
    const results = await Promise.allSettled([server.reload(), alertmanager?.reload()])
    return { errors: results.flatMap((result) => (result.status === 'rejected' ? messageOf(result.reason) : [])) }
  }
  process.off('SIGHUP', deferReload).on('SIGHUP', () => void reload())
  if (isReloadPending) void reload()
  // If the fallback copy was loaded, reload the invalid files on purpose: the failure then shows on pages and in
  // metrics
  if (configFiles.usesCopy()) void server.reload().catch(() => {})

  const onStarted = (): void => {
    // Stalls are watched only after the start, because the recovery of the storage may take any length of time
    const timeoutMs = settings.flags['process.stall-timeout']
    if (timeoutMs > 0)
      compute.watchStalls({ timeoutMs, recordPath: stallRecordPath(settings.dataDirectory), logFormat })
    startProfilerAndCacheCodeLater(() => profiler.watch())
    // A client that connected earlier would have to wait for the whole recovery
    const socket = settings.flags['config.reload-socket']
    if (socket !== '') void listenForReloads(socket, reload, logger)
  }

  // A node also stops when it is fenced: a newer process has superseded it, or an older hive has displaced its hive
  const exit = member === null ? ended.promise : Promise.race([ended.promise, member.storage.fenced])
  const code = await run(server, settings.memory, pushgateway, exit, onStarted, logger)
  if (code !== 0) return code

  // Undefined after an ordinary shutdown
  const fence = await exit
  if (fence === 'displaced') return startAgain(logger)
  if (fence === undefined) return 0
  logger.error(
    {},
    `This process has ended, because ${member!.hive.membership.fence!.why}. All samples that it acknowledged are in the hive`,
  )
  return 1
}

/** The embedded Pushgateway; null if it has no listen address. */
async function pushgatewayOf(
  { flags, dataDirectory }: Settings,
  host: Readonly<{ access: AccessFile | null; member: HiveNode | null }>,
  logger: Logger,
): Promise<PushgatewayServer | null> {
  if (flags['pushgateway.web.listen-address'].every((address) => address === '')) return null
  const { embeddedPushgateway } = await import('../../server/pushgateway/embedded.ts')
  return embeddedPushgateway(flags, dataDirectory, host, logger.child({ component: 'pushgateway' }))
}

/**
 * Replaces this process by a new one with the same id and arguments. Returns an exit code where the system cannot do
 * that.
 */
function startAgain(logger: Logger): number {
  logger.warn({}, 'This node starts again, to join the older hive with its samples')
  flushLogs()
  if (process.platform !== 'win32')
    process.execve?.(process.execPath, [process.execPath, ...process.execArgv, ...process.argv.slice(1)], process.env)
  return 1
}

type ParsedFlags = Extract<ReturnType<typeof parseServeFlags>, { kind: 'flags' }>

/** A message for each flag or feature that `serve` would have to ignore. */
function refusedFlags(parsed: ParsedFlags): string[] {
  return [
    ...unsupportedFlags(parsed, actedOnFlags),
    ...[...parsed.features]
      .filter((name) => !actedOnFeatures.has(name) && !needlessFeatures.has(name))
      .map((name) => `--enable-feature=${name} is not supported yet by this program`),
  ]
}

function logFlagNotices(parsed: ParsedFlags, logger: Logger): void {
  for (const warning of parsed.warnings) logger.warn({}, warning)
  for (const name of parsed.features)
    if (needlessFeatures.has(name)) logger.info({ feature: name }, 'This feature needs no switch here')
  for (const name of parsed.given) {
    const why = needlessFlags.get(name)
    if (why !== undefined) logger.info({ flag: name, why }, 'This flag has no effect here')
  }
}

/** Starts the servers, and stops them when `ended` resolves or one fails. Returns the exit code. */
async function run(
  server: PrometheusServer,
  memory: Settings['memory'],
  pushgateway: PushgatewayServer | null,
  ended: Promise<unknown>,
  onStarted: () => void,
  logger: Logger,
): Promise<number> {
  try {
    await server.listen()
    tuneHeap(memory)
    await server.start()
    await pushgateway?.start()
    onStarted()
    await ended
    await pushgateway?.stop()
    await server.stop()
    logger.info({}, 'See you next time!')
    return 0
  } catch (thrown) {
    const expected = thrown instanceof PromhiveError || errnoOf(thrown) !== ''
    logger.error(expected ? {} : { err: thrown instanceof Error ? thrown.stack : String(thrown) }, messageOf(thrown))
    await pushgateway?.stop().catch(() => {})
    await server.stop().catch(() => {})
    return 1
  }
}

/**
 * Node writes its compile cache at the exit, which a killed process never reaches. So this writes it after the start.
 */
function startProfilerAndCacheCodeLater(startProfiler: () => Promise<void>): void {
  setTimeout(() => {
    // The profiler starts first, so that the code which it loads is cached too
    void startProfiler().finally(() => module.flushCompileCache())
  }, 15_000).unref()
}
