// The built-in rules as a rule file.
import { ruleFileText } from '../../../src/config/built-in-rules/rule-file.ts'
import { defaultDiskPercent, defaultDownAfterMs } from '../../../src/config/built-in-rules/rule.ts'
import { builtInRules } from '../../../src/config/built-in-rules/table.ts'

export function builtInRuleFile({ jobs = [] as string[], ...settings } = {}): string {
  const defaults = { downAfterMs: defaultDownAfterMs, diskPercent: defaultDiskPercent, scrapeIntervalMs: 15_000 }
  return ruleFileText(builtInRules({ ...defaults, ...settings, jobs: new Set(jobs) }))
}
