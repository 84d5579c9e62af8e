// Runs an actor (machine.ts) for each rule group of this node. In a hive, each group has one owner, and groups
// are started and stopped as the ownership changes.
//
// Nodes may keep their rule files in different directories, so they identify a group by its name and the shortest
// ending of its file's path that makes it unique.
import { appendAll } from '../../src/core/base/append-all.ts'
import { Serial } from '../../src/core/base/serial.ts'
import { sliceMs, takeSlices } from '../../src/core/base/slices.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Tracer } from '../../src/core/base/span.ts'
import type { Appender } from '../../src/core/model/appender.ts'
import { compareText, emptyLabels } from '../../src/core/model/labels.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'
import type { PromqlFeatures } from '../../src/promql/ast.ts'
import type { OutgoingAlert } from '../../src/alerting/notifier/alert.ts'
import { AlertMemory } from '../../src/alerting/rules/alert-memory.ts'
import { EvaluationPlaces } from '../../src/alerting/rules/group-queries.ts'
import { GroupState, groupKey } from '../../src/alerting/rules/group.ts'
import {
  ruleSettings,
  type RuleEnvironment,
  type RuleStore,
  type StoredAlerts,
} from '../../src/alerting/rules/environment.ts'
import type { RuleFlags, RuleGroup, RuleManagerOptions } from '../../src/alerting/rules/options.ts'
import { OutageTracker } from '../../src/alerting/rules/outages/outage-tracker.ts'
import type { BatchFunction, QueryFunction, SelectLastFunction } from '../../src/alerting/rules/querying.ts'
import { addressSteps } from '../../src/alerting/rules/records.ts'
import { openRules, type RuleFailure } from '../../src/alerting/rules/rule-state.ts'
import { RuleMetrics } from '../../src/alerting/rules/rule-metrics.ts'
import {
  groupPhaseMs,
  pathEndings,
  resourceFilePrefix,
  sharedFile,
  slotBefore,
} from '../../src/alerting/rules/slots.ts'
import type { Pause, RuleGroupAddress } from '../../protocols/bus/control.ts'
import type { RuleAddress } from '../../protocols/bus/rule-records.ts'
import type { RuleGroupStatus, RuleSelection } from '../../protocols/bus/status.ts'
import type { ItemCost } from '../../protocols/bus/heartbeat.ts'
import { groupItem, type WorkItem } from '../../cluster/placement/work-item.ts'
import type { WorkShare } from '../membership/membership.ts'
import { allItems, notPaused, type Pauses } from '../runtime/pauses.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import { noDeadline, type ActorHandle } from '../runtime/supervised.ts'
import { ruleGroup } from './machine.ts'
import { outgoing } from './outgoing-alert.ts'
import type { Progress } from './schedule.ts'
import { SelectorChecks, type SelectorSource } from './selector-checks.ts'
import { onIncomplete, onUnavailable, withRetries } from '../../src/alerting/rules/retries.ts'

export type RuleManagerDependencies = Readonly<{
  runtime: ActorRuntime
  query: QueryFunction
  /** Runs the queries of several rules as one, up to a total cost. Default: each query runs alone. */
  batches?: Readonly<{ query: BatchFunction; costMax: number }>
  /** Reads the newest sample of each matching series, to restore state from stored samples. */
  selectLast: SelectLastFunction
  /** For finding selectors that match no series, which the rules' status then shows. Default: no such checks. */
  selectors?: SelectorSource
  appender: Appender
  /** The memory for all alerts; default: no limit. */
  alertBytes?: number
  /** The label whose values are the tenants; default: there are none. */
  tenantLabel?: (() => string) | undefined
  /** Passes alerts to the notifier. */
  send: (alerts: readonly OutgoingAlert[]) => void
  clock: Clock
  logger: Logger
  metrics: MetricsRegistry
  tracer?: Tracer
  flags: RuleFlags
  features: PromqlFeatures
  /** Which groups belong to this node; default: all. */
  share?: WorkShare
  /** The saved alerts and series of rules (their records), which outlive a group and its process. */
  store: RuleStore
  /** Returns the warm-up at a time, if any: the period after a downtime in which queries lack recent samples. */
  warmUpAt?: RuleEnvironment['warmUpAt']
  stopsHeartbeat?: RuleEnvironment['stopsHeartbeat']
  reportsLackOfSamples?: RuleEnvironment['reportsLackOfSamples']
  /** The lookback of queries. */
  lookbackMs?: number
  /** Given if the process has an Alertmanager. */
  ownAlertmanager?: StoredAlerts
  /** Groups that users have paused; default: none. */
  pauses?: Pauses
  /** Finds the alerts of paused targets; default: there are none. */
  targetPauseEndMs?: RuleEnvironment['targetPauseEndMs']
  targets?: RuleEnvironment['targets']
}>

/** Longest time between the death of a node and the takeover of its groups. */
const takeoverMs = 8_000
/** How long an evaluation may continue when its group has moved to another node. */
const movedWaitMs = 2_000
/** How often expiring alerts and missed evaluations are looked for between slots. */
const pollEveryMs = 5_000
const noQueryOffsetMs = 0

/**
 * A group of this node. `actor` decides when to evaluate, and is null until the manager starts. `state` holds and
 * evaluates the rules, and is replaced after the actor has failed.
 */
type RunningGroup = {
  state: GroupState
  /** The result of `describeDefinition`, by which a reload recognizes an unchanged group. */
  readonly definition: string
  /** Whether the group continues after evaluations of another node, or of this node before its restart. */
  readonly isTakenOver: boolean
  /** In a hive: the last slot of the version that this one replaces, so that a reload skips no slot. */
  readonly replacedSlotMs: number | undefined
  actor: ActorHandle<typeof ruleGroup> | null
}

/** A group that this node should run under new options. `newState` is null if the running group is unchanged. */
type WantedGroup = Readonly<{ definition: string; isTakenOver: boolean; newState: GroupState | null }>
/**
 * For each pair of a group name and a path ending (as a `groupKey`), the number of configured groups that match it. A
 * count of 1 means that the ending identifies the group.
 */
type EndingCounts = ReadonlyMap<string, number>

/**
 * Runs all rule groups of a configuration. A reload does not interrupt unchanged groups, passes the state of changed
 * ones to their successors, and marks the series of removed ones stale after two of their intervals.
 * Source: prometheus rules/manager.go.
 */
export class RuleManager {
  readonly #deps: RuleManagerDependencies
  readonly #environment: RuleEnvironment
  readonly #selectorChecks: SelectorChecks | undefined
  readonly #groups = new Map<string, RunningGroup>()
  /** One for each removed group whose series have yet to be marked stale. */
  readonly #stalenessTimers = new Set<Timer>()
  /** Groups that have moved to another node, until their last evaluation has ended. */
  readonly #movedGroupStops = new Set<Promise<void>>()
  /** Reloads and the stop are carried out one after the other. */
  readonly #changes = new Serial()
  /** The latest options, with the groups of all nodes. */
  #options: RuleManagerOptions | null = null
  #endingCounts: EndingCounts = new Map()
  readonly #unsubscribeFromShare: (() => void) | undefined
  #pollTimer: Timer | null = null
  #isStarted = false
  #isStopped = false

  constructor(deps: RuleManagerDependencies) {
    this.#deps = deps
    const {
      query,
      batches,
      selectLast,
      appender,
      clock,
      logger,
      tracer,
      flags,
      features,
      share,
      store,
      ownAlertmanager,
    } = deps
    // A single server gets a timer, to limit the wait for writes. In a hive, queries are retried instead while shards
    // are unavailable, and those of recording rules (`wholeQuery`) also while samples are missing.
    const waitingOptions: Partial<Pick<RuleEnvironment, 'after' | 'query' | 'wholeQuery'>> =
      share === undefined
        ? { after: (delayMs, task) => clock.after(delayMs, task) }
        : { query: withRetries(query, onUnavailable, clock), wholeQuery: withRetries(query, onIncomplete, clock) }

    const outages = new OutageTracker({
      options: () => this.#options,
      runningRules: (group) => this.#groups.get(groupKey(group))?.state.alertingRules(),
      targets: () => (deps.targets?.isComplete() === true ? deps.targets.lookup().all() : null),
      tenantLabel: () => deps.tenantLabel?.() ?? '',
      store,
      resendDelayMs: flags.resendDelayMs,
    })

    this.#environment = {
      query,
      ...(batches && { batch: batches.query, batchCostMax: batches.costMax }),
      ...waitingOptions,
      selectLast,
      appender,
      logger,
      flags,
      features,
      store,
      warmUpAt: deps.warmUpAt,
      stopsHeartbeat: deps.stopsHeartbeat,
      reportsLackOfSamples: deps.reportsLackOfSamples,
      lookbackMs: deps.lookbackMs,
      ownAlertmanager,
      updateOutages: (rule, slotMs) => outages.update(rule, slotMs),
      nameOf: (group) => sharedName(group, this.#endingCounts),
      isTurnedOff: (name) => this.#options?.turnedOff?.includes(name) === true,
      nowMs: () => clock.nowMs(),
      monotonicMs: () => clock.monotonicMs(),
      metrics: new RuleMetrics(deps.metrics),
      ...(tracer !== undefined && { tracer }),
      // `#apply` overwrites these settings
      settings: ruleSettings(emptyLabels, noQueryOffsetMs),
      // Limits how many rules are evaluated concurrently
      places: new EvaluationPlaces(flags.maxConcurrentEvals),
      alertMemory: new AlertMemory(deps.alertBytes, deps.tenantLabel),
      slices: () => this.#newYielder(),
      pausedUntilMs: ({ file, name }) => deps.pauses?.untilMs('group', name, ...pathEndings(file)) ?? notPaused,
      targetPauseEndMs: deps.targetPauseEndMs,
      targets: deps.targets,
      ...(share !== undefined && { isMoving: (group) => share.isMoving?.(groupItem(group)) === true }),
      notify: (expr, alerts, rule) => deps.send(alerts.map((alert) => outgoing(alert, expr, flags.externalUrl, rule))),
    }

    this.#selectorChecks =
      deps.selectors && new SelectorChecks({ ...deps.selectors, clock, logger, features, metrics: deps.metrics })
    this.#unsubscribeFromShare = deps.share?.onChange(() => {
      this.#stopMovedGroups((group) => !deps.share!.isOwn(groupItem(group)))
      // Applying the same options again starts the groups that this node has gained. Their expressions have been parsed
      // before, so this cannot fail.
      void this.#changes.run(async () => {
        if (this.#options === null) return
        return this.#apply(this.#options)
      })
    })
  }

  /**
   * Applies a configuration. Resolves when replaced and removed groups have stopped. Rejects with PROMQL_PARSE if an
   * expression is invalid, and then changes nothing. Before `start`, groups are only prepared. After `stop`, nothing
   * happens.
   */
  apply(options: RuleManagerOptions): Promise<void> {
    return this.#changes.run(() => this.#apply(options))
  }

  /** Starts the evaluation. To be called when the storage can be read. */
  start(): void {
    this.#isStarted = true
    for (const group of this.#groups.values()) this.#startActor(group)
    if (this.#pollTimer === null) this.#schedulePoll()
    this.#selectorChecks?.start()
  }

  /**
   * Between slots, resends alerts that are about to expire, and evaluates a group again if a downtime left its last
   * evaluation without samples.
   */
  #schedulePoll(): void {
    const { clock } = this.#deps
    const startMs = clock.monotonicMs()
    if (this.#isStopped) return
    this.#pollTimer = clock.after(pollEveryMs, () => {
      // Nothing is resent after this node has stalled, because another node may have resolved the alerts meanwhile.
      const isOnTime = clock.monotonicMs() - startMs < 2 * pollEveryMs
      if (isOnTime) for (const { state } of this.#groups.values()) state.sendExpiring()
      for (const group of this.#groups.values()) void this.#runIfMissed(group)
      this.#schedulePoll()
    })
  }

  async #runIfMissed({ state, actor }: RunningGroup): Promise<void> {
    const schedule = actor?.snapshot()?.context.schedule
    const phaseMs = schedule?.phaseMs ?? 0
    const slotMs = slotBefore(this.#deps.clock.nowMs(), state.intervalMs, phaseMs)
    if (await state.hasMissed(slotMs)) actor?.send({ type: 'evaluate', done: () => {} })
  }

  /**
   * Stops all groups, and cancels running queries. No staleness markers are written, because the series continue after
   * a restart.
   */
  stop(): Promise<void> {
    this.#isStopped = true
    this.#unsubscribeFromShare?.()
    this.#pollTimer?.cancel()
    this.#selectorChecks?.stop()
    for (const timer of this.#stalenessTimers) timer.cancel()
    this.#stalenessTimers.clear()
    for (const { state } of this.#groups.values()) state.cancel()
    return this.#changes.run(async () => {
      const stops = Array.from(this.#groups.values(), (group) => this.#stopGroup(group))
      await Promise.all([...stops, ...this.#movedGroupStops])
    })
  }

  /** The groups for the API, without the dormant ones, sorted by file and name. */
  groups(selection: RuleSelection = {}): readonly RuleGroupStatus[] {
    const awake = [...this.#groups.values()].filter(({ state }) => !state.isDormant)
    const statuses = awake.map(({ state }) => this.#statusOf(state, selection))
    return statuses.sort((a, b) => compareText(a.file, b.file) || compareText(a.name, b.name))
  }

  /** The rules of this node whose last evaluation has failed. */
  failures(): RuleFailure[] {
    return [...this.#groups.values()].flatMap(({ state }) => state.failures())
  }

  /** The rules and their selectors that have lost all series, for the list of blind spots; null before any check. */
  checked(): ReturnType<SelectorChecks['checked']> {
    return this.#selectorChecks?.checked() ?? null
  }

  #statusOf(state: GroupState, selection: RuleSelection = {}): RuleGroupStatus {
    const checks = selection.onlyAlerts === true ? null : this.#selectorChecks
    const status = checks?.withEmptySelectors(state.status(), state.options) ?? state.status(selection)
    const ownerReason = this.#deps.share?.ownerReason?.(groupItem(state.options))
    return ownerReason === undefined ? status : { ...status, ownerReason }
  }

  /** All groups, including those that other nodes of a hive evaluate. */
  workItems(): WorkItem[] {
    return this.#options?.groups.map(groupItem) ?? []
  }

  /** The cost of each running group, by which the planner of a hive balances the nodes. */
  costs(): ItemCost[] {
    return Array.from(this.#groups.values(), ({ state }) => [groupItem(state.options).keyHash, state.cost])
  }

  /** Evaluates groups now; see `evaluateNow` in protocols/bus/control.ts. */
  async evaluateNow({ file, name }: RuleGroupAddress): Promise<readonly RuleGroupStatus[]> {
    const requested = this.#findGroups(name, file)
    await Promise.all(requested.map(requestEvaluation))
    return requested.map(({ state }) => this.#statusOf(state))
  }

  /** Pauses or resumes a rule group; see `pauseGroup` in protocols/bus/control.ts. */
  pause(order: Pause): readonly RuleGroupStatus[] {
    const { of: name, one: file } = order
    // Stores the order, with the file named in the same way on all nodes
    this.#deps.pauses?.take([{ ...order, one: this.#pathEndingForPause(name, file) }])
    return this.#findGroups(name, file).map(({ state }) => this.#statusOf(state))
  }

  /** The running groups with this name and file. @param file `allItems` for any file. */
  #findGroups(name: string, file: string): RunningGroup[] {
    const ending = this.#pathEndingForPause(name, file)
    const isInFile = (group: RuleGroup): boolean => file === allItems || pathEndings(group.file).includes(ending)
    return [...this.#groups.values()].filter(({ state: { options } }) => options.name === name && isInFile(options))
  }

  /**
   * The path ending by which a pause names a file. A PrometheusRule resource keeps its whole path: that is the same on
   * all nodes, and another namespace may use its name at any time.
   */
  #pathEndingForPause(name: string, file: string): string {
    return file.startsWith(resourceFilePrefix) ? file : shortestEnding(name, file, this.#endingCounts)
  }

  /** Returns a function for long loops to await, which yields to the event loop every few milliseconds. */
  #newYielder(): () => Promise<void> | undefined {
    const { clock } = this.#deps
    let startMs = clock.monotonicMs()
    return () => {
      if (clock.monotonicMs() - startMs < sliceMs) return undefined
      return clock.sleep(0).then(() => {
        startMs = clock.monotonicMs()
      })
    }
  }

  async #apply(options: RuleManagerOptions): Promise<void> {
    if (this.#isStopped) return
    const { share, clock } = this.#deps
    const yieldIfDue = this.#newYielder()
    const configuredKeys = new Set(options.groups.map(groupKey))
    const prepared = await takeSlices(this.#prepare(options), clock, () => !this.#isStopped)
    if (prepared === null) return

    const { wanted, endingCounts, addresses } = prepared.value
    this.#endingCounts = endingCounts
    // Tells the store which rules exist. The options are the same object if only the ownership has changed
    if (options !== this.#options) this.#deps.store.records.configure(addresses)
    this.#options = options
    Object.assign(this.#environment.settings, ruleSettings(options.externalLabels, options.queryOffsetMs))

    // Stop the groups that have moved to other nodes, and then those that were changed or removed
    this.#stopMovedGroups((group) => configuredKeys.has(groupKey(group)) && !wanted.has(groupKey(group)))
    const isUnchanged = (key: string): boolean => wanted.get(key)?.newState === null
    const leaving = [...this.#groups].filter(([key]) => !isUnchanged(key))
    const lastSlotsMs = new Map<string, number | undefined>()
    const stops: Promise<void>[] = []
    for (const [key, group] of leaving) {
      await yieldIfDue()
      if (share !== undefined) lastSlotsMs.set(key, group.actor?.snapshot()?.context.schedule.slotMs)
      stops.push(this.#stopGroup(group))
    }
    await Promise.all(stops)

    // A changed group passes its state to its successor, and the series of a removed one end
    for (const [key, { state }] of leaving) {
      await yieldIfDue()
      const successor = wanted.get(key)?.newState ?? null
      if (successor !== null) successor.replace(state)
      else if (!configuredKeys.has(key)) this.#endSeriesLater(state)
      this.#groups.delete(key)
      if (!wanted.has(key)) this.#environment.metrics.removeGroup(key)
    }

    // Start the new and the changed groups
    for (const [key, { newState: state, ...group }] of wanted) {
      if (state === null) continue
      await yieldIfDue()
      // Restores the alerts from the rules' records
      state.load()
      const running: RunningGroup = { ...group, state, replacedSlotMs: lastSlotsMs.get(key), actor: null }
      this.#groups.set(key, running)
      if (this.#isStarted) this.#startActor(running)
    }

    const localGroups = Array.from(this.#groups.values(), ({ state }) => state.options)
    this.#selectorChecks?.configure(options, localGroups)
  }

  /**
   * Does the long part of applying a configuration, while the running groups continue. Returns this node's groups, and
   * the addresses by which the rules of all nodes find their saved state.
   */
  *#prepare(
    options: RuleManagerOptions,
  ): Steps<{ wanted: Map<string, WantedGroup>; endingCounts: EndingCounts; addresses: RuleAddress[] }> {
    const { share, flags } = this.#deps
    const previousKeys = new Set(this.#options?.groups.map(groupKey))
    const endingCounts = countEndings(options.groups)
    const addresses: RuleAddress[] = []
    for (const group of options.groups) {
      const groupAddresses = yield* addressSteps(group, sharedName(group, endingCounts))
      appendAll(addresses, groupAddresses)
    }

    const wanted = new Map<string, WantedGroup>()
    for (const group of options.groups) {
      yield
      const key = groupKey(group)
      if (share !== undefined && !share.isOwn(groupItem(group))) continue

      const intervalMs = group.intervalMs ?? options.intervalMs
      const isFirstConfiguration = this.#options === null
      const isAddedByReload = !isFirstConfiguration && !previousKeys.has(key)
      const running = this.#groups.get(key)
      // In a hive, another process may have evaluated any group that is neither new nor running here
      const isTakenOver = share !== undefined && !isAddedByReload && running === undefined
      // Whether the group searches for alerts of earlier evaluations (src/alerting/rules/older-alert-search.ts)
      const mayHaveRun = isFirstConfiguration || flags.restoreNewRuleGroups || isTakenOver

      // The groups of an unchanged file are the same objects, so their definition need not be computed again
      const hasSameOptions = running?.state.options === group && running.state.intervalMs === intervalMs
      const definition = hasSameOptions ? running.definition : describeDefinition(group, intervalMs)

      let newState: GroupState | null = null
      if (running?.definition !== definition) {
        const rules = yield* openRules(group, this.#environment)
        newState = new GroupState(group, intervalMs, mayHaveRun, this.#environment, rules)
      }
      wanted.set(key, { definition, isTakenOver, newState })
    }
    return { wanted, endingCounts, addresses }
  }

  /** The offset of a group's slots within its interval. In a hive, it must be the same on all nodes. */
  #phaseMs({ file, name }: RuleGroup, intervalMs: number): number {
    return groupPhaseMs(this.#deps.share === undefined ? file : sharedFile(file), name, intervalMs)
  }

  /**
   * Stops the groups that have moved to another node. Their new owner waits only for a few seconds, so this bypasses
   * `#changes`. An evaluation that outlasts `movedWaitMs` is cancelled, and the new owner repeats it.
   */
  #stopMovedGroups(hasMoved: (group: RuleGroup) => boolean): void {
    for (const [key, group] of this.#groups) {
      if (!hasMoved(group.state.options)) continue
      this.#groups.delete(key)
      const timer = this.#deps.clock.after(movedWaitMs, () => group.state.cancel())
      const stopping = this.#stopGroup(group).then(() => {
        timer.cancel()
        this.#movedGroupStops.delete(stopping)
        // The group has moved back meanwhile, and uses its metrics again
        if (this.#groups.has(key)) return
        this.#environment.metrics.removeGroup(key)
      })
      this.#movedGroupStops.add(stopping)
    }
  }

  /** Starts the actor that schedules a group's evaluations, unless the group has one. */
  #startActor(group: RunningGroup): void {
    if (group.actor !== null) return
    const { clock, runtime, share } = this.#deps
    const { intervalMs, options, key } = group.state
    const phaseMs = this.#phaseMs(options, intervalMs)
    // Since when the group's evaluations may be missing; Infinity unless this node has just taken it over
    const missedFromMs = share?.missedFromMs?.(groupItem(options)) ?? Infinity
    const isShared = share !== undefined
    // An estimate of when the previous owner stopped. The actor looks up the exact slot, and catches up from there.
    const takenOverMs = group.isTakenOver ? Math.min(clock.nowMs() - takeoverMs, missedFromMs) : null

    group.actor = runtime.start({
      id: key,
      kind: 'rule-group',
      machine: ruleGroup,
      input: (failed) => {
        if (failed !== null) {
          group.state = group.state.successor(this.#environment)
          // If a user requested the evaluation that failed, that request must not be left waiting.
          failed.context.onEvaluated?.()
        }
        return {
          work: group.state,
          intervalMs,
          phaseMs,
          nowMs: () => clock.nowMs(),
          before: failed?.context.schedule ?? progressBeforeReload(group),
          takenOverMs,
          isShared,
        }
      },
      stopEvent: { type: 'stop' },
      // While the group is evaluating, requests wait in the mailbox
      isBusy: (snapshot) => !snapshot.matches('waiting'),
      onFailure: () => group.state.cancel(),
    })
  }

  async #stopGroup(group: RunningGroup): Promise<void> {
    await group.actor?.stop(noDeadline)
    group.state.close()
  }

  /**
   * Writes staleness markers for a removed group, but only after two intervals, because another rule may continue its
   * series.
   */
  #endSeriesLater(state: GroupState): void {
    const { clock } = this.#deps
    const stoppedMs = clock.nowMs()
    const timer = clock.after(2 * state.intervalMs, () => {
      this.#stalenessTimers.delete(timer)
      void state.writeStaleForAll(stoppedMs)
    })
    this.#stalenessTimers.add(timer)
  }
}

/** Resolves when the group has done an extra evaluation, or cannot do one. */
function requestEvaluation({ actor }: RunningGroup): Promise<void> {
  return new Promise((done) => {
    const wasSent = actor?.send({ type: 'evaluate', done }) === true
    if (!wasSent) return done()
    // A group that is stopped drops the requests in its mailbox
    void actor.ended.then(done)
  })
}

/** The progress of the group's previous version; null unless a reload has replaced one. */
function progressBeforeReload({ replacedSlotMs }: RunningGroup): Progress | null {
  return replacedSlotMs === undefined ? null : { slotMs: replacedSlotMs, evaluations: 0 }
}

function countEndings(groups: readonly RuleGroup[]): EndingCounts {
  const counts = new Map<string, number>()
  for (const { name, file } of groups)
    for (const key of pathEndings(file).map((ending) => groupKey({ file: ending, name })))
      counts.set(key, (counts.get(key) ?? 0) + 1)
  return counts
}

/** Names a group in the same way on all nodes. */
function sharedName({ name, file }: RuleGroup, endingCounts: EndingCounts): string {
  return groupKey({ file: shortestEnding(name, file, endingCounts), name })
}

/**
 * The shortest end of a path that distinguishes the groups with this name, because nodes may use different directories.
 */
function shortestEnding(name: string, file: string, endingCounts: EndingCounts): string {
  const countMatches = (ending: string): number => endingCounts.get(groupKey({ file: ending, name })) ?? 0
  return pathEndings(file).find((ending) => countMatches(ending) <= 1) ?? file
}

/** A text that is equal for groups with the same definition. The position in the file does not matter. */
function describeDefinition(group: RuleGroup, intervalMs: number): string {
  return JSON.stringify({ ...group, intervalMs, rules: group.rules.map((rule) => ({ ...rule, position: null })) })
}
