// Owns a server's record of incidents, which is the history of its alerts: the store, the recorder to which rules and
// the embedded Alertmanager report, and the exchange with other nodes. It is created before the rules and the
// Alertmanager and closed after them, so that it misses none of their reports.
//
// An incident also lists the deployments around it: changes of the `version` label in the build metrics of targets.
import type { GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import { incidentsFile } from '../../../protocols/http/backup-responses.ts'
import { ClockSteps } from '../../alerting/alertmanager/alerts/clock-steps.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { clientBytes } from '../../core/base/memory/client-memory.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { DataEndRecorder } from '../../analysis/incidents/data-end-recorder.ts'
import { DeploymentRecorder } from '../../analysis/incidents/deployment-recorder.ts'
import type { DataEndSource } from '../../analysis/incidents/find-data-end.ts'
import type { DeploymentSource } from '../../analysis/incidents/find-deployments.ts'
import { IncidentReader, type ReaderDependencies } from '../../analysis/incidents/reader.ts'
import { IncidentRecorder, type RuleSlots } from '../../analysis/incidents/recorder.ts'
import { IncidentStore } from '../../analysis/incidents/store.ts'
import { every, within, type Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Settings } from '../prometheus/settings.ts'
import { IncidentExchange } from '../../analysis/incidents/exchange.ts'

export type IncidentPorts = Readonly<{
  clock: Clock
  disk: Disk
  logger: Logger
  /** Null if the server is alone. */
  hive: GossipHive | null
  /** The label whose values are the tenants; default: there are none. */
  scopeLabel?: () => string
}>

/** How often the exchange with other nodes is driven. */
const pollEveryMs = 1_000
/**
 * The idle time after which a link to another node is probed. No probe is needed, because nothing waits for these
 * links, and the nodes repair what they have missed by comparing digests.
 */
const neverProbeIdleLinks = Infinity
const reviewEveryMs = 60_000
/**
 * Expired incidents are hidden at once, but deleted only when the clock has not been set for this long. That leaves
 * time to correct a wrong clock.
 */
const steadyClockMs = 6 * hourMs
/** A larger step of the wall clock counts as setting it. */
const clockStepMsMax = hourMs
/** How long a request waits for the file to be read, or for deployments. */
const requestWaitMsMax = 10_000

export class Incidents {
  readonly store: IncidentStore
  readonly recorder: IncidentRecorder
  /**
   * Gives the time of each rule's last evaluation, which shows incidents whose rule no longer runs. Set when the rules
   * are created. Returns null while it is unknown which rules other nodes evaluate.
   */
  ruleSlots: () => RuleSlots | null = () => null
  /** Reads the samples around incidents. Set when the API is created. Returns null while the storage is not ready. */
  sampleSource: () => (DeploymentSource & DataEndSource) | null = () => null
  readonly #deployments: DeploymentRecorder
  /** Marks the incidents that resolved because their data stopped, and not by a recovery. */
  readonly #dataEnds: DataEndRecorder
  readonly #ports: IncidentPorts
  readonly #tenantLabel: () => string
  /** Measures jumps of the wall clock against the monotonic one. */
  readonly #clockSteps: ClockSteps
  readonly #loaded = Promise.withResolvers<void>()
  readonly #timerStops: (() => void)[] = []
  /** Null outside a hive, and until the file has been read. */
  #exchange: IncidentExchange | null = null
  /** When expired incidents are next deleted, on the monotonic clock. */
  #expireAfterMs: number
  #isClosed = false

  constructor(
    { flags, dataDirectory, memory }: Pick<Settings, 'flags' | 'dataDirectory' | 'memory'>,
    ports: IncidentPorts,
  ) {
    const { clock, disk, hive, scopeLabel = () => '' } = ports
    this.#ports = ports
    this.#tenantLabel = scopeLabel
    this.#clockSteps = new ClockSteps(clock)
    this.#expireAfterMs = clock.monotonicMs() + steadyClockMs

    this.store = new IncidentStore({
      clock,
      disk,
      logger: ports.logger.child({ component: 'incidents' }),
      path: `${dataDirectory}/${incidentsFile}`,
      retentionMs: flags['incidents.retention'],
      sizeMax: Math.min(flags['incidents.max-size'], clientBytes(memory.limitBytes, 'incidents')),
    })
    this.#deployments = new DeploymentRecorder(this.store, scopeLabel)
    this.#dataEnds = new DataEndRecorder(this.store, () => this.sampleSource())

    // Whether the store has what other nodes have recorded. Until then, an incident that has ended may look active
    const isCurrent = (): boolean => hive === null || this.#exchange?.isCurrent === true
    this.recorder = new IncidentRecorder({
      store: this.store,
      tenantLabel: scopeLabel,
      isCurrent,
      afterRecording: this.#dataEnds,
    })
  }

  /**
   * To be called when this process has locked the data directory. The file is read in the background, and reports to
   * the recorder wait until then.
   */
  open(): void {
    void this.store.load().then(() => this.#start())
  }

  #start(): void {
    if (this.#isClosed) return
    const { clock, hive } = this.#ports
    if (hive !== null) {
      const exchange = new IncidentExchange(this.store, hive, this.recorder.hasAlertmanager)
      this.#exchange = exchange
      this.#timerStops.push(every(clock, pollEveryMs, () => exchange.peer.poll(neverProbeIdleLinks)))
    }
    this.#timerStops.push(every(clock, reviewEveryMs, () => this.#review()))

    // Handles the reports that have waited for the file
    this.recorder.resume()
    this.#loaded.resolve()
  }

  /** The periodic upkeep: compares open incidents with the rules, finds deployments, and deletes expired incidents. */
  #review(): void {
    const nowMs = this.#ports.clock.monotonicMs()
    this.recorder.review(this.ruleSlots(), this.#exchange?.hasAlertmanager)
    void this.recordDeployments()

    const wasClockSet = Math.abs(this.#clockSteps.read().stepMs) > clockStepMsMax
    if (wasClockSet) this.#expireAfterMs = nowMs + steadyClockMs
    if (nowMs < this.#expireAfterMs) return

    this.#expireAfterMs = nowMs + steadyClockMs
    this.store.removeExpired()
  }

  /** Brings the deployments of the latest incidents up to date. A slow round goes on in the background. */
  async recordDeployments(): Promise<void> {
    const source = this.store.isLoaded ? this.sampleSource() : null
    if (source !== null) await within(this.#ports.clock, requestWaitMsMax, this.#deployments.update(source))
  }

  /** Throws UNAVAILABLE if the file has not been read. */
  async reader(request: Pick<ReaderDependencies, 'scope' | 'samples' | 'hidesAlertmanager'>): Promise<IncidentReader> {
    const { store } = this
    if (!store.isLoaded && store.problem === null)
      await within(this.#ports.clock, requestWaitMsMax, this.#loaded.promise)
    if (!store.isLoaded)
      throw new PromhiveError(
        'UNAVAILABLE',
        'the record of incidents has not been read yet; the log says if that fails',
      )
    return new IncidentReader({ ...request, store, tenantLabel: this.#tenantLabel(), warnings: this.#hiveWarnings() })
  }

  #hiveWarnings(): string[] {
    if (this.#exchange === null) return []
    const { peer, isCatchingUp } = this.#exchange

    const warnings: string[] = []
    if (!peer.isMember) warnings.push('this node is not a member of its hive, so it lacks the latest incidents')
    if (isCatchingUp) warnings.push('this node is still fetching incidents from the others')
    if (peer.mayMissAlerts) warnings.push('a node of the hive does not respond, so its latest incidents may be missing')
    return warnings
  }

  metrics(): MetricFamily[] {
    const { index, counts, options, problem } = this.store
    return [
      singleMetric('gauge', 'promhive_incidents', 'Number of incidents in the record.', index.count),
      singleMetric('gauge', 'promhive_incidents_size_bytes', 'Size of the record of incidents.', index.size),
      singleMetric(
        'gauge',
        'promhive_incidents_size_limit_bytes',
        'Size above which incidents are evicted.',
        options.sizeMax,
      ),
      singleMetric(
        'counter',
        'promhive_incidents_evicted_total',
        'Incidents removed early, because the record was full.',
        counts.evicted,
      ),
      singleMetric(
        'counter',
        'promhive_incidents_dropped_updates_total',
        'Updates of incidents that were not recorded.',
        counts.dropped,
      ),
      singleMetric(
        'gauge',
        'promhive_incidents_file_failing',
        'Whether the file of incidents cannot be read or written.',
        problem === null ? 0 : 1,
      ),
    ]
  }

  /** To be called when the rules and the embedded Alertmanager have stopped. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const cancel of this.#timerStops) cancel()
    this.#deployments.close()
    this.#dataEnds.close()
    await this.recorder.close()
    await this.#exchange?.close()
    await this.store.close()
  }
}
