// Converts a syntax tree to the JSON of /api/v1/parse_query, for tree views and editors.

import type { Matcher } from '../core/model/matcher.ts'
import { formatFloatF } from '../core/model/number-text.ts'
import type { AtModifier, DurationExpr, Expr, VectorMatching, VectorSelector } from './ast.ts'
import { functionSignatures } from './functions/signatures.ts'

export type JsonValue = string | number | boolean | null | readonly JsonValue[] | { readonly [key: string]: JsonValue }

/** @see prometheus/web/api/v1/translate_ast.go: the same keys and values */
export function exprToJson(expr: Expr): JsonValue {
  switch (expr.kind) {
    case 'aggregate': {
      const { op, param, grouping, without } = expr
      return {
        type: 'aggregation',
        op,
        expr: exprToJson(expr.expr),
        param: param === null ? null : exprToJson(param),
        grouping,
        without,
      }
    }
    case 'binary': {
      const { op, left, right, matching, returnBool } = expr
      return {
        type: 'binaryExpr',
        op,
        lhs: exprToJson(left),
        rhs: exprToJson(right),
        matching: matching === null ? null : matchingToJson(matching),
        bool: returnBool,
      }
    }
    case 'call': {
      const { argTypes, variadic, returnType } = functionSignatures.get(expr.func)!
      return {
        type: 'call',
        func: { name: expr.func, argTypes, variadic, returnType },
        args: expr.args.map(exprToJson),
      }
    }
    case 'matrix':
      return { ...selectorToJson(expr.selector), type: 'matrixSelector', ...durationToJson('range', expr.range) }
    case 'subquery':
      return {
        type: 'subquery',
        expr: exprToJson(expr.expr),
        ...durationToJson('range', expr.range),
        ...durationToJson('offset', expr.offset),
        ...durationToJson('step', expr.step),
        ...atToJson(expr.at),
      }
    case 'number':
      return { type: 'numberLiteral', val: formatFloatF(expr.value) }
    case 'paren':
      return { type: 'parenExpr', expr: exprToJson(expr.expr) }
    case 'string':
      return { type: 'stringLiteral', val: expr.value.toWellFormed() }
    case 'unary':
      return { type: 'unaryExpr', op: expr.op, expr: exprToJson(expr.expr) }
    case 'selector':
      return selectorToJson(expr)
  }
}

type JsonObject = { readonly [key: string]: JsonValue }

function matchingToJson({ cardinality, labels, on, include, fillLeft, fillRight }: VectorMatching): JsonObject {
  return { card: cardinality, labels, on, include, fillValues: { lhs: fillLeft, rhs: fillRight } }
}

function selectorToJson({ name, offset, matchers, at, anchored, smoothed }: VectorSelector): JsonObject {
  return {
    type: 'vectorSelector',
    name,
    ...durationToJson('offset', offset),
    matchers: matchers.map(({ name: label, value, kind }: Matcher) => ({
      name: label.toWellFormed(),
      value: value.toWellFormed(),
      type: kind,
    })),
    ...atToJson(at),
    anchored,
    smoothed,
  }
}

function atToJson(at: AtModifier | null): JsonObject {
  if (at === null) return { timestamp: null, startOrEnd: null }
  return at.kind === 'time' ? { timestamp: at.timeMs, startOrEnd: null } : { timestamp: null, startOrEnd: at.kind }
}

/**
 * A constant becomes milliseconds under `name`. An expression becomes a tree under `<name>Expr`, with 0 milliseconds
 * under `name`.
 */
function durationToJson(name: string, duration: DurationExpr | null): JsonObject {
  if (duration === null) return { [name]: 0, [`${name}Expr`]: null }
  if (duration.kind === 'constant') return { [name]: duration.ms, [`${name}Expr`]: null }
  return { [name]: 0, [`${name}Expr`]: termToJson(duration) }
}

function termToJson(term: DurationExpr): JsonValue {
  switch (term.kind) {
    case 'constant':
      return { type: 'numberLiteral', val: formatFloatF(term.seconds), duration: term.isDuration }
    case 'paren': {
      // Prometheus has no node for parentheses here, but sets `wrapped` on the inner node. A number lacks that field,
      // so it is put into a unary plus
      const inner = termToJson(term.inner) as JsonObject
      return term.inner.kind === 'constant'
        ? durationNode('+', { rhs: inner, wrapped: true })
        : { ...inner, wrapped: true }
    }
    case 'step':
    case 'range':
      return durationNode(term.kind)
    case 'unary':
      return durationNode(term.op, { rhs: termToJson(term.operand) })
    case 'minOf':
    case 'maxOf':
      return durationNode(term.kind === 'minOf' ? 'min_of' : 'max_of', {
        lhs: termToJson(term.left),
        rhs: termToJson(term.right),
      })
    case 'binary':
      return durationNode(term.op, { lhs: termToJson(term.left), rhs: termToJson(term.right) })
  }
}

type DurationParts = Readonly<{ lhs?: JsonValue; rhs?: JsonValue; wrapped?: boolean }>

function durationNode(op: string, { lhs = null, rhs = null, wrapped = false }: DurationParts = {}): JsonObject {
  return { type: 'durationExpr', op, lhs, rhs, wrapped }
}
