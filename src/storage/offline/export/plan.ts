// Which blocks `tsdb export` has to write, and the space that they take.
import { unlessUnusable } from '../../../core/base/file-errors.ts'
import { finishSteps } from '../../../core/base/steps.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { isDense, sourcesOf, type BlockMeta } from '../../tsdb/block/meta.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { isIntactBlock } from '../../tsdb/block/verify.ts'
import { plainBytes } from '../../tsdb/compact/plain-size.ts'
import { hasSourcesOf, readableMetas, sharedSources } from './block-sources.ts'
import { exportedName } from './exported-meta.ts'
import { preparedDirectory } from './plain-copies.ts'

/** `bytes` is its size in Prometheus' format. `isPrepared`: it is dense, and its plain copy exists. */
export type PlannedBlock = Readonly<{ block: BlockReader; bytes: number; isPrepared: boolean }>

/** The factor by which a dense block is assumed to grow, if it is too damaged for an estimate. */
const assumedGrowth = 5

/** The blocks whose samples `target` lacks, or has only in dense form. */
export function planExport(disk: Disk, blocks: readonly BlockReader[], target: string): PlannedBlock[] {
  const ambiguousSources = sharedSources(blocks.map(({ meta }) => meta))
  // The target's plain blocks that can be recognized by their sources
  const targetMetas = readableMetas(disk, target)
    .filter((meta) => !isDense(meta))
    .filter((meta) => !sourcesOf(meta).some((source) => ambiguousSources.has(source)))
  const isIntact = ({ ulid }: BlockMeta): boolean => isIntactBlock(disk, `${target}/${ulid}`)

  const isPlainInTarget = (block: BlockReader, name: string): boolean => {
    const isInPlace = block.path === `${target}/${block.meta.ulid}`
    if (isInPlace) return !isDense(block.meta)
    if (disk.exists(`${target}/${name}`)) return true
    const originals = findOriginals(block, targetMetas)
    return originals !== null && originals.every(isIntact)
  }

  return blocks.flatMap((block) => {
    const name = exportedName(disk, block, target)
    if (isPlainInTarget(block, name)) return []

    const bytes = unlessUnusable(() => finishSteps(plainBytes(disk, [block]))) ?? assumedGrowth * block.sizeBytes
    return [{ block, bytes, isPrepared: disk.exists(`${preparedDirectory(target)}/${name}`) }]
  })
}

/**
 * The blocks of Prometheus from which Promhive has made this one; null unless all are present. A second copy of their
 * samples would count against Prometheus' size limit, and make it delete the oldest blocks.
 */
function findOriginals({ meta, tombstones }: BlockReader, targetMetas: readonly BlockMeta[]): BlockMeta[] | null {
  // The sources of a shard's block identify nothing, because the shards of all servers give them the same names
  if (meta.shard !== null) return null

  const originals = targetMetas.filter((candidate) => hasSourcesOf(meta, candidate))
  // Positive if this block has lost samples that the originals still have, as by a deletion
  const surplusSamples = originals.reduce((sum, { stats }) => sum + stats.numSamples, 0) - meta.stats.numSamples
  if (surplusSamples < 0) return null
  const hasAllSources = new Set(originals.flatMap(sourcesOf)).size >= sourcesOf(meta).length
  if (!hasAllSources) return null

  // A plain block with deletions is exported anyway. Prometheus then removes its parents, and with them the deleted
  // samples
  const hasDeletions = surplusSamples !== 0 || tombstones.count !== 0
  return !isDense(meta) && hasDeletions ? null : originals
}

/** The space that the blocks need in another directory. With `canLink`, plain ones become hard links. */
export function bytesToCopy(plan: readonly PlannedBlock[], { canLink }: Readonly<{ canLink: boolean }>): number {
  const written = plan.filter(({ block, isPrepared }) => (isDense(block.meta) ? !isPrepared : !canLink))
  return written.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** The most space that is needed at any time while each dense block in turn is replaced by its copy. */
export function bytesToReplace(disk: Disk, plan: readonly PlannedBlock[]): number {
  let usedBytes = 0
  let peakBytes = 0
  for (const { block, bytes, isPrepared } of plan) {
    if (!isPrepared) usedBytes += bytes
    peakBytes = Math.max(peakBytes, usedBytes)
    // The removal of the dense block frees no space if a snapshot has hard links to its files
    const hasOtherLinks = disk.stat(`${block.path}/index`).links !== 1
    if (!hasOtherLinks) usedBytes -= block.sizeBytes
  }
  return peakBytes
}
