// A storage worker's handlers for the requests that measure which metrics are read, and how much space their samples
// take (../shared/usage-operations.ts). Handlers that read series pause for records and for other requests.
import { smallest } from '../../../core/base/extremes.ts'
import { isAbsent, unlessAbsent } from '../../../core/base/file-errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { damagedFileOf } from '../../tsdb/block/corrupt.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { measureBlockGroups } from '../../tsdb/sampling/block-groups.ts'
import { sampleBlock } from '../../tsdb/sampling/block-sample.ts'
import { factsOf, type BlockFacts } from '../../tsdb/sampling/contents.ts'
import { measureHeadGroups } from '../../tsdb/sampling/head-groups.ts'
import type { RequestOf, ResponseOf } from '../shared/operations.ts'
import type { usageOperations, WorkerUsage } from '../shared/usage-operations.ts'
import type { RequestContext, RequestHandler, WorkerResponse, WorkerState } from './state.ts'

type Operations = typeof usageOperations
export type UsageHandlers = {
  readonly [Name in keyof Operations]: RequestHandler<RequestOf<Operations[Name]>, ResponseOf<Operations[Name]>>
}

/** The memory per series for reading and decoding a block's list of series, and for its part of the index's tables. */
const bytesPerSeries = 16

export function usageRequests(state: WorkerState): UsageHandlers {
  // `limitingBuffers` keeps the buffers that wait for garbage collection from piling up during the steps
  const measureBlock = <T>(ulid: string, context: RequestContext, measure: (block: BlockReader) => Steps<T>) =>
    inSlices(state.queryMemory.limitingBuffers(readBlock(state, ulid, context, measure)), context)

  return {
    recentUse: ({ fromMs }) => ({ body: state.queried.since(fromMs, state.head) }),
    usage: (_, context) => inSlices(usage(state), context),
    sampleBlock: ({ ulid, ...options }, context) => measureBlock(ulid, context, (block) => sampleBlock(block, options)),
    blockGroups: ({ ulid, ...options }, context) =>
      measureBlock(ulid, context, (block) => measureBlockGroups(block, options)),
    headGroups: ({ nowMs, ...options }, context) => {
      context.memory.reserve(state.head.live * bytesPerSeries)
      return inSlices(measureHeadGroups(state.head, options, nowMs), context)
    },
  }
}

function* usage({ blocks, head, shards }: WorkerState): Steps<WorkerUsage> {
  const facts = new Map<BlockReader, BlockFacts | null>()
  const measure = (block: BlockReader): BlockFacts => {
    // A block that counts only in part, after a split or a repair, also has only that part of its samples
    const unscaled = factsOf(block.meta, blocks.sizeOf(block))
    return { ...unscaled, samples: (unscaled.samples * unscaled.bytes) / block.sizeBytes }
  }
  for (const block of blocks.inOrder()) {
    // Null if the block's files were removed during a pause
    const blockFacts = unlessAbsent(() => measure(block))
    facts.set(block, blockFacts)
    yield
  }

  return {
    // Listed again, because blocks may have been replaced during the pauses
    blocks: blocks.inOrder().map((block) => facts.get(block) ?? measure(block)),
    headBytes: head.chunks.chunkBytes,
    headFromMs: smallest(shards.values().map(({ id, minTime }) => Math.min(minTime, head.outOfOrder.oldestTime(id)))),
  }
}

/** Returns null if the block is gone or damaged. */
function* readBlock<T>(
  { blocks }: WorkerState,
  ulid: string,
  { memory }: RequestContext,
  measure: (block: BlockReader) => Steps<T>,
): Steps<T | null> {
  const served = blocks.get(ulid)
  if (served === undefined || served.isDamaged) return null
  memory.reserve(served.meta.stats.numSeries * bytesPerSeries)

  // A separate reader outlasts the removal of the block, and leaves no tables of old blocks in memory
  let block: BlockReader | undefined
  try {
    block = blocks.openTemporary(served.path)
    // Opens the block's files now
    block.hold()
    return yield* measure(block)
  } catch (thrown) {
    if (isAbsent(thrown) || damagedFileOf(thrown) !== null) return null
    throw thrown
  } finally {
    block?.close()
  }
}

/** Runs the steps as a request, which yields only when its time slice is over. */
function* inSlices<T>(steps: Steps<T>, { pause }: RequestContext): Steps<WorkerResponse<T>> {
  try {
    for (;;) {
      const { done, value } = steps.next()
      if (done === true) return { body: value }
      // There is no view of the head to freeze
      if (pause(() => {})) yield
    }
  } finally {
    // Runs the `finally` blocks of the steps if the request is cancelled
    steps.return(undefined as T)
  }
}
