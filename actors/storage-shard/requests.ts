// The handlers of a storage worker's operations (../../src/storage/shards/shared/operations.ts). A plain function sees
// one consistent state, because records are applied only between requests. A generator pauses while records are
// applied, so it must read the head through a view.
//
// In a request's context, `shards` is a mask with a 1 for each shard to read; null means all. `hinted` holds records
// that writers have sent directly while the log is unavailable, in temporary heads that reads must include.
//
// To cut is to write a time window of the head as a block. A loss is a time range in which a replica may lack samples,
// and the shard's manifest lists it. A gap is a loss that comes from missed records. A foreign block, such as one that
// Prometheus wrote, has series of all shards. `queried` remembers which metrics are read, for the cardinality page:
// `queried.listed` and `queried.exported` note a read.
import { TemporaryHead } from '../../src/storage/shards/worker/hints/temporary-head.ts'
import { ChunkStore } from '../../src/storage/tsdb/head/chunk-store.ts'
import { smallest } from '../../src/core/base/extremes.ts'
import { limitUsage } from '../../src/storage/shards/worker/limit-usage.ts'
import type { Handlers, RequestContext, RequestHandler, WorkerState } from '../../src/storage/shards/worker/state.ts'
import { compareLabels, compareText, type Labels, sortedUnion } from '../../src/core/model/labels.ts'
import { packLabels } from '../../src/core/model/packed-labels.ts'
import { compileMatchers, type CompiledMatcher } from '../../src/core/model/matching.ts'
import { SampleColumns, type SeriesSource } from '../../src/core/model/samples.ts'
import { isStaleAt, staleNaN } from '../../src/core/model/staleness.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { cardinality } from '../../src/storage/tsdb/head/cardinality.ts'
import { labelNames, labelValues, seriesInRange, writeSeriesJson } from '../../src/storage/tsdb/head/metadata.ts'
import type { Head } from '../../src/storage/tsdb/head/head.ts'
import { selectSeries } from '../../src/storage/tsdb/head/select.ts'
import { endedSeries, histogramCounts, openChunks, staleSeries } from '../../src/storage/tsdb/head/series-counts.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import { writeLabelSets } from '../../src/storage/shards/shared/label-sets-json.ts'
import { chunksOf } from '../../src/storage/shards/worker/chunks.ts'
import { federationOf, latestOf } from '../../src/storage/shards/worker/latest.ts'
import { storedSeries } from '../../src/storage/shards/worker/readable-series.ts'
import { WrittenResponse } from '../../src/storage/shards/worker/written-response.ts'
import type { WorkerStatus, MaintainResponse } from '../../src/storage/shards/shared/worker-protocol.ts'
import { announcedSeries } from '../../src/storage/shards/worker/announced-series.ts'
import type { Shard } from '../../src/storage/shards/worker/shard.ts'
import { linkChild, narrowShard } from '../../src/storage/shards/worker/shard-split.ts'
import { readTombstones } from '../../src/storage/tsdb/block/tombstones.ts'
import { isForeign } from '../../src/storage/shards/worker/block-owners.ts'
import { linkShardFiles } from '../../src/storage/shards/shared/shard-files.ts'
import type {
  HandedOver,
  handOver,
  Holds,
  ListResponse,
  Operations,
  RangeRequest,
  RequestOf,
  ResponseOf,
  SamplesRequest,
  SelectRequest,
  SeriesColumns,
  SeriesWithExemplars,
} from '../../src/storage/shards/shared/operations.ts'
import type { LastSamples } from '../../src/alerting/rules/querying.ts'
import { StepCache } from '../../src/storage/query/reuse/step-cache.ts'
import { queryRequests, type QueryOperation } from '../../src/storage/query/worker-query.ts'
import type { MemoryAccount } from '../../src/core/base/query-memory/account.ts'
import { copiedBytes } from '../../src/core/base/query-memory/estimate.ts'
import { peakReserver } from '../../src/core/base/query-memory/peak.ts'
import { sharedPageBytes } from '../../src/core/base/memory/shared-pages.ts'
import { replicaSizes } from '../../src/storage/shards/worker/replica-sizes.ts'
import { SeriesList } from '../../src/storage/shards/worker/series-list.ts'
import { repairRequests, type RepairHandlers } from '../../src/storage/shards/worker/repair/requests.ts'
import { usageRequests, type UsageHandlers } from '../../src/storage/shards/worker/usage-requests.ts'
import { affecting, beginsWithGap, gapsIn, refuseLosses } from '../../src/storage/shards/shared/losses.ts'
import { writeManifest } from '../../src/storage/shards/shared/manifest-file.ts'
import type { CopiedFile } from '../../protocols/bus/peer-message.ts'
import { uncutSamples } from '../../src/storage/shards/worker/window-block.ts'
import { offerOlderProgress } from '../../src/storage/shards/shared/older-manifests.ts'
import { assert } from '../../src/core/base/assert.ts'
import { failure, success, type Result } from '../../src/core/base/result.ts'

type HandOverHandler = RequestHandler<RequestOf<typeof handOver>, ResponseOf<typeof handOver>>

export function workerRequests(
  state: WorkerState,
): Handlers & RepairHandlers & UsageHandlers & Readonly<{ handOver: HandOverHandler }> {
  const handOver: HandOverHandler = ({ isTrial }) => ({ body: saveForOthers(state, isTrial) })
  // The results of recent range queries, whose steps a refresh can reuse
  const keptSteps = new StepCache(state.ports.clock, state.setup)
  return {
    ...queryRequests(state, keptSteps),
    ...seriesRequests(state),
    ...adminRequests(state, keptSteps),
    ...repairRequests(state),
    ...usageRequests(state),
    handOver,
  }
}

/**
 * Saves all shards so that other workers can take them over, or returns why that is not possible now.
 * @param isTrial only checks for such a reason.
 */
function saveForOthers(state: WorkerState, isTrial: boolean): Result<HandedOver> {
  const { shards, hinted, cuts, deletions, queried } = state
  // Hinted records are in no snapshot, and queries would lack those in memory until the log is back
  if (!hinted.areSaved) return failure('samples are waiting for the log')
  if (shards.keys().some((id) => cuts.isCutting(id))) return failure('a block is being cut')
  if (!deletions.areWritten) return failure('a deletion is not stored yet')
  if (!isTrial && !shards.values().every(state.snapshot)) return failure('a snapshot cannot be written')
  return success({ status: status(state), queried: queried.state(), scrub: state.scrub.state() })
}

type SeriesOperation =
  | 'labelNames'
  | 'labelValues'
  | 'series'
  | 'listed'
  | 'latest'
  | 'federate'
  | 'lastFloats'
  | 'samples'
  | 'chunks'
  | 'exemplars'

/** Memory of a label value in the set and list that are made of it, in this thread and in the main thread. */
const labelValueBytes = 150
/** Estimated memory of a series in a response without its labels and samples, and of a sample's time and value. */
const seriesOverheadBytes = 400
const sampleBytes = 16

/** The handlers that read labels and samples without PromQL. */
function seriesRequests(state: WorkerState): Handlers<SeriesOperation> {
  const { head, blocks, hinted, pages, queried } = state
  const source = ({ shards }: RequestContext): SeriesSource => storedSeries(state, { shards })
  const compiled = ({ matchers }: SelectRequest): CompiledMatcher[][] => matchers.map(compileMatchers)

  const names = (request: SelectRequest): readonly string[] => {
    const { startMs, endMs } = request
    const selectors = compiled(request)
    let found = blocks.labelNames(selectors, startMs, endMs)
    for (const one of [head, ...hinted.heads()])
      found = sortedUnion(found, [...labelNames(one, selectors, startMs, endMs)].sort(compareText))
    return found
  }

  const values = (request: SelectRequest & { name: string }, memory: MemoryAccount): readonly string[] => {
    const { name, startMs, endMs } = request
    const selectors = compiled(request)
    // Reserves memory for the highest count of values that it has been given so far
    const reserveValues = peakReserver((count) => memory.reserve(count * labelValueBytes))
    let found = blocks.labelValues(name, selectors, startMs, endMs, reserveValues)
    for (const one of [head, ...hinted.heads()]) {
      found = sortedUnion(found, labelValues(one, name, selectors, startMs, endMs, reserveValues).sort(compareText))
      reserveValues(found.length)
    }
    return found
  }

  const series = (request: SelectRequest, memory: MemoryAccount): Labels[] => {
    const { startMs, endMs } = request
    const list = new SeriesList(memory, request.limit, request.isCheck)
    for (const one of [head, ...hinted.heads()]) {
      const found = seriesInRange(one, compiled(request), startMs, endMs)
      list.add({ length: found.length, labels: (i) => one.labels(found[i]!) })
    }
    blocks.selectEach(compiled(request), startMs, endMs, (set) => list.add(set))
    return list.sorted()
  }
  return {
    // the caller removes duplicates from the responses of several nodes, so these need not be limited to some shards
    labelNames(request) {
      queried.listed(request)
      return { body: limited(names(request), request.limit) }
    },
    labelValues(request, { memory }) {
      queried.listed(request)
      return { body: limited(values(request, memory), request.limit) }
    },
    series(request, { memory }) {
      queried.listed(request)
      return { body: packLabels(limited(series(request, memory), request.limit)) }
    },
    // Any of the three lists above as finished JSON, for a worker that has all shards
    listed: (request, { memory }) => {
      const { kind, limit } = request
      queried.listed(request)
      // Throws if a loss overlaps the time range, because the list might be incomplete
      refuseLosses(affecting(state.manifests.losses, [request]))

      // The JSON is written into pages of memory that the main thread shares
      const written = new WrittenResponse(pages, () => memory.reserve(sharedPageBytes))
      const { out } = written
      let truncated: boolean
      try {
        if (kind !== 'series') {
          const list = kind === 'labelNames' ? names(request) : values(request, memory)
          truncated = limit > 0 && list.length > limit
          out.strings(truncated ? list.slice(0, limit) : list)
        } else if (blocks.overlap(request.startMs, request.endMs))
          truncated = finishSteps(writeLabelSets(series(request, memory), limit, out))
        else truncated = writeSeriesJson(head, compiled(request), request, out)
      } catch (thrown) {
        written.drop()
        throw thrown
      }

      const { data, transfer } = written.finish()
      const holds = kind === 'series' || request.matchers.length > 0 ? null : holdsFor(state, request)
      return { body: { data, truncated, warnings: [], infos: [], holds } satisfies ListResponse, transfer }
    },
    latest(request, context) {
      // The selected metrics count as used, unless the server is only checking its own rules
      if (request.isCheck !== true) for (const matchers of request.matchers) queried.exported(matchers)
      return latestOf(state, request, context)
    },
    federate(request, context) {
      for (const matchers of request.matchers) queried.exported(matchers)
      return federationOf(state, request, context)
    },
    lastFloats: (request, context) => ({ body: lastFloats(source(context), request) }),
    samples(request, context) {
      if (request.isInternal !== true) queried.exported(request.matchers)
      return { body: samples(source(context), request, context) }
    },
    chunks(request, context) {
      queried.exported(request.matchers)
      return chunksOf(state, request, context)
    },
    exemplars(request, { shards }) {
      queried.listed(request)
      return { body: exemplars(state, request, shards) }
    },
  }
}

/** Keeps one element more than the limit, so that the caller can tell that the list is truncated. 0 is no limit. */
function limited<T>(list: readonly T[], limit: number): readonly T[] {
  return limit > 0 && list.length > limit + 1 ? list.slice(0, limit + 1) : list
}

/**
 * The time ranges for which the main thread may reuse a label response without selectors. The response is the same for
 * all ranges that overlap the head and the same blocks. Null if the request's range does not overlap the head.
 */
function holdsFor({ setup, head, blocks }: WorkerState, { startMs, endMs }: SelectRequest): Holds | null {
  if (head.minTime > endMs || head.maxTime < startMs || startMs > endMs) return null

  // The response is valid while the stamp, which counts changes of labels, stays the same, and for ranges with
  // startAfter < start ≤ startUntil and endFrom ≤ end < endBefore. Each block narrows these bounds.
  const stamp = Atomics.load(new Int32Array(setup.labelStamps), setup.worker)
  let startAfter = -Infinity
  let startUntil = head.maxTime
  let endFrom = head.minTime
  let endBefore = Infinity
  for (const { minTime, maxTime } of blocks.parts()) {
    if (maxTime < startMs) startAfter = Math.max(startAfter, maxTime)
    else startUntil = Math.min(startUntil, maxTime)
    if (minTime <= endMs) endFrom = Math.max(endFrom, minTime)
    else endBefore = Math.min(endBefore, minTime)
  }
  return { stamp, startAfter, startUntil, endFrom, endBefore }
}

/** The newest float of every series in the range, even if it is a staleness marker. */
function lastFloats(source: SeriesSource, { matchers, startMs, endMs }: RangeRequest): LastSamples {
  const set = source.select({ matchers, startMs, endMs })
  const labels: Labels[] = []
  const times: number[] = []
  const values: number[] = []
  const columns = new SampleColumns()
  for (let i = 0; i < set.length; i++) {
    set.read(i, columns)
    let last = columns.length - 1
    while (last >= 0 && columns.histograms !== null && columns.histograms[last] !== null) last--
    if (last < 0) continue
    labels.push(set.labels(i))
    times.push(columns.times[last]!)
    values.push(isStaleAt(columns.bits, last) ? staleNaN : columns.values[last]!)
  }
  return { labels, times: Float64Array.from(times), values: Float64Array.from(values) }
}

function samples(
  source: SeriesSource,
  { matchers, startMs, endMs, samplesMax }: SamplesRequest,
  context: RequestContext,
): SeriesColumns[] {
  const set = source.select({ matchers, startMs, endMs, reserve: (bytes) => context.memory.reserve(bytes) })
  const out: SeriesColumns[] = []
  const columns = new SampleColumns()
  let total = 0
  for (let i = 0; i < set.length; i++) {
    // Checked for every 256th series
    if ((i & 255) === 0 && context.cancelled())
      throw new PromhiveError('QUERY_CANCELED', 'query was canceled in remote read')
    set.read(i, columns)
    if (columns.length === 0) continue
    total += columns.length
    if (total > samplesMax) throw new PromhiveError('TOO_LARGE', `exceeded sample limit (${samplesMax})`)
    const labels = set.labels(i)
    // Reserves the size twice, because the main thread gets a copy
    context.memory.reserve(
      2 * (copiedBytes(labels) + seriesOverheadBytes + columns.length * sampleBytes + copiedBytes(columns.histograms)),
    )
    out.push({
      labels,
      times: columns.times.slice(0, columns.length),
      // Copied as bits, two words for each value, which preserves staleness markers
      values: new Float64Array(columns.bits.slice(0, columns.length * 2).buffer),
      histograms: columns.histograms,
      ...(columns.startTimes !== null && { startTimes: columns.startTimes.slice(0, columns.length) }),
    })
  }
  return out.sort((a, b) => compareLabels(a.labels, b.labels))
}

function exemplars(
  { head, exemplars: ring }: WorkerState,
  { matchers, startMs, endMs }: SelectRequest,
  shards: Uint8Array | null,
): SeriesWithExemplars[] {
  const wanted = new Set<number>()
  for (const selector of matchers)
    for (const series of selectSeries(head, compileMatchers(selector), shards)) wanted.add(series)
  return Array.from(ring.select(wanted, startMs, endMs), ([series, list]) => ({
    seriesLabels: head.labels(series),
    exemplars: list,
  })).sort((a, b) => compareLabels(a.seriesLabels, b.seriesLabels))
}

type AdminOperation = Exclude<keyof Operations, SeriesOperation | QueryOperation>

const isSelected = (mask: Uint8Array | null, shard: number): boolean => mask === null || mask[shard] === 1

/** The handlers for statistics, upkeep, backups and replication. */
function adminRequests(state: WorkerState, keptSteps: StepCache): Handlers<AdminOperation> {
  const { head, blocks, cuts, compaction, deletions, shards } = state
  const done = { body: null }
  const count: Handlers['cardinality'] = (request, context) => {
    // Reserves memory for the counts of the label pairs, and for their fingerprints here and in the main thread
    context.memory.reserve(head.count * 5 + head.pairs.count * (request.withFingerprints === true ? 32 : 4))
    return { body: cardinality(head, request, context.shards) }
  }
  return {
    // The worker's statistics. On request also the head samples of shards without recent ones (`uncut`), the applied
    // deletions (`ledger`), and the oldest sample that one shard has received after an offset (`since`).
    status(request, { shards: mask }) {
      const isIdle = ({ id, maxTime }: Shard): boolean =>
        maxTime < (request?.idleBeforeMs ?? -Infinity) && isSelected(mask, id)
      const uncut = [...shards.values()].filter(isIdle).flatMap(uncutSamples)
      const ledger = request?.withLedger === true && { ledger: state.manifests.ledger(mask) }

      // Without `since` in the request, -1 selects no shard
      const { shard: id = -1, offset = 0 } = request?.since ?? {}
      const shard = isSelected(mask, id) ? shards.get(id) : undefined
      const since = shard && { since: { oldestMs: shard.oldestSince(offset), ledger: shard.ledger() } }
      return { body: { ...status(state), ...(mask !== null && sizeOf(head, mask)), ...ledger, ...since, uncut } }
    },
    cardinality: count,
    // The same handler under a new name, so that older nodes fail the request instead of ignoring the tenant's scope
    scopedCardinality: count,
    queriedMetrics: (metrics) => ({ body: state.queried.lastReads(head, metrics) }),
    // The number of series that count for the series limits
    activeSeries: ({ shard }) => ({ body: shards.get(shard)?.limiter.usage.countOnce() ?? 0 }),
    limitUsage: (limits) => ({ body: limitUsage(head, shards, limits) }),
    // Moves ended series to blocks if the shard takes more than `bytesMax`; all series if that is not enough and no
    // writer is left (`isAlone`)
    shrinkHead: ({ shard, bytesMax, isAlone }) => ({ body: cuts.shrink(shards.get(shard)!, bytesMax, isAlone) }),
    // For each shard that has skipped records: its id, the time before which it may lack samples, and whether its gaps
    // all come after samples that it has
    lacking(_, context) {
      const skipped = shards
        .values()
        .filter(({ id, lacksUntilMs }) => lacksUntilMs > -Infinity && isSelected(context.shards, id))
      const body = Array.from(skipped, ({ id, lacksUntilMs }) => {
        const gaps = gapsIn(state.manifests.losses, id)
        return [id, lacksUntilMs, gaps.length > 0 && !beginsWithGap(gaps)] as const
      })
      return { body }
    },
    blocks: (_, context) => ({ body: blocks.metas(context.shards) }),
    resizeExemplars: ({ capacity }) => (state.exemplars.resize(capacity), done),
    setBlockOptions: (options) => {
      cuts.setOptions(options)
      compaction.options = options
      blocks.expired.configure(options)
      return done
    },
    snapshotTo: async ({ directory, skipHead }) => {
      // The snapshot of the admin API. It includes the hinted records, whose files are held until it is done
      const hints = state.hinted.hold()
      try {
        if (skipHead) await cuts.snapshotTo(directory, [], { ...hints, heads: [] })
        else await cuts.snapshotTo(directory, [...shards.values()], hints)
      } finally {
        hints.release()
      }
      return done
    },
    // Hinted records are refused unless the replica has the earlier records that `after` lists
    addHints: ({ shard, after, records }) => {
      const main = shards.get(shard)
      if (main === undefined || !after.every((id) => state.hinted.has(main, id))) return { body: false }
      for (const record of records) state.hinted.apply(main, record)
      return { body: true }
    },
    // Writes the samples of records that the replica has not applied as a block
    async sealRecords({ shard, records, directory, ignoresReplica = false }) {
      const inMemory = new ChunkStore(state.ports.disk, () => '')
      const replica = ignoresReplica ? undefined : shards.get(shard)
      const unapplied = new TemporaryHead(shard, replica, inMemory, state.head.options)
      for (const record of records) unapplied.apply(record)
      await cuts.writeHeads(directory, [unapplied.shard])
      return done
    },
    linkShard: (request) => ({ body: linkShard(state, request) }),
    // The time range of the samples received after an offset. If its start is unknown, it begins at the oldest sample.
    since({ shard, offset }) {
      const { maxTime, cutUntil, minTime } = shards.get(shard)!
      const fromMs = shards.get(shard)!.oldestSince(offset)
      const firstMs = Math.min(minTime, smallest(blocks.parts(null).map((part) => part.minTime)))
      return {
        body: { fromMs: fromMs === -Infinity ? firstMs : fromMs, toMs: maxTime === -Infinity ? cutUntil : maxTime },
      }
    },
    save: ({ shard }) => ({ body: state.save(shards.get(shard)!) }),
    split: (request) => ({ body: split(state, request) }),
    // Writes the snapshot that makes a split durable
    saveSplit({ shard }) {
      const isSaved = saveNow(state, shards.get(shard)!)
      if (isSaved) compaction.unsavedSplits.delete(shards.get(shard)!)
      return { body: isSaved }
    },
    // For remote write: the series that each writer's refs stand for. A record names a known series only by such a
    // number
    announced: ({ shard }) => ({ body: announcedSeries(shards.get(shard)!) }),
    // For remote write: which entries the shard has accepted from an offset on; null if it has not got that far
    decisions({ shard: id, from }) {
      const shard = shards.get(id)
      return { body: shard === undefined || from > shard.applied ? null : shard.decisions!.read(from, shard.applied) }
    },
    // Periodic upkeep: frees spare memory, reloads blocks, retries deletions and starts compaction. The response has
    // what retention and uploads need to know.
    maintain: () => {
      state.pages.trim()
      state.head.trim()
      state.blocks.trim()
      state.queryMemory.trim()
      state.changes.update()
      keptSteps.trim()
      state.queryMemory.shrinkAfterBurst(() => blocks.clearCache())
      blocks.reload()
      state.scrub.recheck()
      for (const shard of shards.keys()) deletions.retry(shard)
      for (const shard of shards.values()) state.hinted.maintain(shard, state.manifests.of(shard.id).expiredMs)
      compaction.start()

      const response: MaintainResponse = {
        hasArrivals: blocks.arrivals.all().length > 0,
        blocks: blocks.inOrder().map((block) => ({ meta: block.meta, sizeBytes: blocks.sizeOf(block) })),
        heads: Array.from(shards.values(), (shard) => ({
          shard: shard.id,
          fromMs: uncutFromMs(shard),
          newestMs: shard.maxTime,
        })),
        headBytes: head.chunks.chunkBytes,
        series: head.live,
        staleSeries: endedSeries(head),
        cutIsNear: [...shards.values()].some((shard) => shard.cutIsNear),
        diskWait: compaction.diskWait ?? undefined,
      }
      return { body: response }
    },
    ...rewriteRequests(state),
    replicaSizes: () => ({ body: replicaSizes(state) }),
    // Writes copies of the blocks, merged into one for each window, for tools that reject overlapping blocks
    writeWholeBlocks: ({ directory, plan }) => {
      compaction.startWholeBlocks(directory, plan)
      return done
    },
    writeHeads: async ({ directory, shards: ids }) => ({
      body: await cuts.writeHeads(
        directory,
        [...shards.values()].filter(({ id }) => ids.includes(id)),
      ),
    }),
    writeWindow: async (request, { shards: mask }) => {
      const ofWindow = [...shards.values()].filter(({ id }) => isSelected(mask, id))
      return { body: await cuts.writeWindow(request, ofWindow) }
    },
    dropBlocks: ({ beyondTime, beyondSize }) => {
      blocks.drop(beyondTime, 'time')
      blocks.drop(beyondSize, 'size')
      return done
    },
    mergeTombstones: ({ ulid, from }) => {
      blocks.get(ulid)?.addTombstones(readTombstones(state.ports.disk, from))
      return done
    },
    cleanTombstones: async () => {
      await compaction.cleanTombstones()
      return done
    },
  }
}

/** Links a shard's files into a directory, from which another node copies the replica. */
function linkShard(
  state: WorkerState,
  { shard, directory, withManifest }: RequestOf<Operations['linkShard']>,
): CopiedFile[] {
  const { ports, setup, blocks, manifests } = state
  const files = [
    ...linkShardFiles(ports.disk, setup.dataDirectory, shard, directory),
    ...blocks.linkTo(shard, directory),
    ...offerOlderProgress(ports.disk, directory, manifests.of(shard).deletedUntil),
  ]
  if (withManifest)
    return [
      ...files,
      { name: 'shard/manifest', bytes: writeManifest(ports.disk, `${directory}/shard`, manifests.of(shard)) },
    ]
  // An older release takes no manifest, so it would not learn of losses, and would take the copy for complete. A
  // covered loss does not count, because an intact foreign block has its samples.
  refuseLosses(manifests.losses.filter((loss) => loss.shard === shard && loss.isCovered !== true))
  return files
}

/**
 * Splits a shard, which has the series whose hash modulo its modulus equals its number. With the doubled `modulus`, it
 * keeps half of them, and the rest belong to the new shard `child`. Returns whether the child's files were created,
 * which a null `child` skips.
 */
function split(state: WorkerState, { shard: id, modulus, child }: RequestOf<Operations['split']>): boolean {
  const { shards, blocks, hinted, ports, setup } = state
  assert(child === null || child === id + modulus / 2, `shard ${child} is not the child of ${id} at modulus ${modulus}`)
  const shard = shards.get(id)
  if (shard === undefined) throw new PromhiveError('UNAVAILABLE', `cannot split shard ${id}: it has been dropped`)
  if (!saveNow(state, shard))
    throw new PromhiveError('UNAVAILABLE', `cannot split shard ${id}: its snapshot cannot be written`)

  const own = [...blocks.of(id)].filter(({ meta }) => !isForeign(meta))
  // A replica that replays a split from an older snapshot may have blocks that already lack the child's series. A
  // block's `generation` is the shard's modulus when the block was written.
  const hasChild = child !== null && own.every(({ meta }) => meta.shard!.generation < modulus)
  if (hasChild)
    linkChild(
      ports.disk,
      setup.dataDirectory,
      { shard: id, blocks: own, manifest: state.manifests.of(id), hive: setup.hive },
      child,
    )

  // Until `saveSplit`, a crash would undo the split, so compaction must keep the child's series
  state.compaction.unsavedSplits.add(shard)
  narrowShard(shard, modulus)
  hinted.narrow(shard)
  return hasChild
}

/** Writes a snapshot, after finishing the cuts that would hold it up; false if this fails. */
function saveNow({ cuts, save }: WorkerState, shard: Shard): boolean {
  cuts.finish(shard)
  return save(shard)
}

/**
 * The start of the oldest window that has samples in the head. Late samples, which are cut after the rest of their
 * window, move it back by one window at most, so that a backfill does not stop all uploads.
 */
function uncutFromMs({ id, head, minTime, windowStart }: Shard): number {
  if (minTime === Infinity) return Infinity
  return head.outOfOrder.oldestTime(id) < windowStart ? windowStart - head.options.chunkRangeMs : windowStart
}

/** The number of series and chunks in the given shards. In a hive, other nodes report the remaining shards. */
function sizeOf(head: Head, shards: Uint8Array): Pick<WorkerStatus, 'series' | 'chunks'> {
  const members = selectSeries(head, [], shards)
  let chunks = 0
  for (const series of members) {
    // The chunk that is still being appended to, if the series has one
    if (head.openFrom(series) < Infinity) chunks++
    // A link is the index of a chunk plus 1, and 0 ends the list
    for (let link = head.newestChunk[series]!; link !== 0; link = head.chunks.previous[link - 1]!) chunks++
  }
  return { series: members.length, chunks }
}

function status(state: WorkerState): WorkerStatus {
  const { head, exemplars: ring, shards, blocks } = state
  return {
    series: head.live,
    seriesCreated: head.seriesCreated,
    seriesRemoved: head.seriesRemoved,
    staleSeries: staleSeries(head),
    ...histogramCounts(head),
    chunks: head.chunks.live + openChunks(head),
    chunksCreated: head.chunksCreated,
    chunksRemoved: head.chunksRemoved,
    minTime: smallest(Array.from(shards.values(), (shard) => shard.minTime)),
    blocksFromMs: smallest(blocks.parts().map((part) => part.minTime)),
    maxTime: head.maxTime,
    ...state.counters,
    replicaChanges: head.replicas.changes,
    headMemory: head.memory,
    chunkBytes: head.chunks.chunkBytes,
    labelPairs: head.pairs.size,
    exemplars: ring.size,
    exemplarSeries: ring.series,
    exemplarsAppended: ring.appended,
    exemplarsOutOfOrder: ring.outOfOrder,
    exemplarCapacity: ring.capacity,
    exemplarsFromMs: ring.oldestMs,
    applied: Array.from(shards, ([shard, { applied }]) => ({ shard, applied })),
    filesDamaged: state.damage.found + state.manifests.filesDamaged,
    families: [...blocks.metrics(), ...state.families()],
  }
}

type RewriteOperation =
  | 'rewriteHold'
  | 'startRewrite'
  | 'startExpiryCheck'
  | 'rewriteState'
  | 'expiringBlocks'
  | 'dropExpiredBlock'
  | 'countArrivals'

/**
 * The handlers for rewriting blocks, one at a time: to convert them to the more compact (dense) format, or drop expired
 * samples.
 */
function rewriteRequests({ blocks, compaction: { rewrites } }: WorkerState): Handlers<RewriteOperation> {
  const done = { body: null }
  return {
    // Why the block cannot be rewritten now; null if it can
    rewriteHold: (rewrite) => ({ body: rewrites.holdOf(rewrite) }),
    startRewrite: (rewrite) => {
      rewrites.start(rewrite)
      return done
    },
    startExpiryCheck: () => {
      rewrites.startCheck()
      return done
    },
    rewriteState: () => ({ body: rewrites.state }),
    expiringBlocks: () => ({ body: rewrites.expiring() }),
    dropExpiredBlock: ({ ulid }) => ({ body: rewrites.dropExpired(ulid) }),
    // Arrivals are blocks from a join, backfill, import or restore, which retention rules spare until a delay has
    // passed. This advances that delay and reports the blocks. With null, it only reports
    countArrivals: (announcement) => {
      const { arrivals } = blocks
      if (announcement !== null) arrivals.count(announcement)
      const waiting = arrivals.all().map(({ startMs, endMs, announced }) => ({ startMs, endMs, announced }))
      const settled = blocks.foreign().filter(({ meta }) => !arrivals.isWaiting(meta))
      return { body: { waiting, settledForeignBlocks: settled.map(({ meta }) => meta.ulid) } }
    },
  }
}
