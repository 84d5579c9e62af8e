// Sends the backlog that remote write had when this server became a node of a hive, from the single server's log
// (src/storage/data-directory/unsent-log.ts).
//
// A receiver such as Prometheus refuses samples that are older than the newest of their series. So this node sends an
// endpoint no new samples until that has the backlog. Other nodes do not wait, and a refusal counts as a lost backlog.
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { Serial } from '../../core/base/serial.ts'
import type { Labels } from '../../core/model/labels.ts'
import { every } from '../../core/ports/clock.ts'
import { listUnsentLogs, removeUnsentLog, type UnsentLogPaths } from '../../storage/data-directory/unsent-log.ts'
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
  const paths = listUnsentLogs(deps.disk, deps.dataDirectory)
  if (paths.length === 0) return create(deps)

  const shared = { ...deps, metrics: new RemoteWriteMetrics(deps.metrics) }
  const unsentLogs = paths.map((path) => new UnsentLog(path, shared))
  const current = create({ ...shared, isHeld: (key) => unsentLogs.some((log) => log.hasBacklogFor(key)) })
  return {
    async apply(options, externalLabels) {
      for (const log of unsentLogs) await log.apply(options, externalLabels)
      await current.apply(options, externalLabels)
    },
    async stop() {
      await Promise.all([current, ...unsentLogs].map((sending) => sending.stop()))
    },
  }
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
    return typeof this.#state === 'object' && !this.#state.sender.hasSentAllTo(key)
  }

  apply(options: readonly RemoteWriteOptions[], externalLabels: Labels): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#state === 'new') this.#state = await this.#open()
      if (this.#state === 'closed') return

      await this.#state.sender.apply(options, externalLabels)
      // Not earlier: without a configuration, the sender has no endpoints, and so counts as caught up
      this.#stopPolling()
      this.#stopPolling = every(this.#deps.clock, pollEveryMs, () => void this.#changes.run(() => this.#poll()))
    })
  }

  /** A log that cannot be opened must not keep the node from starting. It stays for the next start. */
  async #open(): Promise<OpenLog | 'closed'> {
    const { disk, clock, logger, metrics } = this.#deps
    const { root, log: directory, decisions } = this.#paths
    try {
      const embeddedLog = await openEmbeddedLog({ disk, directory, pause: () => clock.sleep(0) })
      const isHeld = true
      const log = new RetainedLog(embeddedLog, decisions.length, isHeld)
      // No shard reads this log any more
      for (const [shard, end] of log.endsAtOpen.entries()) await log.trim(shard, end + 1)

      const journals = decisions.map((path) => new DecisionJournal(disk, path, logger))
      const sender = new RemoteWrite({
        ...this.#deps,
        dataDirectory: root,
        log,
        // No record follows that could use a ref
        announced: (shard) => Promise.resolve({ offset: log.end(shard), publishers: [] }),
        decisions: (shard, from) => Promise.resolve(journals[shard]!.read(from, log.end(shard))),
      })
      return { log, sender }
    } catch (thrown) {
      logger.error({ path: root, err: messageOf(thrown) }, 'cannot open the backlog of the former single server')
      metrics.countDroppedBacklog('lost')
      return 'closed'
    }
  }

  /** Never rejects. */
  async #poll(): Promise<void> {
    if (typeof this.#state !== 'object') return
    const { sender, log } = this.#state
    const { disk, logger, metrics } = this.#deps
    if (sender.hasRejected && !this.#hasReportedRefusal) {
      this.#hasReportedRefusal = true
      logger.error({}, 'An endpoint has refused samples from the backlog of the former single server')
      metrics.countDroppedBacklog('lost')
    }
    if (!sender.isCaughtUp) return

    this.#state = 'closed'
    this.#stopPolling()
    try {
      await sender.stop()
      sender.leave()
      await log.close()
      removeUnsentLog(disk, this.#paths)
      logger.info({}, 'Remote write is done with the backlog of the former single server')
    } catch (thrown) {
      logger.warn({ path: this.#paths.root, err: messageOf(thrown) }, 'cannot remove a backlog that has been sent')
    }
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
