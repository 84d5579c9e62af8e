// Reasons for which the PromQL engines of Promhive and of a Prometheus may differ although both are correct. That an
// expression could be affected proves nothing. So each reason has a rewrite that avoids it, and counts only if both
// engines agree on the rewritten expression.
import type { Outcome } from '../../../../protocols/http/trial.ts'
import { describeChange, versionChanges, type VersionChangeId } from '../../../config/version-changes/changes.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { Expr } from '../../../promql/ast.ts'

type KnownChange = Outcome &
  Readonly<{
    /** The first version of Prometheus that behaves like Promhive. */
    since: readonly [major: number, minor: number]
    /** Rewrites a node so that this change does not affect its result. Returns other nodes as they are. */
    avoid: (node: Expr) => Expr
    /** Moves the steps of the query. */
    shiftMs?: number
  }>

/** The fields for a documented change between versions of Prometheus: its first version, description and remedy. */
const documentedChange = (id: VersionChangeId) => ({
  since: versionChanges[id].since,
  verdict: 'version' as const,
  ...describeChange(id),
})

/** As a value of `since`, this makes a reason apply to all versions of Prometheus. */
const noVersionYet = [Infinity, 0] as const
/**
 * These arbitrary odd numbers move the starts of ranges away from all samples and steps. The range grows by more than
 * the steps move, so the samples at both of its edges stay within it.
 */
const stepShiftMs = 59
const rangeGrowthMs = 137

/** Adds the flag `s` to a regular expression, so that `.` matches a line break in all versions. */
function withDotMatchingAll(matcher: Matcher): Matcher {
  const isRegex = matcher.kind === '=~' || matcher.kind === '!~'
  return isRegex ? { ...matcher, value: `(?s:${matcher.value})` } : matcher
}

export const knownChanges: readonly KnownChange[] = [
  {
    since: noVersionYet,
    verdict: 'unknown',
    detail: 'Both rank the same values, but select other series. PromQL leaves the choice among equal values open.',
    // The rewrite removes the selection, so that all ranked series are compared
    avoid(node) {
      if (node.kind !== 'aggregate' || !['topk', 'bottomk', 'limitk'].includes(node.op)) return node
      return { kind: 'paren', span: node.span, expr: node.expr }
    },
  },
  {
    ...documentedChange('openRanges'),
    // Since Prometheus 3, a range excludes a sample exactly at its start
    shiftMs: stepShiftMs,
    avoid(node) {
      if ((node.kind !== 'matrix' && node.kind !== 'subquery') || node.range.kind !== 'constant') return node
      const ms = node.range.ms + rangeGrowthMs
      return { ...node, range: { ...node.range, ms, seconds: ms / 1000, isDuration: true } }
    },
  },
  {
    ...documentedChange('lineBreaks'),
    // Since Prometheus 3, `.` also matches a line break.
    avoid: (node) => (node.kind === 'selector' ? { ...node, matchers: node.matchers.map(withDotMatchingAll) } : node),
  },
  {
    ...documentedChange('extrapolation'),
    // Versions differ in how `rate` and `increase` extrapolate to the time at which a counter was 0. The rewrite uses
    // `delta`, which lacks that step. `delta` also ignores counter resets, so `resets` is added to compare them too.
    avoid(node) {
      if (node.kind !== 'call' || !['rate', 'increase'].includes(node.func)) return node
      const { span } = node
      const left = { ...node, func: 'delta' }
      const right = { ...node, func: 'resets' }
      return {
        kind: 'paren',
        span,
        expr: { kind: 'binary', span, op: '+', left, right, returnBool: false, matching: null },
      }
    },
  },
]

/** Applies a change to all nodes, from the leaves up. */
export function rewritten(node: Expr, change: (node: Expr) => Expr): Expr {
  const rewriteChild = (child: Expr): Expr => rewritten(child, change)
  if (node.kind === 'call') return change({ ...node, args: node.args.map(rewriteChild) })
  if (node.kind === 'binary') return change({ ...node, left: rewriteChild(node.left), right: rewriteChild(node.right) })
  if (node.kind === 'matrix') return change({ ...node, selector: rewriteChild(node.selector) as typeof node.selector })
  return change('expr' in node ? { ...node, expr: rewriteChild(node.expr) } : node)
}
