// Holds the targets of one scrape job. It relabels discovered groups, starts an actor for each new target, and retires
// targets that have disappeared. Its state machine (machine.ts) decides when. A slot is a scheduled scrape time. In a
// hive, only its owner scrapes a target.
//
// Many new targets are relabelled and started in steps. Otherwise scrapes would wait for seconds, and so would the
// node's heartbeats, so that the hive would give its work to other nodes, which then would stall too.
//
// A sync applies the newest groups from discovery. It moves targets between these collections:
//
//   unstarted ──▶ active ──no longer discovered──▶ leaving: until its series are marked stale, or it is found again
//                   └──owned by another node──▶ handedOver: until one last scrape has ended its vanished series
//
// A target's `key` consists of its URL, labels and scrape options. In a hive, it also has a work item, whose `keyHash`
// covers only URL and labels, and decides the owner.
import { assert } from '../../src/core/base/assert.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import { cronJobsByName, type CronCheck } from '../../src/ingest/checks/definition.ts'
import { labelOfInterval } from '../../src/ingest/scrape/metrics.ts'
import type { JobDependencies, ScrapeDependencies } from '../../src/ingest/scrape/dependencies.ts'
import { TargetScrape } from '../../src/ingest/scrape/target-scrape.ts'
import { keyWithoutOptions, slotOffset, type Target } from '../../src/ingest/scrape/target.ts'
import { targetItem, type WorkItem } from '../../cluster/placement/work-item.ts'
import type { WorkShare } from '../membership/membership.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import { immediately, type ActorHandle } from '../runtime/supervised.ts'
import type { Slots } from '../target/cycle.ts'
import { target as targetMachine } from '../target/machine.ts'
import type { SlotSteps, SlotTimers } from '../target/slot-timers.ts'
import { RelabelledGroup } from './relabelled-group.ts'
import type { ItemCost } from '../../protocols/bus/heartbeat.ts'

type RunningTarget = {
  scrape: TargetScrape
  actor: ActorHandle<typeof targetMachine>
  /** Cancels the scrape in progress. */
  cancellation: Cancel
  /** A sync clears this flag, sets it for each target that it finds again, and retires the other targets. */
  isDiscovered: boolean
  /** Identifies the target in a hive; computed on demand. */
  item: WorkItem | null
}

/** What all pools of a process share to decide which targets to scrape, and when. */
export type SlotDependencies = Readonly<{
  timers: SlotTimers
  /** Derives the spacing of slots from the scrape rates of all pools. Targets share slots, to save wake-ups. */
  steps: SlotSteps
  /** Spreads the slots of targets; see offsetSeed in src/ingest/scrape/target.ts. */
  seed: bigint
  /** Which targets this node owns in a hive. Null on a standalone server, which scrapes all of them. */
  share: WorkShare | null
  /** Whether a loopback URL is that of the embedded Pushgateway, which has the same groups on all nodes. */
  isOwnPushgateway?: ((url: string) => boolean) | undefined
  /** How often `share` has reported a change. */
  shareChanges: () => number
  /** The end of the pause of a target; 0 if it is not paused. */
  pausedUntilMs: (scrapePool: string, url: string) => number
  /** Called when `groups` has changed. */
  onSynced?: () => void
}>

/** Limit of simultaneous scrapes that users have requested. */
const requestedScrapesMax = 32
/**
 * In a hive, how much longer the staleness markers of a removed target wait. Another node may start a target that
 * continues the same series, for example with another path. If that target's samples arrive first, the storage refuses
 * the markers as out of order, and the series are not interrupted.
 */
const successorDelayMs = 5_000
/** The number of targets that one step relabels, and that it starts. A group is always relabelled as a whole. */
export const targetsPerStep = 1_000
/** The cost of a scrape's request, as a number of samples that cost as much. */
const requestCostInSamples = 2_000
/** The URL that selects all targets. */
const allUrls = ''
/** The `missedFromMs` of a target that has no slots to make up for. */
const nothingMissed = Infinity

export class ScrapePool {
  readonly #deps: ScrapeDependencies
  readonly #runtime: ActorRuntime
  readonly #slotDeps: SlotDependencies
  #job: JobDependencies
  /** Targets that are scraped, by their key. */
  readonly #active = new Map<string, RunningTarget>()
  /** Targets that discovery no longer reports, and whose series have not been marked stale yet. */
  readonly #leaving = new Map<string, RunningTarget>()
  /** Targets of other nodes that this one has yet to scrape for the last time. */
  readonly #handedOver = new Set<RunningTarget>()
  /** New targets that a later step starts. */
  readonly #unstarted = new Map<string, Target>()
  /** The newest groups from discovery, before relabelling. */
  #groups: readonly TargetGroup[] = []
  /**
   * A sync that has relabelled only the first groups so far. The targets of the previous sync are scraped meanwhile.
   */
  #syncing: Readonly<{ startMs: number; relabelled: RelabelledGroup[] }> | null = null
  /**
   * The targets of each group under the present configuration. Discovery hands over the same object for a group until
   * it changes.
   */
  #relabelCache = new WeakMap<TargetGroup, RelabelledGroup>()
  /** The groups of the last sync that has finished relabelling. */
  #relabelled: readonly RelabelledGroup[] = []
  /** The cron jobs among these groups, by name; null before the first sync. */
  #cronJobs: ReadonlyMap<string, readonly CronCheck[]> | null = null
  /** While the job exceeds `target_limit`, the error with which every scrape fails; otherwise null. */
  #limitError: string | null = null
  /** Whether the job was removed from the configuration. */
  #isDissolved = false
  /** Whether any earlier sync has found targets, on whichever node. */
  #hasHadTargets = false
  /**
   * Targets that a reload or discovery has added to a running job. Unlike targets taken over from another node, they
   * must not make up for missed slots. An added target may continue the series of another URL, so a scrape for a past
   * slot would put current values before older ones, and with an out-of-order window counters would seem reset.
   */
  readonly #addedTargets = new WeakSet<Target>()

  constructor(deps: ScrapeDependencies, job: JobDependencies, runtime: ActorRuntime, slotDeps: SlotDependencies) {
    this.#deps = deps
    this.#runtime = runtime
    this.#job = job
    this.#slotDeps = slotDeps
    deps.metrics.poolTargetLimit.labels(job.options.jobName).set(job.options.targetLimit)
  }

  get job(): JobDependencies {
    return this.#job
  }

  /**
   * Applies target groups. Unchanged targets continue, new ones start at their next slot, and missing ones are retired.
   */
  sync(groups: readonly TargetGroup[]): void {
    this.#groups = groups
    this.#unstarted.clear()
    this.#syncing = { startMs: this.#syncing?.startMs ?? this.#deps.clock.monotonicMs(), relabelled: [] }
    this.resume()
  }

  /** Whether the last sync is complete. Until then, the pool's machine keeps calling `resume`. */
  get isFinished(): boolean {
    return this.#syncing === null && this.#unstarted.size === 0
  }

  /** Does the next step of a sync. */
  resume(): void {
    if (this.isFinished) return
    if (this.#syncing !== null) {
      const { relabelled, startMs } = this.#syncing
      this.#relabelNextGroups(relabelled)
      if (relabelled.length < this.#groups.length) return
      this.#syncing = null
      this.#apply(relabelled, startMs)
    }
    for (const target of this.#unstarted.values().take(targetsPerStep)) {
      this.#unstarted.delete(target.key)
      assert(!this.#active.has(target.key), 'a target is started twice')
      this.#active.set(target.key, this.#start(target))
    }
    this.#deps.metrics.poolTargets.labels(this.#job.options.jobName).set(this.#active.size)
  }

  /** Appends the next groups to `relabelled`, until about `targetsPerStep` targets were relabelled anew. */
  #relabelNextGroups(relabelled: RelabelledGroup[]): void {
    const { share, shareChanges } = this.#slotDeps
    const isOwn = (item: WorkItem): boolean => share?.isOwn(item) !== false
    const handOver = (target: Target): void => this.#handOver(target)
    let targetsInStep = 0
    while (relabelled.length < this.#groups.length) {
      const group = this.#groups[relabelled.length]!
      let relabelledGroup = this.#relabelCache.get(group)
      if (relabelledGroup === undefined) {
        if (targetsInStep >= targetsPerStep) return
        targetsInStep += group.targets.length
        relabelledGroup = this.#relabel(group)
      }
      // Keeps this node's targets, and hands over those that it has lost. Doing so right after relabelling makes the
      // other nodes' targets short-lived, and so cheap to garbage-collect.
      if (share !== null) relabelledGroup.updateOwnership(shareChanges(), isOwn, handOver)
      relabelled.push(relabelledGroup)
    }
  }

  /** Compares the relabelled targets with the running ones: keeps those in both, queues new ones, retires the rest. */
  #apply(relabelled: readonly RelabelledGroup[], startMs: number): void {
    const { metrics, clock } = this.#deps
    const { options } = this.#job
    const { share, steps } = this.#slotDeps
    const previous = this.#relabelled
    this.#relabelled = relabelled
    this.#slotDeps.onSynced?.()
    const cronJobs = relabelled.flatMap((group) => group.cronJobs)
    this.#cronJobs = cronJobsByName(cronJobs)
    for (const running of this.#active.values()) running.isDiscovered = false

    const totalTargets = this.#relabelled.reduce((sum, { targetCount }) => sum + targetCount, 0)
    // Reports this pool's scrape rate, which affects the spacing of slots. A hive does not, because a target must have
    // the same slots on all nodes.
    if (share === null) steps.setRate(this, totalTargets / options.intervalMs)

    let problemCount = 0
    for (const group of this.#relabelled) {
      problemCount += group.problems.length
      for (const target of group.ownTargets) this.#keepOrQueue(target)
    }
    if (relabelled.length > 0) metrics.syncFailed.labels(options.jobName).inc(problemCount)
    this.#keepRescheduled()

    // The pool's first targets do not count as added: they may have missed slots while this process restarted
    if (share !== null && this.#hasHadTargets && this.#unstarted.size > 0) this.#noteAdded(previous)
    if (totalTargets > 0) this.#hasHadTargets = true

    for (const [key, running] of this.#active) if (!running.isDiscovered) this.#retire(key, running)
    if (this.#handedOver.size > 0) this.#retireHandedOver(this.items)
    const countForLimit =
      share === null ? this.#active.size + this.#unstarted.size : this.#countHiveTargets(totalTargets)
    this.#applyTargetLimit(countForLimit)

    const seconds = (clock.monotonicMs() - startMs) / 1000
    metrics.poolSymbols.labels(options.jobName).set(0) // labels are stored as bytes, without a table of symbols
    metrics.syncLength.labels(options.jobName).observe(seconds)
    metrics.syncLengthHistogram.labels(options.jobName).observe(seconds)
    metrics.poolSyncs.labels(options.jobName).inc()
  }

  #relabel(group: TargetGroup): RelabelledGroup {
    const { options, logger } = this.#job
    const itemOf = this.#slotDeps.share === null ? null : (target: Target) => this.#newItem(target)
    const relabelledGroup = new RelabelledGroup(this.#job, group, itemOf)
    this.#relabelCache.set(group, relabelledGroup)
    for (const problem of relabelledGroup.problems)
      logger.error({ scrape_pool: options.jobName, err: problem }, 'Creating target failed')
    return relabelledGroup
  }

  /** Applies another configuration. Targets that it does not change keep their slots and series. */
  reload(job: JobDependencies): void {
    const { metrics, clock } = this.#deps
    const startMs = clock.monotonicMs()
    metrics.poolReloads.inc()
    this.#job = job
    this.#relabelCache = new WeakMap()
    metrics.poolTargetLimit.labels(job.options.jobName).set(job.options.targetLimit)
    this.sync(this.#groups)
    // The previous HTTP client and failure log are being closed, so targets cannot wait for the end of the sync to get
    // the new ones.
    if (this.#syncing !== null) for (const { scrape } of this.#active.values()) scrape.reconfigure(job, scrape.target)
    for (const { scrape } of this.#handedOver) scrape.reconfigure(job, scrape.target)
    metrics.reloadLength.labels(labelOfInterval(job.options.intervalMs)).observe((clock.monotonicMs() - startMs) / 1000)
  }

  /** To be called after the pool's machine has failed: processes all groups again. Scraping is not interrupted. */
  recover(groups: readonly TargetGroup[]): void {
    this.#relabelCache = new WeakMap()
    if (this.#isDissolved) this.dissolve()
    else this.sync(groups)
  }

  /**
   * Stops scraping at once. Writes no staleness markers, because the series continue after a restart, or on another
   * node.
   */
  stop(): void {
    for (const running of [...this.#active.values(), ...this.#leaving.values(), ...this.#handedOver])
      this.#stopTarget(running)
    this.#active.clear()
    this.#leaving.clear()
    this.#cancelSync()
    this.#slotDeps.steps.remove(this)
    // The metrics of a removed job are gone already, and its name may belong to a new job by now.
    if (!this.#isDissolved) this.#removeMetrics()
  }

  #removeMetrics(): void {
    const { metrics } = this.#deps
    const { jobName } = this.#job.options
    for (const gauge of [metrics.poolTargetLimit, metrics.poolTargets, metrics.poolSymbols]) gauge.remove(jobName)
    for (const counter of [metrics.poolSyncs, metrics.syncFailed]) counter.remove(jobName)
    for (const durations of [metrics.syncLength, metrics.syncLengthHistogram]) durations.remove(jobName)
  }

  /**
   * Ends the scraping of a job that was removed from the configuration. The series of all targets end with staleness
   * markers.
   */
  dissolve(): void {
    if (!this.#isDissolved) this.#removeMetrics()
    this.#isDissolved = true
    this.#cancelSync()
    this.#slotDeps.steps.remove(this)
    for (const [key, running] of this.#active) this.#retire(key, running)
    const noRemainingTargets: readonly WorkItem[] = []
    this.#retireHandedOver(noRemainingTargets)
  }

  #cancelSync(): void {
    this.#syncing = null
    this.#unstarted.clear()
  }

  /** The number of removed targets whose series have not been marked stale yet. */
  get leavingCount(): number {
    return this.#leaving.size
  }

  /** Whether relabelling has kept any target, on whichever node of a hive it is scraped. */
  get hasTargets(): boolean {
    return this.#relabelled.some(({ targetCount }) => targetCount > 0)
  }

  /** The cron jobs with this name, whichever node of a hive checks them. */
  cronJobsNamed(name: string): readonly CronCheck[] {
    return this.#cronJobs?.get(name) ?? []
  }

  /** Whether any sync has finished relabelling. */
  get hasSynced(): boolean {
    return this.#cronJobs !== null
  }

  /** In a hive: all targets, including those that other nodes scrape. */
  get items(): readonly WorkItem[] {
    return this.#relabelled.flatMap(({ items }) => items)
  }

  /** The cost of each target in samples per second, by which a hive balances its nodes; 0 before the first scrape. */
  get costs(): ItemCost[] {
    return Array.from(this.#active.values(), ({ scrape: { target, health, lastSamples } }) => {
      const { keyHash } = targetItem(this.#job.options.jobName, target)
      const samplesPerSecond = ((requestCostInSamples + lastSamples) * 1000) / target.intervalMs
      return [keyHash, health === 'unknown' ? 0 : samplesPerSecond]
    })
  }

  /** In a hive: why this node has an active target, if that is unusual and not the target's error already. */
  ownerReason({ target, lastError }: TargetScrape): string | undefined {
    const running = this.#active.get(target.key)
    const reason = running && this.#slotDeps.share?.ownerReason?.(this.#itemOf(running))
    return reason === lastError ? undefined : reason
  }

  /** In a hive: the targets that no node scrapes or records as down, each with the reason. */
  *unowned(): Iterable<readonly [Target, string]> {
    const { share } = this.#slotDeps
    const explain = (item: WorkItem): string | undefined => share?.whyUnowned?.(item)
    for (const group of this.#relabelled) yield* group.explainOthers(explain)
  }

  /** The discovered groups of all nodes. Each sync makes a new list. */
  get groups(): readonly RelabelledGroup[] {
    return this.#relabelled
  }

  /** In a hive: a target of any node. */
  find(keyHash: number): Target | undefined {
    return this.#relabelled
      .values()
      .map((group) => group.find(keyHash))
      .find((target) => target !== undefined)
  }

  /** Like `active`, without the cost of sorting. */
  scrapes(): Iterable<TargetScrape> {
    return this.#active.values().map(({ scrape }) => scrape)
  }

  /** Targets that this node scrapes, sorted by URL. */
  active(): readonly TargetScrape[] {
    return Array.from(this.#active.values(), (running) => running.scrape).sort(compareUrls)
  }

  /** Scrapes this node's targets with the URL, or `allUrls`, now. Resolves to these targets when they are scraped. */
  async scrapeNow(url: string): Promise<readonly TargetScrape[]> {
    const requested = [...this.#active.values()].filter(
      (running) => url === allUrls || running.scrape.target.url === url,
    )
    for (let i = 0; i < requested.length; i += requestedScrapesMax) {
      const batch = requested.slice(i, i + requestedScrapesMax)
      await Promise.all(batch.map(requestScrape))
    }
    return requested.map(({ scrape }) => scrape)
  }

  /** Discovered labels of dropped targets, limited by `keep_dropped_targets`. */
  dropped(): readonly Labels[] {
    const { keepDroppedTargets } = this.#job.options
    const labelSets: Labels[] = []
    for (const group of this.#relabelled)
      for (const labels of group.dropped()) {
        labelSets.push(labels)
        if (keepDroppedTargets !== 0 && labelSets.length === keepDroppedTargets) return labelSets
      }
    return labelSets
  }

  get droppedCount(): number {
    return this.#relabelled.reduce((sum, { droppedCount }) => sum + droppedCount, 0)
  }

  /**
   * Gives up a target that another node has taken over. The new owner does not know the series of the previous scrape,
   * so this node scrapes once more, to mark the vanished ones stale. They would otherwise stay in queries for the whole
   * lookback.
   */
  #handOver(target: Target): void {
    for (const collection of [this.#active, this.#leaving]) {
      const running = collection.get(target.key)
      if (running === undefined) continue
      // If all series may vanish, the target is left for `#apply`, which retires it like one that discovery has removed
      if (this.#slotDeps.share?.mayEndOnHandover?.(this.#itemOf(running)) === true) continue

      collection.delete(target.key)
      running.scrape.isHandedOver = true
      // A target that was leaving, or was never scraped, needs no last scrape
      const needsLastScrape = collection === this.#active && running.scrape.health !== 'unknown'
      if (needsLastScrape) this.#handedOver.add(running)
      else this.#stopTarget(running)
    }
  }

  /**
   * Retires handed-over targets that the job no longer has. Their new owner has not scraped them yet, so it cannot end
   * their series.
   */
  #retireHandedOver(remaining: readonly WorkItem[]): void {
    const keys = new Set(remaining.map(({ keyHash }) => keyHash))
    for (const running of this.#handedOver) {
      if (keys.has(this.#itemOf(running).keyHash)) continue
      this.#handedOver.delete(running)
      running.scrape.isHandedOver = false
      this.#retire(running.scrape.target.key, running)
    }
  }

  /** Continues a discovered target if it is active or can return from leaving, and otherwise queues its start. */
  #keepOrQueue(target: Target): void {
    const active = this.#active.get(target.key)
    if (active !== undefined) {
      if (active.isDiscovered) return // discovery has the target twice: the first one counts
      active.isDiscovered = true
      this.#reconfigure(active, target)
      return
    }

    const leaving = this.#leaving.get(target.key)
    // A leaving target can return until its actor begins to write the staleness markers
    if (leaving !== undefined && leaving.actor.snapshot()?.matches('ending') === false) {
      this.#leaving.delete(target.key)
      this.#active.set(target.key, leaving)
      leaving.isDiscovered = true
      leaving.scrape.reconfigure(this.#job, target)
      leaving.actor.send({ type: 'return' })
      return
    }

    if (!this.#unstarted.has(target.key)) this.#unstarted.set(target.key, target)
  }

  /**
   * Continues the targets whose key has changed only by options, such as the interval. If they were replaced, the
   * staleness markers of the old target would interrupt the series, and make later samples with lagging timestamps out
   * of order.
   */
  #keepRescheduled(): void {
    if (this.#unstarted.size === 0) return
    const missing = new Map<string, RunningTarget>()
    for (const running of this.#active.values())
      if (!running.isDiscovered) missing.set(keyWithoutOptions(running.scrape.target), running)
    if (missing.size === 0) return

    for (const target of this.#unstarted.values()) {
      const running = missing.get(keyWithoutOptions(target))
      if (running === undefined || running.isDiscovered) continue
      this.#unstarted.delete(target.key)
      this.#active.delete(running.scrape.target.key)
      this.#active.set(target.key, running)
      running.isDiscovered = true
      this.#reconfigure(running, target)
    }
  }

  /** Fills `#addedTargets` with the unstarted targets that no node had in the previous sync. */
  #noteAdded(previous: readonly RelabelledGroup[]): void {
    const previousKeyHashes = new Set(previous.flatMap(({ items }) => items.map(({ keyHash }) => keyHash)))
    for (const target of this.#unstarted.values())
      if (!previousKeyHashes.has(targetItem(this.#job.options.jobName, target).keyHash)) this.#addedTargets.add(target)
  }

  #reconfigure(running: RunningTarget, target: Target): void {
    const previous = running.scrape.target
    if (previous === target) return
    running.item = null
    running.scrape.reconfigure(this.#job, target)
    if (previous.key !== target.key) running.actor.send({ type: 'slots', slots: this.#slots(target) })
  }

  /** A target's schedule. Its offset in the interval is rounded down to the spacing of slots. */
  #slots(target: Target): Slots {
    const { steps, seed } = this.#slotDeps
    const stepMs = steps.stepMs(target.intervalMs)
    return { intervalMs: target.intervalMs, offsetMs: Math.floor(slotOffset(target, seed) / stepMs) * stepMs }
  }

  #start(target: Target): RunningTarget {
    const scrape = new TargetScrape(this.#deps, this.#job, target)
    // `actor` is added at the end, because the actor's callbacks need this object
    const running: Omit<RunningTarget, 'actor'> & Partial<RunningTarget> = {
      scrape,
      cancellation: new Cancel(),
      isDiscovered: true,
      item: null,
    }
    const work = {
      scrape: (slotMs: number) => this.#scrape(running as RunningTarget, slotMs),
      end: (timeMs: number) => running.scrape.end(timeMs),
    }
    const { timers, share } = this.#slotDeps
    if (share !== null) {
      scrape.isMoving = () => share.isMoving?.(this.#itemOf(running)) === true
      scrape.mayRunElsewhere = () => share.mayRunElsewhere?.(this.#itemOf(running)) === true
      scrape.confirmFailure = () => share.confirmFailure?.(this.#itemOf(running))
    }

    // The actor makes up for the slots that were missed since this time
    const missedFromMs = (): number => {
      if (this.#addedTargets.has(target)) return nothingMissed
      return share?.missedFromMs?.(this.#itemOf(running)) ?? nothingMissed
    }

    const actor = this.#runtime.start({
      id: target.url,
      kind: 'target',
      machine: targetMachine,
      input: () => ({
        ...this.#slots(running.scrape.target),
        work,
        timers,
        missedFromMs: missedFromMs(),
        // The extra wait before a removed target's series are marked stale
        graceMs: share === null ? 0 : successorDelayMs,
      }),
      onFailure: (thrown) => this.#resetScrapeState(running as RunningTarget, thrown),
      onEnd: () => {
        const { key } = running.scrape.target
        if (this.#leaving.get(key) === running) this.#leaving.delete(key)
        running.scrape.release()
      },
    })
    return Object.assign(running, { actor })
  }

  #itemOf(running: Pick<RunningTarget, 'item' | 'scrape'>): WorkItem {
    running.item ??= this.#newItem(running.scrape.target)
    return running.item
  }

  #newItem(target: Target): WorkItem {
    const { jobName, http } = this.#job.options
    // Of all checks, only those of pages use a proxy
    if (target.check !== null)
      return targetItem(jobName, target, Boolean(http.proxyUrl) && target.check.value?.kind === 'http')
    // Behind a proxy, a loopback address means the proxy's machine
    const isSameEverywhere = Boolean(http.proxyUrl) || this.#slotDeps.isOwnPushgateway?.(target.url) === true
    return targetItem(jobName, target, isSameEverywhere)
  }

  #scrape(running: RunningTarget, slotMs: number): Promise<unknown> {
    const { scrape } = running
    const scraping = this.#runSlot(running, slotMs)
    if (!scrape.isHandedOver) return scraping
    return scraping.finally(() => {
      // This was the last scrape, unless `#retireHandedOver` has cleared the flag so that the actor ends the series
      if (running.scrape.isHandedOver) this.#stopTarget(running)
    })
  }

  /**
   * Does what is due in a slot. A target such as localhost:9100 may belong to another machine, and is then skipped or
   * recorded as down.
   */
  #runSlot(running: RunningTarget, slotMs: number): Promise<unknown> {
    const { scrape } = running
    const { share, pausedUntilMs } = this.#slotDeps
    const duty = share?.dutyFor?.(this.#itemOf(running)) ?? 'scrape'
    if (duty === 'skip') return Promise.resolve()
    if (pausedUntilMs(this.#job.options.jobName, scrape.target.url) > 0) return scrape.pause(slotMs)

    const whyDown = duty === 'record-down' ? share?.ownerReason?.(this.#itemOf(running)) : undefined
    // Unless the error is null, the scrape fails with it and sends no request
    scrape.forceError(whyDown ?? this.#limitError)
    return scrape.scrape(slotMs, running.cancellation)
  }

  /**
   * Replaces the scrape state of a target whose machine has failed, because its cached series layout may have caused
   * the failure.
   */
  #resetScrapeState(running: RunningTarget, thrown: unknown): void {
    const { target } = running.scrape
    running.cancellation.cancel()
    running.cancellation = new Cancel()
    const scrape = new TargetScrape(this.#deps, this.#job, target)
    scrape.health = 'down'
    scrape.lastError = `BUG: ${messageOf(thrown).replace(/^BUG: /, '')}; scraping starts again`
    const previous = running.scrape
    scrape.isMoving = previous.isMoving
    scrape.mayRunElsewhere = previous.mayRunElsewhere
    scrape.confirmFailure = previous.confirmFailure
    scrape.isHandedOver = previous.isHandedOver
    running.scrape = scrape
    // If the target was leaving, it must not be scraped again
    if (this.#leaving.get(target.key) === running) void running.actor.stop(immediately)
    previous.release()
  }

  /** Retires a target, whose actor then marks its series stale. */
  #retire(key: string, running: RunningTarget): void {
    this.#active.delete(key)
    const previous = this.#leaving.get(key)
    if (previous !== undefined) this.#stopTarget(previous)
    this.#leaving.set(key, running)
    running.actor.send({ type: 'leave' })
  }

  /** Stops a target at once, without staleness markers. */
  #stopTarget(running: RunningTarget): void {
    this.#handedOver.delete(running)
    running.cancellation.cancel()
    void running.actor.stop(immediately)
  }

  /**
   * The number of targets of all nodes, for `target_limit`. Removing duplicates takes time, so it is only done if
   * `countWithDuplicates` exceeds the limit.
   */
  #countHiveTargets(countWithDuplicates: number): number {
    const { targetLimit } = this.#job.options
    if (targetLimit === 0 || countWithDuplicates <= targetLimit) return countWithDuplicates
    return new Set(this.items.map(({ fullKeyHash, nameHash }) => `${fullKeyHash} ${nameHash}`)).size
  }

  #applyTargetLimit(count: number): void {
    const { targetLimit } = this.#job.options
    let error: string | null = null
    if (targetLimit > 0 && count > targetLimit) {
      this.#deps.metrics.exceededTargetLimit.inc()
      error = `target_limit exceeded (number of targets: ${count}, limit: ${targetLimit})`
    }
    this.#limitError = error
  }
}

/** Resolves when the target has done an extra scrape, or cannot do one. */
function requestScrape({ actor }: RunningTarget): Promise<void> {
  return new Promise((done) => {
    const wasSent = actor.send({ type: 'scrape', done })
    if (!wasSent) return done()
    // While a failed actor waits for its restart, the request stays in its mailbox, which a stop discards
    if (actor.waitingMessages > 0) void actor.ended.then(done)
  })
}

function compareUrls({ target: a }: TargetScrape, { target: b }: TargetScrape): number {
  if (a.url === b.url) return 0
  return a.url < b.url ? -1 : 1
}
