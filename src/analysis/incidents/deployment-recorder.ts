// Copies deployments from samples into the incidents around them, because samples expire long before incidents do.
//
// It works by hours rather than by incidents, so a thousand alerts cost no more reads than one. The progress is not
// stored: after a start, all hours with incidents are examined again, a few in each round. That also covers
// downtimes, and incidents that were recorded without deployments.
//
// An incident is the record of one alert from its start to its end. A deployment is a change of a target's version. The
// ranges "around" an incident are its first hour with some time before it, and some time before and after its end
// (`rangesAround`).
import type { RecordedDeployment } from '../../../protocols/bus/incident-records.ts'
import { isRelated, isSameEvent, rangesAround } from '../../../protocols/http/targets/target-events.ts'
import { messageOf } from '../../core/base/errors.ts'
import { takeSlices } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { labelsToObject, labelValue, type Labels } from '../../core/model/labels.ts'
import { amend } from './facts.ts'
import { findDeployments, type DeploymentSource } from './find-deployments.ts'
import { labelsOf, type IndexEntry } from './incident-index.ts'
import type { IncidentStore } from './store.ts'

/** A deployment shows only with samples from before and after it: the old pod may stay for some minutes. */
const marginMs = 15 * 60_000
/** No range around an incident begins earlier than this before its start, or ends later after its end. */
const reachMsMax = hourMs
const hoursPerRound = 4
/** In a large job, only some targets are examined. The targets of this many incidents of each hour are preferred. */
const preferredMax = 100
const incidentsPerYield = 1_024

export class DeploymentRecorder {
  readonly #store: IncidentStore
  readonly #tenantLabel: () => string
  /** The hours since the epoch that have yet to be examined, with the number of failed attempts. */
  readonly #pendingHours = new Map<number, number>()
  #lastRoundMs = -Infinity
  #round: Promise<void> | null = null
  #isClosed = false

  constructor(store: IncidentStore, tenantLabel: () => string) {
    this.#store = store
    this.#tenantLabel = tenantLabel
  }

  /**
   * Runs a round, or joins the running one. Never rejects. The store must have been loaded. A round examines up to
   * `hoursPerRound` hours.
   */
  update(source: DeploymentSource): Promise<void> {
    this.#round ??= this.#runRound(source).finally(() => (this.#round = null))
    return this.#round
  }

  close(): void {
    this.#isClosed = true
  }

  async #runRound(source: DeploymentSource): Promise<void> {
    const { clock, logger } = this.#store.options
    const nowMs = clock.nowMs()
    await this.#inSlices(this.#addPendingHours(Math.min(this.#lastRoundMs, nowMs), nowMs))
    this.#lastRoundMs = nowMs

    // The hours with the fewest failures come first, and among those the newest
    const queue = Array.from(this.#pendingHours, ([hour, failures]) => ({ hour, failures }))
    queue.sort((a, b) => a.failures - b.failures || b.hour - a.hour)
    for (const { hour, failures } of queue.slice(0, hoursPerRound)) {
      try {
        await this.#examine(source, hour * hourMs, nowMs)
        this.#pendingHours.delete(hour)
      } catch (thrown) {
        this.#pendingHours.set(hour, failures + 1)
        // A single failure may be temporary, and a lasting problem should be logged only once
        const isSecondFailure = failures === 1
        if (isSecondFailure)
          logger.warn({ err: messageOf(thrown) }, 'Cannot read the deployments around incidents. Retrying')
      }
    }
  }

  /** Adds the hours around incidents, as far as they may have new samples since the last round at `sinceMs`. */
  *#addPendingHours(sinceMs: number, nowMs: number): Steps {
    for (const [i, entry] of this.#firedSince(sinceMs - reachMsMax).entries()) {
      if (i % incidentsPerYield === 0) yield
      for (const { startMs, endMs } of rangesAround(entry)) {
        // Earlier rounds have skipped an incident until it fired. With a long `for`, that may be after this range.
        const wasComplete = Math.max(endMs, entry.firedMs!) + marginMs < sinceMs
        if (wasComplete) continue

        const firstHour = Math.floor(Math.max(startMs, this.#store.keptSinceMs) / hourMs)
        for (let hour = firstHour; hour * hourMs <= Math.min(endMs, nowMs); hour++) {
          this.#pendingHours.getOrInsert(hour, 0)
        }
      }
    }
  }

  /** The incidents that have fired, and had not ended before this time. */
  #firedSince(sinceMs: number): IndexEntry[] {
    return this.#store.index
      .entries()
      .filter(({ firedMs, endMs }) => firedMs !== null && (endMs ?? Infinity) >= sinceMs)
  }

  /** Finds the deployments in the hour from `startMs`, and adds them to the incidents around them. */
  async #examine(source: DeploymentSource, startMs: number, nowMs: number): Promise<void> {
    if (this.#isClosed || startMs > nowMs) return

    const endMs = startMs + hourMs
    const entries = this.#firedSince(startMs - marginMs).filter((entry) => entry.startMs < endMs + reachMsMax)
    // The labels of the incidents' alerts
    const alerts = entries.slice(0, preferredMax).map(({ series }) => labelsToObject(labelsOf(series)))
    // An alert that names no target, such as a watchdog, would be related to all targets
    const targetAlerts = alerts.filter((alert) => 'instance' in alert || 'pod' in alert)
    const isPreferred = (labels: Labels): boolean => {
      const target = labelsToObject(labels)
      return targetAlerts.some((alert) => isRelated(target, alert))
    }

    const range = { startMs: startMs - marginMs, endMs: Math.min(endMs + marginMs, nowMs) }
    const found = await findDeployments(source, { ...range, tenantLabel: this.#tenantLabel(), isPreferred })
    const inHour = found.filter(({ atMs }) => atMs >= startMs && atMs < endMs)
    if (inHour.length > 0) await this.#inSlices(this.#record(entries, inHour))
  }

  *#record(entries: readonly IndexEntry[], found: readonly RecordedDeployment[]): Steps {
    for (const entry of entries) {
      yield
      const ranges = rangesAround(entry)
      // An incident of a tenant gets only that tenant's deployments. One without a tenant ('') gets all.
      const { tenant } = entry.traits
      const nearby = found
        .filter(({ atMs }) => ranges.some(({ startMs, endMs }) => atMs >= startMs && atMs <= endMs))
        .filter(({ labels }) => tenant === '' || labelValue(labels, this.#tenantLabel()) === tenant)
      if (nearby.length === 0) continue

      // Merge the new deployments into the stored incident. Null leaves it unchanged.
      amend(this.#store, entry, ({ deployments: recorded = [] }) => {
        const deployments = nearby.filter((deployment) => !recorded.some((other) => isSameEvent(deployment, other)))
        return deployments.length === 0 ? null : { deployments }
      })
    }
  }

  async #inSlices(steps: Steps): Promise<void> {
    if (!this.#isClosed) await takeSlices(steps, this.#store.options.clock, () => !this.#isClosed)
  }
}
