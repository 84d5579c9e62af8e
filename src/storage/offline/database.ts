// Opens a data directory for the tools: its blocks, and the heads of Promhive and Prometheus. Changes nothing in it.
//
// A directory can have both heads, because Promhive can start on Prometheus' directory. It then imports Prometheus'
// head once, which is called the takeover.
import { PromhiveError } from '../../core/base/errors.ts'
import { compareLabels, labelsEqual, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'
import { SampleColumns } from '../../core/model/samples.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readOnlyDisk } from '../../core/ports/read-only-disk.ts'
import { parseMetricSelector, printProblem } from '../../promql/parse/parse.ts'
import { openBlocks } from '../tsdb/block/directory.ts'
import { PageCache } from '../tsdb/block/pages.ts'
import { BlockReader } from '../tsdb/block/reader.ts'
import { isUlid, ulidTimeMs } from '../tsdb/block/ulid.ts'
import { copySample } from '../tsdb/chunks/encode.ts'
import { mergeInto } from '../tsdb/query/merged-source.ts'
import { importHead } from '../tsdb/wal-import/import-head.ts'
import type { Decompressors } from '../tsdb/wal-import/log.ts'
import { wholeBlocks } from '../tsdb/wal-import/whole-blocks.ts'
import { isTakenOver } from '../data-directory/takeover.ts'
import { namesOfFiles, OwnHead } from './head.ts'

const cacheBytes = 64 * 1024 * 1024
const attemptsMax = 2
const initialSeriesCapacity = 8
const anySeries: readonly Matcher[] = [{ name: '__name__', kind: '=~', value: '.*' }]

function requireDirectory(disk: Disk, path: string): void {
  if (!disk.exists(path))
    throw new PromhiveError('NOT_FOUND', `opening the db dir: stat ${path}: no such file or directory`)
}

type OnDamagedBlock = (message: string) => void
/** `isGone`: the cause is a missing file. */
type HeadProblem = Readonly<{ message: string; isGone: boolean }>

/**
 * All blocks, sorted by start. Without `onDamaged`, throws for a damaged block, unless it was compacted into another
 * one.
 */
export function openAllBlocks(disk: Disk, path: string, onDamaged?: OnDamagedBlock): BlockReader[] {
  requireDirectory(disk, path)
  const { blocks, broken } = openBlocks(disk, new PageCache(cacheBytes), path)
  const messages = broken.map(({ ulid, error }) => `corrupted block ${ulid}: ${error.message}`)
  for (const message of messages) onDamaged?.(message)
  if (broken.length === 0 || onDamaged !== undefined) return blocks

  for (const block of blocks) block.close()
  // A running server may just have removed the block. NOT_FOUND lets `ToolDatabase.open` try again
  const isGone = broken.some(({ error }) => error.code === 'NOT_FOUND')
  throw new PromhiveError(isGone ? 'NOT_FOUND' : 'STORAGE_CORRUPT', messages.join('\n'), {
    blocks: broken.map(({ ulid }) => ulid),
  })
}

/** The block with this name; '' is the newest by name. */
export function openOneBlock(disk: Disk, path: string, blockId: string): BlockReader {
  requireDirectory(disk, path)
  const name = blockId === '' ? newestBlockName(disk, path) : blockId
  if (!disk.exists(`${path}/${name}`)) throw new PromhiveError('NOT_FOUND', `invalid block ID ${name}`)
  return BlockReader.open(disk, new PageCache(cacheBytes), `${path}/${name}`)
}

function newestBlockName(disk: Disk, path: string): string {
  const names = disk.list(path).filter(isUlid)
  if (names.length === 0) throw new PromhiveError('NOT_FOUND', 'no blocks found')
  return names.reduce((newest, name) => (ulidTimeMs(name) > ulidTimeMs(newest) ? name : newest))
}

/** The matchers of a selector on the command line. Throws BAD_REQUEST. */
export function readSelector(text: string): readonly Matcher[] {
  const { matchers, problems } = parseMetricSelector(text)
  if (matchers === null || problems.length > 0) throw new PromhiveError('BAD_REQUEST', printProblem(text, problems[0]!))
  return matchers
}

/**
 * A selected series. `read` replaces the content of `into` by its samples in the selected range, and must be called
 * before the iteration moves on.
 */
export type ToolSeries = Readonly<{ labels: Labels; read(into: SampleColumns): void }>

/**
 * A data directory of Prometheus or Promhive, with its blocks and heads. It is only read, and a server may be using it.
 */
export class ToolDatabase {
  readonly blocks: readonly BlockReader[]
  /** The series in Prometheus' head, sorted by labels. */
  readonly #prometheusSeries: readonly HeadSeries[]
  /** Null if no Promhive has used the directory. */
  readonly #promhiveHead: OwnHead | null
  /** Problems of the heads. */
  readonly damages: readonly string[]

  /**
   * Reads the heads of Promhive and Prometheus, if they exist. The head of Prometheus is read from the end of the
   * newest block on, and not at all if Promhive has taken it over. If files disappear meanwhile, tries once more; then
   * throws UNAVAILABLE.
   */
  static async open(
    disk: Disk,
    path: string,
    decompress: Decompressors,
    onDamagedBlock?: OnDamagedBlock,
  ): Promise<ToolDatabase> {
    requireDirectory(disk, path)
    const readOnly = readOnlyDisk(disk)
    for (let attempt = 1; ; attempt++) {
      const filesBefore = namesOfFiles(readOnly, path)
      const problems: HeadProblem[] = []
      let database: ToolDatabase | null = null
      let failure: PromhiveError | null = null
      try {
        database = await ToolDatabase.#open(readOnly, path, decompress, problems, onDamagedBlock)
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError) || thrown.code !== 'NOT_FOUND') throw thrown
        failure = thrown
      }

      // Another attempt helps only if a file was missing and a running server has changed the directory meanwhile
      const foundAllFiles = failure === null && !problems.some(({ isGone }) => isGone)
      if (foundAllFiles || namesOfFiles(readOnly, path) === filesBefore) {
        if (database === null) throw failure!
        return database
      }

      database?.close()
      if (attempt === attemptsMax) {
        const reason = failure?.message ?? problems.find(({ isGone }) => isGone)!.message
        throw new PromhiveError(
          'UNAVAILABLE',
          `cannot read ${path}: files come and go while it is read, try again: ${reason}`,
          { path },
        )
      }
    }
  }

  /** One attempt of `open`. Adds to `problems`. */
  static async #open(
    disk: Disk,
    path: string,
    decompress: Decompressors,
    problems: HeadProblem[],
    onDamagedBlock?: OnDamagedBlock,
  ): Promise<ToolDatabase> {
    // The head is loaded before the blocks are listed, so samples that a server cuts meanwhile are in one of them
    const promhiveHead = OwnHead.load(disk, path, (message, cause) =>
      problems.push({ message, isGone: cause?.isGone ?? false }),
    )
    const blocks = openAllBlocks(disk, path, onDamagedBlock)
    try {
      for (const block of blocks) {
        // Opens the block's files, so that they stay readable if a running server removes the block
        block.hold()
        if (!disk.exists(block.path))
          throw new PromhiveError('NOT_FOUND', `block ${block.meta.ulid} is not there any more`)
      }

      // `load` has read only snapshots. The log is applied now, because its deletions also affect the blocks
      await promhiveHead?.replay(blocks)
      const { series, damages } = isTakenOver(disk, path)
        ? { series: [], damages: [] }
        : prometheusHead(disk, path, decompress, blocks)
      for (const { message } of damages) problems.push({ message, isGone: false })
      const messages = problems.map(({ message }) => message)
      return new ToolDatabase(blocks, series, promhiveHead, messages)
    } catch (thrown) {
      for (const block of blocks) block.close()
      throw thrown
    }
  }

  private constructor(
    blocks: readonly BlockReader[],
    prometheusSeries: readonly HeadSeries[],
    promhiveHead: OwnHead | null,
    damages: readonly string[],
  ) {
    this.blocks = blocks
    this.#prometheusSeries = prometheusSeries
    this.#promhiveHead = promhiveHead
    this.damages = damages
  }

  /** All series that match any of the selectors, sorted by labels and without duplicates. The range is closed. */
  select(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Generator<ToolSeries> {
    return this.#select(this.blocks, selectors, startMs, endMs)
  }

  /** Like `select`, for all series of the heads. */
  selectHeads(startMs: number, endMs: number): Generator<ToolSeries> {
    const noBlocks: BlockReader[] = []
    return this.#select(noBlocks, [anySeries], startMs, endMs)
  }

  *#select(
    blocks: readonly BlockReader[],
    selectors: readonly (readonly Matcher[])[],
    startMs: number,
    endMs: number,
  ): Generator<ToolSeries> {
    const compiledSelectors = selectors.map(compileMatchers)
    const cursors: SeriesCursor[] = []
    for (const matchers of compiledSelectors) {
      for (const block of blocks) {
        const set = block.selectCompiled(matchers, startMs, endMs)
        cursors.push(
          new SeriesCursor(
            set.length,
            (i) => set.labels(i),
            (i, into) => set.append(i, into),
          ),
        )
      }

      const head = this.#prometheusSeries.filter(({ labels }) => matchesAll(matchers, labels))
      cursors.push(
        new SeriesCursor(
          head.length,
          (i) => head[i]!.labels,
          (i, into) => appendWithin(head[i]!.columns, startMs, endMs, into),
        ),
      )
    }

    const promhiveHead = this.#promhiveHead?.select(compiledSelectors, startMs, endMs)
    // This comes last, because samples in the head of a Promhive replace those in blocks with the same time
    if (promhiveHead !== undefined)
      cursors.push(new SeriesCursor(promhiveHead.length, promhiveHead.labels, promhiveHead.append))

    // Samples with the same time are resolved as by the server that uses the directory
    const merge = promhiveHead === undefined ? mergeKeepingFirst : mergeKeepingLast

    // Merge the sorted cursors: each round yields the smallest labels, from all cursors that have them
    for (;;) {
      let labels: Labels | null = null
      for (const { current } of cursors) {
        if (current === null) continue
        if (labels === null || compareLabels(current, labels) < 0) labels = current
      }
      if (labels === null) return

      const sources = cursors.filter(({ current }) => current !== null && labelsEqual(current, labels))
      yield { labels, read: (into) => merge(sources, into) }
      for (const source of sources) source.advance()
    }
  }

  close(): void {
    for (const block of this.blocks) block.close()
  }
}

/** Reads Prometheus' head into memory, from the end of the newest block on. `damages` are the problems in its files. */
function prometheusHead(
  disk: Disk,
  path: string,
  decompress: Decompressors,
  blocks: readonly BlockReader[],
): { series: HeadSeries[]; damages: readonly PromhiveError[] } {
  const series: HeadSeries[] = []
  const sink = {
    series: (_: number, labels: Labels) =>
      void series.push({ labels, columns: new SampleColumns(initialSeriesCapacity) }),
    samples(index: number, columns: SampleColumns) {
      const into = series[index]!.columns
      for (let i = 0; i < columns.length; i++) copySample(columns, i, into)
    },
  }

  // `wholeBlocks` leaves out blocks of late samples, whose time range may still have other samples in the head
  const fromMs = wholeBlocks(disk, path, decompress, blocks).at(-1)?.meta.maxTime ?? -Infinity
  const steps = importHead(disk, path, decompress, sink, { fromMs })
  let step = steps.next()
  while (step.done !== true) step = steps.next()

  series.sort((a, b) => compareLabels(a.labels, b.labels))
  for (const headSeries of series) headSeries.columns = inOrder(headSeries.columns)
  return { series, damages: step.value.damages }
}

type HeadSeries = { readonly labels: Labels; columns: SampleColumns }

/** Iterates over the sorted series of a block or head. `current` is null after the last one. */
class SeriesCursor {
  current: Labels | null = null
  readonly #length: number
  readonly #labels: (index: number) => Labels
  readonly #append: (index: number, into: SampleColumns) => void
  #index = -1

  constructor(length: number, labels: (index: number) => Labels, append: (index: number, into: SampleColumns) => void) {
    this.#length = length
    this.#labels = labels
    this.#append = append
    this.advance()
  }

  advance(): void {
    this.#index++
    this.current = this.#index < this.#length ? this.#labels(this.#index) : null
  }

  append(into: SampleColumns): void {
    this.#append(this.#index, into)
  }
}

/** Among samples with the same time, the first one counts, as in Prometheus. */
function mergeKeepingFirst(sources: readonly SeriesCursor[], into: SampleColumns): void {
  into.clear()
  if (sources.length === 1) return sources[0]!.append(into)
  const combined = new SampleColumns()
  for (const source of sources) source.append(combined)
  const ordered = inOrder(combined)
  for (let i = 0; i < ordered.length; i++) copySample(ordered, i, into)
}

/** Among samples with the same time, the last one counts, as in Promhive's queries. */
function mergeKeepingLast(sources: readonly SeriesCursor[], into: SampleColumns): void {
  into.clear()
  if (sources.length === 1) return sources[0]!.append(into)
  const part = new SampleColumns()
  for (const source of sources) {
    part.clear()
    source.append(part)
    mergeInto(into, part)
  }
}

/**
 * Sorts samples by time, and keeps the first of those with the same time. Returns the same object if nothing has to be
 * changed.
 */
export function inOrder(columns: SampleColumns): SampleColumns {
  const { times, length } = columns
  let isSorted = true
  for (let i = 1; i < length && isSorted; i++) isSorted = times[i]! > times[i - 1]!
  if (isSorted) return columns

  const order = Uint32Array.from({ length }, (_, i) => i).sort((a, b) => times[a]! - times[b]! || a - b)
  const ordered = new SampleColumns(length)
  for (const i of order) {
    const isDuplicate = ordered.length > 0 && ordered.times[ordered.length - 1] === times[i]
    if (!isDuplicate) copySample(columns, i, ordered)
  }
  return ordered
}

function appendWithin(columns: SampleColumns, startMs: number, endMs: number, into: SampleColumns): void {
  for (let i = 0; i < columns.length; i++)
    if (columns.times[i]! >= startMs && columns.times[i]! <= endMs) copySample(columns, i, into)
}

function matchesAll(matchers: readonly CompiledMatcher[], labels: Labels): boolean {
  return matchers.every((matcher) => {
    // Labels are a flat list: name, value, name, value, …
    for (let i = 0; i < labels.length; i += 2) if (labels[i] === matcher.name) return matcher.matches(labels[i + 1]!)
    return matcher.isEmptyMatch
  })
}
