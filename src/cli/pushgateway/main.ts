// `promhive pushgateway`: command line, logger, signals, exit codes (0 orderly shutdown, 1 failure).
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { errnoOf } from '../../core/base/file-errors.ts'
import { clientBytes } from '../../core/base/memory/client-memory.ts'
import { parsePushgatewayFlags } from '../../config/pushgateway-flags.ts'
import { limitGarbage } from '../../core/ports/node/garbage/garbage-limit.ts'
import { setSmallHeapFlags } from '../../core/ports/node/heap-flags.js'
import { nodeLogger, type LogFormat, type LogLevel } from '../../core/ports/node/logger.ts'
import { loadMachineZones } from '../../core/ports/node/machine-zone.ts'
import { memoryLimit } from '../../core/ports/node/memory-limit.ts'
import { nameSourcesInStacks } from '../../core/ports/node/source-places.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { PushgatewayServer } from '../../server/pushgateway/server.ts'
import { warnOfTemporaryStorage } from '../container-storage.ts'
import { onShutdownSignal } from '../shutdown-signals.ts'

/** V8 normally collects garbage once the heap has grown by this much, and earlier near the memory limit. */
const heapGrowthPercent = 50
/** The share of the memory of the container or machine that may be used, unless GOMEMLIMIT is set. */
const memoryShare = 1

export async function pushgateway(argv: readonly string[]): Promise<number> {
  nameSourcesInStacks()
  const parsed = parsePushgatewayFlags(
    argv,
    `pushgateway, version ${buildInfo.version} (promhive, node ${process.version})`,
  )
  if (parsed.kind === 'problem') {
    console.error(parsed.message)
    return 1
  }
  if (parsed.kind === 'text') {
    console.log(parsed.text)
    return 0
  }

  const { flags } = parsed
  loadMachineZones()
  const logger = nodeLogger({ level: flags['log.level'] as LogLevel, format: flags['log.format'] as LogFormat })
  const stopRequested = Promise.withResolvers<void>()

  const limitBytes = memoryLimit(memoryShare)
  const memory = { limitBytes, pushesBytes: clientBytes(limitBytes, 'pushes') }
  const server = new PushgatewayServer(flags, logger, () => stopRequested.resolve(), { memory })

  onShutdownSignal((signal) => {
    logger.info({ signal }, 'Received shutdown signal, exiting gracefully...')
    stopRequested.resolve()
  })

  try {
    if (flags['persistence.file'] !== '') warnOfTemporaryStorage(flags['persistence.file'], logger)
    await server.start()
    logger.info({ address: server.addresses.join(', '), version: buildInfo.version }, 'Pushgateway is ready')
    setSmallHeapFlags()
    limitGarbage(limitBytes, heapGrowthPercent)

    await stopRequested.promise
    await server.stop()
    return 0
  } catch (thrown) {
    // Only a bug is logged with its stack
    const isExpected = thrown instanceof PromhiveError || errnoOf(thrown) !== ''
    const details = thrown instanceof Error ? thrown.stack : String(thrown)
    logger.error(isExpected ? {} : { err: details }, messageOf(thrown))
    await server.stop().catch(() => {})
    return 1
  }
}
