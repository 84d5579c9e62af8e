import { labelValue } from '../model/labels.ts'
import type { OutgoingAlert } from './alert.ts'

/** Alerts that wait for one Alertmanager. If the queue is full, the oldest are dropped, because newer alerts matter more. */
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

  /** Drops alerts only of the tenants that have the most, so that one tenant's flood does not displace the alerts of others. */
  #addFairly(alerts: readonly OutgoingAlert[]): number {
    const label = this.#tenantLabel()
    const all = this.take(Infinity).concat(alerts)
    const byTenant = [...Map.groupBy(all.keys(), (i) => labelValue(all[i]!.labels, label)).values()].sort((a, b) => a.length - b.length)
    const dropped = new Set<number>()
    let room = this.#capacity
    for (const [done, indexes] of byTenant.entries()) {
      const kept = Math.min(indexes.length, Math.ceil(room / (byTenant.length - done)))
      for (const i of indexes.slice(0, indexes.length - kept)) dropped.add(i)
      room -= kept
    }
    this.#alerts = all.filter((_, i) => !dropped.has(i))
    return dropped.size
  }

  /** Removes the oldest alerts from the queue, at most `count`, and returns them. */
  take(count: number): readonly OutgoingAlert[] {
    const batch = this.#alerts.slice(this.#head, this.#head + count)
    this.#head += batch.length
    this.#compact()
    return batch
  }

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
