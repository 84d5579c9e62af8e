// Recognizes starter rules: the copies of built-in rules that `init`, `add` and `invite` wrote up to 0.11.
// A rule counts only if it is as it was written, apart from white space and the value that a flag of `init` chose.
import type { AlertingRuleOptions } from '../../alerting/rules/options.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import type { RuleSettings } from './rule.ts'
import { restrictedChecksums, starterChecksums } from './starter-checksums.ts'

export type Starter = Readonly<{
  /** What `--down-after` or `--disk-threshold` chose for this rule. */
  chosen: Partial<Pick<RuleSettings, 'downAfterMs' | 'diskPercent'>>
  /** Whether `add` wrote it for checks only. */
  isRestricted: boolean
}>

const delayedByDownAfter: ReadonlySet<string> = new Set([
  'TargetDown',
  'SiteDown',
  'SitesNotProbed',
  'ProbeFailed',
  'PortDown',
  'PingFailed',
  'CheckCannotRun',
])
const finalRatio = /(?<=> )0?\.\d+$|(?<=> )0$/

export const wasStarter = (name: string): boolean => Object.hasOwn(starterChecksums, name)

/** Null for a rule that the user has written or edited. */
export function recognizeStarter(rule: AlertingRuleOptions): Starter | null {
  if (!wasStarter(rule.name)) return null
  const { checksum, chosen } = describeRule(rule)
  const isRestricted = restrictedChecksums.includes(checksum)
  return isRestricted || starterChecksums[rule.name]!.includes(checksum) ? { chosen, isRestricted } : null
}

/** Separates the chosen value from the rest of a rule. The tables of checksums depend on this calculation. */
export function describeRule(rule: AlertingRuleOptions): Readonly<{ checksum: number; chosen: Starter['chosen'] }> {
  const expr = rule.expr.trim().replace(/\s+/g, ' ')
  const checksumWith = (fixedExpr: string, forMs: number): number =>
    crc32c(
      utf8Bytes(JSON.stringify([rule.name, fixedExpr, forMs, rule.keepFiringForMs, rule.labels, rule.annotations])),
    )

  if (delayedByDownAfter.has(rule.name)) return { checksum: checksumWith(expr, 0), chosen: { downAfterMs: rule.forMs } }

  const ratio = rule.name === 'DiskAlmostFull' ? finalRatio.exec(expr)?.[0] : undefined
  if (ratio === undefined) return { checksum: checksumWith(expr, rule.forMs), chosen: {} }
  return {
    checksum: checksumWith(expr.replace(finalRatio, ''), rule.forMs),
    chosen: { diskPercent: Number(ratio) * 100 },
  }
}
