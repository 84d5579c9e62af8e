// Tracks which blocks of a storage worker have samples that retention rules no longer keep, and hides these samples
// from queries. Blocks are rewritten one at a time, and some may wait for long. If the samples were not hidden
// meanwhile, sums over old times would include the series of only some shards.
//
// A block that has arrived from elsewhere first waits for a delay, in which the rules leave it alone
// (block-arrivals.ts).
import { cutoffFinder, cutoffsKey, latestCutoffMs, type Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { nothingExpired, type ExpiredPart } from '../../tsdb/compact/expire.ts'
import type { BlockOptions } from '../shared/worker-protocol.ts'
import type { BlockPart } from './foreign-blocks.ts'

/**
 * The result of checking a block. It stays valid for later cutoffs, as long as their `key` for the block's time range
 * is the same.
 */
type Finding = Readonly<{ cutoffs: Cutoffs | null; key: string; part: ExpiredPart }>

export type ExpiredSamplesDependencies = Readonly<{
  onChange: () => void
  /** Whether a block waits for the delay of the rules; null if another worker manages it. */
  isWaiting: (block: BlockReader) => boolean | null
}>

export class ExpiredSamples {
  /** Whether an extension of the retention gives cutoffs, also without a file of rules. */
  hasExtension = false
  readonly #onChange: () => void
  readonly #isWaiting: ExpiredSamplesDependencies['isWaiting']
  /**
   * Kept only in memory. If it were stored in the blocks, one from a backup or a repair could wrongly count as checked.
   */
  readonly #findings = new WeakMap<BlockReader, Finding>()
  #cutoffs: Cutoffs | null = null
  #cutoffOf = cutoffFinder([])
  /** Among the blocks that another worker manages (foreign ones), those that no longer wait for the rules' delay. */
  #settledForeign: ReadonlySet<string> = new Set()

  constructor({ onChange, isWaiting }: ExpiredSamplesDependencies) {
    this.#isWaiting = isWaiting
    this.#onChange = onChange
  }

  /** Null while no rules act. It is the same object for as long as the cutoffs are equal. */
  get cutoffs(): Cutoffs | null {
    return this.#cutoffs
  }

  configure({ cutoffs = null, settledForeignBlocks = [], extension }: BlockOptions): void {
    this.hasExtension = extension !== undefined
    if (settledForeignBlocks.join() !== [...this.#settledForeign].join()) {
      this.#settledForeign = new Set(settledForeignBlocks)
      this.#onChange()
    }
    if (JSON.stringify(cutoffs) === JSON.stringify(this.#cutoffs)) return
    this.#cutoffs = cutoffs
    this.#cutoffOf = cutoffFinder(cutoffs ?? [])
    this.#onChange()
  }

  /** The expired part of a block; null if the block has yet to be checked against the current cutoffs. */
  partOf(block: BlockReader): ExpiredPart | null {
    if (this.#cutoffs === null || latestCutoffMs(this.#cutoffs) <= block.meta.minTime) return nothingExpired
    const isWaiting = this.#isWaiting(block) ?? !this.#settledForeign.has(block.meta.ulid)
    if (isWaiting) return nothingExpired

    const finding = this.#findings.get(block)
    if (finding === undefined) return null
    if (finding.cutoffs === this.#cutoffs) return finding.part

    // The cutoffs have changed since the check, but possibly not for this block's time range
    if (finding.key !== this.#keyOf(block)) {
      this.#findings.delete(block)
      return null
    }
    this.#findings.set(block, { ...finding, cutoffs: this.#cutoffs })
    return finding.part
  }

  /** Notes what a check against the present cutoffs has found. */
  note(block: BlockReader, part: ExpiredPart): void {
    this.#findings.set(block, { cutoffs: this.#cutoffs, key: this.#keyOf(block), part })
    // Queries of this block need no filter any more
    if (part.series === 0) this.#onChange()
  }

  /** Divides a block into one part for each cutoff. Each part has the series with that cutoff, and begins at it. */
  visibleParts(part: BlockPart): BlockPart[] {
    const { block, minTime, maxTime } = part
    if (this.#cutoffs === null || this.partOf(block)?.series === 0) return [part]

    const cutoffOf = this.#cutoffOf
    const cutoffTimes = this.#cutoffs.flat().map(({ fromMs }) => Math.max(minTime, fromMs))
    const partStarts = new Set([minTime, ...cutoffTimes])
    return [...partStarts]
      .filter((fromMs) => fromMs <= maxTime)
      .map((fromMs) => ({
        ...part,
        minTime: fromMs,
        select(matchers, startMs, endMs, hints) {
          const isOfPart = (ref: number): boolean => Math.max(minTime, cutoffOf(block.labelsOf(ref))) === fromMs
          // The range ends before this part begins, so no series is selected
          if (endMs < fromMs) return part.select(matchers, startMs, endMs, hints).filtered(() => false)
          return part.select(matchers, Math.max(startMs, fromMs), endMs, hints).filtered(isOfPart)
        },
      }))
  }

  #keyOf({ meta }: BlockReader): string {
    return cutoffsKey(this.#cutoffs ?? [], meta.minTime, meta.maxTime)
  }
}
