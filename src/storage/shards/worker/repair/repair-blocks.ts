// The two ends of a repair or import: one node extracts a shard's samples in a time range as a block, and another adds
// that block to its replica. Nothing is replaced, so two replicas with different damage can complete each other.
// Compaction removes the duplicates.
import type { TimeSpan } from '../../../../../protocols/bus/repair-messages.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { smallest } from '../../../../core/base/extremes.ts'
import { stepsWhile, type Steps } from '../../../../core/base/steps.ts'
import { rangeOf } from '../../../../core/base/time/closed-ranges.ts'
import type { Labels } from '../../../../core/model/labels.ts'
import { cutoffFinder, type Cutoffs } from '../../../../core/model/retention/cutoffs.ts'
import { withinRoom } from '../../../../core/ports/disk-reserve.ts'
import { linkBlock } from '../../../tsdb/block/directory.ts'
import {
  blockHints,
  byPrecedence,
  mergedFormat,
  newCompaction,
  repairHint,
  writeMeta,
} from '../../../tsdb/block/meta.ts'
import { PageCache } from '../../../tsdb/block/pages.ts'
import { blockNames } from '../../../tsdb/block/directory.ts'
import { BlockReader } from '../../../tsdb/block/reader.ts'
import { Tombstones, writeTombstones } from '../../../tsdb/block/tombstones.ts'
import { derivedUlid, lateBlockUlid, nextUlid, offsetBeforeLog } from '../../../tsdb/block/ulid.ts'
import { verifyBlock } from '../../../tsdb/block/verify.ts'
import { sampleCount } from '../../../tsdb/chunks/decode.ts'
import { withoutDeleted } from '../../../tsdb/compact/merge-chunks.ts'
import { mergedSeries } from '../../../tsdb/compact/merge.ts'
import { writeReplacement } from '../../../tsdb/compact/replacement.ts'
import { overlaps } from '../../shared/losses.ts'
import type { StoredLoss } from '../../shared/manifest-file.ts'
import type { Extraction, Installation } from '../../shared/repair-operations.ts'
import { importKey, isForeign } from '../block-owners.ts'
import { hashFilterOf, passes } from '../foreign-blocks.ts'
import type { Shard } from '../shard.ts'
import type { WorkerState } from '../state.ts'
import { deletionsFor } from '../../shared/ledger.ts'
import { assert } from '../../../../core/base/assert.ts'

/** The size of the cache for a block that is opened only briefly. */
export const temporaryCacheBytes = 1 << 20
export const seriesPerStep = 64
/** A block's generation is the modulus with which it was written, or this value if its shard has never split. */
const unsplitGeneration = 1

/** The time of the oldest sample in a shard's head. */
export function headFromMs({ id, minTime, head }: Shard): number {
  return Math.min(minTime, head.outOfOrder.oldestTime(id))
}

/** Writes the block, unless there are no samples. Returns the times in which it may be incomplete. */
export async function extractFromReplica(
  state: WorkerState,
  shard: Shard,
  request: Extraction,
): Promise<readonly TimeSpan[]> {
  const { ports, cuts, scrub, manifests } = state
  const { span, directory } = request
  const currentLosses = (): TimeSpan[] =>
    manifests.losses.filter((loss) => loss.shard === shard.id && overlaps(loss, span))
  const lossesBefore = currentLosses()

  const headsDirectory = `${directory}/heads`
  // The head comes first: samples that are cut meanwhile are then in both parts instead of neither.
  const names = headFromMs(shard) <= span.endMs ? await cuts.writeHeads(headsDirectory, [shard]) : []
  const headBlocks = names.map((name) =>
    BlockReader.open(ports.disk, new PageCache(temporaryCacheBytes), `${headsDirectory}/${name}`),
  )
  try {
    const write = (blocks: readonly BlockReader[]): Steps => writeIfRoom(state, [...blocks, ...headBlocks], request)
    await scrub.run(withBlocks(state, () => blocksIn(state, shard, span), write))
  } finally {
    for (const block of headBlocks) block.close()
    ports.disk.remove(headsDirectory)
  }
  return [...lossesBefore, ...currentLosses()]
}

/** Like `extractFromReplica`, for the foreign block with this key. */
export function* extractFromForeign(state: WorkerState, key: string, request: Extraction): Steps<readonly TimeSpan[]> {
  const findBlocks = (): BlockReader[] => state.blocks.foreign().filter(({ meta }) => importKey(meta) === key)
  return yield* withBlocks(state, findBlocks, function* (blocks) {
    const lateBlock = blocks.find(({ meta }) => meta.compaction.hints.includes(blockHints.outOfOrder))
    // A block of late samples keeps its name, which determines its precedence
    const name = lateBlock?.meta.ulid
    const isLinked = yield* linkSteps(state, blocks, request, name)
    if (!isLinked) yield* writeIfRoom(state, blocks, request, name)

    const hasIntactCopy = blocks.some(({ isDamaged }) => !isDamaged)
    return hasIntactCopy ? [] : [request.span]
  })
}

/**
 * The number of samples in a shard's blocks, without duplicates, deleted and expired ones. It does not depend on how
 * they were compacted.
 */
export function countSamples(state: WorkerState, shard: Shard, span: TimeSpan, cutoffs: Cutoffs = []): Steps<number> {
  const findBlocks = (): BlockReader[] => blocksIn(state, shard, span)
  const count = (blocks: readonly BlockReader[]): Steps<number> =>
    countSteps(blocks, span, seriesFilterOf(state, shard), cutoffFinder(cutoffs))
  return withBlocks(state, findBlocks, count)
}

function* countSteps(
  blocks: readonly BlockReader[],
  span: TimeSpan,
  isOfShard: (labels: Labels) => boolean,
  cutoffOf: (labels: Labels) => number,
): Steps<number> {
  let samples = 0
  let series = 0
  for (const { labels, chunks } of mergedSeries(blocks, span.startMs, span.endMs + 1, isOfShard)) {
    const expired = [{ minTime: -Infinity, maxTime: cutoffOf(labels) - 1 }]
    for (const chunk of chunks)
      for (const { encoding, bytes } of withoutDeleted(chunk, expired)) samples += sampleCount(encoding, bytes)
    if (++series % seriesPerStep === 0) yield
  }
  return samples
}

/**
 * Adds a downloaded block to a replica, and narrows or ends the loss for which it was requested. `path` is null if the
 * other replica had no samples. `remainingSpan` is the time in which it may lack samples too; null if there is none.
 */
export function* install(state: WorkerState, shard: Shard, { id, path, rest: remainingSpan }: Installation): Steps {
  const { ports, shards, manifests, damage, compaction } = state
  if (path !== null) yield* verifyBlock(ports.disk, path)

  // There is no pause from here on, so each deletion is either in the ledger or finds the new block.
  const { losses } = manifests.of(shard.id)
  const loss = losses.find((candidate) => candidate.id === id)
  if (loss === undefined || shards.get(shard.id) !== shard) return

  if (path !== null) addBlock(state, shard, path, loss)
  if (remainingSpan === null) {
    damage.end({ ...loss, shard: shard.id })
  } else {
    const narrowed = { ...loss, ...remainingSpan }
    manifests.change(shard.id, { losses: losses.map((other) => (other === loss ? narrowed : other)) })
  }
  manifests.save(shard.id)
  compaction.start()
}

/** Writes the samples of a replica's head to its blocks. `directory` is for temporary files. */
export async function saveHead(state: WorkerState, shard: Shard, directory: string): Promise<void> {
  const { disk } = state.ports
  const span = { startMs: headFromMs(shard), endMs: shard.maxTime }
  if (span.startMs > span.endMs) return

  const ledgerLength = state.manifests.of(shard.id).ledger.length
  const modulus = Math.max(shard.modulus, state.setup.shardsTotal)
  try {
    await extractFromReplica(state, shard, { shard: shard.id, modulus, span, directory })
    // `addBlock` takes a loss. This made-up one gives the block the deletions that were applied since the extraction
    const loss: StoredLoss = { ...span, id: 'head', cause: '', ledgerLength, deletions: [] }
    for (const name of blockNames(disk, directory)) addBlock(state, shard, `${directory}/${name}`, loss)
  } finally {
    disk.remove(directory)
  }
}

/** Applies the deletions since the loss to the block at `path`, and moves it into the data directory. */
function addBlock(state: WorkerState, shard: Shard, path: string, loss: StoredLoss): void {
  const { ports, setup, blocks, manifests } = state
  const { disk } = ports
  const block = BlockReader.open(disk, new PageCache(temporaryCacheBytes), path)
  try {
    for (const { matchers, startMs, endMs } of deletionsFor(loss, manifests.of(shard.id).ledger))
      block.delete(matchers, startMs, endMs)
  } finally {
    block.close()
  }

  const { meta } = block
  assert(meta.shard?.shard === shard.id, `shard ${shard.id} is repaired with a block of shard ${meta.shard?.shard}`)
  // Replicas that import the same block choose the same name, so that a backup has it once.
  let ulid = derivedUlid(meta.ulid, `${shard.id} ${meta.shard!.generation} ${loss.id} ${meta.stats.numSamples}`)
  const takenUlids = new Set([...blocks.of(shard.id)].flatMap((other) => other.meta.compaction.sources))
  for (const { source } of manifests.of(shard.id).blocks) takenUlids.add(source)
  while (takenUlids.has(ulid) || disk.exists(`${setup.dataDirectory}/${ulid}`)) ulid = nextUlid(ulid)

  const isImport = loss.isImport === true
  const hints = hintsOfAdded(state, { isImport })
  const added = { ...meta, ulid, shard: { ...meta.shard!, hive: setup.hive }, compaction: newCompaction(ulid, hints) }
  writeMeta(disk, path, added)

  // Retention rules leave imported samples alone for a delay, which the manifest records (../block-arrivals.ts). It is
  // saved before the block appears, so that the block is protected after a crash too
  let isDelayed = true
  if (isImport) blocks.arrivals.add(shard.id, [added])
  else isDelayed = blocks.arrivals.addToOverlapping(added)
  if (isDelayed && !manifests.save(shard.id))
    throw new PromhiveError('UNAVAILABLE', `cannot add a block to shard ${shard.id}: its manifest cannot be written`)

  disk.rename(path, `${setup.dataDirectory}/${ulid}`)
  blocks.addWritten(ulid)
  disk.syncDirectory(setup.dataDirectory)
}

/**
 * The hints in meta.json for a block from a repair or import. Like a block of late samples, it may overlap the head and
 * other blocks. `repairHint` keeps retention from counting duplicates that compaction is about to remove.
 */
export function hintsOfAdded({ compaction }: WorkerState, { isImport }: Readonly<{ isImport: boolean }>): string[] {
  return isImport && !compaction.options.mergeOverlapping
    ? [blockHints.outOfOrder]
    : [blockHints.outOfOrder, repairHint]
}

function blocksIn({ blocks }: WorkerState, shard: Shard, span: TimeSpan): BlockReader[] {
  return [...blocks.of(shard.id)].filter(({ meta }) => !isForeign(meta) && overlaps(rangeOf(meta), span))
}

/** Returns a test for whether a series belongs to the shard. */
export function seriesFilterOf(
  { setup }: WorkerState,
  shard: Pick<Shard, 'id' | 'modulus'>,
): (labels: Labels) => boolean {
  const filter = hashFilterOf([shard], setup.shardsTotal)
  return (labels) => passes(filter, labels)
}

/** Runs steps that read open blocks, and starts over when one of these is closed or turns out to be damaged. */
export function* withBlocks<T>(
  state: WorkerState,
  findBlocks: () => BlockReader[],
  steps: (blocks: readonly BlockReader[]) => Steps<T>,
): Steps<T> {
  const { damage } = state
  for (;;) {
    const blocks = findBlocks().sort((a, b) => byPrecedence(a.meta, b.meta))
    const damageCountBefore = damage.found
    try {
      const result = yield* stepsWhile(steps(blocks), () => blocks.every((block) => state.blocks.isOpen(block)))
      if (result !== null) return result.value
    } catch (thrown) {
      const isBlockDamage = damage.note(thrown)
      const isNewDamage = isBlockDamage && damage.found !== damageCountBefore
      if (!isNewDamage) throw thrown
    }
  }
}

/**
 * Whether the import can take these blocks unchanged: a single intact block without tombstones, in a hive with one
 * shard.
 */
export function isImportedWhole(blocks: readonly BlockReader[], modulus: number): boolean {
  const isWhole = ({ isDamaged, tombstones, meta }: BlockReader): boolean =>
    !isDamaged && tombstones.count === 0 && meta.stats.numSamples > 0
  return modulus === 1 && blocks.length === 1 && blocks.every(isWhole)
}

/**
 * Extracts a whole block by hard links, and returns whether that was possible. A copy would permanently double the
 * space if the original has other links, as after `promhive migrate`.
 * @param name as for `writeSteps`.
 */
function* linkSteps(
  { ports: { disk } }: WorkerState,
  blocks: readonly BlockReader[],
  request: Extraction,
  name?: string,
): Steps<boolean> {
  const { shard, modulus, span, directory } = request
  if (!isImportedWhole(blocks, modulus)) return false
  const { path, meta } = blocks[0]!
  const { minTime, maxTime, stats, format } = meta
  if (span.startMs > minTime || span.endMs < maxTime - 1) return false

  yield* verifyBlock(disk, path)
  // Samples may have been deleted in the meantime
  if (!isImportedWhole(blocks, modulus)) return false

  const ulid = name ?? lateBlockUlid(shard, minTime, maxTime, offsetBeforeLog)
  const target = `${directory}/${ulid}`
  try {
    linkBlock(disk, path, target)
  } catch (thrown) {
    // Linux refuses links to the files of another user
    if (!(thrown instanceof PromhiveError)) throw thrown
    disk.remove(target)
    return false
  }

  // A foreign block may lack the file of tombstones, but a shard's block must have one
  writeTombstones(disk, target, new Tombstones())
  writeMeta(disk, target, {
    ulid,
    minTime,
    maxTime,
    stats,
    format,
    compaction: newCompaction(ulid),
    shard: { shard, generation: unsplitGeneration },
  })
  return true
}

/** Like `writeSteps`, but throws STORAGE_FULL if the disk has no room for the block. */
function writeIfRoom(state: WorkerState, blocks: readonly BlockReader[], request: Extraction, name?: string): Steps {
  const { span, modulus } = request
  const extractedBytes = ({ meta, sizeBytes }: BlockReader): number => {
    const spanMs = span.endMs + 1 - span.startMs
    const blockMs = Math.max(1, meta.maxTime - meta.minTime)
    const timeShare = Math.min(1, spanMs / blockMs)
    const shardsInBlock = isForeign(meta) ? modulus : 1
    return (sizeBytes * timeShare) / shardsInBlock
  }
  const bytes = blocks.reduce((sum, block) => sum + extractedBytes(block), 0)
  const writing = writeSteps(state, blocks, request, name)
  return withinRoom(state.ports.disk, state.setup.dataDirectory, { kind: 'addition', bytes }, writing)
}

/**
 * Writes the shard's samples in the requested span as one block.
 * @param name the block's name, which determines its precedence. By default the block wins over all late samples, like
 * the in-order samples that it replaces.
 */
function* writeSteps(state: WorkerState, blocks: readonly BlockReader[], request: Extraction, name?: string): Steps {
  const { ports, setup } = state
  const { shard, modulus, span, directory } = request
  const minTime = Math.max(span.startMs, smallest(blocks.map(({ meta }) => meta.minTime)))
  const maxTime = span.endMs + 1
  const ulid = name ?? lateBlockUlid(shard, minTime, maxTime, offsetBeforeLog)
  const generation = modulus > setup.shardsTotal ? modulus : unsplitGeneration
  yield* writeReplacement(ports.disk, directory, {
    ulid,
    format: mergedFormat(blocks),
    segmentBytesMax: setup.blockSegmentBytesMax,
    series: () => mergedSeries(blocks, minTime, maxTime, seriesFilterOf(state, { id: shard, modulus })),
    describe: () => ({ minTime, maxTime, compaction: newCompaction(ulid), shard: { shard, generation } }),
  })
}
