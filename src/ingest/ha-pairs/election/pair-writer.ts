// Writes the samples of HA pairs, each with the role that the election gives its server at the sample's time.
//
//   request ─▶ claims ─▶ election ─┬─ elected ───────────────────────────────────────────────▶ log
//                                  ├─ standby ───────────────────────────────────────────────▶ log, for series that the other one lacks
//                                  └─ undecided ─▶ as standby, and held ─ the leader fails ──▶ log again, as elected
//
// A sample is undecided if it is newer than everything that the elected server (the leader) has sent. Such samples are
// held in memory, usually for a scrape or two, and are written to the journal before they are acknowledged.
//
//   source     one target as one server sends it
//   claim      a summary of a source's samples, which is the input of the election
//   timeline   the election's result: the ranges of time (terms) in which each server is elected
//   journal    a log on this node's disk, from which the held samples are restored after a restart
import { PromhiveError } from '../../../core/base/errors.ts'
import {
  nothingAppended,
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
import { reminderClaim, type Source, type Sources } from './sources.ts'
import { timelineEndMs, isLeaderUnableToScrape, placeMarker, recentPart, roleOfSample } from './terms.ts'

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
type HeldSamples = {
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
type RoutedSamples = Readonly<{ elected: WriteColumns; standby: WriteColumns }>

const emptyTimeline: Timeline = { terms: [], failures: [], stepMs: unknownStepMs, hasEnded: false }
const pollEveryMs = 1_000
const claimsPerPollMax = 1_000
/** A native histogram takes about as much memory as this many floats. */
const floatsPerHistogram = 50
/** The initial capacity of columns that usually get few samples. */
const smallCapacity = 8
/** Held samples are overdue after this many times the wait for a failed leader. */
const overdueFactor = 2
/** The time of a poll for which all held samples are overdue. */
const endOfTimeMs = Infinity

function smallRoutedSamples(): RoutedSamples {
  return { elected: new WriteColumns(smallCapacity), standby: new WriteColumns(smallCapacity) }
}

export class PairWriter {
  readonly #deps: PairWriterDependencies
  readonly #heldBySource = new Map<Source, HeldSamples>()
  /** The number of held samples, in which a histogram counts as `floatsPerHistogram`. */
  #heldSize = 0
  /**
   * Samples that were held and are being appended, with their offset in the journal. They are held again if that fails.
   */
  readonly #appendingOffsets = new Map<WriteColumns, number>()
  /** Released handles, which stay open while samples refer to them. */
  #releasedHandles: SeriesHandle[] = []
  /** Elections may return in any order, but samples must reach the log in the order of their requests. */
  #lastAppendsStarted: Promise<unknown> = Promise.resolve()
  #isPollScheduled = false
  #lastPoll: Promise<void> = Promise.resolve()
  #journalAdvance: Promise<void> | null = null
  #isClosed = false
  /** Reused for the samples of a request that have no replica label. */
  readonly #unpaired = new WriteColumns()
  readonly #routed: RoutedSamples = { elected: new WriteColumns(), standby: new WriteColumns() }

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
      this.#releasedHandles.push(handle)
      timelines.set(sources.of(handle)!, emptyTimeline)
      return handle
    })
    for (const source of timelines.keys()) timelines.set(source, journal.timelines.get(source.key) ?? emptyTimeline)

    // Samples that were already elected may not have reached the shards' log, so they are held again too.
    const routed = { elected: new WriteColumns(), standby: new WriteColumns() }
    this.#routeSamples(samples, timelines, routed, 'held')
    this.#holdAgain(routed.elected, timelines)

    // Remind the election of all stored timelines. For a target that has ended, the elected server sends no further
    // claim that would do so, but the partner's backlog may still contain the target.
    const reminders = [...journal.timelines].flatMap(([key, timeline]) =>
      timeline.terms.length === 0 ? [] : [reminderClaim(key, timeline)],
    )
    while (reminders.length > 0) await elect(reminders.splice(-claimsPerPollMax))
    this.#pollLater()
  }

  /** Like `Appender.append`. Series without a replica label pass unchanged. */
  async append(batch: SampleBatch): Promise<AppendResult> {
    const { sources, journal } = this.#deps
    const unpaired = this.#unpaired
    const paired = new WriteColumns(batch.length)
    const columnsOf = (handle: SeriesHandle): WriteColumns => (sources.of(handle) === null ? unpaired : paired)
    unpaired.clear()
    unpaired.zeros = batch.zeros
    paired.zeros = batch.zeros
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
    const claims = sources.claims(paired, { isOverdue: false })
    const appending = this.#inOrder(this.#elect(claims), (timelines) => {
      const noOverdueSources = new Set<Source>()
      const heldResolved = this.#resolveHeld(timelines, noOverdueSources, transaction)

      const { elected, standby } = this.#routed
      for (const columns of [elected, standby]) columns.clear()
      this.#routeSamples(paired, timelines, this.#routed, 'new')
      elected.exemplars = paired.exemplars
      elected.zeros = paired.zeros
      const writes = [
        this.#write(elected, origin.elected, transaction),
        this.#write(standby, origin.standby, transaction),
      ]
      transaction.leave()
      return Promise.all([Promise.all(writes), heldResolved, journal.flush()])
    })

    const [unpairedResult, [pairedResults]] = await Promise.all([
      this.#write(unpaired, batch.origin ?? origin.plain, transaction),
      appending,
    ])
    return [unpairedResult, ...pairedResults].filter((result) => result !== null).reduce(addResults, nothingAppended)
  }

  /** Only for handles that have a source. */
  release(handle: SeriesHandle): void {
    this.#releasedHandles.push(handle)
    this.#pollLater()
  }

  /** Stores the held samples that no leader has covered, because they were acknowledged. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([this.#lastAppendsStarted, this.#lastPoll])
    await this.#journalAdvance
    await this.#poll(endOfTimeMs)
    await this.#journalAdvance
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
        const held = this.#heldBySource.get(source)
        const times =
          held === undefined ? claim.times : [...new Set([...held.times, ...claim.times])].sort((a, b) => a - b)
        return { ...claim, times, known: journal.timelines.get(source.key) }
      }),
    )
    return new Map(claims.keys().map((source, i) => [source, results[i]!]))
  }

  /** Runs a task once its input is available and all earlier tasks have started their appends. */
  async #inOrder<T, R>(input: Promise<T>, task: (input: T) => R): Promise<Awaited<R>> {
    // The result is wrapped in an object, so that `started` does not wait for the promise that the task returns.
    const started = Promise.all([input, this.#lastAppendsStarted]).then(([value]) => ({ result: task(value) }))
    this.#lastAppendsStarted = started.catch(() => {}) // the caller gets the error
    const { result } = await started
    return await result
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
   * @param stage `new` for the samples of a request, `held` for held samples, and `overdue` for held samples that can
   * wait no longer. Held samples other than staleness markers are already in the log as standby samples.
   */
  #routeSamples(
    samples: WriteColumns,
    timelines: ReadonlyMap<Source, Timeline>,
    into: RoutedSamples,
    stage: 'new' | 'held' | 'overdue',
  ): void {
    const { length, handles, times, values, histograms, zeros } = samples
    const nowMs = this.#deps.clock.monotonicMs()
    let previousSource: Source | null = null
    let timeline!: Timeline
    // The index of the last synthetic zero at a counter's start time. It directly precedes its real sample.
    let lastZeroIndex = -Infinity
    // Goes through the floats first, and then the histograms.
    for (let i = 0; i < length + histograms.length; i++) {
      const histogramSample = i < length ? null : histograms[i - length]!
      const handle = histogramSample?.handle ?? handles[i]!
      const timeMs = histogramSample === null ? times[i]! : histogramSample.timeMs
      if (zeros?.get(handle)?.has(timeMs)) {
        lastZeroIndex = i
        continue
      }

      const source = this.#deps.sources.of(handle)!
      if (source !== previousSource) {
        previousSource = source
        timeline = timelines.get(source)!
      }

      // A staleness marker may get another role and time than a sample would.
      const isMarker = isStale(histogramSample === null ? values[i]! : histogramSample.histogram.sum)
      const placement = isMarker ? placeMarker(timeline, source.replica, timeMs) : null
      let role = placement?.role ?? roleOfSample(timeline, source.replica, timeMs)

      // If the elected server could not reach the target at this time, the standby's backlog fills the gap. That does
      // not apply to a held sample, because another node may already have dropped the staleness marker that follows it.
      const isNewStandbySample = role === 'standby' && stage === 'new' && !isMarker
      if (isNewStandbySample && isLeaderUnableToScrape(timeline, timeMs)) role = 'elected'

      if (role === 'undecided') {
        if (stage !== 'overdue' && this.#heldSize < this.#deps.heldMax) {
          const held = this.#hold(source, samples, i, timeMs, isMarker, timeline)
          held.overdueAtMs = nowMs + overdueFactor * failoverMs(timeline.stepMs)
          if (isMarker) continue
        }
        // Overdue samples are elected, except the last samples of a dropped target: they would revive series that the
        // leader has ended a little earlier.
        const wouldReviveSeries = timeline.hasEnded && !isMarker
        role = stage === 'overdue' && !wouldReviveSeries ? 'elected' : 'standby'
      }

      // A synthetic zero is written only together with an elected sample. The zero of a standby that is ahead would put
      // the next samples of the elected server out of order.
      if (role === 'elected' && lastZeroIndex === i - 1) copyEntry(samples, lastZeroIndex, into.elected)
      const isLoggedAsStandby = stage !== 'new' && !isMarker
      if (role === 'elected' || !isLoggedAsStandby) copyEntry(samples, i, into[role], placement?.timeMs)
    }
  }

  /** Holds the sample at index `entry`, and adds it to the journal. The caller sets `overdueAtMs` of the result. */
  #hold(
    source: Source,
    samples: WriteColumns,
    entry: number,
    timeMs: number,
    isMarker: boolean,
    timeline: Timeline,
  ): HeldSamples {
    let held = this.#heldBySource.get(source)
    if (held === undefined) {
      const { offset } = this.#deps.journal
      held = {
        samples: new WriteColumns(smallCapacity),
        times: new Set(),
        offset,
        endMs: timelineEndMs(timeline),
        size: 0,
        hasMarkers: false,
        overdueAtMs: 0,
      }
      this.#heldBySource.set(source, held)
      this.#pollLater()
    }

    copyEntry(samples, entry, held.samples)
    held.times.add(timeMs)
    this.#deps.journal.add(samples, entry)
    const size = entry < samples.length ? 1 : floatsPerHistogram
    held.size += size
    this.#heldSize += size
    held.hasMarkers ||= isMarker
    return held
  }

  /** Holds samples again by routing them with timelines that have no terms, in which every sample is undecided. */
  #holdAgain(samples: WriteColumns, timelines: ReadonlyMap<Source, Timeline>): void {
    const undecided = new Map(timelines.entries().map(([source, timeline]) => [source, { ...timeline, terms: [] }]))
    this.#routeSamples(samples, undecided, smallRoutedSamples(), 'held')
  }

  /** Appends or drops the held samples whose role these timelines now decide. */
  async #resolveHeld(
    timelines: ReadonlyMap<Source, Timeline>,
    overdue: ReadonlySet<Source>,
    transaction?: Transaction,
  ): Promise<void> {
    let oldestOffset = Infinity
    const routed = smallRoutedSamples()
    for (const [source, timeline] of timelines) {
      this.#deps.journal.setTimeline(source.key, recentPart(timeline))
      const held = this.#heldBySource.get(source)
      if (held === undefined) continue
      // Skip the held samples if the timeline has not advanced. Otherwise each of the many requests of one large scrape
      // would go through the samples of all earlier requests.
      if (timelineEndMs(timeline) === held.endMs && !overdue.has(source)) continue

      this.#heldBySource.delete(source)
      this.#heldSize -= held.size
      oldestOffset = Math.min(oldestOffset, held.offset)
      this.#routeSamples(held.samples, timelines, routed, overdue.has(source) ? 'overdue' : 'held')
      const stillHeld = this.#heldBySource.get(source)
      if (stillHeld !== undefined) stillHeld.overdueAtMs = held.overdueAtMs
    }

    const { elected, standby } = routed
    this.#appendingOffsets.set(elected, oldestOffset)
    try {
      await Promise.all([
        this.#write(elected, origin.elected, transaction),
        this.#write(standby, origin.standby, transaction),
      ])
    } catch (thrown) {
      this.#holdAgain(elected, timelines)
      throw thrown
    } finally {
      this.#appendingOffsets.delete(elected)
    }
  }

  #pollLater(): void {
    if (this.#isPollScheduled || this.#isClosed) return
    this.#isPollScheduled = true
    this.#deps.clock.after(pollEveryMs, () => {
      if (!this.#isClosed) this.#lastPoll = this.#poll(this.#deps.clock.monotonicMs())
    })
  }

  /**
   * Resolves held samples that no request will resolve, because their server has stopped or now sends to other nodes.
   * Staleness markers are resolved at every poll, not only when overdue, because queries fail without them.
   */
  async #poll(nowMs: number): Promise<void> {
    const sourcesToResolve: Source[] = []
    // On a full disk, each attempt would add the samples to the journal's queue again
    if (!this.#deps.journal.hasFailed || this.#isClosed)
      for (const [source, held] of this.#heldBySource)
        if (held.hasMarkers || held.overdueAtMs <= nowMs) sourcesToResolve.push(source)

    for (let start = 0; start < sourcesToResolve.length; start += claimsPerPollMax) {
      const claims = this.#claimsForHeld(sourcesToResolve.slice(start, start + claimsPerPollMax), nowMs)
      const resolving = this.#inOrder(this.#elect(claims), (timelines) =>
        this.#resolveHeld(timelines, this.#stillOverdue(claims, nowMs)),
      )
      await resolving.catch(() => {}) // the samples are held again, and requests report the storage's failure
    }

    await this.#inOrder(Promise.resolve(this.#releasedHandles.splice(0)), (handles) => this.#releaseUnused(handles))
    this.#journalAdvance ??= this.#advanceJournal().finally(() => {
      this.#journalAdvance = null
    })

    this.#isPollScheduled = false
    if (this.#heldBySource.size > 0 || this.#releasedHandles.length > 0) this.#pollLater()
  }

  /** A claim for each of these sources that still has held samples. */
  #claimsForHeld(sources: readonly Source[], nowMs: number): Map<Source, Claim> {
    const claims = new Map<Source, Claim>()
    for (const source of sources) {
      const held = this.#heldBySource.get(source)
      if (held === undefined) continue
      const isOverdue = held.overdueAtMs <= nowMs
      claims.set(source, this.#deps.sources.claims(held.samples, { isOverdue }).get(source)!)
    }
    return claims
  }

  /** The sources whose claims were overdue, except those for which a request has since held newer samples. */
  #stillOverdue(claims: ReadonlyMap<Source, Claim>, nowMs: number): Set<Source> {
    const overdue = new Set<Source>()
    for (const [source, { isOverdue }] of claims) {
      const overdueAtMs = this.#heldBySource.get(source)?.overdueAtMs ?? 0
      if (isOverdue && overdueAtMs <= nowMs) overdue.add(source)
    }
    return overdue
  }

  /** Lets the journal drop what precedes the oldest sample that is still held or being appended. */
  async #advanceJournal(): Promise<void> {
    const { journal } = this.#deps
    let floor = journal.offset
    for (const { offset } of this.#heldBySource.values()) floor = Math.min(floor, offset)
    for (const offset of this.#appendingOffsets.values()) floor = Math.min(floor, offset)
    const writing = journal.hasFailed ? journal.flush() : journal.advance(floor)
    await writing.catch(() => this.#pollLater()) // requests report the failure
  }

  /** Releases the handles that no held or appending sample refers to. The others return to `#releasedHandles`. */
  #releaseUnused(handles: readonly SeriesHandle[]): void {
    const { sources, appender, journal } = this.#deps
    const unused = new Set(handles)
    const held = new Set(handles.flatMap((handle) => this.#heldBySource.get(sources.of(handle)!)?.samples ?? []))
    for (const samples of [...held, ...this.#appendingOffsets.keys()]) {
      // `delete` returns true only the first time, so each handle is put back once.
      for (const handle of samples.handles.subarray(0, samples.length))
        if (unused.delete(handle)) this.#releasedHandles.push(handle)
      for (const { handle } of samples.histograms) if (unused.delete(handle)) this.#releasedHandles.push(handle)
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

function addResults(a: AppendResult, b: AppendResult): AppendResult {
  return {
    appended: a.appended + b.appended,
    outOfOrder: a.outOfOrder + b.outOfOrder,
    duplicate: a.duplicate + b.duplicate,
    outOfBounds: a.outOfBounds + b.outOfBounds,
    tooOld: a.tooOld + b.tooOld,
    overLimit: a.overLimit + b.overLimit,
    histogramsRefused: a.histogramsRefused + b.histogramsRefused,
    exemplarsOutOfOrder: a.exemplarsOutOfOrder + b.exemplarsOutOfOrder,
    firstOverLimit: a.firstOverLimit ?? b.firstOverLimit,
    pending: a.pending || b.pending,
    firstError: a.firstError ?? b.firstError,
    isFirstErrorLate: a.firstError === null ? b.isFirstErrorLate : a.isFirstErrorLate,
  }
}
