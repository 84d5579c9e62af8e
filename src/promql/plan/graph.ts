// The nodes and leaves of a plan while it is built. Equal ones are shared, and each leaf gets the stage in which its
// parameters are known.
// A leaf is a selector with the work that shards do for each series, and a stage is one round in which leaves run. A
// grid is a node's evaluation times. A leaf node's `part` is the index of one of the leaf's aggregations, or −1 for its
// series.
import { labelsKey } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type { PromqlFeatures, ValueType } from '../ast.ts'
import type { Grid, Leaf } from '../leaf/leaf.ts'
import { leafKey } from './keys.ts'
import { leafAggregateOf } from './leaf-aggregate.ts'
import { childrenOf, type Node, type NodeBody, type Plan, type PlannedLeaf } from './node.ts'

export class PlanGraph {
  readonly features: PromqlFeatures
  /** Matchers that are added to every leaf, to restrict a query to a tenant. */
  readonly #scope: readonly Matcher[] | undefined
  readonly #nodes = new Map<string, Node>()
  readonly #leaves: PlannedLeaf[] = []
  /** The index in `#leaves` for each key of a leaf. */
  readonly #leafOf = new Map<string, number>()
  /** The first stage in which each node's value is known. */
  readonly #stageOfNode = new Map<Node, number>()

  constructor(features: PromqlFeatures, scope: readonly Matcher[] | undefined) {
    this.features = features
    this.#scope = scope
  }

  /**
   * Returns the node with this content. Equal nodes are created only once. `key` identifies the content apart from its
   * kind and grid.
   */
  node(grid: Grid, type: ValueType, body: NodeBody, key: string): Node {
    const whole = `${body.kind} ${grid.startMs} ${grid.stepMs} ${grid.steps} ${key}`
    const known = this.#nodes.get(whole)
    if (known !== undefined) {
      // Annotations point to the last occurrence in the query, so its positions replace the earlier ones.
      if ('spans' in known && 'spans' in body) known.spans.list = body.spans.list
      return known
    }
    const node: Node = { ...body, id: this.#nodes.size, grid, type }
    this.#nodes.set(whole, node)
    let stage = body.kind === 'leaf' ? this.#leaves[body.leaf]!.stage + 1 : 0
    for (const child of childrenOf(node)) stage = Math.max(stage, this.#stageOfNode.get(child)!)
    this.#stageOfNode.set(node, stage)
    return node
  }

  /** The node for a leaf's series. `params` are the nodes of its scalar arguments. */
  leafNode(type: ValueType, params: readonly Node[], written: Leaf): Node {
    const scope = this.#scope
    const leaf = scope === undefined ? written : { ...written, matchers: [...written.matchers, ...scope] }
    const key = leafKey(leaf, params)
    let index = this.#leafOf.get(key)
    if (index === undefined) {
      let stage = 0
      for (const param of params) stage = Math.max(stage, this.#stageOfNode.get(param)!)
      index = this.#leaves.push({ leaf, params, stage }) - 1
      this.#leafOf.set(key, index)
    } else {
      const planned = this.#leaves[index]!
      const selectors = planned.leaf.selectors + leaf.selectors
      // Take the positions from the later selector, because annotations point to the last occurrence in the query
      planned.leaf = { ...planned.leaf, span: leaf.span, work: leaf.work, operations: leaf.operations ?? [], selectors }
    }
    return this.node(leaf.grid, type, { kind: 'leaf', leaf: index, part: -1 }, `${index} -1`)
  }

  /**
   * Moves an aggregation into the leaf below it, so that each shard aggregates its own series. Returns the node for the
   * result; null if the aggregation must stay a node of its own.
   */
  foldAggregate(body: NodeBody & { kind: 'aggregate' }): Node | null {
    const { of } = body
    let source = of
    // Skips the calls that the planner adds to check that series are distinct without their names.
    if (source.kind === 'call' && (source.func === 'distinct' || source.func === 'merged')) source = source.args[0]!
    if (source.kind !== 'leaf' || source.part >= 0) return null
    const planned = this.#leaves[source.leaf]!
    const { leaf } = planned
    if (leaf.work.kind === 'raw') return null
    const dropsNames = leaf.work.kind === 'range' || leaf.work.mode === 'time' || leaf.work.mode === 'startTime'
    // Series that may be equal without their names must be checked first
    if (dropsNames && !leaf.sameName && !this.features.delayedNameRemoval) return null
    const isOfSelector = source === of && !dropsNames && (leaf.operations ?? []).length === 0
    const aggregate = leafAggregateOf(body, { isOfSelector })
    if (aggregate === null) return null
    const { op, k, without, grouping } = aggregate
    // Series that differ only in type or unit become equal too, and topk and bottomk would return both
    if ((op === 'topk' || op === 'bottomk') && source !== of && this.features.typeAndUnitLabels) return null
    const same = leaf.aggregates.findIndex(
      (known) =>
        known.op === op &&
        known.k === k &&
        known.without === without &&
        labelsKey(known.grouping) === labelsKey(grouping),
    )
    const part = same >= 0 ? same : leaf.aggregates.length
    const aggregates = [...leaf.aggregates]
    aggregates[part] = aggregate
    planned.leaf = { ...leaf, aggregates }
    return this.node(of.grid, 'vector', { kind: 'leaf', leaf: source.leaf, part }, `${source.leaf} ${part}`)
  }

  finish(root: Node, grid: Grid, isInstant: boolean, type: ValueType): Omit<Plan, 'isMovable' | 'usesBounds'> {
    this.#markVectors(root, new Set())
    const stages: number[][] = []
    this.#leaves.forEach(({ stage }, i) => (stages[stage] ??= []).push(i))
    return {
      root,
      leaves: this.#leaves,
      stages: Array.from(stages, (stage) => stage ?? []),
      grid,
      isInstant,
      type,
      features: this.features,
    }
  }

  /** Marks the leaves whose series are read by a node. The other leaves return only their aggregations. */
  #markVectors(node: Node, seen: Set<Node>): void {
    if (seen.has(node)) return
    seen.add(node)
    if (node.kind === 'leaf') {
      const planned = this.#leaves[node.leaf]!
      if (node.part < 0 && planned.leaf.work.kind !== 'raw') planned.leaf = { ...planned.leaf, wantsVector: true }
      for (const param of planned.params) this.#markVectors(param, seen)
    }
    for (const child of childrenOf(node)) this.#markVectors(child, seen)
  }
}
