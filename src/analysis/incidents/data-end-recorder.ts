// Records in an incident (the history of one alert) that the alert was resolved only because its series ended, as when
// a target goes down (find-data-end.ts). The samples that show this expire long before the incident does.
//
// A rule keeps a resolved alert for 15 minutes, also over a restart, and reports it after each evaluation. So a check
// that has failed, was undecided or did not fit into the queue is repeated without a timer.
import { presentLabelsOf } from '../../alerting/rules/alert-continuity.ts'
import type { EvaluatedRule } from '../../alerting/rules/environment.ts'
import type { SeriesNeed } from '../../alerting/rules/selectors/needs.ts'
import { messageOf } from '../../core/base/errors.ts'
import { removalOf, type Removal } from '../../core/model/alerts/removal.ts'
import { amend, hashOfLabels } from './facts.ts'
import { findDataEnd, type DataEndSource, type ResolvedAlert } from './find-data-end.ts'
import type { IndexEntry } from './incident-index.ts'
import type { IncidentStore } from './store.ts'

/** `need` returns the selectors that must have series for the rule's expression to have a result. */
type Check = Readonly<{ alert: ResolvedAlert; need: EvaluatedRule['need'] }>

const waitingChecksMax = 2_000

export class DataEndRecorder {
  readonly #store: IncidentStore
  readonly #source: () => DataEndSource | null
  /** For each incident, the time of the checked resolution. A reopened incident ends anew, and is checked again. */
  readonly #checkedEndsMs = new WeakMap<IndexEntry, number>()
  readonly #waiting = new Map<IndexEntry, Check>()
  #isRunning = false
  #isClosed = false

  /** @param source returns null while no checks can be made. */
  constructor(store: IncidentStore, source: () => DataEndSource | null) {
    this.#store = store
    this.#source = source
  }

  /** Checks the resolved alerts of a rule in the background. Their incidents must be in the store. */
  evaluated(rule: EvaluatedRule): void {
    // The selectors are derived only if a check runs, and then once for all alerts of the rule
    let cachedNeed: SeriesNeed | undefined
    const need = (): SeriesNeed => {
      cachedNeed ??= rule.need()
      return cachedNeed
    }

    for (const latest of rule.alerts) {
      // If the alert is pending again, `replaced` is the resolved one before it
      const resolved = latest.replaced ?? latest
      const { beganAtMs, seenAtMs, keepFiringSinceMs, resolvedAtMs } = resolved
      if (resolvedAtMs === null || this.#waiting.size >= waitingChecksMax) continue

      const entry = this.#store.index.find(hashOfLabels(resolved.labels), beganAtMs)
      if (entry === undefined || this.#checkedEndsMs.get(entry) === resolvedAtMs) continue

      const alert = { labels: presentLabelsOf(resolved), seenAtMs, keepFiringSinceMs, resolvedAtMs }
      const removal = removalOf(resolved.annotations)
      if (removal === null) this.#waiting.set(entry, { alert, need })
      else this.#recordRemoval(entry, alert, removal)
    }
    if (this.#waiting.size > 0 && !this.#isRunning) void this.#run()
  }

  #recordRemoval(entry: IndexEntry, { labels, resolvedAtMs }: ResolvedAlert, removal: Removal): void {
    const cause = removal === 'target' ? 'removed' : 'rule-removed'
    const dataEnd = { endMs: resolvedAtMs, cause, target: labels, hasOtherTargets: false } as const
    amend(this.#store, entry, () => ({ dataEnd }))
    this.#checkedEndsMs.set(entry, resolvedAtMs)
  }

  close(): void {
    this.#isClosed = true
  }

  /** Makes one read at a time, so that a flood of resolutions does not compete with queries. Never rejects. */
  async #run(): Promise<void> {
    this.#isRunning = true
    for (const [entry, check] of this.#waiting) {
      try {
        await this.#check(entry, check)
      } catch (thrown) {
        this.#store.options.logger.debug({ err: messageOf(thrown) }, 'Cannot check why an alert was resolved')
      }
      this.#waiting.delete(entry)
    }
    this.#isRunning = false
  }

  async #check(entry: IndexEntry, { alert, need }: Check): Promise<void> {
    const source = this.#isClosed ? null : this.#source()
    if (source === null) return

    const finding = await findDataEnd(source, alert, need(), this.#store.options.clock.nowMs())
    // `undecided`: the series have neither a new sample nor a staleness marker yet
    if (finding.kind === 'undecided' || this.#isClosed) return

    if (finding.kind === 'dataEnded') amend(this.#store, entry, () => ({ dataEnd: finding.dataEnd }))
    this.#checkedEndsMs.set(entry, alert.resolvedAtMs)
  }
}
