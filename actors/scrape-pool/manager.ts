// Manages all scraping of a process. Takes the jobs of a configuration and the target groups from discovery, and has a
// pool for each job. It also serves the API's requests about targets.
//
// To sync a job is to send its newest target groups to its pool. Long work runs in time slices, between which the event
// loop continues.
import type { Cancellation } from '../../src/core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricFamily, MetricsRegistry } from '../../src/core/base/metrics.ts'
import { sameValue } from '../../src/core/base/secret.ts'
import { inSlices, sliceMs, takeSlices } from '../../src/core/base/slices.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import { noteWork } from '../../src/core/base/thread/work.ts'
import type { Appender } from '../../src/core/model/appender.ts'
import { compareText, type Labels } from '../../src/core/model/labels.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import { BodyMemory } from '../../src/core/ports/body-buffer.ts'
import type { RelabelRule } from '../../src/ingest/relabel/rule.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { Http, HttpClient } from '../../src/core/ports/http.ts'
import type { CronCheck } from '../../src/ingest/checks/definition.ts'
import { ScrapeMemory } from '../../src/ingest/scrape/scrape-memory.ts'
import { BufferPool } from '../../src/ingest/scrape/buffers.ts'
import { scrapeMetrics } from '../../src/ingest/scrape/metrics.ts'
import type { ScrapeFeatures, ScrapeOptions } from '../../src/ingest/scrape/options.ts'
import { probeTarget } from '../../src/ingest/scrape/probe.ts'
import { jobDependencies, type FailureLog, type ScrapeDependencies } from '../../src/ingest/scrape/dependencies.ts'
import type { FamilyMetadata } from '../../src/ingest/scrape/series-cache.ts'
import type { TargetScrape } from '../../src/ingest/scrape/target-scrape.ts'
import type { Pause, TargetAddress } from '../../protocols/bus/control.ts'
import type { ActiveTarget, DroppedTarget, RelabelStep, TargetMetadata } from '../../protocols/bus/status.ts'
import type { ItemCost } from '../../protocols/bus/heartbeat.ts'
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import { configuredStatus, unownedStatus } from './target-status.ts'
import type { WorkShare } from '../membership/membership.ts'
import { allItems, notPaused, type Pauses } from '../runtime/pauses.ts'
import { PausedTargets } from './paused-targets.ts'
import { TargetIndex } from './target-index.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import { immediately, type ActorHandle } from '../runtime/supervised.ts'
import { networkHealthOf, type LastScrape } from './failed-scrapes.ts'
import { scrapePool } from './machine.ts'
import { SlotSteps, SlotTimers } from '../target/slot-timers.ts'
import { ScrapePool, type SlotDependencies } from './pool.ts'

export type ScrapeManagerSetup = Readonly<{
  runtime: ActorRuntime
  appender: Appender
  /** Default: no limit. */
  memory?: ScrapeMemory
  clock: Clock
  http: Http
  logger: Logger
  metrics: MetricsRegistry
  features: ScrapeFeatures
  /** Result of offsetSeed in src/ingest/scrape/target.ts, from the host's name and the external labels. */
  offsetSeed: bigint
  userAgent: string
  runCheck?: ScrapeDependencies['runCheck']
  isInMaintenance?: ScrapeDependencies['isInMaintenance']
  isOutageMutedBroadly?: ScrapeDependencies['isOutageMutedBroadly']
  causeOfRequest?: ScrapeDependencies['causeOfRequest']
  areDetailsWanted?: ScrapeDependencies['areDetailsWanted']
  tenantLabel?: ScrapeDependencies['tenantLabel']
  /** A random 32-bit number, kept secret so that targets cannot provoke hash collisions. */
  hashSeed: number
  /** Opens the file of `scrape_failure_log_file`. Called again at each reload, so that rotated files are closed. */
  openFailureLog: (path: string) => FailureLog & { close(): void }
  /** `--scrape.discovery-reload-interval`. */
  discoveryReloadIntervalMs: number
  /** Which targets belong to this node; default: all. */
  share?: WorkShare
  /** Whether a loopback URL is that of the embedded Pushgateway, which is the same on all nodes. */
  isOwnPushgateway?: SlotDependencies['isOwnPushgateway']
  /** Targets that users have paused; default: none. */
  pauses?: Pauses
}>

/** `pool` holds the targets, and is read directly. Changes go through `actor`, which decides when to apply them. */
type Job = { options: ScrapeOptions; pool: ScrapePool; actor: ActorHandle<typeof scrapePool>; client: HttpClient }

/** Filters that select everything. */
const allPools = ''
const allMetrics = ''

export class ScrapeManager {
  readonly #setup: ScrapeManagerSetup
  readonly #deps: ScrapeDependencies
  /** What all pools share to decide which targets this node scrapes, and when. A slot is a scheduled scrape time. */
  readonly #slotDeps: SlotDependencies
  readonly #jobs = new Map<string, Job>()
  /** Jobs that were removed from the configuration, and whose series have yet to be marked stale. */
  #dissolving: Job[] = []
  #failureLogs = new Map<string, FailureLog & { close(): void }>()
  /** The newest target groups by job. Jobs may not be configured yet. */
  #targetGroups = new Map<string, readonly TargetGroup[]>()
  /** Jobs with new target groups, which are synced when `#reloadTimer` fires. */
  readonly #awaitingReloadInterval = new Set<string>()
  readonly #unsubscribeFromShare: (() => void) | null
  #reloadTimer: Timer | null = null
  /** Jobs that are due for a sync, and only wait for a time slice. */
  readonly #unsynced = new Set<string>()
  /** When the current time slice ends; null if no job was synced in this turn of the event loop. */
  #sliceEndMs: number | null = null
  /** Counts the changes of this node's share of the targets, so that pools notice when to check ownership again. */
  #shareChanges = 0
  #isStopped = false
  readonly targets = new TargetIndex(this.#jobs)
  /** Null if no target can be paused. */
  readonly paused: PausedTargets | null

  constructor(setup: ScrapeManagerSetup) {
    this.#setup = setup
    const { memory = new ScrapeMemory() } = setup
    this.#deps = {
      appender: setup.appender,
      clock: setup.clock,
      metrics: scrapeMetrics(setup.metrics),
      features: setup.features,
      buffers: new BufferPool(setup.hashSeed),
      bodies: new BodyMemory(memory.spareBytesMax),
      memory,
      userAgent: setup.userAgent,
      runCheck: setup.runCheck,
      isInMaintenance: setup.isInMaintenance,
      isOutageMutedBroadly: setup.isOutageMutedBroadly,
      causeOfRequest: setup.causeOfRequest,
      areDetailsWanted: setup.areDetailsWanted,
      tenantLabel: setup.tenantLabel,
    }
    this.#slotDeps = {
      timers: new SlotTimers(setup.clock),
      steps: new SlotSteps(),
      seed: setup.offsetSeed,
      share: setup.share ?? null,
      isOwnPushgateway: setup.isOwnPushgateway,
      shareChanges: () => this.#shareChanges,
      pausedUntilMs: (scrapePool, url) => setup.pauses?.untilMs('target', scrapePool, url) ?? notPaused,
      onSynced: () => this.targets.invalidate(),
    }
    this.paused = setup.pauses === undefined ? null : new PausedTargets(setup.pauses, this.targets)
    this.#unsubscribeFromShare = setup.share?.onChange(() => this.#syncAll()) ?? null
    setup.metrics.collect(() => this.#metadataMetrics())
  }

  /**
   * Applies the jobs of a configuration. Unchanged jobs are not interrupted. Changed jobs keep the targets and series
   * that the change does not affect. Rejects with CONFIG_INVALID if a job cannot be set up; the others are still
   * applied. Calls must not overlap. After `stop`, no further job is applied.
   */
  async applyConfig(jobs: readonly ScrapeOptions[]): Promise<void> {
    if (this.#isStopped) return
    const previousLogs = this.#failureLogs
    this.#openFailureLogs(jobs)
    try {
      await takeSlices(this.#applySteps(jobs), this.#setup.clock, () => !this.#isStopped)
    } finally {
      // Each job writes to its previous log until it is applied
      for (const log of previousLogs.values()) log.close()
    }
  }

  *#applySteps(jobs: readonly ScrapeOptions[]): Steps {
    const { metrics } = this.#deps
    const names = new Set(jobs.map((job) => job.jobName))
    const removed = [...this.#jobs].filter(([name]) => !names.has(name))
    for (const [name, job] of removed) {
      this.#jobs.delete(name)
      this.targets.invalidate()
      // To dissolve a job is to stop its scrapes, and to mark its series stale
      job.actor.send({ type: 'dissolve' })
      this.#dissolving.push(job)
      yield
    }
    this.#removeDissolvedJobs()

    const problems: string[] = []
    for (const options of jobs) {
      const existing = this.#jobs.get(options.jobName)
      try {
        if (existing === undefined) {
          metrics.scrapePools.inc()
          this.#jobs.set(options.jobName, this.#startJob(options))
          this.targets.invalidate()
        } else this.#reloadJob(existing, options)
      } catch (thrown) {
        if (existing === undefined) metrics.scrapePoolsFailed.inc()
        else metrics.poolReloadsFailed.inc()
        problems.push(`${options.jobName}: ${messageOf(thrown)}`)
        this.#setup.logger.error(
          { scrape_pool: options.jobName, err: messageOf(thrown) },
          'error reloading scrape pool',
        )
      }
      yield
    }

    // The groups of removed jobs are deleted last, because discovery reports them until the configuration is applied
    for (const [name] of removed) this.#targetGroups.delete(name)
    if (problems.length > 0)
      throw new PromhiveError('CONFIG_INVALID', `cannot apply scrape configuration: ${problems.join('; ')}`)
  }

  /**
   * Sets all target groups of a job. They are applied at once the first time, and later at most once per discovery
   * reload interval. Unchanged groups should be the same objects, because then they are not processed again.
   */
  updateTargets(jobName: string, groups: readonly TargetGroup[]): void {
    const isFirstUpdate = !this.#targetGroups.has(jobName)
    this.#targetGroups.set(jobName, groups)
    if (isFirstUpdate) {
      this.#syncSoon([jobName])
      return
    }
    this.#awaitingReloadInterval.add(jobName)
    this.#reloadTimer ??= this.#setup.clock.after(this.#setup.discoveryReloadIntervalMs, () => {
      this.#reloadTimer = null
      const jobs = [...this.#awaitingReloadInterval]
      this.#awaitingReloadInterval.clear()
      this.#syncSoon(jobs)
      this.#removeDissolvedJobs()
    })
  }

  /** Stops all scraping. Nothing is written afterwards. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#unsubscribeFromShare?.()
    this.#reloadTimer?.cancel()
    const jobs = [...this.#jobs.values(), ...this.#dissolving]
    await Promise.all(jobs.map((job) => job.actor.stop(immediately)))
    this.#jobs.clear()
    this.#dissolving = []
    for (const log of this.#failureLogs.values()) log.close()
    this.#failureLogs.clear()
    await Promise.all(jobs.map((job) => job.client.close()))
  }

  scrapePools(): readonly string[] {
    return [...this.#jobs.keys()].sort()
  }

  hasTargets(pool: string): boolean {
    return this.#jobs.get(pool)?.pool.hasTargets ?? false
  }

  /** The cron jobs with this name, whichever node of a hive checks them. */
  cronJobsNamed(name: string): readonly CronCheck[] {
    return [...this.#jobs.values()].flatMap(({ pool }) => pool.cronJobsNamed(name))
  }

  /** The pools whose first targets have yet to arrive, or to be relabelled. */
  unsyncedPools(): readonly string[] {
    return this.scrapePools().filter((name) => !this.#jobs.get(name)!.pool.hasSynced)
  }

  /** What discovery has last found for a pool. */
  targetGroups(pool: string): readonly TargetGroup[] {
    return this.#targetGroups.get(pool) ?? []
  }

  /** Active targets, sorted by pool and URL. In a hive, they include those that nobody scrapes. */
  activeTargets(poolName = allPools): readonly ActiveTarget[] {
    return this.#poolsNamed(poolName).flatMap((name) => {
      const { pool } = this.#jobs.get(name)!
      const scraped = pool.active().map((scrape) => this.#targetStatus(name, scrape))
      const unowned = Array.from(pool.unowned(), ([target, why]) => unownedStatus(name, target, why))
      if (unowned.length === 0) return scraped
      return [...scraped, ...unowned].sort((a, b) => compareText(a.scrapeUrl, b.scrapeUrl))
    })
  }

  /** Scrapes targets of a pool now; see `scrapeNow` in protocols/bus/control.ts. */
  async scrapeNow({ scrapePool, scrapeUrl }: TargetAddress): Promise<readonly ActiveTarget[]> {
    const scraped = (await this.#jobs.get(scrapePool)?.pool.scrapeNow(scrapeUrl)) ?? []
    return scraped.map((scrape) => this.#targetStatus(scrapePool, scrape))
  }

  /** Pauses or resumes targets of a pool; see `pauseTargets` in protocols/bus/control.ts. */
  pause(order: Pause): readonly ActiveTarget[] {
    const { of: poolName, one: url } = order
    // Stores the order
    this.#setup.pauses?.take([order])
    const scrapes = this.#jobs.get(poolName)?.pool.active() ?? []
    return scrapes
      .filter(({ target }) => url === allItems || url === target.url)
      .map((scrape) => this.#targetStatus(poolName, scrape))
  }

  droppedTargets(poolName = allPools): readonly DroppedTarget[] {
    return this.#poolsNamed(poolName).flatMap((name) => {
      const { pool } = this.#jobs.get(name)!
      return pool.dropped().map((discoveredLabels) => ({ scrapePool: name, discoveredLabels }))
    })
  }

  droppedCounts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.scrapePools().map((name) => [name, this.#jobs.get(name)!.pool.droppedCount]))
  }

  /**
   * Leaves out targets without metadata. Targets with the same metadata may share their list of entries.
   * @param metric the name of a family.
   */
  async metadata(metric = allMetrics): Promise<TargetMetadata[]> {
    return inSlices(this.#metadataSteps(metric), this.#setup.clock)
  }

  *#metadataSteps(metric: string): Steps<TargetMetadata[]> {
    const scrapes = this.scrapePools().flatMap((name) => [...this.#jobs.get(name)!.pool.active()])
    const entriesByFamilies = new Map<readonly FamilyMetadata[], TargetMetadata['entries']>()
    const found: TargetMetadata[] = []
    for (const scrape of scrapes) {
      const families = scrape.metadata()
      let entries = entriesByFamilies.get(families)
      if (entries === undefined) {
        const matching = metric === allMetrics ? families : families.filter(({ family }) => family === metric)
        entries = matching.map(({ family, type, help, unit }) => ({ type, help, unit, metric: family }))
        entriesByFamilies.set(families, entries)
      }
      if (entries.length > 0) found.push({ target: scrape.target.labels, entries })
      yield
    }
    return found
  }

  /** The result of each relabelling rule of a pool for these labels. Throws NOT_FOUND. */
  relabelSteps(pool: string, labels: Labels): readonly RelabelStep[] {
    const steps = this.#requireJob(pool).pool.job.relabeling.steps(labels)
    return steps.map(({ rule, labels: output, keep }) => ({ rule: ruleJson(rule), output, keep }))
  }

  #targetStatus(scrapePool: string, scrape: TargetScrape): ActiveTarget {
    const { target } = scrape
    const pausedUntilMs = this.#slotDeps.pausedUntilMs(scrapePool, target.url)
    const ownerReason = this.#jobs.get(scrapePool)?.pool.ownerReason(scrape)
    return {
      ...configuredStatus(scrapePool, target),
      lastError: scrape.lastError,
      lastScrapeMs: scrape.lastScrapeMs,
      lastScrapeDurationMs: scrape.lastDurationMs,
      health: scrape.health,
      ...(pausedUntilMs > 0 && { pausedUntilMs }),
      ...(scrape.isMoving() && { isMoving: true }),
      ...(ownerReason !== undefined && { ownerReason }),
    }
  }

  #poolsNamed(pool: string): readonly string[] {
    return this.scrapePools().filter((name) => pool === allPools || name === pool)
  }

  #requireJob(pool: string): Job {
    const job = this.#jobs.get(pool)
    if (job === undefined)
      throw new PromhiveError('NOT_FOUND', `unable to find a scrape config with the name ${JSON.stringify(pool)}`)
    return job
  }

  #startJob(options: ScrapeOptions): Job {
    const client = this.#setup.http.client(options.http, options.jobName)
    const pool = new ScrapePool(this.#deps, this.#jobDependencies(options, client), this.#setup.runtime, this.#slotDeps)
    const actor = this.#setup.runtime.start({
      id: options.jobName,
      kind: 'scrape-pool',
      machine: scrapePool,
      input: (failed) => ({ pool, groups: () => this.#targetGroups.get(options.jobName), isRestart: failed !== null }),
      onEnd: () => pool.stop(),
    })
    const groups = this.#targetGroups.get(options.jobName)
    if (groups !== undefined) actor.send({ type: 'sync', groups })
    return { options, pool, actor, client }
  }

  #reloadJob(job: Job, options: ScrapeOptions): void {
    const previousOptions = job.options
    // A job with a failure log is reloaded even if it is unchanged, because the log has been reopened
    const hasFailureLog = options.scrapeFailureLogFile !== ''
    const isUnchanged = previousOptions === options || sameValue(previousOptions, options)
    if (isUnchanged && !hasFailureLog) return

    const oldClient = job.client
    const keepsClient = sameValue(previousOptions.http, options.http)
    const client = keepsClient ? oldClient : this.#setup.http.client(options.http, options.jobName)
    job.options = options
    job.client = client
    job.actor.send({ type: 'reload', job: this.#jobDependencies(options, client) })
    if (!keepsClient) this.#closeClient(oldClient)
  }

  #closeClient(client: HttpClient): void {
    void client
      .close()
      .catch((thrown: unknown) => this.#setup.logger.warn({ err: messageOf(thrown) }, 'cannot close HTTP client'))
  }

  #jobDependencies(options: ScrapeOptions, client: HttpClient): ReturnType<typeof jobDependencies> {
    const failureLog = this.#failureLogs.get(options.scrapeFailureLogFile) ?? null
    const logger = this.#setup.logger.child({ component: 'scrape manager', scrape_pool: options.jobName })
    return jobDependencies(options, client, failureLog, logger)
  }

  #openFailureLogs(jobs: readonly ScrapeOptions[]): void {
    this.#failureLogs = new Map()
    for (const path of new Set(jobs.map((job) => job.scrapeFailureLogFile))) {
      if (path !== '') this.#failureLogs.set(path, this.#setup.openFailureLog(path))
    }
  }

  /** In a hive: all targets, including those that other nodes scrape. */
  workItems(): WorkItem[] {
    return [...this.#jobs.values()].flatMap(({ pool }) => pool.items)
  }

  /** The latest outcome for each target, from which reach-check.ts judges this node's network. */
  *lastScrapes(): Iterable<LastScrape> {
    for (const [job, { pool }] of this.#jobs)
      for (const scrape of pool.scrapes())
        yield { job, target: scrape.target, health: networkHealthOf(scrape), lastScrapeMs: scrape.lastScrapeMs }
  }

  /**
   * In a hive: requests a target, whichever node owns it, and returns whether it responds. False if it is unknown here,
   * or paused.
   * @param keyHash identifies the target on all nodes.
   */
  async probe(keyHash: number, signal: Cancellation): Promise<boolean> {
    for (const [name, { pool }] of this.#jobs) {
      const target = pool.find(keyHash)
      if (target === undefined) continue
      if (this.#slotDeps.pausedUntilMs(name, target.url) !== notPaused) return false
      return probeTarget(target, pool.job, this.#deps, signal)
    }
    return false
  }

  /** The cost of each target of this node, by which the planner of a hive balances the nodes. */
  costs(): ItemCost[] {
    return [...this.#jobs.values()].flatMap(({ pool }) => pool.costs)
  }

  /** Updates all pools after this node has gained or lost targets. */
  #syncAll(): void {
    this.#shareChanges++
    for (const name of this.#jobs.keys()) this.#sync(name)
  }

  /**
   * Syncs jobs until the current time slice ends, and the rest in later turns of the event loop. All calls in one turn
   * share a slice, because after a reload, discovery reports each job in a call of its own.
   */
  #syncSoon(jobNames: readonly string[]): void {
    for (const name of jobNames) this.#unsynced.add(name)
    this.#syncPending()
  }

  #syncPending(): void {
    const { clock } = this.#setup
    for (const name of this.#unsynced) {
      if (this.#sliceEndMs === null) {
        this.#sliceEndMs = clock.monotonicMs() + sliceMs
        clock.after(0, () => {
          this.#sliceEndMs = null
          this.#syncPending()
        })
      } else if (clock.monotonicMs() >= this.#sliceEndMs) return
      this.#unsynced.delete(name)
      this.#sync(name)
    }
  }

  #sync(jobName: string): void {
    const groups = this.#targetGroups.get(jobName)
    if (groups === undefined || this.#isStopped) return
    // Names the work, for the report of what has stalled the main thread
    noteWork('discovery', jobName)
    this.#jobs.get(jobName)?.actor.send({ type: 'sync', groups })
  }

  /** Stops and forgets the removed jobs whose series have all been marked stale. */
  #removeDissolvedJobs(): void {
    const unfinished: Job[] = []
    for (const job of this.#dissolving) {
      if (job.pool.leavingCount > 0) {
        unfinished.push(job)
        continue
      }
      void job.actor.stop(immediately)
      this.#closeClient(job.client)
    }
    this.#dissolving = unfinished
  }

  #metadataMetrics(): MetricFamily[] {
    const entries: MetricFamily['samples'][number][] = []
    const bytes: MetricFamily['samples'][number][] = []
    for (const [name, job] of this.#jobs) {
      let count = 0
      let size = 0
      for (const scrape of job.pool.active()) {
        const cache = scrape.metadataSize()
        count += cache.entries
        size += cache.bytes
      }
      entries.push({ suffix: '', labels: ['scrape_job', name], value: count })
      bytes.push({ suffix: '', labels: ['scrape_job', name], value: size })
    }
    return [
      {
        name: 'prometheus_target_metadata_cache_entries',
        help: 'Total number of metric metadata entries in the cache',
        kind: 'gauge',
        samples: entries,
      },
      {
        name: 'prometheus_target_metadata_cache_bytes',
        help: 'The number of bytes that are currently used for storing metric metadata in the cache',
        kind: 'gauge',
        samples: bytes,
      },
    ]
  }
}

/** A relabelling rule with the keys of the configuration. */
function ruleJson(rule: RelabelRule): Record<string, unknown> {
  return {
    source_labels: rule.sourceLabels,
    separator: rule.separator,
    target_label: rule.targetLabel,
    regex: rule.regex,
    modulus: rule.modulus,
    replacement: rule.replacement,
    action: rule.action,
  }
}
