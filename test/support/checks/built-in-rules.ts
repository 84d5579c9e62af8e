// The built-in rules as a rule file, as `promhive rules` prints them.
import { budgetAlerts } from '../../../src/config/built-in-rules/budgets.ts'
import { ruleFileText } from '../../../src/config/built-in-rules/rule-file.ts'
import { defaultDiskPercent, defaultDownAfterMs } from '../../../src/config/built-in-rules/rule.ts'
import { builtInRules } from '../../../src/config/built-in-rules/table.ts'

export function builtInRuleFile({
  jobs = [] as string[],
  hasObjectives = false,
  only = /./,
  ...settings
} = {}): string {
  const defaults = { downAfterMs: defaultDownAfterMs, diskPercent: defaultDiskPercent, scrapeIntervalMs: 15_000 }
  const rules = builtInRules({ ...defaults, ...settings, jobs: new Set(jobs) })
  return ruleFileText(rules.filter(({ name }) => only.test(name) && (hasObjectives || !budgetAlerts.has(name))))
}
