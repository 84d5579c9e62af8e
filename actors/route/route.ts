// The actor for one route of Alertmanager's routing tree. It groups alerts by the route's `group_by` labels, and
// flushes each group to the notification pipeline: first after `group_wait`, then every `group_interval`. A group that
// is empty after a flush is removed.
import { isResolved, type Alert } from '../../src/alerting/alertmanager/alerts/alert.ts'
import { alertGrouped } from '../../src/alerting/alertmanager/events/event-data.ts'
import type { EventRecorder } from '../../src/alerting/alertmanager/events/recorder.ts'
import type { Decisions } from '../../src/alerting/alertmanager/notifying/decisions.ts'
import type { Pipeline } from '../../src/alerting/alertmanager/notifying/pipeline.ts'
import { AlertGroup } from '../../src/alerting/alertmanager/routing/alert-group.ts'
import type { Route } from '../../src/alerting/alertmanager/routing/route.ts'
import { assert } from '../../src/core/base/assert.ts'
import { pushTo } from '../../src/core/base/multi-map.ts'
import { hourMs } from '../../src/core/base/time/units.ts'
import { labelsKey, type Labels } from '../../src/core/model/labels.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { ActorHandle } from '../runtime/supervised.ts'
import type { ActorRuntime } from '../runtime/runtime.ts'
import { DueQueue } from './due-queue.ts'
import { routeMachine, type RouteWork } from './machine.ts'

export type RouteDependencies = Readonly<{
  runtime: ActorRuntime
  clock: Clock
  pipeline: Pick<Pipeline, 'flush' | 'chooseKey' | 'lastNotifiedMs' | 'untilUnmutedMs'>
  /** The record of why alerts were or were not notified. */
  decisions: Decisions
  events: EventRecorder | null
  /** No notification is sent before this time on the monotonic clock (--dispatch.start-delay). */
  startMs: number
}>

/** A timer cannot run for more than a few weeks, so longer waits are split into days. */
const timerMsMax = 24 * hourMs
/** The `dueMs` of a new group, which has no schedule yet. */
const unscheduled = Infinity
/** The most flushes that one call of `flushDue` starts. */
const groupsPerSlice = 32

type Entry = {
  readonly group: AlertGroup
  /** The running flush, which may have begun before a reload; null if there is none. */
  flushing: Promise<void> | null
  /** When the last flush was due, on the monotonic clock; null before the first one in this process. */
  flushedMs: number | null
}

export class RouteActor implements RouteWork {
  readonly route: Route
  readonly #deps: RouteDependencies
  /** By `labelsKey` of the group's labels. */
  readonly #entries = new Map<string, Entry>()
  /** The groups that wait for their next flush. A group is not in it while it is being flushed. */
  readonly #queue = new DueQueue<AlertGroup>()
  /** New alerts since the last `commit`, by group. */
  readonly #joinedAlerts = new Map<Entry, Alert[]>()
  readonly #actor: ActorHandle<typeof routeMachine>
  /** The same route before a reload. Its groups continue with their schedule. */
  #previous: RouteActor | null

  constructor(route: Route, deps: RouteDependencies, previous: RouteActor | null) {
    this.route = route
    this.#deps = deps
    this.#previous = previous
    this.#actor = deps.runtime.start({
      id: `route ${route.id}`,
      kind: 'route',
      machine: routeMachine,
      input: () => ({ work: this }),
      stopEvent: { type: 'stop' },
    })
  }

  groups(): AlertGroup[] {
    return Array.from(this.#entries.values(), ({ group }) => group)
  }

  /** The group to which an alert with these labels belongs, if that exists. */
  groupOf(labels: Labels): AlertGroup | undefined {
    return this.#entries.get(labelsKey(this.route.groupLabels(labels)))?.group
  }

  /** Adds an alert. After all alerts of a request, `commit` must be called. */
  add(alert: Alert): void {
    const labels = this.route.groupLabels(alert.identity.labels)
    const key = labelsKey(labels)
    const entry = this.#entries.getOrInsertComputed(key, () => ({
      group: new AlertGroup(this.route, labels),
      flushing: null,
      flushedMs: null,
    }))

    const isNewInGroup = entry.group.add(alert)
    if (!isNewInGroup) return
    pushTo(this.#joinedAlerts, entry, alert)
  }

  /** Records the alerts that `add` has added, and schedules the first flush of each new group. */
  commit(): void {
    if (this.#joinedAlerts.size === 0) return
    const { clock, decisions, events, pipeline } = this.#deps
    const nowMs = clock.nowMs()
    for (const [entry, alerts] of this.#joinedAlerts) {
      const { group } = entry
      // A new group keeps the key that an older release gave it, if firing alerts were notified under that key
      if (group.dueMs === unscheduled) pipeline.chooseKey(group)

      // Resolved alerts are not recorded as having joined: senders repeat one for 15 minutes, and it rejoins its group
      // after each flush
      const firing = alerts.filter((alert) => !isResolved(alert, nowMs)).map(({ identity }) => identity)
      if (firing.length > 0) decisions.note(group.key, 'joined', nowMs, firing)
      if (events !== null) for (const alert of alerts) events.record(alertGrouped(group, alert, nowMs))

      if (group.dueMs === unscheduled) this.#scheduleNewGroup(entry, alerts, nowMs)
    }
    this.#joinedAlerts.clear()
  }

  /** Schedules a new group. If the group existed before a reload, it continues with that schedule. */
  #scheduleNewGroup(entry: Entry, alerts: readonly Alert[], nowMs: number): void {
    const { clock, startMs } = this.#deps
    const { group } = entry
    const monotonicMs = clock.monotonicMs()
    const firstDueMs = (): number => Math.max(this.#firstDueMs(group, alerts, nowMs, monotonicMs), startMs)
    const previousEntry = this.#previous?.entryOf(group)
    if (previousEntry === undefined || previousEntry.group.dueMs === unscheduled) {
      group.dueMs = firstDueMs()
      this.#enqueue(group)
      return
    }

    // After a reload, only a shortened setting changes the schedule, and it never delays a flush
    const { flushedMs } = previousEntry
    const { groupWaitMs, groupIntervalMs } = this.route
    const hasShorterWait = groupWaitMs < previousEntry.group.route.groupWaitMs
    const hasShorterInterval = groupIntervalMs < previousEntry.group.route.groupIntervalMs
    let newDueMs = Infinity
    if (flushedMs === null && (hasShorterWait || hasShorterInterval)) newDueMs = firstDueMs()
    else if (flushedMs !== null && hasShorterInterval) newDueMs = nextFlushMs(flushedMs, groupIntervalMs, monotonicMs)
    group.dueMs = Math.min(previousEntry.group.dueMs, newDueMs)
    entry.flushedMs = flushedMs

    if (previousEntry.flushing === null) return this.#enqueue(group)
    // A flush that began before the reload must finish first, or the same notification could be sent twice
    entry.flushing = previousEntry.flushing.then(() => {
      entry.flushing = null
      this.#enqueue(group)
    })
  }

  entryOf(group: AlertGroup): Entry | undefined {
    return this.#entries.get(labelsKey(group.labels))
  }

  #enqueue(group: AlertGroup): void {
    assert(Number.isFinite(group.dueMs), 'a group would never be flushed')
    const { first } = this.#queue
    this.#queue.add(group)
    if (first === undefined || group.dueMs < first.dueMs) this.#actor.send({ type: 'changed' })
  }

  /**
   * Returns the monotonic time of a new group's first flush: `group_wait` after the start of its first alert, which all
   * peers know. If this time has passed, the group may be older than this process or configuration. It then continues
   * from its last notification, so that peers stay synchronized and nobody is notified early.
   */
  #firstDueMs(group: AlertGroup, alerts: readonly Alert[], nowMs: number, monotonicMs: number): number {
    const startsAtMs = alerts.reduce((earliestMs, { startsAt }) => Math.min(earliestMs, startsAt.ms), nowMs)
    const waitMs = startsAtMs + this.route.groupWaitMs - nowMs
    if (waitMs >= 0) return monotonicMs + waitMs
    const notifiedMs = this.#deps.pipeline.lastNotifiedMs(group)
    return notifiedMs === null ? monotonicMs : nextFlushMs(notifiedMs, this.route.groupIntervalMs, monotonicMs)
  }

  /**
   * Flushes a group ahead of its schedule. Resolves when the flush is done, or to false if there is no such group.
   */
  async flushNow(key: string): Promise<boolean> {
    const entry = [...this.#entries.values()].find(({ group }) => group.key === key)
    if (entry === undefined) return false
    // Another request may have started a flush as well
    while (entry.flushing !== null) await entry.flushing
    const { group } = entry
    // The awaited flush may have emptied and removed the group
    if (this.entryOf(group) !== entry) return true
    this.#queue.remove(group)
    group.dueMs = this.#deps.clock.monotonicMs()
    await this.#flush(entry)
    return true
  }

  /** Forgets all alerts. A group that is being flushed is removed when its flush ends. */
  discard(): void {
    for (const { group } of this.#entries.values()) group.forget([...group.alerts()])
    while (this.#queue.first !== undefined) {
      const group = this.#queue.take()!
      this.#entries.delete(labelsKey(group.labels))
    }
  }

  /** Releases the route from before a reload. To be called when all alerts have been added again. */
  forgetPrevious(): void {
    this.#previous = null
  }

  untilDueMs(): number | null {
    const { first } = this.#queue
    if (first === undefined) return null
    const waitMs = Math.max(0, first.dueMs - this.#deps.clock.monotonicMs())
    return Math.min(timerMsMax, waitMs)
  }

  /** Starts flushes for some of the due groups. The others follow after other routes had their turn. */
  flushDue(): void {
    const nowMs = this.#deps.clock.monotonicMs()
    for (let i = 0; i < groupsPerSlice; i++) {
      const group = this.#queue.first
      const isDue = group !== undefined && group.dueMs <= nowMs
      if (!isDue) return
      this.#queue.take()
      void this.#flush(this.entryOf(group)!)
    }
  }

  #flush(entry: Entry): Promise<void> {
    assert(entry.flushing === null, 'a group is flushed twice at once')
    entry.flushing = this.#deps.pipeline.flush(entry.group).then(() => this.#afterFlush(entry))
    return entry.flushing
  }

  #afterFlush(entry: Entry): void {
    const { group } = entry
    assert(this.entryOf(group) === entry, 'a group was replaced during its flush')
    entry.flushing = null
    if (group.size === 0) {
      this.#entries.delete(labelsKey(group.labels))
      return
    }

    const { clock, pipeline } = this.#deps
    const nowMs = clock.monotonicMs()
    entry.flushedMs = group.dueMs
    // Advances `dueMs` to the next flush
    group.moveOn(nowMs)
    // Groups muted by a time interval are flushed when the interval ends, and from then on every `group_interval`
    const mutedMs = pipeline.untilUnmutedMs(group, group.dueMs - nowMs)
    if (mutedMs !== null) group.dueMs = nowMs + mutedMs
    this.#enqueue(group)
  }

  async drained(): Promise<void> {
    for (const { flushing } of this.#entries.values()) await flushing
  }

  async stop(deadlineMs: number): Promise<void> {
    await this.#actor.stop(deadlineMs)
  }
}

/** The first time that is a whole number of intervals after `lastMs`, and has not passed. */
function nextFlushMs(lastMs: number, intervalMs: number, nowMs: number): number {
  const intervals = Math.max(1, Math.ceil((nowMs - lastMs) / intervalMs))
  return lastMs + intervals * intervalMs
}
