// One query's access to a bucket: chooses the blocks for its selectors, keeps their indexes in the cache meanwhile, and reports what could
// not be read.
import type { Cancellation } from '../base/cancel.ts'
import { messageOf } from '../base/errors.ts'
import { labelPairs, labelsEqual, labelValue } from '../model/labels.ts'
import type { Matcher } from '../model/matcher.ts'
import { compileMatchers } from '../model/matching.ts'
import type { HistoryBlock } from './blocks/description.ts'
import type { RemoteBlock } from './blocks/reader.ts'
import { coverRange, overlap, without, type TimeRange } from './cover.ts'
import { inParallel } from './in-parallel.ts'
import { noteFailure, Selection, type SelectedPart } from './selection.ts'
import { matchersFor, partsAround, type Source } from './sources.ts'

export type ReadScope = Readonly<{
  /** This server's samples are read from the bucket before this time; later ones are in its own storage. */
  ownUntilMs: number
  /** Replaces the server's replica labels for this query; []: replicas are not merged. */
  replicaLabels?: readonly string[]
}>
/** Blocks from this time on may be missing from the list of the bucket. */
export type Unlisted = Readonly<{ fromMs: number; why: string }>

/** A selector with the closed range of time that it reads. */
export type HistorySelector = TimeRange &
  Readonly<{
    matchers: readonly Matcher[]
    /** Coarsest resolution that is read where there is a choice. */
    resolutionMaxMs: number
    /** Coarser blocks than this are not read even if there are no others. */
    resolutionLimitMs: number
    /** Whether downsampled points next to the range are needed, because their windows reach into it. */
    readsAround: boolean
  }>

/** Samples that cannot be read. `uncovered`: the parts of the range that no other replica has either. */
export type MissingPart = TimeRange & Readonly<{ why: string; uncovered: readonly TimeRange[] }>

/** `name` null: the names themselves. `matchers` []: of all series. */
export type LabelRequest = TimeRange & Readonly<{ name: string | null; matchers: readonly (readonly Matcher[])[] }>
export type LabelResponse = Readonly<{ texts: readonly string[]; missing: readonly MissingPart[] }>

const partsAtOnce = 12

export class Reading {
  readonly sources: readonly Source[]
  readonly ownUntilMs: number
  readonly #open: (block: HistoryBlock) => Promise<RemoteBlock>
  readonly #unlisted: Unlisted | null
  readonly #signal: Cancellation
  readonly #used: RemoteBlock[] = []
  #isClosed = false
  readonly #parts: (readonly SelectedPart[])[] = []

  /** @param open returns a block that is marked as in use. */
  constructor(
    sources: readonly Source[],
    { ownUntilMs }: ReadScope,
    unlisted: Unlisted | null,
    open: (block: HistoryBlock) => Promise<RemoteBlock>,
    signal: Cancellation,
  ) {
    this.sources = sources
    this.ownUntilMs = ownUntilMs
    this.#unlisted = unlisted
    this.#open = open
    this.#signal = signal
  }

  /** Whether a block has left the bucket since it was listed. */
  get isOutdated(): boolean {
    return this.#parts.some((parts) => parts.some(({ failure }) => failure?.code === 'NOT_FOUND'))
  }

  /** Lists the series of these sources. Throws BAD_REQUEST for a bad pattern, QUERY_CANCELED, and what `expect` throws (Selection.list). */
  async select(selector: HistorySelector, sources = this.sources, expect: (bytes: number) => void = () => {}): Promise<Selection> {
    const selection = new Selection(this.#partsOf(selector, sources), this.#signal)
    await selection.list(({ block }) => this.#opened(block), expect)
    return selection
  }

  /** What a selector lacks of these sources, once its parts have been read: failed parts, and blocks that are known to be damaged. */
  missing(selector: HistorySelector, parts: readonly SelectedPart[], sources = this.sources): MissingPart[] {
    const failed = parts.flatMap((part) =>
      part.failure === null ? [] : [{ source: part.source, range: part, why: messageOf(part.failure) }],
    )
    const damaged = this.#matching(selector, sources).flatMap((source) =>
      source.damaged.map(({ block, why }) => ({ source, range: { startMs: block.minTime, endMs: block.maxTime - 1 }, why })),
    )
    return [...failed, ...damaged].flatMap(({ source, range: whole, why }) => {
      const range = overlap(whole, this.#rangeOf(source, selector))
      if (range === null) return []
      const replicas = parts.filter(
        (part) => part.failure === null && part.source !== source && labelsEqual(part.source.group, source.group),
      )
      const covering: TimeRange[] = source.kind === 'partner' ? [...replicas, { startMs: this.ownUntilMs, endMs: Infinity }] : replicas
      const covered = covering.flatMap((one) => overlap(one, range) ?? []).sort((a, b) => a.startMs - b.startMs)
      return [{ ...range, why, uncovered: without(range, covered) }]
    })
  }

  /** The time of a range for which this server may have blocks that are not known, because the bucket could not be listed. */
  unlisted(whole: TimeRange): MissingPart[] {
    const range = this.#unlisted === null ? null : overlap(whole, { startMs: this.#unlisted.fromMs, endMs: this.ownUntilMs - 1 })
    return range === null ? [] : [{ ...range, why: this.#unlisted!.why, uncovered: [range] }]
  }

  /** The times of a selector's range that are left out, because they exist only in a resolution beyond its limit. */
  tooCoarse(selector: HistorySelector): TimeRange[] {
    if (selector.resolutionLimitMs === Infinity) return []
    return this.#matching(selector, this.sources).flatMap((source) => {
      const range = source.kind === 'other' ? selector : { ...selector, endMs: Math.min(selector.endMs, this.ownUntilMs - 1) }
      return coverRange(source.blocks, range, selector.resolutionLimitMs).filter(
        ({ block }) => block.resolutionMs > selector.resolutionLimitMs,
      )
    })
  }

  /** Label names, or the values of one: in the range, of all series, or only of series that match any of the selectors. */
  async labelTexts({ name, matchers, startMs, endMs }: LabelRequest): Promise<LabelResponse> {
    const texts = new Set<string>()
    const missing = this.unlisted({ startMs, endMs })
    const note = (labels: readonly string[]): void => {
      for (const [label, value] of labelPairs(labels)) {
        if (name === null) texts.add(label)
        else if (name === label) texts.add(value)
      }
    }
    const readPart = async (part: SelectedPart): Promise<void> => {
      const { added } = part.source
      const block = await this.#opened(part.block)
      const isAdded = name !== null && labelValue(added, name) !== ''
      if (part.matchers.length > 0)
        return block.select(part.matchers, part, this.#signal, (labels) => (note(added), isAdded || note(labels)))
      note(added)
      if (!isAdded) for (const text of await block.labelTexts(name, this.#signal)) texts.add(text)
    }
    for (const one of matchers.length === 0 ? [[]] : matchers) {
      const selector = labelSelector(one, { startMs, endMs })
      const sources = this.listedSources(selector)
      const parts = this.#partsOf(selector, sources)
      await inParallel(parts, partsAtOnce, (part) => readPart(part).catch((thrown: unknown) => noteFailure(part, thrown)))
      for (const part of this.missing(selector, parts, sources)) missing.push(part)
    }
    return { texts: [...texts], missing }
  }

  /** The sources for lists of series and labels. Where this server's storage has them, its partners' blocks are not opened. */
  listedSources({ startMs }: TimeRange): readonly Source[] {
    return startMs < this.ownUntilMs ? this.sources : this.sources.filter(({ kind }) => kind === 'other')
  }

  close(): void {
    this.#isClosed = true
    for (const block of this.#used.splice(0)) block.use(-1)
  }

  async #opened(description: HistoryBlock): Promise<RemoteBlock> {
    const block = await this.#open(description)
    this.#used.push(block)
    // A query that has failed does not wait for the blocks that it has begun to open
    if (this.#isClosed) this.close()
    return block
  }

  #matching({ matchers }: HistorySelector, sources: readonly Source[]): Source[] {
    const compiled = compileMatchers(matchers)
    return sources.filter((source) => matchersFor(source, compiled) !== null)
  }

  #rangeOf({ kind }: Source, { startMs, endMs }: TimeRange): TimeRange {
    return { startMs, endMs: kind === 'own' ? Math.min(endMs, this.ownUntilMs - 1) : endMs }
  }

  #partsOf(selector: HistorySelector, sources: readonly Source[]): SelectedPart[] {
    const { resolutionMaxMs, resolutionLimitMs, readsAround } = selector
    const compiled = compileMatchers(selector.matchers)
    const parts = sources.flatMap((source, rank) => {
      const matchers = matchersFor(source, compiled)
      const range = this.#rangeOf(source, selector)
      if (matchers === null || overlap(range, source) === null) return []
      const blocks = source.blocks.filter(({ resolutionMs }) => resolutionMs <= resolutionLimitMs)
      const isOwn = source.kind === 'own'
      const found = readsAround
        ? partsAround(blocks, range, isOwn ? this.ownUntilMs - 1 : Infinity, resolutionMaxMs)
        : coverRange(blocks, range, resolutionMaxMs)
      return found.map((part): SelectedPart => ({ ...part, source, replica: isOwn ? 0 : rank + 1, matchers, failure: null }))
    })
    this.#parts.push(parts)
    return parts
  }
}

/** A selector for labels alone, which the smallest blocks have as well. */
export function labelSelector(matchers: readonly Matcher[], { startMs, endMs }: TimeRange): HistorySelector {
  return { matchers, startMs, endMs, resolutionMaxMs: Infinity, resolutionLimitMs: Infinity, readsAround: false }
}
