// Checks PromQL and templates in rule files, because src/config does not know these languages.
import type { RuleChecks } from '../../config/rule-files.ts'
import { spellingHint } from '../../core/schema/problem.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { functionSignatures } from '../../promql/functions/signatures.ts'
import { parseExpr, printProblem } from '../../promql/parse/parse.ts'
import { isPlain, parseAlertTemplate } from '../../alerting/template/alert-template.ts'

/** Further candidates for spelling hints: the parser takes a misspelt `summ(x)` for a call of an unknown function. */
const aggregations = ['sum', 'avg', 'min', 'max', 'count', 'topk', 'bottomk', 'quantile']

/** The checks that loadRuleFiles needs. */
export function ruleChecks(features: PromqlFeatures): Pick<RuleChecks, 'checkExpr' | 'hintForExpr' | 'checkTemplate'> {
  return {
    checkExpr(expr) {
      const { problems } = parseExpr(expr, features)
      return problems.length === 0 ? null : printProblem(expr, problems[0]!)
    },
    hintForExpr(expr) {
      const [problem] = parseExpr(expr, features).problems
      if (problem?.message.startsWith('unknown function') !== true) return undefined

      const unknownName = expr.slice(problem.span.from, problem.span.to)
      return spellingHint(unknownName, [...functionSignatures.keys(), ...aggregations])
    },
    checkTemplate(template, alert) {
      if (isPlain(template)) return null
      const parsed = parseAlertTemplate(alert, template)
      return parsed.kind === 'ok' ? null : parsed.message
    },
  }
}
