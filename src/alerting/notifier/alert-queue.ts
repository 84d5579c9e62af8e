import { assert } from '../../core/base/assert.ts'
import { labelValue } from '../../core/model/labels.ts'
import type { OutgoingAlert } from './alert.ts'

/**
 * Alerts that wait for one Alertmanager. If the queue is full, the oldest are dropped, because newer alerts matter
 * more.
 */
export class AlertQueue {
  readonly #capacity: number
  readonly #tenantLabel: () => string
  #alerts: OutgoingAlert[] = []
  /** Alerts before this index have been taken. */
  #head = 0

  /** @param tenantLabel returns the label whose values are the tenants; '' if there are none. */
  constructor(capacity: number, tenantLabel = () => '') {
    this.#tenantLabel = tenantLabel
    this.#capacity = capacity
  }

  get length(): number {
    return this.#alerts.length - this.#head
  }

  /** @returns the number of dropped alerts. */
  add(alerts: readonly OutgoingAlert[]): number {
    if (this.length + alerts.length > this.#capacity && this.#tenantLabel() !== '') return this.#addFairly(alerts)
    const fitting = alerts.length > this.#capacity ? alerts.slice(alerts.length - this.#capacity) : alerts
    const over = Math.max(0, this.length + fitting.length - this.#capacity)
    this.#head += over
    this.#compact()
    for (const alert of fitting) this.#alerts.push(alert)
    return alerts.length - fitting.length + over
  }

  /**
   * Adds alerts to a full queue with tenants. The room is divided equally among tenants, and within a tenant among
   * alert names. Only those above their share lose alerts, so that a flood displaces no others.
   */
  #addFairly(alerts: readonly OutgoingAlert[]): number {
    const all = this.take(Infinity).concat(alerts)
    const dropped = new Set<number>()
    // Keeps `room` of these alerts. They are grouped by the first label, and each group gets an equal share of what the
    // smaller groups have left. When no label remains, the oldest are dropped.
    const keep = (indexes: readonly number[], room: number, [label, ...others]: readonly string[]): void => {
      if (indexes.length <= room) return
      if (label === undefined) return indexes.slice(0, indexes.length - room).forEach((i) => dropped.add(i))
      const groups = [...Map.groupBy(indexes, (i) => labelValue(all[i]!.labels, label)).values()].sort(
        (a, b) => a.length - b.length,
      )
      for (const [done, group] of groups.entries()) {
        const kept = Math.min(group.length, Math.ceil(room / (groups.length - done)))
        keep(group, kept, others)
        room -= kept
      }
    }
    keep([...all.keys()], this.#capacity, [this.#tenantLabel(), 'alertname'])
    this.#alerts = all.filter((_, i) => !dropped.has(i))
    assert(this.length >= this.#capacity, 'alerts were dropped although the queue has room')
    return dropped.size
  }

  /** Removes the oldest alerts from the queue, at most `count`, and returns them. */
  take(count: number): readonly OutgoingAlert[] {
    const batch = this.#alerts.slice(this.#head, this.#head + count)
    this.#head += batch.length
    this.#compact()
    return batch
  }

  /** Frees the taken alerts once they are at least 64 and half of the array, or the queue is empty. */
  #compact(): void {
    if (this.#head < 64 || this.#head * 2 < this.#alerts.length) {
      if (this.#head === this.#alerts.length) {
        this.#alerts = []
        this.#head = 0
      }
      return
    }
    this.#alerts = this.#alerts.slice(this.#head)
    this.#head = 0
  }
}
