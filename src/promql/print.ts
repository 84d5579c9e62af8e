// Prints a syntax tree exactly as Prometheus does. Parsing the text gives the same tree again.

import { PromhiveError } from '../core/base/errors.ts'
import { limits } from '../core/base/limits.ts'
import { compareText, isLegacyLabelName, quote } from '../core/model/labels.ts'
import type { Matcher } from '../core/model/matcher.ts'
import { formatFloatF, formatFloatG } from '../core/model/number-text.ts'
import { printDuration } from '../core/model/duration.ts'
import type { Aggregate, AtModifier, Binary, DurationExpr, Expr, Subquery, VectorSelector } from './ast.ts'

/**
 * Prints the expression on one line.
 * @param unquoted prints names with dots or non-ASCII letters without quotes.
 * @see prometheus/promql/parser/printer.go
 */
export function printExpr(expr: Expr, unquoted = false): string {
  switch (expr.kind) {
    case 'number':
      return printNumber(expr.value, expr.isDuration)
    case 'string':
      return quote(expr.value)
    case 'selector':
      return printSelector(expr, unquoted)
    case 'matrix': {
      const { selector, range } = expr
      const bare = printSelector({ ...selector, offset: null, at: null, anchored: false, smoothed: false }, unquoted)
      const modifiers = printExtension(selector) + printAt(selector.at) + printOffset(selector.offset)
      return `${bare}[${printDurationExpr(range)}]${modifiers}`
    }
    case 'subquery':
      return printExpr(expr.expr, unquoted) + printSubquerySuffix(expr)
    case 'call':
      return `${expr.func}(${expr.args.map((arg) => printExpr(arg, unquoted)).join(', ')})`
    case 'aggregate': {
      const param = expr.param === null ? '' : `${printExpr(expr.param, unquoted)}, `
      return `${printAggregateHead(expr, unquoted)}(${param}${printExpr(expr.expr, unquoted)})`
    }
    case 'binary': {
      const left = printExpr(leftOperand(expr), unquoted)
      return `${left} ${printOperator(expr, unquoted)} ${printExpr(expr.right, unquoted)}`
    }
    case 'unary':
      return expr.op + printExpr(expr.expr, unquoted)
    case 'paren':
      return `(${printExpr(expr.expr, unquoted)})`
  }
}

/** Returns a function that passes texts through, and throws QUERY_LIMIT once they are too long together. */
export function limitedText(): (text: string) => string {
  let length = 0
  return (text) => {
    length += text.length
    if (length <= limits.queryPrintedCharsMax) return text
    throw new PromhiveError(
      'QUERY_LIMIT',
      `cannot print the query: the text would exceed ${limits.queryPrintedCharsMax} characters`,
    )
  }
}

/** Prints `sum by (a, b) `: the part of an aggregation before the parenthesis. */
export function printAggregateHead(
  { op, grouping, without }: Pick<Aggregate, 'op' | 'grouping' | 'without'>,
  unquoted = false,
): string {
  if (without) return `${op} without (${printLabelNames(grouping, unquoted)}) `
  return grouping.length > 0 ? `${op} by (${printLabelNames(grouping, unquoted)}) ` : op
}

/** Prints an operator with its modifiers: `== bool on (a) group_left (b) fill (0)`. */
export function printOperator(
  { op, returnBool, matching }: Pick<Binary, 'op' | 'returnBool' | 'matching'>,
  unquoted = false,
): string {
  let out = returnBool ? `${op} bool` : op
  if (matching === null) return out

  const { cardinality, labels, on, include, fillLeft, fillRight } = matching
  const isGrouped = cardinality === 'many-to-one' || cardinality === 'one-to-many'
  if (labels.length > 0 || on || isGrouped) out += ` ${on ? 'on' : 'ignoring'} (${printLabelNames(labels, unquoted)})`
  if (isGrouped)
    out += ` group_${cardinality === 'many-to-one' ? 'left' : 'right'} (${printLabelNames(include, unquoted)})`

  if (fillLeft !== null && fillLeft === fillRight) return `${out} fill (${formatFloatG(fillLeft)})`
  if (fillLeft !== null) out += ` fill_left (${formatFloatG(fillLeft)})`
  if (fillRight !== null) out += ` fill_right (${formatFloatG(fillRight)})`
  return out
}

/** Prints what follows the expression of a subquery: `[1h:5m] @ 12.000 offset 1m`. */
export function printSubquerySuffix({ range, step, at, offset }: Subquery): string {
  const stepText = step === null ? '' : printDurationExpr(step)
  return `[${printDurationExpr(range)}:${stepText}]${printAt(at)}${printOffset(offset)}`
}

/** Prints a matcher: `a="b"`. Unusual names are quoted. @see prometheus/model/labels Matcher.String */
export function printMatcher({ name, kind, value }: Matcher, unquoted = false): string {
  return `${printName(name, unquoted)}${kind}${quote(value)}`
}

function printLabelNames(names: readonly string[], unquoted: boolean): string {
  return names.map((name) => printName(name, unquoted)).join(', ')
}

function printName(name: string, unquoted: boolean): string {
  return isLegacyLabelName(name) || (unquoted && isBareName(name)) ? name : quote(name)
}

/** Whether the lexer accepts the name without quotes. */
function isBareName(name: string): boolean {
  return /^[\p{L}_][\p{L}0-9_.]*$/u.test(name)
}

/**
 * The left side of `^`, in parentheses if it would be printed with a sign: `^` has a higher precedence than a sign,
 * so the text would have another meaning.
 */
export function leftOperand({ op, left, span }: Binary): Expr {
  return op === '^' && isPrintedWithSign(left) ? { kind: 'paren', span, expr: left } : left
}

function isPrintedWithSign(expr: Expr): boolean {
  if (expr.kind !== 'number') return expr.kind === 'unary'
  // Infinity is printed as +Inf
  return expr.value < 0 || Object.is(expr.value, -0) || expr.value === Infinity
}

function printSelector(selector: VectorSelector, unquoted: boolean): string {
  const modifiers = printAt(selector.at) + printExtension(selector) + printOffset(selector.offset)
  return printNameAndMatchers(selector, unquoted) + modifiers
}

function printNameAndMatchers({ name, matchers }: VectorSelector, unquoted: boolean): string {
  // A name that only newer parsers accept without quotes is printed as a matcher
  const isNameInFront = name !== '' && (unquoted || /^[a-zA-Z_:][a-zA-Z0-9_:]*$/.test(name))
  if (!isNameInFront) return printBraces(matchers, unquoted)

  const isForName = (matcher: Matcher): boolean =>
    matcher.name === '__name__' && matcher.kind === '=' && matcher.value === name
  const others = matchers.filter((matcher) => !isForName(matcher))
  return others.length === 0 ? name : name + printBraces(others, unquoted)
}

function printBraces(matchers: readonly Matcher[], unquoted: boolean): string {
  const texts = matchers.map((matcher) => printMatcher(matcher, unquoted)).sort(compareText)
  return `{${texts.join(',')}}`
}

function printExtension({ anchored, smoothed }: VectorSelector): string {
  if (anchored) return ' anchored'
  return smoothed ? ' smoothed' : ''
}

function printAt(at: AtModifier | null): string {
  if (at === null) return ''
  if (at.kind !== 'time') return ` @ ${at.kind}()`
  return ` @ ${at.timeMs < 0 ? '-' : ''}${printThousandths(Math.abs(at.timeMs))}`
}

/** Prints whole milliseconds as seconds with three decimals. Moving the point avoids rounding errors. */
function printThousandths(ms: number): string {
  const digits = formatFloatF(ms).padStart(4, '0')
  return `${digits.slice(0, -3)}.${digits.slice(-3)}`
}

function printOffset(offset: DurationExpr | null): string {
  if (offset === null || (offset.kind === 'constant' && offset.ms === 0)) return ''
  return ` offset ${printDurationExpr(offset)}`
}

/** Prints a duration that is not part of an expression. Constants always have units here. */
function printDurationExpr(duration: DurationExpr): string {
  return duration.kind === 'constant' ? printDuration(duration.ms) : printDurationTerm(duration)
}

function printDurationTerm(term: DurationExpr): string {
  switch (term.kind) {
    case 'constant':
      return printNumber(term.seconds, term.isDuration)
    case 'step':
    case 'range':
      return `${term.kind}()`
    case 'minOf':
    case 'maxOf': {
      const func = term.kind === 'minOf' ? 'min_of' : 'max_of'
      return `${func}(${printDurationTerm(term.left)}, ${printDurationTerm(term.right)})`
    }
    case 'unary':
      return (term.op === '-' ? '-' : '') + printDurationTerm(term.operand)
    case 'binary':
      return `${printDurationTerm(term.left)} ${term.op} ${printDurationTerm(term.right)}`
    case 'paren':
      return `(${printDurationTerm(term.inner)})`
  }
}

/** Prometheus loses a millisecond of some literals (`1s1ms` is printed as `1s`). Here they are printed in full. */
function printNumber(value: number, isDuration: boolean): string {
  return isDuration ? printDuration(Math.round(value * 1000)) : formatFloatF(value)
}
