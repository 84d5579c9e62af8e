// The PromQL parser: returns a syntax tree, or problems with their positions. It never throws, whatever the text.

import { appendAll } from '../../core/base/append-all.ts'
import { utf8Length } from '../../core/base/bytes.ts'
import { limits } from '../../core/base/limits.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { DurationExpr, Expr, Problem, PromqlFeatures } from '../ast.ts'
import { checkExpr } from '../check.ts'
import { canBeMetricName } from '../lex/token.ts'
import { ExprParser } from './expr.ts'
import { parseSelector } from './selector.ts'
import { ParseAbort, TokenStream } from './tokens.ts'

/** Without any flags, as Prometheus starts. */
export const stableFeatures: PromqlFeatures = Object.freeze({
  experimentalFunctions: false,
  binopFillModifiers: false,
  printsUnquotedNames: false,
  delayedNameRemoval: false,
  nativeAsClassic: false,
  useStartTimestamps: false,
  typeAndUnitLabels: false,
  perStepStats: false,
})

/** With all syntax, as in Prometheus' own tests. */
export const allFeatures: PromqlFeatures = Object.freeze({
  ...stableFeatures,
  experimentalFunctions: true,
  binopFillModifiers: true,
  delayedNameRemoval: true,
})

/**
 * Parses an expression and checks its types.
 * @returns the tree, or null and at least one problem. The first problem is the one that Prometheus reports.
 * @see prometheus/promql/parser ParseExpr
 */
export function parseExpr(text: string, features: PromqlFeatures): { expr: Expr | null; problems: readonly Problem[] } {
  return parseWith(text, (tokens) => {
    if (tokens.peek().kind === 'end') {
      tokens.problem({ from: 0, to: 0 }, 'no expression found in input')
      throw new ParseAbort()
    }
    const expr = new ExprParser(tokens, features).parse()
    if (tokens.peek().kind !== 'end') tokens.unexpected()
    if (tokens.problems.length === 0) {
      tokens.checkHeight(heightOf(expr), expr.span)
      appendAll(tokens.problems, checkExpr(text, expr))
    }
    return expr
  })
}

/**
 * Parses a selector without modifiers, such as a `match[]` parameter: `up{job="x"}`.
 * The caller has to refuse selectors whose matchers all match empty values.
 * @see prometheus/promql/parser ParseMetricSelector
 */
export function parseMetricSelector(text: string): {
  matchers: readonly Matcher[] | null
  problems: readonly Problem[]
} {
  const { expr, problems } = parseWith(text, (tokens) => {
    const first = tokens.peek()
    if (first.kind !== '{' && !canBeMetricName(first.kind)) tokens.unexpected()
    const selector = parseSelector(tokens, first.kind === '{' ? null : tokens.take())
    if (tokens.peek().kind !== 'end') tokens.unexpected()
    return selector
  })
  return { matchers: expr?.matchers ?? null, problems }
}

/** Runs a parser on a text. The result is null if any problem was recorded. */
function parseWith<T>(
  text: string,
  parse: (tokens: TokenStream) => T,
): { expr: T | null; problems: readonly Problem[] } {
  const tokens = new TokenStream(text)
  // A UTF-16 code unit takes at most three bytes, so a short text need not be measured.
  const mayBeTooLong = text.length * 3 > limits.queryBytesMax
  const bytes = mayBeTooLong ? utf8Length(text) : null
  if (bytes !== null && bytes > limits.queryBytesMax) {
    tokens.problem({ from: 0, to: text.length }, `query has ${bytes} bytes, limit is ${limits.queryBytesMax}`)
    return { expr: null, problems: tokens.problems }
  }

  let expr: T | null = null
  try {
    expr = parse(tokens)
  } catch (thrown) {
    if (!(thrown instanceof ParseAbort)) throw thrown
  }
  return { expr: tokens.problems.length === 0 ? expr : null, problems: tokens.problems }
}

/** Height of the tree, computed without recursion. */
function heightOf(root: Expr): number {
  let height = 0
  const stack: [node: Expr | DurationExpr, depth: number][] = [[root, 1]]
  while (stack.length > 0) {
    const [node, depth] = stack.pop()!
    if (depth > height) height = depth
    for (const child of childrenOf(node)) stack.push([child, depth + 1])
  }
  return height
}

/** Expressions and durations both have the kinds `unary` and `paren`, but with different fields. */
function childrenOf(node: Expr | DurationExpr): readonly (Expr | DurationExpr)[] {
  switch (node.kind) {
    case 'binary':
    case 'minOf':
    case 'maxOf':
      return [node.left, node.right]
    case 'unary':
      return ['operand' in node ? node.operand : node.expr]
    case 'paren':
      return ['inner' in node ? node.inner : node.expr]
    case 'call':
      return node.args
    case 'aggregate':
      return node.param === null ? [node.expr] : [node.param, node.expr]
    case 'subquery':
      return [node.expr, node.range, node.step, node.offset].filter((child) => child !== null)
    case 'matrix':
      return [node.selector, node.range]
    case 'selector':
      return node.offset === null ? [] : [node.offset]
    default:
      return []
  }
}

/**
 * Formats a problem like Prometheus: `1:5: parse error: unexpected <op:*>`. Lines and columns begin at 1, and columns
 * count UTF-8 bytes.
 */
export function printProblem(text: string, problem: Problem): string {
  return `${printPosition(text, problem.span.from)}: parse error: ${problem.message}`
}

/**
 * `line:column` of an offset in a query, or what Prometheus prints if the offset is outside.
 * @see promql/parser/posrange
 */
export function printPosition(text: string, offset: number): string {
  if (text === '') return 'unknown position'
  if (offset < 0 || offset > text.length) return 'invalid position'
  const before = text.slice(0, offset)
  const lineStart = before.lastIndexOf('\n') + 1
  const line = before.split('\n').length
  return `${line}:${utf8Length(before.slice(lineStart)) + 1}`
}
