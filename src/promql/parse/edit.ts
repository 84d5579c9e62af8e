// Changes the matchers of all selectors in an expression,
// for `promtool promql label-matchers set | delete` and for prometheus-operator's enforced namespace label in rules.

import type { Matcher } from '../../core/model/matcher.ts'
import type { Expr, VectorSelector } from '../ast.ts'

/** Sets a matcher in all selectors. It replaces matchers for the same label. */
export function setMatcher(expr: Expr, matcher: Matcher): Expr {
  return mapSelectors(expr, (selector) => {
    const hasLabel = selector.matchers.some(({ name }) => name === matcher.name)
    if (!hasLabel) return { ...selector, matchers: [...selector.matchers, matcher] }

    const matchers = selector.matchers.map((existing) => (existing.name === matcher.name ? matcher : existing))
    return { ...selector, matchers }
  })
}

/** Removes all matchers for a label. */
export function deleteMatchers(expr: Expr, label: string): Expr {
  return mapSelectors(expr, (selector) => ({
    ...selector,
    matchers: selector.matchers.filter(({ name }) => name !== label),
  }))
}

/** Copies the tree with every selector replaced. */
function mapSelectors(expr: Expr, change: (selector: VectorSelector) => VectorSelector): Expr {
  switch (expr.kind) {
    case 'number':
    case 'string':
      return expr
    case 'selector':
      return change(expr)
    case 'matrix':
      return { ...expr, selector: change(expr.selector) }
    case 'call':
      return { ...expr, args: expr.args.map((arg) => mapSelectors(arg, change)) }
    case 'binary':
      return { ...expr, left: mapSelectors(expr.left, change), right: mapSelectors(expr.right, change) }
    case 'aggregate': {
      const param = expr.param === null ? null : mapSelectors(expr.param, change)
      return { ...expr, param, expr: mapSelectors(expr.expr, change) }
    }
    case 'subquery':
    case 'unary':
    case 'paren':
      return { ...expr, expr: mapSelectors(expr.expr, change) }
  }
}

/** The matchers of all selectors, in the order of the text. @see promql/parser ExtractSelectors */
export function selectorsOf(expr: Expr): (readonly Matcher[])[] {
  const found: (readonly Matcher[])[] = []
  mapSelectors(expr, (selector) => {
    found.push(selector.matchers)
    return selector
  })
  return found
}
