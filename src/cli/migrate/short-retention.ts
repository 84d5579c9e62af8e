// Warns before `promhive migrate --back` if Promhive has more history than the old Prometheus keeps, for example after
// its retention was raised for retention rules. Prometheus would delete the rest when it starts.
import { largest, smallest } from '../../core/base/extremes.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { parseServeFlags } from '../../config/serve-flags.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import { storageOptionsOf } from '../init/service-retention.ts'
import { mebibytes, sizeOf } from './space.ts'

const dayMs = 86_400_000

/**
 * `samples` is Promhive's data directory. `words` are its first flags, which were translated from those of Prometheus,
 * and so still have Prometheus' retention. A limit of 0 means none.
 */
export function shortRetentionWarnings(disk: Disk, samples: string, words: readonly string[]): string[] {
  const parsed = parseServeFlags(words, { program: 'promhive serve', version: '' })
  if (parsed.kind !== 'flags') return []
  const { retentionTimeMs, retentionSizeBytes } = storageOptionsOf(parsed.flags, nodeConfigFiles.readFile)
  const metas = readableMetas(disk, samples)
  const newestMs = largest(metas.map(({ maxTime }) => maxTime))
  const warnings: string[] = []

  if (retentionTimeMs > 0 && metas.some(({ maxTime }) => newestMs - maxTime >= retentionTimeMs)) {
    const days = Math.ceil((newestMs - smallest(metas.map(({ minTime }) => minTime))) / dayMs)
    warnings.push(
      `WARNING: Promhive has ${days} days of samples, but Prometheus had a retention of ` +
        `${printDuration(retentionTimeMs)} before the move. Raise its --storage.tsdb.retention.time first, or it ` +
        'deletes the older samples when it starts. It has no retention rules, so it keeps all series that long.',
    )
  }

  const bytes = sizeOf(
    samples,
    metas.map(({ ulid }) => ulid),
  )
  if (retentionSizeBytes > 0 && bytes > retentionSizeBytes)
    warnings.push(
      `WARNING: Promhive has ${mebibytes(bytes)} of blocks, but Prometheus had a retention size of ` +
        `${mebibytes(retentionSizeBytes)} before the move. Raise it first, or Prometheus deletes its oldest blocks.`,
    )
  return warnings
}
