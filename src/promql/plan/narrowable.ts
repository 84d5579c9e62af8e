// Finds the leaves whose selectors a join may narrow (../narrowing.ts). This file has the conditions that the query's
// text decides. Series that the join would drop must be unable to cause an error or an annotation on their way to it.
// A leaf is the part of a query that reads one selector. To narrow it is to add a matcher for the label values on the
// join's other side. A series' signature is its labels in `on`.
import { metricNameLabel } from '../../core/model/labels.ts'
import type { VectorMatching } from '../ast.ts'
import { hasCounterSuffix } from '../functions/range.ts'
import type { LeafAggregate } from '../leaf/leaf.ts'
import { checkFunctions } from '../series-operations.ts'
import { isMetadataLabel } from '../vector.ts'
import { parentsOf } from './chains.ts'
import type { Node, Plan, PlannedLeaf } from './node.ts'

export type NarrowableLeaf = Readonly<{
  /** The other side of the join. */
  other: Node
  matching: VectorMatching
  /** Whether two series of the other side with the same signature are an error. */
  needsUniqueOther: boolean
  /** The labels of `on` by which the selector may be narrowed: those that no aggregation in the leaf removes. */
  names: readonly string[]
}>

/** By the number of the leaf. */
export function narrowableLeaves(plan: Plan): Map<number, NarrowableLeaf> {
  const found = new Map<number, NarrowableLeaf>()
  // With several stages, the order of leaves is fixed by their scalar arguments
  if (plan.leaves.length < 2 || plan.stages.length > 1) return found
  // These features add series, or give annotations that depend on each series
  const { nativeAsClassic, typeAndUnitLabels, useStartTimestamps } = plan.features
  if (nativeAsClassic === true || typeAndUnitLabels || useStartTimestamps) return found

  const parents = parentsOf(plan)
  const onlyParentOf = (node: Node): Node | null => (parents.get(node)!.length === 1 ? parents.get(node)![0]! : null)
  for (const base of parents.keys()) {
    if (base.kind !== 'leaf') continue
    const planned = plan.leaves[base.leaf]!
    const { leaf } = planned
    // The join must be the only user of the leaf, so the leaf must have one result: its series, or one aggregation.
    const results = leaf.aggregates.length + Number(leaf.wantsVector)
    if (results !== 1 || !isSilent(planned)) continue

    // Skips the calls that the planner adds to check that series are distinct.
    let operand: Node = base
    let parent = onlyParentOf(operand)
    while (parent?.kind === 'call' && checkFunctions.has(parent.func)) {
      operand = parent
      parent = onlyParentOf(operand)
    }
    const join = parent === null ? null : joinOf(parent, operand)
    if (join === null) continue

    const names = join.matching.labels.filter((name) => leaf.aggregates.every((one) => separatesBy(one, name)))
    if (names.length > 0) found.set(base.leaf, { ...join, names })
  }
  return found
}

/**
 * Null unless the node drops, without looking at them, the series of this operand that match none on its other side.
 * The "one" side of a join does not qualify, because its duplicates are an error even if they match nothing.
 */
function joinOf(node: Node, operand: Node): Omit<NarrowableLeaf, 'names'> | null {
  if (node.kind !== 'binary' || node.left.type !== 'vector' || node.right.type !== 'vector') return null
  const { op, left, right, matching } = node
  if (op === 'or' || op === 'unless' || matching?.on !== true) return null
  if (matching.fillLeft !== null || matching.fillRight !== null) return null
  // Functions remove these labels late, so the other side may still show them
  if (matching.labels.some(isMetadataLabel)) return null

  const [many, other] = matching.cardinality === 'one-to-many' ? [right, left] : [left, right]
  return many === operand ? { other, matching, needsUniqueOther: op !== 'and' } : null
}

/** Whether the leaf has neither errors nor annotations for series of floats that are distinct without their name. */
function isSilent({ leaf, params }: PlannedLeaf): boolean {
  const { sameName, work, operations = [], matchers } = leaf
  if (!sameName || work.kind === 'raw') return false
  // The trim operators give an info for floats
  if (operations.some((one) => one.kind === 'operator' && (one.op === '</' || one.op === '>/'))) return false
  if (work.kind === 'lookback') return work.mode === 'value' || work.mode === 'time'

  const { func, anchored, smoothed } = work.call
  // An invalid argument or modifier is reported if any series has samples
  if (params.length > 0 || work.call.params.length > 0 || anchored || smoothed) return false
  if (func !== 'rate' && func !== 'increase') return true
  return matchers.some(({ name, kind, value }) => name === metricNameLabel && kind === '=' && hasCounterSuffix(value))
}

/** Whether series with different values of a label are in different groups. */
function separatesBy({ grouping, without }: LeafAggregate, name: string): boolean {
  return grouping.includes(name) !== without
}
