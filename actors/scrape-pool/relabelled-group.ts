// The targets of one discovered group after relabelling. Every node of a hive relabels all targets, because their
// labels decide who owns them. But it keeps only the hashes of a target that another node owns, and relabels that
// target again if it takes it over.
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import type { JobDependencies } from '../../src/ingest/scrape/dependencies.ts'
import { discoveredLabels, populateGroup, populateTarget, type Target } from '../../src/ingest/scrape/target.ts'

/**
 * A target in a hive. `index` is its position in the group, and `item` has the hashes that decide its owner. `target`
 * is null while another node owns it.
 */
type SharedTarget = { readonly index: number; readonly item: WorkItem; target: Target | null }

const none: readonly never[] = []

export class RelabelledGroup {
  readonly #job: JobDependencies
  readonly #group: TargetGroup
  /** Empty on a standalone server. */
  readonly #shared: readonly SharedTarget[]
  /** The positions in the group of the targets that relabelling has dropped. Their labels are computed on demand. */
  readonly #dropped: readonly number[]
  #own: readonly Target[]
  readonly problems: readonly string[]
  /**
   * The argument `assignment` of the last `divide`: a version of this node's share of the work. Null before the first.
   */
  #assignment: number | null = null

  /** @param itemOf null on a standalone server. */
  constructor(job: JobDependencies, group: TargetGroup, itemOf: ((target: Target) => WorkItem) | null) {
    this.#job = job
    this.#group = group

    const own: Target[] = []
    const shared: SharedTarget[] = []
    const dropped: number[] = []
    const problems: string[] = []
    for (const [index, found] of populateGroup(job.options, job.relabeling, group).entries()) {
      if ('problem' in found) problems.push(found.problem)
      // Without any labels, the target's series could not be distinguished from those of other targets
      else if ('dropped' in found || found.target.labels.length === 0) dropped.push(index)
      else if (itemOf !== null) shared.push({ index, item: itemOf(found.target), target: found.target })
      else own.push(found.target)
    }

    this.#own = compact(own)
    this.#shared = compact(shared)
    this.#dropped = compact(dropped)
    this.problems = compact(problems)
  }

  /** The targets that this node scrapes. In a hive, `divide` must have been called. */
  get own(): readonly Target[] {
    return this.#own
  }

  /** The number of targets of all nodes, including duplicates. */
  get targetCount(): number {
    // A standalone server has all targets in `#own`, and a node of a hive has all in `#shared`
    return Math.max(this.#own.length, this.#shared.length)
  }

  get droppedCount(): number {
    return this.#dropped.length
  }

  get items(): WorkItem[] {
    return this.#shared.map(({ item }) => item)
  }

  /** In a hive: a target of any node. */
  find(keyHash: number): Target | undefined {
    const shared = this.#shared.find(({ item }) => item.keyHash === keyHash)
    return shared && (shared.target ?? this.#targetAt(shared.index))
  }

  /** In a hive: the targets of other nodes for which `explain` has a text. */
  *explained(explain: (item: WorkItem) => string | undefined): Iterable<readonly [Target, string]> {
    for (const { index, item, target } of this.#shared) {
      const text = target === null ? explain(item) : undefined
      if (text !== undefined) yield [this.#targetAt(index), text]
    }
  }

  *dropped(): Iterable<Labels> {
    for (const index of this.#dropped)
      yield discoveredLabels(this.#job.options, this.#group.targets[index]!, this.#group.labels)
  }

  /**
   * Finds this node's targets, unless it has done so for this assignment already.
   * @param assignment a number that changes whenever the results of `isOwn` may change.
   * @param handOver is called for each target of another node that this node may have scraped so far.
   */
  divide(assignment: number, isOwn: (item: WorkItem) => boolean, handOver: (target: Target) => void): void {
    if (assignment === this.#assignment) return
    const own: Target[] = []
    for (const shared of this.#shared) {
      if (isOwn(shared.item)) own.push((shared.target ??= this.#targetAt(shared.index)))
      else if (shared.target !== null) {
        handOver(shared.target)
        shared.target = null
      }
    }
    this.#own = compact(own)
    this.#assignment = assignment
  }

  /** Relabels a target again. */
  #targetAt(index: number): Target {
    const found = populateTarget(
      this.#job.options,
      this.#job.relabeling,
      this.#group.targets[index]!,
      this.#group.labels,
    )
    if (!('target' in found))
      throw new Error(`BUG: target ${index} of ${this.#group.source} was relabelled differently a second time`)
    return found.target
  }
}

/** Copies a list without its spare capacity, which adds up because Kubernetes has a group for each pod. */
function compact<T>(list: readonly T[]): readonly T[] {
  return list.length === 0 ? none : list.slice()
}
