// The two ends of a repair or import: one node extracts a shard's samples in a time range as a block, and another adds
// that block to its replica. Nothing is replaced, so two replicas with different damage can complete each other.
// Compaction removes the duplicates.
//
// A loss is a time range in which a replica may lack samples. A foreign block has series of all shards, and is imported
// by extracting each shard's series: those whose hash equals its number modulo its `modulus`. A shard's manifest lists
// its losses and its ledger, the applied deletions. `scrub.run` queues work in the background.
import type { TimeSpan } from '../../../../../protocols/bus/repair-messages.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { smallest } from '../../../../core/base/extremes.ts'
import { stepsWhile, type Steps } from '../../../../core/base/steps.ts'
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
  type BlockFormat,
} from '../../../tsdb/block/meta.ts'
import { PageCache } from '../../../tsdb/block/pages.ts'
import { blockNames } from '../../../tsdb/block/directory.ts'
import { BlockReader } from '../../../tsdb/block/reader.ts'
import { Tombstones, writeTombstones } from '../../../tsdb/block/tombstones.ts'
import { derivedUlid, lateBlockUlid } from '../../../tsdb/block/ulid.ts'
import { verifyBlock } from '../../../tsdb/block/verify.ts'
import { sampleCount } from '../../../tsdb/chunks/decode.ts'
import { withoutDeleted } from '../../../tsdb/compact/merge-chunks.ts'
import { mergedSeries } from '../../../tsdb/compact/merge.ts'
import { writeReplacement } from '../../../tsdb/compact/replacement.ts'
import { overlaps, spanOf } from '../../shared/losses.ts'
import type { StoredLoss } from '../../shared/manifest-file.ts'
import type { Extraction, Installation } from '../../shared/repair-operations.ts'
import { importKey, isForeign } from '../block-owners.ts'
import { hashFilterOf, passes } from '../foreign-blocks.ts'
import type { Shard } from '../shard.ts'
import type { WorkerState } from '../state.ts'
import { deletionsFor } from '../../shared/ledger.ts'
import { assert } from '../../../../core/base/assert.ts'

export const cacheBytes = 1 << 20
export const seriesPerStep = 64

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
  const lacking = (): TimeSpan[] => manifests.losses.filter((loss) => loss.shard === shard.id && overlaps(loss, span))
  const before = lacking()
  const heads = `${directory}/heads`
  // The head comes first: samples that are cut meanwhile are then in both parts instead of neither.
  const names = headFromMs(shard) <= span.endMs ? await cuts.writeHeads(heads, [shard]) : []
  const ofHead = names.map((name) => BlockReader.open(ports.disk, new PageCache(cacheBytes), `${heads}/${name}`))
  try {
    const write = (blocks: readonly BlockReader[]): Steps => writeIfRoom(state, [...blocks, ...ofHead], request)
    await scrub.run(withBlocks(state, () => blocksIn(state, shard, span), write))
  } finally {
    for (const block of ofHead) block.close()
    ports.disk.remove(heads)
  }
  return [...before, ...lacking()]
}

/** Like `extractFromReplica`, for the foreign block with this key. */
export function* extractFromForeign(state: WorkerState, key: string, request: Extraction): Steps<readonly TimeSpan[]> {
  const find = (): BlockReader[] => state.blocks.foreign().filter(({ meta }) => importKey(meta) === key)
  return yield* withBlocks(state, find, function* (blocks) {
    const late = blocks.find(({ meta }) => meta.compaction.hints.includes(blockHints.outOfOrder))
    const isLinked = yield* linkSteps(state, blocks, request, late?.meta.ulid)
    if (!isLinked) yield* writeIfRoom(state, blocks, request, late?.meta.ulid)
    return blocks.some(({ isDamaged }) => !isDamaged) ? [] : [request.span]
  })
}

/**
 * The number of samples in a shard's blocks, without duplicates, deleted and expired ones. It does not depend on how
 * they were compacted.
 */
export function countSamples(state: WorkerState, shard: Shard, span: TimeSpan, cutoffs: Cutoffs = []): Steps<number> {
  const find = (): BlockReader[] => blocksIn(state, shard, span)
  return withBlocks(state, find, (blocks) => countSteps(blocks, span, seriesOf(state, shard), cutoffFinder(cutoffs)))
}

function* countSteps(
  blocks: readonly BlockReader[],
  span: TimeSpan,
  keeps: (labels: Labels) => boolean,
  cutoffOf: (labels: Labels) => number,
): Steps<number> {
  let samples = 0
  let series = 0
  for (const { labels, chunks } of mergedSeries(blocks, span.startMs, span.endMs + 1, keeps)) {
    const expired = [{ minTime: -Infinity, maxTime: cutoffOf(labels) - 1 }]
    for (const chunk of chunks)
      for (const { encoding, bytes } of withoutDeleted(chunk, expired)) samples += sampleCount(encoding, bytes)
    if (++series % seriesPerStep === 0) yield
  }
  return samples
}

/** Adds a downloaded block to a replica, and narrows or ends the loss for which it was requested. */
export function* install(state: WorkerState, shard: Shard, { id, path, rest }: Installation): Steps {
  const { ports, shards, manifests, damage, compaction } = state
  if (path !== null) yield* verifyBlock(ports.disk, path)
  // There is no pause from here on, so each deletion is either in the ledger or finds the new block.
  const { losses } = manifests.of(shard.id)
  const loss = losses.find((one) => one.id === id)
  if (loss === undefined || shards.get(shard.id) !== shard) return
  if (path !== null) addBlock(state, shard, path, loss)
  if (rest === null) damage.end({ ...loss, shard: shard.id })
  else manifests.change(shard.id, { losses: losses.map((one) => (one === loss ? { ...loss, ...rest } : one)) })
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
    for (const name of blockNames(disk, directory))
      addBlock(state, shard, `${directory}/${name}`, { ...span, id: 'head', cause: '', ledgerLength, deletions: [] })
  } finally {
    disk.remove(directory)
  }
}

function addBlock(state: WorkerState, shard: Shard, path: string, loss: StoredLoss): void {
  const { ports, setup, blocks, manifests } = state
  const { disk } = ports
  const block = BlockReader.open(disk, new PageCache(cacheBytes), path)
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
  const taken = new Set([...blocks.of(shard.id)].flatMap((one) => one.meta.compaction.sources))
  for (const { source } of manifests.of(shard.id).blocks) taken.add(source)
  while (taken.has(ulid) || disk.exists(`${setup.dataDirectory}/${ulid}`)) ulid = derivedUlid(ulid, '')
  const hints = hintsOfAdded(state, { isImport: loss.isImport === true })
  const added = { ...meta, ulid, shard: { ...meta.shard!, hive: setup.hive }, compaction: newCompaction(ulid, hints) }
  writeMeta(disk, path, added)

  // After a crash, retention rules must not find the block without the record of its delay
  if (loss.isImport === true) blocks.arrivals.add(shard.id, [added])
  const isWaiting = loss.isImport === true || blocks.arrivals.share(added)
  if (isWaiting && !manifests.save(shard.id))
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
  return [...blocks.of(shard.id)].filter(({ meta }) => !isForeign(meta) && overlaps(spanOf(meta), span))
}

export function seriesOf({ setup }: WorkerState, shard: Pick<Shard, 'id' | 'modulus'>): (labels: Labels) => boolean {
  const filter = hashFilterOf([shard], setup.shardsTotal)
  return (labels) => passes(filter, labels)
}

/** Runs steps that read open blocks, and starts over when one of these is closed or turns out to be damaged. */
export function* withBlocks<T>(
  state: WorkerState,
  find: () => BlockReader[],
  steps: (blocks: readonly BlockReader[]) => Steps<T>,
): Steps<T> {
  const { damage } = state
  for (;;) {
    const blocks = find().sort((a, b) => byPrecedence(a.meta, b.meta))
    const { found } = damage
    try {
      const result = yield* stepsWhile(steps(blocks), () => blocks.every((block) => state.blocks.isOpen(block)))
      if (result !== null) return result.value
    } catch (thrown) {
      if (!damage.note(thrown) || damage.found === found) throw thrown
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
  if (!isImportedWhole(blocks, modulus) || extractedFormat(blocks, request) !== mergedFormat(blocks)) return false
  const { path, meta } = blocks[0]!
  const { minTime, maxTime, stats, format } = meta
  if (span.startMs > minTime || span.endMs < maxTime - 1) return false

  yield* verifyBlock(disk, path)
  // Samples may have been deleted in the meantime
  if (!isImportedWhole(blocks, modulus)) return false

  const ulid = name ?? lateBlockUlid(shard, minTime, maxTime, 0)
  const target = `${directory}/${ulid}`
  try {
    linkBlock(disk, path, target)
  } catch (thrown) {
    // Linux refuses links to the files of another user
    if (!(thrown instanceof PromhiveError)) throw thrown
    disk.remove(target)
    return false
  }
  // Only foreign blocks may lack this file
  writeTombstones(disk, target, new Tombstones())
  writeMeta(disk, target, {
    ulid,
    minTime,
    maxTime,
    stats,
    format,
    compaction: newCompaction(ulid),
    shard: { shard, generation: 1 },
  })
  return true
}

function extractedFormat(blocks: readonly BlockReader[], { mayBeDense = false }: Extraction): BlockFormat {
  return mayBeDense ? mergedFormat(blocks) : 'plain'
}

/** Like `writeSteps`, but throws STORAGE_FULL if the disk has no room for the block. */
function writeIfRoom(state: WorkerState, blocks: readonly BlockReader[], request: Extraction, name?: string): Steps {
  const { span, modulus } = request
  const extractedBytes = ({ meta, sizeBytes }: BlockReader): number => {
    const timeShare = Math.min(1, (span.endMs + 1 - span.startMs) / Math.max(1, meta.maxTime - meta.minTime))
    return (sizeBytes * timeShare) / (isForeign(meta) ? modulus : 1)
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
  const ulid = name ?? lateBlockUlid(shard, minTime, maxTime, 0)
  // A block records the modulus with which it was written, or 1 if its shard has never split
  const generation = modulus > setup.shardsTotal ? modulus : 1
  yield* writeReplacement(ports.disk, directory, {
    ulid,
    format: extractedFormat(blocks, request),
    segmentBytesMax: setup.blockSegmentBytesMax,
    series: () => mergedSeries(blocks, minTime, maxTime, seriesOf(state, { id: shard, modulus })),
    describe: () => ({ minTime, maxTime, compaction: newCompaction(ulid), shard: { shard, generation } }),
  })
}
