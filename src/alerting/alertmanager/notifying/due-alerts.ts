// Keeps a partition from costing the page for an event that is soon over, such as an OOM kill.
//
// Alertmanager retries a notification with the alerts that were firing when its flush began. Our pipeline takes a new
// snapshot after each wait instead, because other peers have the same alerts and notify meanwhile. They do not have the
// alerts of a node that is cut off. So in a flush that meets a partition, the alerts that were due stay firing. Their
// resolution follows at the next flush.
import { momentOf } from '../../../core/model/moment.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import type { PipelineDependencies } from './dependencies.ts'

export class DueAlerts {
  readonly #peer: PipelineDependencies['peer']
  readonly #group: AlertGroup
  /** The alerts that were firing, by the key of their identity. */
  readonly #firing: ReadonlyMap<string, Alert>
  readonly #wasPartitioned: boolean
  readonly #rejoinedMs: number | undefined

  constructor(group: AlertGroup, peer: PipelineDependencies['peer'], nowMs: number) {
    this.#peer = peer
    this.#group = group
    const firing = [...group.alerts()].filter((alert) => !isResolved(alert, nowMs))
    this.#firing = new Map(firing.map((alert) => [alert.identity.key, alert]))
    this.#wasPartitioned = peer.isCutOff === true || peer.isRejoining === true
    this.#rejoinedMs = peer.rejoinedMs
  }

  /** Firing copies of the due alerts that have ended since, by the key of their identity. Empty without a partition. */
  endedAt(nowMs: number): ReadonlyMap<string, Alert> {
    const ended = new Map<string, Alert>()
    const peer = this.#peer
    if (!this.#wasPartitioned && peer.isCutOff !== true && peer.rejoinedMs === this.#rejoinedMs) return ended

    const endsAt = momentOf(nowMs + this.#group.route.groupIntervalMs)
    for (const alert of this.#group.alerts()) {
      const due = this.#firing.get(alert.identity.key)
      if (due !== undefined && isResolved(alert, nowMs)) ended.set(alert.identity.key, { ...due, endsAt })
    }
    return ended
  }
}
