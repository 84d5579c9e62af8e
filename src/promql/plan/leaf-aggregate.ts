// Decides which aggregations can be divided: each shard aggregates its own series, and the coordinator merges the
// partial results.
import type { LeafAggregate } from '../leaf/leaf.ts'
import { isMetadataLabel } from '../vector.ts'
import type { NodeBody } from './node.ts'

const dividedOps: ReadonlySet<string> = new Set(['sum', 'avg', 'count', 'group', 'min', 'max'])

/** Null if the aggregation needs all series in one place. */
export function leafAggregateOf({
  op,
  param,
  grouping,
  without,
  spans,
}: NodeBody & { kind: 'aggregate' }): LeafAggregate | null {
  let k = 0
  if (op === 'topk' || op === 'bottomk') {
    if (param === null || param.kind !== 'number' || !(param.value >= 1 && param.value < 2 ** 31)) return null
    k = param.value
  } else if (!dividedOps.has(op)) return null
  // Names that are removed later count as absent here, but topk and bottomk keep the labels
  if (grouping.some(isMetadataLabel)) return null
  return { op: op as LeafAggregate['op'], grouping, without, k, exprSpan: spans.list[1]!, span: spans.list[0]! }
}
