// The durable state of an import, in a folder of the data directory. It records which times have been imported, because
// the blocks cannot show that: compaction renames them, and a hive moves them into its shards.
//
//   window ─▶ runs ─▶ record ─ … ─▶ block in the folder ─▶ record ─▶ block moved into the data directory
//
// A window is a range of time that was read from the source, and its runs are sorted files of its series (runs.ts).
//
// Each record replaces state.json. After a crash, files that it does not name are removed, and blocks that it names are
// moved. So every sample reaches the data directory once.
import { PromhiveError } from '../../../core/base/errors.ts'
import { count, integer, list, object, text } from '../../../core/base/shape.ts'
import { lacksRoom, spareBytes } from '../../../core/ports/disk-reserve.ts'
import { readState, writeState } from '../../../core/ports/state-file.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import { writeBlocks, type RunBlockDependencies } from './run-blocks.ts'
import { mergeRuns, removeRuns, writeRun } from './runs.ts'
import { joinRanges, type TimeRange } from './time-ranges.ts'
import type { Window, WindowReader } from './windows.ts'

export type StagingOptions = Readonly<{ dataDirectory: string; blockMs: number; nowMs: number }>

export type StagingDependencies = RunBlockDependencies &
  Readonly<{
    /** Called for a complete block before a server can see it. */
    prepareBlock(path: string): void
    /** `duplicates` is the number of samples that were dropped, because their series had another of that time. */
    onBlocks(blocks: readonly BlockMeta[], duplicates: number): void
  }>

const timeRange = object({ startMs: integer, endMs: integer })
const format = {
  shape: object({
    /** When the import first ran, which is the default of its end. */
    startedMs: integer,
    /** The windows that had samples. Empty ones are read again, because the source may have been incomplete. */
    imported: list(timeRange),
    /** The windows that are not yet in a block: their times, runs and number of samples. */
    staged: list(timeRange),
    runs: list(text),
    stagedSamples: count,
    /** Blocks that are to be moved, if they are still in the folder. */
    blocks: list(text),
  }),
}
export type ImportState = ReturnType<typeof format.shape>

const stateFile = 'state.json'
export const lockFile = 'lock'
/** Beyond this number, the smallest runs are merged, because each needs a file descriptor and a buffer. */
const runsMax = 128
/** A block ends early at this size, or when the disk fills, because its runs take as much space again. */
const stagedBytesMax = 8e9

/** Returns the state of a new import if the folder has no state.json. Throws STORAGE_CORRUPT. */
export function readImportState(
  { disk, directory }: Pick<StagingDependencies, 'disk' | 'directory'>,
  nowMs: number,
): ImportState {
  const { value: state, problem } = readState(disk, `${directory}/${stateFile}`, format)
  if (problem !== null) throw new PromhiveError('STORAGE_CORRUPT', `cannot read ${directory}/${stateFile}: ${problem}`)
  return state ?? { startedMs: nowMs, imported: [], staged: [], runs: [], stagedSamples: 0, blocks: [] }
}

export class Staging {
  readonly #options: StagingOptions
  readonly #deps: StagingDependencies
  #state: ImportState

  /** Completes or undoes what an earlier process has left. The caller holds the folder's lock. */
  constructor(options: StagingOptions, deps: StagingDependencies) {
    this.#options = options
    this.#deps = deps
    this.#state = readImportState(deps, options.nowMs)
    this.#moveBlocks()
    this.removeLeftovers()
  }

  get state(): ImportState {
    return this.#state
  }

  /** Removes the files of work that was not recorded. */
  removeLeftovers(): void {
    const { disk, directory } = this.#deps
    // After a failed write, the file may be newer than `#state`
    const { runs, blocks } = readImportState(this.#deps, this.#options.nowMs)
    const needed = new Set([stateFile, lockFile, ...runs, ...blocks])
    for (const name of disk.list(directory)) if (!needed.has(name)) disk.remove(`${directory}/${name}`)
  }

  /** Reads and stages the windows of a range, the newest first. Calls `onWindow` for each when it is durable. */
  async import(
    range: TimeRange,
    reader: Pick<WindowReader, 'readNewest'>,
    onWindow: (window: Window) => void,
  ): Promise<void> {
    const { blockMs } = this.#options
    let { endMs } = range
    while (endMs > range.startMs) {
      // A window does not cross the boundary of a block
      const blockStartMs = Math.floor((endMs - 1) / blockMs) * blockMs
      const window = await reader
        .readNewest({ startMs: Math.max(range.startMs, blockStartMs), endMs })
        .catch((thrown: unknown) => {
          // The staged windows are of use even if the source never delivers the rest
          if (!lacksRoom(thrown)) this.publish()
          throw thrown
        })
      if (window.samples > 0) this.#add(window)
      onWindow(window)
      endMs = window.range.startMs
    }
  }

  /** Takes over the runs of a window that lies within the time of one block. */
  #add({ range, runs, samples }: Window): void {
    const blockNumber = (window: TimeRange): number => Math.floor(window.startMs / this.#options.blockMs)
    const beginsOtherBlock = this.#state.staged.some((staged) => blockNumber(staged) !== blockNumber(range))
    if (beginsOtherBlock) this.publish()

    const state = this.#state
    this.#saveState({
      imported: joinRanges([...state.imported, range]),
      staged: joinRanges([...state.staged, range]),
      runs: [...state.runs, ...runs],
      stagedSamples: state.stagedSamples + samples,
    })

    const bytesMax = Math.min(stagedBytesMax, spareBytes(this.#deps.disk, this.#deps.directory) / 2)
    if (this.#totalBytes(this.#state.runs) >= bytesMax) this.publish()
    else if (this.#state.runs.length > runsMax) this.#mergeSmallRuns()
  }

  /** Makes blocks of the staged windows, and moves them into the data directory. */
  publish(): void {
    const { runs, stagedSamples } = this.#state
    if (runs.length === 0) return
    this.#deps.room.check(this.#totalBytes(runs))
    const blocks = writeBlocks(runs, this.#deps)
    this.#saveState({ staged: [], runs: [], stagedSamples: 0, blocks: blocks.map(({ ulid }) => ulid) })
    removeRuns(runs, this.#deps)
    this.#moveBlocks()

    const writtenSamples = blocks.reduce((sum, { stats }) => sum + stats.numSamples, 0)
    this.#deps.onBlocks(blocks, stagedSamples - writtenSamples)
  }

  #moveBlocks(): void {
    const { disk, directory } = this.#deps
    const { dataDirectory } = this.#options
    for (const ulid of this.#state.blocks) {
      if (!disk.exists(`${directory}/${ulid}`)) continue
      this.#deps.prepareBlock(`${directory}/${ulid}`)
      disk.rename(`${directory}/${ulid}`, `${dataDirectory}/${ulid}`)
      disk.syncDirectory(dataDirectory)
      disk.syncDirectory(directory)
    }
  }

  #mergeSmallRuns(): void {
    const sizes = new Map(this.#state.runs.map((run) => [run, this.#totalBytes([run])]))
    const bySize = this.#state.runs.toSorted((a, b) => sizes.get(a)! - sizes.get(b)!)
    const smallCount = bySize.length - runsMax / 2
    const smallRuns = bySize.slice(0, smallCount)
    const largeRuns = bySize.slice(smallCount)

    this.#deps.room.check(this.#totalBytes(smallRuns))
    const mergedRun = writeRun(mergeRuns(smallRuns, this.#deps), this.#deps)
    this.#saveState({ runs: [...largeRuns, mergedRun] })
    removeRuns(smallRuns, this.#deps)
  }

  #totalBytes(runs: readonly string[]): number {
    const { disk, directory } = this.#deps
    return runs.reduce((sum, run) => sum + disk.stat(`${directory}/${run}`).sizeBytes, 0)
  }

  #saveState(change: Partial<ImportState>): void {
    const { disk, directory } = this.#deps
    const state = { ...this.#state, ...change }
    // The names of new runs must be durable before the state that refers to them
    disk.syncDirectory(directory)
    writeState(disk, `${directory}/${stateFile}`, format, state)
    this.#state = state
  }
}
