// Sends the backlog that remote write had when this server became a node of a hive, from the single server's log
// (src/storage/data-directory/unsent-log.ts).
//
// A receiver such as Prometheus refuses samples that are older than the newest of their series. So this node sends an
// endpoint no new samples until that has the backlog, or until other nodes, which do not wait for the backlog, are far
// ahead (src/storage/remote-write/pace.ts). A refusal counts as a lost backlog.
//
// A log that cannot be used stops neither the start nor a reload. It counts as lost, and stays for the next start.
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { Serial } from '../../core/base/serial.ts'
import type { Labels } from '../../core/model/labels.ts'
import { every } from '../../core/ports/clock.ts'
import {
  finishRemoval,
  listUnsentLogs,
  removeUnsentLog,
  type UnsentLogPaths,
} from '../../storage/data-directory/unsent-log.ts'
import { RemoteWrite, type RemoteWriteDependencies } from '../../storage/remote-write/manager.ts'
import { RemoteWriteMetrics } from '../../storage/remote-write/metrics.ts'
import { DecisionJournal } from '../../storage/shards/worker/ingest/decision-journal.ts'
import { RetainedLog } from './retained-log.ts'

type Sending = Pick<RemoteWrite, 'apply' | 'stop'>
type Dependencies = Omit<RemoteWriteDependencies, 'log' | 'announced' | 'decisions'>
type SharedDependencies = Dependencies & Readonly<{ metrics: RemoteWriteMetrics }>
type OpenLog = Readonly<{ log: RetainedLog; sender: RemoteWrite }>

const pollEveryMs = 1_000

/** @param create makes the remote write for the node's new samples. */
export function withUnsentLogs(
  deps: Dependencies & Readonly<{ metrics: MetricsRegistry }>,
  create: (deps: Dependencies) => Sending,
): Sending {
  const shared = { ...deps, metrics: new RemoteWriteMetrics(deps.metrics) }
  const paths = findLogs(shared)
  if (paths.length === 0) return create(shared)

  const unsentLogs = paths.map((path) => new UnsentLog(path, shared))
  const current = create({ ...shared, isHeld: (key) => unsentLogs.some((log) => log.hasBacklogFor(key)) })
  return {
    async apply(options, externalLabels) {
      // This comes first, because only it may reject the configuration
      await current.apply(options, externalLabels)
      for (const log of unsentLogs) await log.apply(options, externalLabels)
    },
    async stop() {
      await Promise.all([current, ...unsentLogs].map((sending) => sending.stop()))
    },
  }
}

function findLogs(deps: SharedDependencies): UnsentLogPaths[] {
  const { disk, dataDirectory, logger } = deps
  try {
    finishRemoval(disk, dataDirectory)
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'cannot remove the backlog of the former single server')
  }
  try {
    return listUnsentLogs(disk, dataDirectory)
  } catch (thrown) {
    reportUnusable(thrown, deps)
    return []
  }
}

function reportUnusable(thrown: unknown, { logger, metrics }: SharedDependencies): void {
  logger.error({ err: messageOf(thrown) }, 'cannot send the backlog of the former single server')
  metrics.countDroppedBacklog('lost')
}

class UnsentLog {
  readonly #paths: UnsentLogPaths
  readonly #deps: SharedDependencies
  readonly #changes = new Serial()
  #state: 'new' | OpenLog | 'closed' = 'new'
  #hasReportedRefusal = false
  #stopPolling = (): void => {}

  constructor(paths: UnsentLogPaths, deps: SharedDependencies) {
    this.#paths = paths
    this.#deps = deps
  }

  hasBacklogFor(key: string): boolean {
    if (this.#state === 'closed') return false
    return this.#state === 'new' || !this.#state.sender.hasSentAllTo(key)
  }

  /** Never rejects. */
  apply(options: readonly RemoteWriteOptions[], externalLabels: Labels): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#state === 'closed') return
      try {
        if (this.#state === 'new') this.#state = await this.#open()
        await this.#state.sender.apply(options, externalLabels)
      } catch (thrown) {
        reportUnusable(thrown, this.#deps)
        return this.#close().catch(() => {})
      }

      // Not earlier: without a configuration, the sender has no endpoints, and so counts as caught up
      this.#stopPolling()
      this.#stopPolling = every(this.#deps.clock, pollEveryMs, () => void this.#changes.run(() => this.#poll()))
    })
  }

  async #open(): Promise<OpenLog> {
    const { disk, clock, logger } = this.#deps
    const { root, log: directory, decisions } = this.#paths
    const embeddedLog = await openEmbeddedLog({ disk, directory, pause: () => clock.sleep(0) })
    // Without a call of `trim`, the log stays whole. That is needed, because a sender without endpoints removes the
    // directory that contains the log
    const isHeld = true
    const log = new RetainedLog(embeddedLog, decisions.length, isHeld)

    const journals = decisions.map((path) => new DecisionJournal(disk, path, logger))
    const sender = new RemoteWrite({
      ...this.#deps,
      dataDirectory: root,
      log,
      // No record follows that could use a ref
      announced: (shard) => Promise.resolve({ offset: log.end(shard), publishers: [] }),
      decisions: (shard, from) => Promise.resolve(journals[shard]!.read(from, log.end(shard))),
    })
    logger.info({ path: root }, 'Remote write sends the backlog of the former single server before new samples')
    return { log, sender }
  }

  /** Never rejects. */
  async #poll(): Promise<void> {
    if (typeof this.#state !== 'object') return
    const { sender } = this.#state
    const { disk, logger, metrics } = this.#deps
    if (sender.hasRejected && !this.#hasReportedRefusal) {
      this.#hasReportedRefusal = true
      logger.error({}, 'An endpoint has refused samples from the backlog of the former single server')
      metrics.countDroppedBacklog('lost')
    }
    if (!sender.isCaughtUp) return

    try {
      await this.#close()
      removeUnsentLog(disk, this.#paths)
      logger.info({}, 'Remote write is done with the backlog of the former single server')
    } catch (thrown) {
      logger.warn({ err: messageOf(thrown) }, 'cannot remove the backlog of the former single server')
    }
  }

  /** Releases the new samples. */
  async #close(): Promise<void> {
    const state = this.#state
    this.#state = 'closed'
    this.#stopPolling()
    if (typeof state !== 'object') return
    await state.sender.stop()
    state.sender.leave()
    await state.log.close()
  }

  /** The state stays, so that new samples are still held while their sender stops. */
  stop(): Promise<void> {
    this.#stopPolling()
    return this.#changes.run(async () => {
      if (typeof this.#state !== 'object') return
      await this.#state.sender.stop()
      await this.#state.log.close()
    })
  }
}
