// Finds the alerts of paused targets. A pause ends a target's series, so its firing alerts would resolve although
// nothing was repaired.
//
// An alert is about the targets that have its `job` or `instance`, and contradict none of its other labels. It is held
// if all of these are paused. Every node of a hive discovers all targets and knows all pauses, so it does not matter
// which one evaluates the rule.
import { labelPairs, labelValue, type Labels } from '../../src/core/model/labels.ts'
import type { Target } from '../../src/ingest/scrape/target.ts'
import type { Pauses } from '../runtime/pauses.ts'
import type { ScrapePool } from './pool.ts'

type Pool = Pick<ScrapePool, 'groups'>
type IndexedTarget = Pick<Target, 'url' | 'labels' | 'intervalMs' | 'timeoutMs'>
type TargetIndex = Readonly<Record<'job' | 'instance', ReadonlyMap<string, readonly IndexedTarget[]>>>

/** After a pause, a rate has a result again with the second scrape. */
const scrapesAfterPause = 2

export class PausedTargets {
  readonly #pauses: Pauses
  readonly #pools: ReadonlyMap<string, Readonly<{ pool: Pool }>>
  /** By the groups of a pool, which each sync replaces. A pool is indexed only when an alert needs it. */
  readonly #indexes = new WeakMap<Pool['groups'], TargetIndex>()

  constructor(pauses: Pauses, pools: ReadonlyMap<string, Readonly<{ pool: Pool }>>) {
    this.#pauses = pauses
    this.#pools = pools
  }

  /**
   * If a pause may be why data of this time lacks an alert, the end of that pause; otherwise null.
   * @param labels those of the alert that come from its series.
   */
  pauseEndMs(labels: Labels, dataMs: number): number | null {
    const pausedPools = this.#pauses.namesOf('target', dataMs)
    if (pausedPools.size === 0) return null
    const endMs = this.#firstPauseEndMs(pausedPools, labels, dataMs)
    if (endMs === null || labelValue(labels, 'job') !== '') return endMs
    // Without a job, the alert may as well be about another exporter of that instance
    return this.#firstPauseEndMs(this.#pools.keys(), labels, dataMs)
  }

  /** Null unless the alert is about targets of these pools, and all of those are paused. */
  #firstPauseEndMs(poolNames: Iterable<string>, labels: Labels, dataMs: number): number | null {
    let firstEndMs: number | null = null
    for (const name of poolNames) {
      for (const { url, intervalMs, timeoutMs } of this.#targetsOf(name, labels)) {
        const endMs = this.#pauses.lastEndMs('target', name, url)
        if (dataMs >= endMs + scrapesAfterPause * intervalMs + timeoutMs) return null
        firstEndMs = Math.min(firstEndMs ?? endMs, endMs)
      }
    }
    return firstEndMs
  }

  #targetsOf(poolName: string, alert: Labels): Iterable<IndexedTarget> {
    const groups = this.#pools.get(poolName)?.pool.groups
    const key = (['instance', 'job'] as const).find((name) => labelValue(alert, name) !== '')
    if (groups === undefined || key === undefined) return []

    const candidates = this.#indexes.getOrInsertComputed(groups, indexOf)[key].get(labelValue(alert, key)) ?? []
    const agrees = ({ labels }: IndexedTarget): boolean =>
      labelPairs(labels).every(([name, value]) => [value, ''].includes(labelValue(alert, name)))
    return candidates.values().filter(agrees)
  }
}

function indexOf(groups: Pool['groups']): TargetIndex {
  const targets = groups
    .flatMap((group) => group.allTargets())
    .map(({ url, labels, intervalMs, timeoutMs }) => ({ url, labels, intervalMs, timeoutMs }))
  const byLabel = (name: string) => Map.groupBy(targets, ({ labels }) => labelValue(labels, name))
  return { job: byLabel('job'), instance: byLabel('instance') }
}
