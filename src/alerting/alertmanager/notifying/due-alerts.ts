// Ensures that a short alert, such as an OOM kill, still pages if it fires during a network partition.
//
// Alertmanager retries a notification with the alerts that were notifiable when its flush began. Our pipeline takes a
// new snapshot after each wait instead, because other peers have the same alerts and notify meanwhile. But other peers
// do not have the alerts of a partitioned node. So if a flush overlaps a partition, the alerts that were due at its
// start are treated as still firing, and only a silence can mute them. The next flush sends their resolution.
import { momentOf } from '../../../core/model/moment.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import type { PipelineDependencies } from './dependencies.ts'
import type { GroupSnapshot } from './group-snapshot.ts'

export class DueAlerts {
  readonly #peer: PipelineDependencies['peer']
  readonly #group: AlertGroup
  /** The alerts that were firing and not muted, by the key of their identity. */
  readonly #firing: ReadonlyMap<string, Alert>
  readonly #wasPartitioned: boolean
  readonly #rejoinedMs: number | undefined

  constructor(group: AlertGroup, peer: PipelineDependencies['peer'], { notifiable, atMs }: GroupSnapshot) {
    this.#peer = peer
    this.#group = group
    const firing = notifiable.filter((alert) => !isResolved(alert, atMs))
    this.#firing = new Map(firing.map((alert) => [alert.identity.key, alert]))
    this.#wasPartitioned = peer.isCutOff === true || peer.isRejoining === true
    this.#rejoinedMs = peer.rejoinedMs
  }

  /** The due alerts, all as firing, by the key of their identity. Empty without a partition. */
  at(nowMs: number): ReadonlyMap<string, Alert> {
    const alerts = new Map<string, Alert>()
    const peer = this.#peer
    if (!this.#wasPartitioned && peer.isCutOff !== true && peer.rejoinedMs === this.#rejoinedMs) return alerts

    const endsAt = momentOf(nowMs + this.#group.route.groupIntervalMs)
    for (const alert of this.#group.alerts()) {
      const { key } = alert.identity
      const due = this.#firing.get(key)
      if (due !== undefined) alerts.set(key, isResolved(alert, nowMs) ? { ...due, endsAt } : alert)
    }
    return alerts
  }
}
