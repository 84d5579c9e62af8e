// ‹data›/promhive/retention.json: the retention with which a server last ran. Commands read it, so that they can say
// beforehand what the server will remove of the samples that they add to its directory. The next start reads it to
// notice a forgotten flag (restored-retention.ts). A backup has a copy.
import { messageOf } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { count, flag, list, object, text, withDefault } from '../../core/base/shape.ts'
import { printUtcDate } from '../../core/base/time/text.ts'
import { printDuration } from '../../core/model/duration.ts'
import { noRetentionRules } from '../../core/model/retention-rules.ts'
import type { StorageOptions } from '../../config/storage-config.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeState, type StateFormat } from '../../core/ports/state-file.ts'
import type { RetentionRuleData } from '../../../protocols/http/retention-rules.ts'

export type StatedRetention = Readonly<{
  /** The general retention time; 0 if there is no limit. */
  timeMs: number
  hasSizeLimit: boolean
  /** The retention rules. A rule whose `match` is '' applies to all series that no earlier rule matches. */
  rules: readonly RetentionRuleData[]
  /** How long the rules leave newly added blocks alone. */
  delayMs: number
  /** Whether the series of availability are kept beyond `timeMs`. Default: no. */
  keepsAvailability?: boolean
}>

/** The time of the oldest sample that a command adds, and the present time. */
export type Addition = Readonly<{ oldestMs: number; nowMs: number }>

const format: StateFormat<StatedRetention> = {
  shape: object({
    timeMs: count,
    hasSizeLimit: flag,
    rules: list(object({ match: text, timeMs: count })),
    delayMs: count,
    keepsAvailability: withDefault(flag, false),
  }),
}

export const unlimitedRetention: StatedRetention = { timeMs: 0, hasSizeLimit: false, ...noRetentionRules }

export function retentionOf(storage: StorageOptions, { rules, delayMs } = noRetentionRules): StatedRetention {
  const hasSizeLimit = storage.retentionSizeBytes > 0 || storage.retentionPercentage > 0
  return { timeMs: storage.retentionTimeMs, hasSizeLimit, rules, delayMs }
}

export const statedRetentionPath = (dataDirectory: string): string => `${dataDirectory}/promhive/retention.json`

/** Null if no server has run in the directory, or if the file cannot be read. */
export function readStatedRetention(disk: Disk, dataDirectory: string): StatedRetention | null {
  return readRetentionFile(disk, statedRetentionPath(dataDirectory))
}

export function readRetentionFile(disk: Disk, path: string): StatedRetention | null {
  return unlessUnusable(() => readState(disk, path, format).value)
}

export function writeRetentionFile(disk: Disk, path: string, retention: StatedRetention): void {
  writeState(disk, path, format, retention)
}

/** Never throws, because a server must also start on a full disk. */
export function stateRetention(disk: Disk, dataDirectory: string, retention: StatedRetention, logger: Logger): void {
  const { timeMs, hasSizeLimit, delayMs, keepsAvailability = false } = retention
  const rules = retention.rules.map((rule) => ({ match: rule.match, timeMs: rule.timeMs }))
  const record = { timeMs, hasSizeLimit, rules, delayMs, keepsAvailability }
  try {
    if (JSON.stringify(readStatedRetention(disk, dataDirectory)) !== JSON.stringify(record))
      writeRetentionFile(disk, statedRetentionPath(dataDirectory), record)
  } catch (thrown) {
    logger.warn({ err: messageOf(thrown) }, 'cannot record the retention: commands that add samples may not warn of it')
  }
}

/** What a server will remove of added samples, in whole sentences. */
export function removalWarnings(
  retention: StatedRetention,
  { oldestMs, nowMs }: Addition,
  owner: 'server' | 'hive' = 'server',
): string[] {
  const { timeMs, hasSizeLimit, rules, delayMs } = retention
  const warnings: string[] = []
  const hasTimeLimit = timeMs > 0
  const exception = retention.keepsAvailability ? ', except those of availability' : ''
  if (hasTimeLimit && oldestMs < nowMs - timeMs)
    warnings.push(
      `The ${owner}'s retention is ${printDuration(timeMs)}, so it removes the samples from before ` +
        `${printUtcDate(nowMs - timeMs)} without a delay${exception}. To keep them, raise the retention first.`,
    )
  if (hasSizeLimit)
    warnings.push(
      `The ${owner} has a size limit. If these samples exceed it, it removes its oldest ones without a delay.`,
    )

  // When its delay ends, a rule removes the samples before this time
  const cutoffMs = (rule: RetentionRuleData): number => nowMs + delayMs - rule.timeMs
  // Only a rule that is shorter than the general retention removes anything itself
  const isShorter = (rule: RetentionRuleData): boolean => !hasTimeLimit || rule.timeMs < timeMs
  const removingRules = rules.filter((rule) => isShorter(rule) && oldestMs < cutoffMs(rule))

  if (removingRules.length > 0) {
    const delayText =
      delayMs === 0 ? 'at once, because their delay is 0s' : `${printDuration(delayMs)} after it has found them`
    const remainingSeries = rules.length > 1 ? 'all other series' : 'all series'
    const removals = removingRules.map((rule) => {
      const series = rule.match === '' ? remainingSeries : rule.match
      return `${series} from before ${printUtcDate(cutoffMs(rule))} (kept for ${printDuration(rule.timeMs)})`
    })
    warnings.push(
      `The ${owner}'s retention rules remove such samples ${delayText}: ${removals.join('; ')}. ` +
        'To keep them, put a longer rule first.',
    )
  }
  return warnings
}
