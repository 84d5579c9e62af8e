// Finds the alerts of paused targets. A pause ends a target's series, so its firing alerts would resolve although
// nothing was repaired.
//
// An alert is about the targets that have its `job` or `instance`, and contradict none of its other labels. It is held
// if all of these are paused. Every node of a hive discovers all targets and knows all pauses, so it does not matter
// which one evaluates the rule.
import { labelPairs, labelValue, type Labels } from '../../src/core/model/labels.ts'
import type { KnownTarget } from '../../src/core/model/targets/lookup.ts'
import type { Pauses } from '../runtime/pauses.ts'
import type { TargetIndex } from './target-index.ts'

/** After a pause, a rate has a result again with the second scrape. */
const scrapesAfterPause = 2

export class PausedTargets {
  readonly #pauses: Pauses
  readonly #targets: TargetIndex

  constructor(pauses: Pauses, targets: TargetIndex) {
    this.#pauses = pauses
    this.#targets = targets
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
    return this.#firstPauseEndMs(this.#targets.poolNames(), labels, dataMs)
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

  #targetsOf(poolName: string, alert: Labels): Iterable<KnownTarget> {
    const key = (['instance', 'job'] as const).find((name) => labelValue(alert, name) !== '')
    if (key === undefined) return []

    const candidates = this.#targets.inPool(poolName, key, labelValue(alert, key))
    const agrees = ({ labels }: KnownTarget): boolean =>
      labelPairs(labels).every(([name, value]) => [value, ''].includes(labelValue(alert, name)))
    return candidates.values().filter(agrees)
  }
}
