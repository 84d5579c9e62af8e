// Finds the history that the old Prometheus would delete when `promhive migrate --back` starts it, for example after
// Promhive's retention was raised for retention rules.
import { largest, smallest } from '../../core/base/extremes.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { parseServeFlags } from '../../config/serve-flags.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import { storageOptionsOf } from '../init/service-retention.ts'
import type { Context } from './context.ts'
import { promhiveDirectories } from './directories.ts'
import { nextRetentionArguments } from './next-flags.ts'
import type { Plan } from './plan.ts'
import { mebibytes, sizeOf } from './space.ts'

/**
 * Says for each limit of Prometheus that is too low what it has to be raised to.
 * @param grownBytes the size of the data once dense blocks are converted; null if there are none.
 */
export async function shortRetentions(context: Context, plan: Plan, grownBytes: number | null): Promise<string[]> {
  const parsed = parseServeFlags(await nextRetentionArguments(context, plan), { program: 'prometheus', version: '' })
  if (parsed.kind !== 'flags') return []

  // A limit of 0 means none
  const { retentionTimeMs, retentionSizeBytes } = storageOptionsOf(parsed.flags, nodeConfigFiles.readFile)
  const { samples } = promhiveDirectories(context, plan)
  const metas = readableMetas(context.disk, samples)
  const newestMs = largest(metas.map(({ maxTime }) => maxTime))
  const problems: string[] = []

  if (retentionTimeMs > 0 && metas.some(({ maxTime }) => newestMs - maxTime >= retentionTimeMs)) {
    const oldestMs = smallest(metas.map(({ minTime }) => minTime))
    const days = Math.ceil((newestMs - oldestMs) / dayMs)
    problems.push(
      `Promhive has ${days} days of samples, but the --storage.tsdb.retention.time of Prometheus is ` +
        `${printDuration(retentionTimeMs)}. Prometheus has no retention rules, so it keeps all series equally long.`,
    )
  }

  const ulids = metas.map(({ ulid }) => ulid)
  const bytes = grownBytes ?? sizeOf(samples, ulids)
  if (retentionSizeBytes > 0 && bytes > retentionSizeBytes)
    problems.push(
      `The samples take ${mebibytes(bytes)}, but the --storage.tsdb.retention.size of Prometheus is ` +
        `${mebibytes(retentionSizeBytes)}.`,
    )
  return problems
}
