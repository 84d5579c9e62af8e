// Reads a block, of Prometheus or of Promhive.
// Its index is read through a page cache. Each section, series and chunk is checked when it is read.
// Damage leads to an error that names file and offset, never to a wrong answer, unless a caller has set `isDamaged`.
//
// A `ref` identifies a series in the index. Reading a series fills `seriesEntry` with its labels and its list of
// chunks. A summary (summary.ts) is a few cached samples that stand in for whole chunks in queries with long windows.
//
// A dense block has floats in Promhive's own encoding. The version of its index says so, and must agree with meta.json.
import { assert } from '../../../core/base/assert.ts'
import { covers, overlapsAny, type Interval } from '../../../core/base/time/intervals.ts'
import { hourMs } from '../../../core/base/time/units.ts'
import { forgetResets } from '../../../core/model/histogram-reset.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { type Matcher, matchersKey } from '../../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../../core/model/matching.ts'
import { joinRuns, RunsBuilder, type Runs } from '../../../core/model/runs/sample-runs.ts'
import { lastWindowEnd, moveSample, nextWindowStart } from '../../../core/model/samples.ts'
import type {
  SampleColumns,
  SelectHints,
  SelectQuery,
  SeriesOutline,
  SeriesSet,
  SeriesSource,
  StepWindows,
  SummaryKind,
} from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { fewSeries, type IdList, labelIdReader, type LabelIds } from '../../../core/model/label-ids.ts'
import { KnownPostings, noSeries, type IndexSelection } from '../index/known-postings.ts'
import { valuesOfSeries } from '../index/label-values.ts'
import { IndexReader, SeriesEntry } from '../index/reader.ts'
import { selectPostings } from '../index/select.ts'
import type { ChunkData } from '../chunks/encode.ts'
import { ChunkSegmentsReader, noEncoding } from './chunk-segments.ts'
import { corrupt, damagedFileOf, fileStart } from './corrupt.ts'
import { type BlockMeta, isDense, metaFile, readMeta, writeMeta } from './meta.ts'
import { type PageCache, PagedFile } from './pages.ts'
import type { SummaryTable } from './summary-cache.ts'
import { readTombstones, type Tombstones, writeTombstones } from './tombstones.ts'

/** Shorter windows hardly ever contain a whole chunk. */
const summarizedMsMin = hourMs

const ulidLikePattern = /^[0-9A-Z]{26}$/
const indexVersionOffset = 4
/** In place of a chunk's reference: the series has more than one chunk in the range. */
const severalChunks = -1

type ReadRange = { startMs: number; endMs: number; windows: StepWindows | null; summaries: SummaryTable | null }

let nextReaderId = 0

export class BlockReader implements SeriesSource {
  /** Unique within the thread, for keys of caches. A block that is opened again gets a new one. */
  readonly id = nextReaderId++
  readonly path: string
  readonly index: IndexReader
  readonly chunks: ChunkSegmentsReader
  readonly #disk: Disk
  readonly #indexFile: PagedFile
  /** Caches the series that selectors have found. */
  readonly #postings: KnownPostings
  #meta: BlockMeta
  #tombstones: Tombstones
  #hasUnsavedTombstones = false
  /**
   * Makes reads skip what is damaged instead of failing. Whoever sets it must warn that their results are incomplete.
   */
  isDamaged = false

  /**
   * Reads meta.json, tombstones, and header and table of contents of the index. Throws STORAGE_CORRUPT, NOT_FOUND.
   * @param foreignEncoding a further chunk encoding to accept, such as that of downsampled blocks. Only `chunksOf` can
   * return such chunks.
   */
  static open(disk: Disk, cache: PageCache, path: string, foreignEncoding = noEncoding): BlockReader {
    return new BlockReader(disk, cache, path, foreignEncoding)
  }

  private constructor(disk: Disk, cache: PageCache, path: string, foreignEncoding: number) {
    this.path = path
    this.#disk = disk
    this.#meta = readMeta(disk, path)
    const name = path.slice(path.lastIndexOf('/') + 1)
    // A directory that is named by a ULID must contain that block
    if (ulidLikePattern.test(name) && name !== this.#meta.ulid) {
      throw corrupt(`${path}/${metaFile}`, fileStart, `it describes block ${this.#meta.ulid}`)
    }

    this.#tombstones = readTombstones(disk, path)
    // Lost tombstones would bring back deleted samples. Only blocks of Promhive's shards are checked
    const mustHaveTombstones = this.#meta.stats.numTombstones > 0 && this.#meta.shard !== null
    if (mustHaveTombstones && this.#tombstones.count === 0)
      throw corrupt(`${path}/tombstones`, fileStart, 'the tombstones that meta.json counts are missing')

    this.#indexFile = new PagedFile(disk, cache, `${path}/index`)
    try {
      this.index = new IndexReader(this.#indexFile)
      if (this.index.isOfDenseBlock !== isDense(this.#meta))
        throw corrupt(`${path}/index`, indexVersionOffset, 'its version does not match the format in meta.json')
      this.#postings = new KnownPostings(this.index)
      this.chunks = new ChunkSegmentsReader(disk, cache, `${path}/chunks`, foreignEncoding)
    } catch (thrown) {
      this.#indexFile.close()
      throw thrown
    }
  }

  get meta(): BlockMeta {
    return this.#meta
  }

  get tombstones(): Tombstones {
    return this.#tombstones
  }

  /** Size of all files of the block. */
  get sizeBytes(): number {
    let bytes = this.chunks.sizeBytes
    for (const name of this.#disk.list(this.path)) {
      const stat = this.#disk.stat(`${this.path}/${name}`)
      if (!stat.isDirectory) bytes += stat.sizeBytes
    }
    return bytes
  }

  /**
   * Series that have a chunk in the closed range with samples that are not deleted, sorted by labels.
   * Throws STORAGE_CORRUPT; BAD_REQUEST for an invalid pattern.
   */
  select(query: SelectQuery): BlockSeriesSet {
    return this.selectCompiled(compileMatchers(query.matchers), query.startMs, query.endMs, query)
  }

  selectCompiled(
    matchers: readonly CompiledMatcher[],
    startMs: number,
    endMs: number,
    hints: SelectHints = {},
  ): BlockSeriesSet {
    const range: ReadRange = { startMs, endMs, windows: hints.windows ?? null, summaries: null }
    if (endMs < this.#meta.minTime || startMs >= this.#meta.maxTime) return new BlockSeriesSet(this, noSeries, range)

    const selection = this.#selection(matchers)
    const found = selection.refs
    if (found.length === 0) return new BlockSeriesSet(this, selection, range)
    if (hints.summary) range.summaries = this.#summariesOf(matchers, hints.summary, found, range)

    // Every series of a block has a chunk in it. So if the whole block is wanted, no series needs to be read
    if (this.#isWithin(startMs, endMs) && this.#tombstones.count === 0)
      return new BlockSeriesSet(this, selection, range)

    // Keeps the series with a chunk in the range. If that is their only one, notes it to save a second lookup
    const kept = new Uint32Array(found.length)
    const onlyChunks = new Float64Array(found.length)
    let keptCount = 0
    for (const ref of found) {
      this.index.series(ref, seriesEntry, startMs, endMs)
      if (!this.#hasChunk(this.#tombstones.of(ref), startMs, endMs)) continue
      onlyChunks[keptCount] = seriesEntry.chunkCount === 1 ? seriesEntry.chunkRefs[0]! : severalChunks
      kept[keptCount++] = ref
    }
    const keptSelection = keptCount === found.length ? selection : { refs: kept.subarray(0, keptCount) }
    return new BlockSeriesSet(this, keptSelection, range, onlyChunks)
  }

  /** Counts the matching series of the whole block, and says whether all have only floats, without reading samples. */
  outlineCompiled(matchers: readonly CompiledMatcher[]): SeriesOutline {
    const series = this.#selection(matchers).refs.length
    // Only meta.json tells the kinds of samples without reading chunks. An old Prometheus wrote no number of floats
    // there, so its blocks count as having histograms
    const { numSamples, numFloatSamples } = this.#meta.stats
    const blockHasOnlyFloats = numSamples > 0 && numFloatSamples === numSamples
    return { series, hasOnlyFloats: series === 0 || blockHasOnlyFloats }
  }

  #selection(matchers: readonly CompiledMatcher[]): IndexSelection {
    return this.isDamaged
      ? { refs: this.#selectReadable(() => selectPostings(this.index, matchers)) }
      : this.#postings.select(matchers)
  }

  /** Whether the whole block lies within the closed range. The block's `maxTime` is exclusive. */
  #isWithin(startMs: number, endMs: number): boolean {
    return startMs <= this.#meta.minTime && endMs >= this.#meta.maxTime - 1
  }

  /** The cached summaries for a selector; null if none can be used. */
  #summariesOf(
    matchers: readonly Matcher[],
    kind: SummaryKind,
    refs: Uint32Array,
    { startMs, endMs }: ReadRange,
  ): SummaryTable | null {
    if (this.isDamaged || endMs - startMs < summarizedMsMin) return null
    // All ranges that contain the block share one table. Other ranges get a table for each length, because they contain
    // different chunks and would overwrite the summaries of one another
    const window = this.#isWithin(startMs, endMs) ? 'all' : endMs - startMs
    return this.#indexFile.cache.summaries.table(this, `${kind} ${window} ${matchersKey(matchers)}`, kind, refs)
  }

  /** All series, sorted by labels. */
  allSeries(): Uint32Array {
    return this.#selectReadable(() => this.index.allPostings())
  }

  /** In a damaged block, leaves out the series whose labels cannot be read. */
  #selectReadable(select: () => Uint32Array): Uint32Array {
    if (!this.isDamaged) return select()
    const isIntact = (ref: number): boolean => this.#unlessDamaged(() => this.labelsOf(ref)) !== null
    return this.#unlessDamaged(select)?.filter(isIntact) ?? new Uint32Array(0)
  }

  #unlessDamaged<T>(read: () => T): T | null {
    try {
      return read()
    } catch (thrown) {
      return this.#ignoreKnownDamage(thrown)
    }
  }

  /** Ignores an error about a damaged file if `isDamaged` is set, and otherwise rethrows it. */
  #ignoreKnownDamage(thrown: unknown): null {
    if (!this.isDamaged || damagedFileOf(thrown) === null) throw thrown
    return null
  }

  /** Sorted label names of all series, or of those that match. */
  labelNames(matchers: readonly Matcher[] = []): string[] {
    return this.#unlessDamaged(() => this.#labelNames(matchers)) ?? []
  }

  #labelNames(matchers: readonly Matcher[]): string[] {
    if (matchers.length === 0) return this.index.table.names()
    const symbols = new Set<number>()
    for (const ref of this.#matching(matchers)) {
      this.index.seriesLabels(ref, seriesEntry)
      // The symbols of names and values alternate
      for (let k = 0; k < seriesEntry.labelCount * 2; k += 2) symbols.add(seriesEntry.symbols[k]!)
    }
    return this.index.symbols.sortedTexts(symbols)
  }

  /** Sorted values of a label, of all series or of those that match; at most `limit`, or all if that is 0. */
  labelValues(name: string, matchers: readonly Matcher[] = [], limit = 0): string[] {
    return this.#unlessDamaged(() => this.#labelValues(name, matchers, limit)) ?? []
  }

  #labelValues(name: string, matchers: readonly Matcher[], limit: number): string[] {
    const valuesMax = limit > 0 ? limit : Infinity
    if (matchers.length === 0) {
      // The values of an index of version 1 are not sorted, so all must be read
      const isSorted = this.index.version !== 1
      const values: string[] = []
      for (const [value] of this.index.table.values(name)) {
        if (isSorted && values.length >= valuesMax) break
        values.push(value)
      }
      return isSorted ? values : values.sort().slice(0, valuesMax)
    }

    if (this.index.table.valueCount(name) === 0) return []
    return valuesOfSeries(this.index, name, this.#matching(matchers)).slice(0, valuesMax)
  }

  /** The series that pass the matchers. The result must not be changed. */
  #matching(matchers: readonly Matcher[]): Uint32Array {
    return this.#postings.select(compileMatchers(matchers)).refs
  }

  /** Chunks of a series that overlap the closed range and are not completely deleted, as they are on disk. */
  chunksOf(ref: number, startMs: number, endMs: number): ChunkData[] {
    this.index.series(ref, seriesEntry, startMs, endMs)
    const deleted = this.#tombstones.of(ref)
    const out: ChunkData[] = []
    const { minTimes, maxTimes, chunkRefs, chunkCount } = seriesEntry
    for (let i = 0; i < chunkCount; i++) {
      const minTime = minTimes[i]!
      const maxTime = maxTimes[i]!
      if (covers(deleted, minTime, maxTime)) continue
      try {
        const bytes = this.chunks.read(chunkRefs[i]!, chunkRefs[chunkCount - 1]!)
        out.push({ encoding: this.chunks.encoding, minTime, maxTime, bytes })
      } catch (thrown) {
        this.#ignoreKnownDamage(thrown)
      }
    }
    return out
  }

  /** Returns a function that appends the ids of a series' label names and values, sorted by name. */
  idReader(ids: LabelIds): (ref: number, into: IdList) => void {
    const read = this.index.idReader(ids)
    return (ref, into) => {
      this.index.seriesLabels(ref, seriesEntry)
      read(seriesEntry, into)
    }
  }

  labelsOf(ref: number): Labels {
    this.index.seriesLabels(ref, seriesEntry)
    return this.index.labels(seriesEntry)
  }

  /**
   * Appends the samples of a series in the closed range, without deleted ones.
   * @param windows the time ranges that a query's steps read. Chunks between them are skipped, and others are decoded
   * only up to the end of their last window.
   */
  readSeries(
    ref: number,
    startMs: number,
    endMs: number,
    into: SampleColumns,
    windows: StepWindows | null = null,
  ): void {
    this.index.series(ref, seriesEntry, startMs, endMs)
    const deleted = this.#tombstones.of(ref)
    const { minTimes, maxTimes, chunkRefs, chunkCount } = seriesEntry
    for (let i = 0; i < chunkCount; i++) {
      const minTime = minTimes[i]!
      const maxTime = maxTimes[i]!
      const fromMs = windows === null ? startMs : Math.max(startMs, nextWindowStart(windows, minTime))
      if (fromMs > maxTime) continue
      if (deleted.length > 0 && covers(deleted, minTime, maxTime)) continue

      const toMs = windows === null ? endMs : Math.min(endMs, lastWindowEnd(windows, maxTime))
      const from = into.length
      this.#decode(chunkRefs[i]!, chunkRefs[chunkCount - 1]!, fromMs, toMs, into)
      if (deleted.length > 0 && overlapsAny(deleted, minTime, maxTime)) dropDeleted(into, from, deleted)
    }
  }

  /**
   * Like `readSeries`, for a series without deletions. If possible, a summary takes the place of the chunks that lie
   * wholly within the range. Returns whether a summary was used.
   */
  readSummary(ref: number, startMs: number, endMs: number, into: SampleColumns, summaries: SummaryTable): boolean {
    if (this.#isWithin(startMs, endMs) && summaries.read(ref, into)) return true
    this.index.series(ref, seriesEntry, startMs, endMs)
    const { minTimes, maxTimes, chunkCount } = seriesEntry
    if (chunkCount === 0) return false

    // The chunks [from, to) lie wholly within the range. Only the first and the last chunk can reach beyond it
    const isFirstPartial = minTimes[0]! < startMs
    const isLastPartial = maxTimes[chunkCount - 1]! > endMs
    const from = isFirstPartial ? 1 : 0
    const to = Math.max(from, isLastPartial ? chunkCount - 1 : chunkCount)
    const hasWholeChunks = from < to

    this.#decodeChunks(0, from, startMs, endMs, into)
    let hasSummary = hasWholeChunks && summaries.read(ref, into, minTimes[from], maxTimes[to - 1])
    if (hasWholeChunks && !hasSummary) {
      const first = into.length
      this.#decodeChunks(from, to, startMs, endMs, into)
      // No summary is kept if chunks reach beyond the block's range, as in blocks of an old Prometheus. The fast path
      // above assumes that a range which contains the block contains all its chunks
      if (minTimes[0]! >= this.#meta.minTime && maxTimes[chunkCount - 1]! < this.#meta.maxTime)
        hasSummary = summaries.keep(ref, into, first)
    }
    this.#decodeChunks(to, chunkCount, startMs, endMs, into)
    return hasSummary
  }

  /**
   * The runs of a series without deletions in the closed range. Those of its whole hours are cached, so that a range
   * which moves with the time finds them again.
   */
  readRuns(ref: number, startMs: number, endMs: number, scratch: SampleColumns): Runs {
    const fromMs = startMs <= this.#meta.minTime ? -Infinity : Math.ceil(startMs / hourMs) * hourMs
    const toMs = endMs >= this.#meta.maxTime ? Infinity : Math.floor((endMs + 1) / hourMs) * hourMs - 1
    const table = fromMs < toMs ? this.#indexFile.cache.summaries.runsTable(this, fromMs, toMs) : null
    if (table === null) return this.#decodeRuns(ref, startMs, endMs, scratch)

    const cached = table.runsOf(ref, () => this.#decodeRuns(ref, fromMs, toMs, scratch))
    if (fromMs <= startMs && toMs >= endMs) return cached
    const before = startMs < fromMs ? [this.#decodeRuns(ref, startMs, fromMs - 1, scratch)] : []
    const after = endMs > toMs ? [this.#decodeRuns(ref, toMs + 1, endMs, scratch)] : []
    return joinRuns([...before, cached, ...after])!
  }

  /** Of a steady chunk, this decodes only one sample. */
  #decodeRuns(ref: number, startMs: number, endMs: number, scratch: SampleColumns): Runs {
    this.index.series(ref, seriesEntry, startMs, endMs)
    const { minTimes, maxTimes, chunkRefs, chunkCount } = seriesEntry
    const lastRef = chunkRefs[chunkCount - 1]!
    const builder = new RunsBuilder()
    for (let i = 0; i < chunkCount; i++) {
      const minTime = minTimes[i]!
      const maxTime = maxTimes[i]!
      scratch.clear()
      let omitted = 0
      if (minTime < startMs || maxTime > endMs) this.chunks.decode(chunkRefs[i]!, lastRef, startMs, endMs, scratch)
      else omitted = this.chunks.decodeUnlessSteady(chunkRefs[i]!, lastRef, minTime, scratch)

      if (omitted === 0) builder.addSamples(scratch)
      else builder.add(minTime, maxTime, omitted + 1, scratch.values[0]!)
    }
    return builder.finish()
  }

  /** Decodes the chunks [from, to) of the series that was read last. */
  #decodeChunks(from: number, to: number, startMs: number, endMs: number, into: SampleColumns): void {
    for (let i = from; i < to; i++)
      this.#decode(seriesEntry.chunkRefs[i]!, seriesEntry.chunkRefs[to - 1]!, startMs, endMs, into)
  }

  /** Like `readSeries`, for a series of which only this chunk overlaps the range. Does not read the index. */
  readOnlyChunk(ref: number, chunkRef: number, startMs: number, endMs: number, into: SampleColumns): void {
    const from = into.length
    this.#decode(chunkRef, chunkRef, startMs, endMs, into)
    const deleted = this.#tombstones.of(ref)
    if (deleted.length > 0) dropDeleted(into, from, deleted)
  }

  /** Both refs are those of chunks. `lastRef` is the last one that the caller needs, so that one read fetches many. */
  #decode(ref: number, lastRef: number, startMs: number, endMs: number, into: SampleColumns): void {
    try {
      this.chunks.decode(ref, lastRef, startMs, endMs, into)
    } catch (thrown) {
      this.#ignoreKnownDamage(thrown)
    }
  }

  /**
   * Marks samples of matching series in the closed range as deleted. They are durable when this function returns.
   * If it throws, the samples are hidden as well, and the same call again makes the deletion durable.
   * @returns the number of series with deleted samples.
   */
  delete(matchers: readonly Matcher[], startMs: number, endMs: number): number {
    const affectedSeries = this.hide(matchers, startMs, endMs)
    this.#saveTombstones()
    return affectedSeries
  }

  /** Adds the tombstones of another copy of this block, and makes them durable. */
  addTombstones(other: Tombstones): void {
    const updated = this.#tombstones.copy()
    for (const [ref, intervals] of other.entries()) for (const interval of intervals) updated.add(ref, interval)
    this.#tombstones = updated
    this.#hasUnsavedTombstones = true
    this.#saveTombstones()
  }

  /** The tombstones on disk, if another program has overwritten those of this reader with others; otherwise null. */
  overwrittenTombstones(): Tombstones | null {
    if (this.#hasUnsavedTombstones || this.#tombstones.count === 0) return null
    if (!this.#disk.exists(`${this.path}/tombstones`)) return null
    const onDisk = readTombstones(this.#disk, this.path)
    return JSON.stringify(onDisk.entries()) === JSON.stringify(this.#tombstones.entries()) ? null : onDisk
  }

  #saveTombstones(): void {
    if (!this.#hasUnsavedTombstones) return
    const { tombstones } = this
    writeTombstones(this.#disk, this.path, tombstones)
    this.rewriteMeta({ ...this.#meta, stats: { ...this.#meta.stats, numTombstones: tombstones.count } })
    this.#hasUnsavedTombstones = false
  }

  /** Like `delete`, but only for as long as the block is open. Its files do not change. */
  hide(matchers: readonly Matcher[], startMs: number, endMs: number): number {
    if (endMs < this.#meta.minTime || startMs >= this.#meta.maxTime) return 0
    const found = selectPostings(this.index, compileMatchers(matchers))
    const updated = this.#tombstones.copy()
    let affectedSeries = 0
    for (const ref of found) {
      this.index.series(ref, seriesEntry)
      if (!this.#hasChunk(updated.of(ref), startMs, endMs)) continue
      const firstMs = seriesEntry.minTimes[0]!
      const lastMs = seriesEntry.maxTimes[seriesEntry.chunkCount - 1]!
      updated.add(ref, { minTime: Math.max(firstMs, startMs), maxTime: Math.min(lastMs, endMs) })
      affectedSeries++
    }
    if (affectedSeries === 0) return 0
    this.#tombstones = updated
    this.#hasUnsavedTombstones = true
    return affectedSeries
  }

  /** Replaces meta.json, for example to record a failed compaction. */
  rewriteMeta(meta: BlockMeta): void {
    assert(meta.ulid === this.#meta.ulid, 'meta.json of another block')
    writeMeta(this.#disk, this.path, meta)
    this.#meta = meta
  }

  /** Opens all files, so that they can be read completely even after they are removed. */
  hold(): void {
    this.#indexFile.hold()
    this.chunks.hold()
  }

  close(): void {
    this.#indexFile.cache.summaries.drop(this)
    this.#indexFile.close()
    this.chunks.close()
  }

  /** Whether the series that was read last has a chunk in the range that is not completely deleted. */
  #hasChunk(deleted: readonly Interval[], startMs: number, endMs: number): boolean {
    for (let i = 0; i < seriesEntry.chunkCount; i++) {
      const minTime = seriesEntry.minTimes[i]!
      const maxTime = seriesEntry.maxTimes[i]!
      const overlapsRange = maxTime >= startMs && minTime <= endMs
      if (!overlapsRange) continue
      const isDeleted = deleted.length > 0 && covers(deleted, minTime, maxTime)
      if (!isDeleted) return true
    }
    return false
  }
}

/** Shared by all blocks. It is filled and used within one call. */
const seriesEntry = new SeriesEntry()

export class BlockSeriesSet implements SeriesSet {
  /** Series references, ascending. This is also the order of their labels. */
  readonly refs: Uint32Array
  /** Sets with the same id have the same labels at each index. */
  readonly selectionId: number | undefined
  readonly #block: BlockReader
  readonly #range: ReadRange
  readonly #onlyChunks: Float64Array | null

  /**
   * @param onlyChunks for each series, the reference of its only chunk in the range, or `severalChunks`.
   * An instant query would otherwise spend more time on the series' list of chunks than on the one that it needs.
   */
  constructor(
    block: BlockReader,
    { refs, id }: IndexSelection,
    range: ReadRange,
    onlyChunks: Float64Array | null = null,
  ) {
    this.refs = refs
    this.selectionId = id
    this.#block = block
    this.#range = range
    this.#onlyChunks = onlyChunks
  }

  get length(): number {
    return this.refs.length
  }

  /** The series of this set that pass. */
  filtered(passes: (ref: number) => boolean): BlockSeriesSet {
    const keptMask = Uint8Array.from(this.refs, (ref) => Number(passes(ref)))
    const isKept = (_: number, index: number): boolean => keptMask[index] === 1
    const refs = this.refs.filter(isKept)
    return new BlockSeriesSet(this.#block, { refs }, this.#range, this.#onlyChunks?.filter(isKept))
  }

  labels(index: number): Labels {
    return this.#block.labelsOf(this.refs[index]!)
  }

  idReader(ids: LabelIds): (index: number, into: IdList) => void {
    // For a few series, looking up each text is cheaper than building a table of the index's symbols
    if (this.length <= fewSeries) return labelIdReader((index) => this.labels(index), ids)
    const read = this.#block.idReader(ids)
    return (index, into) => read(this.refs[index]!, into)
  }

  read(index: number, into: SampleColumns): void {
    into.clear()
    this.append(index, into)
  }

  /** Like `read`, but a summary may replace whole chunks. Returns whether it did. */
  readSummary(index: number, into: SampleColumns): boolean {
    const { startMs, endMs, summaries } = this.#range
    const block = this.#block
    const ref = this.refs[index]!
    into.clear()
    if (summaries !== null && !block.isDamaged && block.tombstones.of(ref).length === 0)
      return block.readSummary(ref, startMs, endMs, into, summaries)
    this.append(index, into)
    return false
  }

  runs(index: number, scratch: SampleColumns): Runs | null {
    const block = this.#block
    const ref = this.refs[index]!
    if (block.isDamaged || block.tombstones.of(ref).length > 0) return null
    return block.readRuns(ref, this.#range.startMs, this.#range.endMs, scratch)
  }

  /** Like `read`, but adds to what `into` holds. */
  append(index: number, into: SampleColumns): void {
    const { startMs, endMs, windows } = this.#range
    const chunkRef = this.#onlyChunks?.[index] ?? severalChunks
    if (chunkRef === severalChunks) this.#block.readSeries(this.refs[index]!, startMs, endMs, into, windows)
    else this.#block.readOnlyChunk(this.refs[index]!, chunkRef, startMs, endMs, into)
  }
}

/** Removes the samples in deleted intervals, from index `from` on. */
export function dropDeleted(columns: SampleColumns, from: number, deleted: readonly Interval[]): void {
  const { times, histograms } = columns
  let keptCount = from
  for (let i = from; i < columns.length; i++) {
    const time = times[i]!
    if (!overlapsAny(deleted, time, time)) moveSample(columns, i, keptCount++)
  }
  columns.length = keptCount
  if (histograms !== null) histograms.length = keptCount
  // The counter may have been reset at a deleted sample
  forgetResets(columns, from)
}
