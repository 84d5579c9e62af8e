// A joining machine may bring samples of its own into the hive. This checks beforehand which of them the hive's
// retention would remove.
import { resolve } from 'node:path'
import { largest, smallest } from '../../core/base/extremes.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { serviceDirectory } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { exceedsDefaultRetention } from '../../storage/retention/restored-retention.ts'
import { readStatedRetention, removalWarnings, type StatedRetention } from '../../storage/retention/stated-retention.ts'
import { readableMetas } from '../../storage/offline/export/block-sources.ts'
import type { BlockMeta } from '../../storage/tsdb/block/meta.ts'
import { serviceRetention, storageOptionsOf } from '../init/service-retention.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { contentOf, type MemberFiles } from './member-files.ts'
import { dataDirectoryOf, type NodeService } from './node-service.ts'

export type BroughtSamples = Readonly<{
  /** Why the hive would remove some of the samples before anybody can react; null if it would not. */
  problem: string | null
  warnings: readonly string[]
  /** The arguments that tell the new service that the loss is accepted. Without them, it would refuse to join. */
  acceptingArgs: readonly string[]
}>

/** `flags` are those of the new service. `fetched` are the configuration files that a member of the hive has sent. */
type Hive = Readonly<{ flags: ServeFlags; fetched: MemberFiles }>

export function checkBroughtSamples({ flags, fetched }: Hive, { host, files }: NodeService): BroughtSamples {
  const { disk } = host
  const dataDirectory = files.locate(dataDirectoryOf(flags))
  const metas = blocksOfAllSeries(disk, dataDirectory)
  if (metas.length === 0) return { problem: null, warnings: [], acceptingArgs: [] }

  const sentFiles = [...fetched.files, ...fetched.outside.files]
  // Reads a file as the new service will see it: the member's copy if there is one, or else this machine's
  const readFile = (path: string): Uint8Array => {
    const file = sentFiles.find((candidate) => resolve(serviceDirectory, candidate.path) === path)
    return file === undefined ? files.readFile(path) : contentOf(file)
  }
  const retention = serviceRetention(flags, readFile)
  const nowMs = host.clock.nowMs()
  const oldestMs = smallest(metas.map(({ minTime }) => minTime))
  const { timeMs } = retention
  const isDefault = timeMs > 0 && storageOptionsOf(flags, readFile).isRetentionDefault
  const isRefused =
    isDefault && exceedsDefaultRetention(disk, dataDirectory, timeMs, readableMetas(disk, dataDirectory))
  return {
    acceptingArgs: isRefused ? [`--storage.tsdb.retention.time=${printDuration(timeMs)}`] : [],
    // A server with the same retention may have been stopped just before a block expired
    problem: immediateLoss(metas, retention, { nowMs, toleranceMs: isRefused ? 0 : dayMs }),
    warnings: removalWarnings(retention, { oldestMs, nowMs }, 'hive').map(
      (warning) => `this machine brings samples of its own. ${oneLine(warning)}`,
    ),
  }
}

/**
 * Leaves out the blocks that only the retention of availability has kept. The hive will keep them too, because that
 * setting is shared state, which this machine brings along.
 */
function blocksOfAllSeries(disk: Disk, dataDirectory: string): BlockMeta[] {
  const metas = readableMetas(disk, dataDirectory)
  const own = readStatedRetention(disk, dataDirectory)
  if (own?.keepsAvailability !== true || own.timeMs === 0) return metas
  const newestMs = largest(metas.map(({ maxTime }) => maxTime))
  return metas.filter(({ maxTime }) => newestMs - maxTime < own.timeMs)
}

/**
 * Why samples would be removed right after the join, or null. The hive's retention `rules` give some series another
 * time than the general one, and wait `delayMs` before they apply to imported blocks.
 */
function immediateLoss(
  metas: readonly BlockMeta[],
  { timeMs: retentionMs, rules, delayMs }: StatedRetention,
  { nowMs, toleranceMs }: Readonly<{ nowMs: number; toleranceMs: number }>,
): string | null {
  const ageMs = nowMs - smallest(metas.map(({ minTime }) => minTime))
  const ageText = `this machine has samples that are ${Math.floor(ageMs / dayMs)} days old`
  const isUnlimited = retentionMs === 0

  const isExpired = ({ maxTime }: BlockMeta): boolean => nowMs - maxTime > retentionMs + toleranceMs
  if (retentionMs > 0 && metas.some(isExpired))
    return (
      `${ageText}, and the hive would at once remove those older than ${printDuration(retentionMs)}, ` +
      'so raise its retention on all nodes'
    )

  const shorterRules = rules.filter((rule) => isUnlimited || rule.timeMs < retentionMs)
  const isRemovedByRules = shorterRules.some((rule) => ageMs > rule.timeMs)
  if (!isRemovedByRules || delayMs > 0) return null
  return `${ageText}, to which the retention rules would apply at once, so give their file a delay`
}
