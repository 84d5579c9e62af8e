// Replaces a block of a storage worker by a dense one. The job waits in the same queue as merges, so the two never run
// at once. The main thread chooses the block (src/storage/retention/dense-conversion.ts).
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { ThreadMemory } from '../../../core/base/query-memory/account.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { checkRoom, lacksRoom, withinRoom } from '../../../core/ports/disk-reserve.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { hasOtherLinks } from '../../tsdb/block/directory.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { convertBlock } from '../../tsdb/compact/convert.ts'
import type { ConversionHold, ConversionState } from '../shared/conversion.ts'
import type { WorkerSetup } from '../shared/worker-protocol.ts'
import type { BlockDeletions } from './block-deletions.ts'
import type { BlockMetrics } from './block-metrics.ts'
import type { WorkerBlocks } from './blocks.ts'
import type { WorkerJobs } from './jobs.ts'
import type { BlockDamage } from './repair/block-damage.ts'

export type BlockConversionDependencies = Readonly<{
  disk: Disk
  jobs: WorkerJobs
  memory: ThreadMemory
  setup: WorkerSetup
  log: Logger
  metrics: BlockMetrics
  blocks: WorkerBlocks
  deletions: BlockDeletions
  damage: BlockDamage
  isReplaying: () => boolean
  awaitsImport: (block: BlockReader) => boolean
}>

const holds = {
  damaged: { reason: 'damage', why: 'a damaged block must be repaired first' },
  foreign: { reason: 'import', why: 'the hive has yet to import the block' },
  wide: { reason: 'busy', why: 'the block has yet to be divided after a split of its shard' },
  deleting: { reason: 'busy', why: 'the log is being replayed, or a deletion is not stored yet' },
  changed: { reason: 'busy', why: 'the block changed during its conversion' },
  linked: {
    reason: 'links',
    why:
      'the block shares its files with a snapshot or with the directory of a Prometheus, so a conversion would cost ' +
      'space: remove the snapshot, or run `promhive migrate --finish`',
  },
} as const satisfies Record<string, ConversionHold>

export class BlockConversion {
  readonly #deps: BlockConversionDependencies
  state: ConversionState = { kind: 'idle' }

  constructor(deps: BlockConversionDependencies) {
    this.#deps = deps
  }

  /** Null if the block can be converted now, or if this worker does not manage it. */
  holdOf(ulid: string): ConversionHold | null {
    const { disk, setup, blocks, deletions, isReplaying, awaitsImport } = this.#deps
    const block = blocks.get(ulid)
    if (block === undefined) return null
    if (block.isDamaged) return holds.damaged
    if (awaitsImport(block)) return holds.foreign
    if (blocks.ownerOfWide(block) !== null) return holds.wide
    if (isReplaying() || !deletions.areWritten) return holds.deleting

    try {
      if (hasOtherLinks(disk, block.path)) return holds.linked
      // A block of histograms does not shrink at all
      checkRoom(disk, setup.dataDirectory, { kind: 'rewrite', bytes: block.sizeBytes })
      return null
    } catch (thrown) {
      return this.#holdAfter(thrown)
    }
  }

  start(ulid: string): void {
    const { blocks, jobs, memory } = this.#deps
    const isManaged = blocks.get(ulid) !== undefined
    this.state = { kind: isManaged ? 'running' : 'idle' }
    if (isManaged) jobs.start('conversion', memory.limitingBuffers(this.#steps(ulid)), { urgent: false })
  }

  *#steps(ulid: string): Steps {
    try {
      this.state = yield* this.#convert(ulid)
    } catch (thrown) {
      this.state = { kind: 'held', hold: this.#holdAfter(thrown) }
    }
  }

  *#convert(ulid: string): Steps<ConversionState> {
    const { disk, setup, blocks, log } = this.#deps
    // Other jobs may have run since `start`
    const block = blocks.get(ulid)
    if (block === undefined) return { kind: 'idle' }
    const hold = this.holdOf(ulid)
    if (hold !== null) return { kind: 'held', hold }

    const { sizeBytes } = block
    const converting = convertBlock(disk, setup.dataDirectory, block, setup.blockSegmentBytesMax)
    const steps = withinRoom(disk, setup.dataDirectory, { kind: 'rewrite', bytes: sizeBytes }, converting)
    const made = yield* blocks.whileUnchanged([block], steps)
    if (made === null) return { kind: 'held', hold: holds.changed }

    const dense = made.value && blocks.addWritten(made.value.ulid)
    blocks.remove(block)
    log.info(
      { original: ulid, original_bytes: sizeBytes, block: dense?.meta.ulid ?? null, bytes: dense?.sizeBytes ?? 0 },
      'A block is converted to a dense one',
    )
    return { kind: 'converted', block: dense && { meta: dense.meta, sizeBytes: blocks.sizeOf(dense) } }
  }

  #holdAfter(thrown: unknown): ConversionHold {
    if (lacksRoom(thrown)) return { reason: 'space', why: thrown.message }
    if (this.#deps.damage.note(thrown)) return holds.damaged
    if (isShortage(thrown)) return { reason: 'busy', why: messageOf(thrown) }

    // The usual alert about failing compactions reports this too
    this.#deps.metrics.compactionFailures++
    return { reason: 'failure', why: messageOf(thrown) }
  }
}
