// Ensures that a short alert, such as an OOM kill, still pages if it fires during a network partition.
//
// Alertmanager retries a notification with the alerts that were notifiable when its flush began. Our pipeline takes a
// new snapshot after each wait instead, because other peers have the same alerts and notify meanwhile. But other peers
// do not have the alerts of a partitioned node. So if a flush overlaps a partition, the alerts that were due at its
// start are treated as still firing, and only a silence can mute them. The next flush sends their resolution.
//
// A flush is one pass of a group through the pipeline, and a snapshot is the group's alerts at one moment.
import { momentOf } from '../../../core/model/moment.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { standingOf, type Peer, type Standing } from '../shared-state.ts'
import type { GroupSnapshot } from './group-snapshot.ts'

export class DueAlerts {
  readonly #peer: Pick<Peer, 'standing'>
  readonly #group: AlertGroup
  /** The alerts that were firing and not muted, by the key of their identity. */
  readonly #firing: Map<string, Alert>
  readonly #standingAtStart: Standing

  constructor(group: AlertGroup, peer: Pick<Peer, 'standing'>, { notifiable, atMs }: GroupSnapshot) {
    this.#peer = peer
    this.#group = group
    const firing = notifiable.filter((alert) => !isResolved(alert, atMs))
    this.#firing = new Map(firing.map((alert) => [alert.identity.key, alert]))
    this.#standingAtStart = standingOf(peer)
  }

  /** For alerts that turn out to have been paged already. */
  remove(alerts: readonly Alert[]): void {
    for (const { identity } of alerts) this.#firing.delete(identity.key)
  }

  /** The due alerts, all as firing, by the key of their identity. Empty without a partition. */
  at(nowMs: number): ReadonlyMap<string, Alert> {
    const alerts = new Map<string, Alert>()
    const atStart = this.#standingAtStart
    const now = standingOf(this.#peer)
    const hasRejoined = now.rejoinedMs !== atStart.rejoinedMs
    const overlapsPartition = atStart.isCutOff || atStart.isRejoining || now.isCutOff || hasRejoined
    if (!overlapsPartition || now.waitsInMinority) return alerts

    // An alert that has resolved meanwhile gets an end in the future, so that it counts as firing
    const endsAt = momentOf(nowMs + this.#group.route.groupIntervalMs)
    for (const alert of this.#group.alerts()) {
      const { key } = alert.identity
      const due = this.#firing.get(key)
      if (due === undefined) continue
      alerts.set(key, isResolved(alert, nowMs) ? { ...due, endsAt } : alert)
    }
    return alerts
  }
}
