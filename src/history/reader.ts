// Reads series from a bucket for a query: chooses the blocks, gives the series the labels that users see,
// and reports what could not be read.
import type { Cancellation } from '../base/cancel.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import { labelPairs, labelsFrom, labelsKey, labelValue, withoutLabels, type Labels } from '../model/labels.ts'
import type { Matcher } from '../model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../model/matching.ts'
import { SampleColumns } from '../model/samples.ts'
import { PageCache } from '../tsdb/block/pages.ts'
import { decodeChunk } from '../tsdb/chunks/decode.ts'
import { RemoteBlock } from './blocks/reader.ts'
import type { HistoryBlock } from './blocks/description.ts'
import { coverRange, type BlockPart, type TimeRange } from './cover.ts'
import { type Aggregate, decodeDownsampled, downsampledEncoding } from './downsampling/downsampled.ts'
import type { Fetcher } from './fetcher.ts'
import { GatheredSeries, type HistorySeries } from './gathered-series.ts'
import { inParallel } from './in-parallel.ts'
import { spread } from './downsampling/spread.ts'
import { thinOut, type LookedAt } from './thinning.ts'

/** A selector with the closed range of time that it reads. */
export type HistorySelector = TimeRange &
  Readonly<{
    matchers: readonly Matcher[]
    /** Which samples the query reads; null: all. */
    lookedAt: LookedAt | null
    /** Coarsest resolution that may be read. */
    resolutionMaxMs: number
    /** Which value of each window is read where samples are downsampled. */
    aggregate: Aggregate
  }>
export type HistoryRequest = Readonly<{
  selectors: readonly HistorySelector[]
  /** This server's samples are read from the bucket up to here; later ones are in its own storage. */
  ownUntilMs: number
  samplesMax: number
  /** Samples that have not been read by then are missing from the answer. */
  timeoutMs: number
  /** Only labels are wanted: the series have no samples. */
  labelsOnly?: boolean
}>
/** `isGone`: the block is no longer in the bucket. */
export type MissingPart = TimeRange & Readonly<{ why: string; isGone?: boolean }>
/** Each list has one entry for each selector. */
export type HistoryResponse = Readonly<{
  series: readonly (readonly HistorySeries[])[]
  missing: readonly (readonly MissingPart[])[]
  /**
   * Time up to which this server's samples are downsampled.
   * Samples of that time from its own storage must be left out, or they count twice. −∞: none are.
   */
  coarseUntilMs: readonly number[]
}>

/** `name` null: the names themselves. `matchers` []: of all series. */
export type LabelRequest = TimeRange &
  Readonly<{ name: string | null; matchers: readonly (readonly Matcher[])[]; ownUntilMs: number; timeoutMs: number }>
export type LabelResponse = Readonly<{ texts: readonly string[]; missing: readonly MissingPart[] }>

export type HistoryIdentity = Readonly<{
  /** This server's external labels. Its own history is shown without them, so that old and new samples are one series. */
  externalLabels: Labels
  /** Labels that distinguish servers which scrape the same targets. Their series are merged. */
  replicaLabels: readonly string[]
}>

/** A server with blocks in the bucket. */
type Source = Readonly<{
  isOwn: boolean
  /** The labels of the source that its series are shown with. */
  added: Labels
  /** All external labels of the source, so that queries can select a replica. */
  labels: Labels
  blocks: readonly HistoryBlock[]
  replica: number
  /** Whether other sources have the same series. */
  hasReplicas: boolean
}>
type Part = Readonly<{ selector: number; source: Source; part: BlockPart; matchers: readonly CompiledMatcher[] }>

const openBlocksMax = 64
const pageCacheBytes = 32 << 20
/** Blocks read in parallel; each holds the chunks of one batch in memory. */
const partsAtOnce = 12

export class HistoryReader {
  readonly #fetcher: Fetcher
  #identity: HistoryIdentity
  readonly #cache = new PageCache(pageCacheBytes)
  /** Least recently used first. */
  readonly #open = new Map<string, Promise<RemoteBlock>>()
  #sources: readonly Source[] = []

  constructor(fetcher: Fetcher, identity: HistoryIdentity) {
    this.#fetcher = fetcher
    this.#identity = identity
  }

  /** Takes effect with the next call of `use`. */
  identify(identity: HistoryIdentity): void {
    this.#identity = identity
  }

  /** Sets the blocks to read from now on. */
  use(blocks: readonly HistoryBlock[]): void {
    const { externalLabels, replicaLabels } = this.#identity
    const replicas = new Set(replicaLabels)
    const shown = (labels: Labels): string => labelsKey(withoutLabels(labels, replicas))
    const own = shown(externalLabels)
    const bySource = [...Map.groupBy(blocks, ({ labels }) => labels).entries()]
    // this server's own series come first, as in queries over newer samples
    bySource.sort(([a], [b]) => Number(labelsKey(b) === labelsKey(externalLabels)) - Number(labelsKey(a) === labelsKey(externalLabels)))
    this.#sources = bySource.map(([labels, theirs], replica) => {
      const isOwn = shown(labels) === own
      const hasReplicas = bySource.some(([other]) => other !== labels && shown(other) === shown(labels))
      return { isOwn, added: isOwn ? [] : withoutLabels(labels, replicas), labels, blocks: theirs, replica, hasReplicas }
    })
    const names = new Set(blocks.map(({ ulid }) => ulid))
    for (const ulid of this.#open.keys()) if (!names.has(ulid)) this.#close(ulid)
    this.#fetcher.files.forget((key) => !names.has(key.slice(0, 26)))
  }

  /** The end of this server's samples in the bucket, or of all other servers' samples; −∞ if there are none. */
  endMs(ofThisServer: boolean): number {
    let end = -Infinity
    for (const { isOwn, blocks } of this.#sources)
      if (isOwn === ofThisServer) for (const { maxTime } of blocks) end = Math.max(end, maxTime)
    return end
  }

  /** Samples that cannot be read are listed in `missing`. @throws QUERY_LIMIT, and BAD_REQUEST for a bad pattern. */
  async read(question: HistoryRequest, signal: Cancellation): Promise<HistoryResponse> {
    const { selectors, samplesMax, labelsOnly = false } = question
    const gathered = selectors.map(() => new GatheredSeries())
    const check = (): void => {
      if (gathered.reduce((sum, { samples }) => sum + samples, 0) > samplesMax)
        throw new PromhiveError('QUERY_LIMIT', 'query processing would load too many samples into memory in query execution')
    }
    const missing = selectors.map((): MissingPart[] => [])
    const parts = selectors.flatMap((selector, i) => this.#partsOf(selector, i, question.ownUntilMs))
    await inParallel(parts, partsAtOnce, async (one) => {
      const { startMs, endMs } = one.part
      try {
        await this.#readPart(one, selectors[one.selector]!, gathered[one.selector]!, labelsOnly, signal, check)
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError) || thrown.code === 'QUERY_LIMIT') throw thrown
        missing[one.selector]!.push({ startMs, endMs, why: whyOf(thrown), ...(thrown.code === 'NOT_FOUND' && { isGone: true }) })
      }
    })
    const coarseUntilMs = selectors.map((_, i) =>
      parts.reduce(
        (end, { selector, source, part }) =>
          selector === i && source.isOwn && part.block.resolutionMs > 0 ? Math.max(end, part.endMs + 1) : end,
        -Infinity,
      ),
    )
    if (labelsOnly) {
      const nothing = { times: new Float64Array(0), values: new Float64Array(0), histograms: null, weights: null }
      return { series: gathered.map((found) => found.labels().map((labels) => ({ labels, ...nothing }))), missing, coarseUntilMs }
    }
    return { series: gathered.map((found, i) => found.packed(selectors[i]!.lookedAt)), missing, coarseUntilMs }
  }

  /** Label names, or the values of one: in the range, of all series, or only of series that match any of the selectors. */
  async labelTexts({ name, matchers, startMs, endMs, ownUntilMs }: LabelRequest, signal: Cancellation): Promise<LabelResponse> {
    const texts = new Set<string>()
    const missing: MissingPart[] = []
    const range = { startMs, endMs, lookedAt: null, resolutionMaxMs: Infinity, aggregate: 'average' } as const
    const selectors = matchers.length === 0 ? [{ ...range, matchers: [] }] : matchers.map((one) => ({ ...range, matchers: one }))
    const parts = selectors.flatMap((selector, i) => this.#partsOf(selector, i, ownUntilMs))
    const note = (labels: Labels): void => {
      for (const [label, value] of labelPairs(labels)) {
        if (name === null) texts.add(label)
        else if (name === label) texts.add(value)
      }
    }
    await inParallel(parts, partsAtOnce, async ({ part, source, matchers: left }) => {
      try {
        const block = await this.#opened(part.block, signal)
        const added = name === null ? '' : labelValue(source.added, name)
        if (left.length > 0)
          await this.#using(block, () => block.read(left, part, false, signal, (labels) => note(withAdded(labels, source.added))))
        else {
          note(source.added)
          if (added === '') for (const text of block.labelTexts(name)) texts.add(text)
        }
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError) || thrown.code === 'QUERY_LIMIT') throw thrown
        missing.push({ startMs: part.startMs, endMs: part.endMs, why: whyOf(thrown) })
      }
    })
    return { texts: [...texts], missing }
  }

  close(): void {
    for (const ulid of this.#open.keys()) this.#close(ulid)
  }

  #partsOf({ matchers, startMs, endMs, resolutionMaxMs }: HistorySelector, selector: number, ownUntilMs: number): Part[] {
    const compiled = compileMatchers(matchers)
    return this.#sources.flatMap((source) => {
      const range = { startMs, endMs: source.isOwn ? Math.min(endMs, ownUntilMs - 1) : endMs }
      if (range.startMs > range.endMs) return []
      // a label of the source is on all of its series; those of this server are not shown
      const labels = source.isOwn ? [] : source.labels
      const left = compiled.filter(({ name }) => labelValue(labels, name) === '')
      if (!compiled.every((matcher) => left.includes(matcher) || matcher.matches(labelValue(labels, matcher.name)))) return []
      return coverRange(source.blocks, range, resolutionMaxMs).map((part) => ({ selector, source, part, matchers: left }))
    })
  }

  async #readPart(
    { source, part, matchers }: Part,
    { lookedAt, aggregate }: HistorySelector,
    into: GatheredSeries,
    labelsOnly: boolean,
    signal: Cancellation,
    check: () => void,
  ): Promise<void> {
    const block = await this.#opened(part.block, signal)
    const columns = new SampleColumns()
    const { resolutionMs } = part.block
    const isCounter = resolutionMs > 0 && aggregate === 'counter'
    await this.#using(block, () =>
      block.read(matchers, part, !labelsOnly, signal, (labels, chunks) => {
        columns.clear()
        for (const chunk of chunks) {
          const data = chunk.subarray(1)
          if (chunk[0] === downsampledEncoding) decodeDownsampled(data, aggregate, part.startMs, part.endMs, columns)
          else decodeChunk(chunk[0]!, data, part.startMs, part.endMs, columns)
        }
        if (lookedAt !== null && resolutionMs > 0) spread(columns, lookedAt, resolutionMs, isCounter)
        if (lookedAt !== null && !source.hasReplicas) thinOut(columns, lookedAt)
        into.add(withAdded(labels, source.added), source.replica, part.block.minTime, columns, isCounter)
        check()
      }),
    )
  }

  async #using(block: RemoteBlock, read: () => Promise<void>): Promise<void> {
    block.use(1)
    try {
      await read()
    } finally {
      block.use(-1)
    }
  }

  #opened(block: HistoryBlock, signal: Cancellation): Promise<RemoteBlock> {
    const { ulid } = block
    let open = this.#open.get(ulid)
    if (open === undefined) {
      open = RemoteBlock.open(block, this.#fetcher, this.#cache, signal)
      const opening = open
      open.catch(() => void (this.#open.get(ulid) === opening && this.#open.delete(ulid)))
    } else this.#open.delete(ulid)
    this.#open.set(ulid, open)
    if (this.#open.size > openBlocksMax) this.#close(this.#open.keys().next().value!)
    return open
  }

  #close(ulid: string): void {
    const open = this.#open.get(ulid)
    this.#open.delete(ulid)
    open?.then(
      (block) => block.close(),
      () => {},
    )
  }
}

/** Why samples are missing. An aborted read means a timeout here, because a canceled query gets no answer. */
function whyOf(thrown: PromhiveError): string {
  return thrown.code === 'QUERY_CANCELED' ? 'the bucket did not give them in time' : messageOf(thrown)
}

/** Labels of the source win over those of the series, as in Thanos. */
function withAdded(labels: Labels, added: Labels): Labels {
  return added.length === 0 ? labels : labelsFrom(new Map([...labelPairs(labels), ...labelPairs(added)]))
}
