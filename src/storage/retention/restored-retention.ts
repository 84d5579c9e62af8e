// Protects samples from a retention time that nobody has chosen for them: that of a restored server if it is shorter
// than the backup's, and the default after a forgotten flag or an import. Like new retention rules, the shorter time
// acts only after a delay (rules/delay.ts).
//
//   ‹data›/retention/stated.json   the retention that the samples had; a backup brings it along
//   ‹data›/retention/delay.json    how much of the delay has passed
//
// The folder is removed when the delay has passed, or as soon as the retention is long enough. A size limit is not
// delayed: it has no default, and it keeps the disk from filling.
import { retentionFile } from '../../../protocols/http/backup-responses.ts'
import { messageOf } from '../../core/base/errors.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { printUtcMinutes } from '../../core/base/time/text.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { defaultDelayMs } from '../../core/model/retention-rules.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { directoryOf, makeDurableDirectory, type Disk } from '../../core/ports/disk.ts'
import type { BlockMeta } from '../tsdb/block/meta.ts'
import { RuleDelay, type RuleDelayDependencies } from './rules/delay.ts'
import {
  readRetentionFile,
  readStatedRetention,
  statedRetentionPath,
  unlimitedRetention,
  writeRetentionFile,
} from './stated-retention.ts'

type Dependencies = Omit<RuleDelayDependencies, 'hive' | 'clock' | 'path'> & Readonly<{ clock: Clock }>

const recordPath = (directory: string): string => `${directory}/${retentionFile}`

/** The file for a backup of this data directory. During the delay, that is still the one of the earlier backup. */
export function retentionToBackUp(disk: Disk, dataDirectory: string): string {
  return disk.exists(recordPath(dataDirectory)) ? recordPath(dataDirectory) : statedRetentionPath(dataDirectory)
}

/** Backups of 0.11 and earlier have no retention. This records the number of days that keeps all their blocks. */
export function recordNeededRetention(disk: Disk, directory: string, blocks: readonly BlockMeta[]): void {
  if (blocks.length > 0) recordOnce(disk, directory, neededTimeMs(blocks))
}

/**
 * Delays the default retention if the last server in the directory kept samples longer, or else if the blocks that were
 * put there need longer. To be called before the new retention is stated. Never throws, as the disk may be full.
 * @param foundBlocks lists the blocks of a directory in which no server has run.
 */
export function delayDefaultRetention(
  { disk, dataDirectory, logger }: Pick<Dependencies, 'disk' | 'dataDirectory' | 'logger'>,
  defaultMs: number,
  foundBlocks: () => readonly BlockMeta[],
): void {
  try {
    const neededMs = readStatedRetention(disk, dataDirectory)?.timeMs ?? neededTimeMs(foundBlocks())
    if (neededMs === 0 || neededMs > defaultMs) recordOnce(disk, dataDirectory, neededMs)
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'cannot record the earlier retention: the default applies without a delay')
  }
}

/** Whether the default retention would remove blocks that the last server in the directory kept, or none has seen. */
export function exceedsDefaultRetention(
  disk: Disk,
  dataDirectory: string,
  defaultMs: number,
  blocks: readonly BlockMeta[],
): boolean {
  const lastMs = readStatedRetention(disk, dataDirectory)?.timeMs ?? 0
  // A server with that retention has only kept the series of availability longer, and a hive keeps them too
  if (lastMs > 0 && lastMs <= defaultMs) return false
  return neededTimeMs(blocks) > defaultMs
}

/** Whole days, and at least one. */
function neededTimeMs(blocks: readonly BlockMeta[]): number {
  // Retention removes a block when its end is that much older than the end of the newest one
  const ends = blocks.map(({ maxTime }) => maxTime)
  const spanMs = blocks.length === 0 ? 0 : largest(ends) - smallest(ends)
  return (Math.floor(spanMs / dayMs) + 1) * dayMs
}

function recordOnce(disk: Disk, directory: string, timeMs: number): void {
  if (disk.exists(recordPath(directory))) return
  makeDurableDirectory(disk, directoryOf(recordPath(directory)))
  writeRetentionFile(disk, recordPath(directory), { ...unlimitedRetention, timeMs })
}

export class RestoredRetention {
  readonly #deps: Dependencies
  readonly #path: string
  #delay: RuleDelay | null = null
  /** What the operator has to know while the delay runs; otherwise null. */
  notice: string | null = null

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#path = recordPath(deps.dataDirectory)
  }

  /**
   * Whether retention by time has to wait. To be called before each run of it.
   * @param retentionMs the time after which samples are gone for good; 0 if there is no limit.
   */
  check(retentionMs: number): boolean {
    const { disk, clock, logger } = this.#deps
    const isLogged = this.notice !== null
    this.notice = null
    if (!disk.exists(this.#path)) return false

    // If the record cannot be read, every limit counts as shorter
    const { timeMs: neededMs } = readRetentionFile(disk, this.#path) ?? unlimitedRetention
    const isShorter = retentionMs > 0 && (neededMs === 0 || retentionMs < neededMs)
    const remainingMs = isShorter ? this.#advanceDelay(retentionMs) : 0
    if (remainingMs === 0) {
      this.#end()
      return false
    }

    const needed = neededMs === 0 ? 'no time limit' : printDuration(neededMs)
    this.notice =
      `The retention is ${printDuration(retentionMs)}, and the stored samples need ${needed}. ` +
      `Older samples are removed on ${printUtcMinutes(clock.nowMs() + remainingMs)}. ` +
      `To keep them, raise the retention. To remove them now, delete ${directoryOf(this.#path)}.`
    if (!isLogged) logger.warn({}, this.notice)
    return true
  }

  /** Returns the remaining time. Another retention time begins the delay again. */
  #advanceDelay(timeMs: number): number {
    this.#delay ??= new RuleDelay({ ...this.#deps, hive: '', path: `${directoryOf(this.#path)}/delay.json` })
    this.#delay.adopt([{ match: '', matchers: [], timeMs }])
    this.#delay.advance()
    return this.#delay.remainingMs(defaultDelayMs)
  }

  #end(): void {
    const { disk, logger, dataDirectory } = this.#deps
    try {
      disk.remove(directoryOf(this.#path))
      disk.syncDirectory(dataDirectory)
    } catch (thrown) {
      logger.debug({ err: messageOf(thrown) }, 'cannot remove the earlier retention: it is tried again')
    }
  }
}
