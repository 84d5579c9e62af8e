// Reasons for which the PromQL engines of Promhive and of a Prometheus may differ although both are correct. That an
// expression could be affected proves nothing. So each reason has a rewrite that avoids it, and counts only if both
// engines agree on the rewritten expression.
import type { Outcome } from '../../../../protocols/http/trial.ts'
import { describeChange, versionChanges, type VersionChangeId } from '../../../config/version-changes/changes.ts'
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
const changed = (id: VersionChangeId) => ({
  since: versionChanges[id].since,
  verdict: 'version' as const,
  ...describeChange(id),
})

export const knownChanges: readonly KnownChange[] = [
  {
    // Applies to all versions. The rewrite removes the selection, so that all ranked series are compared.
    since: [Infinity, 0],
    verdict: 'unknown',
    detail: 'Both rank the same values, but select other series. PromQL leaves the choice among equal values open.',
    avoid: (node) =>
      node.kind === 'aggregate' && ['topk', 'bottomk', 'limitk'].includes(node.op)
        ? { kind: 'paren', span: node.span, expr: node.expr }
        : node,
  },
  {
    ...changed('openRanges'),
    // Since Prometheus 3, a range excludes a sample exactly at its start. These arbitrary odd numbers of milliseconds
    // move the starts away from all samples and steps, and keep the samples at both edges within the range
    shiftMs: 59,
    avoid(node) {
      if ((node.kind !== 'matrix' && node.kind !== 'subquery') || node.range.kind !== 'constant') return node
      const ms = node.range.ms + 137
      return { ...node, range: { ...node.range, ms, seconds: ms / 1000, isDuration: true } }
    },
  },
  {
    ...changed('lineBreaks'),
    // Since Prometheus 3, `.` also matches a line break. The flag `s` makes all versions do so
    avoid: (node) =>
      node.kind === 'selector'
        ? {
            ...node,
            matchers: node.matchers.map((one) =>
              one.kind.endsWith('~') ? { ...one, value: `(?s:${one.value})` } : one,
            ),
          }
        : node,
  },
  {
    ...changed('extrapolation'),
    // Versions differ in how `rate` and `increase` extrapolate to the time at which a counter was 0. `delta` lacks that
    // step. It ignores resets, so `resets` is added to compare those too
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
  const below = (child: Expr): Expr => rewritten(child, change)
  if (node.kind === 'call') return change({ ...node, args: node.args.map(below) })
  if (node.kind === 'binary') return change({ ...node, left: below(node.left), right: below(node.right) })
  if (node.kind === 'matrix') return change({ ...node, selector: below(node.selector) as typeof node.selector })
  return change('expr' in node ? { ...node, expr: below(node.expr) } : node)
}
