// Runs the schedules of an Alertmanager. It has no state of its own: a schedule is a record among the silences
// (protocols/alertmanager/schedule.ts), and each of its windows is an ordinary silence, an occurrence.
//
//   a window starts or ends ─────────┐     creates the current and the next occurrence, unless their ids are known
//   a record or occurrence changes ──┴──▶  cuts back occurrences that an edit has moved out of their windows
//                                          expires all occurrences of an ended schedule
//
// The next occurrence exists in advance, so peers that know nothing of schedules mute on time. Later ones do not,
// because such a peer would go on muting if it missed the end of the schedule.
//
// A schedule never changes, except that it ends. The ended record is kept for as long as the running one would have
// been, which is for ever without a last day. So it outlives every copy on a disk or in a backup.
import {
  endedRecordOf,
  readRecord,
  recordOf,
  type Schedule,
  type Timing,
} from '../../../../protocols/alertmanager/schedule.ts'
import { nsToMs } from '../../../../protocols/alertmanager/timestamp.ts'
import { isScheduleId, occurrenceId, parseOccurrenceId, scheduleIdFrom } from '../../../../protocols/http/schedules.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { onFirstUse } from '../../../core/base/first-use.ts'
import type { Timer } from '../../../core/ports/clock.ts'
import { randomId } from '../../../core/ports/random.ts'
import { silenceState } from '../shared-state.ts'
import type { SilenceOptions, SilenceStore, Version } from '../silences.ts'
import type { Calendar, Window } from './calendar.ts'
import { confined, expired, meshOf, occurrenceOf } from './occurrences.ts'
import { checkRoom, scheduleLimits } from './schedule-limits.ts'

export type ScheduleDraft = Omit<Schedule, 'id' | 'createdAtMs'>
export type PlannedWindow = Window & Readonly<{ silenceId: string; state: 'active' | 'pending' | 'skipped' }>
export type PlannedSchedule = Schedule & Readonly<{ next: readonly PlannedWindow[] }>

/** All methods throw PromhiveError: BAD_REQUEST for what is invalid or exceeds a limit, NOT_FOUND for unknown ids. */
export interface Schedules {
  /** The schedules that have not ended, and are not past their last window. */
  list(): Promise<readonly PlannedSchedule[]>
  /** Checks a timing, and returns its next windows. */
  preview(timing: Timing): Promise<readonly Window[]>
  /** Resolves when the schedule is durable, and mutes if a window is open. */
  add(draft: ScheduleDraft): Promise<PlannedSchedule>
  /** @param startMs null: the current window, or else the next one. */
  skip(id: string, startMs: number | null): Promise<PlannedWindow>
  /** Also ends the current window. */
  end(id: string): Promise<void>
}

export type SchedulerOptions = Pick<
  SilenceOptions,
  'clock' | 'random' | 'logger' | 'retentionMs' | 'memoryBytesMax' | 'tenantLabel'
> &
  Readonly<{
    /**
     * Timers do not follow the wall clock when it is set or the machine sleeps, so it is also read at this interval.
     * Default: a minute.
     */
    checkEveryMs?: number
  }>

/** The next windows of a schedule. They are valid from `madeMs` until one of them starts or ends, at `dueMs`. */
type Plan = Readonly<{ windows: readonly Window[]; madeMs: number; dueMs: number }>

const plannedWindows = 3
/** An update takes some milliseconds, and many schedules have the same times. */
const schedulesPerSlice = 20
/** Go's nanoseconds since the epoch overflow in 2262. */
const forEverMs = Date.UTC(2250, 0, 1)
/** A day ends at most this long after it has begun in UTC. */
const dayEndsAfterMs = 2 * 86_400_000

export class Scheduler implements Schedules {
  readonly #store: SilenceStore
  readonly #options: SchedulerOptions
  readonly #loadCalendar = onFirstUse(async () => (await import('./calendar.ts')).Calendar)
  /** By the id of a running schedule. */
  readonly #plans = new Map<string, Plan>()
  /** Ids of the schedules whose record or occurrences have changed since their last update. */
  readonly #changed = new Set<string>()
  /** The last error of each schedule whose update has failed. It is logged once, and the update is retried. */
  readonly #problems = new Map<string, string>()
  readonly #unsubscribe: () => void
  /** The last of the tasks, which run one at a time. */
  #queue: Promise<unknown> = Promise.resolve()
  #timer: Timer | null = null
  #isClosed = false

  constructor(store: SilenceStore, options: SchedulerOptions) {
    this.#store = store
    this.#options = options
    for (const { mesh } of this.#records()) this.#changed.add(mesh.silence.id)
    this.#unsubscribe = store.onChange(({ id }) => {
      const scheduleId = isScheduleId(id) ? id : parseOccurrenceId(id)?.scheduleId
      if (scheduleId === undefined || this.#changed.has(scheduleId)) return
      this.#changed.add(scheduleId)
      void this.update()
    })
  }

  /** Brings the occurrences of all schedules up to date. After the first call, this repeats itself. Never rejects. */
  update(): Promise<void> {
    return this.#inOrder(() => this.#updateDue())
  }

  async list(): Promise<PlannedSchedule[]> {
    await this.update()
    const ids = new Set([...this.#plans.keys(), ...this.#problems.keys()])
    return [...ids]
      .flatMap((id) => this.#scheduleOf(id) ?? [])
      .map((schedule) => this.#planned(schedule))
      .filter(({ id, next }) => next.length > 0 || this.#problems.has(id))
  }

  async preview(timing: Timing): Promise<Window[]> {
    const calendar = await this.#calendarOf(timing)
    const nowMs = this.#options.clock.nowMs()
    calendar.check(nowMs)
    return calendar.windows(nowMs).take(plannedWindows).toArray()
  }

  add(draft: ScheduleDraft): Promise<PlannedSchedule> {
    return this.#inOrder(async () => {
      const { clock, random, tenantLabel, memoryBytesMax = Infinity } = this.#options
      const [first] = await this.preview(draft)
      const schedule = { ...draft, id: scheduleIdFrom(randomId(random)), createdAtMs: clock.nowMs() }
      this.#store.check({ ...occurrenceOf(schedule, first!), id: '' })

      const record = meshOf(recordOf(schedule), this.#recordKeptUntilMs(schedule))
      const others = this.#records().map((one) => ({ ...one, isRunning: this.#plans.has(one.mesh.silence.id) }))
      checkRoom(record, others, { tenantLabel: tenantLabel?.() ?? '', memoryBytesMax })

      await this.#store.put(record)
      await this.#updateDue()
      return this.#planned(schedule)
    })
  }

  skip(id: string, startMs: number | null): Promise<PlannedWindow> {
    return this.#inOrder(async () => {
      const schedule = this.#scheduleOf(id) ?? notFound(id)
      const calendar = await this.#calendarOf(schedule)
      const nowMs = this.#options.clock.nowMs()
      const { skippableWindows } = scheduleLimits
      const window = calendar
        .windows(nowMs)
        .take(skippableWindows)
        .find((one) => startMs === null || one.startMs === startMs)
      if (window === undefined)
        throw new PromhiveError('BAD_REQUEST', `cannot skip: none of the next ${skippableWindows} windows starts then`)

      const occurrence = occurrenceOf(schedule, window)
      // A skipped window is stored as an expired silence, which needs room
      if (this.#store.version(occurrence.id) === null) this.#store.check({ ...occurrence, id: '' })
      const known = this.#store.version(occurrence.id) ?? meshOf(occurrence, this.#keptUntilMs(calendar, window))
      if (silenceState(known.silence, nowMs) !== 'expired') await this.#store.put(expired(known, nowMs))
      await this.#updateDue()
      return this.#plannedWindow(id, window)
    })
  }

  end(id: string): Promise<void> {
    return this.#inOrder(async () => {
      const schedule = this.#scheduleOf(id) ?? notFound(id)
      const keptUntilMs = nsToMs(this.#store.version(id)!.expiresAtNs)
      await this.#store.put(meshOf(endedRecordOf(schedule, this.#options.clock.nowMs()), keptUntilMs))
      await this.#updateDue()
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#unsubscribe()
    await this.#queue
    this.#timer?.cancel()
  }

  #inOrder<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task)
    this.#queue = result.catch(() => {})
    return result
  }

  async #updateDue(): Promise<void> {
    if (this.#isClosed) return
    const { clock, checkEveryMs = 60_000 } = this.#options
    const nowMs = clock.nowMs()
    const due = new Set([...this.#changed, ...this.#problems.keys()])
    this.#changed.clear()
    for (const [id, { madeMs, dueMs }] of this.#plans) if (nowMs >= dueMs || nowMs < madeMs) due.add(id)

    if (due.size > 0) await this.#updateInSlices([...due])

    this.#timer?.cancel()
    if (this.#plans.size === 0 && this.#problems.size === 0) return
    const delaysMs = Array.from(this.#plans.values(), ({ dueMs }) => dueMs - clock.nowMs())
    this.#timer = clock.after(Math.max(0, Math.min(checkEveryMs, smallest(delaysMs))), () => void this.update())
  }

  async #updateInSlices(ids: readonly string[]): Promise<void> {
    const { clock } = this.#options
    const nowMs = clock.nowMs()
    const unexpired = this.#store.all().filter((silence) => silenceState(silence, nowMs) !== 'expired')
    const occurrenceIds = Map.groupBy(
      unexpired.map(({ id }) => id),
      (id) => parseOccurrenceId(id)?.scheduleId,
    )

    // Together, so that their changes share one write to the disk
    const updateAll = (some: readonly string[]): Promise<unknown> =>
      Promise.all(some.map((id) => this.#tryUpdate(id, occurrenceIds.get(id) ?? [])))

    // Ended schedules cost little, and must stop muting first
    const { ended = [], running = [] } = Object.groupBy(ids, (id) => (this.#scheduleOf(id) ? 'running' : 'ended'))
    await updateAll(ended)
    for (let start = 0; start < running.length; start += schedulesPerSlice) {
      if (start > 0) await clock.sleep(0)
      await updateAll(running.slice(start, start + schedulesPerSlice))
    }
  }

  async #tryUpdate(id: string, occurrenceIds: readonly string[]): Promise<void> {
    this.#plans.delete(id)
    try {
      await this.#update(id, occurrenceIds)
      this.#problems.delete(id)
    } catch (thrown) {
      const err = messageOf(thrown)
      if (this.#problems.get(id) !== err)
        this.#options.logger.error({ schedule: id, err }, 'Cannot create the silences of a schedule. Retrying')
      this.#problems.set(id, err)
    }
  }

  /** @param occurrenceIds those of the schedule that have not expired. */
  async #update(id: string, occurrenceIds: readonly string[]): Promise<void> {
    const stored = this.#store.version(id)
    // An occurrence may arrive before its record
    const record = stored === null ? null : readRecord(stored.silence)
    if (record === null || record.kind === 'unknown') return

    if (record.kind === 'ended') {
      await Promise.all(occurrenceIds.map((one) => this.#confine(one, null)))
      return
    }

    const calendar = await this.#calendarOf(record.schedule)
    const nowMs = this.#options.clock.nowMs()
    const windows = calendar.windows(nowMs).take(plannedWindows).toArray()
    const windowAt = (startMs: number): Window | null =>
      windows.find((window) => window.startMs === startMs) ?? calendar.windowAt(startMs)
    await Promise.all([
      ...occurrenceIds.map((one) => this.#confine(one, windowAt(parseOccurrenceId(one)!.startMs))),
      this.#createOccurrences(record.schedule, calendar, nowMs),
    ])

    const boundariesMs = windows.flatMap(({ startMs, endMs }) => [startMs, endMs]).filter((ms) => ms > nowMs)
    if (windows.length > 0) this.#plans.set(id, { windows, madeMs: nowMs, dueMs: smallest(boundariesMs) })
  }

  async #confine(id: string, window: Window | null): Promise<void> {
    const { clock, logger } = this.#options
    const mesh = this.#store.version(id)
    if (mesh === null || silenceState(mesh.silence, clock.nowMs()) === 'expired') return
    const next = confined(mesh, window, clock.nowMs())
    if (next === null) return
    if (window !== null)
      logger.warn({ silence: id }, 'A scheduled silence is cut back to its window: add another silence to mute longer')
    await this.#store.put(next)
  }

  /**
   * Creates all occurrences up to the first one that is pending. It looks only a few windows ahead, or a client that
   * expires every silence would get new ones for ever, beyond all limits.
   */
  async #createOccurrences(schedule: Schedule, calendar: Calendar, nowMs: number): Promise<void> {
    const writes: Promise<void>[] = []
    for (const window of calendar.windows(Math.max(nowMs, schedule.createdAtMs)).take(plannedWindows)) {
      const occurrence = occurrenceOf(schedule, window)
      const known = this.#store.version(occurrence.id)
      const isSkipped = known !== null && silenceState(known.silence, nowMs) === 'expired'
      if (known === null) writes.push(this.#store.put(meshOf(occurrence, this.#keptUntilMs(calendar, window))))
      // The retention of an expired occurrence may end before its window, and a peer would then create it again
      if (isSkipped) this.#store.keepUntil(occurrence.id, window.endMs)
      else if (window.startMs > nowMs) break
    }
    await Promise.all(writes)
  }

  /** Frequent windows are kept for less than the retention, or they would fill the list and the memory. */
  #keptUntilMs(calendar: Calendar, { startMs, endMs }: Window): number {
    const [following] = calendar.windows(endMs)
    const periodMs = following === undefined ? Infinity : following.startMs - startMs
    return endMs + Math.min(this.#options.retentionMs, scheduleLimits.keptWindows * periodMs)
  }

  #recordKeptUntilMs({ lastDay, durationMs }: Schedule): number {
    if (lastDay === null) return forEverMs
    return Math.min(forEverMs, Date.parse(lastDay) + dayEndsAfterMs + durationMs + this.#options.retentionMs)
  }

  async #calendarOf(timing: Timing): Promise<Calendar> {
    return new (await this.#loadCalendar())(timing)
  }

  #records(): Version[] {
    return this.#store
      .versions()
      .filter(({ mesh }) => isScheduleId(mesh.silence.id))
      .toArray()
  }

  /** Null unless the schedule exists and has not been ended. */
  #scheduleOf(id: string): Schedule | null {
    const stored = isScheduleId(id) ? this.#store.version(id) : null
    const record = stored && readRecord(stored.silence)
    return record?.kind === 'running' ? record.schedule : null
  }

  #planned(schedule: Schedule): PlannedSchedule {
    const windows = this.#plans.get(schedule.id)?.windows ?? []
    return { ...schedule, next: windows.map((window) => this.#plannedWindow(schedule.id, window)) }
  }

  #plannedWindow(scheduleId: string, window: Window): PlannedWindow {
    const silenceId = occurrenceId(scheduleId, window.startMs)
    const known = this.#store.version(silenceId)
    const state = known === null ? 'pending' : silenceState(known.silence, this.#options.clock.nowMs())
    return { ...window, silenceId, state: state === 'expired' ? 'skipped' : state }
  }
}

export function notFound(id: string): never {
  throw new PromhiveError('NOT_FOUND', 'schedule not found', { id })
}
