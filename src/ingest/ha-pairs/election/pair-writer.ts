// Writes the samples of HA pairs, each with the role that the election gives its server at the sample's time.
//
//   request ─▶ claims ─▶ election ─┬─ elected ───────────────────────────────────────────────▶ log
//                                  ├─ standby ───────────────────────────────────────────────▶ log, for series that the other one lacks
//                                  └─ undecided ─▶ as standby, and held ─ the leader fails ──▶ log again, as elected
//
// A sample is undecided if it is newer than everything that the elected server (the leader) has sent. Such samples are
// held in memory, usually for a scrape or two, and are written to the journal before they are acknowledged.
// A source is one target as one server sends it. A claim summarizes a source's samples for the election, which returns
// a timeline: the terms, or ranges of time, in which each server is elected. The journal is a log on this node's disk.
import { PromhiveError } from '../../../core/base/errors.ts'
import {
  Transaction,
  type Appender,
  type AppendResult,
  type SampleBatch,
  type SeriesHandle,
} from '../../../core/model/appender.ts'
import { failoverMs, unknownStepMs } from '../timing.ts'
import { origin, type Origin } from '../../../core/model/senders/sample-origin.ts'
import { isStale } from '../../../core/model/staleness.ts'
import { WriteColumns } from '../../../../protocols/remote/write-columns.ts'
import type { Claim, Timeline } from '../../../../protocols/bus/pair-claims.ts'
import type { Elect } from './elections.ts'
import type { Journal, JournalLog } from './journal.ts'
import { reminderOf, type Source, type Sources } from './sources.ts'
import { endOf, isUnreached, placeMarker, recentPart, roleOfSample } from './terms.ts'

export type PairWriterDependencies = Readonly<{
  appender: Appender
  sources: Sources
  journal: Journal
  elect: Elect
  clock: Readonly<{ monotonicMs(): number; after(delayMs: number, task: () => void): unknown }>
  /** The maximum number of held samples. Beyond it, undecided samples are not held, and a failover leaves a gap. */
  heldMax: number
}>

/** The held samples of one source. */
type Held = {
  readonly samples: WriteColumns
  readonly times: Set<number>
  /** Where the samples begin in the journal. */
  readonly offset: number
  /** The end of the timeline's last term at the time when the samples were held. */
  readonly endMs: number
  /** The samples' share of `heldMax`. */
  size: number
  /** Whether any of the samples is a staleness marker. */
  hasMarkers: boolean
  /** The monotonic time after which the leader is no longer expected to cover the samples. */
  overdueAtMs: number
}
type Sorted = Readonly<{ elected: WriteColumns; standby: WriteColumns }>

const noTimeline: Timeline = { terms: [], failures: [], stepMs: unknownStepMs, hasEnded: false }
const pollEveryMs = 1_000
const claimsPerPollMax = 1_000
/** A native histogram takes about as much memory as this many floats. */
const histogramSize = 50

export class PairWriter {
  readonly #deps: PairWriterDependencies
  readonly #held = new Map<Source, Held>()
  #heldSize = 0
  /**
   * Samples that were held and are being appended, with their offset in the journal. They are held again if that fails.
   */
  readonly #appending = new Map<WriteColumns, number>()
  /** Released handles, which stay open while samples refer to them. */
  #released: SeriesHandle[] = []
  /** Elections may return in any order, but samples must reach the log in the order of their requests. */
  #lastStarted: Promise<unknown> = Promise.resolve()
  #isPolling = false
  #polled: Promise<void> = Promise.resolve()
  #advancing: Promise<void> | null = null
  #isClosed = false
  /** Reused for the samples of a request that have no replica label. */
  readonly #plain = new WriteColumns()
  readonly #sorted: Sorted = { elected: new WriteColumns(), standby: new WriteColumns() }

  constructor(deps: PairWriterDependencies) {
    this.#deps = deps
  }

  /** Restores the samples that the previous run was holding. Must be called before any series is opened. */
  async resume(log: JournalLog): Promise<void> {
    const { appender, sources, journal, elect } = this.#deps
    const timelines = new Map<Source, Timeline>()
    const samples = await journal.open(log, (description) => {
      const handle = sources.reopen(description, appender)
      journal.announce(handle, description)
      this.#released.push(handle)
      timelines.set(sources.of(handle)!, noTimeline)
      return handle
    })
    for (const source of timelines.keys()) timelines.set(source, journal.timelines.get(source.key) ?? noTimeline)
    // Samples that were already elected may not have reached the shards' log, so they are held again too.
    const sorted = { elected: new WriteColumns(), standby: new WriteColumns() }
    this.#sort(samples, timelines, sorted, 'held')
    this.#holdAgain(sorted.elected, timelines)
    // Remind the election of all stored timelines. For a target that has ended, the elected server sends no further
    // claim that would do so, but the partner's backlog may still contain the target.
    const reminders = [...journal.timelines].flatMap(([key, known]) =>
      known.terms.length === 0 ? [] : [reminderOf(key, known)],
    )
    while (reminders.length > 0) await elect(reminders.splice(-claimsPerPollMax))
    this.#pollLater()
  }

  /** Like `Appender.append`. Series without a replica label pass unchanged. */
  async append(batch: SampleBatch): Promise<AppendResult> {
    const { sources, journal } = this.#deps
    const plain = this.#plain
    const paired = new WriteColumns(batch.length)
    const columnsOf = (handle: SeriesHandle): WriteColumns => (sources.of(handle) === null ? plain : paired)
    plain.clear()
    plain.zeros = paired.zeros = batch.zeros
    for (let i = 0; i < batch.length; i++) columnsOf(batch.handles[i]!).copy(batch, i)
    for (const sample of batch.histograms ?? []) columnsOf(sample.handle).histograms.push(sample)
    for (const exemplar of batch.exemplars ?? []) columnsOf(exemplar.handle).exemplars.push(exemplar)
    if (paired.isEmpty) return this.#deps.appender.append(batch)
    this.#pollLater()
    // Retries of senders would otherwise pile up in the journal's queue
    if (journal.hasFailed)
      throw new PromhiveError('UNAVAILABLE', 'cannot append: the journal of HA pairs cannot be written')

    // The transaction makes all appends of this request visible to queries together.
    const transaction = batch.transaction?.join() ?? new Transaction()
    const appending = this.#inOrder(this.#elect(sources.claims(paired, false)), (timelines) => {
      const earlier = this.#resolveHeld(timelines, new Set(), transaction)
      const { elected, standby } = this.#sorted
      for (const columns of [elected, standby]) columns.clear()
      this.#sort(paired, timelines, this.#sorted, 'new')
      elected.exemplars = paired.exemplars
      elected.zeros = paired.zeros
      const writes = [
        this.#write(elected, origin.elected, transaction),
        this.#write(standby, origin.standby, transaction),
      ]
      transaction.leave()
      return Promise.all([Promise.all(writes), earlier, journal.flush()])
    })
    const [ofPlain, [ofPair]] = await Promise.all([
      this.#write(plain, batch.origin ?? origin.plain, transaction),
      appending,
    ])
    return [ofPlain, ...ofPair].filter((result) => result !== null).reduce(addResults, nothingAppended)
  }

  /** Only for handles that have a source. */
  release(handle: SeriesHandle): void {
    this.#released.push(handle)
    this.#pollLater()
  }

  /** Stores the held samples that no leader has covered, because they were acknowledged. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([this.#lastStarted, this.#polled])
    await this.#advancing
    // At the time Infinity, all held samples are overdue.
    await this.#poll(Infinity)
    await this.#advancing
    await this.#deps.journal.close()
  }

  /**
   * Runs the election. Each claim is extended by what the election may have forgotten: the times of the held samples,
   * and the last known timeline.
   */
  async #elect(claims: ReadonlyMap<Source, Claim>): Promise<ReadonlyMap<Source, Timeline>> {
    const { elect, journal } = this.#deps
    const results = await elect(
      Array.from(claims, ([source, claim]) => {
        const held = this.#held.get(source)
        const times =
          held === undefined ? claim.times : [...new Set([...held.times, ...claim.times])].sort((a, b) => a - b)
        return { ...claim, times, known: journal.timelines.get(source.key) }
      }),
    )
    return new Map(claims.keys().map((source, i) => [source, results[i]!]))
  }

  /** Runs a task once its input is available and all earlier tasks have started their appends. */
  async #inOrder<T, R>(input: Promise<T>, task: (input: T) => R): Promise<Awaited<R>> {
    const started = Promise.all([input, this.#lastStarted]).then(([value]) => ({ result: task(value) }))
    this.#lastStarted = started.catch(() => {}) // the caller gets the error
    return await (
      await started
    ).result
  }

  async #write(
    columns: WriteColumns,
    role: Origin,
    transaction: Transaction | undefined,
  ): Promise<AppendResult | null> {
    return columns.isEmpty ? null : this.#deps.appender.append({ ...columns.batch(), origin: role, transaction })
  }

  /**
   * Distributes samples into `elected` and `standby` by their roles, and holds the undecided ones.
   * @param age `new` for the samples of a request, `held` for held samples, and `overdue` for held samples that can
   * wait no longer. Held samples other than staleness markers are already in the log as standby samples.
   */
  #sort(
    samples: WriteColumns,
    timelines: ReadonlyMap<Source, Timeline>,
    into: Sorted,
    age: 'new' | 'held' | 'overdue',
  ): void {
    const { length, handles, times, values, histograms, zeros } = samples
    const nowMs = this.#deps.clock.monotonicMs()
    let source: Source | null = null
    let timeline!: Timeline
    // The index of the last synthetic zero at a counter's start time. It directly precedes its real sample.
    let lastZero = -Infinity
    for (let i = 0; i < length + histograms.length; i++) {
      const sample = i < length ? null : histograms[i - length]!
      const handle = sample?.handle ?? handles[i]!
      const timeMs = sample === null ? times[i]! : sample.timeMs
      if (zeros?.get(handle)?.has(timeMs)) {
        lastZero = i
        continue
      }
      const own = this.#deps.sources.of(handle)!
      if (own !== source) timeline = timelines.get((source = own))!
      const marker = isStale(sample === null ? values[i]! : sample.histogram.sum)
        ? placeMarker(timeline, own.replica, timeMs)
        : null
      let role = marker?.role ?? roleOfSample(timeline, own.replica, timeMs)
      // If the elected server could not reach the target at this time, the standby's backlog fills the gap. That does
      // not apply to a held sample, because another node may already have dropped the staleness marker that follows it.
      if (role === 'standby' && age === 'new' && marker === null && isUnreached(timeline, timeMs)) role = 'elected'
      if (role === 'undecided') {
        const isHeld = age !== 'overdue' && this.#heldSize < this.#deps.heldMax
        if (isHeld)
          this.#hold(own, samples, i, timeMs, marker !== null, timeline).overdueAtMs =
            nowMs + 2 * failoverMs(timeline.stepMs)
        if (isHeld && marker !== null) continue
        // Overdue samples are elected, except the last samples of a dropped target: they would revive series that the
        // leader has ended a little earlier.
        role = age === 'overdue' && (marker !== null || !timeline.hasEnded) ? 'elected' : 'standby'
      }
      // A start zero (a synthetic 0 at a counter's start time) is written only together with an elected sample. That of
      // a standby that is ahead would put the next samples of the elected server out of order.
      if (role === 'elected' && lastZero === i - 1) copyEntry(samples, lastZero, into.elected)
      if (role === 'elected' || age === 'new' || marker !== null) copyEntry(samples, i, into[role], marker?.timeMs)
    }
  }

  #hold(
    source: Source,
    samples: WriteColumns,
    entry: number,
    timeMs: number,
    isMarker: boolean,
    timeline: Timeline,
  ): Held {
    let held = this.#held.get(source)
    if (held === undefined) {
      const { offset } = this.#deps.journal
      held = {
        samples: new WriteColumns(8),
        times: new Set(),
        offset,
        endMs: endOf(timeline),
        size: 0,
        hasMarkers: false,
        overdueAtMs: 0,
      }
      this.#held.set(source, held)
      this.#pollLater()
    }
    copyEntry(samples, entry, held.samples)
    held.times.add(timeMs)
    this.#deps.journal.add(samples, entry)
    const size = entry < samples.length ? 1 : histogramSize
    held.size += size
    this.#heldSize += size
    held.hasMarkers ||= isMarker
    return held
  }

  /** Holds samples again by sorting them with timelines that have no terms, in which every sample is undecided. */
  #holdAgain(samples: WriteColumns, timelines: ReadonlyMap<Source, Timeline>): void {
    const undecided = new Map(timelines.entries().map(([source, timeline]) => [source, { ...timeline, terms: [] }]))
    this.#sort(samples, undecided, { elected: new WriteColumns(8), standby: new WriteColumns(8) }, 'held')
  }

  /** Appends or drops the held samples whose role these timelines now decide. */
  async #resolveHeld(
    timelines: ReadonlyMap<Source, Timeline>,
    overdue: ReadonlySet<Source>,
    transaction?: Transaction,
  ): Promise<void> {
    let offset = Infinity
    const sorted = { elected: new WriteColumns(8), standby: new WriteColumns(8) }
    for (const [source, timeline] of timelines) {
      this.#deps.journal.setTimeline(source.key, recentPart(timeline))
      const held = this.#held.get(source)
      // Skip the held samples if the timeline has not advanced. Otherwise each of the many requests of one large scrape
      // would go through the samples of all earlier requests.
      if (held === undefined || (endOf(timeline) === held.endMs && !overdue.has(source))) continue
      this.#held.delete(source)
      this.#heldSize -= held.size
      offset = Math.min(offset, held.offset)
      this.#sort(held.samples, timelines, sorted, overdue.has(source) ? 'overdue' : 'held')
      const rest = this.#held.get(source)
      if (rest !== undefined) rest.overdueAtMs = held.overdueAtMs
    }
    const { elected, standby } = sorted
    this.#appending.set(elected, offset)
    try {
      await Promise.all([
        this.#write(elected, origin.elected, transaction),
        this.#write(standby, origin.standby, transaction),
      ])
    } catch (thrown) {
      this.#holdAgain(elected, timelines)
      throw thrown
    } finally {
      this.#appending.delete(elected)
    }
  }

  #pollLater(): void {
    if (this.#isPolling || this.#isClosed) return
    this.#isPolling = true
    this.#deps.clock.after(pollEveryMs, () => {
      if (!this.#isClosed) this.#polled = this.#poll(this.#deps.clock.monotonicMs())
    })
  }

  /**
   * Resolves held samples that no request will resolve, because their server has stopped or now sends to other nodes.
   * Staleness markers are resolved at every poll, not only when overdue, because queries fail without them.
   */
  async #poll(nowMs: number): Promise<void> {
    const due: Source[] = []
    // On a full disk, each attempt would add the samples to the journal's queue again
    if (!this.#deps.journal.hasFailed || this.#isClosed)
      for (const [source, held] of this.#held) if (held.hasMarkers || held.overdueAtMs <= nowMs) due.push(source)
    for (let from = 0; from < due.length; from += claimsPerPollMax) {
      const claims = new Map<Source, Claim>()
      for (const source of due.slice(from, from + claimsPerPollMax)) {
        const held = this.#held.get(source)
        if (held !== undefined)
          claims.set(source, this.#deps.sources.claims(held.samples, held.overdueAtMs <= nowMs).get(source)!)
      }
      await this.#inOrder(this.#elect(claims), (timelines) => {
        const overdue = new Set<Source>()
        for (const [source, { isOverdue }] of claims)
          if (isOverdue && (this.#held.get(source)?.overdueAtMs ?? 0) <= nowMs) overdue.add(source)
        return this.#resolveHeld(timelines, overdue)
      }).catch(() => {}) // the samples are held again, and requests report the storage's failure
    }
    await this.#inOrder(Promise.resolve(this.#released.splice(0)), (handles) => this.#releaseUnused(handles))
    this.#advancing ??= this.#advanceJournal().finally(() => (this.#advancing = null))
    this.#isPolling = false
    if (this.#held.size + this.#released.length > 0) this.#pollLater()
  }

  /** Lets the journal drop what precedes the oldest sample that is still held or being appended. */
  async #advanceJournal(): Promise<void> {
    const { journal } = this.#deps
    let floor = journal.offset
    for (const { offset } of this.#held.values()) floor = Math.min(floor, offset)
    for (const offset of this.#appending.values()) floor = Math.min(floor, offset)
    await (journal.hasFailed ? journal.flush() : journal.advance(floor)).catch(() => this.#pollLater()) // requests report the failure
  }

  /** Releases the handles that no held or appending sample refers to. The others return to `#released`. */
  #releaseUnused(handles: readonly SeriesHandle[]): void {
    const { sources, appender, journal } = this.#deps
    const unused = new Set(handles)
    const held = new Set(handles.flatMap((handle) => this.#held.get(sources.of(handle)!)?.samples ?? []))
    for (const samples of [...held, ...this.#appending.keys()]) {
      for (const handle of samples.handles.subarray(0, samples.length))
        if (unused.delete(handle)) this.#released.push(handle)
      for (const { handle } of samples.histograms) if (unused.delete(handle)) this.#released.push(handle)
    }
    for (const handle of unused) {
      sources.remove(handle)
      journal.release(handle)
      appender.release(handle)
    }
  }
}

/**
 * Copies one sample. `entry` indexes the floats first, and the histograms after them.
 * @param timeMs replaces the sample's time.
 */
function copyEntry(from: WriteColumns, entry: number, into: WriteColumns, timeMs?: number): void {
  if (entry >= from.length) {
    const sample = from.histograms[entry - from.length]!
    into.histograms.push(timeMs === undefined ? sample : { ...sample, timeMs })
    return
  }
  into.copy(from, entry)
  if (timeMs !== undefined) into.times[into.length - 1] = timeMs
}

const noCounts = {
  appended: 0,
  outOfOrder: 0,
  duplicate: 0,
  outOfBounds: 0,
  tooOld: 0,
  overLimit: 0,
  histogramsRefused: 0,
  exemplarsOutOfOrder: 0,
}
const nothingAppended: AppendResult = { ...noCounts, firstOverLimit: null, pending: false, firstError: '' }

function addResults(a: AppendResult, b: AppendResult): AppendResult {
  const counts = { ...noCounts }
  for (const name of Object.keys(counts) as (keyof typeof counts)[]) counts[name] = a[name] + b[name]
  return {
    ...counts,
    firstOverLimit: a.firstOverLimit ?? b.firstOverLimit,
    pending: a.pending || b.pending,
    firstError: a.firstError || b.firstError,
    isFirstErrorLate: a.firstError === '' ? b.isFirstErrorLate : a.isFirstErrorLate,
  }
}
