// Queries by clients that expect the external labels of this server on its samples, as Thanos' querier shows them.
// The storage has no such labels, so they are added to the syntax tree before it is planned:
//
//   sum by (cluster) (rate(x{cluster="eu"}[5m]))  ─▶  sum by (cluster) (label_replace(rate(x{cluster=~"(?:eu)|"}[5m]), "cluster", "eu", "cluster", ""))
//
// A label is added only where something above needs it, because it costs time for each series.
// Series that have the label already, such as those of other servers, keep theirs.
import { PromhiveError } from '../core/base/errors.ts'
import { escapeRegex } from '../core/base/escapes.ts'
import { labelPairs, labelsFrom, type Labels } from '../core/model/labels.ts'
import type { Matcher } from '../core/model/matcher.ts'
import { compileMatcher } from '../core/model/matching.ts'
import type { Call, Expr, Span, VectorSelector } from './ast.ts'
import { valueType } from './check.ts'

type Names = ReadonlySet<string>
/** Matchers can select by all labels. Results have those that are not hidden. */
type External = Readonly<{ values: ReadonlyMap<string, string>; hidden: Names }>

/** Calls that look at labels by themselves, whatever is above them. */
const lookingAtLabels = new Set(['label_replace', 'label_join', 'sort_by_label', 'sort_by_label_desc', 'info'])

/** Calls that read the stored sample if their argument is a selector, and the evaluation time otherwise. */
const readingTimes = new Set(['timestamp', 'start_timestamp'])

/** @param hidden names of labels that results do not get, such as replica labels. */
export function withExternalLabels(expr: Expr, labels: Labels, hidden: Names = new Set()): Expr {
  const values = new Map(labelPairs(labels))
  return shown(expr, new Set(values.keys()), { values, hidden })
}

/** Matchers for the storage: an absent label stands for the external one. */
export function withoutExternalLabels(matchers: readonly Matcher[], labels: Labels): Matcher[] {
  return storedMatchers(matchers, new Map(labelPairs(labels)))
}

/** The labels of a series, and those external labels that it lacks. */
export function withDefaults(labels: Labels, external: Labels): Labels {
  return labelsFrom(new Map([...labelPairs(external), ...labelPairs(labels)]))
}

/** @param needed external labels that what is above looks at. */
function shown(expr: Expr, needed: Names, external: External): Expr {
  const below = <T extends Expr | null>(one: T, names = needed): T =>
    one === null ? one : (shown(one, names, external) as T)
  const all = (): Names => new Set(external.values.keys())
  switch (expr.kind) {
    case 'number':
    case 'string':
      return expr
    case 'selector':
      return labelled(stored(expr, external), needed, external)
    case 'matrix':
      return { ...expr, selector: stored(expr.selector, external) }
    case 'subquery':
    case 'paren':
    case 'unary':
      return { ...expr, expr: below(expr.expr) }
    case 'binary':
      // how two vectors go together depends on their labels
      return {
        ...expr,
        left: below(expr.left, expr.matching === null ? needed : all()),
        right: below(expr.right, expr.matching === null ? needed : all()),
      }
    case 'aggregate': {
      const { op, grouping, without } = expr
      const grouped = new Set([...external.values.keys()].filter((name) => grouping.includes(name) !== without))
      const keepsLabels = ['topk', 'bottomk', 'limitk', 'limit_ratio'].includes(op)
      return {
        ...expr,
        param: below(expr.param),
        expr: below(expr.expr, keepsLabels ? new Set([...needed, ...grouped]) : grouped),
      }
    }
    case 'call':
      return shownCall(expr, needed, external)
  }
}

function shownCall(call: Call, needed: Names, external: External): Expr {
  const { func } = call
  if (func === 'absent' || func === 'absent_over_time') {
    // the result has the labels that are asked for by `=`
    const selector = selectorIn(call.args[0])
    const asked = new Set(
      selector?.matchers.filter(({ name, kind }) => kind === '=' && external.values.has(name)).map(({ name }) => name),
    )
    const args = call.args.map((arg) => (selector === null ? shown(arg, needed, external) : bare(arg, external)))
    return labelled({ ...call, args }, asked, external)
  }
  if (readingTimes.has(func) && selectorIn(call.args[0]) !== null)
    return labelled({ ...call, args: call.args.map((arg) => bare(arg, external)) }, needed, external)
  const names = lookingAtLabels.has(func) ? new Set(external.values.keys()) : needed
  // the second argument of info() chooses labels, not samples
  const args = call.args.map((arg, i) => (func === 'info' && i === 1 ? arg : shown(arg, names, external)))
  const readsRange = call.args.some((arg) => selectorIn(arg) !== null && valueType(arg) === 'matrix')
  return readsRange ? labelled({ ...call, args }, names, external) : { ...call, args }
}

/** The selector that an argument is, if it is nothing more. */
function selectorIn(arg: Expr | undefined): VectorSelector | null {
  if (arg?.kind === 'paren') return selectorIn(arg.expr)
  return arg?.kind === 'selector' ? arg : arg?.kind === 'matrix' ? arg.selector : null
}

function bare(arg: Expr, external: External): Expr {
  if (arg.kind === 'paren') return { ...arg, expr: bare(arg.expr, external) }
  return arg.kind === 'selector' ? stored(arg, external) : shown(arg, new Set(), external)
}

function labelled(expr: Expr, needed: Names, external: External): Expr {
  const { span } = expr
  return [...needed]
    .filter((name) => !external.hidden.has(name))
    .reduce<Expr>((inner, name) => {
      const texts = [name, external.values.get(name)!.replaceAll('$', '$$$$'), name, '']
      return {
        kind: 'call',
        span,
        func: 'label_replace',
        args: [inner, ...texts.map((value) => textNode(value, span))],
      }
    }, expr)
}

function textNode(value: string, span: Span): Expr {
  return { kind: 'string', span, value }
}

function stored(selector: VectorSelector, external: External): VectorSelector {
  return { ...selector, matchers: storedMatchers(selector.matchers, external.values) }
}

function storedMatchers(matchers: readonly Matcher[], external: External['values']): Matcher[] {
  const out = matchers.flatMap((matcher) => storedMatcher(matcher, external.get(matcher.name)))
  const isTooWide = out.every((matcher) => compileMatcher(matcher).matches(''))
  return matchers.length > 0 && isTooWide ? [{ name: '__name__', kind: '=~', value: '.+' }, ...out] : out
}

/** @param own the external label's value; undefined: there is none of that name. */
function storedMatcher(matcher: Matcher, own: string | undefined): Matcher[] {
  if (own === undefined) return [matcher]
  const { name, kind, value } = matcher
  const compiled = compileMatcher(matcher)
  const isOwn = compiled.matches(own)
  const isAbsent = compiled.matches('')
  if (isOwn === isAbsent) return [matcher]
  if (isAbsent) return [matcher, { name, kind: '!=', value: '' }]
  if (!compiled.isNegative) return [{ name, kind: '=~', value: `(?:${kind === '=' ? escapeRegex(value) : value})|` }]
  // an absent label is excluded, and must not be any more
  const excluded = compiled.setMatches?.filter((text) => text !== '').map(escapeRegex) ?? withoutEmpty(name, value)
  return excluded.length === 0 ? [] : [{ name, kind: '!~', value: excluded.join('|') }]
}

/**
 * Alternatives that match all that a pattern matches, except the empty text. RE2 has no operator for that, so other
 * patterns throw.
 */
function withoutEmpty(name: string, pattern: string): string[] {
  const inner = /^\((?:\?:)?([^()?][^()]*)\)\??$/s.exec(pattern)?.[1] ?? pattern
  const others = inner.replace(/^\|+|(?<!\\)\|+$/g, '')
  if (!compileMatcher({ name, kind: '=~', value: others }).matches('')) return [others]
  const why = `its pattern also matches the empty text. Use one that does not, and add ${name}!=""`
  throw new PromhiveError('BAD_REQUEST', `cannot apply !~ to the external label ${name}: ${why}`)
}
