// `promhive rules`: prints the built-in rules of an installation as a rule file.
import type { RuleGroup, RuleOptions } from '../../alerting/rules/options.ts'
import { budgetAlerts } from '../../config/built-in-rules/budgets.ts'
import { asGroups, groupsText } from '../../config/built-in-rules/rule-file.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { hiveRuleGroups } from '../../server/hive/shipped-rules.ts'
import { loadServerConfig } from '../../server/targets/configuration.ts'
import { loadInstalledRules } from '../../server/targets/installed-rules.ts'
import { listTargets } from '../../server/targets/mod.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { targetContext } from './context.ts'
import { findInstallation } from '../init/installation.ts'

/** @param names the rules to print, even if they are replaced or turned off. If there are none, those in use. */
export async function printRules(names: readonly string[], directory: string | undefined, io: ToolIo): Promise<void> {
  const context = targetContext(findInstallation(directory, io, 'config.file'), io, 'read')
  const config = finishSteps(loadServerConfig(context))
  const { groups, available } = finishSteps(loadInstalledRules(config, context))
  const targets = await listTargets({ ...context, onSkippedFile: () => {} })
  const hasObjective = targets.some(({ request }) => Boolean(request.objective))
  const inUse = keepRules(
    groups,
    ({ name, origin }) => origin !== undefined && (hasObjective || !budgetAlerts.has(name)),
  )

  const findRule = (name: string): RuleGroup => {
    const [group] = keepRules([...inUse, ...asGroups(available), ...hiveRuleGroups()], (rule) => rule.name === name)
    if (group === undefined)
      throw new PromhiveError('NOT_FOUND', `cannot print ${name}: no built-in rule has this name`)
    return group
  }
  const printed = names.length === 0 ? inUse : [...new Set(names)].map(findRule)
  // Up to 0.11, a second rule of the same name ran beside the starter rule, so it cannot replace that
  const starters = keepRules(groups, ({ name, origin }) => origin === 'starter' && names.includes(name))
  for (const { file, rules } of starters)
    for (const { name } of rules) io.print(`# To replace ${name}, also delete it from ${file}. Otherwise both run.`)
  io.print(groupsText(printed).trimEnd())
}

function keepRules(groups: readonly RuleGroup[], isKept: (rule: RuleOptions) => boolean): RuleGroup[] {
  return groups
    .map((group) => ({ ...group, rules: group.rules.filter(isKept) }))
    .filter(({ rules }) => rules.length > 0)
}
