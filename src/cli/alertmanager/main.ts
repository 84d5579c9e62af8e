// `promhive alertmanager`: parses the command line, sets up the logger and signals, and runs the server.
// Exit codes: 0 orderly shutdown, 1 failure or invalid flags.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { errnoOf } from '../../core/base/file-errors.ts'
import { clientBytes, compileLimit } from '../../core/base/memory/client-memory.ts'
import { parseAlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import type { Logger } from '../../core/base/logger.ts'
import { nodeCompute } from '../../core/ports/node/compute.ts'
import { setSmallHeapFlags } from '../../core/ports/node/heap-flags.js'
import { nodeLogger, type LogFormat, type LogLevel } from '../../core/ports/node/logger.ts'
import { loadMachineZones } from '../../core/ports/node/machine-zone.ts'
import { nameSourcesInStacks } from '../../core/ports/node/source-places.ts'
import type { StallOptions } from '../../core/ports/node/stalls/stall-watch.ts'
import { stallRecordPath } from '../../core/ports/stall-record.ts'
import { closedGossipNote, hasLogin } from '../../server/alertmanager/open-gossip.ts'
import { AlertmanagerServer } from '../../server/alertmanager/server.ts'
import { alertmanagerSettings } from '../../server/alertmanager/settings.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { memoryLimit } from '../../core/ports/node/memory-limit.ts'
import { warnOfTemporaryStorage } from '../container-storage.ts'
import { onShutdownSignal } from '../shutdown-signals.ts'

export async function alertmanager(argv: readonly string[]): Promise<number> {
  setSmallHeapFlags()
  nameSourcesInStacks()
  const parsed = parseAlertmanagerFlags(argv, {
    name: 'promhive alertmanager',
    version: `alertmanager, version ${buildInfo.version} (promhive, node ${process.version})`,
  })
  if (parsed.kind === 'problem') {
    console.error(parsed.message)
    return 1
  }
  if (parsed.kind === 'text') {
    console.log(parsed.text)
    return 0
  }

  // Alertmanager gossips even without peers. That would let everybody set silences in spite of a login
  const closesGossip = !parsed.hasClusterFlags && hasLogin(parsed.flags)
  const flags = closesGossip ? { ...parsed.flags, 'cluster.listen-address': '' } : parsed.flags
  const { features } = parsed
  loadMachineZones()
  const logFormat = flags['log.format'] as LogFormat
  const logger = nodeLogger({ level: flags['log.level'] as LogLevel, format: logFormat })

  const ended = Promise.withResolvers<void>()
  let server: AlertmanagerServer | null = null
  try {
    // GOMEMLIMIT, or else this share of the memory of the container or machine
    const memoryShare = 1
    const limitBytes = memoryLimit(memoryShare)
    // This global limits the memory for compiling one regular expression
    compileLimit.bytesMax = clientBytes(limitBytes, 'requests')
    const defaultAlertBytesMax = limitBytes / 2
    server = new AlertmanagerServer(alertmanagerSettings(flags, features, defaultAlertBytesMax, limitBytes), logger)

    logger.info(
      { version: buildInfo.version, node: process.version, config: flags['config.file'] },
      'Starting Alertmanager',
    )
    if (closesGossip) logger.info({}, closedGossipNote)
    warnOfTemporaryStorage(flags['storage.path'], logger)
    // These are the given flags that are accepted only for compatibility with the original Alertmanager
    for (const [flag, why] of parsed.needless) logger.info({ flag, why }, 'This flag has no effect here')

    onShutdownSignal((signal) => {
      logger.info({ signal }, 'Received shutdown signal, exiting gracefully...')
      ended.resolve()
    })
    process.on('SIGHUP', () => void server?.reload().catch(() => {}))

    const timeoutMs = flags['process.stall-timeout']
    const watchStalls = timeoutMs > 0 ? await startWatcher(logger) : null
    await server.start()
    watchStalls?.({ timeoutMs, recordPath: stallRecordPath(flags['storage.path']), logFormat })

    await ended.promise
    await server.stop()
    return 0
  } catch (thrown) {
    // Expected failures and failed system calls are logged without a stack
    if (thrown instanceof PromhiveError || errnoOf(thrown) !== '') {
      for (const line of messageOf(thrown).split('\n')) logger.error({}, line)
    } else {
      logger.error({ err: thrown instanceof Error ? thrown.stack : String(thrown) }, messageOf(thrown))
    }
    await server?.stop().catch(() => {})
    return 1
  }
}

/**
 * Starts the thread that detects a stuck main thread, and returns the function that begins the watch. Returns null if
 * the thread cannot start, because that must not keep the Alertmanager from paging.
 */
async function startWatcher(logger: Logger): Promise<((options: StallOptions) => void) | null> {
  const compute = nodeCompute()
  try {
    await compute.startWatcher()
    return (options) => compute.watchStalls(options)
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'Cannot start a thread, so --process.stall-timeout has no effect')
    return null
  }
}
