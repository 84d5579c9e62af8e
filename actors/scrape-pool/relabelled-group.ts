// The targets of one discovered group after relabelling. Every node of a hive relabels all targets, because their
// labels decide who owns them. But it keeps only the hashes of a target that another node owns, and relabels that
// target again if it takes it over.
import type { WorkItem } from '../../cluster/placement/work-item.ts'
import { labelValue, type Labels } from '../../src/core/model/labels.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import { formerNamesLabel, settingLabels } from '../../src/core/model/targets/setting-labels.ts'
import type { CronCheck } from '../../src/ingest/checks/definition.ts'
import type { JobDependencies } from '../../src/ingest/scrape/dependencies.ts'
import { discoveredLabels, populateGroup, populateTarget, type Target } from '../../src/ingest/scrape/target.ts'

/**
 * A target in a hive. `index` is its position in the group, and `item` has the hashes that decide its owner. `target`
 * is null while another node owns it.
 */
type SharedTarget = { readonly index: number; readonly item: WorkItem; target: Target | null }

const emptyList: readonly never[] = []

export class RelabelledGroup {
  readonly #job: JobDependencies
  readonly #group: TargetGroup
  /** Empty on a standalone server. */
  readonly #sharedTargets: readonly SharedTarget[]
  /** The positions in the group of the targets that relabelling has dropped. Their labels are computed on demand. */
  readonly #droppedIndexes: readonly number[]
  #ownTargets: readonly Target[]
  readonly problems: readonly string[]
  /** Those of all nodes, because a job may report to any. */
  readonly cronJobs: readonly CronCheck[]
  /** The targets of all nodes that have former names or a severity, which every evaluation of alerts needs. */
  readonly customized: readonly Target[]
  /** The version of this node's share of the work at the last `updateOwnership`. Null before the first call. */
  #shareVersion: number | null = null

  /** @param itemOf null on a standalone server. */
  constructor(job: JobDependencies, group: TargetGroup, itemOf: ((target: Target) => WorkItem) | null) {
    this.#job = job
    this.#group = group

    const ownTargets: Target[] = []
    const shared: SharedTarget[] = []
    const dropped: number[] = []
    const problems: string[] = []
    const cronJobs: CronCheck[] = []
    const customized: Target[] = []
    for (const [index, result] of populateGroup(job.options, job.relabeling, group).entries()) {
      if ('target' in result && result.target.check?.value?.kind === 'cron') cronJobs.push(result.target.check.value)
      if ('target' in result && isCustomized(result.target)) customized.push(result.target)

      if ('problem' in result) problems.push(result.problem)
      // Without any labels, the target's series could not be distinguished from those of other targets
      else if ('dropped' in result || result.target.labels.length === 0) dropped.push(index)
      else if (itemOf !== null) shared.push({ index, item: itemOf(result.target), target: result.target })
      else ownTargets.push(result.target)
    }

    this.#ownTargets = compact(ownTargets)
    this.#sharedTargets = compact(shared)
    this.#droppedIndexes = compact(dropped)
    this.problems = compact(problems)
    this.cronJobs = compact(cronJobs)
    this.customized = compact(customized)
  }

  /** The targets that this node scrapes. In a hive, `updateOwnership` must have been called. */
  get ownTargets(): readonly Target[] {
    return this.#ownTargets
  }

  /** The number of targets of all nodes, including duplicates. */
  get targetCount(): number {
    // A standalone server has all targets in `#ownTargets`, and a node of a hive has all in `#sharedTargets`
    return Math.max(this.#ownTargets.length, this.#sharedTargets.length)
  }

  get droppedCount(): number {
    return this.#droppedIndexes.length
  }

  get items(): WorkItem[] {
    return this.#sharedTargets.map(({ item }) => item)
  }

  /** The targets of all nodes. Those of other nodes are relabelled again. */
  allTargets(): readonly Target[] {
    if (this.#sharedTargets.length === 0) return this.#ownTargets
    return this.#sharedTargets.map(({ index, target }) => target ?? this.#relabelAgain(index))
  }

  /** In a hive: a target of any node. */
  find(keyHash: number): Target | undefined {
    const shared = this.#sharedTargets.find(({ item }) => item.keyHash === keyHash)
    if (shared === undefined) return undefined
    return shared.target ?? this.#relabelAgain(shared.index)
  }

  /** In a hive: the targets of other nodes for which `explain` has a text. */
  *explainOthers(explain: (item: WorkItem) => string | undefined): Iterable<readonly [Target, string]> {
    for (const { index, item, target } of this.#sharedTargets) {
      const text = target === null ? explain(item) : undefined
      if (text !== undefined) yield [this.#relabelAgain(index), text]
    }
  }

  *dropped(): Iterable<Labels> {
    for (const index of this.#droppedIndexes)
      yield discoveredLabels(this.#job.options, this.#group.targets[index]!, this.#group.labels)
  }

  /**
   * Finds this node's targets, unless it has done so for this version already.
   * @param shareVersion a number that changes whenever the results of `isOwn` may change.
   * @param handOver is called for each target of another node that this node may have scraped so far.
   */
  updateOwnership(shareVersion: number, isOwn: (item: WorkItem) => boolean, handOver: (target: Target) => void): void {
    if (shareVersion === this.#shareVersion) return
    const ownTargets: Target[] = []
    for (const shared of this.#sharedTargets) {
      if (isOwn(shared.item)) {
        shared.target ??= this.#relabelAgain(shared.index)
        ownTargets.push(shared.target)
      } else if (shared.target !== null) {
        handOver(shared.target)
        shared.target = null
      }
    }
    this.#ownTargets = compact(ownTargets)
    this.#shareVersion = shareVersion
  }

  /** Relabels a target again. */
  #relabelAgain(index: number): Target {
    const result = populateTarget(
      this.#job.options,
      this.#job.relabeling,
      this.#group.targets[index]!,
      this.#group.labels,
    )
    if (!('target' in result))
      throw new Error(`BUG: target ${index} of ${this.#group.source} was relabelled differently a second time`)
    return result.target
  }
}

function isCustomized({ allLabels }: Target): boolean {
  return labelValue(allLabels, formerNamesLabel) !== '' || labelValue(allLabels, settingLabels.severity) !== ''
}

/** Copies a list without its spare capacity, which adds up because Kubernetes has a group for each pod. */
function compact<T>(list: readonly T[]): readonly T[] {
  return list.length === 0 ? emptyList : list.slice()
}
