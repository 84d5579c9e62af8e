// Runs an actor (machine.ts) for each rule group of this node. In a hive, each group has one owner, and groups
// are started and stopped as the ownership changes.
//
// A slot is a scheduled evaluation time. Nodes may keep their rule files in different directories, so they identify a
// group by its name and the shortest ending of its file's path that makes it unique.
import { appendAll } from '../../src/core/base/append-all.ts'
import { Serial } from '../../src/core/base/serial.ts'
import { sliceMs, takeSlices } from '../../src/core/base/slices.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Tracer } from '../../src/core/base/span.ts'
import type { Appender } from '../../src/core/model/appender.ts'
import { compareText } from '../../src/core/model/labels.ts'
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
import type { BatchFunction, QueryFunction, SelectLastFunction } from '../../src/alerting/rules/querying.ts'
import { addressSteps } from '../../src/alerting/rules/records.ts'
import { openRules } from '../../src/alerting/rules/rule-state.ts'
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
import type { RuleGroupStatus } from '../../protocols/bus/status.ts'
import type { ItemCost } from '../../protocols/bus/heartbeat.ts'
import { groupItem, type WorkItem } from '../../cluster/placement/work-item.ts'
import type { WorkShare } from '../membership/membership.ts'
import type { Pauses } from '../runtime/pauses.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import type { ActorHandle } from '../runtime/supervised.ts'
import { ruleGroup } from './machine.ts'
import { outgoing } from './outgoing-alert.ts'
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
  /** The lookback of queries. */
  lookbackMs?: number
  /** Given if the process has an Alertmanager. */
  ownAlertmanager?: StoredAlerts
  /** Groups that users have paused; default: none. */
  pauses?: Pauses
}>

/** Longest time between the death of a node and the takeover of its groups. */
const takeoverMs = 8_000
/** How long an evaluation may continue when its group has moved to another node. */
const movedWaitMs = 2_000
/** How often expiring alerts and missed evaluations are looked for between slots. */
const pollEveryMs = 5_000

/**
 * A group of this node. `actor` decides when to evaluate, and is null until the manager starts. `state` holds and
 * evaluates the rules, and is replaced after the actor has failed.
 */
type Running = {
  state: GroupState
  /** The result of `definitionOf`, by which a reload recognizes an unchanged group. */
  readonly definition: string
  /** Whether the group continues after evaluations of another node, or of this node before its restart. */
  readonly isTakenOver: boolean
  /** In a hive: the last slot of the version that this one replaces, so that a reload skips no slot. */
  readonly replacedSlotMs: number | undefined
  actor: ActorHandle<typeof ruleGroup> | null
}

/** A group that this node should run under new options. `state` is null if the running group is unchanged. */
type Wanted = Readonly<{ definition: string; isTakenOver: boolean; state: GroupState | null }>
/**
 * For each pair of a group name and a path ending (as a `groupKey`), the number of configured groups that match it. A
 * count of 1 means that the ending identifies the group.
 */
type Namesakes = ReadonlyMap<string, number>

/**
 * Runs all rule groups of a configuration. A reload does not interrupt unchanged groups, passes the state of changed
 * ones to their successors, and marks the series of removed ones stale after two of their intervals.
 * Source: prometheus rules/manager.go.
 */
export class RuleManager {
  readonly #deps: RuleManagerDependencies
  readonly #environment: RuleEnvironment
  readonly #selectors: SelectorChecks | undefined
  readonly #groups = new Map<string, Running>()
  /** One for each removed group whose series have yet to be marked stale. */
  readonly #stalenessTimers = new Set<Timer>()
  /** Groups that have moved to another node, until their last evaluation has ended. */
  readonly #released = new Set<Promise<void>>()
  /** Reloads and the stop are carried out one after the other. */
  readonly #changes = new Serial()
  /** The latest options, with the groups of all nodes. */
  #options: RuleManagerOptions | null = null
  #namesakes: Namesakes = new Map()
  readonly #unsubscribeFromShare: (() => void) | undefined
  #poll: Timer | null = null
  #isStarted = false
  #stopped = false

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
    this.#environment = {
      query,
      ...(batches && { batch: batches.query, batchCostMax: batches.costMax }),
      // A single server gets a timer, to limit the wait for writes. In a hive, queries are retried instead while shards
      // are unavailable, and those of recording rules (`wholeQuery`) also while samples are missing.
      ...(share === undefined
        ? { after: (delayMs, task) => clock.after(delayMs, task) }
        : { query: withRetries(query, onUnavailable, clock), wholeQuery: withRetries(query, onIncomplete, clock) }),
      selectLast,
      appender,
      logger,
      flags,
      features,
      store,
      warmUpAt: deps.warmUpAt,
      lookbackMs: deps.lookbackMs,
      ownAlertmanager,
      nameOf: (group) => sharedName(group, this.#namesakes),
      nowMs: () => clock.nowMs(),
      monotonicMs: () => clock.monotonicMs(),
      metrics: new RuleMetrics(deps.metrics),
      ...(tracer !== undefined && { tracer }),
      // No external labels and no query offset, until `#apply` overwrites them
      settings: ruleSettings([], 0),
      // Limits how many rules are evaluated concurrently
      places: new EvaluationPlaces(flags.maxConcurrentEvals),
      alertMemory: new AlertMemory(deps.alertBytes, deps.tenantLabel),
      slices: () => this.#newYielder(),
      // 0 means that the group is not paused
      pausedUntilMs: ({ file, name }) => deps.pauses?.untilMs('group', name, ...pathEndings(file)) ?? 0,
      ...(share !== undefined && { isMoving: (group) => share.isMoving?.(groupItem(group)) === true }),
      notify: (expr, alerts, rule) => deps.send(alerts.map((alert) => outgoing(alert, expr, flags.externalUrl, rule))),
    }

    this.#selectors =
      deps.selectors && new SelectorChecks({ ...deps.selectors, clock, logger, features, metrics: deps.metrics })
    this.#unsubscribeFromShare = deps.share?.onChange(() => {
      this.#release((group) => !deps.share!.isOwn(groupItem(group)))
      // Applying the same options again starts the groups that this node has gained. Their expressions have been parsed
      // before, so this cannot fail.
      void this.#changes.run(async () => (this.#options === null ? undefined : this.#apply(this.#options)))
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
    if (this.#poll === null) this.#pollLater()
    this.#selectors?.start()
  }

  /**
   * Between slots, resends alerts that are about to expire, and evaluates a group again if a downtime left its last
   * evaluation without samples.
   */
  #pollLater(): void {
    const { clock } = this.#deps
    const startMs = clock.monotonicMs()
    if (this.#stopped) return
    this.#poll = clock.after(pollEveryMs, () => {
      // Nothing is resent after this node has stalled, because another node may have resolved the alerts meanwhile.
      const isOnTime = clock.monotonicMs() - startMs < 2 * pollEveryMs
      if (isOnTime) for (const { state } of this.#groups.values()) state.sendExpiring()
      for (const group of this.#groups.values()) void this.#runIfMissed(group)
      this.#pollLater()
    })
  }

  async #runIfMissed({ state, actor }: Running): Promise<void> {
    const phaseMs = actor?.snapshot()?.context.schedule.phaseMs ?? 0
    const slotMs = slotBefore(this.#deps.clock.nowMs(), state.intervalMs, phaseMs)
    if (await state.hasMissed(slotMs)) actor?.send({ type: 'evaluate', done: () => {} })
  }

  /**
   * Stops all groups, and cancels running queries. No staleness markers are written, because the series continue after
   * a restart.
   */
  stop(): Promise<void> {
    this.#stopped = true
    this.#unsubscribeFromShare?.()
    this.#poll?.cancel()
    this.#selectors?.stop()
    for (const timer of this.#stalenessTimers) timer.cancel()
    this.#stalenessTimers.clear()
    for (const { state } of this.#groups.values()) state.cancel()
    return this.#changes.run(async () => {
      await Promise.all([...Array.from(this.#groups.values(), (group) => this.#stopGroup(group)), ...this.#released])
    })
  }

  /** The groups for the API, sorted by file and name. */
  groups(): readonly RuleGroupStatus[] {
    const all = Array.from(this.#groups.values(), ({ state }) => this.#statusOf(state))
    return all.sort((a, b) => compareText(a.file, b.file) || compareText(a.name, b.name))
  }

  /** The rules and the findings of their checks, for the list of blind spots; null before the first check. */
  checked(): ReturnType<SelectorChecks['checked']> {
    return this.#selectors?.checked() ?? null
  }

  #statusOf(state: GroupState): RuleGroupStatus {
    const status = this.#selectors?.marked(state.status(), state.options) ?? state.status()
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
    const asked = this.#named(name, file)
    await Promise.all(
      asked.map(
        ({ actor }) =>
          new Promise<void>((done) => {
            if (actor?.send({ type: 'evaluate', done }) !== true) done()
            // A group that is stopped drops the requests in its mailbox.
            else void actor.ended.then(done)
          }),
      ),
    )
    return asked.map(({ state }) => this.#statusOf(state))
  }

  /**
   * Pauses or resumes the rule group named `order.of` in the file `order.one`; see `pauseGroup` in
   * protocols/bus/control.ts.
   */
  pause(order: Pause): readonly RuleGroupStatus[] {
    // Stores the order
    this.#deps.pauses?.take([{ ...order, one: this.#endingOf(order.of, order.one) }])
    return this.#named(order.of, order.one).map(({ state }) => this.#statusOf(state))
  }

  /** The running groups with this name and file. @param file '' for all files. */
  #named(name: string, file: string): Running[] {
    const ending = this.#endingOf(name, file)
    return [...this.#groups.values()].filter(
      ({ state: { options } }) => options.name === name && (file === '' || pathEndings(options.file).includes(ending)),
    )
  }

  /**
   * The path ending by which a pause names a file. A PrometheusRule resource keeps its whole path: that is the same on
   * all nodes, and another namespace may use its name at any time.
   */
  #endingOf(name: string, file: string): string {
    return file.startsWith(resourceFilePrefix) ? file : shortestEnding(name, file, this.#namesakes)
  }

  /** Returns a function for long loops to await, which yields to the event loop every few milliseconds. */
  #newYielder(): () => Promise<void> | undefined {
    const { clock } = this.#deps
    let startMs = clock.monotonicMs()
    return () => {
      if (clock.monotonicMs() - startMs < sliceMs) return undefined
      return clock.sleep(0).then(() => void (startMs = clock.monotonicMs()))
    }
  }

  async #apply(options: RuleManagerOptions): Promise<void> {
    if (this.#stopped) return
    const { share, clock } = this.#deps
    const yieldIfDue = this.#newYielder()
    const configured = new Set(options.groups.map(groupKey))
    const prepared = await takeSlices(this.#prepare(options), clock, () => !this.#stopped)
    if (prepared === null) return

    const { wanted, namesakes, addresses } = prepared.value
    this.#namesakes = namesakes
    // Tells the store which rules exist. The options are the same object if only the ownership has changed
    if (options !== this.#options) this.#deps.store.records.configure(addresses)
    this.#options = options
    Object.assign(this.#environment.settings, ruleSettings(options.externalLabels, options.queryOffsetMs))

    // Stop the groups that have moved to other nodes, and then those that were changed or removed
    this.#release((group) => configured.has(groupKey(group)) && !wanted.has(groupKey(group)))
    const isUnchanged = (key: string): boolean => wanted.get(key)?.state === null
    const leaving = [...this.#groups].filter(([key]) => !isUnchanged(key))
    const lastSlotsMs = new Map<string, number | undefined>()
    const endings: Promise<void>[] = []
    for (const [key, group] of leaving) {
      await yieldIfDue()
      if (share !== undefined) lastSlotsMs.set(key, group.actor?.snapshot()?.context.schedule.slotMs)
      endings.push(this.#stopGroup(group))
    }
    await Promise.all(endings)

    // A changed group passes its state to its successor, and the series of a removed one end
    for (const [key, { state }] of leaving) {
      await yieldIfDue()
      const successor = wanted.get(key)?.state
      if (successor !== undefined && successor !== null) successor.replace(state)
      else if (!configured.has(key)) this.#endSeriesLater(state)
      this.#groups.delete(key)
      if (successor === undefined) this.#environment.metrics.removeGroup(key)
    }

    // Start the new and the changed groups
    for (const [key, { state, ...group }] of wanted) {
      if (state === null) continue
      await yieldIfDue()
      // Restores the alerts from the rules' records
      state.load()
      const running: Running = { ...group, state, replacedSlotMs: lastSlotsMs.get(key), actor: null }
      this.#groups.set(key, running)
      if (this.#isStarted) this.#startActor(running)
    }

    const own = Array.from(this.#groups.values(), ({ state }) => state.options)
    this.#selectors?.configure(options, own)
  }

  /**
   * Does the long part of applying a configuration, while the running groups continue. Returns this node's groups, and
   * the addresses by which the rules of all nodes find their saved state.
   */
  *#prepare(
    options: RuleManagerOptions,
  ): Steps<{ wanted: Map<string, Wanted>; namesakes: Namesakes; addresses: RuleAddress[] }> {
    const { share, flags } = this.#deps
    const previousKeys = new Set(this.#options?.groups.map(groupKey))
    const namesakes = namesakesOf(options.groups)
    const addresses: RuleAddress[] = []
    for (const group of options.groups) appendAll(addresses, yield* addressSteps(group, sharedName(group, namesakes)))

    const wanted = new Map<string, Wanted>()
    for (const group of options.groups) {
      yield
      const key = groupKey(group)
      if (share !== undefined && !share.isOwn(groupItem(group))) continue

      const intervalMs = group.intervalMs ?? options.intervalMs
      const isFirstConfiguration = this.#options === null
      // The group does not run here, and no reload has just added it, so another process may have evaluated it
      const isTakenOver =
        share !== undefined && (isFirstConfiguration || previousKeys.has(key)) && !this.#groups.has(key)
      const running = this.#groups.get(key)
      // Whether the group searches for alerts of earlier evaluations (src/alerting/rules/older-alert-search.ts)
      const mayHaveRun = isFirstConfiguration || flags.restoreNewRuleGroups || isTakenOver

      // The groups of an unchanged file are the same objects, so their definition need not be computed again
      const definition =
        running?.state.options === group && running.state.intervalMs === intervalMs
          ? running.definition
          : definitionOf(group, intervalMs)
      const rules = running?.definition === definition ? null : yield* openRules(group, this.#environment)
      wanted.set(key, {
        definition,
        isTakenOver,
        state: rules && new GroupState(group, intervalMs, mayHaveRun, this.#environment, rules),
      })
    }
    return { wanted, namesakes, addresses }
  }

  /** The offset of a group's slots within its interval. In a hive, it must be the same on all nodes. */
  #phaseMs({ file, name }: RuleGroup, intervalMs: number): number {
    return groupPhaseMs(this.#deps.share === undefined ? file : sharedFile(file), name, intervalMs)
  }

  /**
   * Stops the groups that have moved to another node. Their new owner waits only for a few seconds, so this bypasses
   * `#changes`. An evaluation that outlasts `movedWaitMs` is cancelled, and the new owner repeats it.
   */
  #release(hasMoved: (group: RuleGroup) => boolean): void {
    for (const [key, group] of this.#groups) {
      if (!hasMoved(group.state.options)) continue
      this.#groups.delete(key)
      const timer = this.#deps.clock.after(movedWaitMs, () => group.state.cancel())
      const ending = this.#stopGroup(group).then(() => {
        timer.cancel()
        this.#released.delete(ending)
        // The group has moved back meanwhile, and uses its records and metrics again
        if (this.#groups.has(key)) return
        group.state.release()
        this.#environment.metrics.removeGroup(key)
      })
      this.#released.add(ending)
    }
  }

  /** Starts the actor that schedules a group's evaluations, unless the group has one. */
  #startActor(group: Running): void {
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
          failed.snapshot.context.onEvaluated?.()
        }
        return {
          work: group.state,
          intervalMs,
          phaseMs,
          nowMs: () => clock.nowMs(),
          before:
            failed?.snapshot.context.schedule ??
            (group.replacedSlotMs === undefined ? null : { slotMs: group.replacedSlotMs, evaluations: 0 }),
          takenOverMs,
          isShared,
        }
      },
      stopEvent: { type: 'stop' },
      // While the group is evaluating, requests wait in the mailbox
      busy: (snapshot) => !snapshot.matches('waiting'),
      onFailure: () => group.state.cancel(),
    })
  }

  async #stopGroup(group: Running): Promise<void> {
    await group.actor?.stop(Infinity)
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

function namesakesOf(groups: readonly RuleGroup[]): Namesakes {
  const counts = new Map<string, number>()
  for (const { name, file } of groups)
    for (const key of pathEndings(file).map((ending) => groupKey({ file: ending, name })))
      counts.set(key, (counts.get(key) ?? 0) + 1)
  return counts
}

/** Names a group in the same way on all nodes. */
function sharedName({ name, file }: RuleGroup, namesakes: Namesakes): string {
  return groupKey({ file: shortestEnding(name, file, namesakes), name })
}

/**
 * The shortest end of a path that distinguishes the groups with this name, because nodes may use different directories.
 */
function shortestEnding(name: string, file: string, namesakes: Namesakes): string {
  return pathEndings(file).find((ending) => (namesakes.get(groupKey({ file: ending, name })) ?? 0) <= 1) ?? file
}

/** A text that is equal for groups with the same definition. The position in the file does not matter. */
function definitionOf(group: RuleGroup, intervalMs: number): string {
  return JSON.stringify({ ...group, intervalMs, rules: group.rules.map((rule) => ({ ...rule, position: null })) })
}
