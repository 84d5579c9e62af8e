// All alerting rules that come with the program, except those about a hive.
import { budgetRules } from './budgets.ts'
import { checkRules, siteRules } from './checks.ts'
import { machineRules, serviceRules } from './machines.ts'
import { monitoringRules } from './monitoring.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'
import { rulesOfServices } from './services.ts'

export const builtInRules = (settings: RuleSettings): readonly BuiltInRule[] => [
  ...machineRules(settings),
  ...serviceRules(settings),
  ...monitoringRules,
  ...siteRules(settings),
  ...checkRules(settings),
  ...budgetRules(settings),
  ...rulesOfServices(settings),
]
