// Rewrites the queries of clients that expect this server's external labels on its series, as Thanos' querier shows
// them. The storage has no such labels, so the syntax tree is changed before it is planned. With `cluster="eu"`:
//
//      sum by (cluster) (rate(x{cluster="eu"}[5m]))
//   ─▶ sum by (cluster) (label_replace(rate(x{cluster=~"(?:eu)|"}[5m]), "cluster", "eu", "cluster", ""))
//
// A label is added only where the result or an enclosing expression needs it, because that costs time for each series.
// Series that have the label already, such as those of other servers, keep theirs.
import { PromhiveError } from '../core/base/errors.ts'
import { escapeRegex } from '../core/base/escapes.ts'
import { labelPairs, labelsFrom, type Labels } from '../core/model/labels.ts'
import type { Matcher } from '../core/model/matcher.ts'
import { compileMatcher } from '../core/model/matching.ts'
import type { Call, Expr, Span, VectorSelector } from './ast.ts'
import { valueType } from './check.ts'
import { selectingAggregates } from './kept-labels.ts'

type Names = ReadonlySet<string>
/** The external labels. Matchers can select by all of them, but results do not get the `hidden` ones. */
type External = Readonly<{ values: ReadonlyMap<string, string>; hidden: Names }>

/** Functions that read labels, so their arguments need all external labels, whatever the enclosing expression needs. */
const labelReadingFunctions = new Set(['label_replace', 'label_join', 'sort_by_label', 'sort_by_label_desc', 'info'])

/**
 * Functions that read the stored sample only if their argument is a plain selector. So the labels are added around the
 * call instead of around the selector.
 */
const timestampFunctions = new Set(['timestamp', 'start_timestamp'])

/** A pattern in one pair of parentheses, such as `(a|b)`, `(?:a|b)` or `(a|b)?`. Captures the inside. */
const parenthesized = /^\((?:\?:)?([^()?][^()]*)\)\??$/s
/** Empty alternatives at either end of a pattern: the bars in `|a|b|`, unless they are escaped. */
const outerBars = /^\|+|(?<!\\)\|+$/g

/** @param hidden names of labels that results do not get, such as replica labels. */
export function withExternalLabels(expr: Expr, labels: Labels, hidden: Names = new Set()): Expr {
  const values = new Map(labelPairs(labels))
  return rewrite(expr, new Set(values.keys()), { values, hidden })
}

/** Rewrites matchers for the storage, so that a series without an external label matches as if it had that label. */
export function withoutExternalLabels(matchers: readonly Matcher[], labels: Labels): Matcher[] {
  return matchersForStorage(matchers, new Map(labelPairs(labels)))
}

/** The labels of a series, and those external labels that it lacks. */
export function withDefaults(labels: Labels, external: Labels): Labels {
  return labelsFrom(new Map([...labelPairs(external), ...labelPairs(labels)]))
}

/**
 * Rewrites an expression.
 * @param needed the external labels that its result must have.
 */
function rewrite(expr: Expr, needed: Names, external: External): Expr {
  const rewriteChild = (child: Expr, names = needed): Expr => rewrite(child, names, external)
  switch (expr.kind) {
    case 'number':
    case 'string':
      return expr
    case 'selector':
      return addExternalLabels(selectorForStorage(expr, external), needed, external)
    case 'matrix':
      return { ...expr, selector: selectorForStorage(expr.selector, external) }
    case 'subquery':
    case 'paren':
    case 'unary':
      return { ...expr, expr: rewriteChild(expr.expr) }
    case 'binary': {
      // Vector matching depends on the labels, so two vectors need all of them
      const names = expr.matching === null ? needed : new Set(external.values.keys())
      return { ...expr, left: rewriteChild(expr.left, names), right: rewriteChild(expr.right, names) }
    }
    case 'aggregate': {
      const { op, param, grouping, without } = expr
      const isGroupLabel = (name: string): boolean => (without ? !grouping.includes(name) : grouping.includes(name))
      const groupLabels = new Set([...external.values.keys()].filter(isGroupLabel))
      const keepsLabels = selectingAggregates.has(op)
      return {
        ...expr,
        param: param === null ? null : rewriteChild(param),
        expr: rewriteChild(expr.expr, keepsLabels ? new Set([...needed, ...groupLabels]) : groupLabels),
      }
    }
    case 'call':
      return rewriteCall(expr, needed, external)
  }
}

function rewriteCall(call: Call, needed: Names, external: External): Expr {
  const { func } = call
  if (func === 'absent' || func === 'absent_over_time') {
    // The result of these functions has the labels of the selector's `=` matchers
    const selector = selectorIn(call.args[0])
    const equalityMatchers = selector?.matchers.filter(({ kind }) => kind === '=') ?? []
    const matchedNames = new Set(equalityMatchers.map(({ name }) => name).filter((name) => external.values.has(name)))
    const args = call.args.map((arg) =>
      selector === null ? rewrite(arg, needed, external) : rewriteWithoutLabels(arg, external),
    )
    return addExternalLabels({ ...call, args }, matchedNames, external)
  }

  if (timestampFunctions.has(func) && selectorIn(call.args[0]) !== null) {
    const args = call.args.map((arg) => rewriteWithoutLabels(arg, external))
    return addExternalLabels({ ...call, args }, needed, external)
  }

  const names = labelReadingFunctions.has(func) ? new Set(external.values.keys()) : needed
  // The second argument of info() chooses labels, not samples, so it stays unchanged
  const args = call.args.map((arg, i) => (func === 'info' && i === 1 ? arg : rewrite(arg, names, external)))
  // label_replace cannot wrap a range selector, so it wraps the function that reads the range
  const readsRange = call.args.some((arg) => selectorIn(arg) !== null && valueType(arg) === 'matrix')
  return readsRange ? addExternalLabels({ ...call, args }, names, external) : { ...call, args }
}

/** The selector, if the argument is only a vector or range selector, perhaps in parentheses; otherwise null. */
function selectorIn(arg: Expr | undefined): VectorSelector | null {
  if (arg?.kind === 'paren') return selectorIn(arg.expr)
  if (arg?.kind === 'matrix') return arg.selector
  return arg?.kind === 'selector' ? arg : null
}

/** Rewrites only the matchers of a selector, and adds no labels, so that it remains a plain selector. */
function rewriteWithoutLabels(arg: Expr, external: External): Expr {
  if (arg.kind === 'paren') return { ...arg, expr: rewriteWithoutLabels(arg.expr, external) }
  return arg.kind === 'selector' ? selectorForStorage(arg, external) : rewrite(arg, new Set(), external)
}

/** Wraps an expression in one `label_replace` for each needed label, which sets the label where it is missing. */
function addExternalLabels(expr: Expr, needed: Names, external: External): Expr {
  const { span } = expr
  let wrapped = expr
  for (const name of needed) {
    if (external.hidden.has(name)) continue
    // Each `$` is doubled, so that label_replace takes it literally
    const replacement = external.values.get(name)!.replaceAll('$', '$$$$')
    const missingLabelPattern = ''
    const stringArgs = [name, replacement, name, missingLabelPattern].map((value) => textNode(value, span))
    wrapped = { kind: 'call', span, func: 'label_replace', args: [wrapped, ...stringArgs] }
  }
  return wrapped
}

function textNode(value: string, span: Span): Expr {
  return { kind: 'string', span, value }
}

function selectorForStorage(selector: VectorSelector, external: External): VectorSelector {
  return { ...selector, matchers: matchersForStorage(selector.matchers, external.values) }
}

function matchersForStorage(matchers: readonly Matcher[], external: External['values']): Matcher[] {
  const out = matchers.flatMap((matcher) => matcherForStorage(matcher, external.get(matcher.name)))
  // A selector needs at least one matcher that does not match the empty value
  const isTooWide = out.every((matcher) => compileMatcher(matcher).matches(''))
  return matchers.length > 0 && isTooWide ? [{ name: '__name__', kind: '=~', value: '.+' }, ...out] : out
}

/**
 * Rewrites a matcher so that it treats an absent label like the external label's value.
 * @param externalValue that value; undefined if no external label has the matcher's name.
 */
function matcherForStorage(matcher: Matcher, externalValue: string | undefined): Matcher[] {
  if (externalValue === undefined) return [matcher]
  const { name, kind, value } = matcher
  const compiled = compileMatcher(matcher)

  // The matcher must change only if it treats the external value and an absent label differently.
  const acceptsExternal = compiled.matches(externalValue)
  const acceptsAbsent = compiled.matches('')
  if (acceptsExternal === acceptsAbsent) return [matcher]
  if (acceptsAbsent) return [matcher, { name, kind: '!=', value: '' }]

  // The matcher accepts the external value, so it must now accept an absent label too
  if (!compiled.isNegative) {
    const pattern = kind === '=' ? escapeRegex(value) : value
    return [{ name, kind: '=~', value: `(?:${pattern})|` }]
  }

  // A negative matcher keeps only its other exclusions. `setMatches` lists them if they are plain texts
  const excluded = compiled.setMatches?.filter((text) => text !== '').map(escapeRegex) ?? withoutEmpty(name, value)
  return excluded.length === 0 ? [] : [{ name, kind: '!~', value: excluded.join('|') }]
}

/**
 * Returns a list of one pattern that matches the same as `pattern`, except for the empty text. RE2 has no operator for
 * that, so this only removes empty alternatives, and throws if that is not enough.
 */
function withoutEmpty(name: string, pattern: string): string[] {
  const [, inner = pattern] = parenthesized.exec(pattern) ?? []
  const others = inner.replace(outerBars, '')
  if (!compileMatcher({ name, kind: '=~', value: others }).matches('')) return [others]
  const why = `its pattern also matches the empty text. Use one that does not, and add ${name}!=""`
  throw new PromhiveError('BAD_REQUEST', `cannot apply !~ to the external label ${name}: ${why}`)
}
