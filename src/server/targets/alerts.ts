// The alerts that `promhive add` writes for an installation that lacks them.
import { defaultDiskPercent, type BuiltInRule } from '../../config/built-in-rules/rule.ts'
import { builtInRules } from '../../config/built-in-rules/table.ts'

export type CheckAlert = BuiltInRule & NonNullable<BuiltInRule['checks']>

/** Releases up to 0.10 wrote this, which does not know the causes that checks report. */
export const olderSiteSummary =
  '{{ $labels.instance }} is down: {{ if $value }}HTTP status {{ $value }}{{ else }}no response, or an invalid certificate{{ end }}'

export const rulesWith = (downAfterMs: number): readonly BuiltInRule[] =>
  builtInRules({ downAfterMs, diskPercent: defaultDiskPercent, scrapeIntervalMs: 15_000, jobs: new Set() })

export const alertsForChecks = (downAfterMs: number): CheckAlert[] =>
  rulesWith(downAfterMs).flatMap((rule) =>
    rule.checks ? [{ ...rule, ...rule.checks, ...rule.checks.restricted, group: 'checks' }] : [],
  )
