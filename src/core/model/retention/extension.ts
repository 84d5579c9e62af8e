// Keeps a few series, those of availability, for longer than the general retention. The user's settings keep their
// meaning, because the server derives the retention rules for this from them:
//
//   the user sets               the server applies
//   retention 90d               blocks         400d
//                               the extension  400d
//                               all others      90d
//
// Writing those rules into the user's files was rejected. A bucket would refuse them, a Prometheus would keep all
// series for 400 days, and a later change of the retention would be refused or have no effect.
import type { Matcher } from '../matcher.ts'
import type { RetentionRule } from '../retention-rules.ts'

export type RetentionExtension = Readonly<{ matchers: readonly Matcher[]; timeMs: number }>

/** The parts of the storage's options that say how long samples stay. 0 means no limit. */
export type GeneralRetention = Readonly<{
  retentionMs: number
  retentionBytes: number
  retentionPercentage: number
  extension?: RetentionExtension | undefined
}>

/** Whether blocks outlast the general retention, so that the other series must be removed from them. */
export function outlastsGeneral({ retentionMs, extension }: GeneralRetention): boolean {
  return retentionMs > 0 && (extension?.timeMs ?? 0) > retentionMs
}

/** The time after which whole blocks are removed. */
export function blockRetentionMs(general: GeneralRetention): number {
  return outlastsGeneral(general) ? general.extension!.timeMs : general.retentionMs
}

/**
 * The user's rules with those of the extension. It does not override a selector that shortens the time of its series.
 * Under a size limit, it overrides no shorter rule at all: the limit removes the oldest blocks, so its samples would
 * displace those that the user keeps for longest.
 */
export function withExtension(rules: readonly RetentionRule[], general: GeneralRetention): readonly RetentionRule[] {
  const { retentionMs, retentionBytes, retentionPercentage, extension } = general
  if (extension === undefined) return rules

  const hasSizeLimit = retentionBytes > 0 || retentionPercentage > 0
  const extensionOf = ({ matchers, timeMs }: Omit<RetentionRule, 'match'>): RetentionRule[] => {
    const shortens = retentionMs === 0 || timeMs < retentionMs
    const isOverridden = timeMs < extension.timeMs && (!shortens || (matchers.length === 0 && !hasSizeLimit))
    if (!isOverridden) return []
    const match = 'the series of availability'
    return [{ match, matchers: [...extension.matchers, ...matchers], timeMs: extension.timeMs, isExtension: true }]
  }

  const hasCatchAll = rules.some(({ matchers }) => matchers.length === 0)
  const ofOthers = hasCatchAll || retentionMs === 0 ? [] : extensionOf({ matchers: [], timeMs: retentionMs })
  return [...rules.flatMap((rule) => [...extensionOf(rule), rule]), ...ofOthers]
}
