// Builds the explanation of a query: a tree that shows where each operation has run, and how many bytes were moved.
//
// Leaves, which read samples, run on the shards. One worker, the coordinator, combines their results. A leaf's `chain`
// lists further operations that were pushed down to the shards (`links`), and a final aggregation (`top`). `kept` names
// an operation that stayed on the coordinator instead, with the reason.
import { encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import type { PlanNode, QueryPlan, Transfer } from '../../../protocols/http/query-plan.ts'
import { printDuration } from '../../core/model/duration.ts'
import { quote } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { formatFloatG } from '../../core/model/number-text.ts'
import type { KeptReason, LeafTask, StagedLeaf } from '../../promql/leaf-schedule.ts'
import type { Leaf } from '../../promql/leaf/leaf.ts'
import type { PackedLeafResult } from '../../promql/leaf/pack.ts'
import type { RowOperation } from '../../promql/leaf/row-operations.ts'
import { childrenOf, type Node, type Plan } from '../../promql/plan/node.ts'
import { printAggregateHead, printMatcher, printOperator } from '../../promql/print.ts'
import { checkFunctions } from '../../promql/series-operations.ts'

const reasonTexts: Readonly<Record<KeptReason, string>> = {
  otherSources: 'the bucket, another server or a node of an older release may have some of the series',
  fewSeries: 'there are only a few series',
  largeSide: 'the other side is too large to be sent to every worker',
  equalLabels: 'some series got equal labels',
}

export class Explanation {
  readonly #plan: Plan
  readonly #query: string
  /** What the coordinator has received from the last run of each leaf, by the index of the leaf. */
  readonly #received = new Map<number, Transfer>()
  /** The vector operands that were sent to the shards, by the operation that needed them. */
  readonly #sent = new Map<Node, Transfer>()
  readonly #totals = { workers: 1, stages: 0, bytesToShards: 0, bytesToCoordinator: 0 }

  constructor(plan: Plan, query: string) {
    this.#plan = plan
    this.#query = query
  }

  /** Counts a stage: one round in which leaves are sent to this many workers. */
  noteStage(workers: number): void {
    this.#totals.stages++
    this.#totals.workers = Math.max(this.#totals.workers, workers)
  }

  /** Counts one run of a leaf. @param results the results from the workers and from the bucket. */
  noteRun({ task: { index, chain }, leaf }: StagedLeaf, workers: number, results: readonly PackedLeafResult[]): void {
    const received = { series: 0, bytes: 0 }
    for (const packed of results) {
      // Packed labels have an entry in `ends` for each series. Raw series are not packed, and count in addition
      const packedSeries = packed.labels.reduce((sum, { ends }) => sum + ends.length, 0)
      const rawSeries = packed.result.raw?.length ?? 0
      received.series += packedSeries + rawSeries
      received.bytes += encodePeerMessage(packed).length
    }
    this.#received.set(index, received)
    this.#totals.bytesToCoordinator += received.bytes
    this.#totals.bytesToShards += encodePeerMessage(leaf).length * workers

    // Every worker gets the vector operands of pushed-down operations, such as the other side of a join
    const pushedOperations = leaf.pushdown?.operations ?? []
    for (const [i, { operands }] of pushedOperations.entries()) {
      for (const operand of operands) {
        const isScalar = operand instanceof Float64Array
        if (operand === null || isScalar) continue
        this.#sent.set(chain!.links[i]!.node, {
          series: operand.vector.length * workers,
          bytes: encodePeerMessage(operand).length * workers,
        })
      }
    }
  }

  /**
   * Builds the tree after the query has run.
   * @param tasks by leaf: its `chain` and `kept`. Empty if one worker has run the whole query.
   * @param narrowed by leaf: the matcher that a join has added to its selector.
   */
  result(tasks: readonly LeafTask[], narrowed: ReadonlyMap<number, Matcher> = new Map()): QueryPlan {
    const details = this.#pushdownDetails(tasks)
    const describe = (node: Node): PlanNode => {
      // Hide the wrappers that the planner has added
      if (node.kind === 'constant' || isDuplicateCheck(node)) return describe(childrenOf(node)[0]!)
      if (node.kind !== 'leaf')
        return {
          operation: operationText(node),
          runsOn: 'coordinator',
          inputs: shownInputs(node).map(describe),
          ...details.get(node),
        }

      const { leaf, params } = this.#plan.leaves[node.leaf]!
      // If the leaf has a chain, the transfer is shown at the chain's last operation
      const chain = tasks[node.leaf]?.chain ?? null
      const toCoordinator = chain === null ? this.#received.get(node.leaf) : undefined
      return {
        ...this.#leafNode(leaf, node.part, params.map(describe), narrowed.get(node.leaf)),
        ...(toCoordinator !== undefined && { toCoordinator }),
      }
    }

    return { root: describe(this.#plan.root), ...this.#totals }
  }

  /** By operation: what was transferred if it ran on the shards, or why it stayed on the coordinator. */
  #pushdownDetails(tasks: readonly LeafTask[]): Map<Node, Partial<PlanNode>> {
    const details = new Map<Node, Partial<PlanNode>>()
    const add = (node: Node, fields: Partial<PlanNode>): unknown =>
      details.set(node, { ...details.get(node), ...fields })
    for (const { index, chain, kept } of tasks) {
      if (kept !== null) add(kept.node, { reason: reasonTexts[kept.reason] })
      if (chain === null) continue

      const pushedDown = chain.top === null ? chain.links : [...chain.links, chain.top]
      const nodes = pushedDown.map(({ node }) => node).filter((node) => !isDuplicateCheck(node))
      for (const node of nodes) {
        const toShards = this.#sent.get(node)
        add(node, { runsOn: 'shards', ...(toShards !== undefined && { toShards }) })
      }
      add(nodes.at(-1)!, { toCoordinator: this.#received.get(index)! })
    }

    return details
  }

  /**
   * Expands a leaf into a node for each operation, from the selector outwards.
   * @param part the index of the leaf's aggregation; negative for its series.
   */
  #leafNode(
    { span, work, operations = [], aggregates }: Leaf,
    part: number,
    params: readonly PlanNode[],
    narrowedBy: Matcher | undefined,
  ): PlanNode {
    const onShards = (operation: string, inputs: readonly PlanNode[]): PlanNode => ({
      operation,
      runsOn: 'shards',
      inputs,
    })

    const selectorText = this.#query.slice(span.from, span.to)
    let node = onShards(selectorText, [])
    if (narrowedBy !== undefined) node = { ...node, narrowedBy: printMatcher(narrowedBy) }

    if (work.kind === 'range')
      node = onShards(`${work.call.func}[${printDuration(work.call.rangeMs)}]`, [...params, node])
    else if (work.kind === 'lookback' && work.mode === 'time') node = onShards('timestamp', [node])
    else if (work.kind === 'lookback' && work.mode === 'startTime') node = onShards('start_timestamp', [node])

    for (const operation of operations) node = onShards(rowOperationText(operation), [node])
    return part < 0 ? node : onShards(printAggregateHead(aggregates[part]!).trim(), [node])
  }
}

/** Whether the planner has added the node to check for duplicate series. The query's text has no such call. */
function isDuplicateCheck(node: Node): boolean {
  return node.kind === 'call' && checkFunctions.has(node.func)
}

/** The node's inputs in the tree. Number operands are left out, because they are shown as part of the operator. */
function shownInputs(node: Node): readonly Node[] {
  return node.kind === 'binary' ? childrenOf(node).filter(({ kind }) => kind !== 'number') : childrenOf(node)
}

function operationText(node: Exclude<Node, { kind: 'leaf' | 'constant' }>): string {
  switch (node.kind) {
    case 'number':
      return formatFloatG(node.value)
    case 'string':
      return quote(node.value)
    case 'time':
      return 'time'
    case 'negate':
      return '-'
    case 'subquery':
    case 'sliced':
    case 'slice':
      return node.kind
    case 'subqueryCall':
      return `${node.call.func}[${printDuration(node.call.rangeMs)}:${printDuration(node.of.grid.stepMs)}]`
    case 'aggregate':
      return printAggregateHead(node).trim()
    case 'call':
      return node.func
    case 'binary': {
      const numberText = (side: Node): string => (side.kind === 'number' ? formatFloatG(side.value) : '')
      return `${numberText(node.left)} ${printOperator(node)} ${numberText(node.right)}`.trim()
    }
  }
}

function rowOperationText(operation: RowOperation): string {
  if (operation.kind === 'negate') return '-'
  if (operation.kind !== 'operator') return operation.func

  // `scalar` has a value for each step
  const { scalar, isSwapped } = operation
  const isConstant = scalar.every((stepValue) => Object.is(stepValue, scalar[0]))
  const value = isConstant ? formatFloatG(scalar[0] ?? NaN) : 'scalar'
  const operator = printOperator({ ...operation, matching: null })
  return isSwapped ? `${value} ${operator}` : `${operator} ${value}`
}
