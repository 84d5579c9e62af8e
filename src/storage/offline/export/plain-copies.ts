// Rewrites dense blocks (those in Promhive's own, smaller format) in Prometheus' format ("plain"), for `tsdb export`.
//
//   dense block ── rewritten and compared ──▶ ‹target›/promhive-export/ ── export ──▶ ‹target›/
//
// Years of samples take hours. No server reads that folder, so `export --prepare` can fill it while they still run.
import { finishSteps } from '../../../core/base/steps.ts'
import { makeDurableDirectory, type Disk } from '../../../core/ports/disk.ts'
import { segmentBytesDefault } from '../../tsdb/block/chunk-segments.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { isIntactBlock } from '../../tsdb/block/verify.ts'
import { mergedSeries } from '../../tsdb/compact/merge.ts'
import { writeReplacement } from '../../tsdb/compact/replacement.ts'
import { plainName } from './exported-meta.ts'

export const preparedDirectory = (target: string): string => `${target}/promhive-export`

/** Returns the path of the copy, which may be there already; null if all samples are deleted. */
export function preparePlainCopy(disk: Disk, block: BlockReader, target: string): string | null {
  const directory = preparedDirectory(target)
  const name = plainName(disk, block)
  const path = `${directory}/${name}`
  if (disk.exists(path) && isIntactBlock(disk, path)) return path

  makeDurableDirectory(disk, directory)
  const { minTime, maxTime, compaction, shard } = block.meta
  const steps = writeReplacement(disk, directory, {
    ulid: name,
    format: 'plain',
    isCompared: true,
    segmentBytesMax: segmentBytesDefault,
    series: () => mergedSeries([block], minTime, maxTime),
    describe: () => ({ minTime, maxTime, compaction, shard }),
  })
  return finishSteps(steps) === null ? null : path
}
