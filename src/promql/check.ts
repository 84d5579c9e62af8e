// Checks the types of a query: which expressions may be used where.

import { quote } from '../core/model/labels.ts'
import { compileMatcher } from '../core/model/matching.ts'
import type { Aggregate, Binary, Call, Expr, Problem, Span, ValueType, VectorMatching, VectorSelector } from './ast.ts'
import { functionSignatures } from './functions/signatures.ts'

/** The type of an expression. @throws BUG if a function is unknown, because the parser refuses unknown functions. */
export function valueType(expr: Expr): ValueType {
  switch (expr.kind) {
    case 'aggregate':
    case 'selector':
      return 'vector'
    case 'matrix':
    case 'subquery':
      return 'matrix'
    case 'number':
      return 'scalar'
    case 'string':
      return 'string'
    case 'paren':
    case 'unary':
      return valueType(expr.expr)
    case 'call':
      return functionSignatures.get(expr.func)!.returnType
    case 'binary':
      if (!binaryTypes.has(expr)) {
        const isScalar = valueType(expr.left) === 'scalar' && valueType(expr.right) === 'scalar'
        binaryTypes.set(expr, isScalar ? 'scalar' : 'vector')
      }
      return binaryTypes.get(expr)!
  }
}

/**
 * Caches the types of binary expressions. The planner asks for the type of each operator in a chain, and each depends
 * on all operators before it, which would take quadratic time.
 */
const binaryTypes = new WeakMap<Binary, ValueType>()

/** A type as it is called in the documentation: `instant vector`, `range vector`, `scalar`, `string`. */
export function documentedType(type: ValueType): string {
  if (type === 'vector') return 'instant vector'
  return type === 'matrix' ? 'range vector' : type
}

/**
 * Checks a tree that the parser has just built, and completes the vector matching of its binary operators in place.
 * @param text the query, to find the positions of operators.
 * @see prometheus/promql/parser/parse.go checkAST: the same order of problems, the same words
 */
export function checkExpr(text: string, expr: Expr): Problem[] {
  const checker = new Checker(text)
  checker.check(expr)
  return checker.problems
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }

const comparisons: ReadonlySet<string> = new Set(['==', '!=', '<', '<=', '>', '>='])
const setOperators: ReadonlySet<string> = new Set(['and', 'or', 'unless'])
const aggregationsWithScalarParam: ReadonlySet<string> = new Set([
  'topk',
  'bottomk',
  'quantile',
  'limitk',
  'limit_ratio',
])

class Checker {
  readonly problems: Problem[] = []
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  #problem(span: Span, message: string): void {
    this.problems.push({ span, message })
  }

  check(expr: Expr): ValueType {
    switch (expr.kind) {
      case 'aggregate':
        this.#aggregate(expr)
        return 'vector'
      case 'binary':
        return this.#binary(expr)
      case 'call':
        return this.#call(expr)
      case 'paren':
        return this.check(expr.expr)
      case 'unary': {
        const type = this.check(expr.expr)
        if (type !== 'scalar' && type !== 'vector') {
          const got = quote(documentedType(type))
          this.#problem(
            expr.span,
            `unary expression only allowed on expressions of type scalar or instant vector, got ${got}`,
          )
        }
        return type
      }
      case 'subquery': {
        const type = this.check(expr.expr)
        if (type !== 'vector')
          this.#problem(expr.span, `subquery is only allowed on instant vector, got ${type} instead`)
        return 'matrix'
      }
      case 'matrix':
        this.#selector(expr.selector)
        return 'matrix'
      case 'selector':
        this.#selector(expr)
        return 'vector'
      case 'number':
        return 'scalar'
      case 'string':
        return 'string'
    }
  }

  #expectType(expr: Expr, wanted: ValueType, context: string): void {
    const type = this.check(expr)
    if (type !== wanted) {
      this.#problem(expr.span, `expected type ${documentedType(wanted)} in ${context}, got ${documentedType(type)}`)
    }
  }

  #aggregate({ op, expr, param }: Aggregate): void {
    this.#expectType(expr, 'vector', 'aggregation expression')
    if (param === null) return
    if (aggregationsWithScalarParam.has(op)) this.#expectType(param, 'scalar', 'aggregation parameter')
    if (op === 'count_values') this.#expectType(param, 'string', 'aggregation parameter')
  }

  #binary(expr: Binary): ValueType {
    const { op, left, right, span } = expr
    const leftType = this.check(left)
    const rightType = this.check(right)
    // The parser gives every operator a matching. It is set to null below unless both sides are vectors.
    const matching = expr.matching!
    const isSetOperator = setOperators.has(op)
    const areScalars = leftType === 'scalar' && rightType === 'scalar'

    if (expr.returnBool && !comparisons.has(op)) {
      this.#problem(this.#operatorSpan(expr), 'bool modifier can only be used on comparison operators')
    }
    if (comparisons.has(op) && !expr.returnBool && areScalars) {
      this.#problem(this.#operatorSpan(expr), 'comparisons between scalars must use BOOL modifier')
    }

    if (matching.on && matching.include.length > 0) {
      const included = new Set(matching.include)
      const operatorSpan = this.#operatorSpan(expr)
      for (const label of matching.labels) {
        if (included.has(label))
          this.#problem(operatorSpan, `label ${quote(label)} must not occur in ON and GROUP clause at once`)
      }
    }

    this.#checkOperandType(left, leftType)
    this.#checkOperandType(right, rightType)

    const mutable = expr as Mutable<Binary>
    if (leftType !== 'vector' || rightType !== 'vector') {
      if (matching.labels.length > 0) this.#problem(span, 'vector matching only allowed between instant vectors')
      if (hasFill(matching)) this.#problem(span, 'filling in missing series only allowed between instant vectors')
      mutable.matching = null
    } else if (isSetOperator) {
      if (matching.cardinality !== 'one-to-one') {
        this.#problem(span, `no grouping allowed for ${quote(op)} operation`)
        this.#problem(span, 'set operations must always be many-to-many')
      }
      if (hasFill(matching)) this.#problem(span, 'filling in missing series not allowed for set operators')
      mutable.matching = { ...matching, cardinality: 'many-to-many' }
    }

    if (isSetOperator && (leftType === 'scalar' || rightType === 'scalar')) {
      this.#problem(span, `set operator ${quote(op)} not allowed in binary scalar expression`)
    }
    return areScalars ? 'scalar' : 'vector'
  }

  #checkOperandType(operand: Expr, type: ValueType): void {
    if (type === 'scalar' || type === 'vector') return
    this.#problem(operand.span, 'binary expression must contain only scalar and instant vector types')
  }

  /** Position of an operator and its modifiers: the text between the two sides, without surrounding spaces. */
  #operatorSpan({ left, right }: Binary): Span {
    const between = this.#text.slice(left.span.to, right.span.from)
    const from = left.span.to + (between.length - between.trimStart().length)
    return { from, to: from + between.trim().length }
  }

  #call(call: Call): ValueType {
    const { args, span, func } = call
    const { argTypes, variadic, returnType } = functionSignatures.get(func)!
    const name = quote(func)
    // With `variadic` n > 0, the last argument is optional and may occur up to n times; with −1, any number of times.
    if (variadic === 0) {
      if (args.length !== argTypes.length) {
        this.#problem(span, `expected ${argTypes.length} argument(s) in call to ${name}, got ${args.length}`)
      }
    } else {
      const countMin = argTypes.length - 1
      const countMax = countMin + variadic
      if (args.length < countMin)
        this.#problem(span, `expected at least ${countMin} argument(s) in call to ${name}, got ${args.length}`)
      else if (variadic > 0 && args.length > countMax) {
        this.#problem(span, `expected at most ${countMax} argument(s) in call to ${name}, got ${args.length}`)
      }
    }

    const selectorOfInfo = func === 'info' && args.length > 1 ? this.#infoSelector(call) : null
    for (const [i, arg] of args.entries()) {
      if (i >= argTypes.length && variadic === 0) break
      const wanted = argTypes[Math.min(i, argTypes.length - 1)]!
      // The selector of info() is not checked like others, because it needs no matcher that excludes empty values
      const type = arg === selectorOfInfo ? 'vector' : this.check(arg)
      if (type !== wanted) {
        this.#problem(
          arg.span,
          `expected type ${documentedType(wanted)} in call to function ${name}, got ${documentedType(type)}`,
        )
      }
    }
    return returnType
  }

  /**
   * Checks the second argument of info(), which must have only label matchers.
   * @returns the argument if it is valid.
   */
  #infoSelector({ args, span }: Call): Expr | null {
    const selectorArg = args[1]!
    const type = valueType(selectorArg)
    if (type !== 'vector') {
      this.#problem(span, `expected type instant vector in call to function "info", got ${documentedType(type)}`)
    }
    if (selectorArg.kind === 'selector' && selectorArg.name === '') return selectorArg
    const got = selectorArg.kind === 'selector' ? ', got vector selector instead' : ''
    this.#problem(selectorArg.span, `expected label selectors only${got}`)
    return null
  }

  #selector({ name, matchers, span }: VectorSelector): void {
    if (name !== '') {
      // The last matcher is that of the name before the braces.
      for (const matcher of matchers.slice(0, -1)) {
        if (matcher.name !== '__name__') continue
        this.#problem(span, `metric name must not be set twice: ${quote(name)} or ${quote(matcher.value)}`)
      }
      return
    }
    // Refused, so that a typo does not select all series
    if (matchers.every((matcher) => compileMatcher(matcher).isEmptyMatch)) {
      this.#problem(span, 'vector selector must contain at least one non-empty matcher')
    }
  }
}

function hasFill({ fillLeft, fillRight }: VectorMatching): boolean {
  return fillLeft !== null || fillRight !== null
}
