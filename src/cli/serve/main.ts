// `promhive serve`: command line, logger, signals, exit codes (0 orderly shutdown, 1 failure, 2 invalid configuration
// or flags, as in Prometheus).
//
// For a quick start, modules are imported step by step, while the storage workers start and recover on other threads.
import module from 'node:module'
import { dirname } from 'node:path'
import type { Worker } from 'node:worker_threads'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { errnoOf } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { FeatureName } from '../../config/features.ts'
import { embeddedParts, inheritedFlags } from '../../config/inherited-flags.ts'
import { serviceDirectory, startFile } from '../../config/init-layout.ts'
import { parseServeFlags, needlessFlags, unsupportedFlags } from '../../config/serve-flags.ts'
import { nodeCompute } from '../../core/ports/node/compute.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { refuseBackup } from '../../storage/data-directory/backup-mark.ts'
import { nodeLogger, type LogFormat, type LogLevel } from '../../core/ports/node/logger.ts'
import { loadMachineZones } from '../../core/ports/node/machine-zone.ts'
import { nameSourcesInStacks } from '../../core/ports/node/source-places.ts'
import { nextTurn } from '../../core/ports/node/turn.ts'
import { stallRecordPath } from '../../core/ports/stall-record.ts'
import { serverAccess, type OpenAccess } from '../../server/access.ts'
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
import { versionText } from '../version.js'
import { workersOf } from './workers.ts'
import { appliesAccessFile } from '../../server/embedded-listeners.ts'
import { droppedSetupProblem, planStart, restartProblem } from './start.ts'
import { prepareWorkTree } from '../git/work-tree.ts'
import { replaceProcess, StopRequests, type RestartCheck } from './stop-requests.ts'
import { tuneHeap } from './heap.ts'
import { listenForReloads, type ReloadResult } from '../../server/reload-socket.ts'

const exitCodes = { success: 0, failure: 1, invalidConfiguration: 2 } as const

/** How long after the start the profiler begins, and the compile cache is written. */
const afterStartDelayMs = 15_000

/** The values of --enable-feature that `serve` supports. */
const supportedFeatures: ReadonlySet<FeatureName> = new Set<FeatureName>([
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
export async function start(commandLine: readonly string[], threads: readonly Worker[] = []): Promise<number> {
  const decision = planStart(commandLine, process.cwd())
  if (decision.kind === 'serve') {
    prepareWorkTree(decision.argv, process.cwd())
    return serve(decision.argv, threads, () => restartProblem(commandLine, process.cwd()), decision.save)
  }
  if (decision.kind === 'help') {
    console.log(decision.text)
    return exitCodes.success
  }
  console.error(decision.text)
  return exitCodes.invalidConfiguration
}

/**
 * @param threads threads for the storage workers, which program.js has started.
 * @param checkRestart is given by `promhive start`, which can be asked to restart with the current flags of its file.
 * @param saveFlags runs only after the start, so that flags with which the server cannot run are not saved.
 */
export async function serve(
  argv: readonly string[],
  threads: readonly Worker[] = [],
  checkRestart?: RestartCheck,
  saveFlags?: () => void,
): Promise<number> {
  nameSourcesInStacks()
  const parsed = parseServeFlags(argv, { program: 'promhive serve', version: versionText(buildInfo.version) })
  if (parsed.kind === 'problem') {
    console.error(parsed.message)
    return parsed.exitCode
  }
  if (parsed.kind !== 'flags') {
    console.log(parsed.text)
    return exitCodes.success
  }

  const isStart = checkRestart !== undefined
  const refusals = refusalsOf(parsed, { isStart })
  if (refusals.length > 0) {
    for (const line of refusals) console.error(line)
    return exitCodes.invalidConfiguration
  }

  loadMachineZones()
  const { logger, logFormat } = loggerOf(parsed)
  logFlagNotices(parsed, logger)

  // The storage workers load their code while this thread loads the rest
  const compute = nodeCompute({ threads })
  const workers = workersOf(parsed.flags, compute.cores)
  // There are never more workers than shards
  const firstWorkerCount = Math.min(workers.first, parsed.flags['storage.shards'])
  // Resolves to a function that releases the unused threads. A failure is ignored here: the worker's start reports it
  const releaseNothing = (): void => {}
  const preparingThreads = compute.prepare(storageWorker, firstWorkerCount).catch(() => releaseNothing)

  // First loads the code for the configuration, then that of the storage.
  // The code that serves and scrapes is loaded while the storage recovers
  const { loadConfiguration, loadUsable } = await import('../../server/prometheus/configuration.ts')
  const { fallbackFiles } = await import('../../server/fallback-files.ts')
  // With --config.fallback-path, a copy of the last valid configuration replaces an invalid one at the start
  const configFiles = fallbackFiles(parsed.flags['config.fallback-path'], 'prometheus', logger)

  // A SIGHUP between reading the files and starting the server must not be lost
  let isReloadPending = false
  const deferReload = (): void => {
    isReloadPending = true
  }
  process.on('SIGHUP', deferReload)

  // Load and check all configuration before the storage is opened
  let settings: Settings
  let configuration: Loaded
  // This process as a node of a hive. Stays null for a single server
  let hiveNode: HiveNode | null = null
  let access: OpenAccess | null
  let alertmanager: EmbeddedAlertmanager | null = null
  try {
    settings = settingsOf(parsed)
    // These two throw if the flags contradict each other or the data directory
    checkPartsRun(settings)
    checkHiveMode(settings)
    refuseBackup(nodeDisk(), settings.dataDirectory)
    logger.info({ version: buildInfo.version, node: process.version, config: settings.configFile }, 'Starting Promhive')
    warnOfTemporaryStorage(settings.dataDirectory, logger)

    const hasFallback = settings.flags['config.fallback-path'] !== ''
    configuration = hasFallback
      ? configFiles.loadFirst(() => loadUsable(settings, configFiles))
      : loadConfiguration(settings)
    // Loads --web.access.file. The hive's secret for login cookies is read later, once the node has joined
    access = await serverAccess(settings, () => hiveNode, logger)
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
    return exitCodes.invalidConfiguration
  }

  // Open the storage. A node joins its hive first, to learn which shards it has
  const { noteNewInstallation, openNodeStorage } = await import('../../server/storage/node-storage.ts')
  const storageLogger = logger.child({ component: 'tsdb' })
  noteNewInstallation(settings, storageLogger)
  const openStorage = (node: HiveNode | null = null): OpeningStorage => {
    const hiveStorage = node === null ? undefined : { part: node.storage, shards: node.storage.firstShards }
    return openNodeStorage(settings, configuration, { compute, ...workers }, storageLogger, hiveStorage)
  }
  if (isInHive(settings.flags)) {
    const { openHiveNode } = await import('../../server/hive/open.ts')
    try {
      hiveNode = await openHiveNode(
        settings,
        configuration,
        // A former single server first opens its storage alone, to apply its local log
        () => openStorage().storage,
        logger.child({ component: 'hive' }),
      )
    } catch (thrown) {
      logger.error({}, messageOf(thrown))
      const isConfigInvalid = thrown instanceof PromhiveError && thrown.code === 'CONFIG_INVALID'
      return isConfigInvalid ? exitCodes.invalidConfiguration : exitCodes.failure
    }
  }

  const openingStorage = openStorage(hiveNode)
  void Promise.allSettled([openingStorage.storage]).then(async () => {
    const releaseUnusedThreads = await preparingThreads
    releaseUnusedThreads()
  })
  // Waits only until the recovery has begun
  await openingStorage.recovering

  // Loading code blocks this thread, which also feeds the log to the recovering workers. So the server's largest
  // imports are loaded one by one, with a turn of the event loop in between
  await import('../../web/api/prometheus/prometheus-api.ts')
  await nextTurn()
  await import('../../server/prometheus/roles.ts')
  await nextTurn()
  const { Server } = await import('../../server/prometheus/server.ts')
  const { listenForBackups } = await import('../../server/backup-socket.ts')
  const { nodeProfiler } = await import('../../core/ports/node/profiler.ts')

  const profiler = nodeProfiler(compute, logger.child({ component: 'web' }))
  const pushgateway = await openPushgateway(settings, { access, member: hiveNode }, logger)
  const stopRequests = new StopRequests()
  const server = new Server(settings, logger, {
    loaded: configuration,
    configFiles,
    opening: openingStorage,
    member: hiveNode,
    alertmanager,
    pushedGroups: pushgateway?.groupsForBackup.bind(pushgateway),
    access,
    compute,
    profiler,
    onQuit: () => stopRequests.stop(),
    setLogLevel: (level) => logger.setLevel(level),
  })

  onShutdownSignal((signal) => {
    logger.warn({ signal }, 'Received an OS signal, exiting gracefully...')
    stopRequests.stop()
  })

  // Reloads log their own failures
  const reload = async (): Promise<ReloadResult> => {
    const results = await Promise.allSettled([server.reload(), alertmanager?.reload()])
    return { errors: results.flatMap((result) => (result.status === 'rejected' ? messageOf(result.reason) : [])) }
  }
  process.off('SIGHUP', deferReload).on('SIGHUP', () => void reload())
  if (isReloadPending) void reload()
  hiveNode?.managed?.takeChanges({ reload, runTool })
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
    if (checkRestart !== undefined) void stopRequests.listenForRestarts(settings.dataDirectory, checkRestart, logger)
    if (saveFlags !== undefined) saveAndReload(saveFlags, reload, logger)
    if (isInstallation(settings, isStart)) void listenForBackups(settings.dataDirectory, server, logger)
  }

  // A node also stops when it is fenced: a newer process of the same node has superseded it, or its hive has been
  // displaced by an older hive, which the node must then join
  const stopTrigger =
    hiveNode === null ? stopRequests.requested : Promise.race([stopRequests.requested, hiveNode.storage.fenced])
  const exitCode = await runServers(server, settings.memory, pushgateway, stopTrigger, onStarted, logger)
  if (exitCode !== exitCodes.success) return exitCode

  // Undefined after an ordinary shutdown
  const fence = await stopTrigger
  if (fence !== undefined) return endFenced(hiveNode!, fence === 'displaced', logger)
  if (stopRequests.isRestart) replaceProcess()
  return exitCodes.success
}

function saveAndReload(saveFlags: () => void, reload: () => Promise<unknown>, logger: Logger): void {
  try {
    saveFlags()
    logger.info({ file: startFile }, 'Saved the flags')
    // The jobs that scrape this server may have changed with them
    void reload()
  } catch (thrown) {
    logger.error({ err: messageOf(thrown) }, 'The flags are not saved, and apply only until the server stops')
  }
}

/** Whether `promhive backup` can find this server. Other servers get no socket among their data. */
function isInstallation({ flags, configFile, isAgent }: Settings, isStart: boolean): boolean {
  // The service has a reload socket, unless it runs without systemd
  const isService = flags['config.reload-socket'] !== '' || dirname(configFile) === serviceDirectory
  return !isAgent && (isStart || isService)
}

/** Loads its code only on first use, which most servers never reach. */
async function runTool(args: readonly string[], timeoutMs: number): Promise<void> {
  return (await import('../share/run-tool.ts')).runTool(args, timeoutMs)
}

/** Returns the exit code, unless the process is replaced. */
function endFenced(node: HiveNode, isDisplaced: boolean, logger: Logger): number {
  if (isDisplaced) {
    logger.warn({}, 'This node starts again, to join the older hive with its samples')
    replaceProcess()
  } else {
    const { why } = node.hive.membership.fence!
    logger.error({}, `This process has ended, because ${why}. All samples that it acknowledged are in the hive`)
  }
  return exitCodes.failure
}

/** The embedded Pushgateway; null if it has no listen address. */
async function openPushgateway(
  { flags, dataDirectory }: Settings,
  host: Readonly<{ access: OpenAccess | null; member: HiveNode | null }>,
  logger: Logger,
): Promise<PushgatewayServer | null> {
  if (!embeddedParts(flags).includes('pushgateway')) return null
  const access = appliesAccessFile('pushgateway', flags) ? host.access : null
  const { embeddedPushgateway } = await import('../../server/pushgateway/embedded.ts')
  return embeddedPushgateway(flags, dataDirectory, { ...host, access }, logger.child({ component: 'pushgateway' }))
}

type ParsedFlags = Extract<ReturnType<typeof parseServeFlags>, { kind: 'flags' }>

/** Why the server must not start with these flags. */
function refusalsOf(parsed: ParsedFlags, { isStart }: Readonly<{ isStart: boolean }>): string[] {
  const setupProblem = isStart ? null : droppedSetupProblem(parsed.flags, parsed.given)
  return [...refusedFlags(parsed), ...(setupProblem === null ? [] : [setupProblem])]
}

/** A message for each flag or feature that `serve` would have to ignore. */
function refusedFlags(parsed: ParsedFlags): string[] {
  const unsupportedFeatures = [...parsed.features].filter(
    (name) => !supportedFeatures.has(name) && !needlessFeatures.has(name),
  )
  return [
    ...unsupportedFlags(parsed, actedOnFlags),
    ...unsupportedFeatures.map((name) => `--enable-feature=${name} is not supported yet by this program`),
  ]
}

function loggerOf({ flags }: ParsedFlags): Readonly<{ logger: ReturnType<typeof nodeLogger>; logFormat: LogFormat }> {
  const logFormat = flags['log.format'] as LogFormat
  return { logger: nodeLogger({ level: flags['log.level'] as LogLevel, format: logFormat }), logFormat }
}

function logFlagNotices(parsed: ParsedFlags, logger: Logger): void {
  for (const warning of parsed.warnings) logger.warn({}, warning)
  // Senders that do not reach such an address, or do not speak its TLS, leave no other trace on this server
  for (const [flag, value] of Object.entries(inheritedFlags(parsed.flags, parsed.given)))
    if (value !== '') logger.info({ flag, value: String(value) }, "This flag is not given, and follows the server's")
  for (const name of parsed.features)
    if (needlessFeatures.has(name)) logger.info({ feature: name }, 'This feature needs no switch here')
  for (const name of parsed.given) {
    const why = needlessFlags.get(name)
    if (why !== undefined) logger.info({ flag: name, why }, 'This flag has no effect here')
  }
}

/** Starts the servers, and stops them when `stopTrigger` resolves or one fails. Returns the exit code. */
async function runServers(
  server: PrometheusServer,
  memory: Settings['memory'],
  pushgateway: PushgatewayServer | null,
  stopTrigger: Promise<unknown>,
  onStarted: () => void,
  logger: Logger,
): Promise<number> {
  try {
    await server.listen()
    tuneHeap(memory)
    await server.start()
    await pushgateway?.start((write) => server.refusedSenders.note('pushgateway', write))
    onStarted()
    await stopTrigger
    await pushgateway?.stop()
    await server.stop()
    logger.info({}, 'See you next time!')
    return exitCodes.success
  } catch (thrown) {
    // Only a bug is logged with its stack
    const isExpected = thrown instanceof PromhiveError || errnoOf(thrown) !== ''
    const details = thrown instanceof Error ? thrown.stack : String(thrown)
    logger.error(isExpected ? {} : { err: details }, messageOf(thrown))
    await pushgateway?.stop().catch(() => {})
    await server.stop().catch(() => {})
    return exitCodes.failure
  }
}

/**
 * Node writes its compile cache at the exit, which a killed process never reaches. So this writes it after the start.
 */
function startProfilerAndCacheCodeLater(startProfiler: () => Promise<void>): void {
  setTimeout(() => {
    // The profiler starts first, so that the code which it loads is cached too
    void startProfiler().finally(() => module.flushCompileCache())
  }, afterStartDelayMs).unref()
}
