// Decides whether a step of a range query has the same result in every range that contains it, and depends only on
// samples up to its own time. Only then may it be reused (src/storage/query/reuse/).
//
// The order of series depends on the range, because it follows from the blocks that are read and from the series that
// have samples. So whatever depends on that order depends on the range. Sums do not: their compensation is exact unless
// the values span about fifteen orders of magnitude, so they are rounded only once.
//
// What only the data can show, such as a tie in topk, is noted during the evaluation (`Annotations.dependsOnRange`).
// A leaf is the part of a query that reads one selector. Its `shiftMs` is the offset, and `sameName` says that all its
// series have one metric name. A leaf node's `part` is the index of an aggregation, or −1 for the series.
import { overlapMax } from '../kernels/over-time.ts'
import type { RangeCall } from '../functions/range.ts'
import type { Leaf } from '../leaf/leaf.ts'
import { isMetadataLabel } from '../vector.ts'
import { childrenOf, type Node, type Plan } from './node.ts'

export type RangeDependence =
  /** `@`, start(), end() or range(). */
  | 'bounds'
  /** A negative offset, or the modifier `smoothed`. */
  | 'laterSamples'
  /** The order of series or of additions decides the result, or its last bits. */
  | 'order'
  /** A check that looks at all steps together, such as that for series which differ only in their names. */
  | 'allSteps'

/** Aggregations whose result depends on the order of their series. An avg in a leaf checks that order itself. */
const orderedAggregations: ReadonlySet<string> = new Set(['avg', 'stddev', 'stdvar', 'limitk'])

/** Null if the steps are independent of the range. */
export function rangeDependenceOf(plan: Plan): RangeDependence | null {
  if (plan.usesBounds) return 'bounds'
  // With delayed name removal, a group loses its name if any of its series does, at whichever step that series exists.
  // With `nativeAsClassic`, the conversion of a histogram depends on the earlier samples of its series
  if (plan.features.delayedNameRemoval || plan.features.nativeAsClassic === true) return 'allSteps'

  for (const { leaf } of plan.leaves) {
    const dependence = ofLeaf(leaf)
    if (dependence !== null) return dependence
  }
  for (const node of nodesOf([plan.root, ...plan.leaves.flatMap(({ params }) => params)])) {
    const dependence = ofNode(node, plan)
    if (dependence !== null) return dependence
  }
  return null
}

function ofLeaf({ work, shiftMs, sameName, grid }: Leaf): RangeDependence | null {
  if (shiftMs < 0) return 'laterSamples'
  if (work.kind === 'lookback') return work.mode === 'smoothed' ? 'laterSamples' : null
  if (work.kind === 'raw' || !sameName) return 'allSteps'
  return ofRangeCall(work.call, grid.stepMs)
}

/** A mean of windows that overlap much is made from sums of blocks, which begin at the first sample of the range. */
function ofRangeCall({ func, rangeMs, smoothed }: RangeCall, stepMs: number): RangeDependence | null {
  if (smoothed) return 'laterSamples'
  return func === 'avg_over_time' && rangeMs > overlapMax * stepMs ? 'order' : null
}

function ofNode(node: Node, plan: Plan): RangeDependence | null {
  switch (node.kind) {
    case 'aggregate':
      if (orderedAggregations.has(node.op)) return 'order'
      // A parameter that varies is validated by its smallest and largest value over all steps
      return node.param === null || node.param.kind === 'number' || node.param.kind === 'constant' ? null : 'allSteps'
    case 'call':
      return node.func === 'info' ? 'allSteps' : null
    case 'subqueryCall':
      if (node.offsetMs < 0) return 'laterSamples'
      // Some operations have other rules for a single step
      if (node.of.grid.steps < 2 || mayMixNames(node.of, plan)) return 'allSteps'
      return ofRangeCall(node.call, node.grid.stepMs)
    default:
      return null
  }
}

/**
 * Whether the series of an expression may have different metric names. A range function refuses series that differ only
 * in their names, even if they have no step in common.
 */
function mayMixNames(expression: Node, { leaves }: Plan): boolean {
  return nodesOf([expression])
    .values()
    .some((node) => {
      if (node.kind === 'leaf') return node.part < 0 ? !leaves[node.leaf]!.leaf.sameName : keepsNames(node, leaves)
      if (node.kind === 'call') return node.strings.some(isMetadataLabel)
      if (node.kind === 'aggregate') return isMetadataLabel(node.label)
      if (node.kind !== 'binary' || node.matching === null) return false
      const { include, fillLeft, fillRight } = node.matching
      return node.op === 'or' || include.some(isMetadataLabel) || fillLeft !== null || fillRight !== null
    })
}

/** Whether an aggregation in a leaf may return series of several names. Only topk and bottomk have a `k`. */
function keepsNames(node: Node & { kind: 'leaf' }, leaves: Plan['leaves']): boolean {
  const { sameName, aggregates } = leaves[node.leaf]!.leaf
  const { k, grouping, without } = aggregates[node.part]!
  const groupsByName = !without && grouping.some(isMetadataLabel)
  return groupsByName || (!sameName && k > 0)
}

/** The nodes and all their descendants, each once. */
function nodesOf(roots: readonly Node[]): Set<Node> {
  const nodes = new Set(roots)
  // The iterator of a Set also visits what is added meanwhile
  for (const node of nodes) for (const child of childrenOf(node)) nodes.add(child)
  return nodes
}
