// Parses PromQL for the HTTP API.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Expr, PromqlFeatures } from '../../promql/ast.ts'
import { exprToJson } from '../../promql/ast-json.ts'
import { selectorsOf } from '../../promql/parse/edit.ts'
import { parseExpr, parseMetricSelector, printProblem } from '../../promql/parse/parse.ts'
import { prettyExpr } from '../../promql/pretty.ts'
import type { QueryLanguage } from '../../web/api/prometheus/query-routes.ts'
import { queryParts } from '../../storage/query/query-parts.ts'

export function queryLanguage(features: PromqlFeatures): QueryLanguage {
  const parse = (query: string): Expr => parsed(query, features)
  return {
    selector(text) {
      const { matchers, problems } = parseMetricSelector(text)
      if (matchers === null || problems.length > 0)
        throw new PromhiveError('PROMQL_PARSE', printProblem(text, problems[0]!))
      return matchers
    },
    selectorsOf: (query) => selectorsOf(parse(query)),
    format: (query) => prettyExpr(parse(query), features.printsUnquotedNames),
    tree: (query) => exprToJson(parse(query)),
    parts: (query) => queryParts(parse(query)),
  }
}

/** @throws PromhiveError PROMQL_PARSE: `1:5: parse error: …`. */
export function parsed(query: string, features: PromqlFeatures): Expr {
  const { expr, problems } = parseExpr(query, features)
  if (expr === null || problems.length > 0) throw new PromhiveError('PROMQL_PARSE', printProblem(query, problems[0]!))
  return expr
}
