// `check rules`, and the checks of rule files in `check config`. Source: prometheus cmd/promtool.
import type { ConfigProblem } from '../../../core/schema/problem.ts'
import { explainProblem } from '../../../core/schema/problem.ts'
import { readText } from '../../../config/config-files.ts'
import { parseRuleFile } from '../../../config/rule-files.ts'
import type { RuleFilesResult } from '../../../config/rule-files.ts'
import { compareLabels, compareText, labelPairs, labelsFrom } from '../../../core/model/labels.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import type { RuleGroup } from '../../../alerting/rules/options.ts'
import { exitCodes } from './io.ts'
import type { CheckIo, ExitCode } from './io.ts'
import { ruleChecks } from '../../../server/prometheus/rule-checks.ts'

export type CheckRulesOptions = Readonly<{
  /** --lint: names separated by commas: all, none, duplicate-rules. */
  lint: string
  lintFatal: boolean
  ignoreUnknownFields: boolean
  features: PromqlFeatures
}>

/** Checks rule files or, if none are given, standard input. */
export async function checkRules(files: readonly string[], options: CheckRulesOptions, io: CheckIo): Promise<ExitCode> {
  const lint = readRulesLint(options.lint, io)
  let outcome: Outcome
  if (files.length === 0) {
    io.print('Checking standard input')
    const bytes = await io.readStdin()
    outcome = checkRuleFile('standard input', options, lint, { ...io, readFile: () => bytes })
  } else {
    outcome = checkRuleFiles(files, options, lint, io)
  }
  return exitCodeOf(outcome, options.lintFatal)
}

export type Outcome = Readonly<{ hasErrors: boolean; hasLintFindings: boolean }>

/** Lint findings change the exit code only with --lint-fatal. */
export function exitCodeOf({ hasErrors, hasLintFindings }: Outcome, isLintFatal: boolean): ExitCode {
  if (hasErrors) return exitCodes.failure
  return hasLintFindings && isLintFatal ? exitCodes.lint : exitCodes.success
}

export type RulesLint = Readonly<{ duplicateRules: boolean }>

export function readRulesLint(option: string, io: CheckIo): RulesLint {
  let duplicateRules = false
  const names = option === '' ? [] : option.split(',')
  for (const name of names) {
    if (name === 'all' || name === 'duplicate-rules') duplicateRules = true
    else if (name !== 'none') io.print(`WARNING: unknown lint option: ${JSON.stringify(name)}`)
  }
  return { duplicateRules }
}

export function checkRuleFiles(
  files: readonly string[],
  options: Pick<CheckRulesOptions, 'features' | 'ignoreUnknownFields'>,
  lint: RulesLint,
  io: CheckIo,
): Outcome {
  let hasErrors = false
  let hasLintFindings = false
  for (const file of files) {
    io.print(`Checking ${file}`)
    const outcome = checkRuleFile(file, options, lint, io)
    hasErrors ||= outcome.hasErrors
    hasLintFindings ||= outcome.hasLintFindings
  }
  return { hasErrors, hasLintFindings }
}

function checkRuleFile(
  file: string,
  { features, ignoreUnknownFields }: Pick<CheckRulesOptions, 'features' | 'ignoreUnknownFields'>,
  lint: RulesLint,
  io: CheckIo,
): Outcome {
  const problems: ConfigProblem[] = []
  const source = readText(file, io, problems)
  if (source === null) return report({ groups: [], problems, warnings: [], files: [] }, lint, io)
  return report(parseRuleFile(source, file, { ...ruleChecks(features), ignoreUnknownFields }), lint, io)
}

function report(result: RuleFilesResult, lint: RulesLint, io: CheckIo): Outcome {
  for (const warning of result.warnings) io.printError(`  WARNING: ${warning}`)
  if (result.problems.length > 0) {
    io.printError('  FAILED:')
    for (const problem of result.problems) io.printError(explainProblem(problem))
    return { hasErrors: true, hasLintFindings: false }
  }

  const duplicates = lint.duplicateRules ? findDuplicates(result.groups) : []
  if (duplicates.length > 0) {
    io.printError('  FAILED:')
    io.printError(`lint error ${duplicates.length} duplicate rule(s) found.`)
    for (const { name, labels } of duplicates) {
      io.printError(`Metric: ${name}`)
      io.printError('Label(s):')
      for (const [label, value] of labelPairs(labels)) io.printError(`\t${label}: ${value}`)
    }
    io.printError('Might cause inconsistency while recording expressions')
  } else {
    const ruleCount = result.groups.reduce((sum, { rules }) => sum + rules.length, 0)
    io.print(`  SUCCESS: ${ruleCount} rules found`)
  }
  io.print('')
  return { hasErrors: false, hasLintFindings: duplicates.length > 0 }
}

type RuleIdentity = Readonly<{ name: string; labels: Labels }>

/** Rules whose name and labels occur more than once, sorted, each listed once. */
function findDuplicates(groups: readonly RuleGroup[]): RuleIdentity[] {
  const sortedRules = groups
    .flatMap((group) =>
      group.rules.map(({ name, labels }) => ({
        name,
        labels: labelsFrom([...labelPairs(group.labels), ...labelPairs(labels)]),
      })),
    )
    .sort(compareRules)

  const repetitions = sortedRules.filter(equalsPrevious)
  // A rule that occurs three times is repeated twice
  return repetitions.filter((rule, i) => !equalsPrevious(rule, i, repetitions))
}

function equalsPrevious(rule: RuleIdentity, index: number, rules: readonly RuleIdentity[]): boolean {
  return index > 0 && compareRules(rules[index - 1]!, rule) === 0
}

function compareRules(a: RuleIdentity, b: RuleIdentity): number {
  return compareText(a.name, b.name) || compareLabels(a.labels, b.labels)
}
