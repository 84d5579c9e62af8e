// The main thread's part in queries that read the bucket. It decides which leaves (the parts of a query that read
// samples) need the history thread, serves that thread's requests for local samples, and works out which steps must be
// omitted if samples cannot be read.
//
//   1. The storage runs the leaves. It returns results, and the steps at which its samples have gaps.
//   2. The history thread (leaves.ts) returns results that replace some steps, and the parts that it could not read.
//
// "The storage" is the local data.
//
// The scope says at which times this server's own blocks are read (read-scope.ts). A rule reads other servers' blocks
// only for selectors that ask for them. Rule evaluations are recognized by the result form `vector`.
import type { ReadQuery } from '../../../../protocols/remote/read.ts'
import { Cancel, type Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { reservationOf } from '../../../core/base/query-memory/reservation.ts'
import {
  before,
  difference,
  intersection,
  rangeOf,
  touches,
  union,
  type ClosedRange,
} from '../../../core/base/time/closed-ranges.ts'
import { dateMsMax } from '../../../core/base/time/units.ts'
import { timesRead, type MissingPart, type ReadScope } from '../query-access.ts'
import { isReadByRule, kindOf, type SourceExtent } from '../sources.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { unpackLabels } from '../../../core/model/packed-labels.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Leaf, PackedLeafResult } from '../../../promql/engine.ts'
import { incompleteSteps } from '../../../promql/leaf/windows.ts'
import { Lexer } from '../../../promql/lex/lex.ts'
import type { ChunksRequest, SamplesRequest, SeriesChunks, SeriesColumns } from '../../shards/shared/operations.ts'
import type { BucketOptions, LeafOverlay, QueryRequest } from '../../shards/shared/query-protocol.ts'
import type { HistoryClient } from './client.ts'
import { stepsWithin, type Resolution } from './leaf-selector.ts'
import {
  noReservation,
  type CallRequest,
  type CallResponse,
  type HistoryLeaf,
  type LocalStorage,
  type QueryScope,
  type RawResponse,
  type SeriesRequest,
} from './protocol.ts'
import { scopeOfRule } from './read-scope.ts'
import type { HistoryStatus } from '../status.ts'

export type HistoryQueriesDependencies = Readonly<{
  /** Calls the history thread. `status` is that thread's last report on the bucket. */
  client: Pick<HistoryClient, 'call' | 'status'>
  clock: Clock
  /** For which times this server's blocks are read. */
  scope: () => Promise<ReadScope>
  /** Whether the storage may still have samples that are deleted in the bucket. */
  lacksDeletions?: () => boolean
  /** Whether the storage has samples of its own under labels that are another server's in the bucket. */
  sharesLabels?: () => boolean
  /** The blocks that other nodes of this hive have uploaded with other external labels than this node's. */
  ofOtherNodes?: () => readonly SourceExtent[]
  /** --history.rules-read-other-servers */
  rulesReadOthers: boolean
  /** --query.timeout, for requests of series and labels, and for remote read. */
  timeoutMs: number
  /** Whether queries with large steps use downsampled points, unless the client chooses a resolution. */
  downsampling: boolean
  /** `downsampling` applies only to selectors with more raw samples than this. */
  rawSamplesMax: number
}>

/** A stage of a query that may need the bucket. */
export type HistoryStage = Readonly<{
  /** What the storage runs in place of the stage's leaves. */
  localLeaves: readonly Leaf[]
  /**
   * To be called after the storage has run `localLeaves`. Null if the bucket is not needed. Throws the errors of a
   * query.
   * @param local the storage's results, by worker or node, and then by leaf.
   */
  read(
    local: readonly (readonly PackedLeafResult[])[],
    storage: LocalStorage,
    signal: Cancellation,
  ): Promise<FromHistory | null>
}>
export type FromHistory = Readonly<{
  /** For each leaf: results from the bucket, and the steps at which they replace those of the storage. */
  overlays: readonly LeafOverlay[]
  /** Steps in these closed ranges must be omitted, because they need samples that cannot be read. */
  hidden: readonly ClosedRange[]
  /** Warnings that describe the missing samples, and other warnings. */
  lacks: readonly string[]
  warnings: readonly string[]
  infos: readonly string[]
}>
/** All matching series, of the storage too. `lacks` are the warnings about samples that cannot be read. */
export type OwnSeries<Series> = Readonly<{ series: readonly Series[]; lacks: readonly string[] }>
type ListRequest = SeriesRequest & Readonly<{ bucket?: BucketOptions }>

/** Nearly all targets are scraped at least this often. */
const scrapeIntervalMsAssumed = 60_000

/** The times that need the bucket, according to its last list. */
type BucketTimes = Readonly<{
  /** Times at which this server's series are evaluated in the history thread. */
  ownTimes: readonly ClosedRange[]
  /**
   * Times that are read even without a gap: `ownTimes`, and those of other servers and of blocks that could not be
   * listed.
   */
  requiredTimes: readonly ClosedRange[]
  /** Times at which a partner can fill gaps. */
  fillableTimes: readonly ClosedRange[]
}>

export class HistoryQueries {
  readonly #deps: HistoryQueriesDependencies
  #cachedTimes: Readonly<{ scope: ReadScope; status: HistoryStatus; times: BucketTimes }> | null = null

  constructor(deps: HistoryQueriesDependencies) {
    this.#deps = deps
  }

  /** Divides the work of a stage between the storage and the history thread. */
  async stage(leaves: readonly Leaf[], query: QueryRequest): Promise<HistoryStage> {
    const scope = await this.#scopeFor(query.bucket, query.form)
    // Whether the restriction for rules applies: other servers are read only for selectors that ask for them
    const isRule = query.bucket?.isRule === true && !this.#deps.rulesReadOthers
    const { ownTimes, requiredTimes, fillableTimes } = this.#bucketTimesFor(scope, query.form)
    const readsBucket = (leaf: Leaf): boolean => {
      if (!touches(requiredTimes, leaf)) return false
      return !isRule || touches(timesReadByRule(leaf, this.#deps.client.status!, scope), leaf)
    }

    // The storage skips a leaf if the history thread evaluates all its steps
    const hasOnlyBucketSteps = (leaf: Leaf): boolean => !stepsWithin(leaf, ownTimes).includes(0)
    const isSkippedLocally = leaves.map(
      (leaf) => touches(ownTimes, leaf) && readsBucket(leaf) && hasOnlyBucketSteps(leaf),
    )
    const localLeaves = leaves.map((leaf, i): Leaf => {
      // A leaf that starts at infinity selects nothing
      if (isSkippedLocally[i]) return { ...leaf, startMs: Infinity }
      // The storage reports the steps with gaps if a partner could fill them
      return touches(fillableTimes, leaf) ? { ...leaf, notesCoverage: true } : leaf
    })

    // A leaf also needs the bucket if a partner has blocks at a step where local samples have a gap (`incomplete`)
    const needsBucket = ({ leaf, incomplete }: HistoryLeaf): boolean => {
      if (readsBucket(leaf)) return true
      if (incomplete === null) return false
      return stepsWithin(leaf, fillableTimes).some((isFillable, step) => isFillable & incomplete[step]!)
    }

    return {
      localLeaves,
      read: async (local, storage, signal) => {
        const historyLeaves = leaves.map((leaf, i): HistoryLeaf => {
          // A coverage says at which steps series had samples. It is missing without `notesCoverage`, and from older
          // nodes.
          const coverages = local.flatMap((results) => results[i]!.result.coverage ?? [])
          const incomplete = coverages.length === 0 ? null : incompleteSteps(coverages, leaf.grid.steps)
          return { leaf, isSkippedLocally: isSkippedLocally[i]!, incomplete }
        })

        const unread = leaves.map((leaf) => (isRule ? this.#unreadByRule(leaf, scope) : []))
        if (!historyLeaves.some(needsBucket) && unread.every(({ length }) => length === 0)) return null
        return this.#readLeaves(historyLeaves, unread, { ...scope, isRule }, query, storage, signal)
      },
    }
  }

  /**
   * Nodes of a hive may upload with different external labels. A rule skips those blocks as another server's, although
   * they have the hive's samples. Returns their times as missing, where neither the storage nor own blocks have them.
   */
  #unreadByRule(leaf: Leaf, scope: ReadScope): MissingPart[] {
    const { identity } = this.#deps.client.status!
    const skipped = (this.#deps.ofOtherNodes?.() ?? []).filter(
      ({ labels }) => !isReadByRule(labels, compileMatchers(leaf.matchers), identity),
    )
    return this.#partsOnlyIn(skipped, leaf, scope)
  }

  /** The parts of `timeRange` whose samples are only in the `skipped` blocks of other nodes. */
  #partsOnlyIn(skipped: readonly SourceExtent[], timeRange: ClosedRange, scope: ReadScope): MissingPart[] {
    if (skipped.length === 0) return []

    const { ownBlocks } = this.#deps.client.status!
    // Before this time, retention may have removed the local samples of some shards
    const allShardsFromMs = scope.allShardsFromMs ?? scope.ownUntilMs
    const notLocal = [...timesRead('own', timeRange, scope), ...intersection([timeRange], before(allShardsFromMs))]
    const missingRanges = difference(intersection(skipped, notLocal), ownBlocks.map(rangeOf))

    const why = 'another node of the hive has uploaded them with other external labels'
    return missingRanges.map((range) => ({ ...range, why, uncovered: [range] }))
  }

  /** The time from which a query's leaves read only the storage, according to the last listing of the bucket. */
  async unreadFromMs(query: QueryRequest): Promise<number> {
    const scope = await this.#scopeFor(query.bucket, query.form)
    const { requiredTimes, fillableTimes } = this.#bucketTimesFor(scope, query.form)
    return largest([...requiredTimes, ...fillableTimes].map(({ endMs }) => endMs + 1))
  }

  /** The warnings that apply to every response. */
  warnings(): string[] {
    const { lacksDeletions, sharesLabels } = this.#deps
    const warnings: string[] = []
    if (lacksDeletions?.() === true)
      warnings.push('deleted samples may be shown until the deletions in the bucket have been repeated here')
    if (sharesLabels?.() === true)
      warnings.push(
        'samples may be counted twice, because another server has the same external labels: see the page History',
      )
    return warnings
  }

  /** The label sets of series that match at least one selector; they may repeat. */
  async series(
    request: ListRequest,
    signal?: Cancellation,
  ): Promise<Readonly<{ series: readonly Labels[]; lacks: readonly string[] }>> {
    const response = await this.#list('series', request, {}, signal)
    return response === null
      ? { series: [], lacks: [] }
      : { series: unpackLabels(response.series), lacks: missingSampleWarnings(response.missing) }
  }

  /** The label names, if `name` is null, or the values of this label. */
  async labelTexts(
    name: string | null,
    request: ListRequest,
    signal?: Cancellation,
  ): Promise<Readonly<{ texts: readonly string[]; lacks: readonly string[] }>> {
    const response = await this.#list('labelTexts', request, { name }, signal)
    return { texts: response?.texts ?? [], lacks: missingSampleWarnings(response?.missing ?? []) }
  }

  /** The samples of this server's series. Null if the storage has them all. */
  samples(
    { samplesMax, asRuns = false, ...query }: SamplesRequest & ReadQuery,
    storage: LocalStorage,
    signal: Cancellation,
  ): Promise<OwnSeries<SeriesColumns> | null> {
    return this.#readOwnSeries(query, (request) =>
      this.#call('samples', { ...request, samplesMax, asRuns }, signal, storage),
    )
  }

  /** Like `samples`, as chunks. */
  chunks(
    { bytesMax, ...query }: ChunksRequest & ReadQuery,
    storage: LocalStorage,
    signal: Cancellation,
  ): Promise<OwnSeries<SeriesChunks> | null> {
    return this.#readOwnSeries(query, (request) => this.#call('chunks', { ...request, bytesMax }, signal, storage))
  }

  /** Like a rule, this does not wait for the bucket to fill gaps at times that the storage covers. */
  async #readOwnSeries<Series>(
    query: ReadQuery,
    call: (request: ReadScope & ReadQuery) => Promise<RawResponse<Series>>,
  ): Promise<OwnSeries<Series> | null> {
    const scope = await this.#deps.scope()
    const status = this.#deps.client.status!
    const isOwn = ({ labels }: SourceExtent): boolean => kindOf(labels, status.identity) !== 'other'
    const ownStatus = withOnlySources(status, isOwn)
    const ofOtherNodes = (this.#deps.ofOtherNodes?.() ?? []).filter((extent) => !isOwn(extent))
    const unread = this.#partsOnlyIn(ofOtherNodes, query, scope)
    if (unread.length === 0 && !touches(bucketTimes(ownStatus, scope).requiredTimes, query)) return null

    const { series, missing, tooCoarse } = await call({ ...query, ...scope, skipsOthers: true })
    if (tooCoarse.length > 0)
      throw new PromhiveError(
        'BAD_REQUEST',
        `samples ${timesText(tooCoarse)} exist only as downsampled points, which are too coarse for this query: send it to this server as PromQL`,
      )

    // Missing samples fail a remote read. So they count only if no replica has them either (`uncovered`), which is when
    // a query would leave out steps, and not just warn.
    const missingEverywhere = [...missing, ...unread].filter(({ uncovered }) => uncovered.length > 0)
    return { series, lacks: missingSampleWarnings(missingEverywhere) }
  }

  /** Runs the leaves in the history thread, and turns the missing samples into hidden steps and warnings. */
  async #readLeaves(
    leaves: readonly HistoryLeaf[],
    unread: readonly (readonly MissingPart[])[],
    scope: ReadScope,
    query: QueryRequest,
    storage: LocalStorage,
    signal: Cancellation,
  ): Promise<FromHistory> {
    const { client, downsampling } = this.#deps
    const { samplesMax, seriesMax, samplesReadMax, timeoutMs, bucket } = query
    const resolution: Resolution = bucket?.resolution ?? (downsampling ? 'auto' : 'finest')
    const limits = { samplesMax, seriesMax, samplesReadMax, timeoutMs }

    // The history thread uses the query's memory reservation, which must last until the call has ended
    const reservation = reservationOf(signal)
    // A resolution that the client has chosen applies however few the samples are, hence 0
    const rawSamplesMax = bucket?.resolution === undefined ? this.#deps.rawSamplesMax : 0
    const request = {
      ...scope,
      leaves,
      resolution,
      rawSamplesMax,
      limits,
      reservation: reservation?.slot ?? noReservation,
    }
    const release = reservation?.retain()
    const responses = await client.call('leaves', request, signal, storage).finally(release)

    const missing = responses.map((response, i) => [...response.missing, ...unread[i]!])
    const tooCoarse = responses.flatMap((response) => response.tooCoarse)
    // Downsampling gets a warning if it was chosen because the raw samples were too many, and otherwise only an info
    const { overRawLimit, coarse } = Object.groupBy(
      responses.flatMap(({ downsampled }) => downsampled),
      ({ exceedsRawLimit }) => (exceedsRawLimit ? 'overRawLimit' : 'coarse'),
    )

    const rangeWarnings = (ranges: readonly ClosedRange[] = [], what: string): string[] =>
      ranges.length === 0 ? [] : [`samples ${timesText(ranges)} ${what}`]
    // The times of servers whose blocks may repeat this one's samples
    const duplicateTimes =
      scope.isRule === true
        ? []
        : client.status!.duplicates.filter((duplicate) => leaves.some(({ leaf }) => touches([duplicate], leaf)))
    const hidden = missing.flatMap((parts, i) => {
      const unreadableRanges = parts.flatMap(({ uncovered }) => uncovered)
      return unreadableRanges.map((range) => dependentSteps(range, leaves[i]!.leaf, query))
    })

    return {
      overlays: responses.map(({ steps, results }) => ({ steps, results })),
      hidden,
      lacks: missingSampleWarnings(missing.flat()),
      warnings: [
        ...rangeWarnings(
          duplicateTimes,
          'may be counted twice, under former external labels too: see the page History',
        ),
        ...rangeWarnings(tooCoarse, 'are left out: they are coarser than max_source_resolution'),
        ...rangeWarnings(
          overRawLimit,
          'are downsampled, because they exceed --query.raw-samples-max: max_source_resolution=0s reads the raw ones',
        ),
      ],
      infos: rangeWarnings(coarse, 'are downsampled'),
    }
  }

  /** Lists series or labels in the history thread. Null if the range does not need the bucket. Throws QUERY_TIMEOUT. */
  async #list<Name extends 'series' | 'labelTexts'>(
    name: Name,
    { matchers, startMs, endMs, bucket }: ListRequest,
    extraFields: Omit<CallRequest<Name>, keyof (QueryScope & SeriesRequest)>,
    signal?: Cancellation,
  ): Promise<CallResponse<Name> | null> {
    const scope = await this.#scopeFor(bucket)
    if (!touches(this.#bucketTimesFor(scope).requiredTimes, { startMs, endMs })) return null
    const request = { ...scope, matchers, startMs, endMs, ...extraFields }
    return this.#call(name, request as Omit<CallRequest<Name>, 'reservation'>, signal)
  }

  /** Calls the history thread within the memory reservation of the signal. Throws QUERY_TIMEOUT. */
  async #call<Name extends 'series' | 'labelTexts' | 'samples' | 'chunks'>(
    name: Name,
    body: Omit<CallRequest<Name>, 'reservation'>,
    signal?: Cancellation,
    storage?: LocalStorage,
  ): Promise<CallResponse<Name>> {
    const { client, clock, timeoutMs } = this.#deps
    const reservation = reservationOf(signal)
    const request = { ...body, reservation: reservation?.slot ?? noReservation }
    const release = reservation?.retain()

    const callSignal = new Cancel()
    const cancel = (): void => callSignal.cancel()
    const timer = clock.after(timeoutMs, cancel)
    if (signal?.aborted === true) cancel()
    else signal?.addEventListener('abort', cancel, { once: true })

    try {
      return await client.call(name, request as CallRequest<Name>, callSignal, storage)
    } catch (thrown) {
      const hasTimedOut = callSignal.aborted && signal?.aborted !== true
      throw hasTimedOut ? new PromhiveError('QUERY_TIMEOUT', 'query timed out in reading the bucket') : thrown
    } finally {
      release?.()
      timer.cancel()
      signal?.removeEventListener('abort', cancel)
    }
  }

  async #scopeFor(options: BucketOptions | undefined, form?: QueryRequest['form']): Promise<ReadScope> {
    const scope = await this.#deps.scope()
    // Before the first listing, a rule assumes less about what the bucket may have, so that it does not fail
    if (options?.isRule === true && form === 'vector') return scopeOfRule(scope, this.#deps.client.status!)
    return options?.replicaLabels === undefined ? scope : { ...scope, replicaLabels: options.replicaLabels }
  }

  #bucketTimesFor(scope: ReadScope, form?: QueryRequest['form']): BucketTimes {
    const status = this.#deps.client.status!
    if (this.#cachedTimes?.scope !== scope || this.#cachedTimes.status !== status)
      this.#cachedTimes = { scope, status, times: bucketTimes(status, scope) }
    // Rules do not wait for the bucket while the storage covers their time
    return form === 'vector' ? { ...this.#cachedTimes.times, fillableTimes: [] } : this.#cachedTimes.times
  }
}

function bucketTimes({ identity, sources, unlisted }: HistoryStatus, scope: ReadScope): BucketTimes {
  const sourceKind = ({ labels }: SourceExtent) =>
    kindOf(labels, { ...identity, replicaLabels: scope.replicaLabels ?? identity.replicaLabels })
  const timesReadFrom = (extents: readonly SourceExtent[]): ClosedRange[] =>
    union(extents.flatMap((extent) => timesRead(sourceKind(extent), extent, scope)))
  return {
    ownTimes: timesReadFrom(sources.filter((source) => sourceKind(source) !== 'other')),
    requiredTimes: timesReadFrom([...sources, ...unlisted]),
    fillableTimes: sources.filter((source) => sourceKind(source) === 'partner'),
  }
}

/** The status as it would be if the bucket had only the blocks of some servers. */
function withOnlySources(status: HistoryStatus, isIncluded: (source: SourceExtent) => boolean): HistoryStatus {
  return { ...status, sources: status.sources.filter(isIncluded), unlisted: status.unlisted.filter(isIncluded) }
}

/** Like `BucketTimes.requiredTimes`, but only for the servers that a rule reads for this leaf. */
function timesReadByRule(leaf: Leaf, status: HistoryStatus, scope: ReadScope): readonly ClosedRange[] {
  const matchers = compileMatchers(leaf.matchers)
  const isRead = ({ labels }: SourceExtent): boolean => isReadByRule(labels, matchers, status.identity)
  return bucketTimes(withOnlySources(status, isRead), scope).requiredTimes
}

/** The time range of the query steps that depend on the given part of a leaf's samples. */
function dependentSteps({ startMs, endMs }: ClosedRange, leaf: Leaf, query: QueryRequest): ClosedRange {
  // With @, every step may use the same samples
  if (hasAtModifier(query.query)) return { startMs: -Infinity, endMs: Infinity }
  // An instant selector needs only the newest sample, and one scrape after the gap every series has a newer one.
  const spareMs = leaf.work.kind === 'lookback' ? Math.max(0, leaf.lookbackMs - scrapeIntervalMsAssumed) : 0
  // A step at time t reads from t − oldestAgeMs to t − newestAgeMs
  const oldestAgeMs = query.startMs - leaf.startMs
  const newestAgeMs = query.endMs - leaf.endMs
  return { startMs: startMs + newestAgeMs, endMs: endMs + oldestAgeMs - spareMs }
}

function hasAtModifier(query: string): boolean {
  const lexer = new Lexer(query)
  for (;;) {
    const { kind } = lexer.next()
    if (kind === '@' || kind === 'end' || kind === 'error') return kind === '@'
  }
}

/** One sentence for each reason, with the affected time range. */
function missingSampleWarnings(missing: readonly MissingPart[]): string[] {
  const byReason = Map.groupBy(missing, ({ why }) => why)
  return Array.from(byReason, ([why, parts]) => `partial response: samples ${timesText(parts)} are missing: ${why}`)
}

function timesText(ranges: readonly ClosedRange[]): string {
  const firstMs = smallest(ranges.map(({ startMs }) => startMs))
  const lastMs = largest(ranges.map(({ endMs }) => endMs))
  return `from ${boundText(firstMs)} to ${boundText(lastMs)}`
}

function boundText(ms: number): string {
  const fitsDate = Number.isFinite(ms) && Math.abs(ms) < dateMsMax
  if (fitsDate) return new Date(ms).toISOString()
  return ms < 0 ? 'the beginning' : 'the end'
}
