// The rules that the server of an installation evaluates: those of its files, and the built-in ones.
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { BuiltInRule } from '../../config/built-in-rules/rule.ts'
import { ruleSettingsOf, withBuiltInRules } from '../../config/built-in-rules/selection.ts'
import { builtInRules } from '../../config/built-in-rules/table.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { loadRuleFilesSteps } from '../../config/rule-files.ts'
import type { Steps } from '../../core/base/steps.ts'
import { allFeatures } from '../../promql/parse/parse.ts'
import { ruleChecks } from '../prometheus/rule-checks.ts'
import { invalidConfig } from './configuration.ts'
import type { FilesContext } from './context.ts'

/** `available` has all built-in rules with the installation's settings, whether it evaluates them or not. */
export type InstalledRules = Readonly<{ groups: readonly RuleGroup[]; available: readonly BuiltInRule[] }>

/** Throws if any rule file is invalid, because no reload would succeed then. */
export function* loadInstalledRules(config: PrometheusConfig, { source, parsed }: FilesContext): Steps<InstalledRules> {
  const checks = { ...source, ...ruleChecks(allFeatures), nameValidation: config.global.metricNameValidationScheme }
  const { groups, problems, known } = yield* loadRuleFilesSteps(
    config.ruleFiles,
    checks,
    parsed?.ruleFiles ?? new Map(),
  )
  if (parsed !== undefined) parsed.ruleFiles = known
  if (problems.length > 0) throw invalidConfig(problems)
  const written = { config, groups, sharedChecksum: 0 }
  return { groups: withBuiltInRules(written).groups, available: builtInRules(ruleSettingsOf(written)) }
}
