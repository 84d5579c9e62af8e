// Finds the targets of all nodes by their labels. A hive has to relabel the targets of other nodes again for that, so
// a pool is indexed only when a caller needs it, and a group only once.
import { labelsKey, labelValue } from '../../src/core/model/labels.ts'
import { formerNamesOf } from '../../src/core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../src/core/model/targets/lookup.ts'
import type { ScrapePool } from './pool.ts'
import type { RelabelledGroup } from './relabelled-group.ts'

type Pool = Pick<ScrapePool, 'groups'>
type PoolIndex = Readonly<Record<'job' | 'instance', ReadonlyMap<string, readonly KnownTarget[]>>>

export class TargetIndex implements TargetLookup {
  readonly #pools: ReadonlyMap<string, Readonly<{ pool: Pool }>>
  readonly #byGroup = new WeakMap<RelabelledGroup, readonly KnownTarget[]>()
  /** By the groups of a pool, which each sync replaces. */
  readonly #byPool = new WeakMap<Pool['groups'], PoolIndex>()
  #all: readonly KnownTarget[] | null = null
  #customized: readonly KnownTarget[] | null = null
  #byName: ReadonlyMap<string, KnownTarget> | null = null

  constructor(pools: ReadonlyMap<string, Readonly<{ pool: Pool }>>) {
    this.#pools = pools
  }

  /** To be called when a pool has synced, or was added or removed. */
  invalidate(): void {
    this.#all = null
    this.#customized = null
    this.#byName = null
  }

  find(job: string, instance: string): KnownTarget | undefined {
    this.#byName ??= this.#indexNames()
    return this.#byName.get(labelsKey([job, instance]))
  }

  /** Includes former names, because an alert keeps its labels when its target is renamed. Later entries win. */
  #indexNames(): Map<string, KnownTarget> {
    const formerNames = this.customized()
      .flatMap((target) => formerNamesOf(target.allLabels).map((former) => ({ ...former, target })))
      .sort((a, b) => a.untilMs - b.untilMs)
    const byName = new Map(formerNames.map(({ job, instance, target }) => [labelsKey([job, instance]), target]))
    for (const target of this.all().toReversed())
      byName.set(labelsKey([labelValue(target.labels, 'job'), labelValue(target.labels, 'instance')]), target)
    return byName
  }

  customized(): readonly KnownTarget[] {
    this.#customized ??= [...this.#pools.values()].flatMap(({ pool }) =>
      pool.groups.flatMap((group) => group.customized),
    )
    return this.#customized
  }

  all(): readonly KnownTarget[] {
    this.#all ??= [...this.#pools.values()].flatMap(({ pool }) => this.#targetsOf(pool.groups))
    return this.#all
  }

  poolNames(): Iterable<string> {
    return this.#pools.keys()
  }

  /** The targets of one pool that have this label. */
  inPool(poolName: string, name: keyof PoolIndex, value: string): readonly KnownTarget[] {
    const groups = this.#pools.get(poolName)?.pool.groups
    if (groups === undefined) return []

    const index = this.#byPool.getOrInsertComputed(groups, () => {
      const targets = this.#targetsOf(groups)
      const byLabel = (label: string) => Map.groupBy(targets, ({ labels }) => labelValue(labels, label))
      return { job: byLabel('job'), instance: byLabel('instance') }
    })
    return index[name].get(value) ?? []
  }

  #targetsOf(groups: Pool['groups']): KnownTarget[] {
    return groups.flatMap((group) => this.#byGroup.getOrInsertComputed(group, knownTargetsOf))
  }
}

/** Leaves out the discovered labels, which take most of a target's memory. */
function knownTargetsOf(group: RelabelledGroup): KnownTarget[] {
  return group
    .allTargets()
    .map(({ labels, allLabels, url, intervalMs, timeoutMs }) => ({ labels, allLabels, url, intervalMs, timeoutMs }))
}
