// The built-in rules about a hive. They are a rule file, so that another Prometheus can load them too.
import { fileURLToPath } from 'node:url'
import { requestAlertNames } from '../../../protocols/http/availability/objectives.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { isBuiltInName } from '../../config/built-in-rules/selection.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { parseRuleFile } from '../../config/rule-files.ts'
import { utf8Text } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { allFeatures } from '../../promql/parse/parse.ts'
import { nodeConfigFiles } from '../prometheus/config-files.ts'
import { ruleChecks } from '../prometheus/rule-checks.ts'

/** Both this source file and the built bundle that contains it are three folders deep, so the path works for both. */
export const hiveRulesFile = fileURLToPath(new URL('../../../examples/hive-rules.yml', import.meta.url))

export function hiveRuleGroups(): readonly RuleGroup[] {
  const text = utf8Text(nodeConfigFiles.readFile(hiveRulesFile))
  const { groups, problems } = parseRuleFile(text, hiveRulesFile, ruleChecks(allFeatures))
  if (problems.length > 0) throw new PromhiveError('CONFIG_INVALID', problems.map(printProblem).join('\n'))
  return groups
}

/** Warns of the names in `built_in_rules.disabled` that belong to no built-in rule, of a hive or otherwise. */
export function unknownRuleWarnings(config: PrometheusConfig): string[] {
  const isAboutHive = (name: string): boolean =>
    hiveRuleGroups().some(({ rules }) => rules.some((rule) => rule.name === name))
  return config.builtInRules.disabled
    .filter((name) => !isBuiltInName(name, config) && !isAboutHive(name))
    .map((name) => {
      const advice = requestAlertNames.includes(name)
        ? 'List it under "disabled" in each objective'
        : '`promhive rules` prints them'
      return `built_in_rules.disabled has ${name}, which is no built-in rule. ${advice}`
    })
}
