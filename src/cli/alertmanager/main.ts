// `promhive alertmanager`: command line, logger, signals, exit codes (0 orderly shutdown, 1 failure, 2 invalid flags,
// as in Alertmanager).
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { errnoOf } from '../../core/base/file-errors.ts'
import { clientBytes, compileLimit } from '../../core/base/memory/client-memory.ts'
import { parseAlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import { setSmallHeapFlags } from '../../core/ports/node/heap-flags.js'
import { nodeLogger, type LogFormat, type LogLevel } from '../../core/ports/node/logger.ts'
import { loadMachineZones } from '../../core/ports/node/machine-zone.ts'
import { nameSourcesInStacks } from '../../core/ports/node/source-places.ts'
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
  const { flags, features } = parsed
  loadMachineZones()
  const logger = nodeLogger({ level: flags['log.level'] as LogLevel, format: flags['log.format'] as LogFormat })
  const ended = Promise.withResolvers<void>()
  let server: AlertmanagerServer | null = null
  try {
    const limitBytes = memoryLimit(1)
    compileLimit.bytesMax = clientBytes(limitBytes, 'requests')
    server = new AlertmanagerServer(alertmanagerSettings(flags, features, limitBytes / 2, limitBytes), logger)
    logger.info(
      { version: buildInfo.version, node: process.version, config: flags['config.file'] },
      'Starting Alertmanager',
    )
    warnOfTemporaryStorage(flags['storage.path'], logger)
    for (const [flag, why] of parsed.needless) logger.info({ flag, why }, 'This flag has no effect here')
    onShutdownSignal((signal) => {
      logger.info({ signal }, 'Received shutdown signal, exiting gracefully...')
      ended.resolve()
    })
    process.on('SIGHUP', () => void server?.reload().catch(() => {}))
    await server.start()
    await ended.promise
    await server.stop()
    return 0
  } catch (thrown) {
    if (thrown instanceof PromhiveError || errnoOf(thrown) !== '')
      for (const line of messageOf(thrown).split('\n')) logger.error({}, line)
    else logger.error({ err: thrown instanceof Error ? thrown.stack : String(thrown) }, messageOf(thrown))
    await server?.stop().catch(() => {})
    return 1
  }
}
